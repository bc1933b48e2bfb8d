/* The internal representation of an undo or revert plan (see corral/revert.h).
 * plan_read.c collects a row for each affected znode, plan_steps.c converts the
 * rows into steps and multi operations, and plan_apply.c sends the operations.
 * While a call is in progress, only the client's thread may access the plan. */
#ifndef CORRAL_CLIENT_PLAN_H
#define CORRAL_CLIENT_PLAN_H

#include <corral/revert.h>

#include "base/arena.h"
#include "base/map.h"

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
    /* The remaining fields are computed by plan_steps.c. */
    struct plan_row *parent; /* NULL if the parent znode has no row */
    struct corral_step steps[3];
    size_t steps_count;
    int64_t children_created, children_deleted;
    /* The highest sequence number among the restored sequential children, plus
     * 1. */
    int64_t last_number;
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
    /* The operations of the multi. The array has one spare element for
     * plan_dry_run(). */
    struct corral_op *ops;
    size_t ops_count;
    /* The client and the callback of the call in progress. */
    struct corral *client;
    corral_plan_fn *done;
    void *arg;
    bool sent;       /* corral_plan_apply() has submitted the multi */
    size_t next_acl; /* index of the SET_ACL step in progress */
};

struct plan *plan_create(void);
/* Returns the row for path, or NULL if there is none. */
struct plan_row *plan_find_row(const struct plan *plan, struct slice path);
struct plan_row *plan_add_row(struct plan *plan, struct slice path);
/* Computes the plan's steps and multi operations from its rows, whose states
 * must all be known. Performs no I/O. */
void plan_build_steps(struct plan *plan);

/* Sets the plan's result code and error message, and invokes the callback. */
void plan_complete(struct plan *plan, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Checks with a dry run whether the leader would accept the multi, and then
 * invokes the callback. */
void plan_dry_run(struct plan *plan);

#endif
