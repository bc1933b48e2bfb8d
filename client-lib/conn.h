/* The connection of the session: the search for a server, the handshake, the
 * credentials and watches that each connection needs, time-outs. No threads, no
 * event loop. Used by the client's thread. */
#ifndef CORRAL_CLIENT_CONN_H
#define CORRAL_CLIENT_CONN_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "base/prng.h"
#include "client-lib/history/history.h"
#include "client-lib/hosts.h"
#include "client-lib/request_queue.h"
#include "io/stream.h"

struct corral;
struct blocking_job;
struct names;
struct sasl;
struct sasl_user;
struct secure;
struct watches;

enum conn_phase {
    CONN_IDLE,      /* the next attempt is at idle_until_ms */
    CONN_RESOLVING, /* names are being looked up */
    CONN_DIALING,   /* connect() is in progress */
    CONN_TLS,       /* the TLS handshake is in progress */
    CONN_HANDSHAKE, /* the handshake was sent */
    CONN_LOGIN,     /* SASL is in progress, or the end of a ghost */
    CONN_UP,
    CONN_OVER /* the session has expired, was refused or closed */
};

/* Credentials, sent again on each connection, in this order. */
struct auth {
    struct list link;
    struct buf frame;
    corral_done_fn *done; /* NULL: called already, or not wanted */
    void *arg;
    int64_t asked_ms;
    bool told;     /* done was called */
    bool awaiting; /* sent on this connection, without an answer yet */
};

/* SASL on a new connection. */
struct login {
    struct blocking_job *turn; /* NULL: the server's turn */
    struct sasl *sasl;         /* NULL: the job has it */
    int32_t xid;               /* of the last request */
};

/* While the server is read-only: looks for one that takes writes. */
struct probe {
    struct blocking_job *job;
    int64_t at_ms;
    int pause_ms;
};

/* Pings without an answer. */
struct pings {
    unsigned count;
    int64_t first_ms; /* 0: none */
    int64_t last_ms;  /* the last ping, answered or not */
};

/* setWatches frames: each is sent after the last one's answer. */
struct set_watches {
    struct buf bytes;
    size_t at;       /* bytes already sent */
    int64_t sent_ms; /* when the one without an answer was sent; 0: none */
};

/* One connection, from connect() until the socket is closed. */
struct link {
    struct stream stream;
    struct login login;
    uint64_t ghost;           /* the session that it is to end; 0: none */
    bool ghost_closes;        /* closeSession was sent for that */
    int64_t attempt_until_ms; /* for connect and handshake */
    int64_t handshake_ms;     /* when the handshake was sent */
    int64_t up_since_ms, heard_ms, sent_ms;
    struct pings pings;
    int64_t answered_ms; /* when the request answered last was sent */
    bool read_only;      /* the server is read-only */
    bool has_history;    /* it has answered ZK_HISTORY_PROBE */
    char cluster[CLUSTER_TEXT_SIZE]; /* from its history; "": not known */
    struct probe probe;
    bool blocked;      /* the socket's buffer is full */
    struct buf urgent; /* sent before the outbox: handshake, pings */
    size_t urgent_at;  /* bytes of it already sent */
    struct set_watches set_watches;
    bool held;            /* tls may have decrypted bytes, which poll does not
                           * report */
    size_t in_at, in_end; /* received, not handled yet */
    bool input_left;      /* a step left whole frames for the next one */
};

/* The search for a server, in rounds over all addresses of the hosts. */
struct search {
    struct hosts *hosts;
    struct names *names;    /* lookups of hosts; NULL: the client has ended */
    unsigned names_changes; /* version of the addresses in this round */
    struct host_address *addresses; /* of this round */
    size_t addresses_count;
    int64_t idle_until_ms;
    bool pausing;       /* between two rounds */
    bool succeeded;     /* a server was found in this round: the next one begins
                         * at once */
    bool recheck;       /* hosts have changed: check that our server is among
                         * them */
    int quick_breaks;   /* short connections in a row */
    const char *warned; /* warning of the last failed rounds; NULL: none;
                         * static */
    const char *reason; /* why the last attempt failed; static, or: */
    char reason_text[272]; /* of TLS or SASL */
    const char *refused;   /* why a server accepted the connection but gave no
                            * session, in this round; NULL: none did; static */
    struct prng prng;
};

/* Requests that wait for being sent, or for their answers. */
struct outbox {
    struct buf bytes; /* frames of sent's entries */
    size_t at;        /* bytes already sent */
    size_t sendable;  /* bytes from at on that the window allows */
    struct sent sent;
    size_t window; /* maximum of requests in flight */
    bool window_was_full;
    size_t extras; /* entries of sent that have an extra */
};

