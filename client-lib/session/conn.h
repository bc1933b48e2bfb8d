/* Manages the session's connection: finding a server, the handshake, resending
 * credentials and watches after a reconnect, and timeouts. The state is grouped
 * by lifetime into session, search, outbox and link. This code has no threads
 * or event loop, and is used only by the client's thread. */
#ifndef CORRAL_CLIENT_CONN_H
#define CORRAL_CLIENT_CONN_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "base/prng.h"
#include "client-lib/history/history.h"
#include "client-lib/net/deadlines.h"
#include "client-lib/net/failure.h"
#include "client-lib/net/monitor.h"
#include "client-lib/net/rotation.h"
#include "client-lib/session/liveness.h"
#include "client-lib/session/outbox.h"
#include "client-lib/session/resume.h"
#include "client-lib/session/server_kind.h"
#include "client-lib/session/set_watches.h"
#include "io/stream.h"

struct corral;
struct blocking_job;
struct names;
struct sasl;
struct sasl_user;
struct secure;
struct watches;

enum conn_phase {
    CONN_IDLE,      /* waiting until idle_until_ms for the next attempt */
    CONN_RESOLVING, /* resolving host names */
    CONN_DIALING,   /* connect() is in progress */
    CONN_TLS,       /* the TLS handshake is in progress */
    CONN_HANDSHAKE, /* waiting for the reply to the connect request */
    CONN_LOGIN,     /* authenticating with SASL, or closing a stale session */
    CONN_RESUMING,  /* waiting for the answer to a request for a replay */
    CONN_UP,
    CONN_OVER /* the session has expired, or was rejected or closed */
};

/* Credentials from corral_add_auth(), which are resent in their original order
 * on every connection. */
struct auth {
    struct list link;
    struct buf frame;
    corral_done_fn *done; /* NULL if the caller passed no callback */
    void *arg;
    int64_t asked_ms;
    bool told;     /* the result has been reported to the caller */
    bool sent;     /* sent on this connection */
    bool awaiting; /* sent on this connection and awaiting a reply */
    bool answered; /* a server has replied on any connection */
};

/* The state of the SASL exchange on a new connection. */
struct login {
    /* The job that computes the client's next token, or NULL while waiting for
     * the server. */
    struct blocking_job *step_job;
    struct sasl *sasl; /* NULL while the job owns the exchange */
    int32_t xid;       /* xid of the last SASL request */
};

/* The periodic search for a writable server while the client is connected to a
 * read-only server. */
struct probe {
    struct blocking_job *job;
    int64_t at_ms;
    int pause_ms;
};

/* Tracks pings that have not been answered yet. */
struct pings {
    unsigned count;
    bool server_advises; /* the last reply shows that the server gives advice */
    int64_t first_ms;    /* when the oldest unanswered ping was sent, or 0 */
    int64_t last_ms;     /* when the most recent ping was sent */
};

/* The probes that are sent while the connection is silent (silence.c). */
struct silence {
    int64_t probing_ms;  /* when the first probe was sent, or 0 */
    int64_t answered_ms; /* when a probe was answered; valid if it is later */
    int64_t due_ms;      /* the time of the next decision, or 0 */
};

/* The state of one connection, from connect() until the socket is closed. */
struct link {
    struct stream stream;
    struct host_address address;
    int64_t dialed_ms; /* when connect() was called */
    struct login login;
    /* The ID of the stale session (one that an earlier client or run of the
     * program left open) that this connection was opened to close, or 0 for a
     * normal connection. */
    uint64_t stale_id;
    bool closing_stale;       /* closeSession was sent for the stale session */
    int64_t attempt_until_ms; /* deadline for connect and handshake */
    int64_t step_until_ms; /* see begin_step() in dial.c; 0 if there is none */
    int64_t handshake_ms;  /* when the handshake was sent */
    int64_t up_since_ms, heard_ms, sent_ms;
    int64_t served_ms; /* see struct reply_wait */
    /* When the last request of a backup or a restore was sent, or 0. Only this
     * server can continue the transfer. */
    int64_t transfer_ms;
    int64_t advised_ms;  /* when the server last advised a move, or 0 */
    int64_t declined_ms; /* when an early move was last ruled out, or 0 */
    struct pings pings;
    struct silence silence;
    struct liveness liveness;
    int64_t answered_ms; /* send time of the last answered request */
    bool read_only;      /* the server is read-only */
    bool passed_password_check;
    struct identification server;
    /* The cluster ID from the last history page, or "" if unknown. */
    char cluster[CLUSTER_TEXT_SIZE];
    struct probe probe;
    /* Asks whether the server may receive the operator's password. */
    struct blocking_job *password_check;
    /* Frames that are sent ahead of the outbox, such as the handshake and
     * pings. */
    struct buf urgent;
    size_t urgent_at; /* bytes of urgent already sent */
    struct set_watches set_watches;
    struct resume_link resume;
    /* True if the TLS layer may have buffered input, which poll() does not
     * report. */
    bool held;
    bool blocked;         /* the socket's send buffer is full */
    size_t in_at, in_end; /* the range of unprocessed bytes in conn.in */
    size_t skipped;       /* the bytes of an oversized reply still to discard */
    /* True if complete frames were left unprocessed for the next event loop
     * iteration. */
    bool input_left;
};

