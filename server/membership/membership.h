/* The current membership of a server. struct config is what the operator wrote
 * and never changes, whereas struct membership follows the membership records.
 * Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H
#define CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H

#include <stdbool.h>

#include "proto/members.h"
#include "proto/server_line.h"
#include "proto/zxid.h"

struct config;
struct durable_state;
struct event_base;
struct loop;
struct net_peer;
struct replica;
struct server_members;
struct store;

/* The membership outlives the event loop, because a server that has quarantined
 * its data must still know its peers. Only server/membership/ and boot.c modify
 * the fields. */
struct membership {
    uint64_t my_id;
    /* False while the server is standalone. See also config->ensemble. */
    bool ensemble;
    /* This server is following ZooKeeper, and has no clients or peers. */
    bool follows_sources;
    struct server_line *servers; /* sorted by id */
    size_t servers_count;
    /* The group.N and weight.N lines or NULL, as in struct config. */
    char *votes, *votes_escaped;
    zxid_t version; /* the zxid of the last membership change, or 0 */
    /* This server's line before the last change, which may have removed it. */
    struct server_line former_own;
    /* True if this server's line had a wildcard host, such as 0.0.0.0, before a
     * membership change replaced the line. */
    bool own_was_any;
};

/* ---- the current list (membership.c) ---- */

/* Copies the members from the configuration. */
void membership_init(struct membership *membership,
                     const struct config *config);
void membership_deinit(struct membership *membership);
/* Replaces the server lines after the membership change at `version`. Takes
 * ownership of lines, which must be sorted by id. `recorded` supplies their
 * groups and weights. */
void membership_set(struct membership *membership, const struct config *config,
                    struct server_line *lines, size_t count,
                    const struct member_list *recorded, zxid_t version);
/* Appends the membership in the format of ZooKeeper's /zookeeper/config.
 * Appends nothing for a standalone server. */
void membership_format(const struct membership *membership, struct buf *out);

/* Returns the line of the server with the given id, or NULL. */
static inline const struct server_line *
membership_find(const struct membership *membership, uint64_t id)
{
    return server_lines_find(membership->servers, membership->servers_count,
                             id);
}

/* Returns this server's own line, or NULL. */
static inline const struct server_line *
membership_own_line(const struct membership *membership)
{
    return membership_find(membership, membership->my_id);
}

static inline bool
membership_has_other_servers(const struct membership *membership)
{
    return membership->servers_count >
           (membership_own_line(membership) != NULL ? 1U : 0U);
}

/* Returns true if this server is an observer in an ensemble. */
static inline bool membership_is_observer(const struct membership *membership)
{
    const struct server_line *own = membership_own_line(membership);

    return membership->ensemble && own != NULL && own->observer;
}

/* ---- starting (start.c and probes.c) ---- */

/* As in ZooKeeper, this file in dataDir lifts db.autocreate=false for one
 * start. */
#define START_INITIALIZE_FILE "initialize"

/* Describes data that has been copied or moved to other addresses. A server
 * with such data must not contact the addresses in the stored membership,
 * because the original ensemble may still run there
 * (docs/internals/disk-format.md#relocated-data). */
enum relocation {
    RELOCATION_NONE,
    /* This server's address has changed, but the configuration still lists
     * another server at the recorded address. */
    RELOCATION_SERVER,
    RELOCATION_ENSEMBLE, /* No configured address is in the record. */
    /* The configuration has no address, and NAT or a DNS failure prevents a
     * test of the recorded address. The server contacts no member until a
     * member has connected to that address. */
    RELOCATION_UNCONFIRMED,
};

enum start_refusal {
    START_ALLOWED,
    START_UNFINISHED_MIGRATION,
    /* zoo.cfg is standalone, but the data belongs to a member of an ensemble.
     */
    START_MEMBER_DATA,
    START_MEMBER_DATA_MAY_LEAVE, /* likewise, but --new-ensemble would work */
    START_UNCONFIRMED_MEMBERS_FILE,
    START_QUARANTINED_MEMBER,
    START_NEEDS_OWN_LINE,
    START_BOOTSTRAP_WITH_DATA,
    START_REVERTED,
};

/* What the server does with the migrateFrom lines. */
enum start_migration {
    START_NO_MIGRATION,
    START_FOLLOW_SOURCES,
    START_IGNORE_SOURCES_OTHER_DATA,
    START_IGNORE_SOURCES_COMPLETED,
};

