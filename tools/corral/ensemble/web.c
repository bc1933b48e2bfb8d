/* Implements "corral web", which serves the web console and the HTTP API for
 * any ensemble. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "client-lib/net/hosts.h"
#include "http/console.h"
#include "http/gateway/gateway.h"
#include "proto/address.h"
#include "tools/corral/ensemble/web.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/text.h"
#include "tools/proxy/peer_user.h"

#define DEFAULT_LISTEN "127.0.0.1:8080"
#define SESSIONS_MAX 2000
/* Maximum request body size. Servers can be configured to accept writes larger
 * than the default 1 MB. */
#define BODY_MAX ((size_t)32 * 1024 * 1024)

bool cli_parse_listen(const char *listen, char text[64],
                      struct http_settings *settings)
{
    const char *colon = strrchr(listen, ':');
    size_t len = colon == NULL ? 0 : (size_t)(colon - listen);
    int64_t port;

    if (len >= 64 ||
        !cli_parse_int(colon == NULL ? listen : colon + 1, 0, 65535, &port)) {
        return false;
    }
    if (len > 1 && listen[0] == '[' && listen[len - 1] == ']') {
        listen++;
        len -= 2;
    }
    memcpy(text, listen, len);
    text[len] = '\0';
    settings->address = colon == NULL ? "127.0.0.1" : len == 0 ? NULL : text;
    settings->port = (uint16_t)port;
    return true;
}

/* The ensembles given on the command line, each as "HOSTS" or "NAME=HOSTS". */
struct ensembles {
    struct gateway_ensemble *items;
    struct corral_options *options;
    char **names; /* Owned copies of the arguments, truncated at "=". */
    size_t count;
};

static void discard_log_line(void *arg, enum corral_log_level level,
                             const char *line)
{
    (void)arg;
    (void)level;
    (void)line; /* Each HTTP response already describes any server problem. */
}

/* Parses one "HOSTS" or "NAME=HOSTS" argument. Returns CLI_USAGE after
 * reporting an error. */
static int add_ensemble(struct cli *cli, struct ensembles *ensembles,
                        const char *word)
{
    size_t i = ensembles->count++;
    char *name = mem_copy_text(word), *equals = strchr(name, '=');
    const char *hosts = equals == NULL ? name : equals + 1;
    const char *reason;
    struct hosts *parsed;

    ensembles->names[i] = name;
    ensembles->options[i] = security_client_options(&cli->access);
    ensembles->options[i].hosts = hosts;
    ensembles->options[i].no_early_moves = cli->no_early_moves;
    ensembles->options[i].log = discard_log_line;
    ensembles->items[i] = (struct gateway_ensemble){
        .name = name,
        .options = &ensembles->options[i],
        .password_refusal =
            cli->refuses_passwords ? CONFIG_FILE_PASSWORD_REFUSAL : NULL};
    if (hosts_create(hosts, &parsed, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, hosts);
    }
    hosts_destroy(parsed);
    if (equals != NULL) {
        *equals = '\0';
    }
    for (size_t other = 0; other < i; other++) {
        if (strcmp(ensembles->names[other], name) == 0) {
            return cli_error_about(cli, CLI_USAGE,
                                   "web: duplicate ensemble name", name);
        }
    }
    return *name != '\0'
               ? CLI_OK
               : cli_error_about(cli, CLI_USAGE,
                                 "web: missing ensemble name in NAME=HOSTS",
                                 word);
}

static void ensembles_deinit(struct ensembles *ensembles)
{
    for (size_t i = 0; i < ensembles->count; i++) {
        mem_free(ensembles->names[i]);
    }
    mem_free(ensembles->names);
    mem_free(ensembles->options);
    mem_free(ensembles->items);
}

