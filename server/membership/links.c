/* Applies membership changes to the links between servers and to
 * struct membership. */
#include "server/membership/membership.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/membership/members_trust.h"
#include "server/membership/membership_internal.h"
#include "server/peers/peers.h"

struct server_members {
    const struct replica *replica;
    const struct config *config;
    struct membership *membership;
    struct members_file *file;
    struct members_trust trust;
    bool trusted; /* the addresses in the last record may be used */
};

struct member_addresses {
    struct inspect_member members[INSPECT_MEMBERS_MAX];
    /* The address of each member. host is NULL if the address is unknown. */
    struct server_line lines[INSPECT_MEMBERS_MAX];
    size_t count;
    struct members record; /* the last membership record */
    /* the stored membership overrides the server lines in zoo.cfg */
    bool changed;
};

/* Parses the address that the last membership record contains for a member.
 * Returns false if that address does not apply. A static record only completes
 * zoo.cfg, and may contain the wildcard address under which a leader knew
 * itself. A server cannot listen on SERVER_LINE_UNKNOWN_HOST. */
static bool parse_recorded_address(const struct inspect_member *member,
                                   bool configured, bool is_self,
                                   struct server_line *line)
{
    return member->address.len > 0 && !(member->is_static && configured) &&
           server_line_parse(member->address, line) == NULL &&
           (member->is_static
                ? server_line_host_is_specific(line)
                : !is_self ||
                      strcmp(line->host, SERVER_LINE_UNKNOWN_HOST) != 0);
}

/* Determines each member's address from the stored membership or from the
 * configuration. */
static void resolve_server_lines(struct member_addresses *table,
                                 const struct membership *membership,
                                 bool trusted)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct inspect_member *member = &table->members[i];
        const struct server_line *known =
            membership_find(membership, member->id);

        if (trusted && parse_recorded_address(member, known != NULL,
                                              member->id == membership->my_id,
                                              &table->lines[i])) {
            table->changed |= !member->is_static;
        } else {
            server_line_deinit(&table->lines[i]);
            if (known != NULL) {
                table->lines[i] = server_line_copy(known);
            }
        }
        table->lines[i].id = member->id;
    }
}

/* Returns true if the server line matches a current member's id and address. */
static bool matches_current_member(const struct member_addresses *table,
                                   const struct server_line *line)
{
    struct buf ours = {0}, theirs = {0};
    bool same = false;

    for (size_t i = 0; i < table->count && !same; i++) {
        if (table->members[i].now && table->members[i].id == line->id) {
            server_line_print(line, "0.0.0.0:", &ours);
            server_line_print(&table->lines[i], "0.0.0.0:", &theirs);
            same = slice_equal(buf_bytes(&ours), buf_bytes(&theirs));
        }
    }
    buf_deinit(&ours);
    buf_deinit(&theirs);
    return same;
}

/* Warns about server lines in zoo.cfg that differ from the stored membership.
 * Such edits have no effect, because only a server without data uses those
 * lines. This server's own line is exempt, because other servers may need a
 * different address to reach it. */
static void warn_about_ignored_edits(const struct member_addresses *table,
                                     const struct membership *membership)
{
    struct buf names = {0};
    struct log_line line;

    for (size_t i = 0; i < membership->servers_count; i++) {
        const struct server_line *server = &membership->servers[i];

        if (server->id != membership->my_id &&
            !matches_current_member(table, server)) {
            buf_printf(&names, "%sserver.%" PRIu64, names.len > 0 ? ", " : "",
                       server_number(server->id));
        }
    }
    if (names.len > 0) {
        log_begin(&line, LOG_WARN, "members_not_in_force");
        log_text(&line, "lines", buf_text(&names));
        log_text(&line, "reason",
                 "these lines differ from the stored membership, which takes "
                 "precedence; use 'corral server' to change it");
        log_end(&line);
    }
    buf_deinit(&names);
}

static void warn_about_differing_voters(const struct replica *replica)
{
    struct buf voters = {0};
    struct log_line line;

    inspect_differing_voters(replica, &voters);
    if (voters.len > 0) {
        log_begin(&line, LOG_WARN, "voters_differ");
        log_text(&line, "voters", buf_text(&voters));
        log_text(
            &line, "reason",
            "the voters in zoo.cfg are ignored until the ensemble adopts them, "
            "which needs a quorum of the stored voters; see 'corral status'. "
            "If the other voters are permanently gone, or if this data is a "
            "copy, run 'corrald --new-ensemble' to continue alone");
        log_end(&line);
    }
    buf_deinit(&voters);
}

/* Replaces the server lines in membership with the current members, sorted by
 * id instead of by slot. This server keeps its own line after it is removed,
 * because the other servers must be able to reach it to add it again. */
static void update_membership(const struct member_addresses *table,
                              const struct replica *replica,
                              const struct config *config,
                              struct membership *membership)
{
    struct server_line *lines = MEM_ARRAY(struct server_line, table->count + 1);
    struct slice text;
    zxid_t zxid = membership->version;
    size_t count = 0;

