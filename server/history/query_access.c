/* Decides which historical data a client may read. The current ACLs are also
 * taken from the index, so that the history thread never needs the event loop's
 * tree. */
#include "proto/path.h"
#include "server/history/query.h"

#define CHECK_LIFETIME_MS 10000

bool access_allowed_by_fences(struct query_context *query, struct node_ref ref,
                              enum zk_perm perm)
{
    return fences_find_denying(query, ref, perm) == 0;
}

bool access_allowed_by_acl(struct query_context *query, struct chapter *chapter,
                           uint64_t acl, enum zk_perm perm)
{
    const struct zk_acl *list;
    size_t count;

    if (query->super || query->sources->skip_acl) {
        return true;
    }
    list = index_peek_acl(chapter->index, acl, &count);
    return query_acl_allows(query, list, count, perm);
}

/* Checks the last ACL of a znode that does not appear in the current chapter,
 * by searching the older chapters. If the znode still existed at the end of an
 * older chapter, it was deleted during a gap in the history. Its last ACL is
 * then unknown, so access is denied. */
static bool older_chapter_acl_allows(struct query_context *query,
                                     struct slice path, enum zk_perm perm)
{
    for (struct chapter *c = query->live->older; c != NULL; c = c->older) {
        struct index *index = query_get_index(query, c);
        struct historical_node node;
        enum node_state state;

        if (index == NULL) {
            return false;
        }
        state = index_node_at(index, path,
                              position_after(chapter_last_zxid(c, 0)), &node);
        if (state != NODE_UNKNOWN) {
            return state == NODE_DELETED &&
                   access_allowed_by_acl(query, c, node.acl, perm);
        }
    }
    return false;
}

/* Returns the deepest existing ancestor of a path that does not exist. A binary
 * search works because the ancestors of an existing znode exist too. */
static struct slice find_existing_ancestor(struct index *index,
                                           struct slice path)
{
    size_t exists = 1, missing = path.len;
    struct historical_node node;

    for (;;) {
        size_t len = (exists + missing) / 2;

        while (len < missing && (len <= exists || path.ptr[len] != '/')) {
            len++;
        }
        if (len == missing) {
            len = path_parent(slice_make(path.ptr, missing)).len;
        }
        if (len <= exists) {
            return slice_make(path.ptr, exists);
        }
        if (index_latest_node(index, slice_make(path.ptr, len), &node) ==
            NODE_EXISTS) {
            exists = len;
        } else {
            missing = len;
        }
    }
}

/* Returns true if the client may read the nearest existing ancestor of a
 * deleted path. The result is cached, because it also applies to all deleted
 * ancestors of the path. */
static bool existing_ancestor_is_readable(struct query_context *query,
                                          struct slice path)
{
    struct chapter *live = query->live;
    struct historical_node node;

    if (path.len > query->ancestor_len &&
        path_is_within(buf_bytes(&query->deleted), path)) {
        return query->ancestor_readable;
    }
    buf_clear(&query->deleted);
    buf_append(&query->deleted, path);
    path = path.len > 1 ? find_existing_ancestor(live->index, path) : path;
    (void)index_latest_node(live->index, path, &node);
    query->ancestor_len = path.len;
    query->ancestor_readable =
        access_allowed_by_acl(query, live, node.acl, ZK_PERM_READ);
    return query->ancestor_readable;
}

static bool acl_allows_now(struct query_context *query, struct slice path,
                           enum zk_perm perm)
{
    struct chapter *live = query->live;
    struct historical_node node;
    enum node_state state;

    if (query->super || query->sources->skip_acl) {
        return true;
    }
    state = index_latest_node(live->index, path, &node);
    if (state == NODE_UNKNOWN
            ? !older_chapter_acl_allows(query, path, perm)
            : !access_allowed_by_acl(query, live, node.acl, perm)) {
        return false;
    }
    return state == NODE_EXISTS || existing_ancestor_is_readable(query, path);
}

