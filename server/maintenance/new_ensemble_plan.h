/* Decides how corrald --new-ensemble changes the data of a stopped server, and
 * makes the changes. This code uses no file, socket or clock, so the simulator
 * runs it too. */
#ifndef CORRAL_SERVER_MAINTENANCE_NEW_ENSEMBLE_PLAN_H
#define CORRAL_SERVER_MAINTENANCE_NEW_ENSEMBLE_PLAN_H

#include "proto/members.h"
#include "proto/store_op.h"
#include "server/stored_sessions.h"

struct new_ensemble_plan {
    /* The caller sets these fields. */
    struct durable_state durable;
    uint64_t self_id;
    bool ensemble; /* true if the configuration has server.N lines */
    struct slice configured_members; /* see proto/members_text.h */
    bool keep_sessions;
    zxid_t min_zxid; /* new zxids must be greater than this; 0: unknown */
    struct arena *arena;

    /* new_ensemble_plan_prepare() sets these fields. */
    struct member_list members; /* the members before the recovery */
    zxid_t last;                /* the last zxid before the recovery */
    bool writes_members;        /* false for a standalone server */
    /* False if a standalone server is merely being converted to an ensemble. */
    bool may_lose_writes;
    bool closes_sessions;
};

/* Completes the plan. Returns NULL, or a static message that explains why this
 * server cannot form a new ensemble. */
const char *new_ensemble_plan_prepare(struct new_ensemble_plan *plan);

/* Writes the changes. `random` must be a random number, from which the new
 * cluster ID is derived. *closed receives the number of closed sessions.
 * Returns 0 or an ERR_* value. After a failure or a crash, a new plan completes
 * the recovery. */
int new_ensemble_plan_write(const struct new_ensemble_plan *plan,
                            const struct store_runner *store, int64_t time_ms,
                            uint32_t random, size_t *closed);

#endif
