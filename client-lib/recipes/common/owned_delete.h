/* Safely deletes an ephemeral znode of this session whose name other sessions
 * may also use. As soon as the znode is deleted, another session can create one
 * with the same name, so a retry must verify ownership before it deletes
 * again. */
#ifndef CORRAL_RECIPES_OWNED_H
#define CORRAL_RECIPES_OWNED_H

#include "client-lib/recipes/common/common.h"

/* Identifies a znode that this session created. The znode is matched by its
 * czxid. If the czxid is 0 because the reply to the create request was lost,
 * the znode's data must equal id. If id is also NULL, any znode that this
 * session owns matches. */
struct owned_node {
    const char *path, *id;
    int64_t czxid;
    /* The znode has no watch, so every deletion must check the czxid. */
    bool unwatched;
    bool harmless; /* a leftover znode would not block other clients */
    bool lost;     /* wait for recipe_loss_delay_ms() first */
};

/* Deletes a znode that this session created, retrying until the znode is
 * deleted or the session is over. Unless sure is true, first reads the znode to
 * verify that it exists and belongs to this session. done, which may be NULL,
 * receives OK if the znode is gone or the session has expired, or an error such
 * as NO_AUTH.
 *
 * NO_AUTH is reported immediately. Unless node->harmless is set, the deletion
 * is still retried afterward, because the permission may be restored during the
 * session. Must be called on the client's thread. */
void owned_node_remove(struct corral *client, const struct owned_node *node,
                       bool sure, corral_code_fn *done, void *arg);

/* Cancels the unfinished deletions of path, because the session is using that
 * znode again. Must be called on the client's thread. */
void owned_cancel_removal(struct corral *client, const char *path);

#endif
