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

static bool clock_went_back(struct query_context *query,
                            struct chapter *chapter, zxid_t zxid)
{
    for (; chapter != NULL; chapter = chapter->newer) {
        const struct chapter_summary *summary =
            query_get_summary(query, chapter);
        struct index *index;

        if (summary != NULL && summary->time_min_ms > query->request.time) {
            continue;
        }
        index = query_get_index(query, chapter);
        if (index != NULL &&
            index_clock_went_back(index, zxid, query->request.time)) {
            return true;
        }
    }
    return false;
}

/* Finds the zxid that precedes the first transaction after the requested time.
 * If that time is before a chapter's first transaction, uses the chapter's base
 * checkpoint, but only if the checkpoint's state is known to have existed at
 * that time. After a gap, the state is known only from the time at which the
 * chapter began. */
static bool find_zxid_at_time(struct query_context *query, zxid_t *zxid)
{
    int64_t time_ms = query->request.time;
    zxid_t now = query->sources->retention.now.zxid;
    struct chapter *chapter = query->sources->retention.oldest;

    for (;; chapter = chapter->newer) {
        const struct chapter_summary *summary =
            query_get_summary(query, chapter);
        struct index *index;

        if (summary != NULL && summary->time_max_ms <= time_ms) {
            continue;
        }
        index = query_get_index(query, chapter);
        if (index == NULL) {
            return false;
        }
        if (index_zxid_at_time(index, time_ms, zxid) &&
            *zxid < chapter_last_zxid(chapter, now)) {
            break;
        }
        if (chapter->newer == NULL) {
            *zxid = chapter_last_zxid(chapter, now);
            break;
        }
    }
    if (*zxid == chapter->head.base && *zxid != 0 &&
        !chapter_follows_without_gap(chapter) &&
        time_ms < chapter->head.began_ms) {
        query_set_outcome_unknown(query,
                                  chapter->older == NULL ? TOO_OLD : IN_GAP);
        return false;
    }
    if (clock_went_back(query, chapter, *zxid)) {
        query->response.notes |= ZK_HISTORY_CLOCK_WENT_BACK;
    }
    return query->err == 0;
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
