/* Applies committed transactions, in the same way on every server. The tree and
 * the sessions are updated first, then watch events are sent, and finally the
 * client receives its reply. */
#include "base/check.h"
#include "base/prefetch.h"
#include "replica/replica_internal.h"

#define ARENA_SIZE ((size_t)16 * 1024)

void deliver_init(struct replica *r)
{
    r->delivery.arena = arena_create(ARENA_SIZE);
}

/* Publishes the transaction that is being applied to signal handlers and other
 * threads. The fence keeps the compiler from moving the store past code that
 * may crash. */
static void set_applying_zxid(const struct replica *r, zxid_t zxid)
{
    if (r->config.applying_zxid != NULL) {
        __atomic_store_n(r->config.applying_zxid, zxid, __ATOMIC_RELAXED);
        __atomic_signal_fence(__ATOMIC_SEQ_CST);
    }
}

static void release_delivery(struct replica *r)
{
    blob_unref(r->delivery.payload);
    r->delivery.payload = NULL;
    blob_unref(r->delivery.audit.kept);
    r->delivery.audit.kept = NULL;
    write_timing_clear(r);
    arena_reset(r->delivery.arena);
    r->delivery.active = false;
}

void deliver_deinit(struct replica *r)
{
    release_delivery(r);
    arena_destroy(r->delivery.arena);
}

void deliver_begin(struct replica *r, zxid_t zxid, struct blob *payload)
{
    struct delivery *d = &r->delivery;

    set_applying_zxid(r, zxid);
    CHECK(!d->active);
    CHECK(zxid > r->zxid_delivered);
    d->active = true;
    d->reads_done = false;
    d->waits_for_job = false;
    d->applied = false;
    d->fired = false;
    d->more = false;
    d->event_at = 0;
    d->audit_at = 0;
    d->zxid = zxid;
    d->payload = payload;
    if (zxid % REPLICA_PREFETCH_MAX == 0) {
        prefetch_queued_txns(r);
    }
    if (txn_decode(blob_bytes(payload), r->delivery.arena, &d->txn) != 0) {
        replica_fatal(
            r, "reason=\"log record is not a valid transaction\" zxid=0x%llx",
            (unsigned long long)zxid);
    }
    restore_stage_txn(r, blob_bytes(payload));
    set_applying_zxid(r, 0);
}

/* Answers the requests that the client sent before this write, because they
 * must not see its effect. Returns false if some are still pending. */
static bool answer_earlier_requests(struct replica *r, const struct txn *txn)
{
    const struct forwarded_request *entry;
    struct conn *conn = NULL;

    if (txn->origin_id != r->self_id) {
        return true;
    }
    if (!lost_replies_before_txn(r, txn->origin_request)) {
        return false;
    }
    entry = forwarded_find(r, txn->origin_request);
    if (entry != NULL && entry->kind == FORWARDED_WRITE) {
        /* The frame is freed after the transaction has been applied. */
        prefetch(entry->frame, 4 * CACHE_LINE);
        conn = conn_find(r, entry->conn_id);
    }
    return conn == NULL || replies_run_earlier_reads(r, conn);
}

static void create_session(struct replica *r, const struct txn *txn)
{
    struct session *session = session_add(
        r->sessions, txn->session_id, txn->create_session.timeout_ms,
        txn->create_session.password,
        session_creation_zxid(txn->origin_id, r->delivery.zxid));

    local_session_finish_upgrade(r, txn, session);
    if (r->role.leading) {
        session_touch(r->sessions, session, r->now_ms);
        session_set_owner(session, txn->origin_id, txn->origin_request);
    }
}

/* Sends one watch event to its recipients, which share their packets. Clients
 * that are denied READ permission by the znode's ACL or a subtree ACL get no
 * event (CVE-2024-23944). Returns false if the budget is exhausted first. */
