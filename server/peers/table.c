/* Maintains the table of servers that we have links to. It contains the members
 * that the replica lists, and non-members that have connected to us.
 * Non-members are admitted because they may know a newer configuration.
 *
 * A server keeps its index in this table (conn->member) for as long as it has a
 * connection. That index is independent of its slot, which is its index in the
 * replica's table. */
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "proto/address.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define NON_MEMBERS_MAX 16 /* maximum number of servers without a slot */

static size_t allocate_entry(struct net_peer *net, uint64_t id)
{
    size_t entry = 0;
    struct peer_member *member;

    while (entry < PEER_MEMBERS_MAX && net->members[entry].id != 0) {
        entry++;
    }
    if (entry == PEER_MEMBERS_MAX) {
        return SIZE_MAX;
    }
    member = &net->members[entry];
    *member = (struct peer_member){.id = id,
                                   .slot = PEER_NO_SLOT,
                                   .unlinked_since_ms = clock_monotonic_ms()};
    member->line = (struct server_line){.id = id, .host = mem_copy_text("")};
    peer_dial_init(&member->dial, net, PEER_LINK_ELECTION);
    if (entry >= net->members_count) {
        net->members_count = entry + 1;
    }
    return entry;
}

static void set_server_line(struct peer_member *member,
                            const struct server_line *line)
{
    bool moved = strcmp(member->line.host, line->host) != 0;

    server_line_deinit(&member->line);
    member->line = server_line_copy(line);
    if (moved) {
        peer_name_deinit(&member->name);
        peer_name_init(&member->name, line->host);
    }
}

static void update_own_address(struct net_peer *net)
{
    const struct server_line *line = &net->members[net->self].line;
    struct server_line ours = *line;

    net->members[net->self].client_port =
        net->config->client_port_given ? net->config->client_port : 0;
    net->members[net->self].tls_port = net->config->secure_port;
    ours.client_port = 0;
    buf_clear(&net->own_address);
    server_line_print(&ours, "", &net->own_address);
    if (net->own_address.len > HELLO_ADDRESS_MAX) {
        buf_clear(&net->own_address);
    }
}

size_t peer_table_find(const struct net_peer *net, uint64_t id)
{
    for (size_t i = 0; i < net->members_count && id != 0; i++) {
        if (net->members[i].id == id) {
            return i;
        }
    }
    return SIZE_MAX;
}

bool peer_uses_observer_master(const struct net_peer *net)
{
    return net->config->observer_port != 0 &&
           membership_is_observer(net->membership);
}

void peer_table_init(struct net_peer *net)
{
    const struct membership *membership = net->membership;

    net->members = MEM_ARRAY(struct peer_member, PEER_MEMBERS_MAX);
    for (size_t i = 0; i < membership->servers_count; i++) {
        size_t entry = allocate_entry(net, membership->servers[i].id);

        CHECK(entry == i);
        net->members[i].slot = i;
        net->members[i].named = true;
        set_server_line(&net->members[i], &membership->servers[i]);
    }
    net->self = peer_table_find(net, membership->my_id);
    /* This server was removed from the ensemble, but may be added again. */
    if (net->self == SIZE_MAX) {
        net->self = allocate_entry(net, membership->my_id);
        CHECK(net->self != SIZE_MAX);
        if (membership->former_own.host != NULL) {
            set_server_line(&net->members[net->self], &membership->former_own);
        }
    }
    update_own_address(net);
}

static void free_entry(struct peer_member *member)
{
    peer_dial_stop(&member->dial);
    peer_zookeeper_stop_poll(member);
    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        peer_link_free(member->links[link]);
        peer_link_free(member->duplicates[link]);
    }
    peer_name_deinit(&member->name);
    server_line_deinit(&member->line);
    server_line_deinit(&member->announced);
    server_line_deinit(&member->replaced);
    memset(member, 0, sizeof(*member));
}

void peer_table_deinit(struct net_peer *net)
{
    for (size_t i = 0; i < net->members_count; i++) {
        if (net->members[i].id != 0) {
            free_entry(&net->members[i]);
        }
    }
    mem_free(net->members);
    buf_deinit(&net->own_address);
    buf_deinit(&net->called);
}

/* ---- Membership changes ---- */

