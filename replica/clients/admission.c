/* Decides which client frames are processed now and which stay in the inbox of
 * their connection. */
#include "base/array_size.h"
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

/* The server keeps reading from a connection that is delayed by fair queuing
 * until its inbox reaches this size, so that its pings are still answered. */
#define INBOX_BYTES_MAX ((size_t)64 * 1024)

/* The maximum work, in budget units (base/budget.h), that is spent on the
 * frames left in a connection's inbox after its client has disconnected. */
#define LAST_FRAMES_UNITS ((uint64_t)8 * SLICE_UNITS)

/* Returns true if the connection's local session is being upgraded to a global
 * session (see local_sessions.c). */
static bool is_upgrading(const struct conn *conn)
{
    return conn->state == CONN_OPEN && conn_is_local(conn) &&
           session_closing(conn->session);
}

/* Returns true if a request on an open session can be served now. A connection
 * that opened its session before the leader was lost waits for a new leader,
 * even if the server has entered read-only mode. */
static bool can_serve_request(const struct replica *r, const struct conn *conn,
                              const struct client_frame *frame)
{
    bool reads = frame->op != NULL && frame->op->kind == ZK_OP_READ;

    return (r->service.serving || (reads && may_read_after_removal(r))) &&
           !is_upgrading(conn);
}

/* Processes a frame according to the state of its connection, or reports that
 * the frame must wait. */
static enum frame_outcome process_frame(struct replica *r, struct conn *conn,
                                        const struct client_frame *frame)
{
    switch (conn->state) {
        case CONN_NEW:
            return r->service.serving || r->service.read_only
                       ? handshake_handle_connect(r, conn, frame)
                       : FRAME_DEFERRED;
        case CONN_HANDSHAKE:
            return FRAME_DEFERRED;
        case CONN_OPEN:
            if (!can_serve_request(r, conn, frame)) {
                return FRAME_DEFERRED;
            }
            return conn->identity == r->identities.sole_identity &&
                           conn->identity != NULL
                       ? client_dispatch_request(r, conn, frame)
                       : fair_queue_process_frame(r, conn, frame);
        case CONN_READ_ONLY:
            return client_dispatch_request(r, conn, frame);
        case CONN_CLOSING:
        case CONN_DISCONNECTED:
            break;
    }
    return FRAME_HANDLED;
}

/* Appends a frame to the connection's inbox. Also stops reading from the
 * connection, unless its frames are delayed only by fair queuing and the inbox
 * is still small. */
static void defer_frame(struct replica *r, struct conn *conn,
                        const struct client_frame *frame,
                        enum frame_outcome why)
{
    if (conn->state == CONN_DISCONNECTED) {
        return;
    }
    if (conn->inbox_bytes > INBOX_BYTES_MAX) {
        conn_pause(r, conn, PAUSE_INBOX);
    } else if (list_empty(&conn->inbox) && why == FRAME_DEFERRED) {
        list_push_back(&r->conns.inboxes, &conn->in_inboxes);
        conn_pause(r, conn, PAUSE_INBOX);
    }
    inbox_add(r, conn, frame);
    if (why == FRAME_THROTTLED) {
        fair_queue_enqueue_conn(r, conn);
    }
}

/* Returns true if this server has been without a leader for the whole session
 * timeout, so that the session may already have expired. */
static bool session_may_have_expired(const struct replica *r,
                                     const struct conn *conn)
{
    return r->service.leaderless_since_ms != 0 &&
           r->now_ms - r->service.leaderless_since_ms >=
               session_timeout_ms(conn->session);
}

