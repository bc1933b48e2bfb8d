/* Tracks which membership records contain addresses that are safe to use. */
#include "server/membership/members_trust.h"

#include <inttypes.h>

#include "base/log.h"
#include "proto/members_location.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/membership/membership_internal.h"
#include "server/peers/peers.h"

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

/* Parses this server's recorded address. The caller must release the result,
 * whose host is NULL if there is no such address. */
static struct server_line parse_own_address(const struct config *config,
                                            const struct members *record)
{
    const struct member *own = members_find(&record->now, config->my_id);
    struct server_line line = {0};

    if (own != NULL && server_line_parse(own->address, &line) != NULL) {
        server_line_deinit(&line);
        return (struct server_line){0};
    }
    return line;
}

void members_trust_init(struct members_trust *trust,
                        const struct replica *replica,
                        const struct config *config,
                        const struct membership *membership,
                        enum relocation relocation)
{
    struct arena *arena = arena_create(4096);
    struct members record;
    zxid_t zxid = inspect_members_record(replica, arena, &record);
    uint8_t cluster_id[PEER_CLUSTER_ID_SIZE];

    *trust = (struct members_trust){
        .from_zxid = UINT64_MAX,
        .is_new = !inspect_cluster_id(replica, cluster_id),
        .relocated = relocation != RELOCATION_NONE};
    if (trust->relocated) {
        if (!record.is_static) {
            trust->former = parse_own_address(config, &record);
        }
        /* With a static membership, editing one address is routine. */
        if (!record.is_static || relocation == RELOCATION_ENSEMBLE) {
            log_relocation(membership, &record, relocation);
        }
    } else if (zxid != 0) {
        trust->from_zxid = zxid;
        /* A move is incomplete while its JOINT record can still be truncated,
         * or while the members file has the former addresses. */
        if (!record.is_static && !members_are_joint(&record) &&
            !config->members_file_ignored) {
            remember_addresses(config, &record, zxid);
        }
    }
    arena_destroy(arena);
}

void members_trust_deinit(struct members_trust *trust)
{
    server_line_deinit(&trust->former);
}

/* Returns true if any peer's announced address matches the record. A peer with
 * relocated data announces its configured address instead. */
static bool peer_confirms_record(const struct members *record,
                                 const struct net_peer *peers)
{
    bool confirmed = false;

    for (size_t i = 0; i < record->now.count && !confirmed; i++) {
        const struct member *member = &record->now.items[i];
        struct server_line line = {.id = member->id};

        confirmed = server_line_parse(member->address, &line) == NULL &&
                    server_line_host_is_specific(&line) &&
                    net_peer_has_announced(peers, &line);
        server_line_deinit(&line);
    }
    return confirmed;
}

static bool record_belongs_here(const struct members_trust *trust,
                                const struct members *record,
                                const struct config *config,
                                const struct net_peer *peers,
                                struct arena *arena)
{
    const struct member_list configured =
        members_from_lines(config->configured, config->configured_count, arena);
    struct server_line own = parse_own_address(config, record);
    /* A relocated server keeps its configured address until a command changes
     * the record. */
    bool unresolved = trust->relocated &&
                      (record->is_static ||
                       (own.host != NULL && trust->former.host != NULL &&
                        server_line_same_peer_address(&own, &trust->former)));

    server_line_deinit(&own);
    return members_same_location(&configured, &record->now, config->my_id) ||
           members_reached_as_recorded(&configured, &record->now, config->my_id,
                                       net_peer_called_host(peers)) ||
           (!unresolved && (members_share_address(&configured, &record->now) ||
                            peer_confirms_record(record, peers)));
}

bool members_trust_update(struct members_trust *trust,
                          const struct replica *replica,
                          const struct config *config,
                          const struct net_peer *peers)
{
    struct arena *arena = arena_create(4096);
    struct inspect_server server;
    struct members record;
    zxid_t zxid = inspect_members_record(replica, arena, &record);
    bool trusted = zxid == 0 || zxid >= trust->from_zxid ||
                   record_belongs_here(trust, &record, config, peers, arena);

    /* A server that has caught up receives no more outdated records. */
    inspect_server(replica, &server);
    if (server.serving && !server.read_only) {
        trust->is_new = false;
        if (trusted && zxid < trust->from_zxid) {
            trust->from_zxid = zxid;
        }
    }
    arena_destroy(arena);
    return trusted;
}
