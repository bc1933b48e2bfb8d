/* The state and the functions that the mediator's source files share. */
#ifndef CORRAL_TOOLS_PROXY_MEDIATOR_STATE_H
#define CORRAL_TOOLS_PROXY_MEDIATOR_STATE_H

#include "proto/session_file.h"
#include "tools/proxy/heartbeat.h"
#include "tools/proxy/in_flight.h"
#include "tools/proxy/mediator.h"
#include "tools/proxy/splitter.h"
#include "tools/proxy/watch_mirror.h"

#define PREFIX SPLITTER_PREFIX_SIZE
#define PING_REPLY_SIZE (PREFIX + ZK_REPLY_HEADER_SIZE)

enum state {
    STARTING,    /* The application has sent at most authentication. */
    TRANSPARENT, /* All frames are forwarded unchanged. */
    NEGOTIATING, /* Waiting for the answer to the first resume request. */
    UNSUPPORTED, /* The server lacks the extension. */
    ACTIVE,      /* The server has accepted the extension. */
    /* The steps of a move. */
    RECONNECTING, /* Waiting for mediator_on_reconnected(). */
    RESUMING,     /* Waiting for the answer to the resume request. */
    REPLAYING,    /* Waiting for the reply to the replay request. */
};

struct mediator {
    struct mediator_shared *shared;
    enum state state;
    enum mediator_action action;
    bool has_handshake_reply;
    bool pinned;  /* The session can no longer move. */
    bool closing; /* The application has sent closeSession. */
    /* The application has offered the extension after its first request. */
    bool handing_over;
    /* libcorral's request for a confirmation has not been handled yet. */
    bool confirmation_requested;
    uint64_t session_id;
    uint8_t password[SESSION_PASSWORD_SIZE];
    struct splitter client, server;
    struct in_flight in_flight;
    struct watch_mirror watches;
    struct resume_tracker tracker;
    struct heartbeat heartbeat;
    /* The highest zxid in a reply to the application. The application has
     * received all events up to this zxid. */
    zxid_t zxid_replied;
    /* The application's auth requests, their number, the number that the
     * application has seen answered, and the number that this server has
     * answered. */
    struct buf auths;
    size_t auths_count, auths_answered, auths_answered_here;
    const char *password_refusal;
    /* The last request that precedes an auth request. The request cannot be
     * resent, because it would gain an identity. */
    int32_t number_before_auth;
    /* In state TRANSPARENT, the xid of the last request until it is answered,
     * and otherwise 0. */
    int32_t passed_xid;
    bool draining;
    bool discarding; /* The application's current frame is being discarded. */
    int64_t polled_ms;
    /* When the mediator sent its own unanswered ping, or 0. */
    int64_t ping_sent_ms;
    int64_t waiting_ms; /* See struct failover_view. */
    struct mediator_report report;
    /* The state of a move. */
    int64_t move_until_ms;
    size_t refusals;
    struct buf held; /* The input that arrived during a move or a handover. */
};

/* ---- mediator_requests.c ---- */

/* Returns NULL if no request is in flight. */
const struct sent_request *mediator_oldest_request(const struct mediator *m);
/* Decodes a request whose opcode is known. The result is valid until the arena
 * is reset. */
bool mediator_decode_request(const struct mediator *m, struct slice packet,
                             struct client_request *request);
void mediator_send_empty_request(struct mediator *m, int32_t xid,
                                 enum zk_op op);
/* Sends a reply that no server has sent. Its zxid is one that the application
 * already knows, so that a later setWatches cannot skip any event. */
void mediator_send_own_reply(struct mediator *m, struct client_reply reply);
/* Answers the oldest request without a server. Only sync and closeSession can
 * be answered with ZK_OK. */
void mediator_answer_oldest(struct mediator *m, int32_t code);
/* Completes the oldest request, whose reply has been appended to the output at
 * this offset. */
void mediator_complete_oldest(struct mediator *m, size_t offset);
bool mediator_is_mirroring(const struct mediator *m);
void mediator_release_held_input(struct mediator *m, int64_t now_ms);
/* Leaves the connection to libcorral, which offers the extension only after its
 * first request. The handover waits until the mediator expects no more replies
 * of its own. If the server has accepted the mediator's offer, the mediator
 * answers, because a connection gets only one acceptance. */
void mediator_continue_handover(struct mediator *m, int64_t now_ms);

/* ---- mediator_move.c ---- */

bool mediator_can_move(const struct mediator *m,
                       const struct resume_tracker *tracker);
void mediator_fail_move(struct mediator *m);
/* Abandons the server's connection. Returns false if the session cannot move.
 */
bool mediator_leave_server(struct mediator *m, int64_t now_ms);
/* Handles the packets that occur only during a move. Returns false for any
 * other packet. */
bool mediator_handle_move_packet(struct mediator *m,
                                 const struct zk_reply_header *header,
                                 enum resume_notice notice, struct slice packet,
                                 int64_t now_ms);

#endif
