/* Reads the znode states that an undo, revert or undelete plan needs from the
 * history, one query at a time. */
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/history/deletion.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "client-lib/result.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"
#include "proto/history.h"
#include "proto/path.h"

#define WHOLE_NODES (CORRAL_HISTORY_VALUES | CORRAL_HISTORY_EXACT_ACLS)

struct plan_reader {
    struct plan *plan;
    const char *path, *cluster;
    struct corral_plan_options options;
    /* The query in progress, and the function that handles its result. */
    struct corral_history_options question;
    void (*handle_page)(struct plan_reader *job,
                        const struct corral_page *page);
    struct map_link *row;  /* the next row whose states must be fetched */
    enum plan_state state; /* the state that the current query fetches */
    struct deletion
        deletion; /* the recursive deletion that the plan reverses */
    /* The path at or below which deletions are being searched, and the number
     * of rows whose deletions are still to be found. */
    const char *counters_path;
    size_t deletions_wanted;
    bool searched_later; /* an undo has searched for later deletions */
    bool saw_gap; /* the search for a deletion crossed a gap in the history */
};

SIZED_ASSERT_NO_PADDING(struct corral_plan_options, pause_ms);

static void fail_plan(struct plan_reader *job, int code, const char *reason)
{
    plan_complete(job->plan, code, "%s", reason);
}

static void send_query(struct plan_reader *job, const char *path,
                       const char *next);

static void on_page(void *arg, const struct corral_page *page)
{
    struct plan_reader *job = arg;
    struct plan *plan = job->plan;
    bool about_node =
        job->question.question == CORRAL_HISTORY_STATE &&
        (page->notes & CORRAL_PAGE_VALUES_WITHHELD) == 0 &&
        (page->code == CORRAL_NO_NODE || page->code == CORRAL_NO_AUTH);

    if (deletion_narrow_search(&job->deletion, &job->question, page)) {
        send_query(job, job->path, NULL);
    } else if (page->code != CORRAL_OK && !about_node) {
        plan->out.chapters =
            chapters_copy(plan->arena, page->chapters, page->chapters_count);
        plan->out.chapters_count = page->chapters_count;
        fail_plan(job, page->code, page->reason);
    } else if (arena_used(plan->arena) > job->options.bytes_max) {
        fail_plan(
            job, CORRAL_MARSHALLING_ERROR,
            "the plan exceeds the memory limit; restore a smaller subtree");
    } else {
        job->handle_page(job, page);
    }
}

static bool is_cancelled(void *arg)
{
    const struct plan_reader *job = arg;

    return job->options.cancelled != NULL &&
           job->options.cancelled(job->plan->arg);
}

/* Sends the job's current query for path. next is the token from the previous
 * page, or NULL for the first page. */
static void send_query(struct plan_reader *job, const char *path,
                       const char *next)
{
    int code = CORRAL_CLOSING;

    job->question.cluster = job->cluster;
    job->question.next = next;
    if (!is_cancelled(job)) {
        code = corral_history(job->plan->client, path, &job->question, on_page,
                              job);
    }
    if (code != CORRAL_OK) {
        fail_plan(job, code,
                  code == CORRAL_BAD_ARGUMENTS ? corral_reason() : "");
    }
}

/* ---- fetching missing states --------------------------------------------- */

/* Adds a row for the parent of a znode that the plan may re-create, because the
 * parent may have to be re-created too. */
static void add_parent_row(struct plan *plan, const struct plan_row *row)
{
    struct slice path = row->link.key.bytes;

    if (row->states[PLAN_THEN] != NULL && row->states[PLAN_NOW] == NULL &&
        path.len > 1 && plan_find_row(plan, path_parent(path)) == NULL) {
        struct plan_row *parent = plan_add_row(plan, path_parent(path));

        parent->only_parent = parent->known[PLAN_AFTER] = true;
    }
}

static bool is_missing(const struct plan_row *row)
{
    return row->states[PLAN_THEN] != NULL && row->states[PLAN_NOW] == NULL &&
           !entry_is_unreadable(row->states[PLAN_THEN]);
}

/* Returns true if the plan needs the given state of the row. Of an existing
 * parent, the plan needs only the earlier sequence counter, and only if the
 * parent has been re-created. */
