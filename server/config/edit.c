/* Rewrites zoo.cfg after a membership change, as ZooKeeper's reconfig does.
 * Unlike ZooKeeper, it preserves all other lines, including comments. */
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

static bool line_sets_key(struct slice line, const char *key)
{
    static const char zookeeper[] = "zookeeper.";
    size_t len = strlen(key);

    while (line.len > 0 && (*line.ptr == ' ' || *line.ptr == '\t')) {
        line = slice_after(line, 1);
    }
    if (line.len > sizeof(zookeeper) &&
        memcmp(line.ptr, zookeeper, sizeof(zookeeper) - 1) == 0) {
        line = slice_after(line, sizeof(zookeeper) - 1);
    }
    return line.len > len && memcmp(line.ptr, key, len) == 0 &&
           (key[len - 1] == '.' || strchr("=: \t", line.ptr[len]) != NULL);
}

/* Returns true if the line sets clientPort to a port other than the one in this
 * server's line. The server line takes precedence, and a conflicting value
 * would be an error. */
static bool is_conflicting_client_port(struct slice line, uint16_t port)
{
    char text[8];
    int len = snprintf(text, sizeof(text), "%u", port);

    while (line.len > 0 && line.ptr[line.len - 1] <= ' ') {
        line.len--;
    }
    return port != 0 && line_sets_key(line, "clientPort") &&
           (line.len < (size_t)len + 1 ||
            memcmp(line.ptr + line.len - len, text, (size_t)len) != 0 ||
            strchr("=: \t", line.ptr[line.len - (size_t)len - 1]) == NULL);
}

static bool should_drop_line(struct slice line, const struct server_line *own,
                             bool all)
{
    static const char *const keys[] = {"server.", "group.", "weight.",
                                       "dynamicConfigFile", "peerType"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (line_sets_key(line, keys[i])) {
            return true;
        }
    }
    if (all && line_sets_key(line, "quorumListenOnAllIPs")) {
        return true;
    }
    if (own->client_host != NULL &&
        !config_is_wildcard_address(own->client_host) &&
        line_sets_key(line, "clientPortAddress")) {
        /* Drop clientPortAddress, because it could conflict with the client
         * address in the server line. */
        return true;
    }
    return is_conflicting_client_port(line, own->client_port);
}

void config_edit_members(struct slice text, const char *dynamic,
                         const struct server_line *own, bool all,
                         struct buf *out)
{
    struct slice whole = text, line;
    bool continues = false, dropped = false;

    while (text_next_line(&text, &line)) {
        bool is_comment = !continues && config_line_is_comment(line);

        if (!continues) {
            dropped = !is_comment && should_drop_line(line, own, all);
        }
        continues = !is_comment && config_line_continues(line);
        if (!dropped) {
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
    if (all) {
        buf_append_text(out, "quorumListenOnAllIPs=true\n");
    }
    config_text_print("dynamicConfigFile", slice_from_text(dynamic), out);
}