static bool subtree_acls_allow_now(struct query_context *query,
                                   struct slice path, enum zk_perm perm)
{
    return access_allowed_by_fences(
        query, (struct node_ref){query->live, position_after(UINT64_MAX), path},
        perm);
}

bool access_allowed_now(struct query_context *query, struct slice path,
                        enum zk_perm perm)
{
    return subtree_acls_allow_now(query, path, perm) &&
           acl_allows_now(query, path, perm);
}

/* If the znode with this czxid has been deleted and its path reused, checks the
 * ACL that the znode had when it was deleted. This prevents a client from
 * gaining access to a deleted znode by creating a new znode at the same
 * path. */
static bool acl_at_deletion_allows(struct query_context *query,
                                   struct node_ref ref, zxid_t czxid,
                                   enum zk_perm perm)
{
    struct historical_node node;
    uint64_t acl;

    if (query->super || query->sources->skip_acl ||
        (index_latest_node(query->live->index, ref.path, &node) !=
             NODE_UNKNOWN &&
         node.czxid == czxid)) {
        return true;
    }
    for (struct chapter *c = ref.chapter; c != NULL; c = c->newer) {
        struct index *index = query_get_index(query, c);

        if (index != NULL && index_last_acl(index, ref.path, czxid, &acl)) {
            return access_allowed_by_acl(query, c, acl, perm);
        }
    }
    return false;
}

bool access_allowed_then_and_now(struct query_context *query,
                                 struct node_ref ref,
                                 const struct historical_node *node,
                                 enum zk_perm perm)
{
    return access_allowed_by_fences(query, ref, perm) &&
           access_allowed_by_acl(query, ref.chapter, node->acl, perm) &&
           access_allowed_now(query, ref.path, perm) &&
           acl_at_deletion_allows(query, ref, node->czxid, perm);
}

/* Looks for the saved progress of an interrupted permission check on this
 * change's ancestors. Returns the path length at which the check resumes, or
 * the length of the whole path if nothing was saved. */
static size_t restore_ancestor_check(struct query_context *query,
                                     struct node_ref ref)
{
    for (size_t i = 0; i < ANCESTOR_CHECKS; i++) {
        struct ancestor_check *check = &query->sources->ancestor_checks[i];

        if (query->sources->retention.now.monotonic_ms < check->expires_ms &&
            check->conn_id == query->question->conn_id &&
            check->position.zxid == ref.position.zxid &&
            check->position.part == ref.position.part) {
            check->expires_ms = 0;
            return min_size(check->checked_len, ref.path.len);
        }
    }
    return ref.path.len;
}

/* Saves the progress of an interrupted permission check on a znode's ancestors,
 * reusing the slot that expires first. */
static void save_ancestor_check(struct query_context *query,
                                struct node_ref ref, size_t checked_len)
{
    struct ancestor_check *checks = query->sources->ancestor_checks;
    struct ancestor_check *check = checks;

    for (size_t i = 1; i < ANCESTOR_CHECKS; i++) {
        check = checks[i].expires_ms < check->expires_ms ? &checks[i] : check;
    }
    *check = (struct ancestor_check){
        query->question->conn_id, ref.position, checked_len,
        query->sources->retention.now.monotonic_ms + CHECK_LIFETIME_MS};
}

/* Checks subtree ACLs only for the parent, because that check covers all other
 * ancestors. */
bool access_allowed_to_ancestors(struct query_context *query,
                                 struct node_ref ref)
{
    struct readable_parent *known = &query->parent;
    struct index *index = ref.chapter->index;
    struct slice path = ref.path;
    /* The check cannot be resumed for a change to a subtree ACL, because such
     * an event uses the position after its transaction, which does not identify
     * a path. */
    bool resumable = ref.position.part != UINT32_MAX;
    uint64_t work_max;
    zxid_t since;

