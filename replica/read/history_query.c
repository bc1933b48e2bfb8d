/* Passes queries to the history, which runs outside the replica, and returns
 * its replies to the clients. A query runs only when its connection has no
 * other request in flight. The result therefore reflects the client's earlier
 * writes, and no other reply is queued waiting for a slow disk. */
#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

static enum zk_code check(struct replica *r, struct conn *conn,
                          const struct zk_history_request *request)
{
    if (!history_request_valid(request)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (request->question == ZK_HISTORY_CHAPTERS) {
        return ZK_OK;
    }
    if (!fence_admits_read(r, conn, request->path) ||
        (request->question == ZK_HISTORY_FORGET &&
         !access_to_forget(r, conn, request))) {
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
        return FRAME_DEFERRED;
    }
    conn->redaction = NULL;
    reply.op = ZK_OP_HISTORY;
    reply.zxid = r->zxid_delivered;
    answer_reply(r, conn, &reply, r->now_ms);
    blob_unref(state->reply);
    mem_free(state);
    return FRAME_TAKEN;
}

enum frame_outcome history_take(struct replica *r, struct conn *conn,
                                const struct client_frame *frame)
{
    struct history_question question = {.conn_id = conn_id(conn),
                                        .frame = frame->bytes,
                                        .auth = conn->auth.items,
                                        .auth_count = conn->auth.count,
                                        .now = r->zxid_delivered};
    struct client_request request;
    struct client_reply reply = {.code = ZK_MARSHALLING_ERROR};
    struct history_question *copy;

    if (!conn_idle(conn) || conn->output >= r->config.output_mark) {
        return FRAME_DEFERRED;
    }
    if (conn->redaction != NULL) {
        return finish_redaction(r, conn, frame);
    }
    question.administers =
        access_administers(r, question.auth, question.auth_count);
    if (client_request_decode(frame->bytes, r->arena, &request) == 0) {
        reply.code = check(r, conn, &request.history);
        if (request.history.question == ZK_HISTORY_FORGET &&
            !slice_is_absent(r->config.audit_user)) {
            struct blob *kept = audit_keep(r, conn, frame->bytes);

            audit_answer(r, kept, &reply);
            blob_unref(kept);
        }
    }
    if (reply.code != ZK_OK) {
        answer_refusal(r, conn, frame, reply.code);
        return FRAME_TAKEN;
    }
    /* The ID stays zero if the server has none. */
    (void)zab_cluster_id(r->zab, question.cluster_id);
    copy = ARENA_NEW(r->out->bytes, struct history_question, 1);
    *copy = history_question_copy(&question, r->out->bytes);
    effect_push(r, REPLICA_ASK_HISTORY)->question = copy;
    conn->asks_history = true;
    if (request.history.question != ZK_HISTORY_FORGET) {
        return FRAME_TAKEN;
    }
    conn->redaction = MEM_NEW(struct conn_redaction);
    conn->redaction->now = r->zxid_delivered;
    return FRAME_DEFERRED;
}

void history_answered(struct replica *r, struct conn *conn, struct slice packet)
{
    struct client_reply reply = {.xid = (int32_t)bytes_load32(packet.ptr + 4),
                                 .op = ZK_OP_HISTORY,
                                 .zxid = r->zxid_delivered};

    conn->asks_history = false;
    r->conns.inboxes_wake = inboxes_hold(r);
    if (conn->redaction != NULL) {
        conn->redaction->reply = blob_copy(packet);
        return;
    }
    if (packet.len > r->config.reply_size_max) {
        r->reading = (struct slice){NULL, 0};
        reply_too_big(r, conn, packet.len, &reply);
        reply_send(r, conn, &reply);
    } else {
        reply_send_packet(r, conn, packet);
    }
    /* Count the reply with zero latency, because slow history queries would
     * distort the server's statistics. */
    count_answer(r, conn, ZK_OP_HISTORY, reply.xid, r->now_ms);
}
