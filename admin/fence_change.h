/* Sets and removes the subtree ACL (fence) of a path, and explains why a server
 * rejected a change. A path can also have a trial, which is a fence in dry-run
 * mode. Each change is a single multi. Used by the CLI and the HTTP gateway.
 *
 * The client must not have a chroot. The struct fence_change belongs to the
 * client's thread until the callback runs. */
#ifndef CORRAL_ADMIN_FENCE_CHANGE_H
#define CORRAL_ADMIN_FENCE_CHANGE_H

#include "admin/fence_list.h"

enum fence_action {
    FENCE_SET,         /* Sets the fence and removes any dry-run fence. */
    FENCE_ENFORCE,     /* Turns the dry-run fence into the enforced fence. */
    FENCE_TRY,         /* Sets a dry-run fence and keeps any enforced fence. */
    FENCE_REMOVE,      /* Removes the enforced and the dry-run fence. */
    FENCE_REMOVE_TRIAL /* Removes only the dry-run fence. */
};

struct fence_change {
    enum fence_action action;
    const char *path;
    struct corral_acl_list acl; /* the new ACL, for FENCE_SET and FENCE_TRY */
    /* The following fields are outputs. */
    /* For each kind of fence (enforced or dry-run), true if the path had such a
     * subtree ACL before the change. */
    bool had[FENCE_KINDS];
    /* a static message with the cause of an error and the remedy, or NULL */
    const char *why;
};

/* Returns a static error message if the path cannot have a fence, or NULL if it
 * can. */
const char *fence_validate_path(const char *path);
/* Returns a static message that explains an error code from fence_list_read(),
 * or NULL if there is no specific explanation. */
const char *fence_list_explain_error(int code);

/* Starts the change, and calls done when it completes. The path must have
 * passed fence_validate_path(). */
int fence_change(struct corral *client, struct fence_change *change,
                 corral_done_fn *done, void *arg);
int fence_change_wait(struct corral *client, struct fence_change *change);

#endif