static bool needs_state(const struct plan *plan, const struct plan_row *row,
                        size_t state)
{
    const struct corral_entry *now = row->states[PLAN_NOW];

    return !row->known[state] && (!row->only_parent || now == NULL ||
                                  now->stat.czxid > plan->out.zxid);
}

static void handle_state_page(struct plan_reader *job,
                              const struct corral_page *page);
static void handle_counters_page(struct plan_reader *job,
                                 const struct corral_page *page);

/* Returns true if the plan must not re-create the row's znode after a client
 * has deleted a restored copy, as a consumer does with a queue item. An undo
 * keeps all later changes. An undelete is asked for the znodes of a point in
 * time, and therefore keeps only the deletions of sequential znodes. */
static bool keeps_later_deletion(const struct plan_reader *job,
                                 const struct plan_row *row)
{
    return is_missing(row) && !row->only_parent &&
           (job->options.kind == CORRAL_PLAN_UNDO ||
            (job->options.kind == CORRAL_PLAN_UNDELETE &&
             plan_path_is_numbered(row->path)));
}

/* Searches for the deletions of missing znodes after the zxid `since`. The
 * sequence counters of those znodes may have risen before the deletion. flags
 * must include CORRAL_HISTORY_VALUES to recognize restored copies. */
static void search_deletions(struct plan_reader *job, const char *path,
                             int depth, int64_t since, int64_t until, int flags)
{
    job->question = (struct corral_history_options){
        .question = CORRAL_HISTORY_LOG,
        .moment = CORRAL_AT_ZXID,
        .at = until,
        .since_zxid = since,
        .depth = depth,
        .flags = CORRAL_HISTORY_ONLY_DELETED | flags};
    job->counters_path = path;
    job->handle_page = handle_counters_page;
    send_query(job, path, NULL);
}

/* Returns the deepest path that covers all rows for which
 * keeps_later_deletion() is true, or NULL if there is no such row. */
static const char *find_later_deletions_path(const struct plan_reader *job)
{
    struct plan *plan = job->plan;
    struct slice top = {0};

    for (struct map_link *link = map_first(&plan->rows); link != NULL;
         link = map_next(&plan->rows, link)) {
        if (keeps_later_deletion(job, MAP_ENTRY(link, struct plan_row, link))) {
            top = slice_is_absent(top) ? link->key.bytes : top;
            while (top.len > 1 && !path_is_within(link->key.bytes, top)) {
                top = path_parent(top);
            }
        }
    }
    return slice_is_absent(top) ? NULL : result_copy_string(top, plan->arena);
}

/* Starts the search for deletions after the transaction that is being undone.
 * Returns false if no search is needed. */
static bool search_later_deletions(struct plan_reader *job)
{
    const char *path =
        job->options.kind == CORRAL_PLAN_UNDO && !job->searched_later
            ? find_later_deletions_path(job)
            : NULL;

    if (path != NULL) {
        job->searched_later = true;
        job->deletions_wanted = SIZE_MAX;
        search_deletions(job, path, CORRAL_ALL_DEPTHS, job->options.at,
                         job->plan->out.base, CORRAL_HISTORY_VALUES);
    }
    return path != NULL;
}

/* Returns true if a step re-creates a znode that the plan might have to skip.
 * Only the data tells whether a later znode was a restored copy. */
static bool depends_on_withheld_value(struct plan *plan)
{
    for (struct map_link *link = map_first(&plan->rows); link != NULL;
         link = map_next(&plan->rows, link)) {
        const struct plan_row *row = MAP_ENTRY(link, struct plan_row, link);

        if (row->later_value_withheld && row->children_created == 0 &&
            plan_row_has_action(row, CORRAL_STEP_CREATE)) {
            return true;
        }
    }
    return false;
}

/* Returns the first step that the client lacks the permission to plan, or NULL.
 * A plan that only re-creates znodes needs no step for an existing znode. */
static const struct corral_step *
find_unreadable_step(const struct plan_reader *job)
{
    struct plan *plan = job->plan;

    for (size_t i = 0; i < plan->out.steps_count; i++) {
        const struct corral_step *step = &plan->out.steps[i];

        if (step->why == CORRAL_WHY_ACL_MASKED ||
            (step->why == CORRAL_WHY_UNREADABLE &&
             (job->options.kind != CORRAL_PLAN_UNDELETE ||
              plan_find_row(plan, slice_from_text(step->path))
                      ->states[PLAN_NOW] == NULL))) {
            return step;
        }
    }
    return NULL;
}

