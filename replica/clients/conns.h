/* Client connections: their frames, and the replies to them. */
#ifndef CORRAL_REPLICA_CLIENTS_CONNS_H
#define CORRAL_REPLICA_CLIENTS_CONNS_H

#include "base/list.h"
#include "base/map.h"
#include "base/ring.h"
#include "proto/client.h"
#include "proto/txn.h"
#include "replica/replica.h"
#include "session/auth.h"
#include "session/reply_queue.h"
#include "session/session.h"
#include "znode/fence.h"

enum conn_state {
    CONN_NEW,       /* no frame taken yet */
    CONN_HANDSHAKE, /* the reply to its ConnectRequest is due */
    CONN_OPEN,
    CONN_READ_ONLY, /* readonly.c: its session is not served here */
    CONN_CLOSING,   /* session closed: closes when its queue is empty */
    CONN_GONE,      /* closed in this step; freed at its end */
};

/* Why a connection is paused: bits. */
enum conn_pause {
    PAUSE_INBOX = 1,       /* frames wait in its inbox */
    PAUSE_OUTSTANDING = 2, /* over the limit of outstanding requests */
    PAUSE_READS = 4,       /* too many reads held behind a write */
};

/* State of a SASL exchange: authenticate.c. */
enum conn_sasl {
    SASL_NONE,
    SASL_CHECKING, /* REPLICA_AUTHENTICATED is due; later frames wait */
    SASL_ONGOING,  /* the client's next token is due */
    SASL_DONE,
};

/* A client's frame and its time of arrival; its header is decoded once. */
struct client_frame {
    struct slice bytes;
    int64_t taken_ms;
    struct zk_request_header header;
    const struct client_op *op; /* NULL: unknown operation */
    bool has_header;
};
/* What the caller does with the frame. */
enum frame_outcome {
    FRAME_TAKEN,
    FRAME_DEFERRED,   /* keep it in the inbox, and offer it again */
    FRAME_OUT_OF_TURN /* the same, in its turn: turns.c */
};

struct held_frame {
    struct list link;
    void *block; /* its memory, if no later frame is in there; else NULL */
    size_t room; /* unused bytes behind it */
    struct client_frame frame;
    uint8_t bytes[];
};

struct conn_counts {
    int64_t established_wall_ms, last_response_ms;
    uint64_t received, sent;
    zxid_t last_zxid;
    const char *last_op; /* four-letter code of the "lop" field */
    uint64_t latency_sum, latency_count;
    uint32_t latency_last, latency_min, latency_max;
    int32_t last_cxid;
};

/* The number of queued long reads at which a connection's writes are delayed
 * until those reads are answered. The limit is needed because the whole server
 * waits while a client's earlier reads run before its write is applied. */
#define LONG_READS_MAX 2
/* If more than this many connections have queued long reads, the writes of each
 * such connection are delayed until its reads have been answered. */
#define LONG_READERS_MAX 4

/* Keep this struct small: a server may have very many idle connections. */
struct conn {
    struct map_link by_id;
    struct list inbox; /* struct held_frame */
    /* While inbox is not empty: in replica->conns.inboxes or ->writers, or in a
     * lane of its identity. */
    struct list in_inboxes;
    struct list in_paused; /* in replica->conns.paused: PAUSE_OUTSTANDING */
    /* In the waiters of replica->conns, ->linear or ->questions. */
    struct list in_waiters;
    struct reply_queue *replies; /* NULL: no reply was ever queued */
    /* Valid while the state is OPEN; a session of replica->locals if attachment
     * is 0. */
    struct session *session;
    struct client_identity
        *identity; /* NULL: no request since it authenticated */
    uint64_t session_id;
    /* The origin_request of its handshake, which together with our server id
     * names the connection to the leader. 0: the leader does not know its
     * session. */
    uint64_t attachment;
    zxid_t zxid_sent; /* highest zxid in any header sent */
    zxid_t zxid_seen; /* likewise, on earlier connections of the session */
    struct auth_list auth;
    struct fence_pass fence_pass;
    struct conn_redaction *redaction; /* NULL unless one is in progress. */
    struct conn_counts counts;
    int64_t touched_ms;
    uint64_t output; /* bytes sent since the last CLIENT_DRAINED */
    size_t inbox_bytes, auth_bytes;
    uint32_t outstanding; /* its requests in replica->conns.outstanding */
    int32_t read_only_ms; /* time-out of a read-only session, or 0 */
    uint32_t status_last; /* number of the last STATUS that listed it */
    uint8_t random[16];   /* password for a new session */
    enum conn_state state;
    enum conn_sasl sasl;
    int32_t sasl_xid;    /* xid of the token that is being checked */
    uint16_t port;       /* the client's */
    uint8_t sasl_tokens; /* tokens received */
    uint8_t pauses;
    /* The number of potentially long reads that were queued since the
     * connection's read queue was last empty, capped at LONG_READS_MAX. */
    uint8_t long_reads;
    bool internal; /* from our own HTTP API: a leader always accepts it */
    bool guarded;  /* auth_admits() must check its frames */
    /* Its ConnectRequest has the readOnly field, so the reply has it, too. */
    bool has_read_only;
    /* CloseSession was received: later frames are dropped. */
    bool close_taken;
    bool asks_history; /* its answer is due; later frames wait */
};