void admit_frame(struct replica *r, const struct replica_input *input)
{
    struct conn *conn = conn_find(r, input->conn_id);
    struct client_frame frame;
    enum frame_outcome outcome;
    uint64_t output;

    /* The server may have closed the connection while the frame was in
     * transit. */
    if (conn == NULL) {
        return;
    }
    frame = frame_decode(input->frame, r->now_ms);
    frame.blob = input->frame_blob;
    r->counts.received++;
    r->counts.traffic.bytes_received += sizeof(int32_t) + input->frame.len;
    conn->counts.received++;
    /* Extend the session on arrival, even if the frame has to wait. */
    conn_touch(r, conn);
    if (conn->state == CONN_OPEN && frame.has_header &&
        frame.header.type == ZK_OP_PING && !conn->guarded) {
        if (!session_may_have_expired(r, conn)) {
            client_handle_ping(r, conn, &frame);
        }
        return;
    }
    output = conn->output;
    outcome = frames_must_wait(r) || !list_empty(&conn->inbox)
                  ? FRAME_DEFERRED
                  : process_frame(r, conn, &frame);
    if (outcome != FRAME_HANDLED) {
        defer_frame(r, conn, &frame, outcome);
    }
    if (--r->activity->until_sample == 0) {
        activity_record_sample(r, conn, &frame, conn->output - output);
    }
}

void admit_frames_after_disconnect(struct replica *r, struct conn *conn)
{
    uint64_t end = budget_spent(&r->budget) + LAST_FRAMES_UNITS;
    bool taken = true;

    /* Stop at the first frame that cannot be processed, because later frames
     * must not overtake it. */
    while (taken && conn->state == CONN_OPEN && !list_empty(&conn->inbox) &&
           !frames_must_wait(r) && conn->output < r->config.output_mark &&
           budget_spent(&r->budget) < end) {
        struct held_frame *held =
            LIST_ENTRY(conn->inbox.next, struct held_frame, link);

        list_remove(&held->link);
        (void)identity_mark_active(r, conn, &held->frame);
        /* Queued reads are discarded with the connection, so they must not
         * delay its writes. */
        conn_clear_long_reads(r, conn);
        taken = can_serve_request(r, conn, &held->frame) &&
                client_dispatch_request(r, conn, &held->frame) == FRAME_HANDLED;
        inbox_free_frame(r, conn, held);
    }
}

/* Processes frames from the connection's inbox until one must wait, the budget
 * is exhausted or the client has too much unread output. Returns false if the
 * next frame is waiting for the leader to accept writes. */
static bool process_inbox(struct replica *r, struct conn *conn)
{
    while (conn->state != CONN_DISCONNECTED && !list_empty(&conn->inbox) &&
           !frames_must_wait(r) && !budget_exhausted(&r->budget) &&
           conn->output < r->config.output_mark) {
        struct held_frame *held =
            LIST_ENTRY(conn->inbox.next, struct held_frame, link);
        enum frame_outcome outcome;

        list_remove(&held->link);
        outcome = process_frame(r, conn, &held->frame);
        if (outcome == FRAME_THROTTLED) {
            list_push_front(&conn->inbox, &held->link);
            fair_queue_enqueue_conn(r, conn);
            if (conn->inbox_bytes <= INBOX_BYTES_MAX / 2) {
                conn_resume(r, conn, PAUSE_INBOX);
            }
            return true;
        }
        if (outcome == FRAME_DEFERRED && conn->state != CONN_DISCONNECTED) {
            list_push_front(&conn->inbox, &held->link);
            return conn->state == CONN_HANDSHAKE || is_upgrading(conn) ||
                   conn->sasl == SASL_CHECKING || conn->history_in_flight ||
                   held->frame.header.type == ZK_OP_HISTORY ||
                   to_leader_can_send(r);
        }
        budget_charge(&r->budget, COST_FRAME);
        inbox_free_frame(r, conn, held);
    }
    if (conn->state != CONN_DISCONNECTED && list_empty(&conn->inbox)) {
        list_remove(&conn->in_inboxes);
        conn_resume(r, conn, PAUSE_INBOX);
    }
    return true;
}

/* Processes the connection's inbox. If frames remain, queues the connection in
 * the list that matches what its next frame is waiting for. */
