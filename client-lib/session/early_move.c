/* Leaves a silent or unfit server before the ordinary deadline, as
 * net/failover.h decides. */
#include "client-lib/client.h"
#include "client-lib/net/monitor.h"
#include "client-lib/watches.h"

static bool is_monitored(const struct corral *client)
{
    const struct conn *conn = &client->conn;

    return conn->search.addresses_count > 1 && conn->link.stream.fd >= 0 &&
           client->options.no_early_moves == 0 &&
           client->hooks.connect == NULL && !conn->search.recheck &&
           !client->closing && conn->resumption.support != REPLAY_UNSUPPORTED &&
           failover_session_can_move((uint64_t)client->session.id);
}

static struct failover_view describe_connection(const struct conn *conn)
{
    const struct link *link = &conn->link;
    struct failover_view view = {
        .waiting_ms = link->dialed_ms,
        .heard_ms = link->heard_ms,
        .connecting = conn->phase != CONN_UP,
        .abandoned = conn->search.abandoned,
    };

    if (!view.connecting) {
        view.waiting_ms = resume_delays_requests(&link->resume)
                              ? link->up_since_ms
                              : conn_oldest_unanswered_ms(conn);
        view.watching = watches_count(conn->session.watches) > 0 ||
                        !list_empty(&conn->session.history_listeners);
        /* Stop pinging if the server gives no advice or the session cannot
         * follow it. Ping replies postpone the ordinary deadline, which is then
         * the only way to leave a hung disk. */
        if ((!link->pings.server_advises ||
             link->declined_ms > link->served_ms) &&
            view.waiting_ms != 0 && link->pings.count == 0 &&
            link->heard_ms > later(link->served_ms, view.waiting_ms)) {
            view = (struct failover_view){.heard_ms = link->heard_ms};
        }
    }
    return view;
}

/* Returns true if a move would fail no request and lose no event or lock. */
static bool move_is_harmless(const struct corral *client, int64_t now_ms)
{
    const struct conn *conn = &client->conn;
    bool transfers =
        conn->link.transfer_ms != 0 &&
        now_ms < conn->link.transfer_ms + corral_timeout_ms(client);
    bool drops_watches = client->options.no_watch_reset &&
                         watches_count(conn->session.watches) > 0;
    bool drops_locks =
        conn->moves_are_visible && conn->session.may_own_ephemerals;

    return corral_state(client) == CORRAL_STATE_CONNECTED && !transfers &&
           !drops_watches && !drops_locks && !conn->uses_tickets &&
           resume_would_be_complete(conn);
}

static void leave_server(struct corral *client, int64_t now_ms)
{
    static const char reason[] =
        "the server is silent or unhealthy, and another server is available";
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    char server[64];

    if (conn->phase != CONN_UP) {
        /* This is not a failed attempt, so no waiting request may fail. */
        client_get_server_address(client, server, sizeof(server));
        client_log(client, CORRAL_LOG_INFO, "skipping %s: %s", server, reason);
        conn_close_socket(client);
        conn->phase = CONN_IDLE;
        search->idle_until_ms = 0;
        search->succeeded = true;
        search->abandoned++;
    } else if (move_is_harmless(client, now_ms)) {
        rotation_begin_round(search->rotation, search->addresses,
                             search->addresses_count);
        search->silent_count = 1;
        search->left_ms = now_ms;
        search->moves_early = true;
        conn_disconnect(client, reason);
    } else {
        conn->link.declined_ms = now_ms;
    }
}

struct monitor_servers early_move_servers(const struct conn *conn)
{
    return (struct monitor_servers){
        .current = &conn->link.address,
        .all = conn->search.addresses,
        .count = conn->search.addresses_count,
        .secure = conn->secure,
        .is_corral = conn->resumption.support == REPLAY_SUPPORTED,
    };
}

void early_move_tick(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    const struct monitor_servers servers = early_move_servers(conn);
    struct failover_view view;
    enum failover_action action;

    if (!is_monitored(client)) {
        monitor_stop(conn->monitor);
        return;
    }
    view = describe_connection(conn);
    action = monitor_poll(conn->monitor, &servers, &view, now_ms);
    /* If all servers fail their checks, their addresses may have changed. */
    if (conn->phase == CONN_UP && monitor_is_stranded(conn->monitor)) {
        conn_refresh_addresses(client, now_ms);
    }
    if (action == FAILOVER_PING && conn_may_ping(conn)) {
        conn_queue_ping(conn, now_ms);
    } else if (action == FAILOVER_LEAVE && !conn_has_unread_input(conn)) {
        leave_server(client, now_ms);
    }
}

int64_t early_move_due_ms(const struct corral *client)
{
    struct failover_view view;

    if (!is_monitored(client)) {
        return INT64_MAX;
    }
    view = describe_connection(&client->conn);
    return monitor_due_ms(client->conn.monitor, &view);
}
