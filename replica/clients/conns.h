/* Declares the state of client connections and the functions that handle their
 * requests.
 *
 * A frame is either processed on arrival or stored in the connection's inbox.
 * Replies are sent in request order, so a read that follows a write waits in
 * the connection's reply queue. Each request that is sent to the leader has a
 * struct forwarded_request, which matches the result to the waiting client. */
#ifndef CORRAL_REPLICA_CLIENTS_CONNS_H
#define CORRAL_REPLICA_CLIENTS_CONNS_H

#include "base/list.h"
#include "base/map.h"
#include "base/ring.h"
#include "proto/client.h"
#include "proto/txn.h"
#include "replica/replica.h"
#include "replica/wait.h"
#include "session/auth.h"
#include "session/reply_queue.h"
#include "session/session.h"
#include "znode/fence.h"

struct barrier;
struct replay;

enum conn_state {
    CONN_NEW,       /* No frame has been processed yet. */
    CONN_HANDSHAKE, /* The ConnectRequest has not been answered yet. */
    CONN_OPEN,
    /* The client is connected in read-only mode (readonly.c). */
    CONN_READ_ONLY,
    /* The session is closed. The connection closes after its queued replies are
     * sent. */
    CONN_CLOSING,
    /* The connection is closed and will be freed at the end of this step. */
    CONN_DISCONNECTED,
};

/* Bit flags for the reasons why the server has stopped reading from a
 * connection. */
enum conn_pause {
    PAUSE_INBOX = 1,       /* Frames are waiting in the inbox. */
    PAUSE_OUTSTANDING = 2, /* The server has too many outstanding requests. */
    PAUSE_READS = 4,       /* Too many reads are queued after a write. */
};

/* The state of a connection's SASL exchange (see authenticate.c). */
enum conn_sasl {
    SASL_NONE,
    /* A token is being verified. Later frames wait for
     * REPLICA_AUTHENTICATED. */
    SASL_CHECKING,
    SASL_ONGOING, /* The server is waiting for the client's next token. */
    SASL_DONE,
};

/* A frame received from a client, with its arrival time and decoded header. */
struct client_frame {
    struct slice bytes;
    struct blob *blob; /* See replica_input.frame_blob. */
    int64_t received_ms;
    struct zk_request_header header;
    const struct client_op *op; /* NULL if the opcode is unknown. */
    bool has_header;
};
/* The result of trying to process a client frame. */
enum frame_outcome {
    FRAME_HANDLED,
    /* The handler has called conn_wait(), and the caller must keep the frame in
     * the inbox. */
    FRAME_DEFERRED,
    /* Like FRAME_DEFERRED, but only fair queuing (fair_queue.c), a drain
     * (drain.h), a recovery (lock_wait.c) or a history query has delayed the
     * frame, so the server keeps reading from the connection. */
    FRAME_THROTTLED
};

/* A copy of a frame that is waiting in a connection's inbox. */
struct held_frame {
    struct list link;
    /* The memory block to free together with this frame, or NULL if a later
     * frame is stored in the same block and will free it. */
    void *block;
    /* The number of unused bytes after this frame in its allocation. */
    uint32_t spare_bytes;
    bool prefetched; /* See prefetch_inbox(). */
    struct client_frame frame;
    uint8_t bytes[];
};

struct conn_counts {
    int64_t established_wall_ms, last_response_ms;
    uint64_t received, sent;
    zxid_t last_zxid;
    /* The four-letter code of the last operation, shown as "lop" by the cons
     * command. */
    const char *last_op;
    uint64_t latency_sum, latency_count;
    uint32_t latency_last, latency_min, latency_max;
    int32_t last_cxid;
};

/* Once a connection has this many long reads (reads that may take several
 * steps) queued, its writes are delayed until those reads are answered. The
 * limit is needed because a client's earlier reads must run before its write is
 * applied, and the whole server waits for them. */
#define LONG_READS_MAX 2
/* If more than this many connections have queued long reads, or if fair queuing
 * is active, even one long read delays the writes of its connection. */
