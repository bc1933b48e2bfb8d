/* State of the simulated operators. operator.c manages connections and the
 * small tasks, operator_members.c requests membership changes, and
 * operator_backup.c takes and restores backups. members_model.c predicts the
 * results of membership changes. */
#ifndef CORRAL_TESTS_SIM_OPERATOR_INTERNAL_H
#define CORRAL_TESTS_SIM_OPERATOR_INTERNAL_H

#include "proto/client.h"
#include "tests/sim/sim_internal.h"

struct operators;
struct task;
struct change_request;

typedef void task_step(struct task *task, const struct client_reply *reply);

/* The members that can acknowledge a leader's proposals. */
struct readiness {
    unsigned leader; /* a machine, or 0 if there is no leader */
    uint32_t epoch;
    zxid_t applied;            /* the last zxid that the leader has applied */
    uint64_t synchronizations; /* the number that the leader has started */
    uint64_t members;          /* one bit for each server number */
};

/* The current task of one operator. */
struct task {
    struct operators *all;
    struct sim *sim;
    unsigned index;
    enum { TASK_IDLE, TASK_DIALING, TASK_HANDSHAKE, TASK_OPEN } state;
    enum operator_task kind;
    struct prng prng;
    bool authorized; /* false if the operator does not authenticate */
    bool is_final;   /* the backup that ends a run */

    unsigned server;
    uint64_t conn_id, session_id;
    struct buf inbox;
    int32_t xid;
    zxid_t zxid; /* the highest zxid of a reply on this connection */
    uint32_t syncs_pending;

    /* The pending request, and the last committed zxid when it was sent. */
    enum zk_op op;
    zxid_t sent_at;
    task_step *on_reply;
    void (*on_timer)(struct task *task); /* NULL: the timer is a timeout */

    struct change_request *change;
    struct readiness readiness; /* when the change was requested */
    uint64_t target;            /* the session to end */
    /* The received backup, or the records to restore, of which `sent` bytes
     * have been sent. */
    struct buf bytes;
    size_t sent;
    uint32_t step; /* the part of a backup, or a count of syncs or redirects */
    zxid_t zxid_min; /* the new tree or the backup must not be older */
    uint64_t elections, incarnation; /* of the server when the restore began */
    int32_t expect_code;             /* of a deliberately invalid step */
};

struct operators {
    struct sim *sim;
    struct task tasks[OPERATORS];
    struct arena *arena; /* for one event */
    struct buf out;
    bool has_final_backup;

    struct arena *changes_arena;
    struct change_request **changes;
    size_t changes_count, changes_capacity;

    /* The sessions that an authorized operator has asked to end. */
    uint64_t *ended;
    size_t ended_count, ended_capacity;

    struct buf backup;  /* the records of the latest backup */
    zxid_t backup_zxid; /* 0 if the backup is not from the current history */
    uint64_t restores_begun;
    /* The hashes of the restores that an authorized operator has completed. */
    uint64_t *restores;
    size_t restores_count, restores_capacity;
    struct buf staged[SIM_SERVERS_MAX + 1]; /* by machine */
};

static inline uint64_t task_draw(struct task *task, uint64_t bound)
{
    return prng_below(&task->prng, bound);
}

/* ---- operator.c */
/* Connects to a server with a new session, and begins the task there. */
void task_connect(struct task *task, unsigned server);
/* Assigns an xid to the request and sends it. */
void task_send(struct task *task, struct client_request *request,
               task_step *on_reply);
void task_wait(struct task *task, uint64_t for_us,
               void (*on_timer)(struct task *task));
/* Closes the session, and then the connection. */
void task_finish(struct task *task);
/* Closes the connection and leaves the session to expire. */
void task_abandon(struct task *task);
/* Reports a finding unless the condition holds. Returns the condition. */
bool task_require(struct task *task, bool condition,
                  const struct client_reply *reply, const char *problem);

/* ---- operator_members.c */
void members_task_begin(struct task *task);
/* Checks a committed membership record against the requests. */
void members_task_committed(struct operators *all, zxid_t zxid,
                            const struct txn *txn);

/* ---- operator_backup.c */
void backup_task_begin(struct task *task);
void restore_task_begin(struct task *task);

#endif
