/* Answers ZK_HISTORY_LOG queries, which list the changes newest first, together
 * with any gaps in the history. */
#include "base/err.h"
#include "base/parse.h"
#include "server/history/query.h"

/* The maximum number of changes examined for one page, which takes a few tens
 * of milliseconds. */
#define STEPS_MAX 20000
/* The change_position.part value that identifies a gap in the history. It sorts
 * after all changes of the gap's zxid, and before position_after() of that
 * zxid. */
#define GAP_PART (UINT32_MAX - 1)

struct log_query {
    struct query_context *query;
    /* All changes at or after this position have already been processed. */
    struct change_position before;
    /* The number of the page's entries that are at or after `before`. */
    size_t entries;
    size_t steps;
    bool hid_change; /* The client may not see a change that matches. */
};

/* Moves past a change or a gap. Does nothing if the query has to wait for an
 * index, because the entry may then be incomplete or wrongly omitted. */
static void advance_cursor(struct log_query *log,
                           struct change_position position)
{
    if (log->query->err == 0) {
        log->before = position;
        log->entries = log->query->response.entries_count;
    }
}

/* Returns true if a change's author matches `user`. The author consists of an
 * address, a space, and comma-separated identities of the form "scheme:name".
 * `user` may be the address, an identity, or a name without its scheme. */
static bool author_matches(struct slice author, struct slice user)
{
    for (char separator = ' '; author.len > 0; separator = ',') {
        struct slice id = parse_field(&author, (uint8_t)separator);
        const uint8_t *colon = memchr(id.ptr, ':', id.len);

        if (slice_equal(id, user) ||
            (separator == ',' && colon != NULL &&
             slice_equal(slice_after(id, (size_t)(colon + 1 - id.ptr)),
                         user))) {
            return true;
        }
    }
    return false;
}

static bool is_still_deleted(struct query_context *query,
                             const struct found_change *found)
{
    struct historical_node node;

    return (found->change.kind == ZK_HISTORY_DELETED ||
            found->change.kind == ZK_HISTORY_EXPIRED) &&
           index_latest_node(query->live->index, found->path, &node) !=
               NODE_EXISTS;
}

/* Returns true if the change matches the request's filters and the client may
 * see it. */
static bool should_report_change(struct log_query *log, struct node_ref ref,
                                 const struct found_change *found)
{
    struct query_context *query = log->query;
    const struct zk_history_request *request = &query->request;
    bool matches = query_covers_path(query, found->path) &&
                   (request->since_time == 0 ||
                    found->change.time_ms >= request->since_time) &&
                   ((request->options & ZK_HISTORY_ONLY_DELETED) == 0 ||
                    is_still_deleted(query, found)) &&
                   (slice_is_absent(request->user) ||
                    author_matches(page_find_author(query, ref, &found->change),
                                   request->user));
    bool visible = matches &&
                   access_allowed_then_and_now(query, ref, &found->change.node,
                                               ZK_PERM_READ) &&
                   access_allowed_to_ancestors(query, ref);

    /* An interrupted check is repeated for the next page. */
    log->hid_change |=
        matches && !visible && query->err == 0 && !query->interrupted;
    return visible;
}

/* Finds the requested znode's last change before the cursor. A path index and
 * the full index number the deletions of a closed session differently, and the
 * cursor may come from either index. Such a transaction changes the znode only
 * once, so a cursor inside the transaction has already passed that change. */
static bool find_change_before_cursor(const struct log_query *log,
                                      struct index *index,
                                      struct found_change *found)
{
    struct slice path = log->query->request.path;

    if (!index_change_before(index, path, log->before, found)) {
        return false;
    }
    if (found->change.kind == ZK_HISTORY_EXPIRED &&
        found->position.zxid == log->before.zxid &&
        log->before.part < GAP_PART) {
        return index_change_before(index, path, found->position, found);
    }
    return true;
}

/* Adds the chapter's changes that are newer than the zxid `after` to the page,
 * newest first. Returns false if the page ends first. */
static bool report_changes(struct log_query *log, struct chapter *chapter,
                           zxid_t after)
{
    struct query_context *query = log->query;
    struct slice path = query->request.path;
    struct index *index = chapter->index;
    bool single_node = query->request.depth == 0;
    struct found_change found;
    bool more = single_node ? find_change_before_cursor(log, index, &found)
                            : index_walk_back_from(index, log->before, &found);

    while (more && found.position.zxid > after) {
        struct node_ref ref = {chapter, found.position, found.path};

        log->steps++;
        if (log->steps > STEPS_MAX || query->err != 0 ||
            (log->steps > 1 && query_exceeds_work_limit(query, 1))) {
            return false;
        }
        if (should_report_change(log, ref, &found)) {
            if (!page_has_space(query, ref, &found.change.node)) {
                return false;
            }
            (void)page_add_change(query, ref, &found.change, false);
        }
        if (query->interrupted) {
            return false;
        }
        advance_cursor(log, found.position);
        /* Count extra steps toward the page's limit when listing a single
         * znode, because each of its changes needs a LevelDB seek. */
        log->steps += single_node ? 10 : 0;
        more = single_node
                   ? index_change_before(index, path, found.position, &found)
                   : index_walk_back(index, &found);
    }
    return true;
}

