/* Answers ZK_HISTORY_LOG queries, which list the changes newest first, together
 * with any gaps in the history. */
#include "base/parse.h"
#include "server/history/query.h"

/* The maximum number of changes examined for one page, which takes a few tens
 * of milliseconds. */
#define STEPS_MAX 20000
/* The `part` of a gap's position. It sorts after all changes of the gap's zxid,
 * and before position_after() of that zxid. */
#define GAP_PART (UINT32_MAX - 1)

struct log {
    struct asking *asking;
    /* All changes at or after this position have already been processed. */
    struct position before;
    size_t steps;
};

/* Returns true if a change's author matches `user`. The author consists of an
 * address, a space, and comma-separated identities of the form "scheme:name".
 * `user` may be the address, an identity, or a name without its scheme. */
static bool is_by(struct slice who, struct slice user)
{
    for (char separator = ' '; who.len > 0; separator = ',') {
        struct slice id = parse_field(&who, (uint8_t)separator);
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

static bool is_still_deleted(struct asking *asking,
                             const struct found_change *found)
{
    struct past_node node;

    return (found->change.kind == ZK_HISTORY_DELETED ||
            found->change.kind == ZK_HISTORY_EXPIRED) &&
           index_latest(asking->live->index, found->path, &node) != NODE_EXISTS;
}

/* Returns true if the change matches the request's filters and the client may
 * see it. */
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

/* Adds the chapter's changes that are newer than the zxid `after` to the page,
 * newest first. Returns false if the page ends first. */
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
        /* Charge extra, because each step for a single znode needs a seek. */
        log->steps += alone ? 10 : 0;
        more = alone ? index_change_before(index, path, log->before, &found)
                     : index_walk_back(index, &found);
    }
    return true;
}

/* Adds an entry for the gap before the chapter, if there is a gap and the
 * requested range extends into it. Returns false if the page is full. */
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

/* Sets *after to the zxid after which the chapter's changes are in the
 * requested range. Returns true if the range also extends to before this
 * chapter. */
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
