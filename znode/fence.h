/* Fences: one ACL for a subtree. A request needs the permission of every fence
 * at or above its path, whether a node is there or not.
 *
 * This is an index of the nodes below /zookeeper/fences (proto/fence.h) by the
 * path that they fence; the tree keeps it current. A subtree's quotas are
 * behind its fence, too, and the fences' own nodes are the super user's. */
#ifndef CORRAL_ZNODE_FENCE_H
#define CORRAL_ZNODE_FENCE_H

#include "base/map.h"
#include "proto/fence.h"

struct tree;
struct znode;

struct fence {
    struct map_link link;                   /* key: the path, "" for the root */
    const struct znode *nodes[FENCE_KINDS]; /* NULL: none of that kind */
    bool nests;                             /* other fences may be below it */
    uint8_t path[];
};

struct fences {
    struct map by_path;
    size_t enforced;
    uint64_t changes; /* rises with each one, also across loads */
    /* Ascending: only prefixes of these lengths are looked up. */
    uint16_t lengths[FENCE_PATH_MAX + 1];
    size_t lengths_count;
    bool endings[256];   /* and of these last bytes: most need no hash */
    struct arena *arena; /* for one call */
};

/* ---- For the tree. */

void fences_init(struct fences *fences, uint64_t hash_seed);
void fences_clear(struct fences *fences);
void fences_finish(struct fences *fences);
/* For each node that has its ACL and its parent. */
void fences_node_added(struct tree *tree, struct znode *node,
                       struct slice path);
/* For a child of the node with ZNODE_FENCES. */
void fences_node_removed(struct tree *tree, const struct znode *node);

/* ---- For its users. */

const struct fences *tree_fences(const struct tree *tree);

/* True if there is a fence or a trial. */
static inline bool fences_exist(const struct fences *fences)
{
    return map_count(&fences->by_path) > 0;
}

static inline struct slice fence_path(const struct fence *fence)
{
    return fence->link.key.bytes.len == 0 ? SLICE_LITERAL("/")
                                          : fence->link.key.bytes;
}

/* What a client asks for. */
struct fence_request {
    struct slice path;
    enum zk_perm perm;
    const struct zk_auth *auth;
    size_t auth_count;
};

enum fence_verdict {
    FENCE_PASSES,
    FENCE_WOULD_REFUSE, /* only a trial does */
    FENCE_REFUSES,
};
enum fence_verdict fences_check(const struct tree *tree,
                                const struct fence_request *request);

/* The fences that a request has to pass, outermost first; *at is 0 for the
 * first. NULL: no more. */
const struct fence *fences_next_over(const struct fences *fences,
                                     struct slice path, size_t *at);
/* True also if the fence has no node of this kind. */
bool fence_allows(const struct tree *tree, const struct fence *fence,
                  enum fence_kind kind, const struct fence_request *request);
/* True if no enforced fence refuses these identities to read. */
bool fences_all_readable(const struct tree *tree, const struct zk_auth *auth,
                         size_t auth_count);

/* A subtree that one client may read as a whole. It saves the check of each
 * read there, as a client's identities only grow. Zeroed: none. */
struct fence_pass {
    const struct fence *fence;
    uint64_t changes;
};
/* As fences_check(). If a read passes, *pass may become its subtree. */
enum fence_verdict fences_check_read(const struct tree *tree,
                                     const struct fence_request *request,
                                     struct fence_pass *pass);
bool fence_pass_covers(const struct fences *fences, struct fence_pass pass,
                       struct slice path);

/* For walks down the tree. False: the node is behind the same fences as its
 * parent. */
bool znode_may_be_fenced(const struct znode *node);

#endif
