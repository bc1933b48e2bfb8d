/* Manages client connections: their lifetime, outstanding requests, flow
 * control and session keepalive. */
#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

void conns_init(struct replica *r, uint64_t seed)
{
    map_init(&r->conns.by_id, seed);
    ring_init(&r->conns.unwatched, sizeof(uint64_t));
    list_init(&r->conns.inboxes);
    list_init(&r->conns.paused);
    list_init(&r->conns.gone);
}

struct conn *conn_next(const struct replica *r, const struct conn *conn)
{
    struct map_link *link = conn == NULL
                                ? map_first(&r->conns.by_id)
                                : map_next(&r->conns.by_id, &conn->by_id);

    return link == NULL ? NULL : MAP_ENTRY(link, struct conn, by_id);
}

void conn_handle_opened(struct replica *r, const struct replica_input *input)
{
    struct conn *conn = MEM_NEW(struct conn);

    CHECK(input->conn_id != 0);
    map_add_number(&r->conns.by_id, &conn->by_id, input->conn_id);
    list_init(&conn->inbox);
    list_init(&conn->in_inboxes);
    list_init(&conn->in_paused);
    waiter_init(&conn->frames, WAITER_FRAMES);
    waiter_init(&conn->reads, WAITER_READS);
    conn->state = CONN_NEW;
    conn->port = input->opened.port;
    conn->internal = input->opened.internal;
    conn->is_operator = input->opened.is_operator;
    conn->guarded = !slice_is_absent(r->config.schemes_required);
    conn->counts.established_wall_ms = input->wall_ms;
    conn->counts.last_op = "NA";
    memcpy(conn->random, input->opened.random, sizeof(conn->random));
    if (conn->is_operator) {
        auth_add_operator(&conn->auth, &r->policy);
    } else {
        auth_add_address(&conn->auth, input->opened.address);
    }
    if (!slice_is_absent(input->opened.tls_id)) {
        auth_add_certificate(&conn->auth, input->opened.tls_id,
                             r->config.x509_super);
    }
    conn_update_identity(r, conn);
}

void conn_resume(struct replica *r, struct conn *conn, enum conn_pause why)
{
    if ((conn->pauses & (uint8_t)why) == 0) {
        return;
    }
    conn->pauses &= (uint8_t) ~(unsigned)why;
    if (conn->pauses == 0) {
        effect_push(r, REPLICA_RESUME_CLIENT)->conn_id = conn_id(conn);
    }
}

/* Counts one of the connection's requests as answered. Connections that were
 * paused by the server-wide limit on outstanding requests all resume when the
 * total drops to half of that limit. Resuming them one by one would cost a
 * pause and a resume for every reply, so only fair queuing does that. */
void conn_dec_outstanding(struct replica *r, struct conn *conn)
{
    CHECK(conn->outstanding > 0);
    conn->outstanding--;
    r->conns.outstanding--;
    r->conns.waiting -= conn->outstanding == 0;
    /* Resume a connection that has received all its replies, because another
     * identity can keep the total above the threshold indefinitely. */
    if (conn->outstanding == 0 && (conn->pauses & PAUSE_OUTSTANDING) != 0 &&
        conn->state != CONN_DISCONNECTED && fair_queue_active(r)) {
        list_remove(&conn->in_paused);
        conn_resume(r, conn, PAUSE_OUTSTANDING);
    }
    if (r->conns.outstanding > r->config.outstanding_max / 2) {
        return;
    }
    while (!list_empty(&r->conns.paused)) {
        struct conn *paused =
            LIST_ENTRY(r->conns.paused.next, struct conn, in_paused);

        list_remove(&paused->in_paused);
        conn_resume(r, paused, PAUSE_OUTSTANDING);
    }
}

/* Removes the watches of a closed connection. Removal is deferred if there are
 * many watches or if an inspection (inspect.h) is iterating over them.
 * Deferring is safe because these watches no longer notify anyone. */