/* Builds the steps and starts the dry run, unless the client's view of the
 * znodes is partial. */
static void finish_reading(struct plan_reader *job)
{
    struct plan *plan = job->plan;
    const struct corral_step *unreadable;

    plan_build_steps(plan);
    unreadable = find_unreadable_step(job);
    if (depends_on_withheld_value(plan)) {
        plan->out.steps_count = plan->out.changes = 0;
        fail_plan(job, CORRAL_NO_AUTH, ZK_HISTORY_WITHHELD_REASON);
    } else if (unreadable != NULL) {
        plan_complete(plan, CORRAL_NO_AUTH,
                      "no permission to read the data or the complete ACL of "
                      "%.512s (authenticate, or specify a path that excludes "
                      "this znode)",
                      unreadable->path);
    } else {
        plan_dry_run(plan);
    }
}

/* Queries the next unknown state of a row. Once all states are known, builds
 * the plan's steps and starts the dry run. */
static void fetch_missing_states(struct plan_reader *job)
{
    struct plan *plan = job->plan;
    const int64_t zxids[PLAN_STATES] = {plan->out.zxid, plan->out.zxid + 1,
                                        plan->out.base};

    for (; job->row != NULL; job->row = map_next(&plan->rows, job->row)) {
        struct plan_row *row = MAP_ENTRY(job->row, struct plan_row, link);

        for (size_t state = PLAN_STATES; state-- > 0;) {
            if (needs_state(plan, row, state)) {
                job->handle_page = handle_state_page;
                job->state = (enum plan_state)state;
                job->question = (struct corral_history_options){
                    .question = CORRAL_HISTORY_STATE,
                    .moment = CORRAL_AT_ZXID,
                    .at = zxids[state],
                    .flags = row->only_parent && state == PLAN_NOW
                                 ? 0
                                 : WHOLE_NODES};
                send_query(job, row->path, NULL);
                return;
            }
        }
        if (row->only_parent && is_missing(row) && !row->searched) {
            row->searched = true;
            job->deletions_wanted = 1;
            search_deletions(job, row->path, 0, plan->out.zxid, plan->out.base,
                             0);
            return;
        }
        add_parent_row(plan, row);
    }
    if (!search_later_deletions(job)) {
        finish_reading(job);
    }
}

static void handle_state_page(struct plan_reader *job,
                              const struct corral_page *page)
{
    struct plan_row *row = MAP_ENTRY(job->row, struct plan_row, link);
    const struct corral_entry unreadable = {.flags = CORRAL_ENTRY_NAME_ONLY,
                                            .path = row->path};

    if (page->code == CORRAL_OK && page->entries_count == 0 &&
        page->next != NULL) {
        send_query(job, row->path, page->next);
        return;
    }
    row->known[job->state] = true;
    if (page->code != CORRAL_NO_NODE) {
        row->states[job->state] = entry_copy(
            job->plan->arena,
            page->entries_count > 0 ? &page->entries[0] : &unreadable);
    }
    fetch_missing_states(job);
}

/* Returns true if the deleted znode may have been a restored copy of `then`. A
 * znode with other data merely reused the name. */
static bool is_restored_copy(const struct corral_entry *then,
                             const struct corral_entry *deleted)
{
    return deleted->stat.czxid > then->stat.czxid &&
           (entries_difference_mask(then, deleted) & CORRAL_DIFFERS_DATA) == 0;
}

/* Returns true if the transaction also deleted the row's parent, which means
 * that it cleared a subtree and did not consume an item. The log is read
 * backward, so the parent's deletion has already been seen. */
static bool was_deleted_with_parent(const struct plan *plan,
                                    const struct plan_row *row, int64_t zxid)
{
    const struct plan_row *parent =
        plan_find_row(plan, path_parent(row->link.key.bytes));

    return parent != NULL && parent->deletion_seen == zxid;
}

