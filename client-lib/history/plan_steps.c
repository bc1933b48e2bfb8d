/* Decides which action a plan takes for each znode. This file performs no
 * I/O. */
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "proto/path.h"

#define FIRST_CHUNK 4096
#define SEQUENCE_DIGITS 10

static const struct {
    const char *word, *text;
} whys[] = {
#define X(name, word, text) {(word), (text)},
    CORRAL_WHY_MAP(X)
#undef X
};

const char *corral_why_word(enum corral_why why)
{
    return (size_t)why < ARRAY_SIZE(whys) ? whys[why].word : "";
}

const char *corral_why_text(enum corral_why why)
{
    return (size_t)why < ARRAY_SIZE(whys) ? whys[why].text : "";
}

const char *corral_action_text(enum corral_action action)
{
    static const char *const texts[] = {"create", "set", "delete", "set-acl",
                                        "stays"};

    return (size_t)action < ARRAY_SIZE(texts) ? texts[action] : "";
}

/* ---- rows ---------------------------------------------------------------- */

struct plan *plan_create(void)
{
    struct plan *plan = MEM_NEW(struct plan);

    plan->arena = arena_create(FIRST_CHUNK);
    plan->batch.arena = arena_create(FIRST_CHUNK);
    plan->batch_bytes_max = SIZE_MAX;
    plan->out.reason = "";
    map_init(&plan->rows, 0);
    return plan;
}

void corral_plan_free(struct corral_plan *out)
{
    struct plan *plan = (struct plan *)out;

    if (plan != NULL) {
        map_deinit(&plan->rows);
        corral_diff_free(plan->diff);
        mem_free(plan->batch.ops);
        arena_destroy(plan->batch.arena);
        arena_destroy(plan->arena);
        mem_free(plan);
    }
}

size_t corral_plan_transactions(const struct corral_plan *plan)
{
    return plan == NULL ? 0 : ((const struct plan *)plan)->transactions;
}

struct plan_row *plan_find_row(const struct plan *plan, struct slice path)
{
    struct map_link *link = map_find_bytes(&plan->rows, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct plan_row, link);
}

struct plan_row *plan_add_row(struct plan *plan, struct slice path)
{
    struct plan_row *row = ARENA_NEW(plan->arena, struct plan_row, 1);
    char *text = ARENA_NEW(plan->arena, char, path.len + 1);

    memcpy(text, path.ptr, path.len);
    text[path.len] = '\0';
    *row = (struct plan_row){.path = text};
    map_add_bytes(&plan->rows, &row->link, slice_make(text, path.len));
    return row;
}

/* ---- steps --------------------------------------------------------------- */

/* Adds a step with the given action for the row's znode. If skip_reason is not
 * CORRAL_WHY_NONE, the action is impossible, so a step that leaves the znode
 * unchanged (CORRAL_STEP_STAYS) is added instead, with that reason. */
static void add_step(struct plan_row *row, enum corral_action action,
                     enum corral_why skip_reason)
{
    CHECK(row->steps_count < ARRAY_SIZE(row->steps));
    if (skip_reason != CORRAL_WHY_NONE && row->steps_count > 0 &&
        row->steps[row->steps_count - 1].why == skip_reason) {
        return;
    }
    row->steps[row->steps_count++] = (struct corral_step){
        .action = skip_reason == CORRAL_WHY_NONE ? action : CORRAL_STEP_STAYS,
        .why = skip_reason,
        .path = row->path,
        .then = row->states[PLAN_THEN],
        .now = row->states[PLAN_NOW],
    };
}

bool plan_row_has_action(const struct plan_row *row, enum corral_action action)
{
    for (size_t i = 0; i < row->steps_count; i++) {
        if (row->steps[i].action == action &&
            row->steps[i].why != CORRAL_WHY_UNFINISHED) {
            return true;
        }
    }
    return false;
}

static enum corral_why acl_skip_reason(const struct corral_entry *then)
{
    return (then->flags & CORRAL_ENTRY_ACL_MASKED) != 0 ? CORRAL_WHY_ACL_MASKED
                                                        : CORRAL_WHY_NONE;
}

static bool can_have_children(const struct plan_row *parent)
{
    const struct corral_entry *now = parent->states[PLAN_NOW];

    return now == NULL ? plan_row_has_action(parent, CORRAL_STEP_CREATE)
                       : now->node_kind != CORRAL_EPHEMERAL;
}

static enum corral_why create_skip_reason(const struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];

    if (then->node_kind == CORRAL_EPHEMERAL) {
        return CORRAL_WHY_EPHEMERAL;
    }
    if (row->states[PLAN_AFTER] != NULL) {
        return CORRAL_WHY_CHANGED;
    }
    if (row->parent != NULL && !can_have_children(row->parent)) {
        return CORRAL_WHY_NO_PARENT;
    }
    return entry_missing_data_reason(then) != CORRAL_WHY_NONE
               ? entry_missing_data_reason(then)
               : acl_skip_reason(then);
}

