/* Resolves the point in time that a query specifies to a zxid, and finds the
 * chapter that contains it. */
#include "server/history/query.h"

#define TOO_OLD "this server's history does not go back that far"
#define IN_GAP "this server's history has a gap at that point in time"

/* Finds the oldest zxid from which the history continues to the present without
 * a gap. */
static bool find_oldest_gapless_zxid(struct query_context *query, zxid_t *zxid)
{
    struct chapter *chapter = query->live;

    while (chapter->older != NULL &&
           query_get_index(query, chapter->older) != NULL &&
           chapter_follows_without_gap(chapter)) {
        chapter = chapter->older;
    }
    *zxid = chapter->head.base;
    return query->err == 0;
}

/* Continues the search through a chapter. Uses the chapter's summary to avoid
 * building an index that cannot affect the result. */
static void search_chapter(struct query_context *query, struct chapter *chapter,
                           struct time_search *search)
{
    const struct chapter_summary *summary = query_get_summary(query, chapter);
    zxid_t now = query->sources->retention.now.zxid;

    if (chapter_last_zxid(chapter, now) == chapter->head.base ||
        (summary != NULL && search->found &&
         summary->time_min_ms > search->time_ms)) {
        return;
    }
    if (summary != NULL && !search->found &&
        summary->time_max_ms <= search->time_ms) {
        search->before_ms = summary->time_last_ms;
    } else if (query_get_index(query, chapter) != NULL) {
        index_search_time(chapter->index, chapter->head.base,
                          chapter_last_zxid(chapter, now), search);
    }
}

struct chapter *query_search_time(struct query_context *query,
                                  struct time_search *search)
{
    struct chapter *chapter = query->sources->retention.oldest;

    /* If the oldest chapter began after the requested time, the clock's earlier
     * readings are unknown. The chapter may have begun during a forward jump,
     * so treat a setback as a correction. */
    search->before_ms =
        chapter->head.base != 0 && chapter->head.began_ms <= search->time_ms
            ? chapter->head.began_ms
            : INT64_MIN;
    for (struct chapter *c = chapter; c != NULL && !search->is_final;
         c = c->newer) {
        search_chapter(query, c, search);
        if (!search->found || search->zxid >= c->head.base) {
            chapter = c;
        }
    }
    return chapter;
}

/* Finds the zxid that corresponds to the requested time (see
 * index_search_time()). If that time is before a chapter's first transaction,
 * uses the chapter's base checkpoint, but only if the checkpoint's state is
 * known to have existed at that time. After a gap, the state is known only from
 * the time at which the chapter began. */
static bool find_zxid_at_time(struct query_context *query, zxid_t *zxid)
{
    const struct retention *retention = &query->sources->retention;
    struct time_search search = {.time_ms = query->request.time};
    const struct chapter *chapter = query_search_time(query, &search);

    if (query->err != 0) {
        return false;
    }
    *zxid = search.found ? search.zxid
                         : chapter_last_zxid(chapter, retention->now.zxid);
    if (*zxid == chapter->head.base && *zxid != 0 &&
        !chapter_follows_without_gap(chapter) &&
        search.time_ms < chapter->head.began_ms) {
        query_set_outcome_unknown(query,
                                  chapter->older == NULL ? TOO_OLD : IN_GAP);
        return false;
    }
    if (search.went_back) {
        query->response.notes |= ZK_HISTORY_CLOCK_WENT_BACK;
    }
    return true;
}

static struct chapter *chapter_containing(const struct query_context *query,
                                          zxid_t zxid)
{
    struct chapter *chapter = query->live;

    while (chapter != NULL && chapter->head.base > zxid) {
        chapter = chapter->older;
    }
    return chapter;
}

/* Returns true if no transaction had this zxid. The state at such a zxid is
 * well defined, but the user has probably mistyped it. */
static bool zxid_was_skipped(struct query_context *query, zxid_t zxid)
{
    struct chapter *chapter = chapter_containing(query, zxid);

    return chapter != NULL && query_get_index(query, chapter) != NULL &&
           index_zxid_was_skipped(chapter->index, zxid);
}

bool query_resolve_zxid(struct query_context *query)
{
    const struct zk_history_request *request = &query->request;
    zxid_t now =
        chapter_last_zxid(query->live, query->sources->retention.now.zxid);
    zxid_t *zxid = &query->response.zxid;

    if ((request->options & ZK_HISTORY_BY_TIME) != 0) {
        return find_zxid_at_time(query, zxid);
    }
    if (request->zxid == ZK_HISTORY_START) {
        return find_oldest_gapless_zxid(query, zxid);
    }
    /* Limit the zxid to the present, except for a subscriber, which may come
     * from a server that is ahead of this one. */
    *zxid = request->zxid < now || (request->question == ZK_HISTORY_CHANGES &&
                                    request->zxid != ZK_HISTORY_NOW)
                ? request->zxid
                : now;
    if (*zxid >= now || !zxid_was_skipped(query, *zxid)) {
        return query->err == 0;
    }
    if (request->question != ZK_HISTORY_CHANGES) {
        query->response.notes |= ZK_HISTORY_NO_SUCH_ZXID;
    } else if (zxid_counter(*zxid) != 0) {
        /* The subscriber has seen changes that the ensemble has lost. A counter
         * of 0 is exempt, because it denotes the start of an epoch. */
        query_set_outcome_unknown(
            query, "no transaction has that zxid; the ensemble may "
                   "have been recovered from older data");
        return false;
    }
    return query->err == 0;
}

struct chapter *query_find_chapter(struct query_context *query, zxid_t zxid)
{
    struct chapter *chapter = chapter_containing(query, zxid);

    if (chapter == NULL) {
        query_set_outcome_unknown(query, TOO_OLD);
        return NULL;
    }
    if (query_get_index(query, chapter) == NULL) {
        return NULL;
    }
    if (chapter != query->live && zxid > chapter_last_zxid(chapter, 0)) {
        query_set_outcome_unknown(query, IN_GAP);
        return NULL;
    }
    return chapter;
}