struct start_plan {
    /* The caller must first clear the store's server ID, even if it then
     * refuses to start. */
    bool clears_server_id;
    enum start_refusal refusal;
    /* The other fields are valid only with START_ALLOWED. */
    /* The server runs as a member of an ensemble although it lists only itself.
     * The caller must store the server ID. */
    bool becomes_member;
    enum relocation relocation;
    enum start_migration migration;
    /* These fields go to struct replica_config and struct zab_config. */
    bool bootstrap, members_of_record, wants_snapshot, must_stay_alone;
    zxid_t configured_alone_at;
};

/* Decides whether and how the server starts with the opened store, and updates
 * membership accordingly. migrated_cluster_id is the new cluster ID if the
 * store has stayed open after a migration, and otherwise NULL. Call this
 * function before listening for peers. The call may wait for DNS and for other
 * servers. */
void membership_plan_start(struct membership *membership,
                           const struct config *config, struct store *store,
                           const uint8_t *migrated_cluster_id,
                           struct start_plan *plan);
/* Returns true if the replica, which has not run yet, would lead alone with
 * data that has reverted. */
bool membership_has_reverted(const struct membership *membership,
                             const struct config *config,
                             const struct store *store,
                             const struct replica *replica);
/* Compares the configuration of a stopped server with the last membership
 * record. The call may wait for a DNS reply. */
enum relocation
membership_detect_relocation(const struct config *config,
                             const struct durable_state *durable);
/* Returns true if config was read with a CONFIG_MEMBERS_FILE that belongs to
 * other addresses. The call may wait for a DNS reply. */
bool membership_file_is_relocated(const struct config *config);

/* Returns true if the ensemble has another voter. A sole voter holds the only
 * complete copy of the data, so its data must never be quarantined. */
bool start_has_other_voters(const struct membership *membership);
/* Returns true if db.autocreate=false applies to this server. */
bool start_needs_initialize_file(const struct config *config,
                                 const struct membership *membership);
/* Returns true if the data records the ensemble's members and belongs to
 * another server ID than my_id. store_open() does not check this for a
 * standalone configuration. */
bool start_has_other_identity(uint64_t my_id, uint64_t stored_id,
                              const struct durable_state *durable);
/* Appends the message for a refusal. stored_id is the store's server ID. */
void start_format_refusal(enum start_refusal refusal, uint64_t stored_id,
                          struct buf *out);

/* ---- choosing addresses (addresses.c) ---- */

/* Returns true if the address that a member has announced may be used instead
 * of its listed address. Only a server without data (`provisional`) accepts
 * another address than the configured one, because the announcement could come
 * from a copy of the member. Both lines may be NULL. */
bool addresses_may_use_announced(const struct server_line *announced,
                                 const struct server_line *configured,
                                 bool provisional);
/* Returns the members that corrald --quarantine queries if the data has a
 * dynamic record. Relocated data keeps its votes, but gets the configured
 * addresses. */
struct member_list
addresses_for_quorum_check(const struct member_list *configured,
                           const struct members *record, bool relocated,
                           struct arena *arena);
/* Returns the members that corrald --new-ensemble keeps if the data has a
 * dynamic record and has not been relocated. If a change was in progress, both
 * the old and the new members are included. */
struct member_list addresses_for_recovery(const struct members *record,
                                          struct arena *arena);

/* ---- following the replica (links.c) ---- */

/* Reads the replica's membership at startup. If the data records a membership
 * change and has not been relocated, the stored members replace those in
 * membership. The caller must release the result with members_close(). */
struct server_members *members_open(const struct replica *replica,
                                    const struct config *config,
                                    struct membership *membership,
                                    enum relocation relocation);
void members_close(struct server_members *members); /* accepts NULL */
/* Returns true if the membership lists more than one server. */
bool members_include_peers(const struct replica *replica);
/* Reads the replica's members again, and updates the membership and the links.
 * Opens *peers when a standalone server gains its first peer. Does nothing if
 * members is NULL, as during a migration from ZooKeeper. */
void members_refresh(struct server_members *members, struct event_base *base,
                     struct loop *loop, struct net_peer **peers);
/* Updates the files with the membership that members_refresh() has applied.
 * caught_up is true if the server has just synchronized with a leader. */
void members_save(struct server_members *members, bool caught_up);

/* Appends the server.N lines of zoo.cfg or of its dynamicConfigFile to out. */
void membership_format_configured(const struct config *config, struct buf *out);
/* Returns the highest ID among those lines and in CONFIG_ADDRESSES_FILE, which
 * also lists the removed servers. Ignores the IDs that a join never chooses.
 * This function waits for the disk. */
uint64_t membership_highest_known_id(const struct config *config);

#endif
