/* Encodes and decodes the names of the znodes that define subtree ACLs. A name
 * is the protected path with "%" escaped as "%25" and "/" as "%2F". The prefix
 * "try:" indicates dry-run mode. */
#include "proto/fence.h"

#include "proto/path.h"

#define TRIAL SLICE_LITERAL("try:")
#define SLASH SLICE_LITERAL("%2F")
#define PERCENT SLICE_LITERAL("%25")

const struct zk_acl fence_parent_acl = {
    ZK_PERM_ALL,
    {{(const uint8_t *)"super", 5}, {(const uint8_t *)"fences", 6}}};

bool fence_is_parent_acl(const struct zk_acl *acl, size_t count)
{
    return count == 1 && acl->perms == fence_parent_acl.perms &&
           slice_equal(acl->id.scheme, fence_parent_acl.id.scheme) &&
           slice_equal(acl->id.id, fence_parent_acl.id.id);
}

bool fence_path_is_valid(struct slice path)
{
    return path.len <= FENCE_PATH_MAX && path_is_valid(path) &&
           !path_is_within(path, SLICE_LITERAL("/zookeeper"));
}

static size_t append_slice(uint8_t *text, size_t at, struct slice part)
{
    memcpy(text + at, part.ptr, part.len);
    return at + part.len;
}

struct slice fence_node_path(struct slice path, enum fence_kind kind,
                             struct arena *arena)
{
    struct slice parent = SLICE_LITERAL(FENCES_PATH "/");
    uint8_t *text = ARENA_NEW(arena, uint8_t,
                              parent.len + TRIAL.len + SLASH.len * path.len);
    size_t len = append_slice(text, 0, parent);

    if (kind == FENCE_TRIAL) {
        len = append_slice(text, len, TRIAL);
    }
    for (size_t i = 0; i < path.len; i++) {
        len = append_slice(text, len,
                           path.ptr[i] == '/'   ? SLASH
                           : path.ptr[i] == '%' ? PERCENT
                                                : slice_make(path.ptr + i, 1));
    }
    return slice_make(text, len);
}

bool fence_name_parse(struct slice name, struct arena *arena,
                      struct slice *path, enum fence_kind *kind)
{
    uint8_t *text = ARENA_NEW(arena, uint8_t, FENCE_PATH_MAX);
    size_t len = 0;

    *kind = slice_starts_with(name, TRIAL) ? FENCE_TRIAL : FENCE_ENFORCED;
    if (*kind == FENCE_TRIAL) {
        name = slice_after(name, TRIAL.len);
    }
    while (name.len > 0 && len < FENCE_PATH_MAX) {
        bool slash = slice_starts_with(name, SLASH);
        bool escaped = slash || slice_starts_with(name, PERCENT);

        if (name.ptr[0] == '%' && !escaped) {
            return false;
        }
        text[len++] = slash ? '/' : name.ptr[0];
        name = slice_after(name, escaped ? SLASH.len : 1);
    }
    *path = slice_make(text, len);
    return name.len == 0 && fence_path_is_valid(*path);
}