static bool send_event_to_watchers(struct replica *r,
                                   const struct tree_event *event)
{
    struct delivery *d = &r->delivery;
    size_t size;
    uint8_t *packet, *indexed = NULL;
    bool open;

    if (d->conn_at == d->conns_count) {
        return true;
    }
    open = tree_acl_allows(r->tree, event->acl_id, ZK_PERM_READ, NULL, 0);
    size = client_event_size(event->path);
    packet = packet_alloc(r, size);
    client_event_write(event->type, d->zxid, event->path, packet);
    while (d->conn_at < d->conns_count) {
        struct conn *conn;

        if (budget_exhausted(&r->budget)) {
            return false;
        }
        budget_charge(&r->budget, COST_EVENT);
        conn = conn_find(r, d->conn_ids[d->conn_at++]);
        if (conn == NULL ||
            (!open && !read_allowed(r, conn, event->acl_id, ZK_PERM_READ))) {
            continue;
        }
        if (!fence_authorize_read(r, conn, event->path)) {
            missed_events_withhold(r, conn, event->type, event->path,
                                   d->conn_at <=
                                       watch_fired_one_shot_count(r->watches));
        } else {
            /* Record the event's zxid, so that no later reply has a lower one
             * and conn_awaits_events() holds back the replies. */
            if (d->zxid > conn->zxid_sent) {
                conn->zxid_sent = d->zxid;
                resume_on_first_event(r, conn);
            }
            if (!conn_tracks_position(conn)) {
                packet_send(r, conn, slice_make(packet, size));
                continue;
            }
            conn->position_is_partial = true;
            if (indexed == NULL) {
                indexed = packet_alloc(r, size + RESUME_EVENT_INDEX_SIZE);
                resume_event_write(event->type, d->zxid, event->path,
                                   (int32_t)d->event_at, indexed);
            }
            packet_send(r, conn,
                        slice_make(indexed, size + RESUME_EVENT_INDEX_SIZE));
        }
    }
    return true;
}

/* Sends the transaction's watch events. Returns false if the budget is
 * exhausted before the last one. */
static bool send_watch_events(struct replica *r)
{
    struct delivery *d = &r->delivery;

    /* Skip the work if there are no watches. Fired one-shot watches are no
     * longer counted, but their events may still be unsent. */
    if (!d->fired && watch_count(r->watches) == 0) {
        return true;
    }
    while (d->event_at < d->result.events_count) {
        const struct tree_event *event = &d->result.events[d->event_at];

        if (!d->fired) {
            d->conns_count =
                watch_fire(r->watches, event->type, event->path, &d->more,
                           r->delivery.arena, &d->conn_ids);
            d->conn_at = 0;
            d->fired = true;
            budget_charge(&r->budget,
                          COST_EVENT * (1 + watch_skipped_count(r->watches)));
            budget_charge_path(&r->budget, event->path.len);
            /* Deduct extra work from the budget, because a full batch of
             * watches has fired. */
            if (d->more) {
                budget_charge(&r->budget, r->config.slice_units / 4);
            }
        }
        if (!send_event_to_watchers(r, event)) {
            return false;
        }
        d->fired = false;
        d->event_at += d->more ? 0 : 1;
        if (budget_exhausted(&r->budget) &&
            d->event_at < d->result.events_count) {
            return false;
        }
    }
    return true;
}

/* Writes audit lines for the ephemeral znodes that were deleted with a session.
 * Returns false if the budget is exhausted first. */
static bool audit_deleted_ephemerals(struct replica *r)
{
    struct delivery *d = &r->delivery;

    if (slice_is_absent(r->config.audit_user) ||
        d->txn.op != ZK_OP_CLOSE_SESSION) {
        return true;
    }
    while (d->audit_at < d->result.events_count) {
        const struct tree_event *event = &d->result.events[d->audit_at];

        if (budget_exhausted(&r->budget)) {
            return false;
        }
        d->audit_at++;
        if (event->type == ZK_EVENT_DELETED) {
            audit_log_ephemeral_delete(r, d->txn.session_id, event->path);
            budget_charge(&r->budget, COST_EVENT);
        }
    }
    return true;
}

