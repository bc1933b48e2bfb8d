/* Applies membership changes to the links between servers and to the in-memory
 * configuration. */
#include "server/members.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/peers/peers.h"

struct member_addresses {
    struct inspect_member members[INSPECT_MEMBERS_MAX];
    /* The address of each member. host is NULL if the address is unknown. */
    struct server_line lines[INSPECT_MEMBERS_MAX];
    size_t count;
    /* the stored membership overrides the server lines in zoo.cfg */
    bool changed;
};

/* Parses the address that the last membership record contains for a member.
 * Returns false if that address does not apply. A static record only completes
 * zoo.cfg, and may contain the wildcard address under which a leader knew
 * itself. */
static bool parse_recorded_address(const struct inspect_member *member,
                                   bool configured, struct server_line *line)
{
    return member->address.len > 0 && !(member->is_static && configured) &&
           server_line_parse(member->address, line) == NULL &&
           !(member->is_static && config_is_wildcard_address(line->host));
}

/* Determines each member's address from the stored membership or from the
 * configuration. */
static void resolve_server_lines(struct member_addresses *table,
                                 const struct config *config)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct inspect_member *member = &table->members[i];
        const struct server_line *known =
            config_server_find(config, member->id);

        if (parse_recorded_address(member, known != NULL, &table->lines[i])) {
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
                                     const struct config *config)
{
    struct buf names = {0};
    struct log_line line;

    for (size_t i = 0; i < config->servers_count; i++) {
        const struct server_line *server = &config->servers[i];

        if (server->id != config->my_id &&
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
        log_text(&line, "reason",
                 "zoo.cfg lists other voters than the ensemble has; an edit "
                 "takes effect once quorums of the old and the new voters have "
                 "been restarted with the same server.N lines");
        log_end(&line);
    }
    buf_deinit(&voters);
}

/* Replaces the server lines in config with the current members, sorted by id
 * instead of by slot. This server keeps its own line after it is removed,
 * because the other servers must be able to reach it to add it again. */
static void update_config_members(const struct member_addresses *table,
                                  const struct replica *replica,
                                  struct config *config)
{
    struct server_line *lines = MEM_ARRAY(struct server_line, table->count + 1);
    struct slice text;
    zxid_t zxid = config->members_zxid;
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
    config_members_set(config, lines, count, zxid);
}

static void update_peer_links(const struct member_addresses *table,
                              struct net_peer *peers)
{
    struct net_peer_member members[INSPECT_MEMBERS_MAX];

    for (size_t i = 0; i < table->count; i++) {
        const struct inspect_member *member = &table->members[i];

        members[i] = (struct net_peer_member){
            .id = member->id,
            .slot = member->index,
            .line = table->lines[i].host != NULL ? &table->lines[i] : NULL,
            .named = member->named && table->lines[i].host != NULL,
        };
    }
    net_peer_set_members(peers, members, table->count);
}

/* Reads the replica's members and applies them to peers and config. `begins` is
 * true at startup, when config still holds the contents of its files. */
static void apply_membership(const struct replica *replica,
                             struct config *config, struct net_peer *peers,
                             bool begins)
{
    struct arena *arena = arena_create(4096);
    struct member_addresses *table = MEM_NEW(struct member_addresses);

    table->count = inspect_members(replica, arena, table->members);
    resolve_server_lines(table, config);
    update_peer_links(table, peers);
    if (table->changed && begins) {
        warn_about_ignored_edits(table, config);
    }
    if (table->changed) {
        update_config_members(table, replica, config);
    }
    for (size_t i = 0; i < table->count; i++) {
        server_line_deinit(&table->lines[i]);
    }
    mem_free(table);
    arena_destroy(arena);
}

struct members_file *members_open(const struct replica *replica,
                                  struct config *config)
{
    struct members_file *file = members_file_open(config);

    apply_membership(replica, config, NULL, true);
    warn_about_differing_voters(replica);
    return file;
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

void members_refresh(const struct replica *replica, struct config *config,
                     struct event_base *base, struct loop *loop,
                     struct net_peer **peers)
{
    if (config->follows_sources) {
        return;
    }
    apply_membership(replica, config, *peers, false);
    if (*peers == NULL && config_has_other_servers(config) &&
        net_peer_open_at_runtime(base, config, loop, peers) == 0) {
        apply_membership(replica, config, *peers, false);
    }
}