static inline uint64_t conn_id(const struct conn *conn)
{
    return conn->by_id.key.number;
}

/* For open connections: the session is local to this server. */
static inline bool conn_is_local(const struct conn *conn)
{
    return conn->attachment == 0;
}

/* The client request that a write comes from, here or on another server. */
struct origin {
    uint64_t id, request;
    uint64_t attachment;
    uint64_t session_id;
    struct session *session; /* of a client's request, unless it is local */
    bool session_closing;
    bool session_local; /* local_sessions.c: only its server knows it */
    int32_t cxid;
    const struct zk_auth *auth;
    size_t auth_count;
};

/* ---- wait.c: requests at the leader whose clients wait for a reply */
enum wait_kind {
    WAIT_NOBODY, /* replied, or the connection has closed */
    WAIT_WRITE,
    WAIT_SYNC,
    WAIT_READS, /* a round of linear.c: for many connections */
    WAIT_NEW_SESSION,
    WAIT_UPGRADE, /* the upgrade of a local session */
    WAIT_RESUME,
    WAIT_END,  /* the close of a session that its client tried to resume */
    WAIT_DISK, /* an op of our own disk, for backup.c or restore.c */
};
struct wait {
    uint64_t conn_id;
    int64_t taken_ms;
    zxid_t zxid_seen;   /* RESUME: highest zxid that the client has seen */
    struct blob *frame; /* SYNC: the request, for its path */
    struct blob *audit; /* WRITE, with an audit log: from audit_keep() */
    struct client_identity *identity; /* counts it as in flight; or NULL */
    uint32_t sent_ms, weight;         /* with identity; the clock's low bits */
    int32_t xid;
    uint32_t bytes; /* size of the request */
    enum zk_op op;
    enum wait_kind kind;
};
struct waits {
    struct ring entries; /* struct wait; request ids without gaps */
    uint64_t base;       /* the first request id of this process */
    uint64_t first;      /* request id of the oldest entry */
    size_t bytes;        /* sum of all requests' sizes */
    /* The last request that changes fences or limits, and when the next may
     * follow its reply. */
    uint64_t rules_request;
    int64_t rules_sent_ms, rules_next_ms;
};

/* ---- linear.c: one round at a time */
struct linear {
    struct list waiters; /* connections, for a round */
    uint64_t begun, done;
    bool out;
};

/* ---- questions.c */
struct questions {
    struct list waiters; /* connections whose next request is a question */
    bool turn;           /* the next read may be one */
    int64_t budget;      /* what was left at that time; below 0: overdrawn */
    int64_t counted_ms;
    uint64_t spent_before; /* budget_spent() when the turn began */
};

/* ---- handshake.c */
struct handshakes {
    int64_t ahead_logged_ms;
    /* Clients refused for a newer zxid since the last log line. */
    uint64_t ahead_count;
};

