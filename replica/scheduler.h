/* The scheduler, which runs the work that is waiting inside the replica.
 *
 * Each kind of work is a task, and the tasks run in round-robin order, so that
 * no task can starve another. A task keeps its turn until it has nothing more
 * to do or until the budget of the step is exhausted. In the second case, the
 * next step begins with the next task.
 *
 * Applying a transaction and preparing a multi are atomic, although each may
 * take many steps. The current task keeps its turn until such work is complete,
 * and no other task runs in the meantime. After work on a large multi,
 * committed transactions and a job that blocks them have priority for the same
 * amount of work. Otherwise, a stream of large multis would starve a long read
 * and the committed transactions that wait for it. */
#ifndef CORRAL_REPLICA_SCHEDULER_H
#define CORRAL_REPLICA_SCHEDULER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct replica;

enum task {
    TASK_JOB,       /* continues a long read or a checkpoint */
    TASK_COMMITTED, /* applies committed transactions, starts checkpoints */
    TASK_ROLE,      /* begins to lead or to follow */
    TASK_RESEND,    /* resends the requests that survived a leader change */
    TASK_MEMBERS,   /* completes a membership change */
    TASK_PARTS,     /* proposes the parts of a restore */
    TASK_CLEANUP,   /* expires sessions and deletes containers */
    TASK_LEARNERS,  /* handles requests that other servers have forwarded */
    TASK_READS,     /* resumes reads that had to wait */
    TASK_NEXT_JOB,  /* begins a long read that had to wait */
    TASK_MEMORY,    /* prepares the memory for a large reply */
    TASK_INBOXES,   /* handles frames that had to wait */
    TASK_LINEAR,    /* begins a round of linearizable reads */
    TASK_UNWATCH,   /* removes the watches of closed connections */
    TASK_QUESTIONS, /* answers an operator's query */
    TASKS_COUNT
};

struct scheduler {
    enum task task; /* the task that is currently being served */
    /* True if the current task has exhausted a step's budget and must yield to
     * the next task. */
    bool turn_over;
    /* The units of work for which TASK_COMMITTED and TASK_JOB have priority,
     * because a large multi has delayed them. */
    uint64_t credit;
    /* True if a tick arrived while a transaction was being applied or a multi
     * prepared. TASK_CLEANUP must then run the periodic cleanup later, because
     * the cleanup proposes transactions. */
    bool cleanup_due;
    /* True if forwarded requests have filled the leader's capacity for
     * proposals. The leader's own clients are then served first when there is
     * capacity again. Otherwise they could wait forever, because TASK_COMMITTED
     * frees the capacity and TASK_LEARNERS precedes TASK_INBOXES. */
    bool inboxes_first;
    /* The number of forwarded requests that have waited for a large multi from
     * one of the leader's own clients. Serving these requests does not set
     * inboxes_first, because each would then wait for another such multi. */
    size_t learners_first;
    /* True if a round of linearizable reads has had to wait because the leader
     * could accept no more requests. The round then begins as soon as there is
     * capacity, before any task can use that capacity for a write. */
    bool round_first;
};

/* Returns true if any task may have work. The check is cheap enough to follow
 * every client frame. */
bool scheduler_has_work(const struct replica *r);
/* Runs tasks until none is ready or the budget of the step is exhausted. */
void scheduler_run(struct replica *r);
/* Runs the leader's periodic cleanup now, or defers it to TASK_CLEANUP. */
void scheduler_tick(struct replica *r);

#endif
