/* The scheduler, which runs the work that is waiting inside the replica.
 *
 * The server's own tasks and the shared resources (wait.h) take turns. A turn
 * lasts until there is nothing more to do or the budget of the step is
 * exhausted. During the turn of a resource, its sources are served by deficit
 * round-robin, with the budget of one step as the quantum.
 *
 * A long read, a large multi or a large transaction outlasts the turn in which
 * it began. Such work is added to the deficit of its source, which then skips
 * one turn for each quantum. A skipped turn also ends the turn of the resource,
 * so that the server's own tasks catch up too. If no other work is waiting, the
 * deficit therefore disappears at once. A learner with several active
 * identities is charged only a fraction (ensemble/learner_queue.c).
 *
 * Applying a transaction and preparing a multi are atomic. No other task runs
 * until such work is complete. */
#ifndef CORRAL_REPLICA_SCHEDULER_H
#define CORRAL_REPLICA_SCHEDULER_H

#include <stdbool.h>

struct replica;

enum task {
    TASK_JOB,       /* continues a long read or a checkpoint */
    TASK_COMMITTED, /* applies committed transactions, starts checkpoints */
    TASK_ROLE,      /* begins to lead or to follow */
    TASK_RESEND,    /* resends the requests that survived a leader change */
    TASK_MEMBERS,   /* completes a membership change */
    TASK_PARTS,     /* proposes the parts of a restore */
    TASK_CLEANUP,   /* expires sessions and deletes containers */
    TASK_RETAIN,    /* exempts a container from deletion */
    TASK_MEMORY,    /* prepares the memory for a large reply */
    TASK_UNWATCH,   /* removes the watches of closed connections */
    TASK_VERIFY,    /* compares the tree with its running digest */
    TASKS_COUNT
};

struct scheduler {
    /* The task whose turn it is, or TASKS_COUNT plus the resource. */
    unsigned turn;
    bool turn_over;
    /* True if a tick arrived while a transaction was being applied or a multi
     * prepared. TASK_CLEANUP must then run the periodic cleanup later, because
     * the cleanup proposes transactions. */
    bool cleanup_due;
};

/* Returns true if any task may have work. The check is cheap enough to follow
 * every client frame. */
bool scheduler_has_work(const struct replica *r);
/* Gives WAIT_CPU a turn with a small extra budget, once per round of the event
 * loop. Short reads therefore also proceed while a multi is being prepared. */
void scheduler_begin_round(struct replica *r);
/* Runs tasks until none is ready or the budget of the step is exhausted. */
void scheduler_run(struct replica *r);
/* Runs the leader's periodic cleanup now, or defers it to TASK_CLEANUP. */
void scheduler_tick(struct replica *r);

#endif
