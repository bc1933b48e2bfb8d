/* Converts a plan's rows into the operations of one or more multis. This file
 * performs no I/O.
 *
 * The rows that change something form the plan's work list: first the
 * deletions, children before parents, and then all other rows, parents before
 * children. A batch is a range of that list. A batch that is not applied
 * affects no later batch, so it can be built again with a lower size limit. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"

/* Estimates of the encoded sizes, excluding paths, data and IDs. */
#define ROW_BYTES 64
#define ACL_ENTRY_BYTES 12

static bool has_change(const struct plan_row *row)
{
    return plan_row_has_action(row, CORRAL_STEP_SET) ||
           plan_row_has_action(row, CORRAL_STEP_SET_ACL) ||
           plan_row_has_action(row, CORRAL_STEP_CREATE);
}

void plan_list_work(struct plan *plan, struct plan_row *const *rows,
                    size_t count)
{
    plan->work = ARENA_NEW(plan->arena, struct plan_row *, count);
    for (size_t i = count; i-- > 0;) {
        if (plan_row_has_action(rows[i], CORRAL_STEP_DELETE)) {
            plan->work[plan->work_count++] = rows[i];
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct plan_row *row = rows[i];

        if (!has_change(row) && row->children_created == 0 &&
            !row->only_finishes) {
            continue;
        }
        row->position = plan->work_count++;
        plan->work[row->position] = row;
        if (row->parent != NULL &&
            plan_row_has_action(row, CORRAL_STEP_CREATE)) {
            row->parent->last_child = row->position;
        }
    }
}

/* ---- the limits of a batch ----------------------------------------------- */

static size_t estimate_bytes(const struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];
    size_t bytes = ROW_BYTES + strlen(row->path);

    if (row->states[PLAN_NOW] != NULL) {
        bytes *= 2; /* The znode is also checked. */
    }
    if (has_change(row)) {
        bytes += then->data_len;
        for (size_t i = 0; i < then->acl.count; i++) {
            bytes += ACL_ENTRY_BYTES + strlen(then->acl.items[i].scheme) +
                     strlen(then->acl.items[i].id);
        }
    }
    return bytes;
}

/* Returns the end of the batch that begins at `start`, and stores the batch's
 * estimated size in *bytes. A batch has at least one row. */
static size_t find_batch_end(const struct plan *plan, size_t start,
                             size_t *bytes)
{
    size_t end = start;

    for (*bytes = 0; end < plan->work_count; end++) {
        size_t more = estimate_bytes(plan->work[end]);

        if (end > start && *bytes + more > plan->batch_bytes_max) {
            break;
        }
        *bytes += more;
    }
    return end;
}

size_t plan_find_oversized_row(const struct plan *plan)
{
    size_t found = 0, max = plan->batch_bytes_max;

    for (size_t i = 0; i < plan->work_count; i++) {
        size_t bytes = estimate_bytes(plan->work[i]);

        if (bytes > max) {
            found = i;
            max = bytes;
        }
    }
    return found;
}

size_t plan_count_batches(const struct plan *plan, size_t start)
{
    size_t count = 0, bytes;

    for (; start < plan->work_count; count++) {
        start = find_batch_end(plan, start, &bytes);
    }
    return count;
}

/* ---- operations ---------------------------------------------------------- */

static struct restore_op *append_op(struct plan_batch *batch)
{
    batch->ops = mem_grow(batch->ops, &batch->capacity, batch->count + 1,
                          sizeof(*batch->ops));
    batch->ops[batch->count] = (struct restore_op){0};
    return &batch->ops[batch->count++];
}

static void append_check(struct plan_batch *batch, const char *path,
                         const struct corral_stat *stat)
{
    append_op(batch)->op = (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                                              .path = path,
                                              .data = stat,
                                              .len = sizeof(*stat)};
}

void plan_append_failing_check(struct plan_batch *batch, const char *path)
{
    static const struct corral_stat impossible = {.czxid = -1};

    append_check(batch, path, &impossible);
}

static bool can_expire(const struct corral_entry *entry)
{
    return entry != NULL && (entry->node_kind == CORRAL_CONTAINER ||
                             entry->node_kind == CORRAL_TTL);
}

/* Returns true if a later batch creates a child of the row's znode. */
static bool awaits_children(const struct plan *plan, const struct plan_row *row)
{
    return row->children_created > 0 && row->last_child >= plan->batch.end;
}

/* Checks that an existing znode has not changed since the plan was made. */
static void check_unchanged(struct plan *plan, struct plan_row *row)
{
    struct corral_stat *stat =
        ARENA_NEW(plan->batch.arena, struct corral_stat, 1);

    *stat = row->states[PLAN_NOW]->stat;
    if ((row->held || row->held_in == plan->batch.number) &&
        !row->was_unfinished) {
        /* Allow for the temporary entry that add_deletion() has added. */
        stat->aversion = (int32_t)((uint32_t)stat->aversion + 1);
    }
    append_check(&plan->batch, row->path, stat);
    row->checked_in = plan->batch.number;
}

/* Checks that a parent is the znode that the plan found or created, although
 * the parent's data may have changed. Returns false if the batch already has a
 * check. */
