/* Starts and ends the server's role as leader or learner, and handles the
 * effect on connected clients. While there is no leader, their requests wait.
 * Requests that are in flight when a role ends are retained for the next role
 * (write/resend.h). */
#include "base/bytes.h"
#include "replica/replica_internal.h"

/* The number of ticks between checks of the waiting connections. */
#define CHECK_INTERVAL_TICKS 5
#define HANDSHAKE_HELD_MS 1000
/* The number of leader timeouts for which clients wait for a new leader. */
#define LEADERLESS_TIMEOUTS 4
/* The number of heartbeat intervals for which a healthy leader may be silent.
 */
#define SILENT_HEARTBEATS 3
#define REMOVED "this server is not a member of the ensemble"

/* Returns true if zab has a new role that this server can start. The scheduler
 * additionally waits until all queued transactions are applied, because
 * preparing requests needs the current tree. */
bool role_can_begin(const struct replica *r)
{
    if (r->role.leader_id != 0 || r->load.active) {
        return false;
    }
    switch (zab_role(r->zab)) {
        case ZAB_LEADING:
            return zab_can_propose(r->zab);
        case ZAB_FOLLOWING:
        case ZAB_OBSERVING:
            return zab_peer_synced(r->zab, zab_leader_id(r->zab));
        case ZAB_LOOKING:
            break;
    }
    return false;
}

void role_set_serving(struct replica *r, bool serving)
{
    if (r->service.serving == serving) {
        return;
    }
    read_only_end(r);
    r->service = (struct service){
        .serving = serving,
        .leaderless_since_ms = serving ? 0 : r->now_ms,
        .leader_contact_ms = serving ? r->now_ms : r->service.leader_contact_ms,
        .paused_ms = r->service.paused_ms,
    };
    effect_push(r, REPLICA_SERVING)->serving = serving;
    wake(r, WAIT_SERVING);
}

void role_close_refused_conns(struct replica *r)
{
    CONNS_EACH (r, conn, after) {
        const char *why = conn_refusal(r, conn);

        if (conn->state != CONN_NEW && why != NULL) {
            conn_close(r, conn, why);
        }
    }
}

static void start_leading(struct replica *r)
{
    r->role.leading = true;
    r->role.leading_since_ms = r->now_ms;
    r->role.leader_id = r->self_id;
    /* A JOINT record that ended standalone mode may have been discarded. */
    members_update_standalone(r);
    if (leader_rejects_clients(r)) {
        role_close_refused_conns(r);
    }
    owner_reset_for_new_leader(r);
    space_update_limit(r);
    /* Give every session its full timeout, because a new leader does not know
     * which clients are alive. */
    session_touch_all(r->sessions, r->now_ms);
    replica_log(r, REPLICA_INFO, "leading", "epoch=%u zxid=0x%llx sessions=%zu",
                zab_epoch(r->zab), (unsigned long long)r->zxid_delivered,
                session_count(r->sessions));
    members_publish_config(r);
    root_acl_begin(r);
    members_tick(r);
}

static void append_reclaim_entry(struct buf *claims, const struct conn *conn)
{
    uint8_t *entry = buf_extend(claims, PEER_RECLAIM_SIZE);

    bytes_store64(entry, conn->session_id);
    bytes_store64(entry + 8, conn->attachment);
    bytes_store32(entry + 16, (uint32_t)session_timeout_ms(conn->session));
}

static void send_reclaim_message(struct replica *r, struct buf *claims)
{
    struct peer_msg *msg = peer_send(r, r->role.leader_id, PEER_RECLAIM);

    peer_attach_payload(r, msg, blob_copy(buf_bytes(claims)));
    buf_clear(claims);
}

/* Reports this server's open connections to the new leader in RECLAIM messages,
 * before any of their requests are forwarded. */
