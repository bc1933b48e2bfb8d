/* Applies committed transactions, in the same way on every server. The tree and
 * the sessions are updated first, then watch events are sent, and finally the
 * client receives its reply. */
#include "base/check.h"
#include "replica/replica_internal.h"

#define ARENA_SIZE ((size_t)16 * 1024)
#define DIGEST_INTERVAL 128

void deliver_init(struct replica *r)
{
    r->delivery.arena = arena_create(ARENA_SIZE);
}

static void end(struct replica *r)
{
    blob_unref(r->delivery.payload);
    r->delivery.payload = NULL;
    blob_unref(r->delivery.audit.kept);
    r->delivery.audit.kept = NULL;
    slow_end(r);
    r->delivery.active = false;
}

void deliver_finish(struct replica *r)
{
    end(r);
    arena_destroy(r->delivery.arena);
}

void deliver_begin(struct replica *r, zxid_t zxid, struct blob *payload)
{
    struct delivery *d = &r->delivery;

    CHECK(!d->active);
    CHECK(zxid > r->zxid_delivered);
    arena_reset(r->delivery.arena);
    d->active = true;
    d->reads_done = false;
    d->applied = false;
    d->fired = false;
    d->more = false;
    d->event_at = 0;
    d->audit_at = 0;
    d->zxid = zxid;
    d->payload = payload;
    if (txn_decode(blob_bytes(payload), r->delivery.arena, &d->txn) != 0) {
        replica_fatal(r,
                      "reason=\"a log record is no transaction\" "
                      "zxid=0x%llx",
                      (unsigned long long)zxid);
    }
}

/* Runs any reads that the client sent before this write, because they must not
 * see its effect. Returns false if some are still pending. */
static bool reads_done(struct replica *r, const struct txn *txn)
{
    const struct wait *entry = NULL;
    struct conn *conn = NULL;

    if (txn->origin_id == r->self_id) {
        entry = wait_find(r, txn->origin_request);
    }
    if (entry != NULL && entry->kind == WAIT_WRITE) {
        conn = conn_find(r, entry->conn_id);
    }
    return conn == NULL || answers_run_reads(r, conn);
}

static void create_session(struct replica *r, const struct txn *txn)
{
    struct session *session = session_add(
        r->sessions, txn->session_id, txn->create_session.timeout_ms,
        txn->create_session.password,
        session_begin_zxid(txn->origin_id, r->delivery.zxid));

    local_delivered(r, txn, session);
    if (r->role.leading) {
        session_touch(r->sessions, session, r->now_ms);
        session_set_owner(session, txn->origin_id, txn->origin_request);
    }
}

/* Sends one watch event to its recipients, which all share one packet. Clients
 * that are denied READ permission by the znode's ACL or a subtree ACL get no
 * event (CVE-2024-23944). Returns false if the budget is exhausted first. */
static bool notify_conns(struct replica *r, const struct tree_event *event)
{
    struct delivery *d = &r->delivery;
    size_t size;
    uint8_t *packet;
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
        if (!fence_admits_read(r, conn, event->path)) {
            missed_events_withhold(r, conn, event->type, event->path,
                                   d->conn_at <=
                                       watch_fired_one_shots(r->watches));
        } else {
            /* Raise the connection's zxid now, because a ping reply may be sent
             * before the transaction's remaining events. */
            if (d->zxid > conn->zxid_sent) {
                conn->zxid_sent = d->zxid;
            }
            packet_send(r, conn, slice_make(packet, size));
        }
    }
    return true;
}

/* Sends the transaction's watch events. Returns false if the budget is
 * exhausted before the last one. */
static bool notify_events(struct replica *r)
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
            budget_charge(&r->budget, COST_EVENT);
            budget_charge_path(&r->budget, event->path.len);
            if (d->more) { /* Charge extra for a full batch of watches. */
                budget_charge(&r->budget, r->config.slice_units / 4);
            }
        }
        if (!notify_conns(r, event)) {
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
static bool audit_events(struct replica *r)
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
            audit_ephemeral(r, d->txn.session_id, event->path);
            budget_charge(&r->budget, COST_EVENT);
        }
    }
    return true;
}

/* Returns true if a transaction for request_op answers a request with the
 * opcode `asked`. The final transaction of a membership change answers both
 * reconfig and members requests. */
static bool is_answer(enum zk_op asked, enum zk_op request_op)
{
    return asked == request_op ||
           (asked == ZK_OP_MEMBERS && request_op == ZK_OP_RECONFIG);
}

/* Removes the pending request that this transaction answers and copies it to
 * *wait. Returns false if no local client is waiting. Request IDs from an
 * earlier process never match. */
static bool take_wait(struct replica *r, const struct txn *txn,
                      struct wait *wait)
{
    const struct wait *entry;

    if (txn->origin_id != r->self_id) {
        return false;
    }
    entry = wait_find(r, txn->origin_request);
    if (entry == NULL || !is_answer(entry->op, txn->request_op) ||
        (entry->kind != WAIT_WRITE && entry->kind != WAIT_NEW_SESSION &&
         entry->kind != WAIT_UPGRADE && entry->kind != WAIT_END)) {
        return false;
    }
    return wait_take(r, txn->origin_request, wait);
}

static void fill_reply(struct replica *r, const struct apply_result *result,
                       struct client_reply *reply)
{
    struct client_reply *parts;

