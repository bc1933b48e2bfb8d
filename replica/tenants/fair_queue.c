/* Implements fair queuing of client requests: round-robin among identities, and
 * then among the connections of each identity. Each identity has one queue
 * (struct identity_queue) for reads and one for writes. A turn is the period in
 * which one queue is being served. See fair_queue.h for the design. */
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

void fair_queue_init(struct replica *r)
{
    for (size_t i = 0; i < QUEUE_KINDS; i++) {
        list_init(&r->fair_queue.queues[i]);
    }
    list_init(&r->fair_queue.full);
}

static enum queue_kind queue_kind_of_frame(const struct client_frame *frame)
{
    return frame->op != NULL && (frame->op->kind == ZK_OP_WRITE ||
                                 frame->op->kind == ZK_OP_SYNC_KIND)
               ? QUEUE_WRITES
               : QUEUE_READS;
}

static bool is_in_turn(const struct replica *r, const struct conn *conn)
{
    return r->fair_queue.identity == conn->identity &&
           r->fair_queue.conn == conn;
}

/* Returns true if the ordering rules allow a request of this kind to be
 * processed now. in_turn is true if the request's connection is being served in
 * the current turn. Such a connection may process both reads and writes, and
 * both are charged to the queue that is being served.
 *
 * Outside a write turn, a write must not overtake the identity's queued writes.
 * It must also wait for pending deliveries, unless the identity has no writes
 * in flight. Without this rule, a stream of new writes could keep the delivery
 * queue from draining and starve all lower-priority work. */
static bool may_process_now(const struct replica *r,
                            const struct client_identity *identity,
                            enum queue_kind kind, bool in_turn)
{
    bool first = list_empty(&identity->queues[kind].conns);

    if (kind == QUEUE_READS) {
        return in_turn || first;
    }
    return identity_may_write(r, identity) && to_leader_can_send(r) &&
           ((in_turn && r->fair_queue.kind == QUEUE_WRITES) ||
            (first && (identity->in_flight == 0 || r->route.queue.count == 0)));
}

enum frame_outcome fair_queue_process_frame(struct replica *r,
                                            struct conn *conn,
                                            const struct client_frame *frame)
{
    enum queue_kind kind = queue_kind_of_frame(frame);
    uint64_t before = budget_spent(&r->budget);
    enum frame_outcome outcome;
    struct client_identity *identity;
    struct round_usage *spent;
    size_t units;
    bool in_turn;

    /* Process pings and authentication requests immediately. A client that is
     * still authenticating has not established its identity yet. */
    if (frame->op != NULL && frame->op->kind == ZK_OP_SESSION) {
        return client_dispatch_request(r, conn, frame);
    }
    identity = identity_mark_active(r, conn, frame);
    if (!fair_queue_active(r)) {
        return client_dispatch_request(r, conn, frame);
    }
    in_turn = is_in_turn(r, conn);
    spent = &identity->queues[in_turn ? r->fair_queue.kind : kind].usage;
    if (!round_usage_below_limit(r, spent) ||
        !may_process_now(r, identity, kind, in_turn)) {
        return FRAME_THROTTLED;
    }
    outcome = client_dispatch_request(r, conn, frame);
    units = (size_t)(budget_spent(&r->budget) - before);
    round_usage_add(r, spent, conn_id(conn), kind, units);
    if (in_turn) {
        identity->queues[r->fair_queue.kind].run_units += COST_WRITE + units;
    }
    return outcome;
}

/* Returns true if a fair queue can be served. Queued writes can be served only
 * if no committed transactions are waiting to be applied and the leader can
 * accept requests. */
bool fair_queue_has_work(const struct replica *r)
{
    return (!list_empty(&r->fair_queue.queues[QUEUE_READS]) ||
            (!list_empty(&r->fair_queue.queues[QUEUE_WRITES]) &&
             r->route.queue.count == 0 && to_leader_can_send(r))) &&
           !frames_must_wait(r);
}

void fair_queue_enqueue_conn(struct replica *r, struct conn *conn)
{
    enum queue_kind kind = queue_kind_of_frame(
        &LIST_ENTRY(conn->inbox.next, struct held_frame, link)->frame);
    struct identity_queue *queue = &conn->identity->queues[kind];

    list_remove(&conn->in_inboxes);
    if (kind == QUEUE_WRITES && r->fair_queue.kind == QUEUE_WRITES &&
        is_in_turn(r, conn) && identities_have_sole_writer(r) &&
        queue->run_units < r->config.slice_units / RUN_PART) {
        list_push_front(&queue->conns, &conn->in_inboxes);
    } else {
        list_push_back(&queue->conns, &conn->in_inboxes);
    }
    if (list_empty(&queue->link)) {
        list_push_back(&r->fair_queue.queues[kind], &queue->link);
        r->server.work_left |= fair_queue_has_work(r);
    }
}

static bool can_serve_queue(const struct replica *r,
                            const struct client_identity *identity,
                            enum queue_kind kind)
{
    return round_usage_below_limit(r, &identity->queues[kind].usage) &&
           !frames_must_wait(r) &&
           (kind == QUEUE_READS || to_leader_can_send(r));
}

/* Starts serving the first queue of this kind. Only the first queue needs to be
 * checked, because a queue moves to the back of the list when it is served. If
 * the first queue has used up its budget for this round, every other queue has
 * either been served too or only just been added. */
bool fair_queue_begin_turn(struct replica *r, enum queue_kind kind)
{
    struct list *queues = &r->fair_queue.queues[kind];

    while (!list_empty(queues)) {
        struct identity_queue *queue =
            LIST_ENTRY(queues->next, struct identity_queue, link);
        struct client_identity *identity =
            LIST_ENTRY(queue - kind, struct client_identity, queues);

        if (list_empty(&queue->conns)) {
            list_remove(&queue->link);
        } else if (kind == QUEUE_WRITES && !identity_may_write(r, identity)) {
            list_remove(&queue->link);
            list_push_back(&r->fair_queue.full, &queue->link);
            queue->full = true;
        } else if (can_serve_queue(r, identity, kind)) {
            list_remove(&queue->link);
            list_push_back(queues, &queue->link);
            identity->refs++;
            r->fair_queue.identity = identity;
            r->fair_queue.kind = kind;
            return true;
        } else {
            break;
        }
    }
    return false;
}

struct conn *fair_queue_next_conn(struct replica *r)
{
    struct client_identity *identity = r->fair_queue.identity;
    struct identity_queue *queue = &identity->queues[r->fair_queue.kind];
    struct conn *conn;

    if (list_empty(&queue->conns) ||
        !can_serve_queue(r, identity, r->fair_queue.kind) ||
        (r->fair_queue.kind == QUEUE_WRITES &&
         !identity_may_write(r, identity))) {
        return NULL;
    }
    conn = LIST_ENTRY(queue->conns.next, struct conn, in_inboxes);
    if (queue->run_conn_id != conn_id(conn)) {
        queue->run_conn_id = conn_id(conn);
        queue->run_units = 0;
    }
    r->fair_queue.conn = conn;
    return conn;
}

void fair_queue_end_turn(struct replica *r)
{
    identity_unref(r, r->fair_queue.identity);
    r->fair_queue.identity = NULL;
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
