/* Drives a link's mediator, as forwarding.h describes. */
#include "tools/proxy/forwarding.h"

#include <sys/random.h>

#include "base/clock.h"
#include "tools/proxy/timer.h"

void forwarding_create_mediator(struct link *link, int64_t sent_ms)
{
    uint64_t random = 0;

    (void)!getrandom(&random, sizeof(random), 0);
    link->mediator = mediator_create(&link->links->mediation, random, sent_ms);
    link->monitor = monitor_create(
        wakeup_init(&link->wakeup, link->links->wakeups, link->timer));
}

void forwarding_destroy_mediator(struct link *link)
{
    if (link->mediator != NULL) {
        monitor_destroy(link->monitor);
        wakeup_deinit(&link->wakeup);
        mediator_destroy(link->mediator);
        link->mediator = NULL;
    }
}

void forwarding_apply_backpressure(const struct link *link)
{
    endpoint_set_reading(
        &link->client,
        !endpoint_has_unsent(&link->server) &&
            (link->mediator == NULL || mediator_wants_input(link->mediator)));
    endpoint_set_reading(&link->server, !endpoint_has_unsent(&link->client));
}

static void send_if_open(struct endpoint *to, struct slice bytes)
{
    if (bytes.len > 0 && to->stream.fd >= 0) {
        endpoint_send(to, bytes);
    }
}

static void send_mediator_output(struct link *link)
{
    struct mediator_shared *shared = &link->links->mediation;

    send_if_open(&link->client, buf_bytes(&shared->to_client));
    send_if_open(&link->server, buf_bytes(&shared->to_server));
    buf_clear(&shared->to_client);
    buf_clear(&shared->to_server);
}

static void on_reconnected(void *arg, const struct connector_result *result)
{
    struct link *link = arg;

    if (result->response.timeout == 0) {
        links_remove_session(link->links, link->session);
    }
    link->connector = NULL;
    link->address = result->address;
    link->server.frames = (struct frames){0};
    endpoint_open(&link->server, result->stream, &link->server_events);
    mediator_on_reconnected(link->mediator, result->response.timeout);
    send_mediator_output(link);
    timer_set(link->timer, 0); /* Run the next step. */
}

static void start_reconnecting(struct link *link)
{
    struct links *links = link->links;
    struct buf handshake = {0};

    endpoint_close(&link->server);
    monitor_stop(link->monitor);
    links->mediation.refusals_max =
        deadline_move_refusals(servers_count(links->servers));
    mediator_encode_handshake(link->mediator, &handshake);
    link->connector = connector_start(&(struct connector_settings){
        .links = links,
        .purpose = CONNECT_MOVE,
        .handshake = buf_bytes(&handshake),
        .session = link->session,
        .last_server = servers_id(links->servers, &link->address),
        .timeout_ms = link->timeout_ms,
        .until_ms = mediator_due_ms(link->mediator),
        .done = on_reconnected,
        .arg = link,
    });
    buf_wipe(&handshake);
}

/* Pings or leaves the server if the monitor asks for that. Returns the time of
 * the next call. */
static int64_t step_monitor(struct link *link, int64_t now_ms)
{
    const struct monitor_servers servers =
        servers_for_monitor(link->links->servers, &link->address);
    struct mediator_report report = mediator_take_report(link->mediator);
    struct failover_view view;
    enum failover_action action;

    if (report.ping_sent_ms != 0) {
        monitor_on_ping_reply(
            link->monitor, report.ping_sent_ms,
            slice_make(report.ping_body, report.ping_body_size), now_ms);
    }
    if (report.move_advised) {
        monitor_on_advice(link->monitor, now_ms);
    }
    /* While the client is slow, the link does not read from the server. */
    if (!servers_allow_early_moves(link->links->servers) ||
        endpoint_has_unsent(&link->client) ||
        !mediator_describe(link->mediator, now_ms, &view)) {
        monitor_stop(link->monitor);
        return INT64_MAX;
    }
    action = monitor_poll(link->monitor, &servers, &view, now_ms);
    if (action == FAILOVER_PING) {
        mediator_ping(link->mediator, now_ms);
    } else if (action == FAILOVER_LEAVE &&
               !endpoint_has_unread(&link->server)) {
        mediator_leave_early(link->mediator, now_ms);
    }
    return monitor_due_ms(link->monitor, &view);
}

static bool step_mediator(struct link *link, struct slice from_server,
                          struct slice from_client)
{
    int64_t now_ms = clock_boot_ms(), due_ms;
    enum mediator_action action;

    mediator_from_server(link->mediator, from_server, now_ms);
    mediator_from_client(link->mediator, from_client, now_ms);
    due_ms = step_monitor(link, now_ms);
    action = mediator_poll(link->mediator, now_ms);
    if (action == MEDIATOR_RECONNECT) {
        start_reconnecting(link);
    }
    send_mediator_output(link);
    if (mediator_password_refusal(link->mediator) != NULL) {
        servers_report_failure(link->links->servers, &link->address,
                               "closed an application's connection",
                               mediator_password_refusal(link->mediator));
        return false;
    }
    due_ms = earlier(due_ms, mediator_due_ms(link->mediator));
    /* An early step is cheaper than postponing the timer for every packet. */
    if (due_ms <
        (link->mediator_due_ms == 0 ? INT64_MAX : link->mediator_due_ms)) {
        link->mediator_due_ms = later(due_ms, now_ms);
        timer_set(link->timer, link->mediator_due_ms - now_ms);
    }
    return action != MEDIATOR_CLOSE;
}

bool forwarding_step(struct link *link, struct slice from_server,
                     struct slice from_client)
{
    if (link->raw) {
        send_if_open(&link->client, from_server);
        send_if_open(&link->server, from_client);
    } else if (link->mediator != NULL &&
               !step_mediator(link, from_server, from_client)) {
        return false;
    }
    forwarding_apply_backpressure(link);
    return true;
}