/* The state of the search for a server. Each round tries every resolved address
 * once. */
struct search {
    struct hosts *hosts;
    struct rotation *rotation;
    /* the DNS resolver; NULL after the connection is shut down permanently */
    struct names *names;
    /* The value of names_version() when this round's addresses were
     * collected. */
    unsigned names_version;
    struct host_address *addresses; /* the addresses of the current round */
    size_t addresses_count;
    int64_t idle_until_ms;
    int64_t left_ms;     /* when the client last left a server early, or 0 */
    int64_t resolved_ms; /* when the latest lookups were started */
    bool resolving;      /* these lookups may still be running */
    bool pausing;        /* backing off between two rounds */
    /* True if this round reached a server, so that the next round starts
     * without a backoff. */
    bool succeeded;
    /* True if the host list has changed, and the client must check that it
     * still includes the current server. */
    bool recheck;
    /* True if a handshake has timed out since the last connection. */
    bool slow_handshake;
    /* True if the client has left its last server for a better server. */
    bool moves_early;
    /* If the last server became silent, this is 1 plus the number of attempts
     * that have timed out since then. Otherwise, it is 0. */
    size_t silent_count;
    unsigned abandoned; /* see struct failover_view */
    int quick_breaks;   /* consecutive short-lived connections */
    /* The static text of the last warning about failed rounds, or NULL. Used to
     * avoid repeating the warning. */
    const char *warned;
    /* Why the latest attempts failed. The text is static or points to
     * reason_text. */
    struct failure reason;
    char reason_text[272]; /* buffer for TLS and SASL error messages */
    /* The error of a server that accepted the connection in
     * this round but granted no session. The text is static, or NULL if there
     * was no such server. */
    struct failure refused;
    /* True if an attempt in this round has failed after it had connected. */
    bool reached;
    /* The number of ends of rounds for which fail_fast is suspended. */
    int grace_rounds;
    struct prng prng;
};

/* The session state that persists across connections. */
struct session {
    /* True once a writable server has created or resumed the session, or if the
     * application supplied a session to resume. */
    bool seen_writable;
    bool begun; /* the session has been reported to the application */
    /* True if the session was resumed, or once the application has tried to
     * create an ephemeral znode. Any thread may set it (see liveness.h). */
    _Atomic bool may_own_ephemerals;
    /* True if the last confirmation came from an older server or from
     * ZooKeeper. Any thread may read it. */
    _Atomic bool confirmed_by_old_server;
    uint64_t last_zxid;
    int64_t replied_ms;     /* see client_last_reply_ms() */
    bool lock_wait_is_over; /* see lock_wait.h */
    /* The number of attempts so far to close the current stale session (see
     * link.stale_id). */
    int stale_resumes;
    struct watches *watches;
    /* The zxid after which the watches report changes when they are restored.
     */
    uint64_t watches_zxid;
    /* The limit for the paths in a setWatches frame, or 0 for the default. */
    size_t watches_bytes_max;
    /* True from a refusal of watches until all watches have been restored. */
    bool watches_refused;
    struct list auths;
    /* True if auths has included the operator's password, and that password is
     * protected (net/operator_password.h). */
    bool has_operator_password;
    struct list
        history_listeners; /* change feed listeners (see history/history.h) */
};

/* The replacement of expired sessions. */
struct renewal {
    /* True from an expiration until the application learns of a new session. */
    bool pending;
    bool inherits_zxid; /* last_zxid still comes from the expired session */
    int doublings;      /* the exponent of the backoff */
    int64_t began_ms;   /* when the latest renewal began */
};

struct conn {
    _Atomic(enum conn_phase) phase; /* readable from any thread */
    struct secure *secure;          /* TLS settings; NULL without TLS */
    struct sasl_user *user;         /* SASL credentials; NULL without SASL */
    struct session session;
    struct resumption resumption;
    struct renewal renewal;
    struct search search;
    struct monitor *monitor;
    struct outbox outbox;
    struct link link;
    /* True inside drive_flush_requests(), where a send error must not close the
     * connection, because that would run callbacks inside an API call. */
    bool pushing;
    /* True if fail_fast applies only after a complete round of attempts to
     * resume the session. Only the drop-in libraries set it. */
    bool waits_one_round;
    /* True if the application would mistake an early move for a connection
     * loss. Only libzookeeper_st sets it, whose caller must learn of a new
     * socket. */
    bool moves_are_visible;
    /* True if a new connection needs kinit's tickets, which can expire. */
    bool uses_tickets;
    uint8_t *in; /* the receive buffer */
    size_t in_capacity;
    struct arena *arena; /* memory for decoding the current frame */
};