static void handle_counters_page(struct plan_reader *job,
                                 const struct corral_page *page)
{
    for (size_t i = 0; i < page->entries_count; i++) {
        const struct corral_entry *entry = &page->entries[i];
        struct plan_row *row =
            plan_find_row(job->plan, slice_from_text(entry->path));

        if (row == NULL || entry->kind == CORRAL_ENTRY_GAP) {
            continue;
        }
        row->deletion_seen = entry->zxid;
        if (!is_missing(row)) {
            continue;
        }
        if (entry_sequence(entry) > row->sequence) {
            row->sequence = entry_sequence(entry);
        }
        if (keeps_later_deletion(job, row) &&
            is_restored_copy(row->states[PLAN_THEN], entry) &&
            !was_deleted_with_parent(job->plan, row, entry->zxid)) {
            bool withheld = (entry->flags & CORRAL_ENTRY_WITHHELD) != 0;

            row->deleted_again |= !withheld;
            row->later_value_withheld |= withheld;
        }
        job->deletions_wanted -=
            entry->stat.czxid == row->states[PLAN_THEN]->stat.czxid;
    }
    if (page->next != NULL && job->deletions_wanted > 0) {
        send_query(job, job->counters_path, page->next);
    } else {
        fetch_missing_states(job);
    }
}

/* ---- undo ---------------------------------------------------------------- */

/* Records one change of the transaction being undone in the row for its
 * znode. */
static void record_change(struct plan *plan, const struct corral_entry *given)
{
    struct slice path = slice_from_text(given->path);
    struct plan_row *row = plan_find_row(plan, path);
    bool deleted = given->kind == CORRAL_ENTRY_DELETED ||
                   given->kind == CORRAL_ENTRY_EXPIRED;

    /* A multi changed this znode more than once. Use STATE queries to get the
     * net effect. */
    if (row != NULL) {
        row->known[PLAN_THEN] = row->known[PLAN_AFTER] = false;
        row->states[PLAN_THEN] = row->states[PLAN_AFTER] = NULL;
        return;
    }
    row = plan_add_row(plan, path);
    plan->out.cause = entry_copy(plan->arena, given);
    row->states[deleted ? PLAN_THEN : PLAN_AFTER] = plan->out.cause;
    row->known[PLAN_THEN] = deleted || given->kind == CORRAL_ENTRY_CREATED;
    row->known[PLAN_AFTER] = true;
}

static void handle_transaction_page(struct plan_reader *job,
                                    const struct corral_page *page)
{
    struct plan *plan = job->plan;
    uint64_t zxid = (uint64_t)job->options.at;

    if ((page->notes & CORRAL_PAGE_PARTIAL_TRANSACTION) != 0) {
        plan_complete(plan, CORRAL_NO_AUTH,
                      "transaction 0x%" PRIx64
                      " also changed znodes that you may not read "
                      "(authenticate, or specify a path that excludes them)",
                      zxid);
        return;
    }
    for (size_t i = 0; i < page->entries_count; i++) {
        const struct corral_entry *entry = &page->entries[i];

        if (entry->kind == CORRAL_ENTRY_GAP && entry->zxid >= job->options.at) {
            plan_complete(
                plan, CORRAL_HISTORY_UNKNOWN,
                "this server's history does not contain transaction 0x%" PRIx64,
                zxid);
            return;
        }
        if (entry->kind != CORRAL_ENTRY_GAP && entry->zxid == job->options.at &&
            path_is_valid(slice_from_text(entry->path))) {
            record_change(plan, entry);
        }
    }
    if (page->next != NULL) {
        send_query(job, job->path, page->next);
    } else if (plan->out.cause == NULL) {
        plan_complete(plan, CORRAL_NO_NODE,
                      "transaction 0x%" PRIx64
                      " does not exist, or changed no znode that you can read "
                      "at or below this path",
                      zxid);
    } else {
        job->row = map_first(&plan->rows);
        fetch_missing_states(job);
    }
}

static void begin_undo(struct plan_reader *job)
{
    job->plan->out.zxid = job->options.at - 1;
    job->question =
        (struct corral_history_options){.question = CORRAL_HISTORY_LOG,
                                        .moment = CORRAL_AT_ZXID,
                                        .at = job->options.at,
                                        .since_zxid = job->options.at - 1,
                                        .depth = CORRAL_ALL_DEPTHS,
                                        .flags = WHOLE_NODES};
    job->handle_page = handle_transaction_page;
    send_query(job, job->path, NULL);
}

/* ---- revert -------------------------------------------------------------- */