static void process_and_requeue_conn(struct replica *r, struct conn *conn)
{
    list_remove(&conn->in_inboxes);
    list_push_back(&r->conns.inboxes, &conn->in_inboxes);
    if (!process_inbox(r, conn)) {
        list_remove(&conn->in_inboxes);
        list_push_back(&r->conns.writers, &conn->in_inboxes);
    }
}

/* Serves the fair queues of one kind in round-robin order until the budget is
 * exhausted. */
static void serve_fair_queues(struct replica *r, enum queue_kind kind)
{
    while (!budget_exhausted(&r->budget) && fair_queue_begin_turn(r, kind)) {
        struct conn *conn;

        while (!budget_exhausted(&r->budget) &&
               (conn = fair_queue_next_conn(r)) != NULL) {
            process_and_requeue_conn(r, conn);
        }
        fair_queue_end_turn(r);
    }
}

/* Processes the inboxes of the connections that are waiting to write. Stops as
 * soon as the leader can accept no more writes, so that a long list is not
 * scanned in vain. A connection that has written moves to the back of the
 * list. */
static void serve_waiting_writers(struct replica *r)
{
    while (!list_empty(&r->conns.writers) && !budget_exhausted(&r->budget) &&
           !frames_must_wait(r) && to_leader_can_send(r)) {
        struct conn *conn =
            LIST_ENTRY(r->conns.writers.next, struct conn, in_inboxes);

        process_and_requeue_conn(r, conn);
    }
}

static void serve_waiting_inboxes(struct replica *r)
{
    struct list todo;

    if (list_empty(&r->conns.inboxes)) {
        return;
    }
    /* Move the connections to a temporary list first, because processing a
     * frame may close any connection. */
    list_init(&todo);
    list_push_back(&r->conns.inboxes, &todo);
    list_remove(&r->conns.inboxes);
    while (!list_empty(&todo) && !budget_exhausted(&r->budget)) {
        process_and_requeue_conn(
            r, LIST_ENTRY(todo.next, struct conn, in_inboxes));
    }
    /* Put the connections that were not served back at the front of the
     * list. */
    while (!list_empty(&todo)) {
        struct list *last = todo.prev;

        list_remove(last);
        list_push_front(&r->conns.inboxes, last);
    }
}

static void serve_queued_writes(struct replica *r)
{
    serve_fair_queues(r, QUEUE_WRITES);
}

/* Serves each group of inboxes once. If a group exhausts the budget, the next
 * call begins with the following group, so that none of them starves. */
static void serve_inbox_groups(struct replica *r)
{
    static void (*const groups[])(struct replica *) = {
        serve_waiting_writers, serve_waiting_inboxes, serve_queued_writes};
    size_t next = r->conns.first_inbox_group;

    r->conns.first_inbox_group = 0;
    for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
        groups[next](r);
        next = (next + 1) % ARRAY_SIZE(groups);
        if (budget_exhausted(&r->budget)) {
            r->conns.first_inbox_group = (unsigned)next;
            return;
        }
    }
}

void admit_waiting_frames(struct replica *r)
{
    r->conns.inboxes_wake = false;
    if (!any_inbox_has_frames(r) || frames_must_wait(r)) {
        return;
    }
    serve_inbox_groups(r);
    /* The budget may have run out in the middle of an inbox, so schedule
     * another pass. */
    if (budget_exhausted(&r->budget) && any_inbox_has_frames(r)) {
        r->conns.inboxes_wake = true;
    }
}

/* Serves the reads that fair queuing has delayed. They run outside the
 * scheduler, so that they do not wait for a long series of transactions or long
 * reads. */
void admit_queued_reads(struct replica *r)
{
    uint64_t left = budget_left(&r->budget);

    serve_fair_queues(r, QUEUE_READS);
    if (budget_exhausted(&r->budget) ||
        !list_empty(&r->fair_queue.queues[QUEUE_WRITES])) {
        r->conns.inboxes_wake = true;
    }
    budget_grant(&r->budget, left);
}
