/* Rewrites zoo.cfg for corrald --join, and after a membership change as
 * ZooKeeper's reconfig does. Unlike ZooKeeper, it preserves all other lines,
 * including comments. */
#include <string.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

/* Returns true if the entry sets clientPort to a port other than the one in
 * this server's line. The server line takes precedence, and a conflicting value
 * would be an error. */
static bool is_conflicting_client_port(const struct config_entry *entry,
                                       uint16_t port)
{
    uint16_t given;

    return port != 0 && strcmp(entry->key, "clientPort") == 0 &&
           (!parse_port(slice_from_text(entry->value), &given) ||
            given != port);
}

typedef bool entry_filter(const struct config_entry *entry, const void *arg);

struct members_edit {
    const struct server_line *own;
    bool all;
};

static bool is_replaced(const struct config_entry *entry, const void *arg)
{
    static const char *const prefixes[] = {"server.", "group.", "weight."};
    const struct members_edit *edit = arg;
    const struct server_line *own = edit->own;

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (text_starts_with(entry->key, prefixes[i])) {
            return true;
        }
    }
    if (text_has_word("dynamicConfigFile peerType", entry->key) ||
        (edit->all && strcmp(entry->key, "quorumListenOnAllIPs") == 0)) {
        return true;
    }
    if (own->client_host != NULL &&
        !config_is_wildcard_address(own->client_host) &&
        strcmp(entry->key, "clientPortAddress") == 0) {
        /* Drop clientPortAddress, because it could conflict with the client
         * address in the server line. */
        return true;
    }
    return is_conflicting_client_port(entry, own->client_port);
}

/* Returns true if the setting at the start of text must be removed. */
static bool should_drop_setting(struct slice text, entry_filter *drops,
                                const void *arg)
{
    struct config_entry entry = config_text_first_entry(text);
    bool replaced = drops(&entry, arg);

    explicit_bzero(entry.value, strlen(entry.value)); /* It may be a secret. */
    mem_free(entry.key);
    mem_free(entry.value);
    return replaced;
}

/* Appends the text without the settings for which drops() returns true. If
 * as_comments is true, those settings become comments instead. */
static void copy_without(struct slice text, entry_filter *drops,
                         const void *arg, bool as_comments, struct buf *out)
{
    struct slice whole = text, line;
    bool continues = false, dropped = false;

    while (text_next_line(&text, &line)) {
        bool is_comment = !continues && config_line_is_comment(line);

        if (!continues) {
            dropped = !is_comment && should_drop_setting(whole, drops, arg);
        }
        continues = !is_comment && config_line_continues(line);
        if (!dropped || as_comments) {
            buf_append_text(out, dropped ? "#" : "");
            buf_append(out, slice_make(whole.ptr, whole.len - text.len));
        }
        whole = text;
    }
    if (out->len > 0 && out->data[out->len - 1] != '\n') {
        buf_append_text(out, "\n");
    }
    if (continues && !dropped) {
        buf_append_text(out, "\n"); /* terminate the last line's continuation */
    }
}

static bool is_listed(const struct config_entry *entry, const void *keys)
{
    return config_settings_get(keys, entry->key) != NULL;
}

void config_comment_out(struct slice text, const struct config_settings *keys,
                        struct buf *out)
{
    copy_without(text, is_listed, keys, true, out);
}

void config_edit_members(struct slice text, const char *dynamic,
                         const struct server_line *own, bool all,
                         struct buf *out)
{
    copy_without(text, is_replaced, &(struct members_edit){own, all}, false,
                 out);
    if (all) {
        buf_append_text(out, "quorumListenOnAllIPs=true\n");
    }
    config_text_print("dynamicConfigFile", slice_from_text(dynamic), out);
}
