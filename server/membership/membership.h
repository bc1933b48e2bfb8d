/* The current membership of a server. struct config is what the operator wrote
 * and never changes, whereas struct membership follows the membership records.
 * Call these functions on the event loop thread. */
#ifndef CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H
#define CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H

#include <stdbool.h>

#include "proto/members.h"
#include "proto/server_line.h"
#include "proto/zxid.h"
#include "server/membership/relocation.h"

struct config;
struct event_base;
struct loop;
struct members_file;
struct net_peer;
struct replica;
struct server_members;

/* The membership outlives the event loop, because a server that has quarantined
 * its data must still know its peers. Only server/membership/ and boot.c modify
 * the fields. */
struct membership {
    uint64_t my_id;
    /* False while the server is standalone. See also config->ensemble. */
    bool ensemble;
    /* This server is following ZooKeeper, and has no clients or peers. */
    bool follows_sources;
    /* True once a new ensemble has replaced this server's ensemble. */
    bool was_replaced;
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

/* ---- the files (files.c) ---- */

/* Returns true if a membership change could be written to zoo.cfg. */
bool members_file_is_replaceable(const struct config *config);
/* Returns true if the dynamicConfigFile contains a membership that the
 * replica's ensemble committed after the end of the replica's log. */
bool members_file_is_ahead(const struct replica *replica,
                           const struct config *config,
                           const struct membership *membership);
/* Creates the writer of the dynamicConfigFile. `version` is the membership
 * version that the files have. */
struct members_file *members_file_open(zxid_t version);
/* Writes the latest membership, unless it has been written already. As in
 * ZooKeeper, the members go to a new file next to zoo.cfg, and zoo.cfg is
 * updated to name that file. A separate thread does the writing, because the
 * disk may be slow. A failure is only a warning, because the data also contains
 * the membership. */
void members_file_write(struct members_file *file,
                        const struct replica *replica,
                        const struct config *config,
                        const struct membership *membership);
/* Treats the files as outdated if their version is higher than the replica's,
 * which happens when a recovery has started a new history. Call this function
 * only when the server has caught up with a leader, because until then the
 * files may be ahead of the log. */
void members_file_reconcile(struct members_file *file,
                            const struct replica *replica);
/* Waits for any write in progress and frees the writer. */
void members_file_close(struct members_file *file); /* accepts NULL */

#endif