static enum corral_why delete_skip_reason(const struct corral_entry *after,
                                          const struct corral_entry *now)
{
    if (now->node_kind == CORRAL_EPHEMERAL) {
        return CORRAL_WHY_HELD;
    }
    return entries_difference_mask(after, now) != 0 ? CORRAL_WHY_CHANGED
                                                    : CORRAL_WHY_NONE;
}

/* Adds the steps that restore the data and ACL of a znode that existed before
 * and after the undone change and still exists. The data and the ACL are
 * compared separately and by content rather than by version, so that a series
 * of changes can be undone one at a time, newest first. */
static void add_update_steps(const struct plan *plan, struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];
    const struct corral_entry *after = row->states[PLAN_AFTER];
    const struct corral_entry *now = row->states[PLAN_NOW];
    int wanted = entries_difference_mask(then, now),
        changed = entries_difference_mask(then, after);
    int since = entries_difference_mask(after, now);

    if ((wanted & CORRAL_DIFFERS_REPLACED) != 0 &&
        (now->node_kind == CORRAL_EPHEMERAL ||
         then->node_kind == CORRAL_EPHEMERAL)) {
        add_step(row, CORRAL_STEP_STAYS,
                 now->node_kind == CORRAL_EPHEMERAL ? CORRAL_WHY_HELD
                                                    : CORRAL_WHY_EPHEMERAL);
        return;
    }
    /* If the old ACL cannot be restored, do not restore the old data either,
     * because the data would stay readable under a different ACL. */
    if ((wanted & changed & CORRAL_DIFFERS_ACL) != 0 &&
        acl_skip_reason(then) != CORRAL_WHY_NONE) {
        add_step(row, CORRAL_STEP_STAYS, CORRAL_WHY_ACL_MASKED);
        return;
    }
    if ((changed & ENTRIES_ANY_DATA) != 0 && (wanted & ENTRIES_ANY_DATA) != 0) {
        add_step(row, CORRAL_STEP_SET,
                 (since & (ENTRIES_ANY_DATA | CORRAL_DIFFERS_REPLACED)) != 0
                     ? CORRAL_WHY_CHANGED
                     : entry_missing_data_reason(then));
    }
    if (!plan->keeps_acls && (changed & ENTRIES_ANY_ACL) != 0 &&
        (wanted & ENTRIES_ANY_ACL) != 0) {
        add_step(row, CORRAL_STEP_SET_ACL,
                 (since & (ENTRIES_ANY_ACL | CORRAL_DIFFERS_REPLACED)) != 0
                     ? CORRAL_WHY_CHANGED
                     : acl_skip_reason(then));
    }
    if ((then->node_kind != now->node_kind &&
         kind_to_recreate(then->node_kind, then->stat.aversion) !=
             now->node_kind) ||
        then->ttl_ms != now->ttl_ms) {
        add_step(row, CORRAL_STEP_STAYS, CORRAL_WHY_KIND);
    }
}

/* Adds the steps for one row. The row's parent must already have been
 * processed. */
static void add_row_steps(const struct plan *plan, struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];
    const struct corral_entry *after = row->states[PLAN_AFTER];
    const struct corral_entry *now = row->states[PLAN_NOW];

    if ((row->only_parent && now != NULL) ||
        (then == NULL && (after == NULL || now == NULL))) {
        return;
    }
    if (plan->has_system && path_is_within(slice_from_text(row->path),
                                           SLICE_LITERAL("/zookeeper"))) {
        add_step(row, CORRAL_STEP_STAYS, CORRAL_WHY_SYSTEM);
    } else if (entry_is_unreadable(then) || entry_is_unreadable(after) ||
               entry_is_unreadable(now)) {
        add_step(row, CORRAL_STEP_STAYS, CORRAL_WHY_UNREADABLE);
    } else if (then == NULL) {
        add_step(row, CORRAL_STEP_DELETE, delete_skip_reason(after, now));
    } else if (now == NULL) {
        add_step(row, CORRAL_STEP_CREATE, create_skip_reason(row));
    } else if (after != NULL) {
        add_update_steps(plan, row);
    } else if ((entries_difference_mask(then, now) &
                ~CORRAL_DIFFERS_REPLACED) != 0) {
        add_step(row, CORRAL_STEP_STAYS, CORRAL_WHY_CHANGED);
    }
}

bool plan_path_is_numbered(const char *path)
{
    size_t len = strlen(path);
    const char *digits = path + len - min_size(len, SEQUENCE_DIGITS);

    return strspn(digits, "0123456789") == SEQUENCE_DIGITS;
}

/* Adjusts a row's steps according to what happens to its children, for example
 * by canceling the deletion of a znode that keeps a child. The children must
 * already have been processed. */