/* Adds an entry for the gap before the chapter, if there is a gap and the
 * requested range extends into it. Returns false if the page is full. */
static bool report_gap(struct log_query *log, struct chapter *chapter)
{
    struct query_context *query = log->query;
    zxid_t base = chapter->head.base;
    struct change_position gap = {
        base < log->before.zxid ? base : log->before.zxid, GAP_PART};
    const struct node_ref ref = {chapter, gap, query->request.path};
    struct zk_history_entry *entry;

    if (gap.zxid <= query->request.since_zxid ||
        !position_is_before(gap, log->before) ||
        (chapter->older != NULL &&
         (query_get_index(query, chapter->older) == NULL ||
          chapter_last_zxid(chapter->older, 0) >= gap.zxid))) {
        return true;
    }
    if (!page_has_space(query, ref, NULL)) {
        return false;
    }
    entry = page_add_entry(query, ZK_HISTORY_GAP, ref, NULL);
    entry->time = chapter->head.began_ms;
    entry->flags |= chapter_follows_restore(chapter) ? ZK_HISTORY_RESTORED : 0;
    advance_cursor(log, gap);
    return true;
}

/* Sets *after to the zxid after which the chapter's changes are in the
 * requested range. Returns true if the range also extends to before this
 * chapter. */
static bool find_range_start(struct query_context *query,
                             const struct chapter *chapter, zxid_t *after)
{
    const struct zk_history_request *request = &query->request;
    zxid_t base = chapter->head.base;
    zxid_t too_old = base;

    if (request->since_time > 0) {
        struct time_search search = {.time_ms = request->since_time - 1};

        index_search_time(chapter->index, base, chapter->indexed, &search);
        if (search.went_back) {
            /* Older chapters may show whether the setback was a correction. */
            search = (struct time_search){.time_ms = search.time_ms};
            (void)query_search_time(query, &search);
        }
        too_old = search.found ? search.zxid : chapter->indexed;
        too_old = too_old > base ? too_old : base;
    }
    *after = request->since_zxid > too_old ? request->since_zxid : too_old;
    return *after == base && base > request->since_zxid &&
           request->since_time <= chapter->head.began_ms;
}

static bool report_all_chapters(struct log_query *log)
{
    struct query_context *query = log->query;
    bool older = true;

    for (struct chapter *c = query->live; c != NULL && older; c = c->older) {
        zxid_t after;

        if (c->head.base < log->before.zxid) {
            struct change_position end;

            if (query_get_index(query, c) == NULL) {
                return false;
            }
            end = position_after(
                chapter_last_zxid(c, query->sources->retention.now.zxid));
            log->before =
                position_is_before(end, log->before) ? end : log->before;
            older = find_range_start(query, c, &after);
            if (query->err != 0 || !report_changes(log, c, after)) {
                return false;
            }
        }
        if (older && !report_gap(log, c)) {
            return false;
        }
    }
    return true;
}

/* Tells an undo that it would reverse only a part of its transaction. A client
 * that sees no change of a transaction learns nothing, unless the transaction
 * needs several pages. A cursor proves nothing, because a client can forge it.
 */
static void note_partial_transaction(const struct log_query *log, bool complete)
{
    struct query_context *query = log->query;

    if (log->hid_change &&
        query->request.since_zxid + 1 == query->response.zxid &&
        (query->response.entries_count > 0 || !complete)) {
        query->response.notes |= ZK_HISTORY_PARTIAL_TRANSACTION;
    }
}

void query_answer_log(struct query_context *query)
{
    struct slice path = query->request.path;
    struct log_query log = {.query = query};
    struct historical_node node;
    bool complete;

    if ((!slice_is_absent(query->request.user) &&
         !query->question->administers) ||
        (index_latest_node(query->live->index, path, &node) == NODE_EXISTS &&
         !access_allowed_now(query, path, ZK_PERM_READ))) {
        query->code = ZK_NO_AUTH;
        return;
    }
    if (!query_resolve_zxid(query)) {
        return;
    }
    log.before = position_after(query->response.zxid);
    if (!page_parse_cursor(query, &log.before)) {
        return;
    }
    complete = report_all_chapters(&log) && query->err == 0;
    note_partial_transaction(&log, complete);
    if (complete) {
        return;
    }
    /* Return the newer changes without waiting for an older chapter's index. */
    if (query->err == ERR_BUSY && log.entries > 0) {
        query->err = 0;
        query->response.entries_count = log.entries;
    }
    page_set_cursor(query, log.before);
}
