/* Opens the server's HTTP listeners and registers their routes: the admin
 * commands, the metrics, the web console and the HTTP API. */
#include "server/web/web.h"

#include <event2/event.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/parse.h"
#include "http/console.h"
#include "http/gateway/gateway.h"
#include "http/http.h"
#include "io/tls/tls.h"
#include "proto/address.h"
#include "server/admin/web.h"
#include "server/certificates.h"
#include "server/clients/clients.h"
#include "server/config/config.h"
#include "server/config/descriptors.h"
#include "server/config/memory.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"
#include "server/process/operator.h"
#include "server/web/api_access.h"
#include "server/web/web_connect.h"

/* The nice value of the HTTP threads, which gives clients priority over
 * monitoring on a busy machine. */
#define NICE 10
/* The memory used by one HTTP API session, including its buffers. */
#define SESSION_MEMORY ((size_t)256 * 1024)
/* The upper limit on a request body. It is large because 'corral migrate' sends
 * each ZooKeeper transaction in one piece. */
#define BODY_MAX ((size_t)64 * 1024 * 1024)

struct web {
    const struct config *config;
    const struct membership *membership;
    struct admin_web *admin;
    struct gateway *gateway;   /* the HTTP API on the main listener */
    struct api_access *access; /* NULL if the API is unrestricted */
    struct web_connect *connect;
    struct http *main, *metrics; /* each is NULL unless it is open */
    /* the TLS settings used to load the certificates */
    struct config_tls certificates;
    struct certificates files;
    struct event *file_check; /* NULL unless the listener uses TLS */
    struct tls_context *tls;  /* the copy that the HTTP thread uses */
    /* derives client identities from certificates; NULL uses the subject */
    struct tls_id_rule *ids;
    char *password;    /* password of the key that /v1/ensemble connects with */
    char clients[300]; /* the connect string of this server's client port */
    char page[300];
};

static size_t http_memory_limit(const struct config *config)
{
    return memory_budget_get(config).http;
}

/* Returns the size limit for request bodies. It is normally twice the largest
 * write, because a multi carries its data in base64. */
static size_t http_body_limit(const struct web *web)
{
    size_t max = 2 * (size_t)web->config->frame_size_max;

    return web->membership->follows_sources || max > BODY_MAX ? BODY_MAX : max;
}

static struct descriptors descriptor_limits(const struct web *web)
{
    return descriptors_get_limits(web->config, web->membership->ensemble);
}

static size_t api_session_limit(const struct web *web)
{
    size_t files = descriptor_limits(web).http_sessions;
    size_t memory = http_memory_limit(web->config) / SESSION_MEMORY;

    return memory > 0 && memory < files ? memory : files;
}

/* Returns the admin listener's address, which defaults to the loopback
 * address. */
static const char *admin_address(const struct config_admin *admin)
{
    return admin->address != NULL ? admin->address : "127.0.0.1";
}

/* Maps a wildcard address to NULL, so that 0.0.0.0 also covers IPv6, as it does
 * for the client port and in Java. */
static const char *address_to_bind(const char *address)
{
    return address != NULL && config_is_wildcard_address(address) ? NULL
                                                                  : address;
}

static bool uses_tls(const struct config_admin *admin)
{
    return admin->unified || admin->https_only;
}

static void log_listener_error(enum log_level level, const char *key,
                               const struct buf *why)
{
    struct log_line line;

    log_begin(&line, level, "http_closed");
    log_text(&line, "key", key);
    log_slice(&line, "reason", buf_bytes(why));
    log_end(&line);
}

/* Selects the HTTPS settings. If HTTPS is configured with ZooKeeper's keys, the
 * listener uses the quorum certificates as ZooKeeper does, or the client
 * certificates if there are none. */
static void select_certificates(struct web *web)
{
    const struct config *config = web->config;
    const struct config_admin *admin = &config->admin;
    struct config_tls *tls = &web->certificates;

    *tls = !admin->uses_client_tls && config->peer_tls.key_store.file != NULL
               ? config->peer_tls
               : config->client_tls;
    tls->client_auth = admin->client_auth ? TLS_PEER_MUST : TLS_PEER_MAY;
    /* A server that does not verify clients needs no trust store. */
    if (config_tls_trust_store(tls, true)->file == NULL &&
        !admin->client_auth && !admin->needs_certificate) {
        tls->client_auth = TLS_PEER_ANY;
    }
    tls->check_client_name = false;
}

static void on_file_check(evutil_socket_t fd, short what, void *arg)
{
    struct web *web = arg;
    struct tls_context *old = web->tls;

    (void)fd;
    (void)what;
    if (certificates_poll(&web->files, clock_monotonic_ms())) {
        web->tls = tls_context_copy(web->files.current.accepts);
        if (web->main != NULL) {
            http_set_tls(web->main, web->tls);
        }
        tls_context_destroy(old);
    }
}