    if (query->super || path.len <= query->request.path.len ||
        (known->chapter == ref.chapter && known->since < ref.position.zxid &&
         slice_equal(buf_bytes(&known->path), path_parent(path)))) {
        return true;
    }
    if (!subtree_acls_allow_now(query, path_parent(path), ZK_PERM_READ)) {
        return false;
    }
    work_max = query_total_work(query) + PAGE_WORK;
    path.len = restore_ancestor_check(query, ref);
    since = path.len < ref.path.len ? UINT64_MAX : 0;
    while (path.len > query->request.path.len) {
        struct historical_node node;
        enum node_state state;

        if (resumable && query_total_work(query) > work_max) {
            save_ancestor_check(query, ref, path.len);
            query->interrupted = true;
            return false;
        }
        path = path_parent(path);
        state = index_latest_node(index, path, &node);
        if (state == NODE_EXISTS && node.acl_zxid < ref.position.zxid) {
            since = node.acl_zxid > since ? node.acl_zxid : since;
        } else if ((state == NODE_DELETED && resumable &&
                    node.acl_zxid < ref.position.zxid) ||
                   index_node_at(index, path, ref.position, &node) ==
                       NODE_EXISTS) {
            /* The ancestors of a changed znode existed during the change. An
             * older last ACL therefore applied then, and needs no search. */
            since = UINT64_MAX;
        } else {
            return false;
        }
        if (!access_allowed_by_acl(query, ref.chapter, node.acl,
                                   ZK_PERM_READ) ||
            !acl_allows_now(query, path, ZK_PERM_READ) ||
            !acl_at_deletion_allows(
                query, (struct node_ref){ref.chapter, ref.position, path},
                node.czxid, ZK_PERM_READ)) {
            return false;
        }
    }
    known->chapter = ref.chapter;
    known->since = since;
    buf_clear(&known->path);
    buf_append(&known->path, path_parent(ref.path));
    return true;
}

/* Compares the data too, because one transaction can write a znode, or even
 * create it, several times. */
static bool has_same_value(const struct historical_node *a,
                           const struct historical_node *b)
{
    return a->czxid == b->czxid && a->mzxid == b->mzxid &&
           a->version == b->version && a->data.size == b->data.size &&
           a->data.crc == b->data.crc;
}

/* Returns true if the znode still held the value when the client began to
 * follow it, or received the value later. */
static bool was_followed(struct query_context *query, struct node_ref ref,
                         const struct historical_node *node)
{
    zxid_t since = query->followed_since;
    struct chapter *chapter = query->live;
    struct historical_node then;

    if (ref.position.zxid > since) {
        return true;
    }
    if (since == ZK_HISTORY_NOW) {
        return false;
    }
    while (chapter != ref.chapter && chapter->head.base > since) {
        chapter = chapter->older;
    }
    /* If `since` is in a gap, the value may have been replaced in that gap. */
    return query_get_index(query, chapter) != NULL &&
           (chapter == query->live || since <= chapter_last_zxid(chapter, 0)) &&
           index_node_at(chapter->index, ref.path, position_after(since),
                         &then) == NODE_EXISTS &&
           has_same_value(node, &then);
}

bool access_allowed_to_value(struct query_context *query, struct node_ref ref,
                             const struct historical_node *node)
{
    const struct node_ref now = {query->live, position_after(UINT64_MAX),
                                 ref.path};
    const struct zk_acl *acl;
    struct historical_node latest;
    size_t count;

    if (query->super || query->question->administers ||
        was_followed(query, ref, node) ||
        (index_latest_node(query->live->index, ref.path, &latest) ==
             NODE_EXISTS &&
         has_same_value(node, &latest))) {
        return true;
    }
    acl = index_peek_acl(ref.chapter->index, node->acl, &count);
    ref.position = position_after(ref.position.zxid);
    return query_acl_names_client(query, acl, count) ||
           fences_name_client(query, ref) || fences_name_client(query, now);
}