/* ---- conn.c, admission.c */
struct conns {
    struct map by_id;
    struct list inboxes; /* connections with waiting frames */
    /* Likewise; the first frame waits until a write is possible. */
    struct list writers;
    struct list paused;      /* connections with PAUSE_OUTSTANDING */
    struct list job_waiters; /* connections whose next read had to wait */
    /* The connection from job_waiters whose reads are being resumed. */
    const struct conn *resumed;
    size_t long_readers; /* the number of connections with long_reads > 0 */
    /* Freed at the end of the step; linked by in_inboxes. */
    struct list gone;
    /* Ids of closed connections whose watches are not removed yet. */
    struct ring unwatched;
    uint64_t outstanding; /* requests received and not yet answered */
    /* Bytes of inboxes, queued replies and auth ids, freed with their
     * connections. */
    size_t held;
    bool inboxes_wake; /* waiting frames may be processable now */
    struct handshakes handshakes;
};

/* ---- to_clients.c */
/* Allocates a packet in the effects' bytes, which the caller fills in and
 * sends. */
uint8_t *packet_alloc(struct replica *r, size_t size);
void packet_send(struct replica *r, struct conn *conn, struct slice packet);
void packet_copy_send(struct replica *r, struct conn *conn,
                      struct slice packet);
/* Fills in the zxid (never below what was sent before) and sends. A reply over
 * reply_size_max becomes ZK_MARSHALLING_ERROR and a log line. */
void reply_send(struct replica *r, struct conn *conn,
                struct client_reply *reply);
struct blob *reply_blob(struct replica *r, struct conn *conn,
                        struct client_reply *reply); /* returns it */
/* Sends a complete packet with a reply header, whose zxid is raised if it is
 * below one sent before. */
void reply_send_packet(struct replica *r, struct conn *conn,
                       struct slice packet);
/* The same without a copy: takes the packet's bytes and leaves it empty. */
void reply_give_packet(struct replica *r, struct conn *conn,
                       struct buf *packet);
/* Turns a read's reply that is over the limit into an error. */
void reply_too_big(struct replica *r, struct conn *conn, size_t size,
                   struct client_reply *reply);
void event_send(struct replica *r, struct conn *conn, enum zk_event_type type,
                zxid_t zxid, struct slice path);

/* ---- wait.c */
void waits_init(struct replica *r, uint64_t first); /* first request id */
void waits_finish(struct replica *r);
/* Adds an entry and returns its request id. Takes frame, which may be NULL. */
uint64_t wait_add(struct replica *r, const struct wait *wait);
/* The result is valid until the next call of a wait_ function. NULL: no client
 * waits for this request. */
const struct wait *wait_find(const struct replica *r, uint64_t origin_request);
/* Has this process given out the request id? */
bool wait_is_ours(const struct replica *r, uint64_t origin_request);
/* Removes the entry of a request that is answered. False: no client waits for
 * it any more. */
bool wait_take(struct replica *r, uint64_t origin_request, struct wait *wait);
/* Transfers the audit record of an existing entry to the caller. */
struct blob *wait_release_audit(struct replica *r, uint64_t origin_request);
/* For requests that change fences or limits, which hold all other writes back
 * at the leader: true if one may be sent now; and this one was. */
bool wait_rules_possible(const struct replica *r);
void wait_rules_sent(struct replica *r, uint64_t origin_request);
void waits_drop_all(struct replica *r);

/* ---- inbox.c */
static inline struct client_frame frame_decode(struct slice bytes,
                                               int64_t taken_ms)
{
    struct client_frame frame = {.bytes = bytes, .taken_ms = taken_ms};

    frame.has_header = client_header_decode(bytes, &frame.header) == 0;
    if (frame.has_header) {
        frame.op = client_op_find(frame.header.type);
    }
    return frame;
}
void inbox_add(struct replica *r, struct conn *conn,
               const struct client_frame *frame);
void inbox_free(struct replica *r, struct conn *conn, struct held_frame *held);
void inbox_drop(struct replica *r, struct conn *conn);