#define LONG_READERS_MAX 4

/* A client connection. Keep this struct small, because a server may have a very
 * large number of idle connections. */
struct conn {
    struct map_link by_id;
    struct list inbox; /* Frames waiting to be processed (struct held_frame). */
    /* Links the connection into conns.inboxes while the inbox is not empty. */
    struct list in_inboxes;
    /* Links the connection into conns.paused while PAUSE_OUTSTANDING is set. */
    struct list in_paused;
    /* The positions at which the first frame of the inbox and the first read of
     * the reply queue are waiting. */
    struct waiter frames, reads;
    struct reply_queue *replies; /* NULL until the first reply is queued. */
    /* The client's session, valid in state CONN_OPEN. If attachment is 0, it is
     * a local session in replica->locals. */
    struct session *session;
    struct client_identity *identity; /* The identity for fair queuing. */
    uint64_t session_id;
    /* The request ID of the connection's handshake. Together with this server's
     * ID, it identifies the connection to the leader. It is 0 if the leader
     * does not know the session. */
    uint64_t attachment;
    zxid_t zxid_sent; /* The highest zxid sent in a reply or event. */
    /* The highest zxid that the client saw on earlier connections of its
     * session. */
    zxid_t zxid_seen;
    struct auth_list auth;
    struct fence_pass fence_pass;
    struct conn_redaction *redaction; /* The redaction in progress, or NULL. */
    struct replay *replay; /* The replay in progress (resume.h), or NULL. */
    struct conn_counts counts;
    int64_t touched_ms;
    int64_t history_replied_ms; /* When a history query was last answered. */
    zxid_t history_first_zxid;  /* The last zxid at the first history query. */
    uint64_t output; /* Bytes sent since the last REPLICA_CLIENT_DRAINED. */
    size_t inbox_bytes, auth_bytes;
    /* The number of unanswered requests, which conns.outstanding includes. */
    uint32_t outstanding;
    /* The size of the reply to the next read, if that read is waiting for
     * memory (reply_memory.c), and otherwise 0. */
    uint32_t measured_reply;
    int32_t read_only_ms; /* The timeout of a read-only session, or 0. */
    /* The sequence number of the last STATUS message that reported this
     * connection to the leader as alive. */
    uint32_t status_last;
    /* Random bytes to use as the password of a new session. */
    uint8_t random[16];
    enum conn_state state;
    enum conn_sasl sasl;
    int32_t sasl_xid;    /* The xid of the SASL token being verified. */
    uint16_t port;       /* The client's port number. */
    uint8_t sasl_tokens; /* The number of SASL tokens received. */
    uint8_t pauses;
    /* The number of potentially long reads that were queued since the
     * connection's read queue was last empty, capped at LONG_READS_MAX. */
    uint8_t long_reads;
    /* True for connections from this server's HTTP API, which a leader accepts
     * even with leaderServes=no. */
    bool internal;
    /* True for connections on the operator socket, which are exempt from
     * conn_refusal() and from required authentication. */
    bool is_operator;
    /* True if the client has identified itself as a client of ClickHouse Keeper
     * by reading the feature flags in its first request. */
    bool keeper_mode;
    /* True in Keeper mode, and in a new session that can still enter it. */
    bool may_be_keeper_client;
    bool guarded; /* True if each frame must pass auth_check_frame(). */
    /* True if the ConnectRequest included the readOnly field, in which case the
     * response must include it too. */
    bool has_read_only;
    /* True once closeSession has been received. Later frames are dropped. */
    bool close_received;
    bool pipelines; /* True once two requests were outstanding together. */
    bool lingers;   /* See replica_effect.linger. */
    /* True while a history query is in flight. Later frames wait for its
     * reply. */
    bool history_in_flight;
    /* True once the client has asked for a confirmation of its session, and so
     * accepts confirmations that it did not request (confirm.h). */
    bool accepts_confirmations;
    /* True while a requested or an unrequested confirmation is pending. */
    bool confirming_ping, confirming_stall;
    /* True once a resume request has been accepted (resume.h), and once the
     * connection is in resume.watchers. */
    bool resumable, receives_positions;
    /* True if an event has been sent since the last RESUME_POSITION. */
    bool position_is_partial;
    uint8_t resume_requests; /* The number of resume requests received. */
    /* The number of leaders to which earlier connections may have sent the
     * writes that arrive before resends_end_ms. */
    uint8_t earlier_attempts;
    int64_t resends_end_ms;
};

