/* Abandons an expired session, so that the next handshake creates a new one.
 * The credentials and watches are kept. The last zxid is kept too, so that
 * one-shot watches report missed changes. */
#include "base/clock.h"
#include "client-lib/client.h"

enum { PAUSE_FIRST_MS = 100, PAUSE_DOUBLINGS_MAX = 5 };

/* Returns a random pause, because an outage can expire many sessions at once.
 * The pause grows while sessions last less than their timeout. */
static int64_t choose_pause_ms(struct corral *client, int64_t now_ms)
{
    struct renewal *renewal = &client->conn.renewal;
    int timeout_ms = corral_timeout_ms(client);
    int64_t limit_ms;

    if (renewal->began_ms == 0 || now_ms >= renewal->began_ms + timeout_ms) {
        renewal->doublings = 0;
    } else if (renewal->doublings < PAUSE_DOUBLINGS_MAX) {
        renewal->doublings++;
    }
    renewal->began_ms = now_ms;
    limit_ms = earlier(PAUSE_FIRST_MS << renewal->doublings,
                       later(timeout_ms / 3, PAUSE_FIRST_MS));
    return limit_ms - (int64_t)prng_below(&client->conn.search.prng,
                                          (uint64_t)limit_ms * 3 / 4);
}

static void forget_session(struct conn *conn)
{
    bool disabled = conn->resumption.disabled;

    conn->session.seen_writable = conn->session.begun = false;
    conn->session.lock_wait_is_over = false;
    conn->resumption = (struct resumption){.disabled = disabled};
}

void renewal_begin(struct corral *client)
{
    struct conn *conn = &client->conn;
    bool already_lost = corral_state(client) == CORRAL_STATE_LOST;
    int64_t now_ms = clock_boot_ms();

    conn_close_socket(client);
    forget_session(conn);
    conn->phase = CONN_IDLE;
    conn->renewal.pending = conn->renewal.inherits_zxid = true;
    conn->search.succeeded = true;
    conn->search.idle_until_ms = now_ms + choose_pause_ms(client, now_ms);
    atomic_store(&client->alive_since_ms, 0);
    client_set_failure(client, "connection lost", REASON_EXPIRED);
    client_set_state(client, CORRAL_STATE_LOST);
    conn_fail_submitted(client);
    if (!already_lost) {
        client_notify_state(client);
    }
    atomic_fetch_add(&client->expirations, 1);
    client_send_notice(client, NOTICE_EXPIRED);
}

void renewal_on_reply(struct conn *conn, uint64_t zxid)
{
    if (conn->renewal.inherits_zxid && (int64_t)zxid > 0) {
        conn->renewal.inherits_zxid = false;
        if (zxid < conn->session.last_zxid) {
            conn->session.last_zxid = zxid;
        }
    }
}