/* Initializes the client's connection and takes ownership of hosts. */
void conn_init(struct corral *client, struct hosts *hosts, uint64_t entropy);
void conn_deinit(struct conn *conn);
/* Creates a resolver for the current host list. The caller owns the result. */
struct names *conn_create_resolver(struct corral *client);

/* Handles the socket's readiness: continues connecting, or reads and processes
 * input. If the socket is writable, the next conn_flush() resumes sending. */
void conn_handle_io(struct corral *client, bool readable, bool writable);
/* Handles timeouts, pings and the search for a server. Defined in dial.c. */
void conn_tick(struct corral *client, int64_t now_ms);
/* Sends as many queued requests as the flow control window and the socket
 * allow. */
void conn_flush(struct corral *client);
/* Returns the milliseconds until conn_tick() must be called, or -1 if nothing
 * is scheduled. Defined in dial.c. */
int conn_wait_ms(const struct corral *client, int64_t now_ms);
/* Returns the time at which conn_flush() must request a confirmation of the
 * session, or INT64_MAX if no request is needed. */
int64_t conn_confirmation_due_ms(const struct corral *client);
/* Returns when conn_flush() must send a setWatches frame, or INT64_MAX. */
int64_t conn_set_watches_due_ms(const struct conn *conn);
bool conn_wants_write(const struct conn *conn);
/* Returns true if the server has sent data that the client has not processed
 * yet. */
bool conn_has_unread_input(const struct conn *conn);
/* Returns when the oldest unanswered packet was sent, or 0. */
int64_t conn_oldest_unanswered_ms(const struct conn *conn);
/* Returns true if a ping may be sent. A ping is unnecessary while other data is
 * being sent. Normally only one ping is outstanding, but more are allowed while
 * unprocessed input may contain the reply. */
bool conn_may_ping(const struct conn *conn);
void conn_queue_ping(struct conn *conn, int64_t now_ms);
/* Describes the last socket or TLS error, based on errno. A later error may
 * overwrite the text. */
struct failure conn_last_error(struct conn *conn);

/* Closes the connection and starts searching for another server. The requests
 * fail with CONNECTION_LOSS unless they can move to that server (resume.h).
 * The failure is logged and reported. */
void conn_on_failure(struct corral *client, struct failure failure);
/* Calls conn_on_failure() with the cause FAILURE_OTHER. */
void conn_disconnect(struct corral *client, const char *reason);
/* Calls conn_on_failure() with the cause FAILURE_TIMEOUT, and prepares the
 * search for the possibility of further silent servers. */
void conn_leave_silent_server(struct corral *client, const char *reason);
/* Handles a failed connection attempt. With the fail_fast option, fails the
 * requests that are waiting for a connection. */
void conn_attempt_failed(struct corral *client);
/* Shuts down the connection permanently, sets the client's final state and
 * fails all pending requests with code. */
void conn_terminate(struct corral *client, int state, int code);
/* Closes the socket and resets the per-connection state, without notifying the
 * application. */
void conn_close_socket(struct corral *client);
/* Fails all requests that have been submitted with CONNECTION_LOSS, so that no
 * write is applied after an earlier write whose outcome is unknown. The client
 * must not be connected. */
void conn_fail_submitted(struct corral *client);
/* Fails the requests in the outbox, and those that ordered calls hold back. */
void conn_fail_all(struct corral *client, int code);
/* Fails the oldest pending request with code. The request must not be awaiting
 * a reply on the current connection. */
void conn_fail_oldest(struct corral *client, int code);
/* Returns true if the request that must complete next has been withheld because
 * it was abandoned or the server does not support it. */
static inline bool conn_oldest_is_withheld(const struct conn *conn)
{
    const struct request_queue *sent = &conn->outbox.sent;

    return request_queue_in_flight(sent) > 0 &&
           (request_queue_at(sent, sent->head)->abandoned ||
            (request_queue_at(sent, sent->head)->only_corral &&
             server_lacks_extensions(&conn->link.server)));
}
/* Replaces the host list and takes ownership of hosts. Defined in dial.c. */
void conn_set_hosts(struct corral *client, struct hosts *hosts);
/* Starts closing the client, which includes closing the session unless the
 * client is leaving it open. */
void conn_begin_close(struct corral *client, int64_t now_ms);
/* Closes the session of a closing client once no request waits for an ordered
 * call or for the server to be identified, or once that wait has timed out. */
