/* Recognizes the recipes in the znodes that recipe_znodes.c has read. Each
 * add_*() function examines one layout, and adds its participants and one
 * sentence to the report. */
#include "admin/recipe.h"

#include <inttypes.h>
#include <string.h>

#include "admin/recipe_znodes.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text.h"
#include "client-lib/recipes/common/common.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "client-lib/wait.h"

enum { SEQUENCE_DIGITS = 10 };

struct inspection {
    recipe_report_fn *done;
    void *arg;
};

const char *recipe_kind_name(enum recipe_kind kind)
{
    static const char *const names[] = {"lock",  "election", "semaphore",
                                        "queue", "barrier",  "group"};

    return names[__builtin_ctz(kind)];
}

const char *participant_state_name(enum participant_state state)
{
    static const char *const names[] = {
        [PARTICIPANT_HOLDING] = "holding", [PARTICIPANT_LEADING] = "leading",
        [PARTICIPANT_WAITING] = "waiting", [PARTICIPANT_RUNNING] = "running",
        [PARTICIPANT_MEMBER] = "member",   [PARTICIPANT_UNKNOWN] = "unknown"};

    return names[state];
}

static size_t count_parts(const struct corral_result *list)
{
    return list == NULL ? 0 : list->parts_count;
}

static void add_participant(struct recipe_report *report,
                            const struct corral_result *node,
                            enum participant_state state)
{
    report->participants[report->participants_count++] =
        (struct participant){recipe_basename(node->path), node, state};
}

/* Records the candidates for a layout, and returns the buffer for its
 * sentence. */
static struct buf *add_layout(struct recipe_report *report, unsigned kinds)
{
    report->kinds |= kinds;
    buf_append_text(&report->summary, report->summary.len == 0
                                          ? ""
                                          : " Another recipe uses the same "
                                            "path. ");
    return &report->summary;
}

/* ---- Locks, elections and semaphores ---- */

static bool is_child(const char *parent, const char *path)
{
    size_t len = strlen(parent);

    return recipe_basename(path) == path + len + (len > 1);
}

static bool is_in_wait_queue(const struct corral_result *node)
{
    enum lock_role role =
        lock_queue_parse_name(recipe_basename(node->path)).role;

    return role == LOCK_ROLE_WRITER || role == LOCK_ROLE_READER;
}

static void add_semaphore(struct recipe_report *report,
                          const struct corral_result *line)
{
    const struct recipe_znodes *znodes = report->znodes;
    const struct corral_result *limit = recipe_znodes_get(znodes, READ_LIMIT);
    bool found = !znodes->has_ready &&
                 recipe_znodes_get(znodes, READ_SEMAPHORE_QUEUE) != NULL;
    size_t holders = 0, waiters = 0;
    struct buf *out;

    for (size_t i = 0; i < count_parts(line); i++) {
        const struct corral_result *node = &line->parts[i];
        bool lease = !is_in_wait_queue(node);

        /* A lease that is not held yet belongs to the first waiter, which is
         * also in the wait queue. */
        found |= lease;
        if (lease && node->number != 0) {
            add_participant(report, node, PARTICIPANT_HOLDING);
            holders++;
        } else if (!lease && !is_child(znodes->path, node->path)) {
            found = true;
            add_participant(report, node, PARTICIPANT_WAITING);
            waiters++;
        }
    }
    if (!found) {
        return;
    }
    out = add_layout(report, RECIPE_KIND_SEMAPHORE);
    buf_append_text(out, "Semaphore");
    if (limit != NULL && parse_int(slice_make(limit->data, limit->data_len), 0,
                                   1, INT32_MAX, &report->leases)) {
        buf_printf(out, " with %" PRId64 " lease%s", report->leases,
                   report->leases == 1 ? "" : "s");
    }
    buf_printf(out, ": %zu holding, %zu waiting.", holders, waiters);
}

