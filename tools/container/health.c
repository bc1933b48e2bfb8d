/* Asks the local server whether it can serve clients. */
#include "tools/container/health.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "server/config/config.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"

/* Returns HOST:PORT for a listener. The caller must free the result. */
static char *local_address(const char *host, uint16_t port)
{
    if (host == NULL || config_is_wildcard_address(host)) {
        host = "127.0.0.1";
    }
    return text_printf(strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
                       port);
}

/* Sends "srvr", whose reply contains a line such as "Mode: leader". */
static bool probe_client_port(const char *host, uint16_t port)
{
    char *address = local_address(host, port);
    bool serving = program_succeeds((const char *[]){"corral", "--timeout",
                                                     "4s", "--servers", address,
                                                     "4lw", "srvr", NULL});

    mem_free(address);
    return serving;
}

/* Makes corral use TLS and present the server's own certificate. The server's
 * certificate is not verified, because it rarely names a local address and the
 * check sends nothing confidential. */
static void use_server_certificate(const struct config_tls *tls)
{
    const struct config_store *store = config_tls_key_store(tls, false);
    char *password = config_store_password(store);

    (void)setenv("CORRAL_TLS", "insecure", 1);
    if (store->file != NULL) {
        (void)setenv("CORRAL_TLS_CERT", store->file, 1);
        (void)unsetenv("CORRAL_TLS_KEY");
    }
    if (store->key_file != NULL) {
        (void)setenv("CORRAL_TLS_KEY", store->key_file, 1);
    }
    if (password != NULL) {
        (void)setenv("CORRAL_TLS_PASSWORD", password, 1);
    }
    mem_free(password);
}

/* Returns true if /readyz reports that the server is ready. The disk check is
 * excluded, because a server with a full disk still serves reads and "srvr"
 * would also succeed. */
static bool probe_admin_port(const struct config_admin *admin)
{
    char *address = local_address(admin->address, admin->port);
    char *url = text_printf("%s://%s/readyz?exclude=disk",
                            admin->https_only ? "https" : "http", address);
    bool serving = program_succeeds((const char *[]){
        "curl", "--fail", "--silent", "--show-error", "--insecure", "--globoff",
        "--noproxy", "*", "--max-time", "4", url, NULL});

    mem_free(url);
    mem_free(address);
    return serving;
}

/* Checks a server that has only TLS client ports, and falls back to the admin
 * port if that fails. The TLS port rejects the server's own certificate if the
 * certificate is valid only for server authentication, or if a different CA
 * issues the client certificates. */
static bool probe_tls_server(const struct config *config)
{
    use_server_certificate(&config->client_tls);
    if (config->secure_port != 0
            ? probe_client_port(config->secure_address, config->secure_port)
            : probe_client_port(config->client_address, config->client_port)) {
        return true;
    }
    if (config->admin.enabled) {
        return probe_admin_port(&config->admin);
    }
    (void)fputs("zkServer.sh: if the TLS port refuses the server's own "
                "certificate, set ssl.client.keyStore.location to a client "
                "certificate or enable the admin server\n",
                stderr);
    return false;
}

int health_check(const char *file)
{
    char *path = file != NULL ? mem_copy_text(file) : prepare_find_config();
    struct config config = {0};
    bool serving = false;

    log_set_level(LOG_ERROR);
    if (config_read(&config, path, NULL) == 0) {
        serving =
            !config_clients_must_use_tls(&config) && config.client_port != 0
                ? probe_client_port(config.client_address, config.client_port)
                : probe_tls_server(&config);
    }
    config_deinit(&config);
    mem_free(path);
    return serving ? EXIT_SUCCESS : EXIT_FAILURE;
}
