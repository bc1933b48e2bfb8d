/* The internal representation of an undo or revert plan (see corral/revert.h).
 * plan_read.c collects a row for each affected znode, plan_steps.c converts the
 * rows into steps, plan_batch.c into multis, and plan_apply.c sends the multis.
 * While a call is in progress, only the client's thread may access the plan. */
#ifndef CORRAL_CLIENT_PLAN_H
#define CORRAL_CLIENT_PLAN_H

#include <corral/revert.h>

#include "base/arena.h"
#include "base/map.h"
#include "client-lib/restore_znode.h"

enum plan_state {
    PLAN_THEN, /* the earlier state that the plan restores */
    /* The state just after the transaction that is being undone. A revert plan
     * undoes no single transaction, so it uses the current state (PLAN_NOW)
     * here. */
    PLAN_AFTER,
    PLAN_NOW,
    PLAN_STATES
};

/* A znode that the plan may change, with its past and current states. */
struct plan_row {
    struct map_link link; /* entry in plan.rows, keyed by path */
    const char *path;
    /* The znode in each state, or NULL if it did not exist in that state. */
    const struct corral_entry *states[PLAN_STATES];
    bool known[PLAN_STATES];
    bool only_parent; /* create the znode only if a restored child needs it */
    /* The highest value that the znode's sequence counter is known to have had
     * since the earlier state. */
    int64_t sequence;
    bool searched; /* the deletion of this missing parent has been searched for
                    */
    /* The znode was restored earlier, and a client has deleted it again without
     * its parent. */
    bool deleted_again;
    /* The same may have happened, but the client may not read the data. */
    bool later_value_withheld;
    int64_t deletion_seen; /* the zxid of the deletion that was read last */
    /* The following fields are computed by plan_steps.c. */
    bool was_unfinished; /* an interrupted plan left temporary ACL entries */
    bool only_finishes;  /* no other step would remove those entries */
    struct plan_row *parent; /* NULL if the parent znode has no row */
    struct corral_step steps[3];
    size_t steps_count;
    size_t first_step; /* the index of steps[0] in plan.steps */
    int64_t children_created, children_deleted;
    bool has_numbered_child; /* a restored child's name ends in ten digits */
    /* The indexes in plan.work of this row and of the znode's last created
     * child. */
    size_t position, last_child;
    /* The last batch whose deletion of a child marks the znode as unfinished,
     * and whether such a batch has been applied. */
    size_t held_in;
    bool held;
    bool appeared; /* another client created the znode between two batches */
    size_t checked_in; /* the number of the last batch that checks the znode */
    int64_t
        created_zxid; /* the zxid at which the plan created the znode, or 0 */
};

/* The operations of one multi. */
struct plan_batch {
    size_t number;     /* counts the batches that were built, from 1 */
    size_t start, end; /* the range of plan.work */
    size_t bytes;      /* the estimated size of the request */
    struct restore_op *ops;
    size_t count, capacity;
    struct arena *arena;
};

struct plan {
    /* The public part. It must be the first field, because the caller's pointer
     * is cast back to struct plan. */
    struct corral_plan out;
    struct arena *arena;
    /* The subtree comparison that owns the entries to which the rows refer, or
     * NULL. */
    struct corral_diff *diff;
    struct map rows;
    /* True if the client has no chroot, so that /zookeeper is the reserved
     * system subtree. */
    bool has_system;
    struct corral_step *steps;
    struct plan_row **work; /* the rows to apply, in order */
    size_t work_count;
    bool keeps_acls;     /* the plan changes no ACL of an existing znode */
    bool keeps_existing; /* the plan overwrites no re-created znode */
    size_t transactions; /* the number of batches */
    size_t batch_bytes_max;
    struct plan_batch batch;
    /* The client and the callback of the call in progress. */
    struct corral *client;
    corral_plan_fn *done;
    void *arg;
    bool sent; /* corral_plan_apply() has submitted a multi */
    size_t batches_applied;
};

struct plan *plan_create(void);
/* Returns the row for path, or NULL if there is none. */
struct plan_row *plan_find_row(const struct plan *plan, struct slice path);
struct plan_row *plan_add_row(struct plan *plan, struct slice path);
/* Returns true if the path ends in ten digits, like that of a sequential znode.
 */
bool plan_path_is_numbered(const char *path);
bool plan_row_has_action(const struct plan_row *row, enum corral_action action);
/* Computes the plan's steps and work list from the rows. All states of the rows
 * must be known. Performs no I/O. */
void plan_build_steps(struct plan *plan);

/* Fills in plan->work from the rows, which are sorted by path. */
void plan_list_work(struct plan *plan, struct plan_row *const *rows,
                    size_t count);
/* Returns the number of batches for plan->work from the index `start` on. */
size_t plan_count_batches(const struct plan *plan, size_t start);
/* Returns the index of the largest row of plan->work if that row exceeds
 * batch_bytes_max, and otherwise 0. */
size_t plan_find_oversized_row(const struct plan *plan);
/* Builds plan->batch from as much of plan->work as batch_bytes_max allows. */
void plan_build_batch(struct plan *plan, size_t start);
/* Appends a check that cannot succeed, which turns a batch into a dry run. */
void plan_append_failing_check(struct plan_batch *batch, const char *path);

/* Sets the plan's result code and error message, and invokes the callback. */
void plan_complete(struct plan *plan, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Verifies that the servers support restoreZnode, checks with a dry
 * run whether the leader would accept the first multi, and then invokes the
 * callback. */
void plan_dry_run(struct plan *plan);

#endif