static void reclaim_open_sessions(struct replica *r)
{
    struct buf claims = {0};

    CONNS_EACH (r, conn, after) {
        if (conn->state != CONN_OPEN || conn_is_local(conn)) {
            continue;
        }
        append_reclaim_entry(&claims, conn);
        if (claims.len == (size_t)PEER_RECLAIM_MAX * PEER_RECLAIM_SIZE) {
            send_reclaim_message(r, &claims);
        }
    }
    if (claims.len > 0) {
        send_reclaim_message(r, &claims);
    }
    buf_deinit(&claims);
}

static void start_following(struct replica *r)
{
    bool observing = zab_role(r->zab) == ZAB_OBSERVING;

    r->role.leader_id = zab_leader_id(r->zab);
    replica_log(r, REPLICA_INFO, observing ? "observing" : "following",
                "leader=%llu epoch=%u zxid=0x%llx sessions=%zu",
                (unsigned long long)server_number(r->role.leader_id),
                zab_epoch(r->zab), (unsigned long long)r->zxid_delivered,
                session_count(r->sessions));
    reclaim_open_sessions(r);
}

void role_begin(struct replica *r)
{
    status_reset(r);
    if (r->import_grace_until_ms == 0) {
        r->import_grace_until_ms = r->now_ms + r->config.import_grace_ms;
    }
    if (zab_role(r->zab) == ZAB_LEADING) {
        start_leading(r);
    } else {
        start_following(r);
    }
    role_set_serving(r, true);
    local_sessions_start_serving(r);
}

/* Discards the leader's state. The next leader may or may not commit the
 * outstanding proposals. */
static void stop_leading(struct replica *r)
{
    struct session *session = NULL;

    prep_discard_all_pending(r->prep);
    session_clear_deadlines(r->sessions);
    while ((session = session_next(r->sessions, session)) != NULL) {
        session_set_closing(session, false);
    }
    ring_clear(&r->proposals.barriers);
    r->status.disks_low = 0;
    containers_clear_candidates(r);
}

/* Ends the current role and stops serving, even if a new leader has already
 * been elected. */
void role_end(struct replica *r)
{
    bool led = r->role.leading;

    if (r->role.leader_id == 0) {
        return;
    }
    r->role = (struct role){0};
    if (led) {
        stop_leading(r);
    }
    observer_master_stop(r, "the observer master has lost its leader");
    local_sessions_stop_serving(r);
    resend_retain_requests(r);
    linear_abandon_round(r);
    confirm_abandon_batch(r);
    status_reset(r);
    replica_log(r, r->members.removed ? REPLICA_WARN : REPLICA_INFO,
                "not_serving", "zxid=0x%llx connections=%zu%s",
                (unsigned long long)r->zxid_delivered,
                map_count(&r->conns.by_id),
                r->members.removed ? " reason=\"" REMOVED "\"" : "");
    role_set_serving(r, false);
}

/* Closes connections whose handshake has waited too long for a leader, so that
 * their clients try another server. */
static void close_stalled_handshakes(struct replica *r)
{
    LIST_EACH (&r->conns.inboxes, at, after) {
        struct conn *conn = LIST_ENTRY(at, struct conn, in_inboxes);
        const struct held_frame *held =
            LIST_ENTRY(conn->inbox.next, struct held_frame, link);

        if (conn->state == CONN_NEW &&
            (r->members.removed ||
             r->now_ms - held->frame.received_ms > HANDSHAKE_HELD_MS)) {
            conn_close(r, conn,
                       r->members.removed
                           ? REMOVED
                           : "cannot create a session without a leader");
        }
    }
}

/* Returns how long a connection stays open without contact with a leader. Most
 * clients take every reply as proof that their session is alive, but only the
 * leader extends a session. The connection must therefore close early enough
 * for the client to notice, and to find another server, before the session
 * expires. The limit therefore uses the configured leader timeout, and not the
 * timeout that elections currently use.
 *
 * A paused server cannot hear from a leader, so the leader timeouts exclude the
 * server's pauses. The third of the session timeout includes them, because a
 * leader may have been running in the meantime. */