static bool list_has_member(struct list *conns, size_t member)
{
    LIST_EACH (conns, at, after) {
        if (LIST_ENTRY(at, struct peer_conn, in)->member == member) {
            return true;
        }
    }
    return false;
}

static bool has_connection(struct net_peer *net, size_t entry)
{
    const struct peer_member *member = &net->members[entry];

    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        if (member->links[link] != NULL || member->duplicates[link] != NULL) {
            return true;
        }
    }
    return list_has_member(&net->unidentified, entry) ||
           list_has_member(&net->unreported, entry) ||
           list_has_member(&net->closing, entry);
}

static bool is_unused_entry(struct net_peer *net, size_t entry)
{
    const struct peer_member *member = &net->members[entry];

    return entry != net->self && member->id != 0 && !member->named &&
           member->slot == PEER_NO_SLOT &&
           (net->leader_dial.member != entry || !net->leader_dial.active) &&
           !has_connection(net, entry);
}

static void free_unused_entries(struct net_peer *net)
{
    for (size_t i = 0; i < net->members_count; i++) {
        if (is_unused_entry(net, i)) {
            free_entry(&net->members[i]);
        }
    }
}

/* Allocates a table entry, freeing closing connections if the table is full.
 * This cannot fail, because the table is larger than the number of slots and
 * non-members together. */
static size_t force_allocate_entry(struct net_peer *net, uint64_t id)
{
    size_t entry = allocate_entry(net, id);

    if (entry == SIZE_MAX) {
        while (!list_empty(&net->closing)) {
            peer_link_free(LIST_ENTRY(net->closing.next, struct peer_conn, in));
        }
        free_unused_entries(net);
        entry = allocate_entry(net, id);
    }
    CHECK(entry != SIZE_MAX);
    return entry;
}

size_t peer_table_add_non_member(struct net_peer *net, uint64_t id)
{
    size_t non_members = 0;

    free_unused_entries(net);
    for (size_t i = 0; i < net->members_count; i++) {
        non_members +=
            net->members[i].id != 0 && net->members[i].slot == PEER_NO_SLOT ? 1
                                                                            : 0;
    }
    return non_members < NON_MEMBERS_MAX ? allocate_entry(net, id) : SIZE_MAX;
}

/* A non-member is admitted only if it may know a newer configuration, which
 * rules out servers without data. The exception is
 * ZooKeeper-style reconfiguration, in which a new server synchronizes before it
 * is added. */
bool peer_may_connect_as_non_member(const struct net_peer *net,
                                    const struct hello *ours,
                                    const struct hello *hello)
{
    return hello->has_cluster || (net->config->reconfig && ours->has_cluster);
}

static void update_member_address(struct net_peer *net, size_t entry,
                                  const struct server_line *line)
{
    struct peer_member *member = &net->members[entry];
    bool same = server_line_same_peer_address(&member->line, line);

    if (!server_line_equal(&member->line, line)) {
        set_server_line(member, line);
    }
    if (!same && entry == net->self) {
        update_own_address(net);
        peer_listeners_reset(net);
    } else if (!same) {
        /* The next attempt will use the new address. */
        peer_dial_stop(&member->dial);
    }
}

static void update_election_dials(struct net_peer *net)
{
    for (size_t i = 0; i < net->members_count; i++) {
        struct peer_member *member = &net->members[i];

        if (member->id == 0 || i == net->self) {
            continue;
        }
        if (!member->named) {
            peer_dial_stop(&member->dial);
        } else if (net->serving && peer_should_dial(net, i) &&
                   member->links[PEER_LINK_ELECTION] == NULL &&
                   peer_dial_is_idle(&member->dial)) {
            peer_dial_start(&member->dial, i);
        }
    }
}

/* Replaces a loopback host in a server's advertised line with the address that
 * it connected from. */
static void replace_loopback_host(struct server_line *line,
                                  const struct sockaddr_storage *from)
{
    char host[NI_MAXHOST];

    if (address_host_is_local(line->host) &&
        getnameinfo((const struct sockaddr *)from, sizeof(*from), host,
                    sizeof(host), NULL, 0, NI_NUMERICHOST) == 0 &&
        !address_host_is_local(host)) {
        mem_free(line->host);
        line->host = mem_copy_text(host);
    }
}

