/* Formats the non-members that leaders and observer masters report. */
#include "admin/non_members.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct non_member {
    int64_t number;
    struct slice host;
};

/* Parses the next entry of a non_member_list, and advances *list. Returns false
 * at the end of the list. */
static bool parse_next(const char **list, struct non_member *found)
{
    char *rest;

    found->number = strtoll(*list, &rest, 10);
    if (rest == *list || *rest++ != ' ') {
        return false;
    }
    found->host = slice_make(rest, strcspn(rest, ","));
    rest += found->host.len;
    *list = rest + strspn(rest, ", ");
    return true;
}

void non_members_describe(const struct servers *servers, struct buf *text)
{
    size_t start = text->len;

    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *state = &servers->items[i].state;
        const char *list = state->report.non_member_list;
        struct non_member found;

        if (state->report.non_members > 0 && list[0] == '\0') {
            buf_printf(text,
                       "%s is connected to %" PRId64
                       " non-member%s. For details, run 'sudo corral status' "
                       "on that server's machine.\n",
                       servers->items[i].address, state->report.non_members,
                       state->report.non_members == 1 ? "" : "s");
        }
        while (parse_next(&list, &found)) {
            buf_printf(text,
                       "Server %" PRId64
                       " at %.*s is not a member, but is connected to %s.\n",
                       found.number, (int)found.host.len,
                       (const char *)found.host.ptr, servers->items[i].address);
        }
    }
    if (text->len > start) {
        buf_append_text(text, NON_MEMBERS_ADVICE);
    }
}

void non_members_write_json(const struct servers *servers, struct json *json)
{
    struct buf text = {0};

    non_members_describe(servers, &text);
    if (text.len == 0) {
        json_null(json, "non_members");
        return;
    }
    json_open(json, "non_members", '{');
    json_open(json, "servers", '[');
    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *state = &servers->items[i].state;
        const char *list = state->report.non_member_list;
        struct non_member found;

        while (parse_next(&list, &found)) {
            json_open(json, NULL, '{');
            json_int(json, "number", found.number);
            json_slice(json, "host", found.host);
            json_text(json, "source", servers->items[i].address);
            json_close(json, '}');
        }
    }
    json_close(json, ']');
    json_text(json, "message", buf_text(&text));
    json_close(json, '}');
    buf_deinit(&text);
}
