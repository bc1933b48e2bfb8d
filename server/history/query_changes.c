/* Answers ZK_HISTORY_CHANGES queries, which provide the change feed.
 *
 * A subscriber that applies the feed has exactly the znodes that it could read
 * by walking down from its path. A change is omitted if the client may no
 * longer read the znode, and a later entry then removes that znode or one of
 * its ancestors. For this to work, a removal is reported whenever the client
 * may list the parent, even if the entry can contain only the name. */
#include "proto/fence.h"
#include "proto/path.h"
#include "server/history/query.h"
#include "znode/quota.h"

/* The maximum number of changes examined for one page, unless they belong to a
 * single transaction. */
#define STEPS_MAX 50000
/* To avoid ending a page in the middle of a transaction, a query may do up to
 * this many times the normal work of a page. */
#define TXN_PAGES_MAX 4

/* Adds a change to the page. This function, report_change() and
 * report_subtree_acl_change() return false if the page is full. */
static bool add_change_if_space(struct query_context *query,
                                struct node_ref ref,
                                const struct historical_change *change,
                                bool name_only)
{
    if (!page_has_space(query, ref, name_only ? NULL : &change->node)) {
        return false;
    }
    (void)page_add_change(query, ref, change, name_only);
    return true;
}

static struct node_ref ref_before_txn(struct node_ref ref)
{
    ref.position = position_after(ref.position.zxid - 1);
    return ref;
}

static bool may_list_parent(struct query_context *query, struct node_ref ref)
{
    return ref.path.len == query->request.path.len ||
           (access_allowed_to_ancestors(query, ref) &&
            access_allowed_now(query, path_parent(ref.path), ZK_PERM_READ));
}

/* Adds a change to the page if the client may see it. An ACL change that grants
 * or revokes read access is reported as the znode appearing or disappearing. */
static bool report_change(struct query_context *query, struct node_ref ref,
                          struct historical_change change)
{
    bool removes =
        change.kind == ZK_HISTORY_DELETED || change.kind == ZK_HISTORY_EXPIRED;
    bool read, reads, readable;

    /* Skip the change if a subtree ACL denied access before the transaction. If
     * the transaction lifts that restriction, an APPEARED entry covers the
     * change. This check is first, so that the ACL of a hidden znode cannot set
     * query->address_matters. */
    if (!access_allowed_by_fences(query, ref_before_txn(ref), ZK_PERM_READ)) {
        return true;
    }
    reads = access_allowed_by_acl(query, ref.chapter, change.node.acl,
                                  ZK_PERM_READ);
    read = change.kind != ZK_HISTORY_ACL_SET
               ? reads
               : access_allowed_by_acl(query, ref.chapter, change.acl_before,
                                       ZK_PERM_READ);
    if (!read && !reads) {
        return true;
    }
    if (read != reads) {
        change.kind = reads ? ZK_HISTORY_APPEARED : ZK_HISTORY_GONE;
    }
    readable =
        access_allowed_then_and_now(query, ref, &change.node, ZK_PERM_READ);
    if (removes || !reads
            ? !may_list_parent(query, ref)
            : !readable || !access_allowed_to_ancestors(query, ref)) {
        return true;
    }
    return add_change_if_space(query, ref, &change, !readable);
}

/* Reports that the subtree at ref.path has become readable or unreadable. One
 * transaction can change several subtree ACLs above a path, so the change is
 * reported only for the outermost subtree ACL that denies access. fence_len is
 * the path length of the subtree ACL that has changed. */
static void report_visibility_change(struct query_context *query,
                                     struct node_ref ref,
                                     struct historical_change change,
                                     size_t fence_len)
{
    struct slice top = query->request.path;
    struct node_ref seen;
    size_t before, after;
    bool reads;

    if (ref.path.len == 1 || path_is_within(top, ref.path)) {
        ref.path = top;
    }
    if (!query_covers_path(query, ref.path)) {
        return;
    }
    ref.position = position_after(ref.position.zxid);
    before = fences_find_denying(query, ref_before_txn(ref), ZK_PERM_READ);
    after = fences_find_denying(query, ref, ZK_PERM_READ);
    reads = after == 0;
    seen = reads ? ref : ref_before_txn(ref);
    if ((reads ? before != fence_len : before != 0 || after != fence_len) ||
        index_node_at(ref.chapter->index, ref.path, seen.position,
                      &change.node) != NODE_EXISTS ||
        !access_allowed_by_acl(query, ref.chapter, change.node.acl,
                               ZK_PERM_READ) ||
        !may_list_parent(query, seen) ||
        (reads && !access_allowed_then_and_now(query, ref, &change.node,
                                               ZK_PERM_READ))) {
        return;
    }
    change.kind = reads ? ZK_HISTORY_APPEARED : ZK_HISTORY_GONE;
    (void)page_add_change(query, ref, &change, !reads);
}

/* Returns true if this is the transaction's last change to the path. Replacing
 * a subtree ACL deletes and creates its znode in the same transaction. */
static bool is_last_in_txn(struct node_ref ref)
{
    struct found_change last;

    return index_change_before(ref.chapter->index, ref.path,
                               position_after(ref.position.zxid), &last) &&
           last.position.part == ref.position.part;
}

static bool overlaps_request(const struct query_context *query,
                             struct slice path)
{
    return path.len == 1 || path_is_within(query->request.path, path) ||
           query_covers_path(query, path);
}

/* If the change modifies a subtree ACL, reports its effect on the subtree and
 * on the subtree's quota znodes, which the ACL also covers. The two entries
 * start a new page, because one change cannot be split across pages. */