static void adjust_steps_for_children(struct plan_row *row)
{
    struct corral_step *step = &row->steps[0];
    struct plan_row *parent = row->parent;
    bool deletes = plan_row_has_action(row, CORRAL_STEP_DELETE);

    CHECK(!deletes || step->now != NULL);
    if (deletes && step->now->stat.children_count != row->children_deleted) {
        step->action = CORRAL_STEP_STAYS;
        step->why = CORRAL_WHY_CHILDREN;
    } else if (plan_row_has_action(row, CORRAL_STEP_CREATE) &&
               row->only_parent) {
        row->steps_count = row->children_created > 0;
        step->why = CORRAL_WHY_PARENT;
    } else if (plan_row_has_action(row, CORRAL_STEP_CREATE) &&
               row->deleted_again && row->children_created == 0) {
        step->action = CORRAL_STEP_STAYS;
        step->why = CORRAL_WHY_CHANGED;
    }
    if (parent != NULL && plan_row_has_action(row, CORRAL_STEP_CREATE)) {
        parent->children_created++;
        parent->has_numbered_child |= plan_path_is_numbered(row->path);
    } else if (parent != NULL && plan_row_has_action(row, CORRAL_STEP_DELETE)) {
        parent->children_deleted++;
    }
}

/* Adds a step that removes the temporary ACL entries of an interrupted restore,
 * unless another step removes the entries. */
static void add_finishing_step(struct plan_row *row)
{
    const struct corral_entry *now = row->states[PLAN_NOW];

    row->only_finishes = row->was_unfinished && row->children_created == 0 &&
                         !plan_row_has_action(row, CORRAL_STEP_SET_ACL) &&
                         !plan_row_has_action(row, CORRAL_STEP_DELETE) &&
                         row->steps_count < ARRAY_SIZE(row->steps);
    if (row->only_finishes) {
        row->steps[row->steps_count++] =
            (struct corral_step){.action = CORRAL_STEP_SET_ACL,
                                 .why = CORRAL_WHY_UNFINISHED,
                                 .path = row->path,
                                 .then = now,
                                 .now = now};
    }
}

/* Removes the temporary ACL entries of an interrupted restore from the row's
 * states, so that the plan neither compares nor restores those entries. */
static void hide_temporary_acl_entries(struct plan *plan, struct plan_row *row)
{
    for (size_t state = 0; state < PLAN_STATES; state++) {
        const struct corral_entry *entry = row->states[state];

        if (entry_is_unfinished(entry)) {
            struct corral_entry *copy =
                ARENA_NEW(plan->arena, struct corral_entry, 1);

            *copy = *entry;
            while (entry_is_unfinished(copy)) {
                copy->acl.count--;
            }
            row->states[state] = copy;
            row->was_unfinished |= state == PLAN_NOW;
        }
    }
}

static int compare_rows_by_path(const void *a, const void *b)
{
    return path_text_compare((*(const struct plan_row *const *)a)->path,
                             (*(const struct plan_row *const *)b)->path);
}

void plan_build_steps(struct plan *plan)
{
    struct plan_row **rows =
        MEM_ARRAY(struct plan_row *, map_count(&plan->rows) + 1);
    size_t count = 0, steps = 0;

    for (struct map_link *link = map_first(&plan->rows); link != NULL;
         link = map_next(&plan->rows, link)) {
        rows[count++] = MAP_ENTRY(link, struct plan_row, link);
    }
    qsort(rows, count, sizeof(struct plan_row *), compare_rows_by_path);
    for (size_t i = 0; i < count; i++) {
        const struct corral_entry *then = rows[i]->states[PLAN_THEN];
        struct slice path = rows[i]->link.key.bytes;

        rows[i]->parent =
            path.len > 1 ? plan_find_row(plan, path_parent(path)) : NULL;
        hide_temporary_acl_entries(plan, rows[i]);
        if (then != NULL && entry_sequence(then) > rows[i]->sequence) {
            rows[i]->sequence = entry_sequence(then);
        }
        add_row_steps(plan, rows[i]);
    }
    for (size_t i = count; i-- > 0;) {
        adjust_steps_for_children(rows[i]);
        add_finishing_step(rows[i]);
        steps += rows[i]->steps_count;
    }
    plan->steps = ARENA_NEW(plan->arena, struct corral_step, steps);
    plan->out.steps = plan->steps;
    for (size_t i = 0; i < count; i++) {
        rows[i]->first_step = plan->out.steps_count;
        for (size_t j = 0; j < rows[i]->steps_count; j++) {
            plan->steps[plan->out.steps_count++] = rows[i]->steps[j];
            plan->out.changes += rows[i]->steps[j].action != CORRAL_STEP_STAYS;
        }
    }
    plan_list_work(plan, rows, count);
    mem_free(rows);
}
