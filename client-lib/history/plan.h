/* A plan of corral/revert.h while it is made and applied: plan_read.c collects
 * the rows, plan_steps.c makes steps and operations of them, plan_apply.c sends
 * those. The client's thread, while a call is under way. */
#ifndef CORRAL_CLIENT_PLAN_H
#define CORRAL_CLIENT_PLAN_H

#include <corral/revert.h>

#include "base/arena.h"
#include "base/map.h"

enum plan_state {
    PLAN_THEN,  /* the state that comes back */
    PLAN_AFTER, /* after the transaction to undo; else the same as PLAN_NOW */
    PLAN_NOW,
    PLAN_STATES
};

/* A path that the plan may change. */
struct plan_row {
    struct map_link link; /* by path */
    const char *path;
    const struct corral_entry *states[PLAN_STATES]; /* NULL: not there */
    bool known[PLAN_STATES];
    bool only_parent; /* it is created only if a child needs it */
    /* Of plan_steps.c. */
    struct plan_row *parent; /* NULL: it has no row */
    struct corral_step steps[3];
    size_t steps_count;
    int64_t children_created, children_deleted;
    int64_t last_number; /* of its sequential children that come back, plus 1 */
};

struct plan {
    struct corral_plan out; /* first: the caller gets its address */
    struct arena *arena;
    struct corral_diff *diff; /* that rows point into, or NULL */
    struct map rows;
    bool has_system; /* /zookeeper is the servers', as there is no chroot */
    struct corral_step *steps;
    /* The multi, with room for one more operation. */
    struct corral_op *ops;
    size_t ops_count;
    /* The call that is under way. */
    struct corral *client;
    corral_plan_fn *done;
    void *arg;
    bool sent;       /* by corral_plan_apply() */
    size_t next_acl; /* index of the step that is being done */
};

struct plan *plan_create(void);
/* NULL: the path has no row. */
struct plan_row *plan_find_row(const struct plan *plan, struct slice path);
struct plan_row *plan_add_row(struct plan *plan, struct slice path);
/* Makes steps and ops of the rows, whose states are all known. Pure. */
void plan_decide(struct plan *plan);

/* Sets the code and the reason, and calls back. */
void plan_end(struct plan *plan, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Asks the leader whether it would take the multi, then ends the call. */
void plan_try(struct plan *plan);

#endif
