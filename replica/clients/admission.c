/* Decides which client frames are processed now and which stay in the inbox of
 * their connection. */
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

/* The server keeps reading from a connection whose frames are throttled
 * until its inbox reaches this size, so that its pings are still answered. */
#define INBOX_BYTES_MAX ((size_t)64 * 1024)

/* The maximum work, in budget units (base/budget.h), that is spent on the
 * frames left in a connection's inbox after its client has disconnected. */
#define LAST_FRAMES_UNITS ((uint64_t)8 * SLICE_UNITS)

/* Returns true if a request on an open session can be served now. A connection
 * that opened its session before the leader was lost waits for a new leader,
 * even if the server has entered read-only mode. */
static bool can_serve_request(const struct replica *r,
                              const struct client_frame *frame)
{
    bool reads = frame->op != NULL && frame->op->kind == ZK_OP_READ;

    return r->service.serving || (reads && may_read_after_removal(r));
}

/* Processes a frame according to the state of its connection, or makes the
 * connection wait. */
static enum frame_outcome process_frame(struct replica *r, struct conn *conn,
                                        const struct client_frame *frame)
{
    enum frame_outcome outcome;

    if (r->drain != DRAIN_NONE && drain_intercept_frame(r, conn, &outcome)) {
        return outcome;
    }
    if (frames_must_wait(r)) {
        return conn_wait(r, conn, tree_is_busy(r) ? WAIT_CPU : WAIT_SERVING);
    }
    switch (conn->state) {
        case CONN_NEW:
            return r->service.serving || r->service.read_only
                       ? handshake_handle_connect(r, conn, frame)
                       : conn_wait(r, conn, WAIT_SERVING);
        case CONN_HANDSHAKE:
            return conn_wait(r, conn, WAIT_CONNECTION);
        case CONN_OPEN:
            if (!can_serve_request(r, frame)) {
                return conn_wait(r, conn, WAIT_SERVING);
            }
            if (conn_is_upgrading(conn)) {
                return conn_wait(r, conn, WAIT_CONNECTION);
            }
            return conn->identity == r->identities.sole_identity &&
                           source_may_use(r, &conn->identity->source,
                                          WAIT_CAPACITY)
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

/* Returns true if the server must keep reading although a frame is deferred.
 * The server must notice if the client abandons a handshake, which could
 * otherwise detach the session from a newer connection. A client that can
 * resume its session suspects a server that ignores pings in an election. */
static bool must_keep_reading(const struct replica *r, const struct conn *conn)
{
    return conn->state == CONN_NEW ||
           (conn->resumable &&
            (!r->service.serving || r->resend.phase != RESEND_IDLE));
}

/* Appends a frame to the connection's inbox. Also stops reading from the
 * connection, unless the inbox is still small and either the frames are only
 * throttled or must_keep_reading() applies. */
static void defer_frame(struct replica *r, struct conn *conn,
                        const struct client_frame *frame,
                        enum frame_outcome why)
{
    if (conn->state == CONN_DISCONNECTED) {
        return;
    }
    if (conn->inbox_bytes > INBOX_BYTES_MAX ||
        (list_empty(&conn->inbox) && why == FRAME_DEFERRED &&
         !must_keep_reading(r, conn))) {
        conn_pause(r, conn, PAUSE_INBOX);
    }
    inbox_add(r, conn, frame);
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
    outcome = list_empty(&conn->inbox) ? process_frame(r, conn, &frame)
                                       : FRAME_DEFERRED;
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

    /* Nobody can receive the replay, which would use up the whole limit. */
    resume_free_replay(conn);
    /* Stop at the first frame that cannot be processed, because later frames
     * must not overtake it. */
    while (taken && conn->state == CONN_OPEN && !list_empty(&conn->inbox) &&
           !frames_must_wait(r) && conn->output < r->config.output_mark &&
           budget_spent(&r->budget) < end) {
        struct held_frame *held =
            LIST_ENTRY(conn->inbox.next, struct held_frame, link);

        list_remove(&held->link);
        identity_mark_active(r, conn->identity, &held->frame);
        /* Queued reads are discarded with the connection, so they must not
         * delay its writes. */
        conn_clear_long_reads(r, conn);
        taken = can_serve_request(r, &held->frame) &&
                !conn_is_upgrading(conn) &&
                client_dispatch_request(r, conn, &held->frame) == FRAME_HANDLED;
        inbox_free_frame(r, conn, held);
    }
}

/* Processes the first frame of the inbox, unless that frame must wait. */
static enum frame_outcome process_held_frame(struct replica *r,
                                             struct conn *conn)
{
    struct held_frame *held =
        LIST_ENTRY(conn->inbox.next, struct held_frame, link);
    enum frame_outcome outcome;

    if (conn->output >= r->config.output_mark) {
        return conn_wait(r, conn, WAIT_CONNECTION);
    }
    if (budget_exhausted(&r->budget)) {
        return conn_wait(r, conn, WAIT_CPU);
    }
    list_remove(&held->link);
    if (r->role.leading) {
        prefetch_inbox(r, conn);
    }
    outcome = process_frame(r, conn, &held->frame);
    if (outcome == FRAME_HANDLED) {
        budget_charge(&r->budget, COST_FRAME);
        inbox_free_frame(r, conn, held);
    } else {
        list_push_front(&conn->inbox, &held->link);
    }
    return outcome;
}

void admit_waiting_frames(struct replica *r, struct conn *conn)
{
    enum frame_outcome outcome = FRAME_HANDLED;

    while (outcome == FRAME_HANDLED && !list_empty(&conn->inbox)) {
        outcome = process_held_frame(r, conn);
        if (conn->state == CONN_DISCONNECTED) {
            return;
        }
    }
    if (outcome == FRAME_HANDLED) {
        list_remove(&conn->in_inboxes);
        list_remove(&conn->frames.link);
    }
    if (outcome != FRAME_DEFERRED && conn->inbox_bytes <= INBOX_BYTES_MAX / 2) {
        conn_resume(r, conn, PAUSE_INBOX);
    }
}
