/* Recognizes requests that lock an item of a queue. */
#include "znode/queue_lock.h"

#include <string.h>

#include "proto/path.h"

#define LOCK_DATA_MAX 32 /* enough for the ID of the consumer */
#define LOCK_ACL_ENTRIES_MAX 8
#define LOCK_ACL_BYTES_MAX 1024
/* The znodes that lock queue items may exceed a hard quota, but only up to a
 * ceiling of twice the hard limit plus these amounts. */
#define CEILING_EXTRA_COUNT 1000
#define CEILING_EXTRA_BYTES ((int64_t)1024 * 1024)
#define TAKEN SLICE_LITERAL("/taken")
#define ENTRIES SLICE_LITERAL("/entries/")

static bool has_small_acl(const struct zk_create_ttl_request *create)
{
    size_t bytes = 0;

    if (create->acl_count > LOCK_ACL_ENTRIES_MAX) {
        return false;
    }
    for (size_t i = 0; i < create->acl_count; i++) {
        bytes += create->acl[i].id.scheme.len + create->acl[i].id.id.len;
    }
    return bytes <= LOCK_ACL_BYTES_MAX;
}

/* Returns true if the usage has reached twice the hard limit plus `extra`,
 * which is the ceiling for creating lock znodes. A negative limit means that
 * there is no limit. */
static bool usage_at_ceiling(int64_t used, int64_t limit, int64_t extra)
{
    return limit >= 0 && used >= extra && (used - extra) / 2 >= limit;
}

/* Returns true if every quota that covers the lock znode is below its ceiling
 * (twice the hard limit plus a margin). Only committed usage is checked, so
 * proposals in flight can exceed the ceiling. */
static bool quotas_below_ceiling(const struct tree *tree,
                                 struct slice lock_path)
{
    struct tree_limit limit = {0};

    while (tree_next_covering_quota(tree, lock_path, &limit)) {
        if (usage_at_ceiling(limit.used.count, limit.hard.count,
                             CEILING_EXTRA_COUNT) ||
            usage_at_ceiling(limit.used.bytes, limit.hard.bytes,
                             CEILING_EXTRA_BYTES)) {
            return false;
        }
    }
    return true;
}

static struct slice find_item_for_lock(const struct tree *tree,
                                       struct slice lock_path,
                                       struct arena *arena)
{
    struct slice parent = path_parent(lock_path), name = path_name(lock_path);
    size_t queue_len, len;
    uint8_t *item;

    if (!slice_ends_with(parent, TAKEN) || !path_is_valid(lock_path) ||
        !quotas_below_ceiling(tree, lock_path)) {
        return (struct slice){NULL, 0};
    }
    queue_len = parent.len - TAKEN.len;
    len = queue_len + ENTRIES.len + name.len;
    item = ARENA_NEW(arena, uint8_t, len);
    memcpy(item, parent.ptr, queue_len);
    memcpy(item + queue_len, ENTRIES.ptr, ENTRIES.len);
    memcpy(item + len - name.len, name.ptr, name.len);
    return tree_find(tree, slice_make(item, len)) == NULL
               ? (struct slice){NULL, 0}
               : slice_make(item, len);
}

struct slice queue_item_being_locked(const struct tree *tree,
                                     const struct client_request *request,
                                     struct arena *arena)
{
    if (request->op == ZK_OP_MULTI && request->multi.count == 2 &&
        request->multi.ops[0].op == ZK_OP_CHECK) {
        request = &request->multi.ops[1];
    }
    if ((request->op == ZK_OP_CREATE || request->op == ZK_OP_CREATE2) &&
        request->create.flags == ZK_EPHEMERAL &&
        request->create.data.len <= LOCK_DATA_MAX &&
        has_small_acl(&request->create) &&
        slice_starts_with(request->create.path, SLICE_LITERAL("/")) &&
        request->create.path.len > TAKEN.len) {
        return find_item_for_lock(tree, request->create.path, arena);
    }
    return (struct slice){NULL, 0};
}
