/* Rewrites zoo.cfg after a membership change, as ZooKeeper's reconfig does.
 * Unlike ZooKeeper, it preserves all other lines, including comments. */
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

static bool has_key(struct slice line, const char *key)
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
static bool is_other_port(struct slice line, uint16_t port)
{
    char text[8];
    int len = snprintf(text, sizeof(text), "%u", port);

    while (line.len > 0 && line.ptr[line.len - 1] <= ' ') {
        line.len--;
    }
    return port != 0 && has_key(line, "clientPort") &&
           (line.len < (size_t)len + 1 ||
            memcmp(line.ptr + line.len - len, text, (size_t)len) != 0 ||
            strchr("=: \t", line.ptr[line.len - (size_t)len - 1]) == NULL);
}

static bool is_dropped(struct slice line, const struct server_line *own,
                       bool all)
{
    static const char *const keys[] = {"server.", "group.", "weight.",
                                       "dynamicConfigFile", "peerType"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (has_key(line, keys[i])) {
            return true;
        }
    }
    if (all && has_key(line, "quorumListenOnAllIPs")) {
        return true;
    }
    if (own->client_host != NULL && !config_is_any(own->client_host) &&
        has_key(line, "clientPortAddress")) {
        /* clientPortAddress could conflict with the server line. */
        return true;
    }
    return is_other_port(line, own->client_port);
}

void config_edit_members(struct slice text, const char *dynamic,
                         const struct server_line *own, bool all,
                         struct buf *out)
{
    struct slice whole = text, line;
    bool goes_on = false, dropped = false;

    while (text_take_line(&text, &line)) {
        bool remark = !goes_on && config_line_is_comment(line);

        if (!goes_on) {
            dropped = !remark && is_dropped(line, own, all);
        }
        goes_on = !remark && config_line_continues(line);
        if (!dropped) {
            buf_append(out, slice_make(whole.ptr, whole.len - text.len));
        }
        whole = text;
    }
    if (out->len > 0 && out->data[out->len - 1] != '\n') {
        buf_append_text(out, "\n");
    }
    if (goes_on && !dropped) {
        buf_append_text(out, "\n"); /* terminate the last line's continuation */
    }
    if (all) {
        buf_append_text(out, "quorumListenOnAllIPs=true\n");
    }
    config_text_print("dynamicConfigFile", slice_from_text(dynamic), out);
}
