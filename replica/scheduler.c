/* Runs waiting work in round-robin order. scheduler.h describes the design. */
#include "base/check.h"
#include "replica/replica_internal.h"

#define TURNS_COUNT (TASKS_COUNT + RESOURCES_COUNT)
/* The turn at the start of a round may use this fraction of a step's budget. */
#define ROUND_START_PART 4

/* ---- Resources ---- */

static bool resource_is_available(const struct replica *r,
                                  enum wait_kind resource)
{
    switch ((int)resource) {
        case WAIT_CPU:
            return !tree_is_busy(r);
        case WAIT_CAPACITY:
            return !tree_is_busy(r) && to_leader_has_capacity(r);
        case WAIT_JOB:
            return job_may_begin(r);
        case WAIT_MEMORY:
            return r->conns.reply_memory.holder == NULL;
        case WAIT_ADMIN:
            return admin_query_allowed(r);
        default:
            UNREACHABLE();
    }
}

/* Returns true if a resource has work for this round or the next. */
static bool any_resource_has_work(const struct replica *r)
{
    for (unsigned i = 0; i < RESOURCES_COUNT; i++) {
        if (!list_empty(&r->waiting.lists[i]) && resource_is_available(r, i)) {
            return true;
        }
    }
    return false;
}

/* Returns the queue whose turn can begin now, or NULL. A queue moves to the
 * back when it is served. If the first queue has reached its limit for this
 * round, every other queue has therefore been served too, or is new. */
static struct wait_queue *next_queue(const struct replica *r,
                                     enum wait_kind resource)
{
    const struct list *queues = &r->waiting.lists[resource];
    struct wait_queue *queue;

    if (list_empty(queues) || !resource_is_available(r, resource)) {
        return NULL;
    }
    queue = LIST_ENTRY(queues->next, struct wait_queue, link);
    return round_usage_below_limit(r, &queue->usage) ? queue : NULL;
}

static void resume_reads(struct replica *r, struct conn *conn,
                         enum wait_kind resource)
{
    if (resource == WAIT_ADMIN) {
        admin_query_begin(r);
        replies_flush(r, conn);
        admin_query_end(r);
    } else if (resource == WAIT_MEMORY && conn->measured_reply > 0) {
        reply_memory_allocate(r, conn);
    } else {
        replies_flush(r, conn);
    }
}

static void resume(struct replica *r, struct waiter *waiter,
                   enum wait_kind resource)
{
    list_remove(&waiter->link);
    budget_charge(&r->budget, COST_RESUME);
    switch (waiter->type) {
        case WAITER_FRAMES:
            admit_waiting_frames(r, LIST_ENTRY(waiter, struct conn, frames));
            break;
        case WAITER_READS:
            resume_reads(r, LIST_ENTRY(waiter, struct conn, reads), resource);
            break;
        case WAITER_FORWARDER:
            from_learners_resume(r,
                                 LIST_ENTRY(waiter, struct forwarder, waiter));
            break;
        case WAITER_ROUND:
            linear_begin_round(r);
            break;
    }
}

/* Resumes the waiters of one queue. The queue is freed during its turn if the
 * last connection of an identity authenticates as another identity. */
static void serve_queue(struct replica *r, struct wait_queue *queue,
                        enum wait_kind resource)
{
    r->waiting.current = queue;
    while (r->waiting.current != NULL && !list_empty(&queue->waiters) &&
           !queue->suspended && round_usage_below_limit(r, &queue->usage) &&
           resource_is_available(r, resource) &&
           !budget_exhausted(&r->budget)) {
        resume(r, LIST_ENTRY(queue->waiters.next, struct waiter, link),
               resource);
    }
}

/* Serves the sources of a resource by deficit round-robin. */
static void serve_resource(struct replica *r, enum wait_kind resource)
{
    uint64_t quantum = r->config.slice_units;
    struct wait_queue *queue;
    bool skipped = false;

    while (!skipped && !budget_exhausted(&r->budget) &&
           (queue = next_queue(r, resource)) != NULL) {
        uint64_t before = budget_spent(&r->budget);

        skipped = queue->deficit >= quantum;
        if (skipped) {
            budget_charge(&r->budget, COST_RESUME);
        } else {
            serve_queue(r, queue, resource);
            if (r->waiting.current == NULL) {
                continue;
            }
            r->waiting.current = NULL;
            queue->deficit += budget_spent(&r->budget) - before;
        }
        queue->deficit -= min_size(queue->deficit, quantum);
        list_remove(&queue->link);
        wait_queue_schedule(r, queue, resource);
    }
}

void scheduler_begin_round(struct replica *r)
{
    uint64_t left = budget_left(&r->budget);

    budget_grant(&r->budget, r->config.slice_units / ROUND_START_PART);
    serve_resource(r, WAIT_CPU);
    budget_grant(&r->budget, left);
}