static void add_lock(struct recipe_report *report,
                     const struct corral_result *line)
{
    size_t first = report->participants_count, holders = 0, count;
    unsigned kinds = 0;

    for (size_t i = 0; i < count_parts(line); i++) {
        const struct corral_result *node = &line->parts[i];
        const char *name = recipe_basename(node->path);
        enum lock_use use = lock_queue_parse_name(name).use;

        if (!is_in_wait_queue(node) ||
            !is_child(report->znodes->path, node->path)) {
            continue;
        }
        if (use == LOCK_USE_ELECTION) {
            kinds |= RECIPE_KIND_ELECTION;
        } else if (use == LOCK_USE_LOCK ||
                   text_starts_with(name, LOCK_PAIR_ID_PREFIX)) {
            kinds |= RECIPE_KIND_LOCK;
        }
        add_participant(report, node,
                        node->number != 0 ? PARTICIPANT_HOLDING
                                          : PARTICIPANT_WAITING);
        holders += node->number != 0;
    }
    count = report->participants_count - first;
    if (count == 0) {
        return;
    }
    if (kinds == RECIPE_KIND_ELECTION) {
        report->participants[first].state = PARTICIPANT_LEADING;
        buf_printf(add_layout(report, kinds),
                   "Election: 1 leading, %zu waiting.", count - 1);
    } else if (kinds == RECIPE_KIND_LOCK) {
        buf_printf(add_layout(report, kinds), "Lock: %zu holding, %zu waiting.",
                   holders, count - holders);
    } else {
        buf_printf(add_layout(report, RECIPE_KIND_LOCK | RECIPE_KIND_ELECTION),
                   "Lock or election (the znodes fit both): %zu holding, %zu "
                   "waiting.",
                   holders, count - holders);
    }
}

/* ---- Barriers and groups ---- */

static size_t count_final_digits(const char *text)
{
    size_t len = strlen(text), count = 0;

    while (count < len && strchr("0123456789", text[len - count - 1]) != NULL) {
        count++;
    }
    return count;
}

/* Returns true if a member has the data that a double barrier stores by
 * default, which is "HOST-PID" in kazoo and nothing in libcorral. */
static bool has_barrier_data(const struct corral_result *node)
{
    char *text = text_copy(slice_make(node->data, node->data_len));
    size_t len = strlen(text), digits = count_final_digits(text);
    bool matches = node->data_len == 0 || (digits > 0 && digits < len &&
                                           text[len - digits - 1] == '-');

    mem_free(text);
    return node->stat != NULL && matches;
}

/* Returns the recipes that can have created an ephemeral child. */
static unsigned member_kinds(const struct corral_result *node, bool has_ready)
{
    const char *name = recipe_basename(node->path);

    if (lock_queue_is_bare_id(name)) {
        return has_ready || has_barrier_data(node)
                   ? RECIPE_KIND_BARRIER
                   : RECIPE_KIND_SEMAPHORE | RECIPE_KIND_BARRIER |
                         RECIPE_KIND_GROUP;
    }
    /* Curator stores the same default data in a barrier and in a group. */
    if (recipe_name_is_uuid(name)) {
        return RECIPE_KIND_BARRIER | (has_ready ? 0 : RECIPE_KIND_GROUP);
    }
    /* Applications build their own locks and elections from such znodes. */
    return count_final_digits(name) >= SEQUENCE_DIGITS
               ? RECIPE_KIND_LOCK | RECIPE_KIND_ELECTION | RECIPE_KIND_GROUP
               : RECIPE_KIND_GROUP;
}

static void add_barrier(struct recipe_report *report,
                        const struct corral_result *members, size_t count)
{
    struct buf *out = add_layout(report, RECIPE_KIND_BARRIER);
    /* A member that waits for the next round has no znode. */
    bool started = report->znodes->has_ready;

    for (size_t i = 0; i < members->parts_count; i++) {
        add_participant(report, &members->parts[i],
                        started ? PARTICIPANT_RUNNING : PARTICIPANT_WAITING);
    }
    buf_printf(out, "Double barrier: %zu member%s %s.", count,
               count == 1 ? " is" : "s are",
               started ? "present, and a round has started" : "waiting");
}