/* Returns true if the znode was re-created without its earlier data or ACL. */
static bool lost_data_or_acl(const struct corral_difference *item)
{
    return (item->differs & CORRAL_DIFFERS_REPLACED) != 0 &&
           ((item->differs & CORRAL_DIFFERS_ACL) != 0 ||
            ((item->differs & CORRAL_DIFFERS_DATA) != 0 &&
             item->from->data_len > 0));
}

/* Adds rows for the deleted znodes whose names now belong to other znodes, so
 * that the plan lists the data and the ACLs that it does not restore. */
static void add_replaced_rows(struct plan *plan, const struct corral_diff *diff)
{
    for (size_t i = 0; i < diff->count; i++) {
        const struct corral_difference *item = &diff->items[i];
        struct slice path = slice_from_text(item->path);

        if (lost_data_or_acl(item) && path_is_valid(path) &&
            plan_find_row(plan, path) == NULL) {
            struct plan_row *row = plan_add_row(plan, path);

            row->states[PLAN_THEN] = item->from;
            row->states[PLAN_NOW] = item->to;
            memset(row->known, true, sizeof(row->known));
        }
    }
}

static void on_compared(void *arg, struct corral_diff *diff)
{
    struct plan_reader *job = arg;
    struct plan *plan = job->plan;
    bool later;

    plan->diff = diff;
    plan->out.notes = diff->notes;
    plan->out.zxid = diff->from_zxid;
    plan->out.chapters = diff->chapters;
    plan->out.chapters_count = diff->chapters_count;
    if (diff->code != CORRAL_OK) {
        fail_plan(job, diff->code,
                  diff->code == CORRAL_NO_NODE
                      ? "the znode did not exist at that point in time and "
                        "does not exist now"
                      : diff->reason);
        return;
    }
    if ((diff->notes & CORRAL_PAGE_NO_SUCH_ZXID) != 0) {
        plan_complete(plan, CORRAL_NO_NODE,
                      "transaction 0x%" PRIx64
                      " does not exist; check the zxid for a missing digit",
                      (uint64_t)diff->from_zxid);
        return;
    }
    for (size_t i = 0; i < diff->count; i++) {
        const struct corral_difference *item = &diff->items[i];
        struct slice path = slice_from_text(item->path);
        bool may_lack = item->from != NULL &&
                        (item->differs & (CORRAL_DIFFERS_DELETED |
                                          CORRAL_DIFFERS_UNREADABLE)) != 0;
        bool restores = may_lack || job->options.kind == CORRAL_PLAN_REVERT;

        /* Refuse to delete the root of the subtree. Otherwise, a mistyped point
         * in time would delete everything that the user wanted to restore. */
        if (job->options.kind == CORRAL_PLAN_REVERT && item->from == NULL &&
            strcmp(item->path, job->path) == 0) {
            plan_complete(
                plan, CORRAL_NO_NODE,
                "the znode did not exist at zxid 0x%" PRIx64
                "; specify a later point in time, or delete the znode instead",
                (uint64_t)diff->from_zxid);
            return;
        }
        if ((restores || entry_is_unfinished(item->to)) &&
            path_is_valid(path)) {
            struct plan_row *row = plan_add_row(plan, path);

            row->only_parent = !restores;
            row->states[PLAN_THEN] = item->from;
            row->states[PLAN_AFTER] = row->states[PLAN_NOW] = item->to;
            memset(row->known, true, sizeof(row->known));
            job->deletions_wanted += is_missing(row);
        }
    }
    job->row = map_first(&plan->rows);
    if (job->deletions_wanted == 0) {
        fetch_missing_states(job);
        return;
    }
    add_replaced_rows(plan, diff);
    later = find_later_deletions_path(job) != NULL;
    search_deletions(
        job, job->path, job->options.depth == 0 ? 0 : CORRAL_ALL_DEPTHS,
        plan->out.zxid,
        job->deletion.last_zxid != 0 && !later ? job->deletion.last_zxid
                                               : plan->out.base,
        later ? CORRAL_HISTORY_VALUES : 0);
}

static void begin_revert(struct plan_reader *job, enum corral_moment moment,
                         int64_t at)
{
    const struct corral_diff_options options = {
        .from_moment = moment,
        .from_at = at,
        .to_moment = CORRAL_AT_ZXID,
        .to_at = job->plan->out.base,
        .depth = job->options.depth,
        .flags = CORRAL_HISTORY_EXACT_ACLS,
        .bytes_max = job->options.bytes_max,
        .cancelled = is_cancelled,
    };
    int code = corral_compare(job->plan->client, job->path, &options,
                              on_compared, job);

    if (code != CORRAL_OK) {
        fail_plan(job, code,
                  code == CORRAL_BAD_ARGUMENTS ? corral_reason() : "");
    }
}

