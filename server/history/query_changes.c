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
/* To finish a transaction, a page may do up to this many times the normal
 * amount of work. */
#define TXN_PAGES_MAX 4

/* Adds a change to the page. This function, tell_change() and tell_fence()
 * return false if the page is full. */
static bool tell(struct asking *asking, struct sight sight,
                 const struct past_change *change, bool name_only)
{
    if (!page_has_room(asking, sight.path, name_only ? NULL : &change->node)) {
        return false;
    }
    (void)page_add_change(asking, sight, change, name_only);
    return true;
}

static struct sight before_txn(struct sight sight)
{
    sight.position = position_after(sight.position.zxid - 1);
    return sight;
}

static bool may_list_parent(struct asking *asking, struct sight sight)
{
    return sight.path.len == asking->request.path.len ||
           (rights_parents(asking, sight) &&
            rights_now(asking, path_parent(sight.path), ZK_PERM_READ));
}

/* Adds a change to the page if the client may see it. An ACL change that grants
 * or revokes read access is reported as the znode appearing or disappearing. */
static bool tell_change(struct asking *asking, struct sight sight,
                        struct past_change change)
{
    bool removes =
        change.kind == ZK_HISTORY_DELETED || change.kind == ZK_HISTORY_EXPIRED;
    bool reads =
        rights_acl(asking, sight.chapter, change.node.acl, ZK_PERM_READ);
    bool read = change.kind != ZK_HISTORY_ACL_SET
                    ? reads
                    : rights_acl(asking, sight.chapter, change.acl_before,
                                 ZK_PERM_READ);
    bool readable;

    /* Skip the change if the client could read the znode neither before nor
     * after it, or if a subtree ACL denied access before the transaction. If
     * the transaction lifts that restriction, an APPEARED entry covers the
     * change. */
    if ((!read && !reads) ||
        !rights_fences(asking, before_txn(sight), ZK_PERM_READ)) {
        return true;
    }
    if (read != reads) {
        change.kind = reads ? ZK_HISTORY_APPEARED : ZK_HISTORY_GONE;
    }
    readable = rights_node(asking, sight, &change.node, ZK_PERM_READ);
    if (removes || !reads ? !may_list_parent(asking, sight)
                          : !readable || !rights_parents(asking, sight)) {
        return true;
    }
    return tell(asking, sight, &change, !readable);
}

/* Reports that the subtree at sight.path has become readable or unreadable. One
 * transaction can change several subtree ACLs above a path, so the change is
 * reported only for the outermost subtree ACL that denies access. fence_len is
 * the path length of the subtree ACL that has changed. */
static void tell_fenced(struct asking *asking, struct sight sight,
                        struct past_change change, size_t fence_len)
{
    struct slice top = asking->request.path;
    struct sight seen;
    size_t before, after;
    bool reads;

    if (sight.path.len == 1 || path_is_within(top, sight.path)) {
        sight.path = top;
    }
    if (!asking_covers(asking, sight.path)) {
        return;
    }
    sight.position = position_after(sight.position.zxid);
    before = fences_refusing(asking, before_txn(sight), ZK_PERM_READ);
    after = fences_refusing(asking, sight, ZK_PERM_READ);
    reads = after == 0;
    seen = reads ? sight : before_txn(sight);
    if ((reads ? before != fence_len : before != 0 || after != fence_len) ||
        index_node_at(sight.chapter->index, sight.path, seen.position,
                      &change.node) != NODE_EXISTS ||
        !rights_acl(asking, sight.chapter, change.node.acl, ZK_PERM_READ) ||
        !may_list_parent(asking, seen) ||
        (reads && !rights_node(asking, sight, &change.node, ZK_PERM_READ))) {
        return;
    }
    change.kind = reads ? ZK_HISTORY_APPEARED : ZK_HISTORY_GONE;
    (void)page_add_change(asking, sight, &change, !reads);
}

/* Returns true if this is the transaction's last change to the path. Replacing
 * a subtree ACL deletes and creates its znode in the same transaction. */
static bool is_last_in_txn(struct sight sight)
{
    struct found_change last;

    return index_change_before(sight.chapter->index, sight.path,
                               position_after(sight.position.zxid), &last) &&
           last.position.part == sight.position.part;
}

static bool overlaps_request(const struct asking *asking, struct slice path)
{
    return path.len == 1 || path_is_within(asking->request.path, path) ||
           asking_covers(asking, path);
}

/* If the change modifies a subtree ACL, reports its effect on the subtree and
 * on the subtree's quota znodes, which the ACL also covers. The two entries
 * start a new page, because one change cannot be split across pages. */
