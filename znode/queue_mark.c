/* Recognizes requests that mark an item of a queue as taken. */
#include "znode/queue_mark.h"

#include <string.h>

#include "proto/path.h"

#define MARK_DATA_MAX 32 /* the ID of the consumer */
#define MARK_ACL_ENTRIES_MAX 8
#define MARK_ACL_BYTES_MAX 1024
#define TAKEN SLICE_LITERAL("/taken")
#define ENTRIES SLICE_LITERAL("/entries/")

static bool has_small_acl(const struct zk_create_ttl_request *create)
{
    size_t bytes = 0;

    if (create->acl_count > MARK_ACL_ENTRIES_MAX) {
        return false;
    }
    for (size_t i = 0; i < create->acl_count; i++) {
        bytes += create->acl[i].id.scheme.len + create->acl[i].id.id.len;
    }
    return bytes <= MARK_ACL_BYTES_MAX;
}

static bool has_item(const struct tree *tree, struct slice mark,
                     struct arena *arena)
{
    struct slice parent = path_parent(mark), name = path_name(mark);
    size_t queue_len, len;
    uint8_t *item;

    if (!slice_ends_with(parent, TAKEN) || !path_is_valid(mark)) {
        return false;
    }
    queue_len = parent.len - TAKEN.len;
    len = queue_len + ENTRIES.len + name.len;
    item = ARENA_NEW(arena, uint8_t, len);
    memcpy(item, parent.ptr, queue_len);
    memcpy(item + queue_len, ENTRIES.ptr, ENTRIES.len);
    memcpy(item + len - name.len, name.ptr, name.len);
    return tree_find(tree, slice_make(item, len)) != NULL;
}

struct slice queue_mark_path(const struct tree *tree,
                             const struct client_request *request,
                             struct arena *arena)
{
    if (request->op == ZK_OP_MULTI && request->multi.count == 2 &&
        request->multi.ops[0].op == ZK_OP_CHECK) {
        request = &request->multi.ops[1];
    }
    if ((request->op == ZK_OP_CREATE || request->op == ZK_OP_CREATE2) &&
        request->create.flags == ZK_EPHEMERAL &&
        request->create.data.len <= MARK_DATA_MAX &&
        has_small_acl(&request->create) &&
        slice_starts_with(request->create.path, SLICE_LITERAL("/")) &&
        request->create.path.len > TAKEN.len &&
        has_item(tree, request->create.path, arena)) {
        return request->create.path;
    }
    return (struct slice){NULL, 0};
}
