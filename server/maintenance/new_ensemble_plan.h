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
    bool relocated;                  /* the stored addresses must not be used */
    bool keep_sessions;
    /* The minimum time for which locks are held back if the sessions are
     * closed, or 0 for no wait, and a random password for the placeholder
     * session that implements the wait. */
    int32_t lock_wait_ms;
    uint8_t placeholder_password[16];
    uint64_t epoch_tag; /* a random number (see proto/epoch_table.h) */
    zxid_t min_zxid;    /* new zxids must be greater than this; 0: unknown */
    uint32_t epochs_for_age; /* see recovery_epochs_for_age() */
    struct arena *arena;

    /* new_ensemble_plan_prepare() sets these fields. */
    struct member_list members; /* the members before the recovery */
    /* The lists whose quorums commit writes: both lists during an unfinished
     * membership change, and otherwise only the first. */
    struct member_list rules[2];
    zxid_t last;         /* the last zxid before the recovery */
    bool writes_members; /* false for a standalone server */
    /* False if a standalone server is being converted to an ensemble. Epochs
     * are skipped even then, because the data may be an old copy. */
    bool may_lose_writes;
    bool closes_sessions;
};

struct new_ensemble_result {
    size_t sessions_closed;
    uint64_t placeholder_id; /* 0 if locks are not held back */
    int32_t lock_wait_ms;
};

/* Completes the plan. Returns NULL, or a static message that explains why this
 * server cannot form a new ensemble. */
const char *new_ensemble_plan_prepare(struct new_ensemble_plan *plan);

/* Returns true if the voters, given by index in plan->members, are a quorum of
 * every list in plan->rules, or of any list if `any` is set. A server that has
 * not logged an unfinished change needs only a quorum of the old list. */
bool new_ensemble_plan_has_quorum(const struct new_ensemble_plan *plan,
                                  uint64_t voters, bool any);

/* Writes the changes. `random` must be a random number, from which the new
 * cluster ID is derived. Returns 0 or an ERR_* value. After a failure or a
 * crash, a new plan completes the recovery. */
int new_ensemble_plan_write(const struct new_ensemble_plan *plan,
                            const struct store_runner *store, int64_t time_ms,
                            uint32_t random,
                            struct new_ensemble_result *result);

#endif