static int serve_http(struct cli *cli, const struct http_settings *settings,
                      const struct ensembles *ensembles)
{
    struct buf why = {0};
    struct gateway *gateway;
    struct http *http;
    char url[128];

    if (http_open(settings, &http, &why) != 0) {
        int status =
            cli_error(cli, CLI_FAILED, "web: cannot listen on port %u: %.*s",
                      settings->port, (int)why.len, (char *)why.data);

        buf_deinit(&why);
        return status;
    }
    console_add_route(http);
    gateway =
        gateway_create(http, ensembles->items, ensembles->count, SESSIONS_MAX);
    cli_signals_intercept(cli);
    http_start(http);
    (void)snprintf(url, sizeof(url),
                   settings->address != NULL &&
                           strchr(settings->address, ':') != NULL
                       ? "http://[%s]:%u/"
                       : "http://%s:%u/",
                   settings->address == NULL ? "localhost" : settings->address,
                   http_port(http));
    if (cli->json) {
        struct json json = cli_json_begin("url", url);

        cli_print_json(&json);
    } else {
        cli_println(cli, CLI_PLAIN, url);
    }
    (void)fflush(stdout);
    while (!cli_is_interrupted(cli)) {
        (void)cli_wait(cli, -1, -1);
    }
    gateway_stop(gateway);
    http_stop(http);
    gateway_destroy(gateway);
    cli->signal = cli->shell ? 0 : cli->signal;
    return CLI_OK;
}

#define OWN_CONSOLE "run your own 'corral web', or open a server's console"

/* Admits the user who started this command, and root, who can read that user's
 * credentials anyway. */
static const char *admit_own_user(const struct http_request *request)
{
    uid_t user;
    bool known = peer_user_lookup(http_socket(request), &user);

    if (known && (user == geteuid() || user == 0)) {
        return NULL;
    }
    return known || errno == ENOENT
               ? "cannot use this 'corral web', because it has the credentials "
                 "of another user and serves only that user on its own "
                 "machine: " OWN_CONSOLE
               : "cannot use this 'corral web', because it has credentials "
                 "and cannot determine which user opened the connection: try "
                 "again, or open a server's console";
}

/* Keeps other users from acting with the certificate or the SASL identity with
 * which this command connects to the servers. */
static void protect_credentials(const struct cli *cli,
                                struct http_settings *settings)
{
    struct corral_options options = security_client_options(&cli->access);
    const char *address = settings->address;

    if (options.tls_cert == NULL && options.sasl == NULL) {
        return;
    }
    settings->admit_private = admit_own_user;
    if (address == NULL || strcmp(address, "0.0.0.0") == 0 ||
        strcmp(address, "::") == 0 || !address_host_is_local(address)) {
        cli_notice(cli, "web: other machines will be refused, because they "
                        "would act with your certificate or SASL identity "
                        "(forward the port with 'ssh -L' instead)");
    }
}

int cli_serve_web(struct cli *cli, const char *listen, const char *names,
                  char *const *words, int given)
{
    size_t count = given == 0 ? 1 : (size_t)given;
    struct ensembles ensembles = {
        .items = MEM_ARRAY(struct gateway_ensemble, count),
        .options = MEM_ARRAY(struct corral_options, count),
        .names = MEM_ARRAY(char *, count),
    };
    struct http_settings settings = {.body_max = BODY_MAX, .names = names};
    char address[64];
    int status = CLI_OK;

    for (size_t i = 0; i < count && status == CLI_OK; i++) {
        status =
            add_ensemble(cli, &ensembles, given == 0 ? cli->hosts : words[i]);
    }
    listen = listen == NULL ? DEFAULT_LISTEN : listen;
    if (status == CLI_OK && !cli_parse_listen(listen, address, &settings)) {
        status = cli_error_about(
            cli, CLI_USAGE, "invalid listen address (expected ADDRESS:PORT)",
            listen);
    }
    if (status == CLI_OK) {
        protect_credentials(cli, &settings);
        status = serve_http(cli, &settings, &ensembles);
    }
    ensembles_deinit(&ensembles);
    return status;
}
