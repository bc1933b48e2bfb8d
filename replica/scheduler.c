/* Runs waiting work in round-robin order. scheduler.h describes the design. */
#include "base/check.h"
#include "replica/replica_internal.h"

bool scheduler_has_work(const struct replica *r)
{
    return r->route.queue.count > 0 || r->delivery.active || r->multi.active ||
           r->job.type != JOB_NONE || r->conns.inboxes_wake ||
           (r->ordered_replies.count > 0 && from_leader_reply_due(r)) ||
           (r->learners.requests.count > 0 &&
            from_learners_queue_is_ready(r)) ||
           (r->resend.phase != RESEND_IDLE && resend_is_due(r)) ||
           role_can_begin(r) || members_change_needs_finalizing(r) ||
           r->role.restoring || r->conns.unwatched.count > 0 ||
           !list_empty(&r->conns.job_waiters) ||
           !list_empty(&r->conns.read_waiters) || linear_round_due(r) ||
           reply_memory_has_work(&r->conns.reply_memory) ||
           admin_query_due(r) || r->scheduler.cleanup_due ||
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
    return job_allows_delivery(r) &&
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
}

static bool is_caught_up(const struct replica *r)
{
    return r->route.queue.count == 0 && !from_leader_reply_due(r);
}

static void run_periodic_cleanup(struct replica *r)
{
    r->scheduler.cleanup_due = false;
    expire_sessions(r);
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
        case TASK_LEARNERS:
            return from_learners_queue_is_ready(r) &&
                   !(r->scheduler.inboxes_first && r->conns.inboxes_wake);
        case TASK_READS:
            return !list_empty(&r->conns.read_waiters);
        case TASK_NEXT_JOB:
            return !list_empty(&r->conns.job_waiters) && job_may_begin(r);
        case TASK_MEMORY:
            return reply_memory_has_work(&r->conns.reply_memory);
        case TASK_INBOXES:
            return r->conns.inboxes_wake;
        case TASK_LINEAR:
            return linear_round_due(r);
        case TASK_UNWATCH:
            return r->conns.unwatched.count > 0;
        case TASK_QUESTIONS:
            return admin_query_due(r);
        case TASKS_COUNT:
            break;
    }
    UNREACHABLE();
}

/* Handles forwarded requests, and decides who is served next if they use up the
 * leader's capacity. A forwarded large multi ends the learners' priority. */
static void serve_learners(struct replica *r)
{
    size_t *first = &r->scheduler.learners_first;
    size_t queued = r->learners.requests.count;

    from_learners_process_queue(r);
    *first -= min_size(*first, queued - r->learners.requests.count);
    if (r->multi.active || r->learners.requests.count == 0) {
        *first = 0;
    }
    r->scheduler.inboxes_first = *first == 0 && !propose_accepts_requests(r);
}

static void prepare_reply_memory(struct replica *r)
{
    struct conn *ready = reply_memory_continue(r);

    if (ready != NULL) {
        conn_wait_for_job(r, ready);
    }
}

static void run_task(struct replica *r, enum task task)
{
    switch (task) {
        case TASK_JOB:
            replies_continue_job(r);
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
        case TASK_LEARNERS:
            serve_learners(r);
            break;
        case TASK_READS:
            replies_resume_deferred_reads(r);
            break;
        case TASK_NEXT_JOB:
            replies_resume_next_conn(r);
            break;
        case TASK_MEMORY:
            prepare_reply_memory(r);
            break;
        case TASK_INBOXES:
            if (r->scheduler.inboxes_first && propose_accepts_requests(r)) {
                r->scheduler.inboxes_first = false;
            }
            admit_waiting_frames(r);
            break;
        case TASK_LINEAR:
            linear_begin_round(r);
            break;
        case TASK_UNWATCH:
            conns_remove_stale_watches(r);
            break;
        case TASK_QUESTIONS:
            replies_flush(r, admin_query_begin(r));
            admin_query_end(r);
            break;
        case TASKS_COUNT:
            UNREACHABLE();
    }
}

static void advance_to_next_task(struct scheduler *scheduler)
{
    scheduler->turn_over = false;
    scheduler->task =
        scheduler->task + 1 == TASKS_COUNT ? TASK_JOB : scheduler->task + 1;
}

/* Advances to the next task that is ready. Returns false if no task is
 * ready. */
static bool find_ready_task(struct replica *r)
{
    if (r->scheduler.turn_over) {
        advance_to_next_task(&r->scheduler);
    }
    for (int i = 0; i < TASKS_COUNT; i++) {
        if (task_is_ready(r, r->scheduler.task)) {
            return true;
        }
        advance_to_next_task(&r->scheduler);
    }
    r->scheduler.task = TASK_JOB;
    return false;
}

/* Begins a round of linearizable reads that has waited for capacity. Only such
 * a round has priority, so rounds and writes take turns at the limit. */
static void begin_delayed_round(struct replica *r)
{
    if (r->linear.out || list_empty(&r->linear.waiters)) {
        r->scheduler.round_first = false;
    } else if (!to_leader_can_send(r)) {
        r->scheduler.round_first = true;
    } else if (r->scheduler.round_first && !r->delivery.active) {
        r->scheduler.round_first = false;
        linear_begin_round(r);
    }
}

/* Prepares more of the large multi, and updates credit and learners_first. */
static void continue_large_multi(struct replica *r)
{
    uint64_t before = budget_spent(&r->budget);

    large_multi_continue(r);
    r->scheduler.credit += budget_spent(&r->budget) - before;
    if (r->multi.origin.id == r->self_id) {
        r->scheduler.learners_first = r->learners.requests.count;
    }
}

/* Spends the credit on committed transactions, or on a job that is blocking
 * them. Discards the credit if neither is ready. */
static void spend_credit(struct replica *r)
{
    uint64_t *credit = &r->scheduler.credit;
    uint64_t before = budget_spent(&r->budget), spent;

    if (r->delivery.active) {
        deliver_continue(r);
    } else if (task_is_ready(r, TASK_COMMITTED)) {
        run_task(r, TASK_COMMITTED);
    } else if (r->route.queue.count > 0 && task_is_ready(r, TASK_JOB)) {
        run_task(r, TASK_JOB);
    } else {
        *credit = 0;
    }
    spent = budget_spent(&r->budget) - before;
    *credit -= spent < *credit ? spent : *credit;
}

void scheduler_run(struct replica *r)
{
    r->server.work_left = false;
    while (!r->server.fatal && r->server.inspections == 0) {
        /* Begin the round even if the budget is exhausted, because a new write
         * could take the capacity before the scheduler runs again. */
        begin_delayed_round(r);
        if (r->delivery.active && checkpoint_waits_for_disk(r)) {
            return; /* The next result from the disk resumes the restore. */
        }
        if (budget_exhausted(&r->budget)) {
            r->server.work_left = true;
            return;
        }
        if (!r->delivery.active && large_multi_can_continue(r)) {
            continue_large_multi(r);
        } else if (r->scheduler.credit > 0) {
            spend_credit(r);
        } else if (r->delivery.active) {
            deliver_continue(r);
        } else if (find_ready_task(r)) {
            run_task(r, r->scheduler.task);
        } else {
            r->server.work_left = fair_queue_has_work(r);
            return;
        }
        r->scheduler.turn_over |= budget_exhausted(&r->budget);
    }
}