/* ---- finding the last deletion ------------------------------------------- */

/* Handles a page of the search for the last deletion. The search first reads
 * the log of the znode itself back to its last deletion, and then the log of
 * the subtree backward from that point. If the znode was never deleted, the
 * subtree search starts at the present. */
static void handle_deletions_page(struct plan_reader *job,
                                  const struct corral_page *page)
{
    struct plan *plan = job->plan;
    struct deletion *deletion = &job->deletion;
    bool alone = job->question.depth == 0, more = true;
    bool finds_last = job->question.since_time == 0;
    const char *searched = deletion->search_path;
    const struct corral_entry *cause;

    for (size_t i = 0; more && i < page->entries_count; i++) {
        job->saw_gap |= page->entries[i].kind == CORRAL_ENTRY_GAP;
        more = deletion_trace_back(deletion, &page->entries[i], plan->arena) &&
               !(finds_last && deletion->first != NULL);
    }
    if (more && page->next != NULL) {
        send_query(job, deletion->search_path, page->next);
        return;
    }
    deletion_end_transaction(deletion);
    cause = plan->out.cause = deletion->first;
    deletion->has_root |= alone && cause != NULL;
    if (alone ? job->options.depth != 0
              : cause != NULL &&
                    (finds_last || deletion->search_path != searched ||
                     (more && cause->zxid < job->question.at))) {
        /* Search the subtree for earlier deletions. Limit the search with
         * since_time if a deletion has already been found, because the server
         * would otherwise scan its entire history. */
        job->question.depth = CORRAL_ALL_DEPTHS;
        job->question.at = cause != NULL ? cause->zxid : plan->out.base;
        job->question.since_time = cause == NULL ? 0
                                   : cause->time > deletion->pause_ms
                                       ? cause->time - deletion->pause_ms
                                       : 1;
        if (finds_last && cause != NULL) {
            deletion_widen_search(deletion, plan->arena);
        }
        send_query(job, deletion->search_path, NULL);
    } else if (cause != NULL) {
        begin_revert(job, CORRAL_AT_ZXID, cause->zxid - 1);
    } else {
        fail_plan(job, job->saw_gap ? CORRAL_HISTORY_UNKNOWN : CORRAL_NO_NODE,
                  "the server's history contains no deletion of this path, or "
                  "you do not have permission to read the deleted znode");
    }
}

/* ---- starting a plan ----------------------------------------------------- */

/* Records the zxid on which the plan is based, and starts the queries for the
 * requested kind of plan. */
static void handle_base_zxid_page(struct plan_reader *job,
                                  const struct corral_page *page)
{
    struct plan *plan = job->plan;

    plan->out.base = page->zxid;
    job->cluster = entries_copy_text(plan->arena, page->cluster);
    if (job->options.base > page->zxid) {
        plan_complete(plan, CORRAL_BAD_ARGUMENTS,
                      "invalid base zxid 0x%" PRIx64
                      ": the latest transaction is 0x%" PRIx64,
                      (uint64_t)job->options.base, (uint64_t)page->zxid);
    } else if (job->options.moment == CORRAL_AT_ZXID &&
               job->options.at > page->zxid) {
        plan_complete(plan,
                      job->options.kind == CORRAL_PLAN_UNDO
                          ? CORRAL_NO_NODE
                          : CORRAL_BAD_ARGUMENTS,
                      "transaction 0x%" PRIx64
                      " does not exist: the latest transaction is 0x%" PRIx64,
                      (uint64_t)job->options.at, (uint64_t)page->zxid);
    } else if (job->options.kind == CORRAL_PLAN_UNDO) {
        begin_undo(job);
    } else if (job->options.kind == CORRAL_PLAN_UNDELETE &&
               job->options.moment == CORRAL_AT_NOW) {
        job->question =
            (struct corral_history_options){.question = CORRAL_HISTORY_LOG,
                                            .moment = CORRAL_AT_ZXID,
                                            .at = page->zxid};
        job->handle_page = handle_deletions_page;
        job->deletion.search_path = job->deletion.path = job->path;
        send_query(job, job->path, NULL);
    } else {
        begin_revert(job, job->options.moment, job->options.at);
    }
}

