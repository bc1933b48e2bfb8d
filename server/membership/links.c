/* Applies membership changes to the links between servers and to
 * struct membership. */
#include "server/membership/membership.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/membership/addresses.h"
#include "server/membership/membership_internal.h"
#include "server/peers/peers.h"

struct server_members {
    const struct replica *replica;
    const struct config *config;
    struct membership *membership;
    struct members_file *file;
    struct address_trust trust;
    bool trusted; /* the addresses in the last record may be used */
};

/* ---- warnings ---- */

/* Appends the command that stores this server's configured address without
 * changing its role. */
static void format_add_command(const struct membership *membership,
                               const struct member *recorded, struct buf *out)
{
    struct server_line line = *membership_own_line(membership);

    line.observer = recorded != NULL ? recorded->weight == 0 : line.observer;
    buf_printf(out, "corral server add '%" PRIu64 "=", server_number(line.id));
    server_line_print(&line, "", out);
    buf_append_text(out, "'");
    if (!server_line_host_is_specific(&line)) {
        buf_printf(out, " (replace %s with this server's host name)",
                   line.host);
    }
}

static void log_relocation(const struct membership *membership,
                           const struct members *record,
                           enum relocation relocation)
{
    struct buf reason = {0};

    if (relocation == RELOCATION_UNCONFIRMED) {
        log_single_field(
            LOG_WARN, "data_relocated", "reason",
            "the data may be a copy, so this server contacts no other server "
            "until a member connects to the stored address; to avoid the wait, "
            "add this server's server.N line to zoo.cfg");
        return;
    }
    buf_append_text(&reason, "the data was copied or moved from another "
                             "address, so this server contacts only the "
                             "servers in its configuration");
    if (relocation == RELOCATION_ENSEMBLE) {
        buf_append_text(&reason,
                        "; list and start a quorum of the voters with their "
                        "data, or stop this server and run 'corrald "
                        "--new-ensemble' to continue with only this copy");
    } else {
        buf_append_text(&reason, "; if this server has moved, run this command "
                                 "on another server: ");
        format_add_command(
            membership, members_find(&record->now, membership->my_id), &reason);
    }
    log_single_field(LOG_WARN, "data_relocated", "reason", buf_text(&reason));
    buf_deinit(&reason);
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

/* ---- applying the membership ---- */

/* Replaces the server lines in membership with the current members, sorted by
 * id instead of by slot. This server keeps its own line after it is removed,
 * because the other servers must be able to reach it to add it again. */
static void update_membership(const struct member_addresses *table,
                              const struct members *record,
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
    membership_set(membership, config, lines, count, &record->now, zxid);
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

static struct address_evidence
collect_evidence(const struct server_members *members,
                 const struct net_peer *peers, struct arena *arena)
{
    const struct config *config = members->config;
    struct address_evidence evidence = {
        .configured = members_from_lines(config->configured,
                                         config->configured_count, arena),
        .called_host = net_peer_called_host(peers)};
    struct inspect_server server;

    evidence.zxid =
        inspect_members_record(members->replica, arena, &evidence.record);
    for (size_t i = 0; i < evidence.record.now.count; i++) {
        evidence.announced[i] =
            net_peer_announced(peers, evidence.record.now.items[i].id);
    }
    inspect_server(members->replica, &server);
    evidence.caught_up = server.serving && !server.read_only;
    return evidence;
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
    const struct address_evidence evidence =
        collect_evidence(members, peers, arena);

    table->count = inspect_members(replica, arena, table->members);
    members->trusted = addresses_trust_update(&members->trust, &evidence);
    addresses_choose(table, members->membership, members->trusted);
    update_peer_links(table, peers, members->trust.is_new);
    if (table->changed && begins) {
        warn_about_ignored_edits(table, members->membership);
    }
    if (table->changed) {
        update_membership(table, &evidence.record, replica, config,
                          members->membership);
    }
    addresses_deinit(table);
    mem_free(table);
    arena_destroy(arena);
}

/* Adds the configured addresses to the file of known addresses, because zoo.cfg
 * may have been edited or may predate that file. */
static void remember_addresses(const struct config *config,
                               const struct members *record, zxid_t zxid)
{
    struct buf configured = {0}, members = {0};

    membership_format_configured(config, &configured);
    members_text_print(&record->now, zxid, &members);
    known_addresses_add(config->data_dir, config->my_id, buf_bytes(&configured),
                        buf_bytes(&members));
    buf_deinit(&configured);
    buf_deinit(&members);
}

/* Initializes the trust, and warns about relocated data. */
static void examine_last_record(struct server_members *members,
                                enum relocation relocation)
{
    const struct config *config = members->config;
    struct arena *arena = arena_create(4096);
    struct members record;
    zxid_t zxid = inspect_members_record(members->replica, arena, &record);
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];

    addresses_trust_init(&members->trust, config->my_id, &record, zxid,
                         relocation,
                         inspect_cluster_id(members->replica, cluster_id));
    if (relocation != RELOCATION_NONE) {
        /* With a static membership, editing one address is routine. */
        if (!record.is_static || relocation == RELOCATION_ENSEMBLE) {
            log_relocation(members->membership, &record, relocation);
        }
    } else if (zxid != 0 && !record.is_static) {
        /* A move is incomplete while its JOINT record can still be truncated,
         * or while the members file has the former addresses. */
        if (!members_are_joint(&record) && !config->members_file_ignored) {
            remember_addresses(config, &record, zxid);
        }
    }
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
    examine_last_record(members, relocation);
    apply_membership(members, NULL, true);
    warn_about_differing_voters(replica);
    return members;
}

void members_close(struct server_members *members)
{
    if (members != NULL) {
        members_file_close(members->file);
        addresses_trust_deinit(&members->trust);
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
    struct slice text;
    bool trusted =
        members->trusted &&
        inspect_last_members_change(members->replica, &applied, &text) &&
        addresses_may_save(&members->trust, &record, last, applied);

    arena_destroy(arena);
    return trusted;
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
