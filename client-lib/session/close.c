/* Closes a client's session after the requests that precede the close. */
#include "client-lib/client.h"

#define CLOSE_MS 1000
/* Divides CLOSE_MS between the delay of closeSession and its reply. */
#define CLOSE_DELAY_DIVISOR 4

static int close_limit_ms(const struct corral *client)
{
    int timeout_ms = corral_timeout_ms(client);

    return timeout_ms < CLOSE_MS ? timeout_ms : CLOSE_MS;
}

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

void conn_begin_close(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    int limit_ms = close_limit_ms(client);

    client->close_until_ms = now_ms + limit_ms;
    if (conn->phase == CONN_UP) {
        if (client->close.ending == ENDING_CLOSE) {
            int part_ms = limit_ms / CLOSE_DELAY_DIVISOR;

            /* Ordered calls need several round trips, so they get most of the
             * time. */
            client->close_reply_ms =
                ordered_calls_pending(client) ? part_ms : limit_ms - part_ms;
            client->delays_close = true;
            client->close_until_ms -= client->close_reply_ms;
            conn_continue_close(client, now_ms);
        }
        return;
    }
    conn_fail_all(client, CORRAL_CLOSING);
    credentials_fail(client, CORRAL_CLOSING);
    /* Close immediately if there is no session to close. During the handshake,
     * keep waiting, because the server may already have created the session. */
    if (client->close.ending == ENDING_LEAVE ||
        (client->session.id == 0 && conn->phase != CONN_HANDSHAKE)) {
        client->close_until_ms = 0;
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