/* Returns true if a transaction that was created for request_op is the answer
 * to a request with the opcode `asked`. The transaction that completes a
 * membership change answers both ZooKeeper's reconfig request and Corral's
 * members request. A translated operation is always executed as a multi. */
static bool txn_answers_op(enum zk_op asked, enum zk_op request_op)
{
    return asked == request_op ||
           (request_op == ZK_OP_MULTI && zk_op_becomes_multi(asked)) ||
           (asked == ZK_OP_MEMBERS && request_op == ZK_OP_RECONFIG);
}

/* Removes the pending request that this transaction answers and copies it to
 * *wait. Returns false if no local client is waiting. Request IDs from an
 * earlier process never match. */
static bool take_pending_request(struct replica *r, const struct txn *txn,
                                 struct forwarded_request *wait)
{
    const struct forwarded_request *entry;

    if (txn->origin_id != r->self_id) {
        return false;
    }
    entry = forwarded_find(r, txn->origin_request);
    if (entry == NULL || !txn_answers_op(entry->op, txn->request_op) ||
        (entry->kind != FORWARDED_WRITE &&
         entry->kind != FORWARDED_NEW_SESSION &&
         entry->kind != FORWARDED_UPGRADE && entry->kind != FORWARDED_END)) {
        return false;
    }
    return forwarded_take_request(r, txn->origin_request, wait);
}

/* Moves the audit record of a local client's multi from the pending request to
 * the delivery, because writing a line for every operation takes too long for
 * one step. */
static void begin_multi_audit(struct replica *r)
{
    struct delivery *d = &r->delivery;
    const struct forwarded_request *entry = NULL;

    if (d->txn.origin_id == r->self_id && d->result.op == ZK_OP_MULTI) {
        entry = forwarded_find(r, d->txn.origin_request);
    }
    if (entry == NULL || entry->audit == NULL ||
        !txn_answers_op(entry->op, d->txn.request_op) ||
        !audit_decode_saved_request(entry->audit, d->arena,
                                    &d->audit.request)) {
        return;
    }
    d->audit.txn = &d->txn;
    d->audit.ops_done = 0;
    d->audit.written = 0;
    d->audit.kept = forwarded_take_audit(r, d->txn.origin_request);
}

static void reply_to_client(struct replica *r, const struct txn *txn)
{
    struct forwarded_request wait;
    struct client_reply reply;

    if (!take_pending_request(r, txn, &wait) ||
        wait.kind == FORWARDED_UPGRADE) {
        return;
    }
    if (wait.kind == FORWARDED_NEW_SESSION || wait.kind == FORWARDED_END) {
        handshake_complete(r, &wait,
                           wait.kind == FORWARDED_END ? 0 : txn->session_id);
        return;
    }
    txn_reply_build(r, &wait, &reply);
    replies_complete_request(r, txn->origin_request, &wait, &reply);
    blob_unref(wait.frame);
}

/* Removes a closed session. A client that sent closeSession receives its reply
 * before the connection is closed. The connection of an expired session is
 * closed immediately. */
static void close_session(struct replica *r, const struct txn *txn)
{
    struct session *session = session_find(r->sessions, txn->session_id);
    struct conn *conn = NULL;

    if (session != NULL) {
        conn = conn_find(r, session_conn(session));
        session_remove(r->sessions, session);
    }
    if (conn == NULL || conn->state != CONN_OPEN) {
        reply_to_client(r, txn);
        return;
    }
    conn->session = NULL;
    if (conn->close_received && txn->origin_id == r->self_id &&
        txn->origin_request != 0) {
        conn->state = CONN_CLOSING;
        reply_to_client(r, txn);
    } else {
        resume_notify(r, conn, RESUME_GAP);
        conn_close(r, conn, "session expired");
    }
}

static bool sets_acl(const struct txn *txn)
{
    for (size_t i = 0; txn->op == ZK_OP_MULTI && i < txn->multi.count; i++) {
        if (txn->multi.ops[i].op == ZK_OP_SET_ACL) {
            return true;
        }
    }
    return txn->op == ZK_OP_SET_ACL;
}

