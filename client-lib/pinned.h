/* Writes that are pinned to their connection. A recipe needs them if it has
 * verified that a znode is its own, and another client could replace the znode
 * during a disconnection. Such a write is never resent, and its result is not
 * replayed. It fails with CONNECTION_LOSS, so that the recipe verifies the
 * znode again. The session's other requests are not affected.
 *
 * Each function otherwise works like the public function of the same name. */
#ifndef CORRAL_CLIENT_PINNED_H
#define CORRAL_CLIENT_PINNED_H

#include <corral/corral.h>

enum pinning { PIN_NONE, PIN_RETRIED, PIN_FINAL };
/* Selects whether the requests that this thread submits are pinned to their
 * connection. */
void client_pin_requests(enum pinning pin);

/* Makes this thread's submissions return CORRAL_LOST unless
 * client_expirations() equals *expirations. NULL removes the restriction. */
void client_pin_session(const uint64_t *expirations);

int client_pinned_delete(struct corral *client, const char *path,
                         int32_t version, corral_done_fn *done, void *arg);
int client_pinned_set(struct corral *client, const char *path, const void *data,
                      size_t len, int32_t version, corral_done_fn *done,
                      void *arg);
int client_pinned_multi(struct corral *client, const struct corral_op *ops,
                        size_t count, corral_done_fn *done, void *arg);

/* The callers of these functions pass CONNECTION_LOSS on to the application, so
 * the session makes no early move while such a write is pending. */
int client_pinned_set_acl(struct corral *client, const char *path,
                          const struct corral_acl_list *acl, int32_t version,
                          corral_done_fn *done, void *arg);
int client_pinned_final_multi(struct corral *client,
                              const struct corral_op *ops, size_t count,
                              corral_done_fn *done, void *arg);

#endif