/* What each new connection continues with. */
struct session {
    bool seen_writable; /* the session exists on a server with a quorum */
    bool begun;         /* the program knows of the session */
    uint64_t last_zxid;
    int ghost_resumes; /* of the ghost that is ended before it begins */
    struct watches *watches;
    struct list auths;
    struct list bells; /* of history.h */
};

struct conn {
    _Atomic(enum conn_phase) phase; /* any thread may read it */
    struct secure *secure;          /* NULL: plain connections */
    struct sasl_user *user;         /* NULL: no SASL */
    struct session session;
    struct search search;
    struct outbox outbox;
    struct link link;
    bool pushing; /* inside a call of the user's thread: must not break the
                   * connection */
    uint8_t *in;  /* memory for received bytes */
    size_t in_capacity;
    struct arena *arena; /* of one frame */
};

/* Takes hosts. */
void conn_init(struct conn *conn, struct hosts *hosts, uint64_t entropy);
void conn_finish(struct conn *conn);

/* Reads and writes what the socket allows, after poll. */
void conn_ready(struct corral *client, bool readable, bool writable);
/* Handles time-outs, pings and the search for a server (dial.c). */
void conn_tick(struct corral *client, int64_t now_ms);
/* Sends what the window allows. */
void conn_flush(struct corral *client);
/* ms until something is due, -1: nothing (dial.c). */
int conn_wait_ms(const struct corral *client, int64_t now_ms);
bool conn_wants_write(const struct conn *conn);
/* Why a call on the socket failed, from errno; lives as long as conn. */
const char *conn_reason(struct conn *conn);

/* Ends the connection: its requests are lost, and another server is searched.
 * reason is for the log. */
void conn_break(struct corral *client, const char *reason);
/* No server was found: ends calls that must not wait longer. */
void conn_attempt_failed(struct corral *client);
/* The session has ended, or will never begin: ends everything with code. */
void conn_end(struct corral *client, int state, int code);
/* Closes the socket; reports nothing. */
void conn_hang_up(struct corral *client);
/* Ends all requests without an answer. */
void conn_fail_all(struct corral *client, int code);
/* Changes the hosts; takes them (dial.c). */
void conn_set_hosts(struct corral *client, struct hosts *hosts);
/* The client closes: begins to close the session. */
void conn_begin_close(struct corral *client, int64_t now_ms);
/* Sends closeSession; must be connected. */
void conn_send_close(struct corral *client);
/* The client closes: is there nothing left to wait for? */
bool conn_may_close(const struct corral *client, int64_t now_ms);

/* ---- dial.c -------------------------------------------------------------- */

/* Looks the hosts up; known addresses are tried meanwhile. */
void dial_ask_names(struct corral *client, int64_t now_ms);
/* connect() has succeeded or failed. */
void dial_done(struct corral *client);
/* Goes on with the TLS handshake. */
void dial_secure(struct corral *client);

/* ---- handshake.c: the handshake
 * ---------------------------------------------- */

/* Sends the handshake on a connected socket. */
void handshake_begin(struct corral *client, int64_t now_ms);
/* Handles the server's first frame. */
void handshake_read(struct corral *client, struct slice frame);
/* The session can be used: reports it to the program. */
void handshake_done(struct corral *client);
/* Handles a frame after the closeSession of a ghost. */
void handshake_ghost_answer(struct corral *client, struct slice frame);
/* Tells the helper of the session and its credentials. */
void handshake_tell_helper(struct corral *client);
/* Keeps credentials for every later connection; returns them. Owned by conn. */
struct auth *handshake_keep_auth(struct corral *client, struct slice frame,
                                 const struct pending *pending);
/* Calls back, unless that was done. */
void handshake_answer_auth(struct auth *auth, int code);
/* The server accepted it: drops it if an equal one is kept. */
void handshake_drop_double(struct corral *client, struct auth *auth);
void handshake_fail_auths(struct corral *client, int code);
/* Calls back for credentials that have waited for a connection since before
 * then. They are still kept. */
void handshake_expire_auths(struct corral *client, int64_t before_ms);
int64_t
handshake_oldest_auth_ms(const struct conn *conn); /* 0: none is waiting */

/* ---- login.c ------------------------------------------------------------- */

/* Begins SASL; handshake_done() follows, or the end of the connection. */
void login_begin(struct corral *client);
void login_answer(struct corral *client, struct slice frame);
/* Is a step done? */
void login_tick(struct corral *client);
void login_end(struct login *login); /* frees it; at any time */

/* ---- input.c ------------------------------------------------------------- */

/* Handles the frames received, as long as the step's time allows. */
void input_frames(struct corral *client);

#endif
