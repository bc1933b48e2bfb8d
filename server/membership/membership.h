/* Keeps the links between servers, the in-memory configuration and the
 * dynamicConfigFile consistent with the replica's membership. Call these
 * functions on the event loop thread. */
#ifndef CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H
#define CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_H

#include <stdbool.h>

#include "server/membership/relocation.h"

struct config;
struct event_base;
struct loop;
struct members_file;
struct net_peer;
struct replica;
struct server_members;

/* Reads the replica's membership at startup. If the data records a membership
 * change and has not been relocated, the stored members replace those in
 * config. The caller must release the result with members_close(). */
struct server_members *members_open(const struct replica *replica,
                                    struct config *config,
                                    enum relocation relocation);
void members_close(struct server_members *members); /* accepts NULL */
/* Returns true if the membership lists more than one server. */
bool members_include_peers(const struct replica *replica);
/* Reads the membership again and updates config and the links. Opens *peers
 * when a standalone server gains its first peer. Does nothing if members is
 * NULL, as during a migration from ZooKeeper. */
void members_refresh(struct server_members *members, struct event_base *base,
                     struct loop *loop, struct net_peer **peers);
/* Updates the files with the membership that members_refresh() has applied.
 * caught_up is true if the server has just synchronized with a leader. */
void members_save(struct server_members *members, bool caught_up);

/* Returns true if a membership change could be written to zoo.cfg. */
bool members_file_is_replaceable(const struct config *config);
/* Returns true if the dynamicConfigFile contains a membership that the
 * replica's ensemble committed after the end of the replica's log. */
bool members_file_is_ahead(const struct replica *replica,
                           const struct config *config);
/* Creates the writer of the dynamicConfigFile. config must still be as it was
 * read, so call this function before members_refresh(). */
struct members_file *members_file_open(const struct config *config);
/* Writes the latest membership, unless it has been written already. As in
 * ZooKeeper, the members go to a new file next to zoo.cfg, and zoo.cfg is
 * updated to name that file. A separate thread does the writing, because the
 * disk may be slow. A failure is only a warning, because the data also contains
 * the membership. */
void members_file_write(struct members_file *file,
                        const struct replica *replica,
                        const struct config *config);
/* Treats the files as outdated if their version is higher than the replica's,
 * which happens when a recovery has started a new history. Call this function
 * only when the server has caught up with a leader, because until then the
 * files may be ahead of the log. */
void members_file_reconcile(struct members_file *file,
                            const struct replica *replica);
/* Waits for any write in progress and frees the writer. */
void members_file_close(struct members_file *file); /* accepts NULL */

#endif