/* ---- conn.c */
void conns_init(struct replica *r, uint64_t seed);
void conns_finish(struct replica *r);
struct conn *conn_next(const struct replica *r, const struct conn *conn);
void conn_opened(struct replica *r, const struct replica_input *input);
/* why is NULL if the client closed it, as server/ then knows. */
void conn_close(struct replica *r, struct conn *conn, const char *why);
void conn_touch_now(struct replica *r, struct conn *conn);
/* Its pings are not being read, or its handshake waits for this server. */
bool conn_unread(const struct replica *r, const struct conn *conn);
void conn_pause(struct replica *r, struct conn *conn, enum conn_pause why);
void conn_resume(struct replica *r, struct conn *conn, enum conn_pause why);
struct reply_queue *conn_order(struct replica *r, struct conn *conn);
static inline bool conn_idle(const struct conn *conn) /* no reply is queued */
{
    return conn->replies == NULL || reply_queue_empty(conn->replies);
}
/* Puts the connection into the queue of those whose replies go on when no job
 * runs. */
void conn_wait_turn(struct replica *r, struct conn *conn);
void conn_forget_long_reads(struct replica *r, struct conn *conn);
void conn_outstanding(struct replica *r, struct conn *conn);
void conn_answered(struct replica *r, struct conn *conn);
struct origin conn_origin(const struct replica *r, const struct conn *conn);
void conns_reset_counts(struct replica *r);
void conns_unwatch(struct replica *r);
void conns_free_gone(struct replica *r);

/* The body may close the connection. conn and after are names of variables. */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define CONNS_EACH(r, conn, after)                         \
    for (struct conn *conn = conn_next((r), NULL), *after; \
         conn != NULL && (after = conn_next((r), conn), true); conn = after)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- questions.c */
bool question_is(const struct client_frame *frame);
/* The connection's next request is a question, and waits for its turn. */
void question_wait(struct replica *r, struct conn *conn);
bool questions_due(const struct replica *r);
/* Gives the connection whose turn it is. The budget that is spent until
 * questions_end() is the questions'; then the step ends. */
struct conn *questions_begin(struct replica *r);
void questions_end(struct replica *r);

/* ---- history.c */
enum frame_outcome history_take(struct replica *r, struct conn *conn,
                                const struct client_frame *frame);
void history_answered(struct replica *r, struct conn *conn,
                      struct slice packet);

/* ---- redactions.c */
/* The state of a ZK_HISTORY_FORGET request. history.c owns this struct. */
struct conn_redaction {
    zxid_t now;         /* The last applied zxid when the request arrived. */
    struct blob *reply; /* The history's reply, or NULL until it arrives. */
    unsigned attempts;  /* The number of multis sent to the leader. */
    int32_t code;       /* The result of the last multi. */
};
/* Advances the replication of a redaction. *reply is the local history's reply
 * to the request. Returns true when *reply is ready to be sent. Otherwise, the
 * caller must defer the request and call this function again. */
bool redaction_replicate(struct replica *r, struct conn *conn,
                         const struct zk_history_request *request,
                         struct client_reply *reply);
/* Appends the records of the current redaction znodes to list, and loads the
 * znodes into tree. */
void redactions_record(const struct replica *r, struct tree *tree,
                       struct buf *list);

/* ---- linear.c: with linearizableReads=all */
/* The round that a read which arrives now has to wait for; 0: none. */
uint64_t linear_round(const struct replica *r, const struct conn *conn);
/* Keeps the connection until a round ends that its next read can use. */
void linear_wait(struct replica *r, struct conn *conn);
bool linear_due(const struct replica *r);
void linear_begin(struct replica *r);
void linear_end(struct replica *r, bool confirmed);
/* No reply will come for the current round. */
void linear_abandon(struct replica *r);

/* ---- answers.c */
/* Sends a reply in request order: at once when no other is queued. */
void answer_reply(struct replica *r, struct conn *conn,
                  struct client_reply *reply, int64_t taken_ms);
/* Returns the op that gives an error reply to the frame its correct form. */
enum zk_op refused_op(const struct client_frame *frame);
void answer_refusal(struct replica *r, struct conn *conn,
                    const struct client_frame *frame, enum zk_code code);
/* Sends the reply to a request that went to the leader or to our disk. */
void answer_waiting(struct replica *r, uint64_t origin_request,
                    const struct wait *wait, struct client_reply *reply);
void answer_sync(struct replica *r, uint64_t origin_request,
                 const struct wait *wait);
