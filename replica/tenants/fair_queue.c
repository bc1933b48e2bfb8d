/* Implements fair queuing of client requests: round-robin among identities, and
 * then among the connections of each identity. Each identity has one queue
 * (struct turn_lane) for reads and one for writes. A turn is the period in
 * which one queue is being served. See fair_queue.h for the design. */
#include "replica/replica_internal.h"

void turns_init(struct replica *r)
{
    for (size_t i = 0; i < TURN_KINDS; i++) {
        list_init(&r->turns.lanes[i]);
    }
    list_init(&r->turns.full);
}

static enum turn_kind kind_of(const struct client_frame *frame)
{
    return frame->op != NULL && (frame->op->kind == ZK_OP_WRITE ||
                                 frame->op->kind == ZK_OP_SYNC_KIND)
               ? TURN_WRITES
               : TURN_READS;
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
static bool may_take(const struct replica *r,
                     const struct client_identity *identity,
                     enum turn_kind kind, bool in_turn)
{
    bool first = list_empty(&identity->lanes[kind].conns);

    if (kind == TURN_READS) {
        return in_turn || first;
    }
    return identity_may_write(r, identity) && to_leader_possible(r) &&
           ((in_turn && r->turns.kind == TURN_WRITES) ||
            (first && (identity->in_flight == 0 || r->route.queue.count == 0)));
}

enum frame_outcome turn_take(struct replica *r, struct conn *conn,
                             const struct client_frame *frame)
{
    enum turn_kind kind = kind_of(frame);
    uint64_t before = budget_spent(&r->budget);
    enum frame_outcome outcome;
    struct client_identity *identity;
    struct turn_spent *spent;
    bool in_turn;

    /* Process pings and authentication requests immediately. A client that is
     * still authenticating has not established its identity yet. */
    if (frame->op != NULL && frame->op->kind == ZK_OP_SESSION) {
        return client_take(r, conn, frame);
    }
    identity = identity_active(r, conn);
    if (!identities_several(r)) {
        return client_take(r, conn, frame);
    }
    in_turn = r->turns.identity == identity && r->turns.conn == conn;
    spent = &identity->lanes[in_turn ? r->turns.kind : kind].spent;
    if (!spent_has_room(r, spent) || !may_take(r, identity, kind, in_turn)) {
        return FRAME_OUT_OF_TURN;
    }
    outcome = client_take(r, conn, frame);
    spent_add(r, spent, conn_id(conn), kind,
              (size_t)(budget_spent(&r->budget) - before));
    return outcome;
}

/* Queued writes qualify only if no deliveries are pending and the leader can
 * accept requests. */
bool turns_due(const struct replica *r)
{
    return (!list_empty(&r->turns.lanes[TURN_READS]) ||
            (!list_empty(&r->turns.lanes[TURN_WRITES]) &&
             r->route.queue.count == 0 && to_leader_possible(r))) &&
           !frames_wait(r);
}

void turn_wait(struct replica *r, struct conn *conn)
{
    enum turn_kind kind =
        kind_of(&LIST_ENTRY(conn->inbox.next, struct held_frame, link)->frame);
    struct turn_lane *lane = &conn->identity->lanes[kind];

    list_remove(&conn->in_inboxes);
    list_push_back(&lane->conns, &conn->in_inboxes);
    if (list_empty(&lane->link)) {
        list_push_back(&r->turns.lanes[kind], &lane->link);
        r->server.work_left |= turns_due(r);
    }
}

static bool has_room(const struct replica *r,
                     const struct client_identity *identity,
                     enum turn_kind kind)
{
    return spent_has_room(r, &identity->lanes[kind].spent) && !frames_wait(r) &&
           (kind == TURN_READS || to_leader_possible(r));
}

/* A queue moves to the back of the list when its turn starts. If the first
 * queue has used up its budget for this round, every other queue has therefore
 * either had its turn or only just been added, and the search can stop. */
bool turn_begin(struct replica *r, enum turn_kind kind)
{
    struct list *lanes = &r->turns.lanes[kind];

    while (!list_empty(lanes)) {
        struct turn_lane *lane =
            LIST_ENTRY(lanes->next, struct turn_lane, link);
        struct client_identity *identity =
            LIST_ENTRY(lane - kind, struct client_identity, lanes);

        if (list_empty(&lane->conns)) {
            list_remove(&lane->link);
        } else if (kind == TURN_WRITES && !identity_may_write(r, identity)) {
            list_remove(&lane->link);
            list_push_back(&r->turns.full, &lane->link);
            lane->full = true;
        } else if (has_room(r, identity, kind)) {
            list_remove(&lane->link);
            list_push_back(lanes, &lane->link);
            identity->refs++;
            r->turns.identity = identity;
            r->turns.kind = kind;
            return true;
        } else {
            break;
        }
    }
    return false;
}

struct conn *turn_next(struct replica *r)
{
    const struct client_identity *identity = r->turns.identity;
    const struct list *conns = &identity->lanes[r->turns.kind].conns;
    struct conn *conn;

    if (list_empty(conns) || !has_room(r, identity, r->turns.kind) ||
        (r->turns.kind == TURN_WRITES && !identity_may_write(r, identity))) {
        return NULL;
    }
    conn = LIST_ENTRY(conns->next, struct conn, in_inboxes);
    r->turns.conn = conn;
    return conn;
}

void turn_end(struct replica *r)
{
    identity_unref(r, r->turns.identity);
    r->turns.identity = NULL;
}
