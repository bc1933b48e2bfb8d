/* Tries the servers in turn, as connector.h describes. */
#include "tools/proxy/connector.h"

#include <errno.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/mem.h"
#include "io/socket.h"
#include "io/tls/tls.h"
#include "tools/proxy/dial.h"
#include "tools/proxy/splitter.h"
#include "tools/proxy/timer.h"

#define PREFIX SPLITTER_PREFIX_SIZE
/* The first two bytes of a TLS alert record. */
#define TLS_ALERT SLICE_LITERAL("\x15\x03")

struct connector {
    struct connector_settings settings;
    struct servers *servers;
    struct buf handshake;
    struct event *timer; /* Runs on_timer(), which tolerates early calls. */
    struct servers_subscriber subscriber;
    struct wakeup wakeup;
    struct monitor *monitor;
    struct failover_view view;
    int64_t no_return_ms; /* A move skips avoided servers until this time. */
    int64_t until_ms;     /* The end of the current step or pause. */
    int pause_ms;

    /* The current round of attempts. */
    struct rotation *rotation;
    bool has_round;
    unsigned version; /* The version of the round's addresses. */
    bool reached;     /* A server has accepted a TCP connection. */
    const char *why;  /* Why the last TCP connection failed, or NULL. */
    /* A server that has closed a plaintext connection without a reply. */
    struct host_address refuser;

    /* The current attempt. */
    struct dial *dial;
    struct endpoint server;
    struct buf reply;
    struct relay_login *login;
    struct connector_result result;
};

/* ---- The end of an attempt ---- */

static bool has_attempt(const struct connector *c)
{
    return c->dial != NULL || c->server.stream.fd >= 0;
}

static void end_attempt(struct connector *c)
{
    dial_cancel(c->dial);
    c->dial = NULL;
    relay_login_destroy(c->login);
    c->login = NULL;
    if (c->server.stream.fd >= 0) {
        socket_discard_unsent_on_close(c->server.stream.fd);
    }
    endpoint_close(&c->server);
    buf_wipe(&c->reply);
    monitor_stop(c->monitor);
    c->until_ms = 0;
}

void connector_cancel(struct connector *c)
{
    if (c == NULL) {
        return;
    }
    end_attempt(c);
    monitor_destroy(c->monitor);
    wakeup_deinit(&c->wakeup);
    list_remove(&c->subscriber.link);
    event_free(c->timer);
    rotation_destroy(c->rotation);
    buf_wipe(&c->handshake);
    mem_free(c);
}

static void finish(struct connector *c, bool connected)
{
    struct connector_settings settings = c->settings;
    struct connector_result result = c->result;
    struct buf reply = c->reply;

    result.stream =
        connected ? endpoint_release(&c->server) : (struct stream){.fd = -1};
    result.reply = buf_bytes(&reply);
    c->reply = (struct buf){0};
    connector_cancel(c);
    settings.done(settings.arg, &result);
    buf_wipe(&reply);
}

static void pause_move(struct connector *c)
{
    c->pause_ms = deadline_move_pause_ms(c->pause_ms);
    c->until_ms = clock_boot_ms() + c->pause_ms;
}

static void retry_after_refusal(struct connector *c)
{
    end_attempt(c);
    if (c->settings.purpose == CONNECT_MOVE) {
        pause_move(c);
    }
    timer_set(c->timer, 0);
}

/* ---- The steps of an attempt ---- */

static void on_authenticated(void *arg, const char *failure)
{
    struct connector *c = arg;

    if (failure == NULL) {
        finish(c, true);
        return;
    }
    servers_report_failure(c->servers, &c->result.address,
                           "cannot authenticate", failure);
    if (c->settings.purpose == CONNECT_MOVE) {
        retry_after_refusal(c);
    } else {
        c->result.login_failed = true;
        finish(c, false);
    }
}

static void handle_handshake_reply(struct connector *c)
{
    const struct links *links = c->settings.links;
    struct zk_connect_response *response = &c->result.response;
    int err =
        client_connect_decode_reply(slice_after(buf_bytes(&c->reply), PREFIX),
                                    response, &c->result.read_only);

    if (err != 0 && c->settings.purpose == CONNECT_MOVE) {
        retry_after_refusal(c);
    } else if (err != 0 || response->timeout <= 0 ||
               response->session_id == 0) {
        *response = (struct zk_connect_response){0};
        finish(c, true);
    } else if (!credentials_exist(links->credentials)) {
        finish(c, true);
    } else {
        c->until_ms = INT64_MAX; /* The login has its own time limit. */
        c->login = relay_login_start(&(struct relay_login_settings){
            .base = links->base,
            .credentials = links->credentials,
            .server = &c->server,
            .host = c->result.address.name->name,
            .done = on_authenticated,
            .arg = c,
        });
    }
}

static size_t missing_reply_bytes(const struct buf *reply)
{
    return PREFIX + (reply->len < PREFIX ? 0 : bytes_load32(reply->data)) -
           reply->len;
}

