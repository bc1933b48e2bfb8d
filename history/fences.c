/* Checks the subtree ACLs (fences) that were in effect at a point in time,
 * using the same rules as znode/fence.c. Only the subtree ACLs of the path and
 * its ancestors are read from the index, so the cost of a check does not depend
 * on the total number of subtree ACLs. */
#include "history/asking.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "znode/acl.h"
#include "znode/quota.h"

#define FENCES SLICE_LITERAL(FENCES_PATH)

/* Returns true if any subtree ACL existed at this position. An ordinary znode
 * that a client has created at FENCES_PATH does not count. */
static bool fences_existed(struct index *index, struct position position)
{
    const struct zk_acl *acl;
    struct past_node parent;
    size_t count;

    if (index_node_at(index, FENCES, position, &parent) != NODE_EXISTS) {
        return false;
    }
    acl = index_acl(index, parent.acl, &count);
    return parent.children.count > 0 && fence_is_parent_acl(acl, count);
}

/* Returns true if an enforced subtree ACL on sight.path denies access. Does not
 * check the ancestors of the path. */
static bool refuses(struct asking *asking, struct sight sight,
                    enum zk_perm perm)
{
    struct index *index = sight.chapter->index;
    const struct zk_acl *acl;
    struct past_node node;
    struct slice path;
    size_t count;

    if (!fence_path_is_valid(sight.path)) {
        return false;
    }
    arena_reset(asking->scratch);
    path = fence_node_path(sight.path, FENCE_ENFORCED, asking->scratch);
    /* Call index_latest() first, because only that function caches the fact
     * that a znode has never existed. */
    if (index_latest(index, path, &node) == NODE_UNKNOWN ||
        index_node_at(index, path, sight.position, &node) != NODE_EXISTS) {
        return false;
    }
    acl = index_acl(index, node.acl, &count);
    return node.data.size > 0 || count == 0 ||
           !acl_allows(acl, count, perm, asking->question->auth,
                       asking->question->auth_count);
}

size_t fences_refusing(struct asking *asking, struct sight sight,
                       enum zk_perm perm)
{
    struct index *index = sight.chapter->index;
    struct slice subject = sight.path;
    struct past_node parent;

    sight.position = position_after(sight.position.zxid);
    if (asking->super || index_latest(index, FENCES, &parent) == NODE_UNKNOWN ||
        slice_equal_text(subject, "/zookeeper/config")) {
        return 0;
    }
    if (path_is_within(sight.path, FENCES)) {
        return fences_existed(index, sight.position) ? FENCES.len : 0;
    }
    if (path_is_within(subject, QUOTA_ROOT)) {
        subject = slice_after(subject, QUOTA_ROOT.len);
    }
    subject = subject.len == 0 ? SLICE_LITERAL("/") : subject;
    for (size_t len = 1; len <= min_size(subject.len, FENCE_PATH_MAX); len++) {
        if (len == 1 || len == subject.len || subject.ptr[len] == '/') {
            sight.path = slice_make(subject.ptr, len);
            if (refuses(asking, sight, perm)) {
                return fences_existed(index, sight.position) ? len : 0;
            }
        }
    }
    return 0;
}
