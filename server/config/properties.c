/* Adds the Java system properties in CONFIG_PROPERTIES_VARIABLE to the settings
 * of zoo.cfg.
 *
 * A property that adds a protection is applied, or causes an error. A property
 * that removes a protection is never applied, because earlier releases ignored
 * it and an upgrade must not expose a server. zoo.cfg takes precedence. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

/* Returns the entry with which zoo.cfg sets the key, or NULL. */
static struct config_entry *find_entry(const struct config_parser *parser,
                                       const char *key)
{
    for (size_t i = 0; i < parser->entries_count; i++) {
        struct config_entry *entry = &parser->entries[i];

        if (!entry->overridden && strcmp(config_key_usual_name(entry->key),
                                         config_key_usual_name(key)) == 0) {
            return entry;
        }
    }
    return NULL;
}

/* Returns true if the property is less safe than the server's default. */
static bool removes_protection(const struct config_parser *parser,
                               const struct config_key *key,
                               const struct config_entry *entry)
{
    if (key->initial != NULL && strcmp(key->initial, entry->value) == 0) {
        return false;
    }
    if (strcmp(key->name, "admin.serverAddress") == 0) {
        /* Unlike ZooKeeper's admin server, this port gives access to the data.
         * Without tlsDir, it is local by default. */
        return find_entry(parser, "tlsDir") == NULL &&
               !text_has_word("127.0.0.1 ::1 localhost", entry->value);
    }
    if (text_has_word("ssl.allowReverseDnsLookup "
                      "ssl.quorum.allowReverseDnsLookup",
                      key->name)) {
        return !config_value_is_harmless(key, entry->value);
    }
    if (strcmp(key->name, "enforceQuota") == 0) {
        return text_has_word_nocase("false no", entry->value);
    }
    return text_has_word("administrators admin.serverNames", key->name) ||
           config_entry_is_unsafe(parser, entry);
}

/* Returns true if ZooKeeper ignores the property and Corral can do so too. */
static bool is_ineffective(const struct config_entry *entry)
{
    return !config_property_is_read(entry->key, entry->prefixed) &&
           (!config_name_suggests_protection(entry->key) ||
            config_setting_has_risk(entry->key, entry->value));
}

static void warn_not_applied(struct config_parser *parser,
                             const struct config_key *key,
                             const struct config_entry *entry,
                             const char *reason)
{
    char shown[CONFIG_SANITIZED_SIZE];

    config_warning(
        parser, entry->line,
        "-D%s%s is ignored%s (to apply it, add the line %s=%s to "
        "zoo.cfg)",
        entry->prefixed ? "zookeeper." : "", entry->key, reason, entry->key,
        key->secret ? "VALUE" : config_sanitize(entry->value, shown));
}

/* Lowers a number to the key's maximum. Returns false if the value is invalid
 * for another reason. */
static bool make_valid(struct config_parser *parser,
                       const struct config_key *key, struct config_entry *entry)
{
    int64_t number;

    if (config_setting_is_valid(entry->key, entry->value)) {
        return true;
    }
    if (key->type != CONFIG_INT || !config_parse_int(entry->value, &number) ||
        number <= key->max) {
        config_warning(parser, entry->line,
                       "%s is ignored because its value is invalid",
                       entry->key);
        return false;
    }
    config_warning(parser, entry->line,
                   "%s exceeds the maximum; using %" PRId64, entry->key,
                   key->max);
    mem_free(entry->value);
    entry->value = text_printf("%" PRId64, key->max);
    return true;
}

/* Returns true if the property must be applied like a line of zoo.cfg, and
 * otherwise explains why not. */
static bool accept_property(struct config_parser *parser,
                            struct config_entry *entry)
{
    const struct config_key *key = config_key_find(entry->key);
    const struct config_entry *line = find_entry(parser, entry->key);

    if (key == NULL) {
        return true; /* The key is reported like an unknown key in zoo.cfg. */
    }
    /* A prefixed line takes no precedence, because ZooKeeper ignores it. */
    if (line != NULL && !line->prefixed) {
        if (strcmp(line->value, entry->value) != 0) {
            config_warning(parser, line->line,
                           "this line overrides the Java property %s",
                           entry->key);
        }
        return false;
    }
    if (is_ineffective(entry)) {
        warn_not_applied(parser, key, entry, ", as in ZooKeeper");
        return false;
    }
    config_replace_ignored_value(parser, key, entry);
    if (removes_protection(parser, key, entry)) {
        warn_not_applied(parser, key, entry,
                         " because it could weaken security or durability");
        return false;
    }
    return config_name_suggests_protection(entry->key) ||
           make_valid(parser, key, entry);
}

static void add_property(struct config_parser *parser,
                         struct config_entry entry)
{
    struct config_entry *prefixed_line = find_entry(parser, entry.key);

    if (prefixed_line != NULL) {
        prefixed_line->overridden = true;
    }
    parser->entries = mem_grow(parser->entries, &parser->entries_capacity,
                               parser->entries_count + 1, sizeof(entry));
    parser->entries[parser->entries_count++] = entry;
}

void config_add_properties(struct config_parser *parser)
{
    char *text = text_copy_env(CONFIG_PROPERTIES_VARIABLE);
    struct config_parser list = {.name = CONFIG_PROPERTIES_VARIABLE,
                                 .report = parser->report,
                                 .arg = parser->arg};

    if (text == NULL) {
        return;
    }
    config_text_split(&list, slice_from_text(text));
    parser->errors += list.errors;
    for (size_t i = 0; i < list.entries_count; i++) {
        struct config_entry entry = list.entries[i];

        entry.line = CONFIG_PROPERTY_LINE;
        parser->jaas_is_shared |= strcmp(entry.key, CONFIG_JAAS_KEY) == 0;
        if (accept_property(parser, &entry)) {
            add_property(parser, entry);
        } else {
            mem_free(entry.key);
            mem_free(entry.value);
        }
    }
    mem_free(list.entries);
    mem_free(text);
}