static void watch_certificate_files(struct web *web, struct event_base *base)
{
    static const struct timeval every = {0, CERTIFICATES_POLL_MS * 1000};

    web->file_check = event_new(base, -1, EV_PERSIST, on_file_check, web);
    CHECK(web->file_check != NULL && event_add(web->file_check, &every) == 0);
}

static void load_certificates(struct web *web)
{
    struct buf why = {0};

    if (certificates_open(&web->files, web->config, web->membership,
                          &web->certificates, &why) == 0) {
        web->tls = tls_context_copy(web->files.current.accepts);
    } else {
        log_listener_error(LOG_WARN, "admin.portUnification", &why);
    }
    buf_deinit(&why);
}

/* Appends the names in a certificate, if one is configured. Wildcard names are
 * omitted, because without TLS anyone who controls a matching name could use
 * it for DNS rebinding. The listener that uses the certificate reports any
 * error. */
static void append_certificate_names(const struct config_tls *tls,
                                     struct buf *names)
{
    struct tls_context *context = NULL;
    struct buf why = {0}, lines = {0};

    if ((tls->key_store.file != NULL || tls->dir_keys.file != NULL) &&
        config_tls_create_context(tls, true, &context, &why) == 0) {
        tls_context_names(context, &lines);
        tls_context_destroy(context);
    }
    for (struct slice rest = buf_bytes(&lines); rest.len > 0;) {
        buf_append_text(names, ",");
        buf_append(names, parse_field(&rest, '\n'));
    }
    buf_deinit(&lines);
    buf_deinit(&why);
}

/* Appends the host names that the configuration gives to this server, separated
 * by commas. */
static void append_own_names(const struct web *web, struct buf *names)
{
    const struct config *config = web->config;
    const struct server_line *line = membership_own_line(web->membership);

    buf_append_text(names,
                    config->admin.names != NULL ? config->admin.names : "");
    if (line != NULL) {
        buf_printf(names, ",%s,%s", line->host,
                   line->client_host != NULL ? line->client_host : "");
    }
    /* Over HTTPS, the listener itself accepts the names in its certificate. */
    if (!config->admin.needs_certificate && !config->admin.https_only) {
        append_certificate_names(&config->client_tls, names);
        append_certificate_names(&config->peer_tls, names);
    }
}

/* Opens the admin listener. A failure is logged as a warning only if the port
 * was configured explicitly, because two servers on one machine share the
 * default port. */
static void open_admin_listener(struct web *web)
{
    const struct config_admin *admin = &web->config->admin;
    struct http_settings settings = {
        .address = address_to_bind(admin_address(admin)),
        .port = admin->port,
        .needs_certificate = admin->needs_certificate,
        .admit_private =
            admin->api_unrestricted ? NULL : api_access_check_origin,
        .speaks = admin->https_only ? HTTP_TLS
                  : admin->unified  ? HTTP_EITHER
                                    : HTTP_PLAIN,
        .nice = NICE,
        .idle_ms = admin->idle_ms,
        .connections_max = descriptor_limits(web).http,
        .memory_max = http_memory_limit(web->config),
        .body_max = http_body_limit(web),
    };
    struct buf why = {0}, names = {0};

    append_own_names(web, &names);
    settings.names = buf_text(&names);
    if (uses_tls(admin)) {
        select_certificates(web);
        load_certificates(web);
    }
    if (!uses_tls(admin) || web->tls != NULL) {
        settings.tls = web->tls;
        (void)config_tls_create_id_rule(&web->config->client_ids, &web->ids,
                                        &why);
        settings.ids = web->ids;
        if (http_open(&settings, &web->main, &why) != 0) {
            log_listener_error(admin->port_given ? LOG_WARN : LOG_INFO,
                               "admin.serverPort", &why);
        }
    }
    buf_deinit(&names);
    buf_deinit(&why);
}

static void open_metrics_listener(struct web *web)
{
    const struct config_admin *admin = &web->config->admin;
    struct http_settings settings = {
        .address = address_to_bind(admin->metrics_address),
        .port = admin->metrics_port,
        .nice = NICE,
        .connections_max = descriptor_limits(web).metrics,
        .memory_max = http_memory_limit(web->config)};
    struct buf why = {0};

    if (http_open(&settings, &web->metrics, &why) != 0) {
        log_listener_error(LOG_WARN, "metricsProvider.httpPort", &why);
    }
    buf_deinit(&why);
}

static void log_listener_opened(const char *what, const char *address,
                                uint16_t port)
{
    struct log_line line;

    log_begin(&line, LOG_INFO, "http_open");
    log_text(&line, "what", what);
    log_text(&line, "address", address != NULL ? address : "*");
    log_int(&line, "port", port);
    log_end(&line);
}

