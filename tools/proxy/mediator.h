/* The state machine that keeps an application's connection open while its
 * session moves to another server (proto/resume.h). This module performs no I/O
 * and reads no clock.
 *
 * A link passes all bytes of both directions through its mediator, beginning
 * with the handshake. After each input, the link calls mediator_poll(), sends
 * the output in struct mediator_shared, and performs the returned action.
 *
 * The mediator offers the extension to the server just before the first request
 * other than authentication. If the server lacks the extension, or if the
 * application offers the extension itself, the mediator never moves the
 * session. */
#ifndef CORRAL_TOOLS_PROXY_MEDIATOR_H
#define CORRAL_TOOLS_PROXY_MEDIATOR_H

#include "client-lib/net/failover.h"
#include "proto/client.h"

/* The mediator wants no more input while its requests use this much memory. */
#define MEDIATOR_WINDOW_BYTES ((size_t)8 * 1024 * 1024)
/* A session whose auth requests exceed this total size cannot move. */
#define MEDIATOR_AUTH_BYTES_MAX ((size_t)64 * 1024)

struct mediator;

struct mediator_counts {
    uint64_t handshakes; /* Connections on which a client sent a handshake. */
    uint64_t moves; /* Sessions that moved without a visible disconnection. */
    /* Connections that were closed because their sessions could not move, or
     * because no confirmation arrived in time. */
    uint64_t failed_moves, unconfirmed;
    uint64_t overtaken; /* Requests that were answered with error -4. */
};

/* The state that all mediators of a thread share. */
struct mediator_shared {
    struct buf to_client, to_server; /* The caller sends and clears these. */
    struct arena *arena;
    struct mediator_counts counts;
    /* The number of servers that may refuse one move before the move fails. */
    size_t refusals_max;
    /* Applies config_filter.h even if the server lacks the extension. */
    bool filters_any_config;
    /* See struct relay_settings. */
    const char *(*password_refusal)(void *arg, struct slice credentials);
    void *password_arg;
};

enum mediator_action {
    MEDIATOR_CONTINUE,
    /* Close the server's connection, open another one with the handshake from
     * mediator_encode_handshake(), and call mediator_on_reconnected(). */
    MEDIATOR_RECONNECT,
    MEDIATOR_CLOSE, /* Close the application's connection. */
};

/* Creates a mediator. now_ms must precede the sending of the handshake. */
struct mediator *mediator_create(struct mediator_shared *shared,
                                 uint64_t random, int64_t now_ms);
void mediator_destroy(struct mediator *mediator); /* Accepts NULL. */

/* Handles bytes that follow the application's handshake request. */
void mediator_from_client(struct mediator *mediator, struct slice bytes,
                          int64_t now_ms);
/* Returns NULL, or the reason for which password_refusal has discarded a
 * request. The caller must then close the application's connection. */
const char *mediator_password_refusal(const struct mediator *mediator);
/* Handles bytes from the server. On the first connection, the bytes begin with
 * the handshake reply. */
void mediator_from_server(struct mediator *mediator, struct slice bytes,
                          int64_t now_ms);
/* Reports that the server's connection is closed. Returns false if the
 * application must see the disconnection. */
bool mediator_on_disconnected(struct mediator *mediator, int64_t now_ms);
/* Reports that a server has resumed the session with this timeout, and that the
 * proxy has authenticated. A timeout of 0 means that the session has ended. */
void mediator_on_reconnected(struct mediator *mediator, int32_t timeout_ms);
/* Reports the handshake request of another connection. If that request resumes
 * this mediator's session, the mediator will not take the session back. */
void mediator_on_other_handshake(struct mediator *mediator,
                                 const struct zk_connect_request *request);

/* Handles the passing of time, and returns what the link must do. */
enum mediator_action mediator_poll(struct mediator *mediator, int64_t now_ms);
/* Returns the latest time for the next mediator_poll(), or INT64_MAX. */
int64_t mediator_due_ms(const struct mediator *mediator);
/* Returns false while the link must not read from the application. */
bool mediator_wants_input(const struct mediator *mediator);
bool mediator_is_moving(const struct mediator *mediator);
/* Appends the handshake request that resumes the session to out. */
void mediator_encode_handshake(const struct mediator *mediator,
                               struct buf *out);

/* Discards all further requests of the application. */
void mediator_drain(struct mediator *mediator);
/* Returns true if every request before mediator_drain() has been answered. */
bool mediator_is_drained(const struct mediator *mediator);

/* ---- Early moves (client-lib/net/monitor.h) ---- */

/* The packets from the server that concern the link's monitor. */
struct mediator_report {
    int64_t ping_sent_ms; /* When an answered ping was sent, or 0. */
    uint8_t ping_body[sizeof(int32_t)];
    size_t ping_body_size;
    bool move_advised;
};

/* Returns and clears the report. */
struct mediator_report mediator_take_report(struct mediator *mediator);
/* Describes the server's connection after any input. Returns false if only the
 * ordinary deadlines apply at present. */
bool mediator_describe(struct mediator *mediator, int64_t now_ms,
                       struct failover_view *view);
/* Sends a ping whose reply the application will not see, if that is allowed. */
void mediator_ping(struct mediator *mediator, int64_t now_ms);
/* Leaves a server that mediator_describe() has just described, unless that
 * would harm the application. */
void mediator_leave_early(struct mediator *mediator, int64_t now_ms);

#endif