static inline uint64_t conn_id(const struct conn *conn)
{
    return conn->by_id.key.number;
}

/* Returns true if the session of an open connection is local to this server. */
static inline bool conn_is_local(const struct conn *conn)
{
    return conn->attachment == 0;
}

/* Returns true if the connection's local session is being upgraded to a global
 * session (see local_sessions.c). */
static inline bool conn_is_upgrading(const struct conn *conn)
{
    return conn->state == CONN_OPEN && conn_is_local(conn) &&
           session_closing(conn->session);
}

/* Identifies the server, session and client request from which a write
 * originates. */
struct origin {
    uint64_t id, request;
    uint64_t attachment;
    uint64_t session_id;
    /* The client's session. NULL for a local session or a write that no client
     * requested. */
    struct session *session;
    bool session_closing;
    /* True if only the originating server knows the session (see
     * local_sessions.c). */
    bool session_local;
    int32_t cxid;
    const struct zk_auth *auth;
    size_t auth_count;
};

/* The kinds of request that can be waiting for a result from the leader or the
 * disk (see forwarded.c). */
enum forwarded_kind {
    FORWARDED_NONE, /* The request was answered, or its connection was closed.
                     */
    FORWARDED_WRITE,
    FORWARDED_SYNC,
    /* A barrier shared by the linearizable reads of many connections
     * (linearizable.c). */
    FORWARDED_READS,
    /* The barrier that precedes the resending of requests (resend.c). */
    FORWARDED_RESEND,
    FORWARDED_NEW_SESSION,
    FORWARDED_UPGRADE, /* The upgrade of a local session to a global one. */
    FORWARDED_RESUME,
    FORWARDED_END,  /* The closing of a session that its client tried to resume.
                     */
    FORWARDED_DISK, /* A disk read for backup.c, or the commit of a restore. */
};
/* A request that is waiting for its result from the leader or the disk. */
struct forwarded_request {
    uint64_t conn_id;
    int64_t received_ms;
    /* For FORWARDED_RESUME, the highest zxid that the client has seen. */
    zxid_t zxid_seen;
    /* The frame of a write or sync, or NULL if no client sent the frame. */
    struct blob *frame;
    /* For FORWARDED_WRITE with auditing enabled, the result of
     * audit_save_request().
     */
    struct blob *audit;
    /* The client identity whose limit on writes in flight (fair_queue.h) this
     * request counts toward, or NULL. */
    struct client_identity *identity;
    /* The low 32 bits of the send time, and the amount that this request adds
     * to identity->in_flight. Both are valid only if identity is set. */
    uint32_t sent_ms, weight;
    int32_t xid;
    uint32_t bytes; /* The size of the request. */
    /* The number of IDs that the connection had when it sent the request. */
    uint32_t auth_count;
    enum zk_op op;
    enum forwarded_kind kind;
    /* The most znodes that the request's removeRecursive operations can
     * delete. */
    uint16_t removals_max;
    bool has_translated_ops; /* See zk_op_is_translated(). */
    uint8_t resends;         /* How often the request has been resent. */
};
struct forwarded_requests {
    /* A queue of struct forwarded_request with consecutive request IDs. */
    struct ring entries;
    uint64_t base;   /* The first request ID that this process assigned. */
    uint64_t first;  /* The request ID of the oldest entry. */
    size_t bytes;    /* The total size of the pending requests. */
    size_t removals; /* The sum of removals_max over the pending requests. */
    /* Rate limiting for changes to subtree ACLs and quotas: the ID and send
     * time of the last such request, and the earliest time for the next one. */
    uint64_t rules_request;
    int64_t rules_sent_ms, rules_next_ms;
};

