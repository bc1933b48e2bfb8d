/* Holds the settings of a zoo.cfg as a list of keys and values. */
#include "base/mem.h"
#include "server/config/config_internal.h"

void config_settings_add(struct config_settings *settings, const char *key,
                         const char *value)
{
    settings->items = mem_grow(settings->items, &settings->capacity,
                               settings->count + 1, sizeof(*settings->items));
    settings->items[settings->count++] = (struct config_setting){
        .key = mem_copy_text(config_key_usual_name(key)),
        .value = mem_copy_text(value)};
}

bool config_settings_parse(struct slice text, const char *name,
                           struct config_settings *settings)
{
    struct config_parser parser = {.name = name, .report = config_print_error};

    *settings = (struct config_settings){0};
    (void)config_entries_add(&parser, text); /* parser.errors has the result */
    for (size_t i = 0; i < parser.entries_count; i++) {
        const struct config_entry *entry = &parser.entries[i];

        if (!entry->overridden) {
            config_settings_add(settings, entry->key, entry->value);
        }
        mem_free(entry->key);
        mem_free(entry->value);
    }
    mem_free(parser.entries);
    return parser.errors == 0;
}

void config_settings_deinit(struct config_settings *settings)
{
    for (size_t i = 0; i < settings->count; i++) {
        mem_free(settings->items[i].key);
        mem_free(settings->items[i].value);
    }
    mem_free(settings->items);
    *settings = (struct config_settings){0};
}

const char *config_settings_get(const struct config_settings *settings,
                                const char *key)
{
    const char *name = config_key_usual_name(key);

    for (size_t i = settings->count; i > 0; i--) {
        if (strcmp(settings->items[i - 1].key, name) == 0) {
            return settings->items[i - 1].value;
        }
    }
    return NULL;
}

void config_settings_print(const struct config_settings *settings,
                           struct buf *out)
{
    for (size_t i = 0; i < settings->count; i++) {
        config_text_print(settings->items[i].key,
                          slice_from_text(settings->items[i].value), out);
    }
}
