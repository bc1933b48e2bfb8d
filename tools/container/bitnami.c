/* Translates the environment variables of Bitnami's image, bitnami/zookeeper,
 * into zoo.cfg settings. */
#include <ctype.h>
#include <string.h>

#include "base/mem.h"
#include "server/config/config.h"
#include "tools/container/images.h"
#include "tools/container/settings.h"

#define SEPARATORS ";," SETTINGS_BLANKS

/* ---- servers ---- */

/* Removes a trailing "::NUMBER" from word and returns NUMBER. Returns an empty
 * slice if word has no such suffix. */
static struct slice strip_server_id(struct slice *word)
{
    size_t at = word->len;
    struct slice number;

    while (at > 0 && isdigit(word->ptr[at - 1])) {
        at--;
    }
    if (at < 2 || word->ptr[at - 1] != ':' || word->ptr[at - 2] != ':') {
        return (struct slice){NULL, 0};
    }
    number = slice_after(*word, at);
    word->len = at - 2;
    return number;
}

/* Converts the entries of ZOO_SERVERS, which have the form
 * HOST:PORT:PORT[:ROLE][::ID], into server.N settings. Either all entries or
 * none must have an ID. Entries without an ID are numbered from 1. */
static void apply_server_list(struct settings *settings, const char *list)
{
    const char *port = settings_find(settings, "clientPort");
    size_t count = 0, numbered = 0;
    struct slice word;

    while (settings_next_token(&list, SEPARATORS, &word)) {
        struct slice number = strip_server_id(&word);
        char *key, *value;

        count++;
        numbered += number.len > 0 ? 1 : 0;
        key = number.len > 0 ? text_printf("server.%.*s", (int)number.len,
                                           (const char *)number.ptr)
                             : text_printf("server.%zu", count);
        value =
            text_printf("%.*s;%s", (int)word.len, (const char *)word.ptr, port);
        settings_set_server(settings, "ZOO_SERVERS", key,
                            slice_from_text(value));
        mem_free(key);
        mem_free(value);
    }
    if (numbered > 0 && numbered < count) {
        settings_report_error(
            settings, mem_copy_text("ZOO_SERVERS: either all servers or none "
                                    "must have an ::ID suffix"));
    }
}

/* Returns true if the list has more than one entry. With a single entry,
 * Bitnami's image starts a standalone server. */
static bool has_multiple_servers(const char *list)
{
    struct slice word;
    size_t count = 0;

    while (settings_next_token(&list, SEPARATORS, &word)) {
        count++;
    }
    return count > 1;
}

/* ---- users ---- */

static void append_jaas_user(struct slice name, struct slice password,
                             struct buf *jaas)
{
    buf_printf(jaas, "\n    user_%.*s=\"", (int)name.len,
               (const char *)name.ptr);
    for (size_t i = 0; i < password.len; i++) {
        if (password.ptr[i] == '"' || password.ptr[i] == '\\') {
            buf_append_text(jaas, "\\");
        }
        buf_append(jaas, slice_make(password.ptr + i, 1));
    }
    buf_append_text(jaas, "\"");
}

/* Appends a JAAS entry for each name in ZOO_SERVER_USERS, with the password at
 * the same position in ZOO_SERVER_PASSWORDS. */
static void append_jaas_users(struct settings *settings)
{
    const char *names = settings_get_variable(settings, "ZOO_SERVER_USERS", "");
    const char *passwords =
        settings_get_variable(settings, "ZOO_SERVER_PASSWORDS", "");
    struct slice name, password;
    bool has_name, has_password;

    if (*names == '\0') {
        settings_report_error(
            settings, mem_copy_text("ZOO_ENABLE_AUTH requires ZOO_SERVER_USERS "
                                    "and ZOO_SERVER_PASSWORDS"));
        return;
    }
    for (;;) {
        has_name = settings_next_token(&names, SEPARATORS, &name);
        has_password = settings_next_token(&passwords, SEPARATORS, &password);
        if (!has_name || !has_password) {
            break;
        }
        append_jaas_user(name, password, &settings->jaas);
    }
    if (has_name || has_password) {
        settings_report_error(
            settings, mem_copy_text("ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS "
                                    "must have the same number of entries"));
    }
}

/* Reports that ZOO_ENABLE_AUTH is off although anonymous access was not
 * explicitly allowed. This is normally a warning, because Bitnami's image also
 * starts in that case. It is an error if another variable shows that the user
 * expects authentication. */
static void report_missing_authentication(struct settings *settings)
{
    if (settings_has_variable(settings, "ALLOW_ANONYMOUS_LOGIN") ||
        settings_has_variable(settings, "ZOO_SERVER_USERS")) {
        settings_report_error(
            settings,
            mem_copy_text(
                "authentication is not enabled: set ZOO_ENABLE_AUTH=yes, or "
                "set ALLOW_ANONYMOUS_LOGIN=yes to allow unauthenticated "
                "clients"));
        return;
    }
    settings_warn(
        settings,
        mem_copy_text("clients can connect without authentication "
                      "(set ZOO_ENABLE_AUTH=yes to require it, or "
                      "ALLOW_ANONYMOUS_LOGIN=yes to suppress this warning)"));
}

