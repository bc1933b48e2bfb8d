/* Formats the settings that a member sends to a joining server (corrald
 * --join). */
#include "server/config/sharing.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "proto/server_id.h"
#include "server/config/config_internal.h"

/* The values in ZooKeeper's sample configuration, which also apply to a
 * standalone server that does not set the keys. */
enum { DEFAULT_INIT_LIMIT = 10, DEFAULT_SYNC_LIMIT = 5 };

enum config_sharing config_key_sharing(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL ? key->sharing : CONFIG_UNCLASSIFIED;
}

bool config_key_is_path(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL && key->type == CONFIG_PATH;
}

bool config_key_is_secret(const char *name)
{
    const struct config_key *key = config_key_find(name);

    return key != NULL && key->secret;
}

void config_collect_shared(struct config_parser *parser)
{
    struct buf text = {0};

    for (size_t i = 0; i < parser->entries_count; i++) {
        const struct config_entry *entry = &parser->entries[i];
        enum config_sharing sharing = config_key_sharing(entry->key);

        if (entry->overridden ||
            text_has_word("tickTime initLimit syncLimit", entry->key)) {
            continue;
        }
        if (sharing == CONFIG_SHARED || sharing == CONFIG_FALLBACK) {
            config_text_print(entry->key, slice_from_text(entry->value), &text);
        } else if (sharing == CONFIG_PASSWORD && entry->value[0] != '\0') {
            buf_printf(&text, "%s=\n", entry->key);
        }
    }
    parser->config->shared_settings = text_copy(buf_bytes(&text));
    buf_deinit(&text);
}

void config_format_shared(const struct config *config,
                          const struct server_line *standalone_line,
                          struct buf *out)
{
    buf_printf(out, "myid=%" PRIu64 "\n", server_number(config->my_id));
    if (config->client_port_given) {
        buf_printf(out, "clientPort=%u\n", config->client_port);
    }
    if (config->client_address != NULL &&
        !config_is_wildcard_address(config->client_address)) {
        buf_printf(out, "clientPortAddress=%s\n", config->client_address);
    }
    if (standalone_line != NULL) {
        buf_printf(out, "server.%" PRIu64 "=",
                   server_number(standalone_line->id));
        server_line_print(standalone_line, "", out);
        buf_append_text(out, "\n");
    }
    buf_printf(
        out, "tickTime=%d\ninitLimit=%d\nsyncLimit=%d\n", config->tick_ms,
        config->init_limit > 0 ? config->init_limit : DEFAULT_INIT_LIMIT,
        config->sync_limit > 0 ? config->sync_limit : DEFAULT_SYNC_LIMIT);
    if (config->shared_settings != NULL) {
        buf_append_text(out, config->shared_settings);
    }
}
