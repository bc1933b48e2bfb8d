/* Translates the environment variables of Confluent's image,
 * confluentinc/cp-zookeeper, into zoo.cfg settings. */
#include <string.h>

#include "base/mem.h"
#include "server/config/config.h"
#include "tools/container/images.h"
#include "tools/container/settings.h"

/* Splits a variable at semicolons, commas and whitespace, and stores the items
 * as the settings PREFIX1, PREFIX2 and so on. */
static void apply_numbered_list(struct settings *settings, const char *name,
                                const char *prefix)
{
    const char *rest = settings_get_variable(settings, name, "");
    size_t count = 0;
    struct slice item;

    while (settings_next_token(&rest, ";," SETTINGS_BLANKS, &item)) {
        char *key = text_printf("%s%zu", prefix, ++count);

        settings_set(settings, key, item);
        settings->given = true;
        mem_free(key);
    }
}

/* Applies each unused ZOOKEEPER_* variable that corresponds to a configuration
 * key. For example, ZOOKEEPER_SSL_KEYSTORE_LOCATION sets
 * ssl.keyStore.location. */
static void apply_prefixed_variables(struct settings *settings)
{
    static const char prefix[] = "ZOOKEEPER_";
    const char *name;
    size_t at = 0;

    while ((name = settings_next_unused_variable(settings, prefix, &at)) !=
           NULL) {
        const char *key = config_key_find_loosely(name + strlen(prefix));

        if (key != NULL) {
            settings_apply_variable(settings, name, key);
        }
    }
}

void confluent_apply_variables(struct settings *settings)
{
    static const struct settings_mapping rows[] = {
        /* Confluent's names for these variables do not match their keys. */
        {"ZOOKEEPER_SSL_OCPS", "ssl.ocsp", NULL, false},
        {"ZOOKEEPER_SSL_QUORUM_OCPS", "ssl.quorum.ocsp", NULL, false},
        {"ZOOKEEPER_AUTH_PROVIDER_X509", "authProvider.x509", NULL, false},
        {"ZOOKEEPER_AUTH_PROVIDER_SASL", "authProvider.sasl", NULL, false},
    };

    /* Confluent's image has no directory for a mounted zoo.cfg, so use the
     * official image's directory. */
    settings->config_dir = SETTINGS_CONFIG_DIR;
    settings->my_id = mem_copy_text(
        settings_get_variable(settings, "ZOOKEEPER_SERVER_ID", NULL));
    settings_set_text(settings, "dataDir", "/var/lib/zookeeper/data");
    settings_set_text(settings, "dataLogDir", "/var/lib/zookeeper/log");
    if (settings_has_variable(settings, "ZOOKEEPER_SERVERS")) {
        settings_set_text(settings, "initLimit", "10");
        settings_set_text(settings, "syncLimit", "5");
        if (settings->my_id == NULL) {
            settings_report_error(
                settings,
                mem_copy_text(
                    "ZOOKEEPER_SERVERS requires ZOOKEEPER_SERVER_ID (this "
                    "server's position in the list, starting at 1)"));
        }
    }
    apply_numbered_list(settings, "ZOOKEEPER_SERVERS", "server.");
    apply_numbered_list(settings, "ZOOKEEPER_GROUPS", "group.");
    apply_numbered_list(settings, "ZOOKEEPER_WEIGHTS", "weight.");
    settings_apply_log_level(settings, "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL");
    SETTINGS_APPLY_MAPPINGS(settings, rows);
    apply_prefixed_variables(settings);
}
