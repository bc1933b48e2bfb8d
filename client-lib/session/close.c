/* Sends closeSession after the requests that precede the close. */
#include "client-lib/client.h"

/* Returns true if a queued request needs the server to be identified. */
static bool awaits_identification(const struct conn *conn)
{
    const struct request_queue *sent = &conn->outbox.sent;

    for (size_t at = sent->unsent;
         conn->link.server.kind == SERVER_UNKNOWN && at != sent->tail; at++) {
        if (request_queue_at(sent, at)->only_corral) {
            return true;
        }
    }
    return false;
}

void conn_send_close(struct corral *client)
{
    struct outbox *outbox = &client->conn.outbox;
    struct client_request request = {.op = ZK_OP_CLOSE_SESSION};
    size_t before = outbox->bytes.len;
    struct pending pending = {.op = ZK_OP_CLOSE_SESSION};

    request.xid = client_next_xid(client);
    client_request_encode(&request, &outbox->bytes);
    pending.xid = request.xid;
    pending.size = (uint32_t)(outbox->bytes.len - before);
    request_queue_reserve(&outbox->sent, 1);
    request_queue_push(&outbox->sent, &pending);
}

void conn_continue_close(struct corral *client, int64_t now_ms)
{
    bool up = client->conn.phase == CONN_UP;

    if (client->delays_close && (!up || now_ms >= client->close_until_ms ||
                                 !(awaits_identification(&client->conn) ||
                                   ordered_calls_pending(client)))) {
        client->delays_close = false;
        client->conn.link.server.abandoned =
            client->conn.link.server.kind == SERVER_UNKNOWN;
        /* A slow callback may have overrun the deadline. Leave time to send
         * the request anyway, because the session would otherwise stay open. */
        if (client->close_until_ms < now_ms) {
            client->close_until_ms = now_ms;
        }
        client->close_until_ms += client->close_reply_ms;
        ordered_calls_fail_held(client, ordered_calls_take_held(client),
                                CORRAL_CLOSING);
        if (up) {
            conn_send_close(client);
        }
    }
}

bool conn_close_can_complete(struct corral *client, int64_t now_ms)
{
    const struct conn *conn = &client->conn;

    /* During a renewal, there is no session to close before the handshake. */
    if (conn->renewal.pending && !conn->session.seen_writable &&
        conn->phase != CONN_HANDSHAKE) {
        return true;
    }
    return conn->phase == CONN_OVER || now_ms >= client->close_until_ms ||
           (client->close.ending == ENDING_LEAVE &&
            request_queue_empty(&conn->outbox.sent) &&
            !ordered_calls_pending(client));
}
