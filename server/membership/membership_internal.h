/* The files that describe the membership (files.c). */
#ifndef CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_INTERNAL_H
#define CORRAL_SERVER_MEMBERSHIP_MEMBERSHIP_INTERNAL_H

#include "server/membership/membership.h"

struct members_file;

/* Returns the distinct addresses of the lines. The list is allocated in the
 * arena. */
struct member_list members_from_lines(const struct server_line *lines,
                                      size_t count, struct arena *arena);
/* Returns the addresses in CONFIG_ADDRESSES_FILE, which explains the
 * differences from zoo.cfg that membership commands have caused. The list is
 * allocated in the arena. */
struct member_list known_addresses_read(const char *data_dir,
                                        struct arena *arena);
/* Records that the data of server `self` belongs to both lists of server.N
 * lines, so that neither is later mistaken for a move. Logs any failure. This
 * function waits for the disk, and may run on any thread. */
void known_addresses_add(const char *data_dir, uint64_t self,
                         struct slice configured, struct slice members);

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
