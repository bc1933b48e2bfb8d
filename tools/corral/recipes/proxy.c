/* Implements "corral proxy", which runs a relay (tools/proxy/relay.h) so that
 * applications stay connected while their servers restart or fail. */
#include <event2/event.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "http/http.h"
#include "tools/corral/ensemble/web.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/relay_options.h"

#define DEFAULT_LISTEN "127.0.0.1:2181"
#define ANYONE "*"
#define METRICS_CONNECTIONS_MAX 32
/* The time limit for the replies to the requests in flight at shutdown. */
#define DRAIN_MS 5000
#define DRAIN_POLL_MS 10

enum { PROXY_LISTEN = CLI_OPTION_LAST, PROXY_METRICS };

static const struct cli_option proxy_options[] = {
    {PROXY_LISTEN, "listen", "ADDRESS:PORT",
     .help = "address that applications connect to\n"
             "(default: " DEFAULT_LISTEN ")"},
    {CLI_OPTION_USERS, "user", "NAMES", CLI_LIST,
     .help = "local users who may connect, such as kafka,www, or *\n"
             "for anyone; required if the proxy has credentials\n"
             "(default: anyone)"},
    {PROXY_METRICS, "metrics", "ADDRESS:PORT",
     .help = "serve /metrics and /health over HTTP at this address"},
    {0}};

/* A parsed listen address. */
struct listener {
    char text[64];
    struct http_settings settings;
};

struct proxy {
    struct cli *cli;
    struct relay_options options;
    struct listener clients, metrics;
    bool allows_anyone;
    /* The metrics listener, or NULL. The relay runs on the listener's thread,
     * so a reply to /health shows that the relay is responsive. */
    struct http *http;
    struct event_base *base;
    struct relay *relay;
    bool draining;
    _Atomic bool drained;
};

/* ---- Options ---- */

static int parse_listener(struct cli *cli, const char *text,
                          struct listener *listener)
{
    if (!cli_parse_listen(text, listener->text, &listener->settings)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "proxy: invalid listen address (expected ADDRESS:PORT)", text);
    }
    if (strcmp(listener->text, "localhost") == 0) {
        listener->settings.address = "127.0.0.1";
    }
    return CLI_OK;
}

/* Returns the value for relay_settings.address. */
static const char *relay_address(const struct proxy *proxy)
{
    const char *address = proxy->clients.settings.address;

    if (address == NULL) {
        return "";
    }
    return strcmp(address, "127.0.0.1") == 0 ? NULL : address;
}

static int parse_users(struct proxy *proxy, const char *names)
{
    const struct cli *cli = proxy->cli;
    struct corral_options access = security_client_options(&cli->access);

    if (names == NULL && (cli->auths_count > 0 || access.sasl != NULL ||
                          access.tls_cert != NULL)) {
        return cli_error(proxy->cli, CLI_USAGE,
                         "proxy: every client would act with the proxy's "
                         "credentials (use --user to name the users who may "
                         "connect, or --user '" ANYONE "' to allow anyone)");
    }
    proxy->allows_anyone = names == NULL || strcmp(names, ANYONE) == 0;
    return proxy->allows_anyone
               ? CLI_OK
               : relay_options_parse_users(&proxy->options, names);
}

static int parse_proxy_options(struct proxy *proxy, const struct cli_args *args)
{
    const char *listen = cli_opt_value(args, PROXY_LISTEN);
    const char *metrics = cli_opt_value(args, PROXY_METRICS);
    int status;

    if (proxy->cli->shell) {
        return cli_error(proxy->cli, CLI_USAGE,
                         "proxy: not available in the corral shell (run "
                         "'corral proxy' as a separate command)");
    }
    status = parse_listener(
        proxy->cli, listen == NULL ? DEFAULT_LISTEN : listen, &proxy->clients);
    if (status == CLI_OK && metrics != NULL) {
        status = parse_listener(proxy->cli, metrics, &proxy->metrics);
    }
    if (status == CLI_OK) {
        status = relay_options_parse_servers(
            &proxy->options, relay_covers_loopback(relay_address(proxy))
                                 ? proxy->clients.settings.port
                                 : 0);
    }
    if (status == CLI_OK && hosts_chroot(proxy->options.hosts).len > 0) {
        status = cli_error(proxy->cli, CLI_USAGE,
                           "proxy: cannot apply the chroot in the server list "
                           "(add it to the application's connection string)");
    }
    return status == CLI_OK
               ? parse_users(proxy, cli_opt_value(args, CLI_OPTION_USERS))
               : status;
}