static void complete_delivery(struct replica *r)
{
    struct delivery *d = &r->delivery;
    struct session *session = session_find(r->sessions, d->txn.session_id);

    r->zxid_delivered = d->zxid;
    replay_buffer_append(r, session);
    epoch_table_append(&r->epochs, d->zxid, d->txn.epoch_tag);
    if (r->fence_changes != r->fences.table->changes) {
        r->fence_changes = r->fences.table->changes;
        r->zxid_permissions = r->resume.zxid_fences = d->zxid;
    } else if (sets_acl(&d->txn)) {
        r->zxid_permissions = d->zxid;
    }
    observer_master_forward_txn(r, d->zxid, d->payload);
    if (members_payload_has_record(blob_bytes(d->payload))) {
        members_record_set(r, d->zxid, blob_ref(d->payload));
        members_notify_changed(r);
    }
    write_timing_applied(r, d->zxid, &d->txn);
    count_commit(r, &d->txn);
    if (r->role.leading) {
        prep_discard_committed(r->prep, d->zxid);
    }
    r->checkpoint.txns++;
    r->checkpoint.txn_bytes += blob_bytes(d->payload).len;
    if (r->checkpoint.dirty_since_ms == 0) {
        r->checkpoint.dirty_since_ms = r->now_ms;
    }
    if (digest_is_periodic(r, d->zxid)) {
        digest_record_current(r);
        digest_send_or_compare(r);
    }
    /* The transaction is fully applied, so requests may be processed again. */
    d->active = false;
    owner_on_txn_applied(r, &d->txn, session);
    if (d->txn.op == ZK_OP_CLOSE_SESSION) {
        close_session(r, &d->txn);
    } else {
        reply_to_client(r, &d->txn);
    }
    if (d->zxid == r->digests.polled && !digest_is_periodic(r, d->zxid)) {
        digest_record_current(r);
        digest_send_or_compare(r);
    }
    if (r->role.successor != 0) {
        members_resign_if_due(r);
    }
    release_delivery(r);
}

static bool advance_delivery(struct replica *r)
{
    struct delivery *d = &r->delivery;

    if (!d->reads_done && !answer_earlier_requests(r, &d->txn)) {
        return false;
    }
    d->reads_done = true;
    if (!d->applied) {
        if (d->txn.op == ZK_OP_CREATE_SESSION) {
            d->result = (struct apply_result){.op = ZK_OP_CREATE_SESSION};
            create_session(r, &d->txn);
        } else if (d->txn.op == ZK_OP_MOVE_SESSION) {
            d->result = (struct apply_result){.op = ZK_OP_MOVE_SESSION};
        } else if (d->txn.op == ZK_OP_RESTORE) {
            d->result = (struct apply_result){.op = ZK_OP_RESTORE};
            if (!restore_apply_continue(r)) {
                return false;
            }
        } else if (!tree_apply(r->tree, d->zxid, &d->txn, r->delivery.arena,
                               &d->result)) {
            budget_yield(&r->budget);
            return false;
        }
        d->applied = true;
        budget_charge(&r->budget, COST_DELIVERY);
        budget_charge_bytes(&r->budget, blob_bytes(d->payload).len);
        begin_multi_audit(r);
    }
    if (!audit_deleted_ephemerals(r) ||
        !audit_continue_logging_multi(r, &d->audit)) {
        return false;
    }
    if (!missed_events_announce_gaps(r) || !send_watch_events(r) ||
        !resume_end_events(r)) {
        return false;
    }
    complete_delivery(r);
    return true;
}

bool deliver_continue(struct replica *r)
{
    bool done;

    set_applying_zxid(r, r->delivery.zxid);
    done = advance_delivery(r);
    /* Clear the zxid even if the delivery is unfinished, because unrelated code
     * runs before the next step. */
    set_applying_zxid(r, 0);
    if (done) {
        fair_queue_count_shared_work(r);
    }
    return done;
}
