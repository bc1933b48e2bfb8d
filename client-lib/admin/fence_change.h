/* Sets, tries and removes the fence of a path, each in one multi, and says why
 * servers refuse. Used by corral, too.
 *
 * The client has no chroot, and the change belongs to its thread until the
 * callback. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_FENCE_CHANGE_H
#define CORRAL_CLIENT_LIB_ADMIN_FENCE_CHANGE_H

#include "client-lib/admin/fence_list.h"

enum fence_action {
    FENCE_SET,         /* and end the trial */
    FENCE_ENFORCE,     /* the trial becomes the fence */
    FENCE_TRY,         /* beside the fence, if there is one */
    FENCE_REMOVE,      /* the fence and the trial */
    FENCE_REMOVE_TRIAL /* the fence stays */
};

struct fence_change {
    enum fence_action action;
    const char *path;
    struct corral_acl_list acl; /* SET, TRY */
    /* The outcome: */
    bool had[FENCE_KINDS]; /* what the path had before */
    const char *why; /* of an error, and what helps; static text, or NULL */
};

/* NULL, or why the path cannot have a fence; static text. */
const char *fence_path_problem(const char *path);
/* The same for an error of fence_list_read(). */
const char *fence_list_problem(int code);

/* The path is one that can have a fence. */
int fence_change(struct corral *client, struct fence_change *change,
                 corral_done_fn *done, void *arg);
int fence_change_wait(struct corral *client, struct fence_change *change);

#endif
