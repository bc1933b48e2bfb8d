/* Turns a server's reply into a callback's result, and copies results for
 * blocking calls. Pure. */
#ifndef CORRAL_CLIENT_RESULT_H
#define CORRAL_CLIENT_RESULT_H

#include <corral/corral.h>

#include "base/arena.h"
#include "proto/client.h"

/* Fills *result from a decoded reply. Texts are copied into the arena with a
 * NUL; data stay in the frame. Paths lose the chroot, chroot_len bytes. */
void result_from_reply(const struct client_reply *reply, size_t chroot_len,
                       struct arena *arena, struct corral_result *result);
/* The same for single fields. */
const char *result_text(struct slice text, struct arena *arena);
const char *result_path(struct slice path, size_t chroot_len,
                        struct arena *arena);
struct corral_stat result_stat(const struct zk_stat *stat);
const struct corral_acl *result_acl(const struct zk_acl *acl, size_t count,
                                    struct arena *arena);
/* Returns a copy in one allocation. */
struct corral_result *result_copy(const struct corral_result *result);
/* Why no request can succeed in this state; OK where one can. LOST is OK: the
 * client may reconnect. */
int result_of_state(enum corral_state state);

#endif
