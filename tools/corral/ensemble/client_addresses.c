/* Adapts the lines of a membership change, as client_addresses.h describes. */
#include "tools/corral/ensemble/client_addresses.h"

#include <inttypes.h>

#include "base/parse.h"
#include "base/text_file.h"
#include "client-lib/report.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "tools/corral/output.h"

/* Returns the connected server's settings as KEY=VALUE lines, or an empty slice
 * if they are unavailable. The text is in arena. */
static struct slice read_settings(struct cli *cli, struct arena *arena)
{
    struct corral_result *result = NULL;
    struct slice text = {0};
    int status;
    struct corral *client = cli_get_root_client(cli, &status);

    if (client != NULL && client_report_wait(client, ZK_OP_LOAD, "settings",
                                             NULL, &result) == CORRAL_OK) {
        text = arena_copy(arena, slice_make(result->data, result->data_len));
    }
    corral_result_free(result);
    return text;
}

/* Returns the server.N line of a standalone server, which /zookeeper/config
 * does not show. The list is empty if the line is missing or unavailable. */
static struct member_list read_standalone_line(struct cli *cli,
                                               struct arena *arena)
{
    struct member *member = ARENA_NEW(arena, struct member, 1);
    struct slice rest = read_settings(cli, arena), line;
    bool found = false;

    while (!found && text_next_line(&rest, &line)) {
        found = members_text_parse_server(line, arena, member) == NULL;
    }
    return (struct member_list){member, found ? 1 : 0};
}

/* Refuses to publish client ports if the connected server accepts only TLS,
 * because a published port accepts plaintext unless tlsDir is set. */
static int check_no_plaintext_port_opens(struct cli *cli, const char *what,
                                         struct arena *arena)
{
    struct slice rest = read_settings(cli, arena), line;
    bool has_secure_port = false;

    while (text_next_line(&rest, &line)) {
        struct slice key = parse_until(line, '=');

        if (slice_equal_text(key, "clientPort") ||
            slice_equal_text(key, "tlsDir")) {
            return CLI_OK;
        }
        has_secure_port |= slice_equal_text(key, "secureClientPort");
    }
    return !has_secure_port
               ? CLI_OK
               : cli_error(
                     cli, CLI_FAILED,
                     "%s: cannot publish client ports, because ';PORT' would "
                     "open a plaintext port on servers that accept only TLS "
                     "(omit ';PORT', or first set clientPort in zoo.cfg)",
                     what);
}

/* Refuses to remove a specific client host, because the server could then
 * listen on all of its addresses. */
static int remove_client_address(struct cli *cli, const char *what,
                                 struct member *member)
{
    struct server_line line = {0};
    int status = CLI_OK;

    (void)server_line_parse(member->address, &line); /* It has been parsed. */
    if (line.client_host != NULL &&
        !text_has_word("0.0.0.0 ::", line.client_host)) {
        status = cli_error(
            cli, CLI_FAILED,
            "%s: cannot publish a client address for server %" PRIu64
            ", because other servers have none and Curator would stop using "
            "them. Set clientPort and clientPortAddress in its zoo.cfg "
            "instead, or list all servers with their client addresses in one "
            "'corral server add' command",
            what, server_number(member->id));
    } else if (line.client_port != 0) {
        cli_notice(cli,
                   "omitting the client port of server %" PRIu64
                   " from the membership, because other servers have none and "
                   "Curator would stop using them. If the server has a "
                   "secureClientPort, make sure that its zoo.cfg also contains "
                   "clientPort=%u",
                   server_number(member->id), line.client_port);
        member->address = parse_until(member->address, ';');
    }
    server_line_deinit(&line);
    return status;
}

static int require_client_address(const struct cli *cli, const char *what,
                                  const struct member *member)
{
    if (members_count_client_addresses(&(struct member_list){member, 1}) > 0) {
        return CLI_OK;
    }
    return cli_error(
        cli, CLI_FAILED,
        "%s: server %" PRIu64
        " needs a client port, because the other servers have one and Curator "
        "would use only those servers. Append ';PORT', or list all servers "
        "without client ports in one 'corral server add' command",
        what, server_number(member->id));
}

int cli_match_client_addresses(struct cli *cli, const char *what,
                               const struct member_list *list,
                               struct member *given, size_t count,
                               struct arena *arena)
{
    struct member_list others =
        list->count > 0 ? *list : read_standalone_line(cli, arena);
    int status = CLI_OK;
    size_t published;

    for (size_t i = 0; i < count; i++) {
        others = members_copy_without(&others, given[i].id, arena);
    }
    if (others.count == 0 && members_count_client_addresses(&(
                                 struct member_list){given, count}) == count) {
        return check_no_plaintext_port_opens(cli, what, arena);
    }
    /* If the other members disagree, accept any line, so that the operator can
     * correct one member at a time. */
    published = members_count_client_addresses(&others);
    for (size_t i = 0; i < count && status == CLI_OK; i++) {
        if (published == 0) {
            status = remove_client_address(cli, what, &given[i]);
        } else if (published == others.count) {
            status = require_client_address(cli, what, &given[i]);
        }
    }
    return status;
}

bool cli_needs_single_change(const struct member_list *list,
                             const struct member *given, size_t count)
{
    bool before = members_count_client_addresses(list) > 0;
    bool after =
        members_count_client_addresses(&(struct member_list){given, count}) > 0;

    return count > 1 && (list->count == 0 || before != after);
}