    switch ((int)result->op) {
        case ZK_OP_CREATE:
            reply->path.path = result->path;
            break;
        case ZK_OP_CREATE2:
        case ZK_OP_CREATE_CONTAINER:
        case ZK_OP_CREATE_TTL:
            reply->path_stat.path = result->path;
            reply->path_stat.stat = result->stat;
            break;
        case ZK_OP_SET_DATA:
        case ZK_OP_SET_ACL:
            reply->stat = result->stat;
            break;
        case ZK_OP_MULTI:
            parts = ARENA_NEW(r->delivery.arena, struct client_reply,
                              result->multi_count + 1);
            for (size_t i = 0; i < result->multi_count; i++) {
                parts[i].op = result->multi[i].op;
                parts[i].code = ZK_OK;
                fill_reply(r, &result->multi[i], &parts[i]);
            }
            reply->multi.parts = parts;
            reply->multi.count = result->multi_count;
            break;
        default: /* Replies to delete and check have no body. */
            break;
    }
}

/* Moves the audit record of a local client's multi from the pending request to
 * the delivery, because writing a line for every operation takes too long for
 * one step. */
static void begin_multi_audit(struct replica *r)
{
    struct delivery *d = &r->delivery;
    const struct wait *entry = NULL;

    if (d->txn.origin_id == r->self_id && d->result.op == ZK_OP_MULTI) {
        entry = wait_find(r, d->txn.origin_request);
    }
    if (entry == NULL || entry->audit == NULL ||
        !is_answer(entry->op, d->txn.request_op) ||
        !audit_decode(entry->audit, d->arena, &d->audit.request) ||
        d->audit.request.op != ZK_OP_MULTI) {
        return;
    }
    fill_reply(r, &d->result, &d->audit.reply);
    d->audit.written = 0;
    d->audit.kept = wait_release_audit(r, d->txn.origin_request);
}

static void answer(struct replica *r, const struct txn *txn,
                   const struct apply_result *result)
{
    struct wait wait;
    struct client_reply reply;

    if (!take_wait(r, txn, &wait) || wait.kind == WAIT_UPGRADE) {
        return;
    }
    if (wait.kind == WAIT_NEW_SESSION || wait.kind == WAIT_END) {
        handshake_answer(r, &wait, wait.kind == WAIT_END ? 0 : txn->session_id);
        return;
    }
    reply.xid = wait.xid;
    reply.op = wait.op;
    reply.zxid = r->zxid_delivered;
    reply.code = ZK_OK;
    if (txn->request_op == ZK_OP_RECONFIG) {
        reply.data.data = txn->set_data.data;
        reply.data.stat = result->stat;
    } else {
        fill_reply(r, result, &reply);
    }
    answer_waiting(r, txn->origin_request, &wait, &reply);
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
        answer(r, txn, &r->delivery.result);
        return;
    }
    conn->session = NULL;
    if (conn->close_taken && txn->origin_id == r->self_id &&
        txn->origin_request != 0) {
        conn->state = CONN_CLOSING;
        answer(r, txn, &r->delivery.result);
    } else {
        conn_close(r, conn, "session expired");
    }
}

static void finish(struct replica *r)
{
    struct delivery *d = &r->delivery;

    r->zxid_delivered = d->zxid;
    if (d->txn.op == ZK_OP_SET_ACL ||
        r->fence_changes != r->fences.table->changes) {
        r->zxid_permissions = d->zxid;
        r->fence_changes = r->fences.table->changes;
    }
    feed_deliver(r, d->zxid, d->payload);
    if (members_in(blob_bytes(d->payload))) {
        members_record_set(r, d->zxid, blob_ref(d->payload));
        members_report(r);
    }
    slow_delivered(r, d->zxid, &d->txn);
    count_commit(r, &d->txn);
    if (r->role.leading) {
        prep_committed(r->prep, d->zxid);
    }
    r->checkpoint.txns++;
    r->checkpoint.txn_bytes += blob_bytes(d->payload).len;
    if (r->checkpoint.dirty_since_ms == 0) {
        r->checkpoint.dirty_since_ms = r->now_ms;
    }
    if (zxid_counter(d->zxid) % DIGEST_INTERVAL == 0) {
        digest_note(r);
        digest_send(r);
    }
    /* The transaction is fully applied, so requests may be processed again. */
    d->active = false;
    r->conns.inboxes_wake |= inboxes_hold(r);
    owner_delivered(r, &d->txn);
    if (d->txn.op == ZK_OP_CLOSE_SESSION) {
        close_session(r, &d->txn);
    } else {
        answer(r, &d->txn, &d->result);
    }
    if (members_in(blob_bytes(d->payload))) {
        members_changed(r);
    }
    end(r);
}

bool deliver_slice(struct replica *r)
{
    struct delivery *d = &r->delivery;

    if (!d->reads_done && !reads_done(r, &d->txn)) {
        return false;
    }
    d->reads_done = true;
    if (!d->applied) {
        if (d->txn.op == ZK_OP_CREATE_SESSION) {
            d->result = (struct apply_result){.op = ZK_OP_CREATE_SESSION};
            create_session(r, &d->txn);
        } else if (d->txn.op == ZK_OP_MOVE_SESSION) {
            d->result = (struct apply_result){.op = ZK_OP_MOVE_SESSION};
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
    if (!audit_events(r) || !audit_multi_slice(r, &d->audit)) {
        return false;
    }
    if (!notify_events(r)) {
        return false;
    }
    finish(r);
    return true;
}
