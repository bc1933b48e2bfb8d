/* Subtree ACLs, which are called fences. A fence is one ACL that applies to an
 * entire subtree. A request must be permitted by every fence at or above its
 * path, whether or not a znode exists at that path. A fence in dry-run mode,
 * called a trial, only reports the requests that it would deny.
 *
 * Fences are stored as children of /zookeeper/fences (see proto/fence.h). This
 * module indexes them by the path that they protect, and the tree keeps the
 * index up to date. A fence also protects the quota znodes of its subtree. Only
 * the superuser may access the znodes that define fences. */
#ifndef CORRAL_ZNODE_FENCE_H
#define CORRAL_ZNODE_FENCE_H

#include "base/map.h"
#include "proto/fence.h"

struct tree;
struct znode;

struct fence {
    /* Keyed by the protected path, which is "" for the root. */
    struct map_link link;
    /* The znodes that define the enforced and the dry-run ACL. An element is
     * NULL if the path has no ACL of that kind. */
    const struct znode *nodes[FENCE_KINDS];
    bool nests; /* True if other subtree ACLs may exist below this path. */
    uint8_t path[];
};

struct fences {
    struct map by_path;
    size_t enforced;
    /* A generation counter that increases with every change to the fences.
     * Loading a tree does not reset it. */
    uint64_t changes;
    /* The lengths of the protected paths, in ascending order. A lookup tries
     * only the path prefixes that have one of these lengths. */
    uint16_t lengths[FENCE_PATH_MAX + 1];
    size_t lengths_count;
    /* endings[c] is true if a protected path ends in the byte c. This rules out
     * most prefixes without hashing them. */
    bool endings[256];
    struct arena *arena; /* scratch memory, valid during one call */
};

/* ---- Functions that the tree calls to maintain the index. */

void fences_init(struct fences *fences, uint64_t hash_seed);
void fences_clear(struct fences *fences);
void fences_deinit(struct fences *fences);
/* Updates the index for a new znode. Call this for every znode, after setting
 * its ACL and its parent. */
void fences_node_added(struct tree *tree, struct znode *node,
                       struct slice path);
/* Removes a fence from the index. node must be a child of the znode that has
 * the flag ZNODE_FENCES. */
void fences_node_removed(struct tree *tree, const struct znode *node);

/* ---- Functions that check requests against the fences. */

const struct fences *tree_fences(const struct tree *tree);

/* Returns true if any fence exists, whether enforced or in dry-run mode. */
static inline bool fences_exist(const struct fences *fences)
{
    return map_count(&fences->by_path) > 0;
}

static inline struct slice fence_path(const struct fence *fence)
{
    return fence->link.key.bytes.len == 0 ? SLICE_LITERAL("/")
                                          : fence->link.key.bytes;
}

/* The path, the permission and the client credentials to check. */
struct fence_request {
    struct slice path;
    enum zk_perm perm;
    const struct zk_auth *auth;
    size_t auth_count;
};

enum fence_verdict {
    FENCE_PASSES,
    /* allowed, but a subtree ACL in dry-run mode would deny it */
    FENCE_WOULD_REFUSE,
    FENCE_REFUSES,
};
enum fence_verdict fences_check(const struct tree *tree,
                                const struct fence_request *request);

/* Iterates over the fences that apply to path, outermost first. Set *at to 0
 * before the first call. Returns NULL after the last fence. */
const struct fence *fences_next_covering(const struct fences *fences,
                                         struct slice path, size_t *at);
/* Returns true if the fence's ACL of the given kind permits the request, or if
 * the fence has no ACL of that kind. */
bool fence_allows(const struct tree *tree, const struct fence *fence,
                  enum fence_kind kind, const struct fence_request *request);
/* Returns true if every enforced fence grants READ permission to these auth
 * IDs. */
bool fences_all_readable(const struct tree *tree, const struct zk_auth *auth,
                         size_t auth_count);

/* Caches the fact that a client may read an entire subtree, so that further
 * reads there need no fence check. This is safe because a client can gain auth
 * IDs but never lose them. A zero-initialized value covers no subtree. */
struct fence_pass {
    const struct fence *fence;
    uint64_t changes;
};
/* Checks a read like fences_check(). If the read is permitted, this may store
 * the enclosing subtree in *pass to speed up later checks. */
enum fence_verdict fences_check_read(const struct tree *tree,
                                     const struct fence_request *request,
                                     struct fence_pass *pass);
/* Returns true if pass is still valid and its subtree contains path. */
bool fence_read_cache_covers(const struct fences *fences,
                             struct fence_pass pass, struct slice path);

/* Returns true if the znode may have a subtree ACL of its own. If the result is
 * false, the same subtree ACLs apply as to the parent, so a tree walk can skip
 * checking them. */
bool znode_may_be_fenced(const struct znode *node);

#endif
