/* Answers ZK_HISTORY_CHANGES: the feed.
 *
 * A follower that applies it has what it could read by walking down from its
 * path. A change is left out if the client may not read the node now; then a
 * later entry removes the node or one above it. So a removal is told whenever
 * the client may list the parent, if only by its name. */
#include "history/asking.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "znode/quota.h"

/* Changes that one page looks at, unless they are of one transaction. */
#define STEPS_MAX 50000

/* These return false if the page is full. */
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

    /* A transaction that opens a fence is told by what appears. */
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

/* The fences at sight.path or above it have changed. */
static void tell_fenced(struct asking *asking, struct sight sight,
                        struct past_change change)
{
    struct slice top = asking->request.path;
    struct sight seen;
    bool reads;

    if (sight.path.len == 1 || path_is_within(top, sight.path)) {
        sight.path = top;
    }
    sight.position = position_after(sight.position.zxid);
    reads = rights_fences(asking, sight, ZK_PERM_READ);
    seen = reads ? sight : before_txn(sight);
    if (!asking_covers(asking, sight.path) ||
        reads == rights_fences(asking, before_txn(sight), ZK_PERM_READ) ||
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

/* A fence also covers the quotas of its subtree. The two entries need a page of
 * their own, as one change cannot be split. */
static bool tell_fence(struct asking *asking, struct sight sight,
                       const struct past_change *change)
{
    struct buf quotas = {0};
    enum fence_kind kind;

    if (asking->super || sight.path.len < sizeof(FENCES_PATH) ||
        !slice_equal_text(path_parent(sight.path), FENCES_PATH) ||
        !fence_name_parse(path_name(sight.path), asking->arena, &sight.path,
                          &kind)) {
        return true;
    }
    if (asking->response.entries_count > 0) {
        return false;
    }
    tell_fenced(asking, sight, *change);
    if (sight.path.len > 1) {
        buf_append(&quotas, QUOTA_ROOT);
        buf_append(&quotas, sight.path);
        sight.path = buf_bytes(&quotas);
        tell_fenced(asking, sight, *change);
    }
    buf_finish(&quotas);
    return true;
}

/* Tells the chapter's changes behind *told. False: the page ends there. */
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
        if ((++asking->steps > STEPS_MAX && told->part == UINT32_MAX) ||
            asking->err != 0 || !tell_fence(asking, sight, &found.change) ||
            (asking_covers(asking, found.path) &&
             !tell_change(asking, sight, found.change))) {
            return false;
        }
        *told = found.position;
    }
    *told = position_after(last > told->zxid ? last : told->zxid);
    return true;
}

/* An entry ends its transaction unless the page ends in the middle of it. */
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
        /* What came before a gap is told first. */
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
