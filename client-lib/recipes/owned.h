/* Deletes an ephemeral node of this session if other sessions may use its name,
 * too. Once it is deleted, another session may create a node with that name,
 * which a second attempt must not delete. */
#ifndef CORRAL_RECIPES_OWNED_H
#define CORRAL_RECIPES_OWNED_H

#include "client-lib/recipes/common.h"

/* Identifies our node: by its czxid; if that is 0 (the create's answer was
 * lost), by its data; if id is NULL, too, by its session alone. */
struct owned_node {
    const char *path, *id;
    int64_t czxid;
    bool harmless; /* a leftover znode would not block other clients */
};

/* Deletes a znode that this session created, retrying until the znode is
 * deleted or the session is over. Unless sure is true, first reads the znode to
 * verify that it exists. done, which may be NULL, receives OK in both cases, or
 * an error such as NO_AUTH.
 *
 * NO_AUTH is reported immediately. Unless node->harmless is set, the deletion
 * is still retried afterward, because the permission may be restored during the
 * session. Must be called on the client's thread. */
void owned_remove(struct corral *client, const struct owned_node *node,
                  bool sure, corral_code_fn *done, void *arg);

/* Stops retrying denied deletions of path, because the session is using that
 * znode again. Must be called on the client's thread. */
void owned_keep(struct corral *client, const char *path);

#endif
