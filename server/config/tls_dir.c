/* Implements the tlsDir key, which changes the defaults of other keys so that
 * all ports require TLS and a certificate. */
#include <sys/stat.h>

#include "base/mem.h"
#include "io/tls/tls.h"
#include "server/config/config_internal.h"

#define ADMINISTRATOR "x509:CN=admin\n"

static bool is_set(const struct config_parser *parser, const char *key)
{
    return config_key_line_number(parser, key) != 0;
}

static bool is_same_file(const struct config_parser *parser, const char *a,
                         const char *b)
{
    struct stat x, y;

    return strcmp(a, b) == 0 ||
           (parser->files && stat(a, &x) == 0 && stat(b, &y) == 0 &&
            x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

static void set_default_stores(const struct config_parser *parser,
                               struct config_tls *tls)
{
    const char *dir = parser->config->tls_dir;
    const char *slash = dir[strlen(dir) - 1] == '/' ? "" : "/";

    tls->dir_keys.file = text_printf("%s%stls.crt", dir, slash);
    tls->dir_keys.key_file = text_printf("%s%stls.key", dir, slash);
    tls->dir_trust.file = text_printf("%s%sca.crt", dir, slash);
    tls->revoked_keys_file = text_printf("%s%s" TLS_REVOKED_FILE, dir, slash);
    tls->trusts_dir = is_same_file(parser, tls->dir_trust.file,
                                   config_tls_trust_store(tls, true)->file);
}

static void warn_if(struct config_parser *parser, bool overrides,
                    const char *key, const char *effect)
{
    if (overrides) {
        config_warning(parser, config_key_line_number(parser, key),
                       "%s overrides tlsDir: %s", key, effect);
    }
}

/* Warns about the settings that admit connections which tlsDir would reject,
 * because they are easily left behind after a transition. */
static void warn_about_overrides(struct config_parser *parser)
{
    const struct config *config = parser->config;
    const struct config_tls *peers = &config->peer_tls;

    warn_if(parser, config->client_port_unified, "client.portUnification",
            "clientPort accepts plaintext connections without a certificate");
    warn_if(parser, config->client_tls.client_auth != TLS_PEER_MUST,
            "ssl.clientAuth",
            "the client ports accept connections without a certificate");
    warn_if(
        parser, !config->peers_use_tls || config->peer_port_unified,
        config->peers_use_tls ? "portUnification" : "sslQuorum",
        "the peer ports accept plaintext connections without a certificate");
    warn_if(parser, peers->client_auth != TLS_PEER_MUST,
            "ssl.quorum.clientAuth",
            "the peer ports accept connections without a certificate");
    warn_if(parser, !peers->trusts_dir,
            peers->server_trust_store.file != NULL
                ? "ssl.quorum.server.trustStore.location"
                : "ssl.quorum.trustStore.location",
            "the peer ports accept every certificate that this store trusts, "
            "including client certificates");
}

bool config_tls_dir_has_default(const struct config *config, const char *key)
{
    if (!config->client_tls.trusts_dir) {
        return false;
    }
    if (strcmp(key, "ssl.quorum.crlFile") == 0) {
        return config->peer_tls.trusts_dir &&
               config->client_tls.revoked_file != NULL;
    }
    return strcmp(key, "administrators") == 0;
}

/* Makes CN=admin the administrator, unless another CA could issue that name. */
static void set_default_administrator(struct config_parser *parser)
{
    if (is_set(parser, "administrators")) {
        return;
    }
    if (config_tls_dir_has_default(parser->config, "administrators")) {
        parser->config->administrators = mem_copy_text(ADMINISTRATOR);
    } else {
        config_warning(parser, config_key_line_number(parser, "tlsDir"),
                       "tlsDir: CN=admin is not an administrator, because "
                       "clients are verified with another trust store than "
                       "ca.crt; set administrators explicitly");
    }
}

static void set_http_defaults(struct config_parser *parser)
{
    struct config_admin *admin = &parser->config->admin;

    admin->uses_client_tls = true;
    admin->unified |= !is_set(parser, "admin.portUnification");
    admin->commands_need_auth |= !is_set(parser, "admin.commandsRequireAuth");
    if (!is_set(parser, "admin.requireCertificate")) {
        admin->needs_certificate = admin->unified || admin->https_only;
    }
    /* Expose the port to other machines only if it is protected. */
    if (admin->address == NULL && admin->needs_certificate) {
        admin->address = mem_copy_text("0.0.0.0");
    }
}

void config_tls_dir_apply(struct config_parser *parser)
{
    struct config *config = parser->config;

    if (config->tls_dir == NULL) {
        return;
    }
    config_path_check(parser, "tlsDir", config->tls_dir);
    set_default_stores(parser, &config->client_tls);
    set_default_stores(parser, &config->peer_tls);
    config->peers_use_tls |= !is_set(parser, "sslQuorum");
    /* A certificate that is revoked for clients is also revoked for peers. */
    if (config_tls_dir_has_default(config, "ssl.quorum.crlFile") &&
        !is_set(parser, "ssl.quorum.crlFile")) {
        config->peer_tls.revoked_file =
            mem_copy_text(config->client_tls.revoked_file);
    }
    set_default_administrator(parser);
    warn_about_overrides(parser);
    set_http_defaults(parser);
    if (config->sources_count > 0 && !is_set(parser, "sslQuorum")) {
        config_warning(
            parser, config_key_line_number(parser, "tlsDir"),
            "tlsDir makes the server connect to the migrateFrom servers with "
            "TLS; if ZooKeeper does not use sslQuorum, set sslQuorum=false and "
            "portUnification=true until the migration is complete");
    }
}

static void free_default_stores(struct config_tls *tls)
{
    mem_free(tls->dir_keys.file);
    mem_free(tls->dir_keys.key_file);
    mem_free(tls->dir_trust.file);
    mem_free(tls->revoked_keys_file);
}

void config_tls_dir_deinit(struct config *config)
{
    free_default_stores(&config->client_tls);
    free_default_stores(&config->peer_tls);
}