/* Resolves the plan's base zxid after the sync. Ignores sync errors unless the
 * session is lost, because a server that cannot sync may still serve its
 * history. */
static void on_synced(void *arg, const struct corral_result *result)
{
    struct plan_reader *job = arg;
    int64_t base = job->options.base;

    if (result->code == CORRAL_CONNECTION_LOSS &&
        corral_time_left_ms(job->plan->client) <= 0) {
        fail_plan(job, result->code, REASON_NO_SERVER);
        return;
    }
    job->question = entries_make_zxid_lookup(
        base == 0 ? CORRAL_AT_NOW : CORRAL_AT_ZXID, base);
    job->handle_page = handle_base_zxid_page;
    send_query(job, job->path, NULL);
}

static int check_options(const struct corral_plan_options *options)
{
    if (options->kind < CORRAL_PLAN_UNDO ||
        options->kind > CORRAL_PLAN_UNDELETE) {
        return reason_bad_arguments("invalid plan kind %d", (int)options->kind);
    }
    if (options->kind == CORRAL_PLAN_UNDO &&
        (options->moment != CORRAL_AT_ZXID || options->at <= 0)) {
        return reason_bad_arguments(
            "an undo requires the zxid of a transaction");
    }
    if (options->kind == CORRAL_PLAN_REVERT &&
        options->moment == CORRAL_AT_NOW) {
        return reason_bad_arguments(
            "a revert requires a point in time in the past");
    }
    return options->base < 0 || options->pause_ms < 0 || options->unused != 0
               ? reason_bad_arguments("`base` and `pause_ms` must not be "
                                      "negative, and `unused` must be 0")
               : CORRAL_OK;
}

int corral_plan_make_sized(struct corral *client, const char *path,
                           const struct corral_plan_options *given,
                           corral_plan_fn *done, void *arg, size_t size)
{
    struct corral_plan_options options;
    struct plan_reader *job;
    struct plan *plan;
    int code;

    if (given == NULL || done == NULL) {
        return reason_bad_arguments(
            "the options and the callback must not be NULL");
    }
    code = sized_copy(&options, sizeof(options), given, size);
    code = code == CORRAL_OK ? client_check_usable(client) : code;
    code = code == CORRAL_OK ? check_options(&options) : code;
    if (code != CORRAL_OK) {
        return code;
    }
    if (options.bytes_max == 0) {
        options.bytes_max = ENTRIES_BYTES_MAX;
    }
    plan = plan_create();
    plan->has_system = client->chroot_len == 0;
    plan->keeps_existing = options.kind != CORRAL_PLAN_REVERT;
    plan->keeps_acls = options.keep_acls != 0;
    plan->client = client;
    plan->done = done;
    plan->arg = arg;
    job = ARENA_NEW(plan->arena, struct plan_reader, 1);
    *job = (struct plan_reader){.plan = plan,
                                .path = entries_copy_text(plan->arena, path),
                                .options = options,
                                .deletion.pause_ms = options.pause_ms != 0
                                                         ? options.pause_ms
                                                         : DELETION_PAUSE_MS};
    code = corral_sync(client, path, on_synced, job);
    if (code != CORRAL_OK) {
        corral_plan_free(&plan->out);
    }
    return code;
}

static void discard_plan(void *plan)
{
    corral_plan_free(plan);
}

static void wake_waiter(void *waiter, struct corral_plan *plan)
{
    waiter_complete_with_value(waiter, plan->code, plan, discard_plan);
}

int corral_plan_make_wait_sized(struct corral *client, const char *path,
                                const struct corral_plan_options *options,
                                struct corral_plan **plan, size_t size)
{
    struct waiter *waiting;
    void *value;
    int code = waiter_begin(&waiting, client, false);

    if (plan != NULL) {
        *plan = NULL;
    }
    if (code == CORRAL_OK) {
        code = corral_plan_make_sized(client, path, options, wake_waiter,
                                      waiting, size);
    }
    code = waiter_wait_and_release(waiting, code, plan == NULL ? NULL : &value);
    if (plan != NULL) {
        *plan = value;
    }
    return code;
}