void peer_table_learn_address(struct net_peer *net, size_t member,
                              struct slice address,
                              const struct sockaddr_storage *from)
{
    struct server_line line = {.id = net->members[member].id};

    if (!net->members[member].named && address.len > 0 &&
        server_line_parse(address, &line) == NULL) {
        replace_loopback_host(&line, from);
        update_member_address(net, member, &line);
    }
    server_line_deinit(&line);
}

void peer_table_save_announced(struct peer_member *member, struct slice address,
                               const struct sockaddr_storage *from)
{
    server_line_deinit(&member->announced);
    member->announced.id = member->id;
    if (address.len > 0 &&
        server_line_parse(address, &member->announced) == NULL) {
        replace_loopback_host(&member->announced, from);
    } else {
        server_line_deinit(&member->announced);
    }
}

const struct server_line *net_peer_announced(const struct net_peer *net,
                                             uint64_t id)
{
    size_t entry = net != NULL ? peer_table_find(net, id) : SIZE_MAX;

    return entry != SIZE_MAX && net->members[entry].announced.host != NULL
               ? &net->members[entry].announced
               : NULL;
}

struct slice net_peer_called_host(const struct net_peer *net)
{
    return net != NULL ? buf_bytes(&net->called) : SLICE_LITERAL("");
}

/* Alternates the addresses, because only the listed address works with NAT. */
void peer_table_try_other_address(struct net_peer *net, size_t entry)
{
    struct peer_member *member = &net->members[entry];
    const struct server_line *configured = server_lines_find(
        net->config->configured, net->config->configured_count, member->id);

    if (member->replaced.host != NULL) {
        update_member_address(net, entry, &member->replaced);
        server_line_deinit(&member->replaced);
    } else if (addresses_may_use_announced(net_peer_announced(net, member->id),
                                           configured, member->provisional)) {
        member->replaced = server_line_copy(&member->line);
        update_member_address(net, entry, &member->announced);
    }
    update_election_dials(net);
}

void net_peer_set_members(struct net_peer *net,
                          const struct net_peer_member *members, size_t count)
{
    if (net == NULL) {
        return;
    }
    net->changes = true;
    for (size_t i = 0; i < net->members_count; i++) {
        net->members[i].slot = PEER_NO_SLOT;
        net->members[i].named = i == net->self;
    }
    for (size_t i = 0; i < count; i++) {
        size_t entry = peer_table_find(net, members[i].id);

        if (entry == SIZE_MAX) {
            entry = force_allocate_entry(net, members[i].id);
        }
        net->members[entry].slot = members[i].slot;
        net->members[entry].named |= members[i].named;
        net->members[entry].provisional = members[i].provisional;
        if (members[i].line != NULL) {
            server_line_deinit(&net->members[entry].replaced);
            update_member_address(net, entry, members[i].line);
        }
    }
    update_election_dials(net);
}

/* ---- Choosing which end connects ---- */

bool peer_should_dial(const struct net_peer *net, size_t member)
{
    return net->members[member].named &&
           net->members[member].id < net->members[net->self].id;
}

/* Returns true if the server with the lower ID may have to open the link. */
static bool both_ends_dial(const struct net_peer *net)
{
    return net->changes || net->replaces_zookeeper;
}

bool peer_own_dial_preferred(const struct net_peer *net, size_t member)
{
    const struct peer_dial *dial = &net->members[member].dial;

    /* If both ends accepted while their handshakes cross on a slow network,
     * each would cancel the connection that the other has accepted. */
    return peer_should_dial(net, member) &&
           (!both_ends_dial(net) || dial->failed == 0 ||
            (dial->conn != NULL && peer_handshake_is_on_time(dial->conn)));
}

/* Connects to members that should have connected to us but have not. They may
 * not know yet that we are a member, or may not know our address. */
void peer_dial_unlinked_members(struct net_peer *net, int64_t now_ms)
{
    for (size_t i = 0; i < net->members_count && both_ends_dial(net); i++) {
        struct peer_member *member = &net->members[i];

        if (member->id == 0 || i == net->self) {
            continue;
        }
        if (member->links[PEER_LINK_ELECTION] != NULL) {
            member->unlinked_since_ms = now_ms;
        } else if (member->named && !peer_should_dial(net, i) &&
                   now_ms - member->unlinked_since_ms >= PEER_REVERSE_DIAL_MS &&
                   peer_dial_is_idle(&member->dial)) {
            peer_dial_start(&member->dial, i);
        }
    }
}
