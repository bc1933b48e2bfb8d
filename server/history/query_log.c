/* Answers ZK_HISTORY_LOG: changes, newest first, and the gaps between them. */
#include "server/history/query.h"

/* Changes that one page looks at: some tens of milliseconds. */
#define STEPS_MAX 20000
/* Of a gap: before all that follows it, behind the changes of its zxid. */
#define GAP_PART (UINT32_MAX - 1)

struct log {
    struct asking *asking;
    struct position before; /* all from here on is told */
    size_t steps;
};

/* who: an address, then names as "scheme:name". */
static bool is_by(struct slice who, struct slice user)
{
    for (char separator = ' '; who.len > 0; separator = ',') {
        const uint8_t *end = memchr(who.ptr, separator, who.len);
        struct slice id = slice_make(
            who.ptr, end == NULL ? who.len : (size_t)(end - who.ptr));
        const uint8_t *colon = memchr(id.ptr, ':', id.len);

        if (slice_equal(id, user) ||
            (separator == ',' && colon != NULL &&
             slice_equal(slice_after(id, (size_t)(colon + 1 - id.ptr)),
                         user))) {
            return true;
        }
        who = slice_after(who, min_size(who.len, id.len + 1));
    }
    return false;
}

static bool is_still_deleted(struct asking *asking,
                             const struct found_change *found)
{
    struct past_node node;

    return (found->change.kind == ZK_HISTORY_DELETED ||
            found->change.kind == ZK_HISTORY_EXPIRED) &&
           index_latest(asking->live->index, found->path, &node) != NODE_EXISTS;
}

static bool is_wanted(struct asking *asking, struct sight sight,
                      const struct found_change *found)
{
    const struct zk_history_request *request = &asking->request;

    return asking_covers(asking, found->path) &&
           (request->since_time == 0 ||
            found->change.time_ms >= request->since_time) &&
           ((request->options & ZK_HISTORY_ONLY_DELETED) == 0 ||
            is_still_deleted(asking, found)) &&
           (slice_is_absent(request->user) ||
            is_by(page_who(asking, sight, &found->change), request->user)) &&
           rights_node(asking, sight, &found->change.node, ZK_PERM_READ) &&
           rights_parents(asking, sight);
}

/* Tells the changes behind after. False: the page ends here. */
static bool tell_changes(struct log *log, struct chapter *chapter, zxid_t after)
{
    struct asking *asking = log->asking;
    struct slice path = asking->request.path;
    struct index *index = chapter->index;
    bool alone = asking->request.depth == 0;
    struct found_change found;
    bool more = alone ? index_change_before(index, path, log->before, &found)
                      : index_walk_back_from(index, log->before, &found);

    while (more && found.position.zxid > after) {
        struct sight sight = {chapter, found.position, found.path};

        if (log->steps++ >= STEPS_MAX || asking->err != 0 ||
            (log->steps > 1 && asking_has_worked(asking, 1))) {
            return false;
        }
        if (is_wanted(asking, sight, &found)) {
            if (!page_has_room(asking, found.path, &found.change.node)) {
                return false;
            }
            (void)page_add_change(asking, sight, &found.change, false);
        }
        if (asking->interrupted) {
            return false;
        }
        log->before = found.position;
        log->steps += alone ? 10 : 0; /* a seek */
        more = alone ? index_change_before(index, path, log->before, &found)
                     : index_walk_back(index, &found);
    }
    return true;
}

/* Tells the gap before the chapter, if the log reaches into it. */
static bool tell_gap(struct log *log, struct chapter *chapter)
{
    struct asking *asking = log->asking;
    zxid_t base = chapter->head.base;
    struct position gap = {base < log->before.zxid ? base : log->before.zxid,
                           GAP_PART};

    if (gap.zxid <= asking->request.since_zxid ||
        !position_is_before(gap, log->before) ||
        (chapter->older != NULL &&
         (asking_index(asking, chapter->older) == NULL ||
          chapter_last(chapter->older, 0) >= gap.zxid))) {
        return true;
    }
    if (!page_has_room(asking, asking->request.path, NULL)) {
        return false;
    }
    page_add(asking, ZK_HISTORY_GAP,
             (struct sight){chapter, gap, asking->request.path}, NULL)
        ->time = chapter->head.began_ms;
    log->before = gap;
    return true;
}

/* Sets *after to the zxid behind which the chapter's changes are wanted. False:
 * none before the chapter are. */
static bool find_beginning(struct asking *asking, const struct chapter *chapter,
                           zxid_t *after)
{
    const struct zk_history_request *request = &asking->request;
    zxid_t base = chapter->head.base;
    zxid_t too_old = base;

    if (request->since_time > 0 &&
        !index_zxid_at(chapter->index, request->since_time - 1, &too_old)) {
        too_old = chapter->indexed;
    }
    *after = request->since_zxid > too_old ? request->since_zxid : too_old;
    return *after == base && base > request->since_zxid &&
           request->since_time <= chapter->head.began_ms;
}

static bool tell_chapters(struct log *log)
{
    struct asking *asking = log->asking;
    bool older = true;

    for (struct chapter *c = asking->live; c != NULL && older; c = c->older) {
        zxid_t after;

        if (c->head.base < log->before.zxid) {
            struct position end;

            if (asking_index(asking, c) == NULL) {
                return false;
            }
            end = position_after(
                chapter_last(c, asking->sources->shelf.now.zxid));
            log->before =
                position_is_before(end, log->before) ? end : log->before;
            older = find_beginning(asking, c, &after);
            if (!tell_changes(log, c, after)) {
                return false;
            }
        }
        if (older && !tell_gap(log, c)) {
            return false;
        }
    }
    return true;
}

void answer_log(struct asking *asking)
{
    struct slice path = asking->request.path;
    struct log log = {.asking = asking};
    struct past_node node;

    if ((!slice_is_absent(asking->request.user) &&
         !asking->question->administers) ||
        (index_latest(asking->live->index, path, &node) == NODE_EXISTS &&
         !rights_now(asking, path, ZK_PERM_READ))) {
        asking->code = ZK_NO_AUTH;
        return;
    }
    if (!moment_resolve(asking)) {
        return;
    }
    log.before = position_after(asking->response.zxid);
    if (page_position(asking, &log.before) && !tell_chapters(&log)) {
        page_set_next(asking, log.before);
    }
}
