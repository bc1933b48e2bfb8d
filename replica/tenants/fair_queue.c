/* Limits the work that each identity causes in a round of the event loop, and
 * combines rounds into batches. See fair_queue.h for the design. */
#include "replica/replica_internal.h"

/* A sole writer's connection stays at the front of the write queue until it has
 * used 1/RUN_PART of a step's budget. Its replies are then consecutive too, so
 * that one system call can send them. */
#define RUN_PART 4
/* A batch is flushed when it has used the budget of BATCH_STEPS steps or has
 * output for BATCH_SOCKETS clients. These limits bound the time for running its
 * effects, because a request that arrives in the meantime must wait. */
#define BATCH_STEPS 2
#define BATCH_SOCKETS 4
/* The number of forwarded requests and committed transactions per round. */
#define SHARED_WORK_MAX 64

static enum wait_kind resource_of_frame(const struct client_frame *frame)
{
    return frame->op != NULL && (frame->op->kind == ZK_OP_WRITE ||
                                 frame->op->kind == ZK_OP_SYNC_KIND)
               ? WAIT_CAPACITY
               : WAIT_CPU;
}

/* Returns the queue that pays for a request. A connection may process both
 * reads and writes during a turn, and both are charged to that turn's queue. */
static struct wait_queue *paying_queue(const struct replica *r,
                                       struct client_identity *identity,
                                       enum wait_kind resource)
{
    struct wait_queue *queues = identity->source.queues;

    if (r->waiting.current == &queues[WAIT_CPU]) {
        return &queues[WAIT_CPU];
    }
    return r->waiting.current == &queues[WAIT_CAPACITY] ? &queues[WAIT_CAPACITY]
                                                        : &queues[resource];
}

/* Returns true if the identity may send a write now. Outside its turn, a write
 * must also wait for pending deliveries, unless the identity has no writes in
 * flight. A stream of new writes could otherwise keep the delivery queue from
 * draining. */
static bool may_write_now(struct replica *r, struct client_identity *identity)
{
    struct wait_queue *queue = &identity->source.queues[WAIT_CAPACITY];

    identity_update_write_limit(r, identity);
    return !queue->suspended && to_leader_can_send(r) &&
           source_may_use(r, &identity->source, WAIT_CAPACITY) &&
           (r->waiting.current == queue || identity->in_flight == 0 ||
            r->route.queue.count == 0);
}

static enum frame_outcome throttle(struct replica *r, struct conn *conn,
                                   enum wait_kind resource)
{
    struct client_identity *identity = conn->identity;
    struct wait_queue *writes = &identity->source.queues[WAIT_CAPACITY];
    enum wait_kind reason =
        resource == WAIT_CAPACITY ? leader_wait_kind(r) : resource;

    (void)conn_wait(r, conn, reason);
    if (reason == WAIT_CAPACITY && r->waiting.current == writes &&
        identities_have_sole_writer(r) &&
        identity->run_conn_id == conn_id(conn) &&
        identity->run_units < r->config.slice_units / RUN_PART) {
        list_remove(&conn->frames.link);
        list_push_front(&writes->waiters, &conn->frames.link);
    }
    return fair_queue_active(r) ? FRAME_THROTTLED : FRAME_DEFERRED;
}

enum frame_outcome fair_queue_process_frame(struct replica *r,
                                            struct conn *conn,
                                            const struct client_frame *frame)
{
    enum wait_kind resource = resource_of_frame(frame);
    struct client_identity *identity = conn->identity;
    struct wait_queue *queue = paying_queue(r, identity, resource);
    uint64_t before = budget_spent(&r->budget);
    enum frame_outcome outcome;
    size_t units;

    /* Process pings and authentication requests immediately. A client that is
     * still authenticating has not established its identity yet. */
    if (frame->op != NULL && frame->op->kind == ZK_OP_SESSION) {
        return client_dispatch_request(r, conn, frame);
    }
    identity_mark_active(r, identity, frame);
    if (!round_usage_below_limit(r, &queue->usage) ||
        (resource == WAIT_CAPACITY
             ? !may_write_now(r, identity)
             : fair_queue_active(r) && queue != r->waiting.current &&
                   !source_may_use(r, &identity->source, WAIT_CPU))) {
        return throttle(r, conn, resource);
    }
    outcome = client_dispatch_request(r, conn, frame);
    if (!fair_queue_active(r)) {
        return outcome;
    }
    units = (size_t)(budget_spent(&r->budget) - before);
    round_usage_add(r, &queue->usage, conn_id(conn), resource, units);
    if (r->waiting.current == &identity->source.queues[WAIT_CAPACITY]) {
        if (identity->run_conn_id != conn_id(conn)) {
            identity->run_conn_id = conn_id(conn);
            identity->run_units = 0;
        }
        identity->run_units += COST_WRITE + units;
    }
    return outcome;
}

