/* Checks the subtree ACLs (fences) that were in effect at a point in time,
 * using the same rules as znode/fence.c. Only the subtree ACLs of the path and
 * its ancestors are read from the index, so the cost of a check does not depend
 * on the total number of subtree ACLs. */
#include "proto/fence.h"
#include "proto/path.h"
#include "server/history/query.h"
#include "znode/quota.h"

#define FENCES SLICE_LITERAL(FENCES_PATH)

/* Returns true if any subtree ACL existed at this position. An ordinary znode
 * that a client has created at FENCES_PATH does not count. */
static bool any_subtree_acl_existed(struct index *index,
                                    struct change_position position)
{
    const struct zk_acl *acl;
    struct historical_node parent;
    size_t count;

    if (index_node_at(index, FENCES, position, &parent) != NODE_EXISTS) {
        return false;
    }
    acl = index_peek_acl(index, parent.acl, &count);
    return parent.children.count > 0 && fence_is_parent_acl(acl, count);
}

/* Looks up the znode that stores the enforced subtree ACL of ref.path. Returns
 * false if the path has none. */
static bool find_subtree_acl(struct query_context *query, struct node_ref ref,
                             struct historical_node *node)
{
    struct index *index = ref.chapter->index;
    struct slice path;

    if (!fence_path_is_valid(ref.path)) {
        return false;
    }
    arena_reset(query->scratch);
    path = fence_node_path(ref.path, FENCE_ENFORCED, query->scratch);
    /* Call index_latest_node() first, because only that function caches the
     * fact that a znode has never existed. */
    return index_latest_node(index, path, node) != NODE_UNKNOWN &&
           index_node_at(index, path, ref.position, node) == NODE_EXISTS;
}

/* Returns true if an enforced subtree ACL on ref.path denies access. Does not
 * check the ancestors of the path. */
static bool subtree_acl_denies_access(struct query_context *query,
                                      struct node_ref ref, enum zk_perm perm)
{
    const struct zk_acl *acl;
    struct historical_node node;
    size_t count;

    if (!find_subtree_acl(query, ref, &node)) {
        return false;
    }
    acl = index_peek_acl(ref.chapter->index, node.acl, &count);
    return node.data.size > 0 || count == 0 ||
           !query_acl_allows(query, acl, count, perm);
}

/* Returns the path whose subtree ACLs cover a znode. A quota znode is covered
 * like the path that it limits. */
static struct slice covered_path(struct slice path)
{
    if (path_is_within(path, QUOTA_ROOT)) {
        path = slice_after(path, QUOTA_ROOT.len);
    }
    return path.len == 0 ? SLICE_LITERAL("/") : path;
}

/* Returns the length of the longest common ancestor of two paths, which may be
 * one of the paths itself. Returns 0 if either path is empty. */
static size_t common_ancestor_len(struct slice a, struct slice b)
{
    size_t shorter = min_size(a.len, b.len), common = min_size(shorter, 1);

    for (size_t len = 1; len <= shorter && a.ptr[len - 1] == b.ptr[len - 1];
         len++) {
        if ((len == a.len || a.ptr[len] == '/') &&
            (len == b.len || b.ptr[len] == '/')) {
            common = len;
        }
    }
    return common;
}

/* Returns the path length of the outermost subtree ACL that denies access to
 * ref.path, or 0 if there is none. */
static size_t find_outermost_denying_acl(struct query_context *query,
                                         struct node_ref ref, enum zk_perm perm)
{
    struct unfenced_path *known = ref.position.zxid == UINT64_MAX
                                      ? &query->unfenced_now
                                      : &query->unfenced_then;
    struct slice subject = ref.path;
    size_t passed = 0, denying = 0;

    if (known->chapter == ref.chapter && known->zxid == ref.position.zxid &&
        known->perm == perm) {
        passed = common_ancestor_len(buf_bytes(&known->path), subject);
    }
    for (size_t len = passed + 1;
         denying == 0 && len <= min_size(subject.len, FENCE_PATH_MAX); len++) {
        if (len == 1 || len == subject.len || subject.ptr[len] == '/') {
            ref.path = slice_make(subject.ptr, len);
            if (subtree_acl_denies_access(query, ref, perm)) {
                denying = len;
            } else {
                passed = len;
            }
        }
    }
    known->chapter = ref.chapter;
    known->zxid = ref.position.zxid;
    known->perm = perm;
    buf_clear(&known->path);
    buf_append(&known->path, slice_make(subject.ptr, passed));
    return denying;
}

size_t fences_find_denying(struct query_context *query, struct node_ref ref,
                           enum zk_perm perm)
{
    struct index *index = ref.chapter->index;
    struct slice subject = ref.path;
    struct historical_node parent;
    size_t len;

    ref.position = position_after(ref.position.zxid);
    if (query->super ||
        index_latest_node(index, FENCES, &parent) == NODE_UNKNOWN ||
        slice_equal_text(subject, "/zookeeper/config")) {
        return 0;
    }
    if (path_is_within(ref.path, FENCES)) {
        return any_subtree_acl_existed(index, ref.position) ? FENCES.len : 0;
    }
    ref.path = covered_path(subject);
    len = find_outermost_denying_acl(query, ref, perm);
    return len > 0 && any_subtree_acl_existed(index, ref.position) ? len : 0;
}

bool fences_name_client(struct query_context *query, struct node_ref ref)
{
    struct index *index = ref.chapter->index;
    struct slice subject = covered_path(ref.path);
    struct historical_node node;

    if (index_latest_node(index, FENCES, &node) == NODE_UNKNOWN ||
        !any_subtree_acl_existed(index, ref.position)) {
        return false;
    }
    for (size_t len = 1; len <= min_size(subject.len, FENCE_PATH_MAX); len++) {
        ref.path = slice_make(subject.ptr, len);
        if ((len == 1 || len == subject.len || subject.ptr[len] == '/') &&
            find_subtree_acl(query, ref, &node)) {
            size_t count;
            const struct zk_acl *acl = index_peek_acl(index, node.acl, &count);

            if (query_acl_names_client(query, acl, count)) {
                return true;
            }
        }
    }
    return false;
}
