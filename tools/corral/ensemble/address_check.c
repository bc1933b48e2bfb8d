/* Probes the addresses in a membership change to detect a mistyped ID. */
#include "tools/corral/ensemble/address_check.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "io/blocking.h"
#include "io/resolver.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define PROBE_TIMEOUT_MS 2000

/* Returns true if any address of the host accepts a connection on the port. */
static bool accepts_connections(const char *host, uint16_t port)
{
    struct addrinfo *found;
    bool accepted = false;

    if (resolve(host, port, PROBE_TIMEOUT_MS, -1, &found) != 0) {
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL && !accepted;
         at = at->ai_next) {
        accepted =
            blocking_probe(at->ai_addr, at->ai_addrlen, PROBE_TIMEOUT_MS) == 0;
    }
    freeaddrinfo(found);
    return accepted;
}

/* Returns true if a peer port moves from an address that accepts connections to
 * an address that does not. */
static bool moves_to_dead_port(const char *old_host, uint16_t old_port,
                               const char *new_host, uint16_t new_port)
{
    return (old_port != new_port || strcmp(old_host, new_host) != 0) &&
           accepts_connections(old_host, old_port) &&
           !accepts_connections(new_host, new_port);
}

/* Returns true if the member is running, and would move to an address where no
 * server answers. */
static bool moves_to_dead_address(const struct member *before,
                                  const struct server_line *to)
{
    struct server_line from = {0};
    bool dead = server_line_parse(before->address, &from) == NULL &&
                (moves_to_dead_port(from.host, from.election_port, to->host,
                                    to->election_port) ||
                 moves_to_dead_port(from.host, from.quorum_port, to->host,
                                    to->quorum_port));

    server_line_deinit(&from);
    return dead;
}

/* Asks the server at the line's client port for its number, and returns 0 if
 * the number is unknown. A different client host is not queried, because a name
 * such as localhost could lead to an unrelated server. */
static uint64_t query_number(struct cli *cli, const struct server_line *line)
{
    uint64_t number;
    char *address;

    if (line->client_port == 0 ||
        (line->client_host != NULL &&
         strcmp(line->client_host, line->host) != 0 &&
         !text_has_word("0.0.0.0 ::", line->client_host))) {
        return 0;
    }
    address = text_printf(strchr(line->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
                          line->host, (unsigned)line->client_port);
    number = cli_query_server_number(cli, address);
    mem_free(address);
    return number;
}

/* Returns the member that has the line's election address, or NULL. */
static const struct member *find_by_address(const struct member_list *list,
                                            const struct server_line *line)
{
    const struct member *found = NULL;

    for (size_t i = 0; i < list->count && found == NULL; i++) {
        struct server_line other = {0};

        if (server_line_parse(list->items[i].address, &other) == NULL &&
            strcasecmp(other.host, line->host) == 0 &&
            other.election_port == line->election_port) {
            found = &list->items[i];
        }
        server_line_deinit(&other);
    }
    return found;
}

/* Returns the ID of the server that is running at the line's address, or 0 if
 * there is none or the ID is unknown. A server that reports no number is taken
 * to be the member that has this address. */
static uint64_t find_running_server(struct cli *cli,
                                    const struct member_list *list,
                                    const struct server_line *line)
{
    uint64_t number = query_number(cli, line);
    const struct member *owner = find_by_address(list, line);

    if (number != 0) {
        return server_id_from_number(number);
    }
    return owner != NULL && accepts_connections(line->host, line->election_port)
               ? owner->id
               : 0;
}

int cli_check_address(struct cli *cli, const char *what,
                      const struct member_list *list,
                      const struct member *member)
{
    const struct member *before = members_find(list, member->id);
    struct server_line to = {0};
    int status = CLI_OK;
    uint64_t running;

    if ((before != NULL && slice_equal(before->address, member->address)) ||
        server_line_parse(member->address, &to) != NULL) {
        server_line_deinit(&to);
        return CLI_OK;
    }
    running = find_running_server(cli, list, &to);
    if (running != 0 && running != member->id) {
        status = cli_error(
            cli, CLI_FAILED,
            "%s: server %" PRIu64 " is running at the address that you "
            "specified for server %" PRIu64 " (check the ID and the address; "
            "to use this address anyway, use --force)",
            what, server_number(running), server_number(member->id));
    } else if (before != NULL && before->weight > 0 &&
               moves_to_dead_address(before, &to)) {
        status = cli_error(
            cli, CLI_FAILED,
            "%s: server %" PRIu64
            " is a voter that is running at %.*s, and no server answers at the "
            "new address (check the ID; to change the address anyway, use "
            "--force)",
            what, server_number(member->id), (int)before->address.len,
            (const char *)before->address.ptr);
    }
    server_line_deinit(&to);
    return status;
}