static void remove_conn_watches(struct replica *r, uint64_t id)
{
    if (watch_count_for_conn(r->watches, id) == 0) {
        return;
    }
    watch_mark_conn_closed(r->watches, id);
    budget_charge(&r->budget, min_size(watch_count_for_conn(r->watches, id),
                                       max_watch_removals_per_step(r)));
    if (r->server.inspections == 0 &&
        watch_remove_conn(r->watches, id, max_watch_removals_per_step(r))) {
        return;
    }
    *(uint64_t *)ring_push(&r->conns.unwatched) = id;
}

void conn_clear_long_reads(struct replica *r, struct conn *conn)
{
    r->conns.long_readers -= conn->long_reads > 0;
    conn->long_reads = 0;
}

void conn_close(struct replica *r, struct conn *conn, const char *why)
{
    struct session *session;

    CHECK(conn->state != CONN_DISCONNECTED);
    if (why != NULL) {
        struct replica_effect *effect = effect_push(r, REPLICA_CLOSE_CLIENT);

        effect->conn_id = conn_id(conn);
        effect->why = why;
        effect->linger = conn->lingers;
    }
    if (conn->sasl == SASL_CHECKING || conn->sasl == SASL_ONGOING) {
        struct replica_effect *effect = effect_push(r, REPLICA_AUTHENTICATE);

        effect->conn_id = conn_id(conn);
        effect->token = (struct slice){NULL, 0};
    }
    session = conn->session != NULL
                  ? conn->session
                  : session_find(r->sessions, conn->session_id);
    if (session != NULL && session_conn(session) == conn_id(conn)) {
        session_attach(session, 0);
    }
    conn->state = CONN_DISCONNECTED;
    if (r->job.type != JOB_NONE && r->job.conn == conn) {
        job_cancel(r);
    }
    reply_memory_release(r, conn);
    remove_conn_watches(r, conn_id(conn));
    conn_clear_long_reads(r, conn);
    list_remove(&conn->in_inboxes);
    list_remove(&conn->in_paused);
    list_remove(&conn->frames.link);
    list_remove(&conn->reads.link);
    while (conn->outstanding > 0) {
        conn_dec_outstanding(r, conn);
    }
    map_remove(&r->conns.by_id, &conn->by_id);
    /* Free the connection only at the end of the step, because callers still
     * check its state and the current frame may point into its inbox. */
    list_push_back(&r->conns.gone, &conn->in_inboxes);
}

/* Extends the timeout of the connection's session. A learner does so by listing
 * the session, once, in its next STATUS message to the leader. A learner
 * without a leader records nothing, because it will report all of its open
 * connections to the next leader in a RECLAIM message. */
void conn_extend_session(struct replica *r, struct conn *conn)
{
    uint8_t *entry;

    if (conn->state == CONN_READ_ONLY) {
        conn->touched_ms = r->now_ms;
    }
    if (conn->state != CONN_OPEN) {
        return;
    }
    if (r->role.leading || conn_is_local(conn)) {
        conn->touched_ms = r->now_ms;
        session_touch(conn_is_local(conn) ? r->locals : r->sessions,
                      conn->session, r->now_ms);
        return;
    }
    if (r->role.leader_id == 0 || conn->status_last == r->status.number) {
        return;
    }
    conn->status_last = r->status.number;
    entry = buf_extend(&r->status.touched, PEER_STATUS_OWNED_SIZE);
    bytes_store64(entry, conn->session_id);
    bytes_store64(entry + 8, conn->attachment);
}

/* Returns true if the server itself is keeping the client's pings from being
 * read. A connection that is paused because the client is not reading its
 * replies does not count as stalled. */
bool conn_input_is_stalled(const struct replica *r, const struct conn *conn)
{
    return conn->state == CONN_HANDSHAKE ||
           (conn->pauses != 0 && conn->output < r->config.output_mark);
}

void conn_pause(struct replica *r, struct conn *conn, enum conn_pause why)
{
    if (conn->pauses == 0) {
        effect_push(r, REPLICA_PAUSE_CLIENT)->conn_id = conn_id(conn);
    }
    conn->pauses |= (uint8_t)why;
}