/* ---- Metrics and health ---- */

static void add_metric(struct buf *out, const char *name, const char *type,
                       const char *help, uint64_t value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n%s %" PRIu64 "\n", name, help,
               name, type, name, value);
}

static void serve_metrics(void *arg, struct http_request *request)
{
    const struct proxy *proxy = arg;
    struct mediator_counts counts;
    struct buf out = {0};

    if (proxy->relay == NULL) {
        http_error(request, 503, "stopping", "the proxy is stopping");
        return;
    }
    counts = relay_counts(proxy->relay);
    add_metric(&out, "corral_proxy_connections", "gauge",
               "Number of open client connections",
               relay_count_connections(proxy->relay));
    add_metric(&out, "corral_proxy_handshakes_total", "counter",
               "Number of client connections that have asked to open or resume "
               "a session",
               counts.handshakes);
    add_metric(&out, "corral_proxy_moves_total", "counter",
               "Number of successful session moves", counts.moves);
    add_metric(&out, "corral_proxy_failed_moves_total", "counter",
               "Number of client connections that were closed because the "
               "session could not move",
               counts.failed_moves);
    add_metric(&out, "corral_proxy_unconfirmed_sessions_total", "counter",
               "Number of client connections that were closed because the "
               "session might soon expire. The proxy could not confirm in time "
               "that the leader still considered the session alive",
               counts.unconfirmed);
    add_metric(&out, "corral_proxy_overtaken_requests_total", "counter",
               "Number of requests that failed with a connection loss during a "
               "move. A later write of the same client had already been "
               "applied, so resending these requests would have broken their "
               "order",
               counts.overtaken);
    http_answer(request, 200, "text/plain; version=0.0.4; charset=utf-8",
                buf_bytes(&out));
    buf_deinit(&out);
}

static void serve_health(void *arg, struct http_request *request)
{
    const struct proxy *proxy = arg;

    if (proxy->draining) {
        http_error(request, 503, "stopping", "the proxy is stopping");
        return;
    }
    http_answer(request, 200, "text/plain; charset=utf-8",
                SLICE_LITERAL("ok\n"));
}

static int open_metrics_listener(struct proxy *proxy)
{
    struct http_settings *settings = &proxy->metrics.settings;
    struct buf why = {0};
    int status = CLI_OK;

    settings->connections_max = METRICS_CONNECTIONS_MAX;
    if (http_open(settings, &proxy->http, &why) == 0) {
        http_route(proxy->http, "/metrics", HTTP_ANY_NAME, serve_metrics,
                   proxy);
        http_route(proxy->http, "/health", HTTP_ANY_NAME, serve_health, proxy);
    } else {
        status = cli_error(proxy->cli, CLI_FAILED,
                           "proxy: cannot serve metrics on port %u: %s",
                           settings->port, buf_text(&why));
    }
    buf_deinit(&why);
    return status;
}

/* ---- Lifecycle ---- */

static void print_address(const struct proxy *proxy)
{
    const char *address = proxy->clients.settings.address;
    char *text = text_printf(
        address != NULL && strchr(address, ':') != NULL ? "[%s]:%u" : "%s:%u",
        address == NULL ? "localhost" : address, relay_port(proxy->relay));

    if (proxy->cli->json) {
        struct json json = cli_json_begin("address", text);

        cli_print_json(&json);
    } else {
        cli_println(proxy->cli, CLI_PLAIN, text);
    }
    (void)fflush(stdout);
    mem_free(text);
}

static int start_relay(struct proxy *proxy)
{
    struct relay_settings settings =
        relay_options_settings(&proxy->options, proxy->base);
    const char *why;

    settings.address = relay_address(proxy);
    settings.port = proxy->clients.settings.port;
    settings.allows_anyone = proxy->allows_anyone;
    if (relay_create(&settings, &proxy->relay, &why) != 0) {
        return cli_error(proxy->cli, CLI_FAILED,
                         "proxy: cannot listen on port %u: %s", settings.port,
                         why);
    }
    relay_start_accepting(proxy->relay);
    print_address(proxy);
    return CLI_OK;
}