void conn_continue_close(struct corral *client, int64_t now_ms);
/* Queues a closeSession request. The client must be connected. */
void conn_send_close(struct corral *client);
/* Returns true if a closing client has nothing left to wait for. */
bool conn_close_can_complete(struct corral *client, int64_t now_ms);
/* Shortens a wait during the search for a server, so that time remains to try
 * another server before the session is considered lost. In the LOST state,
 * waits are not shortened, so that the client can still reach a slow server. */
int64_t conn_limit_wait_ms(const struct corral *client, int64_t wait_ms,
                           int64_t now_ms);
/* Starts resolving the host names in the background. Addresses that are already
 * known can be tried in the meantime. */
void conn_resolve_hosts(struct corral *client, int64_t now_ms);
/* Calls conn_resolve_hosts() unless that was done in the last few seconds. */
void conn_refresh_addresses(struct corral *client, int64_t now_ms);
/* Frees the SASL state. May be called at any point in the exchange. */
void login_deinit(struct login *login);

/* ---- dial.c -------------------------------------------------------------- */

/* Handles the completion, successful or not, of a nonblocking connect(). */
void dial_on_connect_done(struct corral *client);
/* Continues the TLS handshake. */
void dial_continue_tls(struct corral *client);

/* ---- early_move.c -------------------------------------------------------- */

/* Pings or leaves a server that has become silent or advises a move. */
void early_move_tick(struct corral *client, int64_t now_ms);
/* Returns when early_move_tick() must be called, or INT64_MAX. */
int64_t early_move_due_ms(const struct corral *client);
/* Describes the servers to the monitor. The result refers to conn. */
struct monitor_servers early_move_servers(const struct conn *conn);

/* ---- silence.c ----------------------------------------------------------- */

/* Sends probes while an established connection is silent, and closes the
 * connection when its time is up. */
void silence_tick(struct corral *client, int64_t now_ms);
/* Returns when silence_tick() must be called, or INT64_MAX. */
int64_t silence_due_ms(const struct corral *client);

/* ---- handshake.c --------------------------------------------------------- */

/* Queues the ZooKeeper connect request on a newly connected socket. */
void handshake_begin(struct corral *client, int64_t now_ms);
/* Handles the server's reply to the connect request. Returns true if the
 * session has expired and the caller must call renewal_begin(). */
bool handshake_handle_reply(struct corral *client, struct slice frame);
/* Resends the credentials and asks for a replay if necessary. Then marks the
 * connection as established, restores the watches, and notifies the
 * application. */
void handshake_finish(struct corral *client);
/* Handles the server's answer to a resume request. */
void handshake_on_resume_answer(struct corral *client,
                                enum resume_notice notice);
/* Handles a frame received after sending closeSession for a stale session. */
void handshake_on_stale_close_reply(struct corral *client, struct slice frame);

/* ---- renewal.c ----------------------------------------------------------- */

/* Abandons the session, which a server has reported as expired, and schedules
 * the creation of a new session. */
void renewal_begin(struct corral *client);
/* Handles the zxid of a reply. If the servers have lost data, lowers the last
 * zxid, with which they would otherwise close the new session too. */
void renewal_on_reply(struct conn *conn, uint64_t zxid);

/* ---- credentials.c ------------------------------------------------------- */

/* Records the session in the state file, and sends the session and its
 * credentials to the helper process. */
void credentials_publish(struct corral *client);
/* Stores credentials so that they are resent on every later connection. The
 * connection owns the result. */
struct auth *credentials_store(struct corral *client, struct slice frame,
                               const struct pending *pending);
/* Invokes the callback of an auth request, unless it has already been
 * invoked. */
void credentials_complete(struct auth *auth, int code);
/* Frees credentials that the server has accepted if they duplicate earlier
 * credentials. */
void credentials_dedupe(struct corral *client, struct auth *auth);
void credentials_fail(struct corral *client, int code);
/* Reports CONNECTION_LOSS for auth requests that were submitted at or before
 * before_ms and are still pending. The credentials are kept for later
 * connections. */
void credentials_expire(struct corral *client, int64_t before_ms);
/* Returns when the oldest pending auth request was submitted, or 0 if there is
 * none. */
int64_t credentials_oldest_ms(const struct conn *conn);

/* ---- login.c ------------------------------------------------------------- */

/* Starts SASL authentication, which ends either by calling handshake_finish()
 * or by closing the connection. */
void login_begin(struct corral *client);
void login_handle_reply(struct corral *client, struct slice frame);
/* Continues the SASL exchange if its background step has finished. */
void login_tick(struct corral *client);

/* ---- input.c ------------------------------------------------------------- */

/* Processes the received frames, stopping early if the step's time budget runs
 * out. */
void input_process_frames(struct corral *client);
/* Fails the withheld requests, up to the first request that awaits a reply. */
void input_complete_withheld(struct corral *client);

#endif
