/* Implements the tlsDir key, which changes the defaults of other keys so that
 * all ports require TLS and a certificate. */
#include "base/mem.h"
#include "server/config/config_internal.h"

#define ADMINISTRATOR "x509:CN=admin\n"

static bool is_set(const struct config_parser *parser, const char *key)
{
    return config_key_line_number(parser, key) != 0;
}

static void set_default_stores(struct config_tls *tls, const char *dir)
{
    const char *slash = dir[strlen(dir) - 1] == '/' ? "" : "/";

    tls->dir_keys.file = text_printf("%s%stls.crt", dir, slash);
    tls->dir_keys.key_file = text_printf("%s%stls.key", dir, slash);
    tls->dir_trust.file = text_printf("%s%sca.crt", dir, slash);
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
    set_default_stores(&config->client_tls, config->tls_dir);
    set_default_stores(&config->peer_tls, config->tls_dir);
    config->peers_use_tls |= !is_set(parser, "sslQuorum");
    if (!is_set(parser, "administrators")) {
        config->administrators = mem_copy_text(ADMINISTRATOR);
    }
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
}

void config_tls_dir_deinit(struct config *config)
{
    free_default_stores(&config->client_tls);
    free_default_stores(&config->peer_tls);
}