static bool report_subtree_acl_change(struct query_context *query,
                                      struct node_ref ref,
                                      const struct historical_change *change)
{
    struct buf bytes = {0};
    struct slice fenced, quotas;
    enum fence_kind kind;
    bool fits = true;

    arena_reset(query->scratch);
    if (query->super || ref.path.len < sizeof(FENCES_PATH) ||
        !slice_equal_text(path_parent(ref.path), FENCES_PATH) ||
        !fence_name_parse(path_name(ref.path), query->scratch, &fenced,
                          &kind) ||
        kind != FENCE_ENFORCED) {
        return true;
    }
    buf_append(&bytes, QUOTA_ROOT);
    buf_append(&bytes, fenced);
    quotas = buf_bytes(&bytes);
    fenced = slice_after(quotas, QUOTA_ROOT.len);
    if ((overlaps_request(query, fenced) || overlaps_request(query, quotas)) &&
        is_last_in_txn(ref)) {
        fits = query->response.entries_count == 0;
        if (fits) {
            ref.path = fenced;
            report_visibility_change(query, ref, *change, fenced.len);
        }
        if (fits && fenced.len > 1) {
            ref.path = quotas;
            report_visibility_change(query, ref, *change, fenced.len);
        }
    }
    buf_deinit(&bytes);
    return fits;
}

/* Counts a step, and returns true if the page has reached its work limit. A
 * page ends at a transaction boundary unless the transaction is very large. */
static bool page_work_exhausted(struct query_context *query, bool between_txns)
{
    if (++query->steps == 1) {
        /* Always allow the first step, so that every page makes progress. */
        return false;
    }
    return between_txns
               ? query->steps > STEPS_MAX || query_exceeds_work_limit(query, 1)
               : query_exceeds_work_limit(query, TXN_PAGES_MAX);
}

/* Adds the chapter's changes after *cursor to the page, and advances *cursor.
 * Returns false if the page ends before the chapter does. */
static bool report_chapter_changes(struct query_context *query,
                                   struct chapter *chapter,
                                   struct change_position *cursor)
{
    zxid_t last =
        chapter_last_zxid(chapter, query->sources->retention.now.zxid);
    struct found_change found;

    for (bool more = index_walk_from(chapter->index, *cursor, &found);
         more && found.position.zxid <= last;
         more = index_walk_next(chapter->index, &found)) {
        struct node_ref ref = {chapter, found.position, found.path};

        if (found.position.zxid > cursor->zxid) {
            *cursor = position_after(cursor->zxid);
        }
        if (page_work_exhausted(query, cursor->part == UINT32_MAX) ||
            query->err != 0 ||
            !report_subtree_acl_change(query, ref, &found.change) ||
            (query_covers_path(query, found.path) &&
             !report_change(query, ref, found.change)) ||
            query->interrupted) {
            return false;
        }
        *cursor = found.position;
    }
    *cursor = position_after(last > cursor->zxid ? last : cursor->zxid);
    return true;
}

/* Sets ZK_HISTORY_ENDS_TXN on the last entry of each transaction, unless the
 * page ends in the middle of that transaction. */
static void mark_transaction_ends(struct query_context *query,
                                  struct change_position cursor)
{
    size_t count = query->response.entries_count;

    for (size_t i = 0; i < count; i++) {
        struct zk_history_entry *entry = &query->entries[i];

        if (i + 1 < count
                ? entry[1].zxid != entry->zxid
                : entry->zxid < cursor.zxid || cursor.part == UINT32_MAX) {
            entry->flags |= ZK_HISTORY_ENDS_TXN;
        }
    }
}

void query_answer_feed_start(struct query_context *query)
{
    const struct zk_history_request *request = &query->request;

    if (request->question == ZK_HISTORY_CHANGES && query->awaited != NULL &&
        request->zxid == ZK_HISTORY_NOW &&
        (request->options & ZK_HISTORY_BY_TIME) == 0 &&
        slice_is_absent(request->next) &&
        retention_current_chapter(&query->sources->retention) != NULL) {
        query->err = 0;
        query->response.zxid =
            chapter_last_zxid(query->live, query->sources->retention.now.zxid);
        page_set_cursor(query, position_after(query->response.zxid));
    }
}

void query_answer_changes(struct query_context *query, zxid_t quiet)
{
    struct zk_history_response *response = &query->response;
    struct chapter *chapter;
    struct change_position cursor;
    bool all;

    if (!query_resolve_zxid(query)) {
        return;
    }
    cursor = position_after(quiet > response->zxid ? quiet : response->zxid);
    if (!page_parse_cursor(query, &cursor)) {
        return;
    }
    chapter =
        query_find_chapter(query, cursor.zxid - (cursor.part != UINT32_MAX));
    if (chapter == NULL) {
        return;
    }
    for (;;) {
        all = report_chapter_changes(query, chapter, &cursor);
        if (!all || chapter->newer == NULL) {
            break;
        }
        chapter = chapter->newer;
        /* At a gap, first return the changes that precede it. The next page
         * then reports the gap. */
        if (!chapter_follows_without_gap(chapter) ||
            query_get_index(query, chapter) == NULL) {
            if (response->entries_count == 0 && query->err == 0) {
                query_set_outcome_unknown(
                    query,
                    chapter_follows_restore(chapter)
                        ? "a backup was restored after that zxid"
                        : "this server's history has a gap after that zxid");
                return;
            }
            all = false;
            break;
        }
    }
    mark_transaction_ends(query, cursor);
    response->zxid = cursor.zxid - (cursor.part != UINT32_MAX);
    if (!all) {
        page_set_cursor(query, cursor);
    }
}
