/* Defines how subtree ACLs, which are called fences, are stored in the tree
 * (see docs/internals/disk-format.md). Both servers and tools use these
 * stateless functions.
 *
 * Each fence is a child of /zookeeper/fences. The child's name encodes the
 * protected path, and its ACL is the ACL of the subtree. */
#ifndef CORRAL_PROTO_FENCE_H
#define CORRAL_PROTO_FENCE_H

#include "base/arena.h"
#include "proto/client.h"

#define FENCES_PATH "/zookeeper/fences"
#define FENCES_MAX 4096     /* including fences in dry-run mode */
#define FENCE_PATH_MAX 1024 /* the maximum length of a protected path */

/* A fence is either enforced or in dry-run mode (a trial). A path may have one
 * fence of each kind. */
enum fence_kind { FENCE_ENFORCED, FENCE_TRIAL, FENCE_KINDS };

/* The only entry in the ACL of FENCES_PATH. ZooKeeper and releases without
 * fences reject this entry, so znodes that ordinary clients once created at
 * that path are not mistaken for fences. */
extern const struct zk_acl fence_parent_acl;
bool fence_is_parent_acl(const struct zk_acl *acl, size_t count);

/* Returns true if a fence may protect path: the path must be valid, no longer
 * than FENCE_PATH_MAX, and outside /zookeeper. */
bool fence_path_is_valid(struct slice path);
/* Returns the path of the znode that defines the given kind of fence for path.
 * The result is allocated in the arena. */
struct slice fence_node_path(struct slice path, enum fence_kind kind,
                             struct arena *arena);
/* Decodes the name of a fence's znode into the protected path, which is
 * allocated in the arena, and the kind. Returns false if the name is
 * invalid. */
bool fence_name_parse(struct slice name, struct arena *arena,
                      struct slice *path, enum fence_kind *kind);

#endif