/* The state of linearizable reads (linearizable.c). Reads wait for a round, in
 * which the leader confirms that this server is up to date. At most one round
 * is in flight at a time. */
struct linear {
    struct waiter waiter; /* Waits for the capacity to begin a round. */
    uint64_t begun, done;
    bool out;
};

/* The rate limiter for administrative queries (admin_budget.c). */
struct admin_queries {
    bool turn; /* True if one administrative query may run now. */
    /* The units of work that administrative queries could still use at the time
     * counted_ms. The value is negative if they have used more than their
     * share. */
    int64_t budget;
    int64_t counted_ms;
    /* The value of budget_spent() when the current query began. */
    uint64_t spent_before;
};

/* Rate limiting for the session_outlived_data log message (handshake.c). */
struct handshakes {
    int64_t ahead_logged_ms;
    /* The number of clients rejected since the last log line because they had
     * seen a zxid that the ensemble does not have. */
    uint64_t ahead_count;
};

/* The memory that is being prepared for a large reply (reply_memory.c). */
struct reply_memory {
    struct conn *holder; /* NULL if no memory is allocated. */
    struct buf bytes;    /* The length is that of the touched part. */
};

/* Returns true if reply_memory_continue() must be called. */
static inline bool reply_memory_has_work(const struct reply_memory *memory)
{
    return memory->holder != NULL &&
           memory->bytes.len < memory->holder->measured_reply;
}

/* All client connections (conn.c). */
struct conns {
    struct map by_id;
    struct list inboxes; /* Connections that have frames in their inbox. */
    struct list paused;  /* connections with PAUSE_OUTSTANDING */
    struct reply_memory reply_memory;
    size_t long_readers; /* the number of connections with long_reads > 0 */
    /* Closed connections, linked by in_inboxes, which are freed at the end of
     * the step. */
    struct list gone;
    /* The IDs of closed connections whose watches have not been removed yet. */
    struct ring unwatched;
    uint64_t outstanding; /* requests received and not yet answered */
    uint64_t waiting;     /* connections that have such requests */
    /* The total bytes used by the inboxes, queued replies and credentials of
     * all connections. */
    size_t held;
    struct handshakes handshakes;
};

/* ---- to_clients.c */
/* Allocates a packet in the arena of the current effects. The caller fills it
 * in and passes it to packet_send(). */
uint8_t *packet_alloc(struct replica *r, size_t size);
void packet_send(struct replica *r, struct conn *conn, struct slice packet);
void packet_send_copy(struct replica *r, struct conn *conn,
                      struct slice packet);
/* Encodes and sends a reply. The zxid in its header is raised if necessary, so
 * that it is never lower than one already sent on this connection. A read reply
 * larger than reply_size_max is replaced by an error (see
 * reply_reject_oversized()). */
void reply_send(struct replica *r, struct conn *conn,
                struct client_reply *reply);
/* Encodes a reply for queuing instead of sending it. The caller owns the
 * result. */
struct blob *reply_encode_blob(struct replica *r, struct conn *conn,
                               struct client_reply *reply);
/* Sends a copy of an encoded reply, raising the zxid in its header to at least
 * the highest one already sent. */
void reply_send_packet(struct replica *r, struct conn *conn,
                       struct slice packet);
/* Sends an encoded reply like reply_send_packet(), but takes ownership of the
 * buffer's memory instead of copying it. The buffer is left empty. */
void reply_send_owned_packet(struct replica *r, struct conn *conn,
                             struct buf *packet);
/* Converts an oversized read reply into an error and logs a warning. */
void reply_reject_oversized(struct replica *r, struct conn *conn, size_t size,
                            struct client_reply *reply);
void event_send(struct replica *r, struct conn *conn, enum zk_event_type type,
                zxid_t zxid, struct slice path);

