/* Translates the environment variables of the official Docker image, zookeeper,
 * into zoo.cfg settings. */
#include <string.h>

#include "base/mem.h"
#include "tools/container/images.h"
#include "tools/container/settings.h"

static void apply_key_value(struct settings *settings, const char *name,
                            const char *key, struct slice value)
{
    if (strncmp(key, "server.", strlen("server.")) == 0) {
        settings_set_server(settings, name, key, value);
    } else {
        settings_set(settings, key, value);
        settings->given = true;
    }
}

/* Applies a variable that contains a list of KEY=VALUE pairs. A token without
 * "=" continues the preceding value, as in "4lw.commands.whitelist=srvr, mntr",
 * or the preceding "#" comment. */
static void apply_key_value_list(struct settings *settings, const char *name,
                                 const char *separators)
{
    const char *rest = settings_get_variable(settings, name, "");
    bool in_comment = false;
    char *key = NULL;
    struct slice word;

    while (settings_next_token(&rest, separators, &word)) {
        const uint8_t *equals = memchr(word.ptr, '=', word.len);
        size_t len = equals != NULL ? (size_t)(equals - word.ptr) : 0;

        in_comment = word.ptr[0] == '#' || (in_comment && len == 0);
        if (in_comment) {
            continue;
        }
        if (len > 0) {
            mem_free(key);
            key = text_copy(slice_make(word.ptr, len));
            apply_key_value(settings, name, key, slice_after(word, len + 1));
        } else if (key != NULL) {
            char *value = text_printf("%s %.*s", settings_find(settings, key),
                                      (int)word.len, (const char *)word.ptr);

            settings_set_text(settings, key, value);
            mem_free(value);
        } else {
            settings_report_error(
                settings,
                text_printf("%s: invalid entry \"%.*s\": expected KEY=VALUE",
                            name, (int)word.len, (const char *)word.ptr));
        }
    }
    mem_free(key);
}

void official_apply_variables(struct settings *settings)
{
    static const struct settings_mapping rows[] = {
        {"ZOO_DATA_DIR", "dataDir", "/data", false},
        {"ZOO_DATA_LOG_DIR", "dataLogDir", "/datalog", false},
        {"ZOO_TICK_TIME", "tickTime", "2000", false},
        {"ZOO_INIT_LIMIT", "initLimit", "5", false},
        {"ZOO_SYNC_LIMIT", "syncLimit", "2", false},
        {"ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", NULL,
         false},
        {"ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", NULL, false},
        {"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60", false},
        {"ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true", true},
        {"ZOO_ADMINSERVER_ENABLED", "admin.enableServer", "true", true},
        {"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", NULL, false},
    };
    const char *id = settings_get_variable(settings, "ZOO_MY_ID", "1");
    /* ZOO_PORT is a variable of the images for ZooKeeper 3.4. */
    const char *port = settings_get_variable(settings, "ZOO_PORT", "2181");
    const char *servers = settings_get_variable(settings, "ZOO_SERVERS", "");

    settings->config_dir =
        settings_get_variable(settings, "ZOO_CONF_DIR", SETTINGS_CONFIG_DIR);
    settings->my_id = mem_copy_text(id);
    SETTINGS_APPLY_MAPPINGS(settings, rows);
    settings_apply_log_level(settings, "ZOO_LOG4J_PROP");
    apply_key_value_list(settings, "ZOO_SERVERS", "," SETTINGS_BLANKS);
    apply_key_value_list(settings, "ZOO_CFG_EXTRA", SETTINGS_BLANKS);
    if (*servers == '\0' &&
        strcasecmp(settings_find(settings, "standaloneEnabled"), "false") ==
            0) { /* Configure a single-server ensemble. */
        char *key = text_printf("server.%s", id);

        settings_set_text(settings, key, "localhost:2888:3888");
        mem_free(key);
    }
    if (strchr(servers, ';') == NULL &&
        settings_find(settings, "clientPort") == NULL) {
        settings_set_text(settings, "clientPort", port);
    }
}
