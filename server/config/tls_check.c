/* Loads the certificates while the configuration is read, and reports their
 * problems as errors and warnings. */
#include <sys/stat.h>

#include "io/tls/tls.h"
#include "server/config/config_internal.h"
#include "server/config/tls_load.h"

static void warn(struct config_parser *parser, const struct config_tls *tls,
                 bool accepts, const char *text)
{
    struct buf why = {0};

    config_tls_append_store_key(tls, accepts, &why);
    buf_printf(&why, ": %s", text);
    config_tls_report(parser, false, &why);
}

static void warn_about_readable_key(struct config_parser *parser,
                                    const struct config_tls *tls, bool accepts)
{
    const struct config_store *store = config_tls_key_store(tls, accepts);
    const char *file = store->key_file != NULL ? store->key_file : store->file;
    struct stat status;

    if (stat(file, &status) == 0 && (status.st_mode & S_IROTH) != 0 &&
        store->password == NULL && store->password_file == NULL) {
        warn(parser, tls, accepts,
             "the private key file is readable by all users");
    }
}

static void report_warnings(struct config_parser *parser, struct tls_load *load)
{
    const struct config_tls *tls = load->tls;

    if (load->why.len > 0) {
        config_tls_report(parser, false, &load->why);
    } else if (tls_context_chain_has_expired(load->contexts.accepts)) {
        warn(parser, tls, true,
             "the certificate of a CA has expired, so TLS connections can "
             "fail (renew that certificate)");
    }
    warn_about_readable_key(parser, tls, true);
    if (load->dials && tls->client_key_store.file != NULL) {
        warn_about_readable_key(parser, tls, false);
    }
}

/* Returns false after reporting an error. */
static bool check_files(struct config_parser *parser,
                        const struct config_tls *tls, bool warns)
{
    struct tls_load load;
    bool usable;

    tls_load_init(&load, parser->config, tls, parser->config->ensemble,
                  config_own_server_line(parser->config));
    /* A single server needs no trust store for outgoing links. */
    load.dials &= config_has_other_servers(parser->config) ||
                  tls->client_key_store.file != NULL;
    usable = tls_load_run(&load, NULL) == 0 && !load.violates_tls_dir;
    if (!usable) {
        config_tls_report(parser, true, &load.why);
    } else if (warns) {
        report_warnings(parser, &load);
    }
    tls_load_deinit(&load);
    return usable;
}

void config_tls_check_files(struct config_parser *parser)
{
    const struct config *config = parser->config;
    const struct config_tls *clients = &config->client_tls;
    const struct config_tls *peers = &config->peer_tls;
    bool checks_peers = config->ensemble &&
                        (config->peers_use_tls || config->peer_port_unified);
    /* Warn only once about a certificate in tlsDir that all ports use. */
    bool is_shared = checks_peers && clients->key_store.file == NULL &&
                     peers->key_store.file == NULL;

    if (config_clients_may_use_tls(config) &&
        !check_files(parser, clients, !is_shared) && config->tls_dir != NULL) {
        return; /* The next check would repeat the error. */
    }
    if (checks_peers) {
        (void)check_files(parser, peers, true);
    }
}