/* ---- forwarded.c */
/* Initializes the table of pending requests. Request IDs start at `first`. */
void forwarded_init(struct replica *r, uint64_t first);
void forwarded_deinit(struct replica *r);
/* Registers a pending request and returns its request ID. Takes ownership of
 * wait->frame and wait->audit, which may be NULL. */
uint64_t forwarded_add(struct replica *r, const struct forwarded_request *wait);
/* Returns the pending request with this ID, or NULL if no client is waiting for
 * it. The pointer is valid until the table is next modified. */
const struct forwarded_request *forwarded_find(const struct replica *r,
                                               uint64_t origin_request);
/* Returns the ID that the next request will get. */
uint64_t forwarded_next_id(const struct replica *r);
/* Moves an existing entry to the end of the table, and returns its new ID. The
 * request keeps counting once toward all limits. */
uint64_t forwarded_renumber(struct replica *r, uint64_t origin_request);
/* Returns true if this process assigned the request ID. */
bool forwarded_id_is_ours(const struct replica *r, uint64_t origin_request);
/* Removes a pending request and copies it to *wait. The caller then owns its
 * frame and audit blobs. Returns false if no client is waiting for the
 * request. */
bool forwarded_take_request(struct replica *r, uint64_t origin_request,
                            struct forwarded_request *wait);
/* Transfers the audit record of an existing entry to the caller. */
struct blob *forwarded_take_audit(struct replica *r, uint64_t origin_request);
/* Increments `resends` in an existing entry. */
void forwarded_count_resend(struct replica *r, uint64_t origin_request);
/* Returns true if a request that changes subtree ACLs or quotas may be sent
 * now. Such requests are rate-limited because they block all other writes at
 * the leader. Call forwarded_record_rule_change() after sending one. */
bool forwarded_rule_change_allowed(const struct replica *r);
void forwarded_record_rule_change(struct replica *r, uint64_t origin_request);
/* Discards a pending request, if it exists. A write is audited with an unknown
 * outcome. */
void forwarded_discard(struct replica *r, uint64_t origin_request);

/* ---- inbox.c */
static inline struct client_frame frame_decode(struct slice bytes,
                                               int64_t received_ms)
{
    struct client_frame frame = {.bytes = bytes, .received_ms = received_ms};

    frame.has_header = client_header_decode(bytes, &frame.header) == 0;
    if (frame.has_header) {
        frame.op = client_op_find(frame.header.type);
    }
    return frame;
}
void inbox_add(struct replica *r, struct conn *conn,
               const struct client_frame *frame);
/* Frees a frame that the caller has already unlinked from the inbox. */
void inbox_free_frame(struct replica *r, struct conn *conn,
                      struct held_frame *held);
void inbox_drop_all_frames(struct replica *r, struct conn *conn);

/* ---- conn.c */
void conns_init(struct replica *r, uint64_t seed);
void conns_deinit(struct replica *r);
struct conn *conn_next(const struct replica *r, const struct conn *conn);
void conn_handle_opened(struct replica *r, const struct replica_input *input);
/* Closes a connection. `why` is the reason to log. Pass NULL if the client
 * closed the connection, in which case no effect is emitted to close the
 * socket. */
void conn_close(struct replica *r, struct conn *conn, const char *why);
void conn_extend_session(struct replica *r, struct conn *conn);
/* Returns true if the client's pings may be unread because the server has
 * paused the connection or has not completed its handshake. The session must
 * not expire in that case. */
bool conn_input_is_stalled(const struct replica *r, const struct conn *conn);
void conn_pause(struct replica *r, struct conn *conn, enum conn_pause why);
void conn_resume(struct replica *r, struct conn *conn, enum conn_pause why);
/* Returns the connection's reply queue, creating it if necessary. */
struct reply_queue *conn_reply_queue(struct replica *r, struct conn *conn);
/* Returns true if the connection has no queued replies or reads. */
static inline bool conn_reply_queue_is_empty(const struct conn *conn)
{
    return conn->replies == NULL || reply_queue_empty(conn->replies);
}
/* Makes the connection's frames wait, and returns FRAME_DEFERRED. The scheduler
 * later passes the current frame to its handler again. */