void answer_read(struct replica *r, struct conn *conn,
                 const struct client_frame *frame);
void answer_job(struct replica *r); /* runs one slice of the current job */
/* Sends what is ready at the head of the connection's queue, and runs held
 * reads. */
void answers_send(struct replica *r, struct conn *conn);
/* Returns true if the connection may not write until its queued reads have been
 * answered. */
bool answers_delay_write(const struct replica *r, const struct conn *conn);
/* Resumes the reads of the first connection in job_waiters. */
void answers_resume_next(struct replica *r);
void answers_drained(struct replica *r, struct conn *conn);
/* Before a client's write is applied: runs the reads that it sent earlier. The
 * committed write proves that this server is current, so they need no round
 * (linear.c). False: some have to wait. */
bool answers_run_reads(struct replica *r, struct conn *conn);

/* ---- local_sessions.c: sessions that only this server knows */
/* May new sessions be local?. */
bool local_sessions_on(const struct replica *r);
uint64_t local_session_id(struct replica *r); /* a new id */
struct session *local_open(struct replica *r, const uint8_t password[16],
                           int32_t timeout_ms);
/* Answers closeSession; also for read-only connections. */
void local_close(struct replica *r, struct conn *conn,
                 const struct client_frame *frame);
/* Ends the session with this id, which exists. */
void local_end(struct replica *r, uint64_t id);
/* True: the request needs a global session. The upgrade has begun, and the
 * request has to wait for it. */
bool local_upgrade(struct replica *r, struct conn *conn,
                   const struct client_request *request);
/* A createSession was delivered: it may be the upgrade of a session that was
 * local here. */
void local_delivered(struct replica *r, const struct txn *txn,
                     struct session *session);
void locals_begin(struct replica *r); /* this server begins to serve */
void locals_end(struct replica *r);   /* this server stops serving */
void locals_tick(struct replica *r, uint32_t ticks_late);
void locals_drop(struct replica *r); /* closes all local sessions */

/* ---- readonly.c */
void read_only_tick(struct replica *r); /* while this server has no leader */
void read_only_end(struct replica *r);
/* Refuses a request that needs a leader, or ends a read-only session. */
void read_only_refuse(struct replica *r, struct conn *conn,
                      const struct client_frame *frame);

/* ---- write.c */
enum frame_outcome write_take(struct replica *r, struct conn *conn,
                              const struct client_frame *frame);
enum frame_outcome sync_take(struct replica *r, struct conn *conn,
                             const struct client_frame *frame);

/* ---- authenticate.c */
/* Checks a frame of a guarded connection. False: the frame was refused, or has
 * to wait. */
bool auth_admits(struct replica *r, struct conn *conn,
                 const struct client_frame *frame, enum frame_outcome *taken);
void auth_take(struct replica *r, struct conn *conn,
               const struct client_request *request);
void auth_sasl_take(struct replica *r, struct conn *conn,
                    const struct client_request *request);
void auth_sasl_result(struct replica *r, const struct replica_input *input);

/* ---- client.c */
enum frame_outcome client_take(struct replica *r, struct conn *conn,
                               const struct client_frame *frame);
void client_ping(struct replica *r, struct conn *conn);

/* ---- handshake.c */
enum frame_outcome handshake_take(struct replica *r, struct conn *conn,
                                  const struct client_frame *frame);
/* Completes the handshake: its createSession (session_id) or the close of its
 * session was delivered, or its barrier is done. */
void handshake_answer(struct replica *r, const struct wait *wait,
                      uint64_t session_id);
/* On a learner: the leader's reply to a resume, in its place in the order. */
void handshake_on_reply(struct replica *r, const struct peer_msg *msg);

/* ---- admission.c */
void admit_frame(struct replica *r, const struct replica_input *input);
/* The client has hung up: its frames that wait for their turn, closeSession
 * among them, are taken now, as far as that is possible. */
void admit_last_frames(struct replica *r, struct conn *conn);
/* Processes waiting frames until the budget is used up. */
void admit_inboxes(struct replica *r);
/* Once in a round: the turns of reads, which have a budget of their own. */
void admit_turns(struct replica *r);

#endif
