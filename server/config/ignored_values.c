/* Handles the values that ZooKeeper accepts without understanding them, such as
 * skipACL=true. If ZooKeeper's reading of such a value is safe, the server
 * warns and uses the same reading. Any other invalid value is an error. */
#include <strings.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

/* ZooKeeper reads these keys as false unless the value is "true", and false
 * disables no protection. */
static const char false_is_safe[] =
    "allowSaslFailedClients client.portUnification clientTcpKeepAlive "
    "datadir.autocreate db.autocreate DigestAuthenticationProvider.enabled "
    "extendedTypesEnabled kerberos.removeHostFromPrincipal "
    "kerberos.removeRealmFromPrincipal readonlymode.enabled";

/* ZooKeeper uses the default of these keys if the value is not a number. */
static const char default_is_safe[] =
    "admin.idleTimeout electionPortBindRetry fsync.warningthresholdms "
    "globalOutstandingLimit jute.maxbuffer nio.sessionlessCnxnTimeout "
    "preAllocSize znode.container.checkIntervalMs "
    "znode.container.maxPerMinute";

static bool is_switch_recognized(const struct config_key *key,
                                 const char *value)
{
    /* ZooKeeper compares the value with the word that changes the default. */
    bool initial = strcmp(key->initial, "yes") == 0;

    return strcmp(value, initial ? "no" : "yes") == 0 ||
           text_has_word_nocase(initial ? "yes true" : "no false", value);
}

/* Returns the value that ZooKeeper uses instead of the entry's value, or NULL
 * if it recognizes the value or its reading is not safe. */
static const char *find_safe_reading(const struct config_key *key,
                                     const struct config_entry *entry)
{
    /* Corral defines yes as true, but only in zoo.cfg. */
    const char *booleans = entry->line == CONFIG_PROPERTY_LINE
                               ? "true false no"
                               : "true false no yes";
    int64_t number;

    if (key->type == CONFIG_YES_NO) {
        return is_switch_recognized(key, entry->value) ? NULL : key->initial;
    }
    if (text_has_word(false_is_safe, key->name)) {
        return text_has_word_nocase(booleans, entry->value) ? NULL : "false";
    }
    if (text_has_word(default_is_safe, key->name)) {
        return config_parse_int(entry->value, &number) ? NULL : key->initial;
    }
    return NULL;
}

void config_replace_ignored_value(struct config_parser *parser,
                                  const struct config_key *key,
                                  struct config_entry *entry)
{
    const char *reading = find_safe_reading(key, entry);
    char shown[CONFIG_SANITIZED_SIZE];

    if (reading != NULL) {
        config_warning(parser, entry->line,
                       "%s: the value \"%s\" is not recognized; using %s, as "
                       "ZooKeeper does%s",
                       entry->key, config_sanitize(entry->value, shown),
                       reading, config_find_typo(entry->value));
        mem_free(entry->value);
        entry->value = mem_copy_text(reading);
    }
}

bool config_skip_ignored_value(struct config_parser *parser,
                               const struct config_key *key,
                               const struct config_entry *entry)
{
    char shown[CONFIG_SANITIZED_SIZE];

    if ((key->class != CONFIG_IGNORED && key->class != CONFIG_NOT_YET) ||
        config_key_is_file_only(entry->key) ||
        config_setting_is_valid(entry->key, entry->value)) {
        return false;
    }
    config_warning(parser, entry->line,
                   "%s: ignoring the invalid value \"%s\", because the key has "
                   "no effect",
                   entry->key, config_sanitize(entry->value, shown));
    return true;
}
