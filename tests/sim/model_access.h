/* The reference model's rules for ACLs, subtree ACLs and administrators. */
#ifndef CORRAL_TESTS_SIM_MODEL_ACCESS_H
#define CORRAL_TESTS_SIM_MODEL_ACCESS_H

#include "tests/sim/feature_set.h"
#include "tests/sim/model.h"

/* The state at one zxid, as one client sees it. */
struct model_view {
    const struct model *model;
    zxid_t zxid;
    const struct sim_features *features;
    uint64_t session_id;
    bool local;  /* the session is local and cannot be upgraded */
    bool keeper; /* the connection is in Keeper mode */
    const struct zk_auth *ids;
    size_t ids_count;
    struct arena *arena; /* for results and temporary data */
};

/* Returns the state of a path as the view's client would read it. */
const struct model_state *model_view_state(const struct model_view *view,
                                           struct slice path);

bool model_acls_equal(const struct model_acl *a, const struct model_acl *b);
/* Converts a requested ACL into the ACL that the server must store. Returns
 * false if the requested ACL is invalid. */
bool model_acl_normalize(const struct model_view *view, struct model_acl *acl);

bool model_acl_allows(const struct model_view *view,
                      const struct model_acl *acl, enum zk_perm perm);
/* Returns true unless an enforced subtree ACL denies the access. */
bool model_fences_allow(const struct model_view *view, struct slice path,
                        enum zk_perm perm);
/* Returns the depth of the innermost enforced subtree ACL for path, or -1. */
int32_t model_fence_depth(const struct model_view *view, struct slice path);
/* Returns the result of the checks that precede a write and that depend only on
 * the path being written. */
enum zk_code model_authorize_write(const struct model_view *view,
                                   struct slice path, enum zk_perm perm);

bool model_is_superuser(const struct model_view *view);
bool model_is_administrator(const struct model_view *view);
/* Returns true if this ACL of "/" is open, but the client may not change it. */
bool model_root_acl_is_reserved(const struct model_view *view,
                                const struct model_acl *root);

#endif
