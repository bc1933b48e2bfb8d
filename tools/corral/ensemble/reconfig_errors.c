/* Finds the mistakes in a reconfig request, which the servers reject without an
 * explanation. */
#include "tools/corral/ensemble/reconfig_errors.h"

#include <inttypes.h>
#include <string.h>

#include "base/parse.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "tools/corral/output.h"

/* Returns the trimmed text before the next comma or newline, and advances *rest
 * past it. */
static struct slice next_list_item(const char **rest)
{
    size_t len = strcspn(*rest, ",\n");
    struct slice part = slice_make(*rest, len);

    *rest += len + ((*rest)[len] != '\0' ? 1 : 0);
    return slice_trim(part);
}

static bool is_server_number(struct slice text)
{
    return text.len == 0 ||
           parse_uint(text, 10, SERVER_NUMBER_MAX, &(uint64_t){0});
}

static void append_parse_error(struct slice part, const char *wrong,
                               struct buf *why)
{
    buf_printf(why, "%.*s: %s", (int)part.len, (const char *)part.ptr, wrong);
}

/* Appends to why the error for the first server in the list that cannot be
 * parsed. If joins is true, each server must also have a client port. */
static void explain_invalid_servers(const char *servers, bool joins,
                                    struct arena *arena, struct buf *why)
{
    while (servers != NULL && *servers != '\0' && why->len == 0) {
        struct slice part = next_list_item(&servers);
        struct member member;
        const char *wrong = NULL;

        if (part.len > 0 &&
            (joins || slice_starts_with(part, SLICE_LITERAL("server.")))) {
            wrong = members_text_parse_server(part, arena, &member);
            if (wrong == NULL) {
                wrong = members_check_client_host(&member);
            }
            if (wrong == NULL && joins &&
                memchr(part.ptr, ';', part.len) == NULL) {
                wrong = "missing client port (append ;2181, for example)";
            }
        }
        if (wrong != NULL) {
            append_parse_error(part, wrong, why);
        }
    }
}

static void explain_invalid_member_list(const char *members,
                                        struct arena *arena, struct buf *why)
{
    struct member_list list;
    const char *wrong =
        members_text_parse(slice_from_text(members), arena, &list);

    if (wrong != NULL) {
        buf_append_text(why, wrong);
    }
    if (wrong == NULL ? list.count > MEMBERS_RECORD_MAX
                      : strcmp(wrong, "too many servers") == 0) {
        buf_printf(why, "%san ensemble can have at most %d servers",
                   wrong == NULL ? "" : ": ", MEMBERS_RECORD_MAX);
    }
}

/* Returns true if a server number appears twice in joining. Servers use only
 * the last entry for each number, so copying a line and forgetting to change
 * its number would silently drop a server. */
bool cli_reconfig_has_duplicate_id(const char *joining)
{
    bool seen[SERVER_NUMBER_MAX + 1] = {false};

    while (joining != NULL && *joining != '\0') {
        struct slice part = next_list_item(&joining);
        uint64_t id;

        if (!members_text_consume_number(&part, SERVER_NUMBER_MAX, &id) ||
            part.len == 0) {
            /* Skip a malformed entry, which the servers will reject. */
            continue;
        }
        if (seen[id]) {
            return true;
        }
        seen[id] = true;
    }
    return false;
}

void cli_reconfig_explain(const struct corral_reconfig *change, int code,
                          struct buf *why)
{
    const char *leaving = change->leaving;
    struct arena *arena;

    if (code != CORRAL_BAD_ARGUMENTS && code != CORRAL_MARSHALLING_ERROR) {
        return;
    }
    arena = arena_create(4096);
    while (leaving != NULL && *leaving != '\0' && why->len == 0) {
        struct slice part = next_list_item(&leaving);

        if (!is_server_number(part)) {
            append_parse_error(
                part, "invalid server ID: expected a number from 0 to 255",
                why);
        }
    }
    explain_invalid_servers(change->joining, true, arena, why);
    explain_invalid_servers(change->members, false, arena, why);
    if (why->len == 0 && change->members != NULL) {
        explain_invalid_member_list(change->members, arena, why);
    }
    if (why->len == 0 && code == CORRAL_BAD_ARGUMENTS) {
        buf_printf(why,
                   "the servers rejected the new membership. Possible causes: "
                   "the leader's zoo.cfg has a malformed client address, "
                   "two servers have the same address, fewer than two voters "
                   "remain while standaloneEnabled is true, the old and new "
                   "lists together exceed %d servers, or the ensemble uses "
                   "groups, which require a complete list (--members)",
                   MEMBERS_RECORD_MAX);
    }
    arena_destroy(arena);
}

int cli_report_unsafe_growth(const struct cli *cli, const char *what,
                             const struct member_list *list)
{
    struct member voter = {.id = server_id_from_number(1),
                           .address = SLICE_LITERAL("HOST:2888:3888")};

    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].weight > 0) {
            voter = list->items[i];
        }
    }
    return cli_error(
        cli, CLI_FAILED,
        "%s: the only voter cannot rewrite its zoo.cfg, so it would start a "
        "second ensemble if it lost its data. Add the lines 'server.%" PRIu64
        "=%.*s' and 'joinEnsemble=true' to that file, restart the server, and "
        "run this command again",
        what, server_number(voter.id), (int)voter.address.len,
        (const char *)voter.address.ptr);
}
