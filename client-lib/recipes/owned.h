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
    bool harmless; /* the znode blocks no other client if it stays */
};

/* sure: our node is known to exist; otherwise it is read first. Tries until the
 * node is deleted or the session has ended. done (may be NULL): OK
 * in both cases; NO_AUTH and the like. NO_AUTH is reported at once, but unless
 * the znode is harmless the attempts continue, because the permission may
 * return while the session lives. The client's thread only. */
void owned_remove(struct corral *client, const struct owned_node *node,
                  bool sure, corral_code_fn *done, void *arg);

/* Stops repeating the refused deletions of path, because the session uses that
 * znode again. Must be called on the client's thread. */
void owned_keep(struct corral *client, const char *path);

#endif
