/* Probes the addresses in a membership change to detect a mistyped ID. */
#include "tools/corral/ensemble/address_check.h"

#include <inttypes.h>
#include <string.h>

#include "io/blocking.h"
#include "io/resolver.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "tools/corral/output.h"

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

int cli_check_address(struct cli *cli, const char *what,
                      const struct member_list *list,
                      const struct member *member)
{
    const struct member *before = members_find(list, member->id);
    struct server_line from = {0}, to = {0};
    int status = CLI_OK;

    if (before != NULL && before->weight > 0 &&
        server_line_parse(before->address, &from) == NULL &&
        server_line_parse(member->address, &to) == NULL &&
        (moves_to_dead_port(from.host, from.election_port, to.host,
                            to.election_port) ||
         moves_to_dead_port(from.host, from.quorum_port, to.host,
                            to.quorum_port))) {
        status = cli_error(
            cli, CLI_FAILED,
            "%s: server %" PRIu64
            " is a voter that is running at %.*s, and no server answers at the "
            "new address (to add a server, use an unused ID; to change the "
            "address anyway, use --force)",
            what, server_number(member->id), (int)before->address.len,
            (const char *)before->address.ptr);
    }
    server_line_deinit(&from);
    server_line_deinit(&to);
    return status;
}