    for (size_t i = 0; i < table->count; i++) {
        size_t at = count;

        if ((!table->members[i].now && table->members[i].id != config->my_id) ||
            table->lines[i].host == NULL) {
            continue;
        }
        for (; at > 0 && lines[at - 1].id > table->lines[i].id; at--) {
            lines[at] = lines[at - 1];
        }
        lines[at] = server_line_copy(&table->lines[i]);
        count++;
    }
    (void)inspect_last_members_change(replica, &zxid, &text);
    membership_set(membership, config, lines, count, &table->record.now, zxid);
}

static void update_peer_links(const struct member_addresses *table,
                              struct net_peer *peers, bool provisional)
{
    struct net_peer_member members[INSPECT_MEMBERS_MAX];

    for (size_t i = 0; i < table->count; i++) {
        const struct inspect_member *member = &table->members[i];

        members[i] = (struct net_peer_member){
            .id = member->id,
            .slot = member->index,
            .line = table->lines[i].host != NULL ? &table->lines[i] : NULL,
            .named = member->named && table->lines[i].host != NULL,
            .provisional = provisional,
        };
    }
    net_peer_set_members(peers, members, table->count);
}

/* Reads the replica's members and applies them to peers and the membership.
 * `begins` is true at startup. */
static void apply_membership(struct server_members *members,
                             struct net_peer *peers, bool begins)
{
    const struct replica *replica = members->replica;
    const struct config *config = members->config;
    struct arena *arena = arena_create(4096);
    struct member_addresses *table = MEM_NEW(struct member_addresses);

    table->count = inspect_members(replica, arena, table->members);
    (void)inspect_members_record(replica, arena, &table->record);
    members->trusted =
        members_trust_update(&members->trust, replica, config, peers);
    resolve_server_lines(table, members->membership, members->trusted);
    update_peer_links(table, peers, members->trust.is_new);
    if (table->changed && begins) {
        warn_about_ignored_edits(table, members->membership);
    }
    if (table->changed) {
        update_membership(table, replica, config, members->membership);
    }
    for (size_t i = 0; i < table->count; i++) {
        server_line_deinit(&table->lines[i]);
    }
    mem_free(table);
    arena_destroy(arena);
}

struct server_members *members_open(const struct replica *replica,
                                    const struct config *config,
                                    struct membership *membership,
                                    enum relocation relocation)
{
    struct server_members *members = MEM_NEW(struct server_members);

    members->replica = replica;
    members->config = config;
    members->membership = membership;
    members->file = members_file_open(membership->version);
    members_trust_init(&members->trust, replica, config, membership,
                       relocation);
    apply_membership(members, NULL, true);
    warn_about_differing_voters(replica);
    return members;
}

void members_close(struct server_members *members)
{
    if (members != NULL) {
        members_file_close(members->file);
        members_trust_deinit(&members->trust);
        mem_free(members);
    }
}

bool members_include_peers(const struct replica *replica)
{
    struct arena *arena = arena_create(4096);
    struct inspect_member *members =
        ARENA_NEW(arena, struct inspect_member, INSPECT_MEMBERS_MAX);
    size_t count = inspect_members(replica, arena, members);
    size_t listed = 0;

    for (size_t i = 0; i < count; i++) {
        listed += members[i].named;
    }
    arena_destroy(arena);
    return listed > 1;
}

void members_refresh(struct server_members *members, struct event_base *base,
                     struct loop *loop, struct net_peer **peers)
{
    if (members == NULL) {
        return;
    }
    apply_membership(members, *peers, false);
    if (*peers == NULL && membership_has_other_servers(members->membership) &&
        net_peer_open_at_runtime(base, members->config, loop, peers) == 0) {
        apply_membership(members, *peers, false);
    }
}

/* Returns true if the last record that the replica has applied contains
 * addresses that this server may use. The log may already contain later
 * records. */
static bool applied_record_is_trusted(const struct server_members *members)
{
    struct arena *arena = arena_create(4096);
    struct members record;
    zxid_t applied,
        last = inspect_members_record(members->replica, arena, &record);
    const struct member *own =
        members_find(&record.now, members->config->my_id);
    struct slice text;
    /* Keep the configured address until a command supplies a new address. */
    bool unknown =
        own != NULL &&
        slice_starts_with(own->address,
                          SLICE_LITERAL(SERVER_LINE_UNKNOWN_HOST ":"));

    arena_destroy(arena);
    return members->trusted && !unknown &&
           inspect_last_members_change(members->replica, &applied, &text) &&
           (applied == last || applied >= members->trust.from_zxid);
}

void members_save(struct server_members *members, bool caught_up)
{
    if (members == NULL) {
        return;
    }
    if (caught_up) {
        members_file_reconcile(members->file, members->replica);
    }
    if (applied_record_is_trusted(members)) {
        members_file_write(members->file, members->replica, members->config,
                           members->membership);
    }
}
