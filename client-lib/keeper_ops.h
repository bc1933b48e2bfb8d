/* Sends the operations that Corral shares with ClickHouse Keeper, and detects
 * Keeper servers. These functions are not exported.
 *
 * Apache ZooKeeper closes the connection when it receives an unknown operation,
 * so the operations are sent only after the server has been identified as
 * Corral. On other servers, they complete with UNIMPLEMENTED. */
#ifndef CORRAL_CLIENT_KEEPER_OPS_H
#define CORRAL_CLIENT_KEEPER_OPS_H

#include <corral/corral.h>

/* Deletes a subtree of up to ZK_REMOVE_RECURSIVE_MAX znodes in one transaction.
 * Fails with NO_NODE or BAD_VERSION if the root of the
 * subtree is not the znode that was created at czxid. Must be called on the
 * client's thread. */
int client_remove_recursive(struct corral *client, const char *path,
                            int64_t czxid, corral_done_fn *done, void *arg);

/* Lists the children of a znode with their data and stats in one request. The
 * result is as for corral_children_data(). Must be called on the client's
 * thread. */
int client_list_with_data(struct corral *client, const char *path,
                          corral_done_fn *done, void *arg);

/* Returns true if one of the two functions above failed only because the
 * servers do not support the operation for this path or at this size. Nothing
 * has changed, and the caller should use ordinary requests instead. */
bool keeper_op_needs_fallback(int code);

/* Checks whether the server is ClickHouse Keeper, regardless of the chroot. The
 * result is OK for Keeper and NO_NODE for other servers. */
int client_detect_keeper(struct corral *client, corral_done_fn *done,
                         void *arg);
int client_detect_keeper_wait(struct corral *client);

/* Returns true if path, with the chroot applied, is at or below /keeper. */
bool client_is_keeper_system_path(const struct corral *client,
                                  const char *path);

#endif
