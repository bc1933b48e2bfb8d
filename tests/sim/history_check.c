/* Compares states, logs and times of a history with what happened. */
#include "proto/path.h"
#include "tests/sim/history_internal.h"

#define LOG_PAGES 4

/* Half of them are recent. Not every zxid is that of a transaction. */
static const struct moment *draw_moment(struct histories *all,
                                        const struct question *q)
{
    size_t count = (size_t)(q->now - all->past.moments) + 1;

    return q->now - history_draw(all, history_draw(all, 2) == 0
                                          ? count
                                          : min_size(count, 100));
}

static struct slice draw_top(struct histories *all)
{
    return history_draw(all, 2) == 0 ? SLICE_LITERAL("/")
                                     : history_draw_path(all);
}

/* What was deleted in a gap has an unknown last ACL. */
static enum past_right right_of(const struct question *q,
                                const struct moment *then, struct slice path)
{
    enum past_right right =
        past_right(then, q->now, q->request.path, path, q->identity);
    const struct was *now = past_find(q->now, path);

    return right == PAST_SHOWN && q->identity != history_identities &&
                   (now == NULL || now->stat.czxid > then->zxid) &&
                   question_reach(q, q->now->zxid) > then->zxid
               ? PAST_EITHER
               : right;
}

static bool is_whole(const struct zk_history_entry *entry)
{
    return (entry->flags & ZK_HISTORY_NAME_ONLY) == 0;
}

/* The entries are the nodes in their order, without those below a name. */
static void compare_nodes(const struct question *q, const struct moment *then)
{
    struct slice closed = SLICE_LITERAL("?");
    size_t told = 0;

    for (size_t i = 0; i < then->nodes_count; i++) {
        struct slice path = then->nodes[i]->path;
        const struct zk_history_entry *entry = &q->entries[told];

        if (!question_covers(q, path) || path_is_within(path, closed)) {
            continue;
        }
        if (told++ == q->count || !slice_equal(entry->path, path) ||
            (!is_whole(entry) && right_of(q, then, path) == PAST_SHOWN)) {
            question_fail(q, "%.*s is missing", (int)path.len, path.ptr);
            past_trace(q->all, then, q->now, path);
            return;
        }
        if (is_whole(entry)) {
            question_check_node(q, entry, then);
        } else {
            closed = path;
        }
    }
    if (told != q->count) {
        question_fail(q, "%.*s was not there", (int)q->entries[told].path.len,
                      q->entries[told].path.ptr);
    }
}

void history_check_state(struct histories *all, struct server *server,
                         const struct identity_of *identity)
{
    bool super = identity == history_identities;
    struct question q =
        question_make(all, server, identity,
                      (struct zk_history_request){
                          .question = ZK_HISTORY_STATE,
                          .path = super ? SLICE_LITERAL("/") : draw_top(all),
                          .depth = ZK_HISTORY_ALL_DEPTHS});
    const struct moment *then = draw_moment(all, &q);

    q.request.zxid = then < q.now && history_draw(all, 2) == 0
                         ? then[1].zxid - 1
                         : then->zxid;
    if (question_all_pages(&q)) {
        sim_count(all->sim, HISTORY_STATES_TOLD);
        compare_nodes(&q, then);
    } else if (q.code == ZK_OK) {
        sim_count(all->sim, HISTORY_STATES_UNKNOWN);
        if (q.page.outcome == ZK_HISTORY_UNKNOWN &&
            question_reach(&q, q.request.zxid) != UINT64_MAX) {
            question_fail(&q, "unknown, though a chapter has it");
        }
    } else if (q.code == ZK_NO_NODE
                   ? past_find(then, q.request.path) != NULL
                   : q.code != ZK_NO_AUTH ||
                         right_of(&q, then, q.request.path) == PAST_SHOWN) {
        question_fail(&q, "refused with %d", q.code);
    }
}

/* Between its gaps a log has every change. */
static void compare_log(const struct question *q, zxid_t last)
{
    zxid_t after = q->request.since_zxid;
    bool in_gap = false;

    for (size_t i = 0; i < q->count; i++) {
        const struct zk_history_entry *entry = &q->entries[i];

        if (entry->kind == ZK_HISTORY_GAP && !in_gap) {
            question_check_complete(q, entry->zxid, last);
        } else if (in_gap) {
            last = entry->zxid;
        }
        in_gap = entry->kind == ZK_HISTORY_GAP;
    }
    if (!slice_is_absent(q->page.next)) {
        after = q->count == 0 ? last : q->entries[q->count - 1].zxid;
    }
    if (!in_gap) {
        question_check_complete(q, after, last);
    }
}