static bool check_parent(struct plan *plan, struct plan_row *row)
{
    const struct corral_entry *now = row->states[PLAN_NOW];
    struct corral_stat *stat;

    if (row->checked_in == plan->batch.number) {
        return false;
    }
    row->checked_in = plan->batch.number;
    if (now == NULL ? row->created_zxid != 0 : !entry_is_unreadable(now)) {
        stat = ARENA_NEW(plan->batch.arena, struct corral_stat, 1);
        *stat = (struct corral_stat){.czxid = now == NULL ? row->created_zxid
                                                          : now->stat.czxid,
                                     .version = -1,
                                     .aversion = -1};
        append_check(&plan->batch, row->path, stat);
    }
    return true;
}

static void add_deletion(struct plan *plan, struct plan_row *row)
{
    struct plan_row *parent = row->parent;

    /* Keep the parent from expiring until its old children are back. */
    if (parent != NULL && can_expire(parent->states[PLAN_NOW]) &&
        awaits_children(plan, parent) && check_parent(plan, parent)) {
        parent->held_in = plan->batch.number;
        append_op(&plan->batch)->znode = (struct restore_znode){
            .path = parent->path, .flags = ZK_ZNODE_UNFINISHED};
    }
    check_unchanged(plan, row);
    append_op(&plan->batch)->op = (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = row->path, .version = -1};
}

/* Returns the value that the znode's sequence counter must have before the plan
 * creates the children, each of which increments the counter. */
static int64_t initial_sequence(const struct plan *plan,
                                const struct plan_row *row)
{
    const struct corral_entry *now = row->states[PLAN_NOW];
    int64_t sequence = row->sequence;

    /* Between two batches, an application must not be given the number of a
     * child that is still missing. The counter is then left higher than it
     * originally was. */
    if (!row->has_numbered_child || !awaits_children(plan, row)) {
        sequence -= row->children_created;
    }
    if (now != NULL &&
        (row->children_created == 0 || sequence <= entry_sequence(now))) {
        return 0;
    }
    /* A counter can grow beyond the highest value that a request may set. */
    return sequence <= 0                      ? 0
           : sequence < ZK_SEQUENCE_RAISE_MAX ? sequence
                                              : ZK_SEQUENCE_RAISE_MAX;
}

/* Adds the restoreZnode that creates the znode, sets its ACL, or prepares it
 * for its children. */
static void add_restore_op(struct plan *plan, struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];
    struct restore_znode znode = {.path = row->path,
                                  .sequence = initial_sequence(plan, row)};
    bool awaits = awaits_children(plan, row);

    if (row->appeared) {
        if (row->children_created == 0) {
            return;
        }
    } else if (plan_row_has_action(row, CORRAL_STEP_CREATE)) {
        znode.flags = ZK_ZNODE_CREATE;
        znode.data = then->data;
        znode.len = then->data_len;
        znode.create = (struct corral_create_options){
            .kind = kind_to_recreate(then->node_kind, then->stat.aversion),
            .ttl_ms = then->ttl_ms,
            .acl = &then->acl};
    } else if (plan_row_has_action(row, CORRAL_STEP_SET_ACL)) {
        znode.flags = ZK_ZNODE_SET_ACL;
        znode.create.acl = &then->acl;
    } else if (znode.sequence == 0 && !row->only_finishes &&
               !(awaits && can_expire(row->states[PLAN_NOW]))) {
        return;
    }
    if (awaits ||
        (row->children_created > 0 && row->states[PLAN_NOW] != NULL)) {
        znode.flags |= ZK_ZNODE_UNFINISHED;
    }
    append_op(&plan->batch)->znode = znode;
}

/* Returns true if the znode may have temporary ACL entries when its last child
 * is created. */
static bool may_be_unfinished(const struct plan *plan,
                              const struct plan_row *row)
{
    const struct corral_entry *now = row->states[PLAN_NOW];

    if (now == NULL) {
        return row->position < plan->batch.start;
    }
    return row->was_unfinished ||
           plan_row_has_action(row, CORRAL_STEP_SET_ACL) || can_expire(now);
}

/* Adds a setData that writes the znode's earlier data. */
static void add_set_op(struct plan *plan, const struct plan_row *row)
{
    const struct corral_entry *then = row->states[PLAN_THEN];

    append_op(&plan->batch)->op = (struct corral_op){.type = CORRAL_OP_SET,
                                                     .path = row->path,
                                                     .data = then->data,
                                                     .len = then->data_len,
                                                     .version = -1};
}

static void add_restoration(struct plan *plan, struct plan_row *row)
{
    struct plan_row *parent = row->parent;
    bool creates = plan_row_has_action(row, CORRAL_STEP_CREATE);

    /* A create needs no check of its own, because it fails if the znode
     * exists. */
    if (!creates && has_change(row)) {
        check_unchanged(plan, row);
    } else if (!creates || parent != NULL) {
        (void)check_parent(plan, creates ? parent : row);
    }
    if (plan_row_has_action(row, CORRAL_STEP_SET)) {
        add_set_op(plan, row);
    }
    add_restore_op(plan, row);
    if (creates && parent != NULL && parent->last_child == row->position &&
        may_be_unfinished(plan, parent)) {
        append_op(&plan->batch)->znode =
            (struct restore_znode){.path = parent->path};
    }
}

void plan_build_batch(struct plan *plan, size_t start)
{
    struct plan_batch *batch = &plan->batch;

    arena_reset(batch->arena);
    batch->number++;
    batch->count = 0;
    batch->start = start;
    batch->end = find_batch_end(plan, start, &batch->bytes);
    for (size_t i = start; i < batch->end; i++) {
        if (plan_row_has_action(plan->work[i], CORRAL_STEP_DELETE)) {
            add_deletion(plan, plan->work[i]);
        } else {
            add_restoration(plan, plan->work[i]);
        }
    }
}