static void add_members(struct recipe_report *report)
{
    const struct recipe_znodes *znodes = report->znodes;
    const struct corral_result *members = znodes->results[READ_MEMBERS];
    unsigned kinds = ~0U;
    size_t count;
    struct buf *out;

    if (!recipe_znodes_are_ephemeral(members)) {
        return;
    }
    /* The list lacks the members that left while it was being read. */
    count = znodes->members > RECIPE_LISTED_MAX ? znodes->members
                                                : members->names_count;
    report->unlisted += count - members->parts_count;
    for (size_t i = 0; i < members->parts_count; i++) {
        kinds &= member_kinds(&members->parts[i], znodes->has_ready);
    }
    if (kinds == RECIPE_KIND_BARRIER) {
        add_barrier(report, members, count);
        return;
    }
    /* Only a group allows names of every form. */
    kinds = kinds == 0 ? RECIPE_KIND_GROUP : kinds;
    for (size_t i = 0; i < members->parts_count; i++) {
        add_participant(report, &members->parts[i],
                        kinds == RECIPE_KIND_GROUP ? PARTICIPANT_MEMBER
                                                   : PARTICIPANT_UNKNOWN);
    }
    out = add_layout(report, kinds);
    if (kinds == RECIPE_KIND_GROUP) {
        buf_printf(out, "Group: %zu member%s.", count, count == 1 ? "" : "s");
        return;
    }
    buf_printf(out,
               "Ambiguous layout: %zu ephemeral znode%s could belong to a ",
               count, count == 1 ? "" : "s");
    for (unsigned kind = 1; kind < RECIPE_KIND_GROUP; kind <<= 1) {
        if ((kinds & kind) != 0) {
            kinds &= ~kind;
            buf_printf(out, "%s%s", recipe_kind_name(kind),
                       kinds == RECIPE_KIND_GROUP ? " or group." : ", ");
        }
    }
}

/* ---- Queues ---- */

/* Returns the number of children of a znode that may not exist. */
static int64_t count_children(const struct corral_result *node)
{
    return node->code == CORRAL_OK        ? node->stat->children_count
           : node->code == CORRAL_NO_NODE ? 0
                                          : RECIPE_UNKNOWN;
}

static void append_count(struct buf *out, int64_t count, const char *what)
{
    if (count == RECIPE_UNKNOWN) {
        buf_printf(out, "an unknown number (permission denied) %s", what);
    } else {
        buf_printf(out, "%" PRId64 " %s", count, what);
    }
}

static void add_queue(struct recipe_report *report)
{
    struct corral_result *const *results = report->znodes->results;
    const struct corral_result *workers = results[READ_WORKERS];
    int64_t items = count_children(results[READ_ENTRIES]);
    struct buf *out = add_layout(report, RECIPE_KIND_QUEUE);

    if (results[READ_TAKEN]->code != CORRAL_NO_AUTH) {
        size_t running = count_parts(results[READ_TAKEN_ENTRIES]);

        report->running = (int64_t)running;
        report->unlisted +=
            running > RECIPE_LISTED_MAX ? running - RECIPE_LISTED_MAX : 0;
        if (items != RECIPE_UNKNOWN) {
            /* Running items can finish before the items are counted. */
            report->waiting =
                items > report->running ? items - report->running : 0;
        }
    }
    report->failed = count_children(results[READ_FAILED]);
    report->failed_items = results[READ_FAILED_ITEMS];
    for (size_t i = 0; i < count_parts(workers); i++) {
        add_participant(report, &workers->parts[i], PARTICIPANT_RUNNING);
    }
    buf_append_text(out, "Queue: ");
    append_count(out, report->waiting, "waiting, ");
    append_count(out, report->running, "running, ");
    append_count(out, report->failed, "failed.");
}