static void stop_relay(void *arg)
{
    struct proxy *proxy = arg;

    relay_destroy(proxy->relay);
    proxy->relay = NULL;
}

static void on_drained(void *arg)
{
    struct proxy *proxy = arg;

    atomic_store(&proxy->drained, true);
    if (proxy->http == NULL) {
        (void)event_base_loopbreak(proxy->base);
    }
}

static void drain_relay(void *arg)
{
    struct proxy *proxy = arg;

    proxy->draining = true;
    relay_drain(proxy->relay, DRAIN_MS, on_drained, proxy);
}

static int run_with_metrics(struct proxy *proxy)
{
    int status = open_metrics_listener(proxy);

    if (status == CLI_OK) {
        proxy->base = http_event_base(proxy->http);
        status = start_relay(proxy);
    }
    if (status == CLI_OK) {
        http_start(proxy->http);
        while (!cli_is_interrupted(proxy->cli)) {
            (void)cli_wait(proxy->cli, -1, -1);
        }
        http_post(proxy->http, drain_relay, proxy);
        while (!atomic_load(&proxy->drained)) {
            (void)cli_wait(proxy->cli, -1, DRAIN_POLL_MS);
        }
        http_post(proxy->http, stop_relay, proxy);
    }
    http_stop(proxy->http);
    return status;
}

static void on_signal(evutil_socket_t fd, short what, void *arg)
{
    struct proxy *proxy = arg;

    (void)fd;
    (void)what;
    if (cli_is_interrupted(proxy->cli) && !proxy->draining) {
        drain_relay(proxy);
    }
}

static int run_without_metrics(struct proxy *proxy)
{
    struct event *signals;
    int status;

    proxy->base = event_base_new();
    CHECK(proxy->base != NULL);
    signals = event_new(proxy->base, proxy->cli->signal_fd,
                        EV_READ | EV_PERSIST, on_signal, proxy);
    CHECK(signals != NULL);
    CHECK(event_add(signals, NULL) == 0);
    status = start_relay(proxy);
    if (status == CLI_OK) {
        (void)event_base_dispatch(proxy->base);
    }
    stop_relay(proxy);
    event_free(signals);
    event_base_free(proxy->base);
    return status;
}

static int run_proxy(struct cli *cli, const struct cli_args *args)
{
    struct proxy proxy = {.cli = cli,
                          .options = {.cli = cli, .command = "proxy"}};
    int status = parse_proxy_options(&proxy, args);

    if (status == CLI_OK) {
        status = relay_options_load_credentials(&proxy.options);
    }
    if (status == CLI_OK) {
        relay_raise_descriptor_limit();
        /* SIGHUP needs no action, because changed TLS files are reloaded
         * automatically. */
        (void)signal(SIGHUP, SIG_IGN);
        cli_signals_intercept(cli);
        /* Losing the reader of the warnings must not disconnect anybody. */
        (void)signal(SIGPIPE, SIG_IGN);
        status = cli_opt_value(args, PROXY_METRICS) != NULL
                     ? run_with_metrics(&proxy)
                     : run_without_metrics(&proxy);
    }
    relay_options_deinit(&proxy.options);
    return status;
}

const struct cli_command cli_proxy_commands[] = {
    {"proxy", "[--listen ADDRESS:PORT] [--user NAMES] [--metrics ADDRESS:PORT]",
     "Keep clients connected while servers restart or fail.", proxy_options, 0,
     0, run_proxy, CLI_PROXY,
     .example = "proxy -s alpha:2181,beta:2181,gamma:2181",
     .notes = "Applications connect to the proxy instead of the servers. If a "
              "server stops, the proxy moves its sessions to another server "
              "without closing the applications' connections.\n"
              "\n"
              "Every client of the proxy acts with the proxy's --auth, SASL "
              "and TLS credentials. If you set any credentials, you must "
              "therefore use --user to name the users who may connect.\n"},
    {0}};