/* Configures client authentication from ZOO_ENABLE_AUTH and ZOO_SERVER_USERS.
 * Bitnami's image restricts "/" to those users with an ACL. Corral instead
 * requires every session to authenticate, which also protects the znodes below
 * "/". */
static void apply_client_auth(struct settings *settings)
{
    bool open = settings_variable_is_true(settings, "ALLOW_ANONYMOUS_LOGIN");

    if (!settings_variable_is_true(settings, "ZOO_ENABLE_AUTH")) {
        if (!open) {
            report_missing_authentication(settings);
        }
        return;
    }
    if (open) {
        settings_warn(
            settings,
            mem_copy_text("ALLOW_ANONYMOUS_LOGIN is ignored because "
                          "ZOO_ENABLE_AUTH is set; clients must authenticate"));
    }
    buf_append_text(&settings->jaas,
                    "Server {\n    org.apache.zookeeper.server."
                    "auth.DigestLoginModule required");
    append_jaas_users(settings);
    buf_append_text(&settings->jaas, ";\n};\n");
    settings_set_text(settings, "sessionRequireClientSASLAuth", "true");
    /* Mark these variables as used, because zkCli.sh reads them. */
    (void)settings_get_variable(settings, "ZOO_CLIENT_USER", NULL);
    (void)settings_get_variable(settings, "ZOO_CLIENT_PASSWORD", NULL);
}

/* ---- quorum authentication ---- */

/* Converts the quorum SASL passwords into shared secrets. Corral's servers
 * authenticate each other with a shared secret instead of SASL. */
static void apply_quorum_auth(struct settings *settings)
{
    struct config_secrets secrets = {0};
    const char *own, *others;
    struct slice password;

    if (!settings_variable_is_true(settings, "ZOO_ENABLE_QUORUM_AUTH")) {
        return;
    }
    own = settings_get_variable(settings, "ZOO_QUORUM_LEARNER_PASSWORD", "");
    others = settings_get_variable(settings, "ZOO_QUORUM_SERVER_PASSWORDS", "");
    (void)settings_get_variable(settings, "ZOO_QUORUM_LEARNER_USER", NULL);
    (void)settings_get_variable(settings, "ZOO_QUORUM_SERVER_USERS", NULL);
    if (*own == '\0') {
        settings_report_error(
            settings,
            mem_copy_text(
                "ZOO_ENABLE_QUORUM_AUTH requires ZOO_QUORUM_LEARNER_PASSWORD"));
        return;
    }
    config_secrets_add_password(&secrets, slice_from_text(own));
    while (settings_next_token(&others, SEPARATORS, &password)) {
        config_secrets_add_password(&secrets, password);
    }
    for (size_t i = 0; i < secrets.count; i++) {
        buf_append(&settings->secrets,
                   slice_make(secrets.items[i].bytes, secrets.items[i].len));
        buf_append_text(&settings->secrets, "\n");
    }
    config_secrets_wipe(&secrets);
}

/* ---- TLS and other configuration keys ---- */

static void apply_tls_variables(struct settings *settings)
{
    static const struct settings_mapping clients[] = {
        {"ZOO_TLS_PORT_NUMBER", "secureClientPort", "3181", false},
        {"ZOO_TLS_CLIENT_AUTH", "ssl.clientAuth", NULL, false},
        {"ZOO_TLS_CLIENT_KEYSTORE_FILE", "ssl.keyStore.location", NULL, false},
        {"ZOO_TLS_CLIENT_KEYSTORE_TYPE", "ssl.keyStore.type", NULL, false},
        {"ZOO_TLS_CLIENT_KEYSTORE_PASSWORD", "ssl.keyStore.password", NULL,
         false},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_FILE", "ssl.trustStore.location", NULL,
         false},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_TYPE", "ssl.trustStore.type", NULL, false},
        {"ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD", "ssl.trustStore.password", NULL,
         false},
    };
    static const struct settings_mapping quorum[] = {
        {"ZOO_TLS_QUORUM_ENABLE", "sslQuorum", NULL, true},
        {"ZOO_TLS_QUORUM_CLIENT_AUTH", "ssl.quorum.clientAuth", NULL, false},
        {"ZOO_TLS_QUORUM_KEYSTORE_FILE", "ssl.quorum.keyStore.location", NULL,
         false},
        {"ZOO_TLS_QUORUM_KEYSTORE_TYPE", "ssl.quorum.keyStore.type", NULL,
         false},
        {"ZOO_TLS_QUORUM_KEYSTORE_PASSWORD", "ssl.quorum.keyStore.password",
         NULL, false},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_FILE", "ssl.quorum.trustStore.location",
         NULL, false},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_TYPE", "ssl.quorum.trustStore.type", NULL,
         false},
        {"ZOO_TLS_QUORUM_TRUSTSTORE_PASSWORD", "ssl.quorum.trustStore.password",
         NULL, false},
    };

    if (settings_variable_is_true(settings, "ZOO_TLS_CLIENT_ENABLE")) {
        SETTINGS_APPLY_MAPPINGS(settings, clients);
    }
    if (settings_variable_is_true(settings, "ZOO_TLS_QUORUM_ENABLE")) {
        SETTINGS_APPLY_MAPPINGS(settings, quorum);
    }
}