static void handle_handshake_bytes(struct connector *c, struct slice bytes)
{
    buf_append(&c->reply, bytes);
    if (c->reply.len >= PREFIX && bytes_load32(c->reply.data) > HANDSHAKE_MAX) {
        if (slice_starts_with(buf_bytes(&c->reply), TLS_ALERT)) {
            servers_report_failure(c->servers, &c->result.address,
                                   "cannot open a session",
                                   "the port requires TLS (use --tls-dir DIR)");
        }
        retry_after_refusal(c);
    } else if (missing_reply_bytes(&c->reply) == 0) {
        handle_handshake_reply(c);
    }
}

static void handle_disconnect(struct connector *c, bool is_error)
{
    if (c->login != NULL) {
        endpoint_set_reading(&c->server, false);
        relay_login_handle_disconnect(c->login);
        return;
    }
    if (c->server.stream.tls == NULL) {
        c->refuser = c->result.address;
    } else if (is_error && c->settings.purpose != CONNECT_MOVE) {
        /* In TLS 1.3, the server's rejection of the relay's certificate arrives
         * only after the TLS handshake. */
        servers_report_failure(c->servers, &c->result.address, "TLS",
                               tls_error_message(c->server.stream.tls));
    }
    retry_after_refusal(c);
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct connector *c = arg;
    uint8_t *chunk = c->settings.links->chunk;
    /* Whatever follows the handshake reply belongs to the link. */
    ssize_t n = endpoint_receive(
        &c->server, chunk,
        c->login != NULL ? LINK_CHUNK : missing_reply_bytes(&c->reply));

    (void)fd;
    (void)what;
    if (n > 0) {
        c->view.heard_ms = clock_boot_ms();
        if (c->login != NULL) {
            relay_login_handle_input(c->login, slice_make(chunk, (size_t)n));
        } else {
            handle_handshake_bytes(c, slice_make(chunk, (size_t)n));
        }
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        handle_disconnect(c, n < 0);
    }
}

static void on_writable(evutil_socket_t fd, short what, void *arg)
{
    struct connector *c = arg;

    (void)fd;
    (void)what;
    endpoint_flush(&c->server);
}

static int64_t handshake_limit_ms(const struct connector *c, int64_t now_ms)
{
    const struct connector_settings *settings = &c->settings;
    size_t count = servers_count(c->servers);

    if (settings->purpose == CONNECT_CLEANUP) {
        return DEADLINE_CLEANUP_REPLY_MS;
    }
    if (settings->purpose == CONNECT_CLIENT) {
        return deadline_relayed_handshake_limit_ms(settings->timeout_ms, count);
    }
    /* The reply waits for earlier writes, which slow disks can delay. */
    return deadline_move_step_limit_ms(
        deadline_can_skip_server(count, 1) ? settings->until_ms - now_ms
                                           : INT32_MAX,
        settings->timeout_ms, socket_round_trip_ms(c->server.stream.fd));
}

static void on_dial_done(void *arg, struct stream stream, const char *why)
{
    struct connector *c = arg;
    const struct connector_settings *settings = &c->settings;
    const struct endpoint_events events = {settings->links->base, on_readable,
                                           on_writable, c};
    int64_t now_ms = clock_boot_ms();

    c->dial = NULL;
    c->why = why;
    c->reached |= why == NULL;
    timer_set(c->timer, 0);
    if (stream.fd < 0) {
        end_attempt(c);
        return;
    }
    endpoint_open(&c->server, stream, &events);
    if (settings->purpose == CONNECT_RAW) {
        finish(c, true);
    } else if (settings->may_send != NULL &&
               !settings->may_send(settings->arg)) {
        finish(c, false);
    } else {
        c->result.sent_ms = now_ms;
        c->until_ms = now_ms + handshake_limit_ms(c, now_ms);
        endpoint_send(&c->server, buf_bytes(&c->handshake));
    }
}

static void start_attempt(struct connector *c, int64_t now_ms)
{
    struct connector_settings *settings = &c->settings;
    struct saved_session *saved =
        links_find_session(settings->links, settings->session);

    c->result.address = *rotation_next_address(c->rotation);
    settings->last_server = servers_id(c->servers, &c->result.address);
    if (saved != NULL) {
        saved->server = settings->last_server;
    }
    c->view.waiting_ms = now_ms;
    c->view.heard_ms = 0;
    c->why = "the server did not respond";
    c->until_ms = INT64_MAX;
    if (settings->purpose == CONNECT_MOVE) {
        c->until_ms =
            now_ms + deadline_move_step_limit_ms(settings->until_ms - now_ms,
                                                 settings->timeout_ms, 0);
    }
    c->dial = dial_start(c->servers, &c->result.address,
                         settings->purpose == CONNECT_CLEANUP
                             ? DEADLINE_CLEANUP_TLS_STEP_MS
                             : DEADLINE_TLS_STEP_MS,
                         on_dial_done, c);
}