enum frame_outcome conn_wait(struct replica *r, struct conn *conn,
                             enum wait_kind reason);
/* Resumes the connection's frames if they are waiting for WAIT_CONNECTION. */
void conn_wake(struct replica *r, struct conn *conn);
void conn_clear_long_reads(struct replica *r, struct conn *conn);
void conn_inc_outstanding(struct replica *r, struct conn *conn);
void conn_dec_outstanding(struct replica *r, struct conn *conn);
/* Returns the origin of a request from this open connection. It borrows the
 * connection's credentials. */
struct origin conn_request_origin(const struct replica *r,
                                  const struct conn *conn);
void conns_reset_counts(struct replica *r);
/* Removes the watches of closed connections until the budget is exhausted. */
void conns_remove_stale_watches(struct replica *r);
void conns_free_closed(struct replica *r);

/* Iterates over all connections. The loop body may close the current one.
 * `conn` and `after` are the names of the loop variables to declare. */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define CONNS_EACH(r, conn, after)                         \
    for (struct conn *conn = conn_next((r), NULL), *after; \
         conn != NULL && (after = conn_next((r), conn), true); conn = after)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- admin_budget.c
 *
 * Returns true if the frame is an administrative query. */
static inline bool is_admin_query(const struct client_frame *frame)
{
    return frame->op != NULL && frame->op->cost == ZK_READ_ADMIN;
}
/* Returns true if the rate limit allows an administrative query to run. */
bool admin_query_allowed(const struct replica *r);
/* Allows one administrative query to run. The caller must then call
 * admin_query_end(), which charges the work to the query budget and ends the
 * step. */
void admin_query_begin(struct replica *r);
void admin_query_end(struct replica *r);

/* ---- history_query.c */
/* Authorizes a history query and passes it to the history. */
enum frame_outcome history_query_start(struct replica *r, struct conn *conn,
                                       const struct client_frame *frame);
void history_query_complete(struct replica *r, struct conn *conn,
                            struct slice packet);

/* ---- redactions.c */
/* The state of a client's request to redact part of the history
 * (ZK_HISTORY_FORGET). history_query.c owns this struct. */
struct conn_redaction {
    zxid_t now;         /* The last applied zxid when the request arrived. */
    struct blob *reply; /* The history's reply, or NULL until it arrives. */
    /* The number of times that the multi that replicates the redaction has been
     * sent to the leader. */
    unsigned attempts;
    /* The result code of the last attempt to replicate the redaction. */
    int32_t code;
};
/* Advances the replication of a redaction. *reply is the local history's reply
 * to the request. Returns true when *reply is ready to be sent. Otherwise, the
 * caller must defer the request and call this function again. */
bool redaction_replicate(struct replica *r, struct conn *conn,
                         const struct zk_history_request *request,
                         struct client_reply *reply);
/* Returns the zxid of the transaction that replicated the latest redaction, or
 * 0 if there is none. */
zxid_t redactions_last_zxid(const struct replica *r);
/* Copies the znodes that store redactions from the current tree into `tree`,
 * and appends their checkpoint records to list. */
void redactions_copy_to_tree(const struct replica *r, struct tree *tree,
                             struct buf *list);

/* ---- linearizable.c (used with linearizableReads=all) */
/* Returns the number of the round of leader confirmation that a read arriving
 * now must wait for in order to be linearizable, or 0 if the read need not
 * wait. */
uint64_t linear_required_round(const struct replica *r,
                               const struct conn *conn);
/* Queues the connection until the leader has confirmed that this server is up
 * to date for the connection's next read. */
void linear_enqueue_waiter(struct replica *r, struct conn *conn);
/* Begins a round if reads are waiting for one, or waits for capacity. */
void linear_begin_round(struct replica *r);
void linear_end_round(struct replica *r, bool confirmed);
/* Abandons the pending round of confirmation for linearizable reads, because
 * the leader will not reply to it. */