static void add_plain_queue(struct recipe_report *report)
{
    size_t items = report->znodes->plain_items;

    if (!report->znodes->is_queue) {
        report->waiting = (int64_t)items;
    }
    buf_printf(add_layout(report, RECIPE_KIND_QUEUE),
               "Queue: %zu waiting. This kind of queue does not record running "
               "or failed items.",
               items);
}

/* ---- The report ---- */

static const char *explain_absence(const struct recipe_znodes *znodes)
{
    const struct corral_result *children = znodes->results[READ_CHILDREN];
    const struct corral_result *sample = znodes->results[READ_MEMBER_SAMPLE];
    bool hidden = count_parts(sample) > 0;

    for (size_t i = 0; i < count_parts(sample); i++) {
        hidden &= sample->parts[i].code == CORRAL_NO_AUTH;
    }
    if (hidden) {
        return "The recipe is unknown, because you may not read the children.";
    }
    if (children->code == CORRAL_NO_NODE) {
        return "No recipe is in use, because the znode does not exist.";
    }
    if (recipe_znodes_get(znodes, READ_QUEUE_SIBLING) != NULL) {
        return "The znode is part of the queue at its parent.";
    }
    return "No recipe was recognized. An idle recipe or a raised simple "
           "barrier looks like an ordinary znode.";
}

static struct recipe_report *create_report(struct recipe_znodes *znodes)
{
    const struct corral_result *line = znodes->results[READ_CONTENDERS];
    struct recipe_report *report = MEM_NEW(struct recipe_report);

    report->znodes = znodes;
    report->leases = report->waiting = report->running = report->failed =
        RECIPE_UNKNOWN;
    report->participants = MEM_ARRAY(
        struct participant, count_parts(line) +
                                count_parts(znodes->results[READ_MEMBERS]) +
                                count_parts(znodes->results[READ_WORKERS]) + 1);
    add_semaphore(report, line);
    add_lock(report, line);
    report->contenders_count = report->participants_count;
    add_members(report);
    if (znodes->is_queue) {
        add_queue(report);
    }
    if (znodes->plain_items > 0 &&
        recipe_znodes_get(znodes, READ_QUEUE_SIBLING) == NULL) {
        add_plain_queue(report);
    }
    if (report->kinds == 0) {
        buf_append_text(&report->summary, explain_absence(znodes));
    }
    return report;
}

void recipe_report_free(struct recipe_report *report)
{
    if (report != NULL) {
        recipe_znodes_free(report->znodes);
        buf_deinit(&report->summary);
        mem_free(report->participants);
        mem_free(report);
    }
}

static void on_znodes(void *arg, int code, struct recipe_znodes *znodes)
{
    struct inspection *inspection = arg;

    inspection->done(inspection->arg, code,
                     code == CORRAL_OK ? create_report(znodes) : NULL);
    mem_free(inspection);
}

int recipe_inspect(struct corral *client, const char *path,
                   recipe_report_fn *done, void *arg)
{
    struct inspection *inspection = MEM_NEW(struct inspection);
    int code;

    *inspection = (struct inspection){done, arg};
    code = recipe_znodes_read(client, path, on_znodes, inspection);
    if (code != CORRAL_OK) {
        mem_free(inspection);
    }
    return code;
}

static void discard_report(void *report)
{
    recipe_report_free(report);
}

static void wake_waiter(void *waiter, int code, struct recipe_report *report)
{
    waiter_complete_with_value(waiter, code, report, discard_report);
}

int recipe_inspect_wait(struct corral *client, const char *path,
                        struct recipe_report **report)
{
    struct waiter *waiter;
    void *value = NULL;
    int code = waiter_begin(&waiter, client, false);

    if (code == CORRAL_OK) {
        code = recipe_inspect(client, path, wake_waiter, waiter);
    }
    code = waiter_wait_and_release(waiter, code, &value);
    *report = value;
    return code;
}