/* Ends the attempt if it is late or has become pointless. Otherwise, returns
 * the time of the next call. */
static int64_t supervise_attempt(struct connector *c, int64_t now_ms)
{
    const struct monitor_servers servers =
        servers_for_monitor(c->servers, &c->result.address);
    int64_t due_ms = c->until_ms;

    if (servers_allow_early_moves(c->servers) &&
        failover_session_can_move(c->settings.session)) {
        if (monitor_poll(c->monitor, &servers, &c->view, now_ms) ==
                FAILOVER_LEAVE &&
            !endpoint_has_unread(&c->server)) {
            c->view.abandoned++;
            c->until_ms = now_ms;
            /* The better server may have been tried already. */
            c->has_round = rotation_has_untried_address(c->rotation);
        }
        due_ms = earlier(due_ms, monitor_due_ms(c->monitor, &c->view));
    }
    if (now_ms >= c->until_ms) {
        end_attempt(c);
        return now_ms;
    }
    return due_ms;
}

/* ---- Rounds ---- */

static void begin_round(struct connector *c)
{
    servers_begin_round(c->servers, c->rotation, c->settings.last_server);
    c->version = servers_version(c->servers);
    c->has_round = true;
    c->reached = false;
    c->why = NULL;
}

static void report_failed_round(const struct connector *c)
{
    if (!c->reached) {
        servers_report_outage(
            c->servers, c->why == NULL ? NULL : &c->result.address, c->why);
    } else if (c->refuser.len != 0 && c->settings.purpose == CONNECT_CLIENT &&
               c->settings.timeout_ms > 0) {
        servers_report_failure(
            c->servers, &c->refuser, "cannot open a session",
            "the server closed the connection; it may have no quorum or be at "
            "its connection limit; if the port requires TLS, use --tls-dir "
            "DIR");
    }
}

/* Starts the next attempt if possible. Returns the time of the next step, or 0
 * if the connector has failed. */
static int64_t continue_search(struct connector *c, int64_t now_ms)
{
    int64_t resolving_until_ms = servers_resolving_until_ms(c->servers);

    if (c->settings.purpose == CONNECT_CLEANUP && c->result.sent_ms != 0) {
        return 0;
    }
    if (now_ms < c->until_ms) {
        return c->until_ms;
    }
    if (!servers_are_ready(c->servers) && now_ms < resolving_until_ms) {
        return resolving_until_ms;
    }
    if (!c->has_round || c->version != servers_version(c->servers)) {
        begin_round(c);
    }
    if (rotation_has_untried_address(c->rotation)) {
        if (!rotation_postpone(c->rotation, monitor_avoids) &&
            c->settings.purpose == CONNECT_MOVE && now_ms < c->no_return_ms) {
            c->has_round = false;
            return now_ms + FAILOVER_RETRY_PAUSE_MS;
        }
        start_attempt(c, now_ms);
        return now_ms;
    }
    if (c->settings.purpose != CONNECT_MOVE && now_ms < resolving_until_ms) {
        return resolving_until_ms; /* The addresses may be out of date. */
    }
    report_failed_round(c);
    if (c->settings.purpose != CONNECT_MOVE) {
        return 0;
    }
    servers_refresh(c->servers, now_ms);
    c->has_round = false;
    if (c->until_ms == 0 || !c->reached) {
        pause_move(c); /* A refusal has already caused a pause. */
    }
    return c->until_ms;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct connector *c = arg;
    int64_t now_ms = clock_boot_ms(), due_ms;

    (void)fd;
    (void)what;
    if (c->dial != NULL && servers_id(c->servers, &c->result.address) == 0) {
        end_attempt(c); /* The address may now belong to another host. */
    }
    due_ms = has_attempt(c) ? supervise_attempt(c, now_ms)
                            : continue_search(c, now_ms);
    if (due_ms == 0) {
        finish(c, false);
    } else if (due_ms != INT64_MAX) {
        timer_set(c->timer, later(due_ms - now_ms, 0));
    }
}

struct connector *connector_start(const struct connector_settings *settings)
{
    struct connector *c = MEM_NEW(struct connector);
    const struct links *links = settings->links;
    int64_t now_ms = clock_boot_ms();

    c->settings = *settings;
    c->servers = links->servers;
    buf_append(&c->handshake, settings->handshake);
    c->server.stream.fd = -1;
    c->view.connecting = true;
    c->no_return_ms = now_ms + earlier(FAILOVER_NO_RETURN_MS,
                                       (settings->until_ms - now_ms) / 3);
    c->rotation = rotation_create(true, 0);
    c->timer = c->subscriber.timer = evtimer_new(links->base, on_timer, c);
    CHECK(c->timer != NULL);
    c->monitor =
        monitor_create(wakeup_init(&c->wakeup, links->wakeups, c->timer));
    servers_subscribe(c->servers, &c->subscriber);
    servers_refresh(c->servers, now_ms);
    timer_set(c->timer, 0);
    return c;
}