static bool tell_fence(struct asking *asking, struct sight sight,
                       const struct past_change *change)
{
    struct buf bytes = {0};
    struct slice fenced, quotas;
    enum fence_kind kind;
    bool fits = true;

    arena_reset(asking->scratch);
    if (asking->super || sight.path.len < sizeof(FENCES_PATH) ||
        !slice_equal_text(path_parent(sight.path), FENCES_PATH) ||
        !fence_name_parse(path_name(sight.path), asking->scratch, &fenced,
                          &kind) ||
        kind != FENCE_ENFORCED) {
        return true;
    }
    buf_append(&bytes, QUOTA_ROOT);
    buf_append(&bytes, fenced);
    quotas = buf_bytes(&bytes);
    fenced = slice_after(quotas, QUOTA_ROOT.len);
    if ((overlaps_request(asking, fenced) ||
         overlaps_request(asking, quotas)) &&
        is_last_in_txn(sight)) {
        fits = asking->response.entries_count == 0;
        if (fits) {
            sight.path = fenced;
            tell_fenced(asking, sight, *change, fenced.len);
        }
        if (fits && fenced.len > 1) {
            sight.path = quotas;
            tell_fenced(asking, sight, *change, fenced.len);
        }
    }
    buf_finish(&bytes);
    return fits;
}

/* Counts a step, and returns true if the page has reached its work limit. A
 * page ends at a transaction boundary unless the transaction is very large. */
static bool page_is_spent(struct asking *asking, bool between_txns)
{
    if (++asking->steps == 1) {
        return false; /* Every page makes progress. */
    }
    return between_txns
               ? asking->steps > STEPS_MAX || asking_has_worked(asking, 1)
               : asking_has_worked(asking, TXN_PAGES_MAX);
}

/* Adds the chapter's changes after *told to the page, and advances *told.
 * Returns false if the page ends before the chapter does. */
static bool tell_chapter(struct asking *asking, struct chapter *chapter,
                         struct position *told)
{
    zxid_t last = chapter_last(chapter, asking->sources->shelf.now.zxid);
    struct found_change found;

    for (bool more = index_walk_from(chapter->index, *told, &found);
         more && found.position.zxid <= last;
         more = index_walk_next(chapter->index, &found)) {
        struct sight sight = {chapter, found.position, found.path};

        if (found.position.zxid > told->zxid) {
            *told = position_after(told->zxid);
        }
        if (page_is_spent(asking, told->part == UINT32_MAX) ||
            asking->err != 0 || !tell_fence(asking, sight, &found.change) ||
            (asking_covers(asking, found.path) &&
             !tell_change(asking, sight, found.change)) ||
            asking->interrupted) {
            return false;
        }
        *told = found.position;
    }
    *told = position_after(last > told->zxid ? last : told->zxid);
    return true;
}

/* Sets ZK_HISTORY_ENDS_TXN on the last entry of each transaction, unless the
 * page ends in the middle of that transaction. */
static void mark_ends(struct asking *asking, struct position told)
{
    size_t count = asking->response.entries_count;

    for (size_t i = 0; i < count; i++) {
        struct zk_history_entry *entry = &asking->entries[i];

        if (i + 1 < count
                ? entry[1].zxid != entry->zxid
                : entry->zxid < told.zxid || told.part == UINT32_MAX) {
            entry->flags |= ZK_HISTORY_ENDS_TXN;
        }
    }
}

void answer_changes(struct asking *asking, zxid_t quiet)
{
    struct zk_history_response *response = &asking->response;
    struct chapter *chapter;
    struct position told;
    bool all;

    if (!moment_resolve(asking)) {
        return;
    }
    told = position_after(quiet > response->zxid ? quiet : response->zxid);
    if (!page_position(asking, &told)) {
        return;
    }
    chapter = moment_chapter(asking, told.zxid - (told.part != UINT32_MAX));
    if (chapter == NULL) {
        return;
    }
    for (;;) {
        all = tell_chapter(asking, chapter, &told);
        if (!all || chapter->newer == NULL) {
            break;
        }
        chapter = chapter->newer;
        /* At a gap, first return the changes that precede it. The next page
         * then reports the gap. */
        if (!chapter_continues(chapter) ||
            asking_index(asking, chapter) == NULL) {
            if (response->entries_count == 0 && asking->err == 0) {
                asking_unknown(asking, "the history of this server has a gap "
                                       "behind that zxid");
                return;
            }
            all = false;
            break;
        }
    }
    mark_ends(asking, told);
    response->zxid = told.zxid - (told.part != UINT32_MAX);
    if (!all) {
        page_set_next(asking, told);
    }
}
