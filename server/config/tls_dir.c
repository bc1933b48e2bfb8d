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