/* ---- The server's own tasks ---- */

bool scheduler_has_work(const struct replica *r)
{
    return r->route.queue.count > 0 || r->delivery.active || r->multi.active ||
           r->job.type != JOB_NONE || any_resource_has_work(r) ||
           (r->ordered_replies.count > 0 && from_leader_reply_due(r)) ||
           (r->resend.phase != RESEND_IDLE && resend_is_due(r)) ||
           role_can_begin(r) || members_change_needs_finalizing(r) ||
           r->role.restoring || r->conns.unwatched.count > 0 ||
           reply_memory_has_work(&r->conns.reply_memory) ||
           r->scheduler.cleanup_due || r->container_to_retain.len > 0 ||
           digest_check_due(r) ||
           (r->checkpoint.dirty_since_ms != 0 && checkpoint_due(r));
}

static void process_queued_effect(struct replica *r)
{
    const struct queued_effect *next = ring_at(&r->route.queue, 0);
    struct queued_effect queued;

    /* Keep the effect queued until all of the effect's barriers are complete,
     * so that no later transaction is applied in between. */
    if (next->type == ZAB_BARRIER_DONE &&
        !from_leader_complete_barriers(r, next->value)) {
        return;
    }
    queued = route_pop_effect(r);
    switch (queued.type) {
        case ZAB_DELIVER:
            deliver_begin(r, queued.value, queued.payload);
            break;
        case ZAB_TREE_BEGIN:
            restore_discard_staged(r);
            load_begin(r);
            blob_unref(queued.payload);
            break;
        case ZAB_TREE_CHUNK:
            load_chunk(r, queued.payload);
            break;
        case ZAB_TREE_END:
            load_end(r, queued.value);
            blob_unref(queued.payload);
            break;
        case ZAB_BARRIER_DONE:
            break;
        case ZAB_ROLE:
            if (queued.value == ZAB_LOOKING) {
                r->route.ends_queued--;
                role_end(r);
            }
            break;
        case ZAB_SEND:
        case ZAB_STORE:
        case ZAB_CONNECT:
        case ZAB_DROP_PEER:
        case ZAB_FATAL:
        case ZAB_MEMBERS:
            UNREACHABLE();
    }
}

/* Returns true if the oldest queued effect can be processed. Effects that
 * replace the tree or change the server's role must wait until no job is
 * running, and so must a transaction that may complete a restore. */
static bool can_process_queued_effect(const struct replica *r)
{
    const struct queued_effect *next = ring_first(&r->route.queue);

    if (next == NULL || checkpoint_needs_backpressure(r)) {
        return false;
    }
    return r->job.type == JOB_NONE ||
           (next->type == ZAB_DELIVER && !restore_is_staged(r)) ||
           next->type == ZAB_BARRIER_DONE;
}

static bool committed_work_is_ready(const struct replica *r)
{
    return job_allows_delivery(r) && r->drain != DRAIN_DISCONNECTING &&
           (can_process_queued_effect(r) || from_leader_reply_due(r) ||
            checkpoint_due(r));
}

/* Runs the next piece of work for TASK_COMMITTED. A due reply from the leader
 * belongs to the current zxid, so it must be handled before the next
 * transaction is applied. */
static void run_committed_work(struct replica *r)
{
    if (checkpoint_due(r)) {
        checkpoint_start(r);
    } else if (from_leader_reply_due(r)) {
        from_leader_process_reply(r);
    } else {
        process_queued_effect(r);
    }
    wake(r, WAIT_PROGRESS);
}

static bool is_caught_up(const struct replica *r)
{
    return r->route.queue.count == 0 && !from_leader_reply_due(r);
}

static void run_periodic_cleanup(struct replica *r)
{
    r->scheduler.cleanup_due = false;
    expire_sessions(r);
    root_acl_continue(r);
    containers_tick(r);
    members_tick(r);
}

void scheduler_tick(struct replica *r)
{
    if (r->delivery.active || r->multi.active) {
        r->scheduler.cleanup_due = true;
    } else {
        run_periodic_cleanup(r);
    }
    wake(r, WAIT_PROGRESS);
}

static bool task_is_ready(const struct replica *r, enum task task)
{
    switch (task) {
        case TASK_JOB:
            return r->job.type != JOB_NONE && !checkpoint_waits_for_disk(r);
        case TASK_COMMITTED:
            return committed_work_is_ready(r);
        case TASK_ROLE:
            return role_can_begin(r) && is_caught_up(r);
        case TASK_RESEND:
            return r->resend.phase != RESEND_IDLE && resend_is_due(r);
        case TASK_MEMBERS:
            return members_change_needs_finalizing(r) && is_caught_up(r);
        case TASK_PARTS:
            return restore_proposal_due(r);
        case TASK_CLEANUP:
            return r->scheduler.cleanup_due;
        case TASK_RETAIN:
            return r->container_to_retain.len > 0 && can_propose_txn(r);
        case TASK_MEMORY:
            return reply_memory_has_work(&r->conns.reply_memory);
        case TASK_UNWATCH:
            return r->conns.unwatched.count > 0;
        case TASK_VERIFY:
            return digest_check_due(r);
        case TASKS_COUNT:
            break;
    }
    UNREACHABLE();
}