struct reply_queue *conn_reply_queue(struct replica *r, struct conn *conn)
{
    if (conn->replies == NULL) {
        conn->replies = reply_queue_create(&r->conns.held);
    }
    return conn->replies;
}

enum frame_outcome conn_wait(struct replica *r, struct conn *conn,
                             enum wait_kind reason)
{
    if (conn->state != CONN_DISCONNECTED) {
        wait_for(r, &conn->frames, reason);
    }
    return FRAME_DEFERRED;
}

void conn_wake(struct replica *r, struct conn *conn)
{
    if (!list_empty(&conn->inbox) && list_empty(&conn->frames.link)) {
        (void)conn_wait(r, conn, WAIT_CPU);
    }
}

/* Counts a new outstanding request. If the server's total reaches
 * globalOutstandingLimit, pauses the connection, as ZooKeeper does. While fair
 * queuing is active, a connection with only one outstanding request is not
 * paused, so that other clients' load does not penalize it. */
void conn_inc_outstanding(struct replica *r, struct conn *conn)
{
    conn->pipelines |= conn->outstanding > 0;
    r->conns.waiting += conn->outstanding == 0;
    conn->outstanding++;
    r->conns.outstanding++;
    if (r->conns.outstanding >= r->config.outstanding_max &&
        (conn->pauses & PAUSE_OUTSTANDING) == 0 &&
        (conn->outstanding > 1 || !fair_queue_active(r))) {
        r->counts.traffic.throttled++;
        conn_pause(r, conn, PAUSE_OUTSTANDING);
        list_push_back(&r->conns.paused, &conn->in_paused);
    }
}

struct origin conn_request_origin(const struct replica *r,
                                  const struct conn *conn)
{
    return (struct origin){
        .id = r->self_id,
        .attachment = conn->attachment,
        .session_id = conn->session_id,
        .session = conn->session,
        .session_closing = session_closing(conn->session),
        .session_local = conn_is_local(conn),
        .auth = conn->auth.items,
        .auth_count = conn->auth.count,
    };
}

void conns_reset_counts(struct replica *r)
{
    CONNS_EACH (r, conn, after) {
        conn->counts = (struct conn_counts){
            .established_wall_ms = conn->counts.established_wall_ms,
            .last_op = "NA",
            .last_cxid = -1,
            .last_zxid = UINT64_MAX};
    }
}

void conns_remove_stale_watches(struct replica *r)
{
    while (r->conns.unwatched.count > 0 && !budget_exhausted(&r->budget)) {
        uint64_t id = *(uint64_t *)ring_at(&r->conns.unwatched, 0);

        budget_charge(&r->budget, max_watch_removals_per_step(r));
        if (watch_remove_conn(r->watches, id, max_watch_removals_per_step(r))) {
            ring_pop(&r->conns.unwatched);
        }
    }
}

static void free_conn(struct replica *r, struct conn *conn)
{
    list_remove(&conn->frames.link);
    list_remove(&conn->reads.link);
    inbox_drop_all_frames(r, conn);
    r->conns.held -= conn->auth_bytes;
    identity_unref(r, conn->identity);
    reply_queue_destroy(conn->replies);
    auth_list_deinit(&conn->auth);
    resume_free_replay(conn);
    if (conn->redaction != NULL) {
        blob_unref(conn->redaction->reply);
        mem_free(conn->redaction);
    }
    mem_free(conn);
}

void conns_free_closed(struct replica *r)
{
    while (!list_empty(&r->conns.gone)) {
        struct conn *conn =
            LIST_ENTRY(r->conns.gone.next, struct conn, in_inboxes);

        list_remove(&conn->in_inboxes);
        free_conn(r, conn);
    }
}

void conns_deinit(struct replica *r)
{
    struct conn *conn;

    conns_free_closed(r);
    while ((conn = conn_next(r, NULL)) != NULL) {
        map_remove(&r->conns.by_id, &conn->by_id);
        free_conn(r, conn);
    }
    buf_deinit(&r->conns.reply_memory.bytes);
    map_deinit(&r->conns.by_id);
    ring_deinit(&r->conns.unwatched);
}
