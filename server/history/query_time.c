/* Resolves the point in time that a query specifies to a zxid, and finds the
 * chapter that contains it. */
#include "server/history/query.h"

#define TOO_OLD "the history of this server does not reach back so far"
#define IN_GAP "the history of this server has a gap there"

/* Finds the oldest zxid from which the history continues to the present without
 * a gap. */
static bool find_start(struct asking *asking, zxid_t *zxid)
{
    struct chapter *chapter = asking->live;

    while (chapter->older != NULL &&
           asking_index(asking, chapter->older) != NULL &&
           chapter_continues(chapter)) {
        chapter = chapter->older;
    }
    *zxid = chapter->head.base;
    return asking->err == 0;
}

static bool clock_returns(struct asking *asking, struct chapter *chapter,
                          zxid_t zxid)
{
    for (; chapter != NULL; chapter = chapter->newer) {
        struct index *index = asking_index(asking, chapter);

        if (index != NULL &&
            index_clock_returns(index, zxid, asking->request.time)) {
            return true;
        }
    }
    return false;
}

/* Resolves the requested time to the zxid before the first later transaction. A
 * time that precedes a chapter's first transaction resolves to the base
 * checkpoint only if that state is known to have existed then. After a gap,
 * this is known only from the time at which the chapter began. */
static bool find_time(struct asking *asking, zxid_t *zxid)
{
    int64_t time_ms = asking->request.time;
    zxid_t now = asking->sources->shelf.now.zxid;
    struct chapter *chapter = asking->sources->shelf.oldest;

    for (;; chapter = chapter->newer) {
        struct index *index = asking_index(asking, chapter);

        if (index == NULL) {
            return false;
        }
        if (index_zxid_at(index, time_ms, zxid) &&
            *zxid < chapter_last(chapter, now)) {
            break;
        }
        if (chapter->newer == NULL) {
            *zxid = chapter_last(chapter, now);
            break;
        }
    }
    if (*zxid == chapter->head.base && *zxid != 0 &&
        !chapter_continues(chapter) && time_ms < chapter->head.began_ms) {
        asking_unknown(asking, chapter->older == NULL ? TOO_OLD : IN_GAP);
        return false;
    }
    if (clock_returns(asking, chapter, *zxid)) {
        asking->response.notes |= ZK_HISTORY_CLOCK_WENT_BACK;
    }
    return asking->err == 0;
}

static struct chapter *chapter_with(const struct asking *asking, zxid_t zxid)
{
    struct chapter *chapter = asking->live;

    while (chapter != NULL && chapter->head.base > zxid) {
        chapter = chapter->older;
    }
    return chapter;
}

/* Returns true if no transaction had this zxid. The state at such a zxid is
 * well defined, but the user has probably mistyped it. */
static bool never_was(struct asking *asking, zxid_t zxid)
{
    struct chapter *chapter = chapter_with(asking, zxid);

    return chapter != NULL && asking_index(asking, chapter) != NULL &&
           index_skips(chapter->index, zxid);
}

bool moment_resolve(struct asking *asking)
{
    const struct zk_history_request *request = &asking->request;
    zxid_t now = chapter_last(asking->live, asking->sources->shelf.now.zxid);
    zxid_t *zxid = &asking->response.zxid;

    if ((request->options & ZK_HISTORY_BY_TIME) != 0) {
        return find_time(asking, zxid);
    }
    if (request->zxid == ZK_HISTORY_START) {
        return find_start(asking, zxid);
    }
    /* Limit the zxid to the present, except for a subscriber, which may come
     * from a server that is ahead of this one. */
    *zxid = request->zxid < now || (request->question == ZK_HISTORY_CHANGES &&
                                    request->zxid != ZK_HISTORY_NOW)
                ? request->zxid
                : now;
    if (*zxid >= now || !never_was(asking, *zxid)) {
        return asking->err == 0;
    }
    if (request->question != ZK_HISTORY_CHANGES) {
        asking->response.notes |= ZK_HISTORY_NO_SUCH_ZXID;
    } else if (zxid_counter(*zxid) != 0) {
        /* The subscriber has seen changes that the ensemble has lost. A counter
         * of 0 is exempt, because it denotes the start of an epoch. */
        asking_unknown(asking, "no transaction has that zxid; the ensemble may "
                               "have been recovered from older data");
        return false;
    }
    return asking->err == 0;
}

struct chapter *moment_chapter(struct asking *asking, zxid_t zxid)
{
    struct chapter *chapter = chapter_with(asking, zxid);

    if (chapter == NULL) {
        asking_unknown(asking, TOO_OLD);
        return NULL;
    }
    if (asking_index(asking, chapter) == NULL) {
        return NULL;
    }
    if (chapter != asking->live && zxid > chapter_last(chapter, 0)) {
        asking_unknown(asking, IN_GAP);
        return NULL;
    }
    return chapter;
}