/* Continues the job, and charges a long read to its identity. */
static void continue_job(struct replica *r)
{
    const struct conn *conn = r->job.conn;
    uint64_t before = budget_spent(&r->budget);

    replies_continue_job(r);
    if (conn != NULL) {
        source_charge(r, conn_source(r, conn), WAIT_JOB,
                      budget_spent(&r->budget) - before);
    }
}

static void run_task(struct replica *r, enum task task)
{
    switch (task) {
        case TASK_JOB:
            continue_job(r);
            break;
        case TASK_COMMITTED:
            run_committed_work(r);
            break;
        case TASK_ROLE:
            role_begin(r);
            break;
        case TASK_RESEND:
            resend_continue(r);
            break;
        case TASK_MEMBERS:
            members_finalize_change(r);
            break;
        case TASK_PARTS:
            restore_propose(r);
            break;
        case TASK_CLEANUP:
            run_periodic_cleanup(r);
            break;
        case TASK_RETAIN:
            containers_retain(r);
            break;
        case TASK_MEMORY:
            reply_memory_continue(r);
            break;
        case TASK_UNWATCH:
            conns_remove_stale_watches(r);
            break;
        case TASK_VERIFY:
            digest_check_continue(r);
            if (tree_is_corrupt(r)) {
                role_close_refused_conns(r);
            }
            snapshot_check_release(r);
            break;
        case TASKS_COUNT:
            UNREACHABLE();
    }
}

/* ---- Turns ---- */

/* Runs the task or resource whose turn it is, or the next one that is ready.
 * Returns false if none is ready. */
static bool run_next_turn(struct replica *r)
{
    struct scheduler *s = &r->scheduler;
    unsigned turn = s->turn + (s->turn_over ? 1 : 0);

    for (unsigned i = 0; i < TURNS_COUNT; i++, turn++) {
        s->turn = turn % TURNS_COUNT;
        s->turn_over = s->turn >= TASKS_COUNT;
        if (s->turn < TASKS_COUNT && task_is_ready(r, s->turn)) {
            run_task(r, s->turn);
            return true;
        }
        if (s->turn_over && next_queue(r, s->turn - TASKS_COUNT) != NULL) {
            serve_resource(r, s->turn - TASKS_COUNT);
            return true;
        }
    }
    s->turn = TASK_JOB;
    s->turn_over = false;
    return false;
}

/* Charges work on a write to the identity or the server that sent it. */
static void charge_write(struct replica *r, uint64_t server_id,
                         uint64_t request, uint64_t units)
{
    const struct forwarded_request *own =
        server_id == r->self_id ? forwarded_find(r, request) : NULL;
    const struct conn *conn = own == NULL ? NULL : conn_find(r, own->conn_id);

    if (conn != NULL) {
        source_charge(r, conn_source(r, conn), WAIT_CAPACITY, units);
    } else if (server_id != r->self_id && r->role.leading) {
        learner_queue_charge(r, server_id, units);
    }
}

/* Continues the multi or the transaction. The last slice of a transaction is
 * not charged, so that ordinary writes need no lookup. */
static void continue_atomic_work(struct replica *r)
{
    uint64_t before = budget_spent(&r->budget);

    if (!r->delivery.active) {
        large_multi_continue(r);
        charge_write(r, r->multi.origin.id, r->multi.origin.request,
                     budget_spent(&r->budget) - before);
    } else if (!deliver_continue(r)) {
        charge_write(r, r->delivery.txn.origin_id,
                     r->delivery.txn.origin_request,
                     budget_spent(&r->budget) - before);
    }
}

void scheduler_run(struct replica *r)
{
    r->server.work_left = false;
    while (!r->server.fatal && r->server.inspections == 0) {
        if (r->delivery.active && checkpoint_waits_for_disk(r)) {
            return; /* The next result from the disk resumes the restore. */
        }
        if (budget_exhausted(&r->budget)) {
            r->server.work_left = true;
            return;
        }
        if (r->delivery.active || large_multi_can_continue(r)) {
            continue_atomic_work(r);
        } else if (!run_next_turn(r)) {
            r->server.work_left = any_resource_has_work(r);
            return;
        }
        r->scheduler.turn_over |= budget_exhausted(&r->budget);
    }
}
