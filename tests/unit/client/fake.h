/* A server by script and a client driven by hand, in one thread: the script
 * says what the server answers, every wait drives the client, and no wait is
 * without an end (DEADLINE_MS, then the test fails). */
#ifndef CORRAL_TESTS_UNIT_CLIENT_FAKE_H
#define CORRAL_TESTS_UNIT_CLIENT_FAKE_H

#include <corral/corral.h>

#include "base/arena.h"
#include "base/buf.h"
#include "client-lib/drive.h"
#include "proto/client.h"

struct tls_context;
struct tls_stream;

#define DEADLINE_MS 10000
#define FAKE_SESSION UINT64_C(0x1234567890abcdef)
#define FAKE_TIMEOUT_MS 30000 /* long enough that no ping comes between */
#define STATES_MAX 64

struct fake {
    int listen_fd;
    uint16_t port;
    int fd;                          /* of the client's connection, -1: none */
    struct tls_context *tls_context; /* NULL: a plain server */
    struct tls_stream *tls;
    bool gone;     /* the client closed it */
    struct buf in; /* received and not yet looked at */
    size_t in_at;
    unsigned accepted; /* connections so far */
    struct arena *arena;
    struct corral *client;
    char hosts[64];
    char warning[256];                    /* the last one logged */
    enum corral_state states[STATES_MAX]; /* as the listener was told */
    size_t states_count;
};

/* How often a request's callback was called, and with what. */
struct call {
    int count;
    int code;
    struct corral_result *result; /* a copy; of the last */
};

/* Opens the server only. */
void fake_init(struct fake *fake);
/* The same, with TLS; takes context. */
void fake_init_tls(struct fake *fake, struct tls_context *context);
/* The client of these options; hosts (the server's if NULL), log and listener
 * are put in. */
void fake_open(struct fake *fake, struct corral_options options);
/* As fake_init(), fake_open(), fake_accept(), fake_welcome() with the time-out,
 * until CONNECTED. */
void fake_start(struct fake *fake, int timeout_ms);
/* Closes the client, until closed, and both sides' memory. */
void fake_finish(struct fake *fake);

/* One turn, at most wait_ms long. */
void fake_turn(struct fake *fake, int wait_ms);
/* Drives for so long. */
void fake_drive(struct fake *fake, int ms);
/* Until a connection has come in; its greeting. */
struct client_connect fake_accept(struct fake *fake);
/* Until a whole frame has come in: without its length, until the next call. */
struct slice fake_frame(struct fake *fake);
/* The same, decoded. Pings are left out. */
struct client_request fake_request(struct fake *fake);
/* The same, and it is of this op. */
struct client_request fake_expect(struct fake *fake, enum zk_op op);
/* One turn; has a request come? Pings are left out. */
bool fake_next(struct fake *fake, struct client_request *request);
/* Is there a frame (other than pings) within ms? */
bool fake_hears(struct fake *fake, int ms);
/* Answers pings, and nothing else may come, until ms have passed. */
void fake_pong(struct fake *fake, int ms);

void fake_send(struct fake *fake, const void *bytes, size_t len);
/* Bytes of an answer to the greeting: 40, or 41 with the read-only byte. */
void fake_welcome_bytes(const struct zk_connect_response *response,
                        bool with_read_only, bool read_only, struct buf *out);
/* Session FAKE_SESSION and a password of 'p'. */
void fake_welcome(struct fake *fake, int timeout_ms);
void fake_reply(struct fake *fake, const struct client_reply *reply);
/* Without a body. */
void fake_code(struct fake *fake, int32_t xid, int32_t code);
/* An answer to getData. */
void fake_data(struct fake *fake, int32_t xid, const char *text);
void fake_event(struct fake *fake, enum zk_event_type type, const char *path);
/* Expects a probe that identifies the server, and answers it with code. */
void fake_answer_probe(struct fake *fake, enum zk_code code);
/* Answers the probes as ZooKeeper does, or as Corral 0.2.0 does. */
void fake_answer_all_probes(struct fake *fake, bool as_old_corral);
void fake_hang_up(struct fake *fake);

/* Until the client is in that state. */
void fake_until(struct fake *fake, enum corral_state state);
/* Until the client has closed the connection. */
void fake_until_gone(struct fake *fake);
void fake_until_called(struct fake *fake, const struct call *call);
/* How often the listener was told of it. */
size_t fake_told(const struct fake *fake, enum corral_state state);

/* A corral_done_fn; arg is a struct call. */
void call_done(void *arg, const struct corral_result *result);
/* Called once, with that code. Frees the result. */
void call_was(struct call *call, int code);

#endif