static int64_t leaderless_limit_ms(const struct replica *r, int32_t timeout_ms)
{
    const struct zab_config *zab = &r->config.zab;
    int64_t most = (int64_t)zab->ticks_leader_timeout * LEADERLESS_TIMEOUTS;
    int64_t least = (int64_t)zab->ticks_heartbeat * SILENT_HEARTBEATS;
    int64_t ticks = timeout_ms / 3 / TICK_MS - CHECK_INTERVAL_TICKS;

    most += r->service.paused_ms / TICK_MS;
    ticks = ticks > most ? most : ticks;
    return (ticks < least ? least : ticks) * TICK_MS;
}

static void close_leaderless_conns(struct replica *r)
{
    int64_t silent_ms = r->now_ms - r->service.leader_contact_ms;
    bool removed = r->members.removed && !r->service.serving;

    if (!removed &&
        silent_ms <= leaderless_limit_ms(r, r->config.session_timeout_ms_min)) {
        return;
    }
    CONNS_EACH (r, conn, after) {
        int32_t timeout_ms = conn->state == CONN_OPEN
                                 ? session_timeout_ms(conn->session)
                                 : r->config.session_timeout_ms_max;

        if ((conn->state == CONN_OPEN || conn->state == CONN_HANDSHAKE) &&
            (removed || silent_ms > leaderless_limit_ms(r, timeout_ms))) {
            conn_close(r, conn, removed ? REMOVED : "no contact with a leader");
        }
    }
}

void role_on_leader_message(struct replica *r)
{
    if (r->service.serving && r->route.ends_queued == 0) {
        r->service.leader_contact_ms = r->now_ms;
    }
}

/* Returns true if this leader has heard from a quorum within the configured
 * leader timeout. A leader that is cut off may keep its role for longer than
 * that, but must not keep its clients. */
static bool hears_from_quorum(const struct replica *r)
{
    uint64_t heard = 0;

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        struct zab_learner_status learner;

        if (zab_member_id(r->zab, i) == r->self_id ||
            (zab_get_learner_status(r->zab, i, &learner) && learner.up &&
             learner.ticks_silent <= r->config.zab.ticks_leader_timeout)) {
            heard |= UINT64_C(1) << i;
        }
    }
    return zab_is_quorum(r->zab, heard);
}

/* Returns true if the waiting connections must be checked now. After a pause,
 * which may have affected the leader too, the check waits for a heartbeat. The
 * server reads nothing from its clients during that time, so they only see a
 * slightly longer pause. Further pauses do not postpone the check again. */
static bool check_is_due(struct replica *r, uint32_t ticks_late)
{
    struct service *service = &r->service;

    if (service->serving && service->check_after_ms == 0 &&
        ticks_late > r->config.zab.ticks_leader_timeout / 2) {
        service->check_after_ms = r->now_ms + AFTER_PAUSE_MS;
    }
    if (++service->ticks < CHECK_INTERVAL_TICKS ||
        r->now_ms < service->check_after_ms) {
        return false;
    }
    service->ticks = 0;
    service->check_after_ms = 0;
    return true;
}

/* Adds missed ticks to paused_ms, and discards the pauses that preceded the
 * last contact with a leader. Short pauses matter too, because a CPU limit
 * pauses a busy server many times per second. */
static void count_pause(struct replica *r, uint32_t ticks_late)
{
    int64_t silent_ms = r->now_ms - r->service.leader_contact_ms;
    int64_t paused_ms = r->service.paused_ms + (int64_t)ticks_late * TICK_MS;

    r->service.paused_ms = paused_ms < silent_ms ? paused_ms : silent_ms;
}

void role_tick(struct replica *r, uint32_t ticks_late)
{
    if (r->role.leading && hears_from_quorum(r)) {
        r->service.leader_contact_ms = r->now_ms;
    }
    count_pause(r, ticks_late);
    if (!check_is_due(r, ticks_late)) {
        return;
    }
    /* The server can still be serving, because its leader timeout may be long
     * compared with a session timeout. */
    close_leaderless_conns(r);
    if (r->service.serving) {
        return;
    }
    read_only_tick(r);
    close_stalled_handshakes(r);
    if (r->resend.phase == RESEND_BARRIER_DUE) {
        resend_discard_orphans(r);
    }
}
