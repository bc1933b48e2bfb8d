/* Decides which znodes and times a path index contains. */
#include "server/history/scope.h"

#include "base/mem.h"
#include "proto/fence.h"
#include "proto/path.h"

bool scope_from_request(const struct zk_history_request *request,
                        struct index_scope *scope)
{
    bool by_time = (request->options & ZK_HISTORY_BY_TIME) != 0;

    *scope = (struct index_scope){
        .path = request->path,
        .times_ms = {by_time ? request->time : SCOPE_NO_TIME,
                     request->since_time > 0 ? request->since_time - 1
                                             : SCOPE_NO_TIME}};
    return request->depth == 0 && (request->question == ZK_HISTORY_LOG ||
                                   request->question == ZK_HISTORY_STATE);
}

struct index_scope *scope_copy(const struct index_scope *scope)
{
    struct index_scope *copy = mem_zalloc(sizeof(*copy) + scope->path.len);

    memcpy(copy + 1, scope->path.ptr, scope->path.len);
    copy->path = slice_make(copy + 1, scope->path.len);
    memcpy(copy->times_ms, scope->times_ms, sizeof(copy->times_ms));
    return copy;
}

bool scope_includes(const struct index_scope *scope,
                    const struct index_scope *wanted)
{
    for (size_t i = 0; i < SCOPE_TIMES; i++) {
        if (wanted->times_ms[i] != SCOPE_NO_TIME &&
            wanted->times_ms[i] != scope->times_ms[i]) {
            return false;
        }
    }
    return slice_equal(scope->path, wanted->path);
}

/* Returns true if path is the znode, one of the znode's ancestors, or one of
 * the znode's children. */
static bool is_near(struct slice path, struct slice znode)
{
    if (path.len <= znode.len) {
        return path.len == 1 || path_is_within(znode, path);
    }
    return (znode.len == 1 || path_is_within(path, znode)) &&
           memchr(path.ptr + znode.len + 1, '/', path.len - znode.len - 1) ==
               NULL;
}

/* The children determine the znode's stat. The ancestors and the znodes that
 * store subtree ACLs determine who may read the znode. The scope contains the
 * parent of each of these znodes, so it forms a consistent tree. */
bool scope_has_path(const struct index_scope *scope, struct slice path)
{
    return scope == NULL || is_near(path, scope->path) ||
           is_near(path, SLICE_LITERAL(FENCES_PATH));
}

bool scope_has_time_between(const struct index_scope *scope, int64_t from_ms,
                            int64_t to_ms)
{
    for (size_t i = 0; i < SCOPE_TIMES; i++) {
        if (from_ms <= scope->times_ms[i] && scope->times_ms[i] < to_ms) {
            return true;
        }
    }
    return false;
}