/* ---- Rounds and batches ---- */

bool fair_queue_allows_shared_work(const struct replica *r)
{
    return r->fair_queue.shared_round != r->fair_queue.round ||
           r->fair_queue.shared_count < SHARED_WORK_MAX;
}

void fair_queue_count_shared_work(struct replica *r)
{
    struct fair_queue *fair = &r->fair_queue;

    if (!identities_have_sole_writer(r)) {
        return;
    }
    if (fair->shared_round != fair->round) {
        fair->shared_round = fair->round;
        fair->shared_count = 0;
    }
    if (++fair->shared_count >= SHARED_WORK_MAX) {
        fair->batch.round_full = true;
        budget_yield(&r->budget);
    }
}

/* Returns true if the effects of an input must run at the end of the round. */
static bool input_is_urgent(enum replica_input_type input)
{
    return input != REPLICA_CLIENT_FRAME && input != REPLICA_CONTINUE &&
           input != REPLICA_PEER_MESSAGE && input != REPLICA_STORE_RESULT;
}

void fair_queue_begin_step(struct replica *r, enum replica_input_type input)
{
    struct fair_queue *fair = &r->fair_queue;

    if (r->out->count == 0) {
        fair->round++;
        fair->batch =
            (struct effect_batch){.first_unit = budget_spent(&r->budget)};
    }
    fair->batch.urgent |= input_is_urgent(input);
}

/* Counts the sockets that the new effects write to, and marks the batch as
 * urgent if it has an effect that ordinary writes do not produce. */
static void examine_effects(struct effect_batch *batch,
                            const struct replica_effects *effects)
{
    for (; batch->examined < effects->count; batch->examined++) {
        const struct replica_effect *effect = &effects->items[batch->examined];
        enum replica_effect_type type = effect->type;

        if (type == REPLICA_SEND_CLIENT) {
            batch->sockets += effect->conn_id != batch->last_conn_id ? 1 : 0;
            batch->last_conn_id = effect->conn_id;
        } else if (type != REPLICA_STORE && type != REPLICA_SEND_PEER &&
                   type != REPLICA_AUDIT && type != REPLICA_PAUSE_CLIENT &&
                   type != REPLICA_RESUME_CLIENT) {
            batch->urgent = true;
        }
    }
}

/* Returns true if the batch may remain open for another round. A full round has
 * spent part of the batch's budget, so every batch is flushed after a limited
 * number of rounds. An empty batch is never extended, because it would begin
 * anew in every step and could delay the caller's other output indefinitely. */
static bool may_extend_batch(struct replica *r)
{
    struct effect_batch *batch = &r->fair_queue.batch;

    if (!batch->round_full || batch->urgent || !r->server.work_left ||
        r->out->count == 0 || !identities_have_sole_writer(r) ||
        budget_spent(&r->budget) - batch->first_unit >=
            (uint64_t)r->config.slice_units * BATCH_STEPS) {
        return false;
    }
    examine_effects(batch, r->out);
    return !batch->urgent && batch->sockets < BATCH_SOCKETS;
}

void fair_queue_end_round(struct replica *r)
{
    r->fair_queue.batch.extended = may_extend_batch(r);
    r->fair_queue.batch.round_full = false;
    r->fair_queue.round++;
}
