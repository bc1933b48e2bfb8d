/* Decides when to give up a connection on which the server is silent.
 *
 * Leaving can fail requests, and takes longer than staying if the server is
 * only paused. The client therefore leaves only if a new connection works
 * better. It sends probes shortly before the ordinary deadline, so that a
 * necessary move starts no later than it would without probes. */
#include "client-lib/auth/secure.h"
#include "client-lib/client.h"
#include "client-lib/net/monitor.h"

/* Returns true if the client is waiting for a confirmation of its session. Only
 * an idle client relies on a ping for that purpose. */
static bool awaits_confirmation(const struct conn *conn)
{
    const struct link *link = &conn->link;

    return link->liveness.phase != LIVENESS_IDLE ||
           (link->pings.count > 0 && request_queue_empty(&conn->outbox.sent));
}

/* Returns true if the session should leave its server in time to avoid the LOST
 * state. A session without locks waits longer if a move would expire the
 * session or lose events. */
static bool must_avoid_lost(const struct corral *client)
{
    const struct conn *conn = &client->conn;

    return conn->session.may_own_ephemerals ||
           (conn->resumption.support != REPLAY_UNSUPPORTED &&
            failover_session_can_move((uint64_t)client->session.id));
}

static struct reply_wait describe_wait(const struct corral *client)
{
    const struct link *link = &client->conn.link;
    struct reply_wait wait = {
        .oldest_ms = conn_oldest_unanswered_ms(&client->conn),
        .heard_ms = link->heard_ms,
        /* A partial frame may be a large reply that is still arriving. */
        .served_ms = link->in_at == link->in_end && link->skipped == 0
                         ? link->served_ms
                         : link->heard_ms,
        .alive_ms = atomic_load(&client->alive_since_ms),
    };

    if (corral_state(client) == CORRAL_STATE_CONNECTED &&
        awaits_confirmation(&client->conn) && must_avoid_lost(client)) {
        wait.confirmation = link->liveness.phase == LIVENESS_SYNCING
                                ? CONFIRMATION_SYNC
                                : CONFIRMATION_PING;
    }
    return wait;
}

/* Returns true if the client must not leave before a probe is answered. Only in
 * the CONNECTED state does the LOST state end that wait. */
static bool needs_probe(const struct corral *client)
{
    return corral_state(client) == CORRAL_STATE_CONNECTED &&
           client->hooks.connect == NULL;
}

/* Sends further probes until one is answered, and returns the time from which
 * that answer justifies leaving, or INT64_MAX. */
static int64_t probe(struct corral *client, int64_t alive_ms, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct silence *silence = &conn->link.silence;
    int timeout_ms = corral_timeout_ms(client);

    if (silence->probing_ms == 0) {
        silence->probing_ms = now_ms;
    }
    if (silence->answered_ms < silence->probing_ms && conn->secure != NULL) {
        /* The next connection reports a failure. */
        (void)secure_reload_if_changed(&conn->secure);
    }
    if (silence->answered_ms < silence->probing_ms) {
        const struct monitor_servers servers = early_move_servers(conn);

        conn_refresh_addresses(client, now_ms);
        silence->answered_ms =
            monitor_probe(&servers, silence->probing_ms, timeout_ms, now_ms);
    }
    return silence->answered_ms < silence->probing_ms
               ? INT64_MAX
               : deadline_after_probe_ms(silence->answered_ms,
                                         deadline_lost_ms(alive_ms, timeout_ms),
                                         timeout_ms);
}

static bool has_expired(struct corral *client, int64_t now_ms)
{
    struct link *link = &client->conn.link;
    const struct reply_wait wait = describe_wait(client);
    int timeout_ms = corral_timeout_ms(client);
    int64_t leave_ms = deadline_reply_ms(&wait, timeout_ms);

    if (leave_ms == 0 || now_ms < deadline_probe_ms(&wait, timeout_ms)) {
        link->silence = (struct silence){0};
        return false;
    }
    if (needs_probe(client)) {
        leave_ms = later(leave_ms, probe(client, wait.alive_ms, now_ms));
    }
    if (now_ms >= leave_ms && conn_has_unread_input(&client->conn)) {
        /* The server has sent data that a slow callback kept the client from
         * reading, so restart the timeout instead of disconnecting. */
        link->heard_ms = link->served_ms = now_ms;
        link->silence = (struct silence){0};
        return false;
    }
    link->silence.due_ms =
        earlier(leave_ms, now_ms + deadline_probe_interval_ms(timeout_ms));
    return now_ms >= leave_ms;
}

void silence_tick(struct corral *client, int64_t now_ms)
{
    if (client->conn.phase == CONN_UP && has_expired(client, now_ms)) {
        conn_leave_silent_server(client, "the server stopped responding");
    }
}

int64_t silence_due_ms(const struct corral *client)
{
    const struct reply_wait wait = describe_wait(client);

    return client->conn.phase != CONN_UP || wait.oldest_ms == 0
               ? INT64_MAX
               : later(deadline_probe_ms(&wait, corral_timeout_ms(client)),
                       client->conn.link.silence.due_ms);
}