/* Returns the name in the certificate under which the listener is most likely
 * to be reachable, or NULL. The caller must free the result. */
static char *find_certified_host(const struct web *web, const char *address)
{
    const struct server_line *line = membership_own_line(web->membership);
    bool all = config_is_wildcard_address(address);
    bool loopback = address_host_is_local(address);
    struct buf names = {0};
    char *found = NULL;

    if (!all && tls_context_matches(web->tls, address)) {
        return mem_copy_text(address);
    }
    if (!all && loopback) {
        return tls_context_matches(web->tls, "localhost")
                   ? mem_copy_text("localhost")
                   : NULL;
    }
    if (line != NULL && tls_context_matches(web->tls, line->host)) {
        return mem_copy_text(line->host);
    }
    tls_context_names(web->tls, &names);
    for (struct slice rest = buf_bytes(&names); rest.len > 0;) {
        char *name = text_copy(parse_field(&rest, '\n'));

        /* Prefer the first name that other machines can use. */
        if (address_host_is_local(name)
                ? all && found == NULL
                : found == NULL || address_host_is_local(found)) {
            mem_free(found);
            found = name;
        } else {
            mem_free(name);
        }
    }
    buf_deinit(&names);
    return found;
}

static void set_console_url(struct web *web, const char *address)
{
    const struct config *config = web->config;
    const struct config_admin *admin = &config->admin;
    bool https = admin->https_only || admin->needs_certificate ||
                 (admin->unified && !admin->api_unrestricted &&
                  config_clients_must_use_tls(config));
    char *certified = https ? find_certified_host(web, address) : NULL;
    const char *host = certified != NULL                     ? certified
                       : config_is_wildcard_address(address) ? "localhost"
                                                             : address;

    /* Without a certificate, only loopback addresses serve the console. */
    if (https || admin->api_unrestricted || address_host_is_local(host)) {
        (void)snprintf(web->page, sizeof(web->page),
                       strchr(host, ':') != NULL ? "%s://[%s]:%u/"
                                                 : "%s://%s:%u/",
                       https ? "https" : "http", host, http_port(web->main));
    }
    if (https && certified == NULL) {
        log_single_field(
            LOG_WARN, "config", "text",
            "browsers will reject the web console's certificate, because it is "
            "not valid for the address of the HTTP port; add that address to "
            "the certificate, or set admin.serverAddress to a name in the "
            "certificate and admin.requireCertificate=true");
    }
    mem_free(certified);
}

static void ignore_log(void *arg, enum corral_log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line; /* the only server is this one, which has its own log */
}

/* Configures the API to connect to other servers with this server's own
 * certificate. If another server rejects the certificate, the response reports
 * that. */
static void set_client_tls_options(struct web *web,
                                   struct corral_options *options)
{
    const struct config_tls *tls = &web->config->client_tls;
    const struct config_store *own = config_tls_key_store(tls, false);
    const struct config_store *trust = config_tls_trust_store(tls, false);
    char *trust_password = config_store_password(trust);

    gateway_use_trust_password(trust_password);
    mem_free(trust_password);
    options->tls = CORRAL_TLS_ANY_NAME;
    options->tls_ca = trust->file;
    options->tls_cert = own->file;
    options->tls_key = own->key_file;
    web->password = config_store_password(own);
    options->tls_password = web->password;
}

/* Returns true if only the users listed in jaas.conf may connect. */
static bool needs_sasl(const struct config *config)
{
    return config->schemes_required != NULL &&
           strcmp(config->schemes_required, "sasl") == 0 &&
           config->sasl.users_count > 0;
}

/* Sets up the HTTP API, whose sessions all connect to this server. */
static void set_up_api(struct web *web, const struct net_client *clients)
{
    uint16_t client_port = net_client_port(clients);
    char machine[HOST_NAME_MAX + 1] = "localhost", name[sizeof(machine) + 8];
    const struct config *config = web->config;
    char *operator;
    const char *address = config->client_port_given ? config->client_address
                                                    : config->secure_address;
    /* API sessions connect inside the process, so only /v1/ensemble uses these
     * hosts. */
    struct corral_options options = {.hosts = web->clients,
                                     .request_size_max = config->frame_size_max,
                                     .log = ignore_log};
    struct tls_upgrade upgrade = {.local_port = config->secure_port,
                                  .is_unified = config->client_port_unified};

    set_client_tls_options(
        web, config_clients_must_use_tls(config) ? &options : &upgrade.options);
    address = address == NULL || config_is_wildcard_address(address)
                  ? "127.0.0.1"
                  : address;
    (void)snprintf(web->clients, sizeof(web->clients),
                   strchr(address, ':') != NULL ? "[%s]:%u" : "%s:%u", address,
                   client_port);

    (void)gethostname(machine, sizeof(machine) - 1);
    (void)snprintf(name, sizeof(name), "%s:%u", machine, client_port);
    operator= text_printf("%s/" OPERATOR_FILE, config->data_dir);
    if (config->tls_dir != NULL) {
        char *list = text_printf("%s/" REMEMBERED_KEYS_FILE, config->data_dir);

        gateway_use_revoked_keys(list);
        mem_free(list);
    }
    web->gateway =
        gateway_create(web->main,
                       &(struct gateway_ensemble){.name = name,
                                                  .options = &options,
                                                  .connect = web_connect,
                                                  .arg = web->connect,
                                                  .sasl = needs_sasl(config),
                                                  .upgrade = upgrade,
.operator_file = operator},
                       1, api_session_limit(web));
    mem_free(operator);
    if (!config->admin.api_unrestricted) {
        web->access = api_access_create(config, clients, &web->certificates);
        gateway_restrict(web->gateway, api_access_check, web->access);
    }
}

