/* How fences are kept in the tree (docs/tenants.md), for servers and tools.
 *
 * A fence is a child of /zookeeper/fences: its name is the fenced path, and its
 * ACL is the fence's. No state. */
#ifndef CORRAL_PROTO_FENCE_H
#define CORRAL_PROTO_FENCE_H

#include "base/arena.h"
#include "proto/client.h"

#define FENCES_PATH "/zookeeper/fences"
#define FENCES_MAX 4096     /* fences and trials together */
#define FENCE_PATH_MAX 1024 /* bytes of a fenced path */

/* A path may have one of each. */
enum fence_kind { FENCE_ENFORCED, FENCE_TRIAL, FENCE_KINDS };

/* The only entry in the ACL of FENCES_PATH. ZooKeeper and releases without
 * fences refuse it, so nodes that anybody has created there are no fences. */
extern const struct zk_acl fence_parent_acl;
bool fence_is_parent_acl(const struct zk_acl *acl, size_t count);

/* True for a valid path within the limit that is not in /zookeeper. */
bool fence_path_is_valid(struct slice path);
/* The path of the node that is this fence, in the arena. */
struct slice fence_node_path(struct slice path, enum fence_kind kind,
                             struct arena *arena);
/* Reads the name of such a node; *path is in the arena. False: no fence has
 * this name. */
bool fence_name_parse(struct slice name, struct arena *arena,
                      struct slice *path, enum fence_kind *kind);

#endif