/* Converts each variable ZOO_CFG_A_B=VALUE into the setting a.b=VALUE.
 * ZOO_CFG_EXTRA is skipped, because only the official image supports it. */
static void apply_zoo_cfg_variables(struct settings *settings)
{
    static const char prefix[] = "ZOO_CFG_";
    const char *name;
    size_t at = 0;

    while ((name = settings_next_unused_variable(settings, prefix, &at)) !=
           NULL) {
        char *key = mem_copy_text(name + strlen(prefix));

        for (char *c = strchr(key, '_'); c != NULL; c = strchr(c, '_')) {
            *c = '.';
        }
        if (strcmp(key, "EXTRA") != 0) {
            settings_apply_variable(settings, name, key);
        }
        mem_free(key);
    }
}

void bitnami_apply_variables(struct settings *settings)
{
    static const struct settings_mapping rows[] = {
        {"ZOO_DATA_LOG_DIR", "dataLogDir", NULL, false},
        {"ZOO_PORT_NUMBER", "clientPort", "2181", false},
        {"ZOO_TICK_TIME", "tickTime", "2000", false},
        {"ZOO_INIT_LIMIT", "initLimit", "10", false},
        {"ZOO_SYNC_LIMIT", "syncLimit", "5", false},
        {"ZOO_MAX_CNXNS", "maxCnxns", NULL, false},
        {"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60", false},
        {"ZOO_MAX_SESSION_TIMEOUT", "maxSessionTimeout", "40000", false},
        {"ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval", NULL, false},
        {"ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount", NULL,
         false},
        {"ZOO_PRE_ALLOC_SIZE", "preAllocSize", NULL, false},
        {"ZOO_SNAPCOUNT", "snapCount", NULL, false},
        {"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", "srvr, mntr",
         false},
        {"ZOO_RECONFIG_ENABLED", "reconfigEnabled", NULL, true},
        {"ZOO_LISTEN_ALLIPS_ENABLED", "quorumListenOnAllIPs", NULL, true},
        {"ZOO_PEER_TYPE", "peerType", NULL, false},
        {"ZOO_ENABLE_ADMIN_SERVER", "admin.enableServer", "true", true},
        {"ZOO_ADMIN_SERVER_ADDRESS", "admin.serverAddress", NULL, false},
        {"ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort", NULL, false},
        {"ZOO_FIPS_MODE", "fips-mode", NULL, true},
    };
    static const struct settings_mapping metrics[] = {
        {"ZOO_PROMETHEUS_METRICS_PORT_NUMBER", "metricsProvider.httpPort",
         "7000", false},
    };
    const char *servers = settings_get_variable(settings, "ZOO_SERVERS", "");

    settings->config_dir = SETTINGS_BITNAMI_CONFIG_DIR;
    settings->my_id =
        mem_copy_text(settings_get_variable(settings, "ZOO_SERVER_ID", "1"));
    settings_set_text(settings, "dataDir", "/bitnami/zookeeper/data");
    /* Bitnami enables the admin port by default, and health checks rely on it.
     * In Corral that port also serves the HTTP API, so listen only on the
     * loopback address unless the user has configured the admin server. */
    if (!settings_has_variable(settings, "ZOO_ENABLE_ADMIN_SERVER") &&
        !settings_has_variable(settings, "ZOO_CFG_admin_enableServer") &&
        settings_find(settings, "admin.serverAddress") == NULL) {
        settings_set_text(settings, "admin.serverAddress", "127.0.0.1");
    }
    SETTINGS_APPLY_MAPPINGS(settings, rows);
    settings_apply_log_level(settings, "ZOO_LOG_LEVEL");
    if (has_multiple_servers(servers)) {
        apply_server_list(settings, servers);
    }
    apply_client_auth(settings);
    apply_quorum_auth(settings);
    apply_tls_variables(settings);
    if (settings_variable_is_true(settings, "ZOO_ENABLE_PROMETHEUS_METRICS")) {
        SETTINGS_APPLY_MAPPINGS(settings, metrics);
    }
    apply_zoo_cfg_variables(settings);
}
