/* Converts server replies into the results that callbacks receive, and copies
 * results for the blocking API. These functions perform no I/O. */
#ifndef CORRAL_CLIENT_RESULT_H
#define CORRAL_CLIENT_RESULT_H

#include <corral/corral.h>

#include "base/arena.h"
#include "proto/client.h"

/* Fills *result from a decoded reply, removing the chroot (chroot_len bytes)
 * from paths. Strings are copied into the arena and NUL-terminated, but znode
 * data still points into the frame. */
void result_from_reply(const struct client_reply *reply, size_t chroot_len,
                       struct arena *arena, struct corral_result *result);
/* These functions convert individual fields in the same way as
 * result_from_reply(). */
const char *result_copy_string(struct slice text, struct arena *arena);
const char *result_convert_path(struct slice path, size_t chroot_len,
                                struct arena *arena);
struct corral_stat result_convert_stat(const struct zk_stat *stat);
const struct corral_acl *result_convert_acl(const struct zk_acl *acl,
                                            size_t count, struct arena *arena);
/* Returns a deep copy of result in a single allocation. The caller must free it
 * with corral_result_free(). */
struct corral_result *result_copy(const struct corral_result *result);
/* Returns the code with which all requests fail in the given state, or OK if
 * requests can succeed. Returns OK for LOST, because the client may still
 * reconnect. */
int result_code_for_state(enum corral_state state);

#endif