void history_check_log(struct histories *all, struct server *server,
                       const struct identity_of *identity)
{
    struct question q = question_make(
        all, server, identity,
        (struct zk_history_request){
            .question = ZK_HISTORY_LOG,
            .path = draw_top(all),
            .depth = history_draw(all, 2) == 0 ? 0 : ZK_HISTORY_ALL_DEPTHS});
    zxid_t last = draw_moment(all, &q)->zxid, before = last;
    zxid_t since = draw_moment(all, &q)->zxid;

    q.request.zxid = last;
    q.request.since_zxid = since < last ? since : 0;
    q.request.limit = q.request.limit == 0 ? 50 : q.request.limit;
    for (unsigned pages = 0; pages < LOG_PAGES; pages++) {
        if (!question_next_page(&q)) {
            return;
        }
        if (slice_is_absent(q.page.next)) {
            break;
        }
    }
    for (size_t i = 0; i < q.count; i++) {
        if (q.entries[i].zxid > before ||
            q.entries[i].zxid <= q.request.since_zxid) {
            question_fail(&q, "0x%llx is out of order",
                          (unsigned long long)q.entries[i].zxid);
        }
        before = q.entries[i].zxid;
        if (q.entries[i].kind != ZK_HISTORY_GAP) {
            question_check_change(&q, &q.entries[i]);
        }
    }
    if (identity == history_identities) {
        compare_log(&q, last);
    }
    sim_count(all->sim, "logs compared");
}

/* Returns true if the clock passed the requested time and was then set back,
 * judging by the transactions that the server knows. Fails if `meant` is after
 * a setback that repeated the time, or before a setback that corrected a jump
 * over the time. */
static bool check_setbacks(struct question *q, const struct moment *first,
                           const struct moment *meant)
{
    const struct moment *before = NULL;
    bool passed = false, went_back = false;

    for (const struct moment *at = first; at <= q->now; at++) {
        if (!at->is_txn || question_reach(q, at->zxid) >= at->zxid) {
            continue;
        }
        if (at->time_ms > q->request.time) {
            passed = true;
            continue;
        }
        if (passed && before != NULL &&
            (at->time_ms >= before->time_ms) != (at <= meant)) {
            question_fail(q, "the setback at 0x%llx was misjudged",
                          (unsigned long long)at->zxid);
        }
        if (at > meant) {
            return true;
        }
        went_back |= passed;
        passed = false;
        before = at;
    }
    return went_back;
}

/* Returns true if the server knows the transaction, and the transaction is
 * later than the requested time. */
static bool is_later(const struct question *q, const struct moment *at)
{
    return at->is_txn && at->time_ms > q->request.time &&
           question_reach(q, at->zxid) < at->zxid;
}

/* Checks that a time selects a state at which the clock passed that time. */
void history_check_time(struct histories *all, struct server *server)
{
    struct question q =
        question_make(all, server, history_identities,
                      (struct zk_history_request){.question = ZK_HISTORY_STATE,
                                                  .options = ZK_HISTORY_BY_TIME,
                                                  .path = SLICE_LITERAL("/")});
    const struct moment *meant = draw_moment(all, &q);
    bool noted;

    if (!meant->is_txn) {
        return;
    }
    q.request.time = meant->time_ms - 1 + (int64_t)history_draw(all, 3);
    if (!question_next_page(&q)) {
        return;
    }
    q.request.zxid = q.page.zxid;
    meant = past_at(&all->past, q.page.zxid);
    noted = (q.page.notes & ZK_HISTORY_CLOCK_WENT_BACK) != 0;
    if (meant > q.now || is_later(&q, meant) ||
        (meant < q.now && !is_later(&q, meant + 1))) {
        question_fail(&q, "the time %lld means another zxid",
                      (long long)q.request.time);
    } else if (noted != check_setbacks(&q, all->past.moments, meant)) {
        question_fail(&q, "the clock %s back to %lld",
                      noted ? "did not go" : "went", (long long)q.request.time);
    }
    compare_nodes(&q, meant);
    sim_count(all->sim,
              noted ? "times that a clock has passed twice" : "times compared");
}
