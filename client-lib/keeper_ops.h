/* Sends the operations that Corral shares with ClickHouse Keeper. On servers
 * other than Corral, including Keeper, the operations complete with
 * UNIMPLEMENTED. These functions are not exported. */
#ifndef CORRAL_CLIENT_KEEPER_OPS_H
#define CORRAL_CLIENT_KEEPER_OPS_H

#include <corral/corral.h>

/* Deletes a subtree of up to ZK_REMOVE_RECURSIVE_MAX znodes in one transaction.
 * Fails with NO_NODE or BAD_VERSION if the root of the
 * subtree is not the znode that was created at czxid. */
int client_remove_recursive(struct corral *client, const char *path,
                            int64_t czxid, corral_done_fn *done, void *arg);

/* Lists the children of a znode with their data and stats in one request. The
 * result is as for corral_children_data(). */
int client_list_with_data(struct corral *client, const char *path,
                          corral_done_fn *done, void *arg);

/* Returns true if one of the two functions above failed only because the
 * servers do not support the operation for this path or at this size. Nothing
 * has changed, and the caller should use ordinary requests instead. */
bool keeper_op_needs_fallback(int code);

/* Returns true if a multi failed only because the servers do not support
 * CORRAL_OP_CHECK_STAT. */
bool check_stat_is_unsupported(int code);

/* Returns true if path, with the chroot applied, is at or below /keeper. */
bool client_is_keeper_system_path(const struct corral *client,
                                  const char *path);

#endif
