/* Passes queries to the history, which runs outside the replica, and returns
 * its replies to the clients. A query runs only when its connection has no
 * other request in flight. The result therefore reflects the client's earlier
 * writes, and no other reply is queued waiting for a slow disk. */
#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

static enum zk_code
authorize_history_request(struct replica *r, struct conn *conn,
                          const struct zk_history_request *request)
{
    if (!history_request_valid(request)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (request->question == ZK_HISTORY_CHAPTERS) {
        return ZK_OK;
    }
    if (!fence_authorize_read(r, conn, request->path) ||
        (request->question == ZK_HISTORY_FORGET &&
         !access_may_redact(r, conn, request))) {
        return ZK_NO_AUTH;
    }
    return ZK_OK;
}

/* Replies to a redaction once it has been replicated. */
static enum frame_outcome finish_redaction(struct replica *r, struct conn *conn,
                                           const struct client_frame *frame)
{
    struct conn_redaction *state = conn->redaction;
    struct slice packet = blob_bytes(state->reply);
    struct client_request request;
    struct client_reply reply;

    CHECK(client_request_decode(frame->bytes, r->arena, &request) == 0);
    CHECK(client_reply_decode(slice_after(packet, sizeof(int32_t)),
                              ZK_OP_HISTORY, r->arena, &reply) == 0);
    if (!redaction_replicate(r, conn, &request.history, &reply)) {
        /* The reply queue is empty if the multi could not be sent. */
        return conn_wait(r, conn,
                         conn_reply_queue_is_empty(conn) ? leader_wait_kind(r)
                                                         : WAIT_CONNECTION);
    }
    conn->redaction = NULL;
    reply.op = ZK_OP_HISTORY;
    reply.zxid = r->zxid_delivered;
    replies_send_in_order(r, conn, &reply, r->now_ms);
    blob_unref(state->reply);
    mem_free(state);
    return FRAME_HANDLED;
}

/* Returns how long a query may run. Pings wait for the query if the inbox is
 * full or the connection is read-only, and the client may then close the
 * connection. A client that has been idle waits for only a sixth of its session
 * timeout (client-lib/session/dial.c). A client that has just received a reply,
 * as it has before a retry, can wait for a third. */
static int32_t query_timeout_ms(const struct replica *r,
                                const struct conn *conn)
{
    int32_t session_ms = conn->session == NULL
                             ? conn->read_only_ms
                             : session_timeout_ms(conn->session);

    return r->now_ms - conn->history_replied_ms < session_ms / 8
               ? session_ms / 4
               : session_ms / 8;
}

/* Returns the earliest zxid at which the client is known to have had its
 * session. A local, read-only or imported session has no creation zxid, so the
 * connection's first query stands in for it. */
static zxid_t find_session_start(const struct replica *r, struct conn *conn)
{
    zxid_t created =
        conn->session == NULL ? 0 : session_created_at_zxid(conn->session);

    if (conn->history_first_zxid == 0) {
        conn->history_first_zxid = r->zxid_delivered;
    }
    return created != 0 && created < conn->history_first_zxid
               ? created
               : conn->history_first_zxid;
}

enum frame_outcome history_query_start(struct replica *r, struct conn *conn,
                                       const struct client_frame *frame)
{
    struct history_client_query question = {.conn_id = conn_id(conn),
                                            .frame = frame->bytes,
                                            .auth = conn->auth.items,
                                            .auth_count = conn->auth.count,
                                            .now = r->zxid_delivered};
    struct client_request request;
    struct client_reply reply = {.code = ZK_MARSHALLING_ERROR};
    struct history_client_query *copy;

    if (!conn_reply_queue_is_empty(conn) ||
        conn->output >= r->config.output_mark) {
        return conn_wait(r, conn, WAIT_CONNECTION);
    }
    if (conn->redaction != NULL) {
        return finish_redaction(r, conn, frame);
    }
    question.administers =
        access_is_admin(r, question.auth, question.auth_count);
    if (client_request_decode(frame->bytes, r->arena, &request) == 0) {
        reply.code = authorize_history_request(r, conn, &request.history);
        if (request.history.question == ZK_HISTORY_FORGET &&
            !slice_is_absent(r->config.audit_user)) {
            struct blob *kept = audit_save_request(r, conn, frame->bytes);

            audit_log_reply(r, kept, &reply);
            blob_unref(kept);
        }
    }
    if (reply.code != ZK_OK) {
        replies_send_error(r, conn, frame, reply.code);
        return FRAME_HANDLED;
    }
    /* The query's cluster ID stays zero if this server does not have one
     * yet. */
    (void)zab_cluster_id(r->zab, question.cluster_id);
    question.session_start = find_session_start(r, conn);
    question.epochs = epoch_table_bytes(&r->epochs);
    question.timeout_ms = request.history.question == ZK_HISTORY_FORGET
                              ? ZK_REDACTION_TIMEOUT_MS
                              : query_timeout_ms(r, conn);
    copy = ARENA_NEW(r->out->bytes, struct history_client_query, 1);
    *copy = history_client_query_copy(&question, r->out->bytes);
    effect_push(r, REPLICA_QUERY_HISTORY)->question = copy;
    conn->history_in_flight = true;
    if (request.history.question != ZK_HISTORY_FORGET) {
        return FRAME_HANDLED;
    }
    conn->redaction = MEM_NEW(struct conn_redaction);
    conn->redaction->now = r->zxid_delivered;
    (void)conn_wait(r, conn, WAIT_CONNECTION);
    return FRAME_THROTTLED; /* The client's pings must still be read. */
}

/* Sends the reply to a query, or queues it until the connection has been sent
 * all events of the transaction that is being applied. */
static void send_or_queue_reply(struct replica *r, struct conn *conn,
                                struct slice packet)
{
    if (conn_awaits_events(r, conn)) {
        reply_queue_push_reply(conn_reply_queue(r, conn), blob_copy(packet));
        wait_for(r, &conn->reads, WAIT_CPU);
    } else {
        reply_send_packet(r, conn, packet);
    }
}

void history_query_complete(struct replica *r, struct conn *conn,
                            struct slice packet)
{
    struct client_reply reply = {.xid = (int32_t)bytes_load32(packet.ptr + 4),
                                 .op = ZK_OP_HISTORY,
                                 .zxid = r->zxid_delivered};

    conn->history_in_flight = false;
    conn->history_replied_ms = r->now_ms;
    conn_wake(r, conn);
    if (conn->redaction != NULL) {
        conn->redaction->reply = blob_copy(packet);
        return;
    }
    if (packet.len > r->config.reply_size_max) {
        struct blob *error;

        reply_reject_oversized(r, conn, packet.len, &reply);
        error = reply_encode_blob(r, conn, &reply);
        send_or_queue_reply(r, conn, blob_bytes(error));
        blob_unref(error);
    } else {
        send_or_queue_reply(r, conn, packet);
    }
    /* Count the reply with zero latency, because slow history queries would
     * distort the server's statistics. */
    count_reply(r, conn, ZK_OP_HISTORY, reply.xid, r->now_ms);
}