void linear_abandon_round(struct replica *r);

/* ---- replies.c */
/* Sends a reply immediately, or queues it if replies to earlier requests are
 * still pending. */
void replies_send_in_order(struct replica *r, struct conn *conn,
                           struct client_reply *reply, int64_t received_ms);
/* Returns the opcode with which to encode an error reply to this frame. A multi
 * needs a different format from other requests. */
enum zk_op error_reply_opcode(const struct client_frame *frame);
void replies_send_error(struct replica *r, struct conn *conn,
                        const struct client_frame *frame, enum zk_code code);
/* Replies to a request that was waiting for the leader or for the local
 * disk. */
void replies_complete_request(struct replica *r, uint64_t origin_request,
                              const struct forwarded_request *wait,
                              struct client_reply *reply);
void replies_complete_sync(struct replica *r, uint64_t origin_request,
                           const struct forwarded_request *wait);
/* Replies to a write with the error in `rejection`. */
void replies_complete_rejection(struct replica *r, uint64_t origin_request,
                                const struct forwarded_request *wait,
                                const struct barrier *rejection);
/* Runs a read immediately if possible, and otherwise adds it to the
 * connection's reply queue. */
void replies_run_or_queue_read(struct replica *r, struct conn *conn,
                               const struct client_frame *frame);
/* Runs the current job (a long read or a checkpoint) until it finishes or the
 * step's work budget is exhausted. */
void replies_continue_job(struct replica *r);
/* Sends the replies that are ready at the head of the connection's queue, and
 * runs the queued reads among them. */
void replies_flush(struct replica *r, struct conn *conn);
/* Returns true if the connection may not write until its queued reads have been
 * answered. */
bool replies_must_delay_write(const struct replica *r, const struct conn *conn);
/* Resumes a connection after its client has consumed the pending output. */
void replies_on_output_drained(struct replica *r, struct conn *conn);
/* Runs the reads that a client sent before the write that is about to be
 * applied. They need no linearizability barrier, because the committed write
 * proves that this server is up to date. Returns false if some reads must
 * continue in a later step. */
bool replies_run_earlier_reads(struct replica *r, struct conn *conn);

/* ---- local_sessions.c: sessions that only this server knows */
/* Returns true if new sessions may be created as local sessions. */
bool local_sessions_enabled(const struct replica *r);
/* Returns an unused ID for a local session. */
uint64_t local_session_allocate_id(struct replica *r);
struct session *local_session_open(struct replica *r,
                                   const uint8_t password[16],
                                   int32_t timeout_ms);
/* Handles closeSession for a local session or a read-only connection. */
void local_session_close(struct replica *r, struct conn *conn,
                         const struct client_frame *frame);
/* Terminates a local session at an administrator's request. The session must
 * exist. */
void local_session_terminate(struct replica *r, uint64_t id);
/* Starts upgrading a local session if the request needs a global one. Returns
 * true in that case, and the caller must defer the request. */
bool local_session_start_upgrade(struct replica *r, struct conn *conn,
                                 const struct client_request *request);
/* Completes the upgrade of a local session if the applied createSession
 * transaction belongs to one. */
void local_session_finish_upgrade(struct replica *r, const struct txn *txn,
                                  struct session *session);
/* Called when this server starts serving. Drops the local sessions that cannot
 * continue and extends the rest. */
void local_sessions_start_serving(struct replica *r);
/* Called when this server stops serving. Drops the local sessions whose upgrade
 * was in flight. */
void local_sessions_stop_serving(struct replica *r);
void local_sessions_tick(struct replica *r, uint32_t ticks_late);
void local_sessions_drop_all(
    struct replica *r); /* Closes all local sessions. */

/* ---- lock_wait.c */
/* Returns true if the request must wait for WAIT_LOCKS. */
bool lock_wait_holds_request(const struct replica *r,
                             const struct client_request *request);
