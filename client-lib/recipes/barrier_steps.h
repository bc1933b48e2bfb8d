/* The state machine of a double barrier's member. These functions must be
 * called on the client's thread. */
#ifndef CORRAL_RECIPES_BARRIER_STEPS_H
#define CORRAL_RECIPES_BARRIER_STEPS_H

#include "client-lib/recipes/barrier_list.h"
#include "client-lib/recipes/common/retry.h"

enum barrier_phase {
    PHASE_OUT,
    PHASE_ARRIVING, /* entering, and the member's znode is not known to exist */
    PHASE_JOINED,   /* entering, and the member's znode has been created */
    PHASE_ADMITTED, /* in the round, but no call has reported that yet */
    PHASE_IN,
    PHASE_LEAVING,
    PHASE_LEFT /* out of the round, but no call has reported that yet */
};

enum barrier_step {
    STEP_DONE, /* complete the call */
    STEP_WAIT, /* wait for a watch, a timer, a removal or a connection */
    STEP_AWAIT_EXPIRY, /* wait until lost_node has been deleted */
    STEP_READ,         /* read the version of the barrier's znode */
    STEP_PARENT,       /* create the barrier's znode */
    STEP_PROBE,        /* check whether `ready` exists */
    STEP_LIST,         /* list the members */
    STEP_RECOVER,      /* sync and list the members after a lost reply */
    STEP_JOIN,     /* create the member's znode if the version is unchanged */
    STEP_WATCH,    /* watch the barrier's version and the `ready` znode */
    STEP_ADMIT,    /* admit the members, now that all have arrived */
    STEP_WITHDRAW, /* delete the member's znode after a timeout */
    STEP_CONFIRM,  /* read from `ready` whether the round includes the member */
    STEP_COMPARE,  /* read the czxid of the member's znode to decide that */
    STEP_AWAIT_MEMBER, /* wait until another member has left */
    STEP_LEAVE, /* delete the member's znode, and `ready` if nobody remains */
    STEP_CLEAN  /* delete a `ready` that has outlived its members */
};

struct corral_double_barrier {
    struct recipe recipe;
    char *path, *ready;
    int count;
    bool at_least; /* the member may join a round as an extra member */
    enum barrier_phase phase;
    enum barrier_step step;
    bool no_wait;   /* the call may send requests, but not wait for members */
    bool timed_out; /* the call's time limit has elapsed */
    bool calling;   /* a call is waiting for the result of the steps */
    bool blocking;  /* a thread is blocked in that call */
    bool removing;  /* the znode of a failed call is still being deleted */
    int leave_code; /* the result to report in PHASE_LEFT */
    corral_code_fn *done;
    void *arg;
    struct recipe_timer deadline, admit_delay;
    struct retry *request; /* the current step's read */
    struct retry_writer writer;
    struct recipe_watch *watch, *ready_watch;
    char *node; /* the path of this member's znode, or NULL if it has none */
    /* The path of the znode that this member lost with its session, or NULL.
     * The running round may have counted that znode, so the member must not
     * join a running round while this field is set. */
    char *lost_node;
    /* True if the member lost its znode before it could report an admission,
     * and has yet to find out whether its round started without it. */
    bool may_have_missed;
    bool left_early; /* the member abandoned a leave, so its round may still run
                      */
    /* The data of the barrier's znode when it was last read. The multi that
     * admits the members writes this data back unchanged, only to increment the
     * znode's version. */
    void *data;
    size_t len;
    int32_t version; /* the version that the next write is conditional on */
    /* The zxid that created this member's znode, or 0 if it is unknown. */
    int64_t joined_zxid;
    int64_t max_czxid;       /* the result of barrier_round_max_czxid() */
    struct corral_stat stat; /* the barrier's stat when it was last read */
    struct barrier_list list;
};

/* Starts the given step. STEP_DONE completes the pending call with code. */
void barrier_start_step(struct corral_double_barrier *barrier,
                        enum barrier_step step, int code);

/* Forgets the member's znode without deleting it. */
void barrier_clear_own_path(struct corral_double_barrier *barrier);

/* Moves the path of the member's znode, if there is one, to lost_node. */
void barrier_mark_node_lost(struct corral_double_barrier *barrier);

/* Enters PHASE_ARRIVING, and returns the first step. The member must have no
 * znode. Call this function again after the LOST state if it returns STEP_WAIT.
 */
enum barrier_step barrier_arrive(struct corral_double_barrier *barrier);

/* Completes the pending call, if any, without stopping the steps. The callback
 * may destroy the barrier. */
void barrier_complete_call(struct corral_double_barrier *barrier, int code);

/* Handles the admit_delay timer of the barrier in arg. */
void barrier_on_admit_delay(void *arg);

#endif
