/* Dispatches the requests of an open session by their kind. */
#include "base/bytes.h"
#include "proto/jute.h"
#include "replica/replica_internal.h"

/* Replies to a ping immediately, even ahead of earlier requests. A reply that
 * overtakes others carries zxid 0, because old C clients record any positive
 * zxid as seen, and their next setWatches would then miss the changes before
 * it. */
void client_ping(struct replica *r, struct conn *conn)
{
    bool passes = !conn_idle(conn) || !list_empty(&conn->inbox);
    struct client_reply reply = {.xid = ZK_XID_PING,
                                 .op = ZK_OP_PING,
                                 .zxid = passes ? 0 : r->zxid_delivered};

    reply_send(r, conn, &reply);
    count_answer(r, conn, ZK_OP_PING, ZK_XID_PING, r->now_ms);
}

static void take_session_op(struct replica *r, struct conn *conn,
                            const struct client_frame *frame)
{
    struct client_request request;

    if (client_request_decode(frame->bytes, r->arena, &request) != 0) {
        conn_close(r, conn, "malformed authentication");
        return;
    }
    if (frame->op->op == ZK_OP_PING) {
        client_ping(r, conn);
    } else if (frame->op->op == ZK_OP_AUTH) {
        auth_take(r, conn, &request);
    } else {
        auth_sasl_take(r, conn, &request);
    }
}

/* Rejects an oversized request. The reply ends with the size limit, which
 * clients that do not expect it ignore. */
static void refuse_size(struct replica *r, struct conn *conn,
                        const struct client_frame *frame)
{
    struct client_reply reply = {.xid = frame->header.xid,
                                 .op = refused_op(frame),
                                 .zxid = r->zxid_delivered,
                                 .code = ZK_BAD_ARGUMENTS};
    size_t limit_at = client_reply_size(&reply);
    uint8_t *bytes = arena_alloc(r->arena, limit_at + 4, 1);
    struct slice packet = slice_make(bytes, limit_at + 4);

    client_reply_write(&reply, bytes);
    bytes_store32(bytes + limit_at, r->config.frame_size_max);
    bytes_store32(bytes, (uint32_t)packet.len - 4);
    count_answer(r, conn, ZK_OP_ERROR, frame->header.xid, frame->taken_ms);
    if (conn_idle(conn)) {
        reply_send_packet(r, conn, packet);
    } else {
        reply_queue_push_reply(conn->replies, blob_copy(packet));
    }
}

enum frame_outcome client_take(struct replica *r, struct conn *conn,
                               const struct client_frame *frame)
{
    enum frame_outcome taken;

    if (!frame->has_header) {
        conn_close(r, conn, "request without a header");
        return FRAME_TAKEN;
    }
    if (conn->close_taken) {
        return FRAME_TAKEN; /* Ignore frames that follow closeSession. */
    }
    if (conn->asks_history) {
        return FRAME_DEFERRED;
    }
    if (conn->guarded && !auth_admits(r, conn, frame, &taken)) {
        return taken;
    }
    if (frame->op == NULL) {
        if (frame->header.type == REPLICA_TOO_BIG ||
            frame->header.type == REPLICA_MULTI_TOO_BIG) {
            refuse_size(r, conn, frame);
        } else {
            answer_refusal(r, conn, frame, ZK_UNIMPLEMENTED);
        }
        return FRAME_TAKEN;
    }
    if (conn->state == CONN_READ_ONLY && (frame->op->kind == ZK_OP_WRITE ||
                                          frame->op->kind == ZK_OP_SYNC_KIND)) {
        read_only_refuse(r, conn, frame);
        return FRAME_TAKEN;
    }
    switch (frame->op->kind) {
        case ZK_OP_READ:
            if (frame->op->op == ZK_OP_BACKUP) {
                return backup_take(r, conn, frame);
            }
            if (frame->op->op == ZK_OP_HISTORY) {
                return history_take(r, conn, frame);
            }
            answer_read(r, conn, frame);
            break;
        case ZK_OP_WRITE:
            return frame->op->op == ZK_OP_RESTORE ? restore_take(r, conn, frame)
                                                  : write_take(r, conn, frame);
        case ZK_OP_SYNC_KIND:
            return sync_take(r, conn, frame);
        case ZK_OP_SESSION:
            take_session_op(r, conn, frame);
            break;
        case ZK_OP_NESTED:
            answer_refusal(r, conn, frame, ZK_UNIMPLEMENTED);
            break;
        case ZK_OP_INTERNAL:
            answer_refusal(r, conn, frame,
                           frame->op->op == ZK_OP_CREATE_SESSION ||
                                   frame->op->op == ZK_OP_DELETE_CONTAINER
                               ? ZK_BAD_ARGUMENTS
                               : ZK_UNIMPLEMENTED);
            break;
    }
    return FRAME_TAKEN;
}