/* Logs the start and the end of the wait, and resumes the waiting requests. */
void lock_wait_tick(struct replica *r);

/* ---- readonly.c */
/* Called periodically while there is no leader. Enters read-only mode when it
 * is due, and closes read-only connections that have timed out. */
void read_only_tick(struct replica *r);
void read_only_end(struct replica *r);
/* Rejects a request that needs a leader with ZK_NOT_READ_ONLY. As an exception,
 * closeSession succeeds for a session that is not global. */
void read_only_reject_request(struct replica *r, struct conn *conn,
                              const struct client_frame *frame);

/* ---- write.c */
/* Submits a write to the leader. Returns FRAME_DEFERRED if it must wait. */
enum frame_outcome write_handle_request(struct replica *r, struct conn *conn,
                                        const struct client_frame *frame);
enum frame_outcome sync_handle_request(struct replica *r, struct conn *conn,
                                       const struct client_frame *frame);

/* ---- authenticate.c */
/* Returns true if a frame may be processed on a connection that needs
 * authentication checks (conn->guarded). Returns false and sets *taken if the
 * frame was rejected for lack of authentication or must wait for a SASL
 * result. */
bool auth_check_frame(struct replica *r, struct conn *conn,
                      const struct client_frame *frame,
                      enum frame_outcome *taken);
void auth_handle_auth_request(struct replica *r, struct conn *conn,
                              const struct client_request *request);
void auth_handle_sasl_token(struct replica *r, struct conn *conn,
                            const struct client_request *request);
void auth_handle_sasl_result(struct replica *r,
                             const struct replica_input *input);

/* ---- keeper_mode.c */
/* Closes the connection and returns true if the frame is one of ClickHouse
 * Keeper's handshake variants, which cannot be decoded as a ConnectRequest. */
bool keeper_reject_handshake(struct replica *r, struct conn *conn,
                             struct slice frame);
/* Replies and returns true if the request reads a virtual znode. Call this for
 * every request while conn->may_be_keeper_client is set. */
bool keeper_handle_request(struct replica *r, struct conn *conn,
                           const struct client_frame *frame);

/* ---- dispatch.c */
/* Dispatches a request to the handler for its opcode. */
enum frame_outcome client_dispatch_request(struct replica *r, struct conn *conn,
                                           const struct client_frame *frame);
void client_handle_ping(struct replica *r, struct conn *conn,
                        const struct client_frame *frame);

/* ---- handshake.c */
/* Handles a ConnectRequest. Returns FRAME_DEFERRED if it must wait. */
enum frame_outcome handshake_handle_connect(struct replica *r,
                                            struct conn *conn,
                                            const struct client_frame *frame);
/* Completes a handshake after its createSession or closeSession transaction has
 * been applied, or after the leader has decided whether its session may be
 * resumed. session_id is the ID of a newly created session, or 0. */
void handshake_complete(struct replica *r, const struct forwarded_request *wait,
                        uint64_t session_id);
/* Handles the leader's reply to a session resume on a learner, once all earlier
 * transactions have been applied. */
void handshake_on_resume_reply(struct replica *r, const struct peer_msg *msg);

/* ---- admission.c */
/* Processes a new frame, or stores it in the inbox if it must wait. */
void admit_frame(struct replica *r, const struct replica_input *input);
/* Processes the queued frames of a client that has disconnected, as far as
 * possible, so that a final closeSession is not lost. */
void admit_frames_after_disconnect(struct replica *r, struct conn *conn);
/* Processes the frames of an inbox until one must wait. */
void admit_waiting_frames(struct replica *r, struct conn *conn);

/* ---- prefetch.c */
/* These functions prefetch the znodes for the items at the front of a queue. In
 * a large tree, each lookup would otherwise miss the CPU cache twice. The last
 * two functions do nothing until the previous group has been used up. */
void prefetch_queued_txns(const struct replica *r);
void prefetch_inbox(const struct replica *r, struct conn *conn);
void prefetch_learner_requests(const struct replica *r, struct ring *requests);

#endif