static void start_listeners(struct web *web, const struct net_client *clients)
{
    const struct config_admin *admin = &web->config->admin;

    if (web->main != NULL) {
        set_console_url(web, admin_address(admin));
        admin_web_route(web->admin, web->main,
                        admin->url != NULL ? admin->url : "/commands");
        console_add_route(web->main);
        set_up_api(web, clients);
        log_listener_opened("admin", admin_address(admin),
                            http_port(web->main));
        http_start(web->main);
    }
    if (web->metrics != NULL) {
        admin_web_route_metrics(web->admin, web->metrics);
        log_listener_opened("metrics", admin->metrics_address,
                            http_port(web->metrics));
        http_start(web->metrics);
    }
}

struct web *web_start(struct event_base *base, const struct config *config,
                      struct loop *loop, struct net_client *clients)
{
    struct web *web = MEM_NEW(struct web);

    web->config = config;
    web->membership = loop_membership(loop);
    if (config->admin.enabled) {
        open_admin_listener(web);
    }
    if (config->admin.metrics_port != 0) {
        open_metrics_listener(web);
    }
    if (web->main == NULL && web->metrics == NULL) {
        certificates_close(&web->files);
        tls_context_destroy(web->tls);
        tls_id_rule_destroy(web->ids);
        mem_free(web);
        return NULL;
    }
    web->admin = admin_web_create(base, loop);
    web->connect = web_connect_create(base, clients);
    start_listeners(web, clients);
    if (web->tls != NULL) {
        watch_certificate_files(web, base);
    }
    return web;
}

bool web_has_sessions(const struct web *web)
{
    return web != NULL && web->gateway != NULL &&
           gateway_has_sessions(web->gateway);
}

void web_refuse_calls(struct web *web)
{
    if (web != NULL && web->gateway != NULL) {
        gateway_refuse_calls(web->gateway);
    }
}

bool web_is_writing(const struct web *web)
{
    return web != NULL && web->gateway != NULL &&
           gateway_is_writing(web->gateway);
}

void web_close_sessions(struct web *web)
{
    if (web_has_sessions(web)) {
        gateway_close(web->gateway);
    }
}

void web_stop(struct web *web)
{
    if (web == NULL) {
        return;
    }
    if (web->file_check != NULL) {
        event_free(web->file_check);
    }
    admin_web_stop(web->admin);
    if (web->gateway != NULL) {
        gateway_stop(web->gateway);
    }
    http_stop(web->main);
    http_stop(web->metrics);
    gateway_destroy(web->gateway);
    api_access_destroy(web->access);
    web_connect_destroy(web->connect);
    admin_web_destroy(web->admin);
    certificates_close(&web->files);
    tls_context_destroy(web->tls);
    tls_id_rule_destroy(web->ids);
    if (web->password != NULL) {
        explicit_bzero(web->password, strlen(web->password));
        mem_free(web->password);
    }
    mem_free(web);
}

const char *web_console_url(const struct web *web)
{
    return web != NULL ? web->page : "";
}

bool web_has_work(const struct web *web)
{
    return web != NULL && admin_web_has_work(web->admin);
}

void web_work(struct web *web)
{
    if (web != NULL) {
        admin_web_work(web->admin);
    }
}

void web_set_memory_max(struct web *web, uint64_t bytes)
{
    if (web != NULL && web->main != NULL) {
        http_set_memory_max(web->main, bytes);
    }
    if (web != NULL && web->metrics != NULL) {
        http_set_memory_max(web->metrics, bytes);
    }
}

void web_reload(struct web *web)
{
    if (web != NULL) {
        web->files.reload_requested = true;
    }
}

const struct certificates *web_certificates(const struct web *web)
{
    return web != NULL ? &web->files : NULL;
}
