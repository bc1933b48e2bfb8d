/* Implements a learner's connection to its leader. The learner promises the
 * leader's epoch, makes that epoch current once it has the leader's history,
 * and serves clients once it has delivered all committed transactions. The
 * history itself is received by sync_learner.c and follower.c.
 *
 * ACK_EPOCH and ACK_NEW_LEADER are sent only after the state that they promise
 * is durable. */
#include "base/check.h"
#include "zab/zab_internal.h"

static void reset_leader_link(struct zab *zab, struct zab_effects *effects)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        zab->peers[i].up[PEER_LINK_LEADER] = false;
    }
    zab->link = (struct zab_link){0};
    sync_learner_abort_snapshot(zab, effects);
}

static uint64_t leader_peer_mask(const struct zab *zab)
{
    return zab_bit(zab_member_index(zab, zab->leader_id));
}

void learner_begin(struct zab *zab, uint64_t leader_id,
                   struct zab_effects *effects)
{
    struct zab_effect *effect;

    CHECK(leader_id != zab->config.self_id);
    zab_set_phase(zab, ZAB_PHASE_CONNECTING);
    reset_leader_link(zab, effects);
    zab->leader_id = leader_id;
    zab->link.via_observer_master = zab_uses_observer_master(zab);
    zab->link.received_tick = zab->ticks;
    zab->link.progressed = zab->ticks;
    /* Add jitter so that the learners do not all abandon their leader in the
     * same tick. */
    zab->link.jitter = (uint32_t)prng_below(&zab->prng, 3);
    effect = zab_emit(effects, ZAB_CONNECT);
    effect->link = PEER_LINK_LEADER;
    effect->peers = leader_peer_mask(zab);
    election_send_vote(zab, effects);
}

void learner_end(struct zab *zab, const char *why, struct zab_effects *effects)
{
    struct zab_effect *effect = zab_emit(effects, ZAB_CONNECT);

    effect->link = PEER_LINK_LEADER;
    effect->why = why;
    reset_leader_link(zab, effects);
}

static uint32_t current_epoch(const struct zab *zab)
{
    return zab_is_recovering(zab) ? 0 : zab->epochs.current;
}

static void send_follower_info(struct zab *zab, struct zab_effects *effects)
{
    struct peer_msg *msg =
        zab_send(zab, PEER_LINK_LEADER, leader_peer_mask(zab),
                 PEER_FOLLOWER_INFO, effects);

    /* Report the accepted epoch even if it is not durable yet, so that the
     * leader chooses a higher one. */
    msg->epoch = zab->requested.accepted;
    msg->zxid = zab->logged;
    msg->follower_info.voting = zab_may_vote(zab);
    msg->follower_info.epoch_current = current_epoch(zab);
    msg->follower_info.data = zab->peers[zab->self].data;
    msg->follower_info.restarted = zab->restart.restarted;
    /* Ignore undelivered records, because the leader may truncate them and must
     * then know that we still need a record. */
    msg->follower_info.joining =
        zab->config.joins && zab->records.items[0].zxid == 0;
    if (zab->config.members_change) {
        msg->follower_info.members = members_record_zxid(zab);
        msg->follower_info.configured_voters = zab->records.configured_voters;
    }
}

void learner_on_link(struct zab *zab, bool up, struct zab_effects *effects)
{
    if (!up) {
        zab_return_to_election(zab, "lost the connection to the leader",
                               effects);
        return;
    }
    zab->link.received_tick = zab->ticks;
    zab->link.progressed = zab->ticks;
    zab_set_phase(zab, ZAB_PHASE_PROMISING);
    send_follower_info(zab, effects);
}

void learner_store_current_epoch(struct zab *zab, struct zab_effects *effects)
{
    uint32_t accepted = zab->requested.accepted;

    if (accepted < zab->link.epoch) {
        accepted = zab->link.epoch;
    }
    /* The epoch need not change, because ZooKeeper may have used it too. */
    zab->import_stamp = 0;
    zab_store_epochs(zab, accepted, zab->link.epoch, effects);
    zab->link.ack_leader_due = true;
}

static const char *on_new_leader(struct zab *zab, const struct peer_msg *msg,
                                 struct zab_effects *effects)
{
    bool ending = zab->snap.state == SNAP_ENDING;

    if ((zab->phase != ZAB_PHASE_SYNCING &&
         zab->phase != ZAB_PHASE_FOLLOWING) ||
        zab->snap.state == SNAP_RECEIVING || zab->snap.new_leader ||
        zab->link.ack_leader_due || zab->link.new_leader_acked) {
        return "unexpected NEW_LEADER";
    }
    if (msg->zxid != (ending ? zab->snap.held.last : zab->logged)) {
        return "the zxid in NEW_LEADER does not match the last local zxid";
    }
    zab->snap.new_leader = ending;
    if (!ending) {
        learner_store_current_epoch(zab, effects);
    }
    return NULL;
}

static const char *on_up_to_date(struct zab *zab, const struct peer_msg *msg,
                                 struct zab_effects *effects)
{
    if (!zab->link.new_leader_acked ||
        zxid_epoch(msg->zxid) > zab->link.epoch) {
        return "unexpected UP_TO_DATE";
    }
    if (zab->phase == ZAB_PHASE_SYNCING) {
        zab_set_phase(zab, ZAB_PHASE_FOLLOWING);
        zab->link.up_to_date = true;
        /* Do not serve clients before the zxid in UP_TO_DATE is delivered.
         * serve_from may already be higher because of an earlier COMMIT. */
        if (zab->link.serve_from < msg->zxid) {
            zab->link.serve_from = msg->zxid;
        }
        return follower_on_commit(zab, zab->link.serve_from, effects);
    }
    return follower_on_commit(zab, msg->zxid, effects);
}

/* Dispatches a synchronization or broadcast message. Returns NULL on success,
 * or a description of the protocol violation. */
static const char *on_replication_message(struct zab *zab,
                                          const struct peer_msg *msg,
                                          struct zab_effects *effects)
{
    zab->link.progressed = zab->ticks;
    zab->link.excluded = false; /* We may have been added since NEW_EPOCH. */
    switch (msg->type) {
        case PEER_SYNC_DIFF:
        case PEER_SYNC_TRUNC:
        case PEER_SYNC_SNAP:
        case PEER_SNAP_CHUNK:
            return sync_learner_on_message(zab, msg, effects);
        case PEER_PROPOSE:
        case PEER_INFORM:
            return follower_on_propose(zab, msg, effects);
        case PEER_COMMIT:
            return follower_on_commit(zab, msg->zxid, effects);
        case PEER_NEW_LEADER:
            return on_new_leader(zab, msg, effects);
        case PEER_UP_TO_DATE:
            return on_up_to_date(zab, msg, effects);
        default:
            return "unexpected message type from the leader";
    }
}

/* Returns true if this is our first promise of the epoch. A repeated promise
 * must not count, because it might go to a different leader, and two leaders
 * would then count our vote. */
static bool is_first_promise(const struct zab *zab, uint32_t epoch)
{
    return epoch > zab->requested.accepted;
}

void learner_ack_epoch(struct zab *zab, struct zab_effects *effects)
{
    struct peer_msg *msg;
    size_t skip = 0;

    if (!zab->link.ack_epoch_due || zab->snap.state == SNAP_ENDING ||
        (zab->link.ack_counted && zab->epochs.accepted < zab->link.epoch)) {
        return;
    }
    zab->link.ack_epoch_due = false;
    if (zab->log.epoch_ends_count > PEER_EPOCH_ENDS_MAX) {
        skip = zab->log.epoch_ends_count - PEER_EPOCH_ENDS_MAX;
    }
    msg = zab_send(zab, PEER_LINK_LEADER, leader_peer_mask(zab), PEER_ACK_EPOCH,
                   effects);
    msg->epoch = zab->link.epoch;
    msg->zxid = zab->logged;
    msg->ack_epoch.counted = zab->link.ack_counted;
    /* A recovering server's history cannot be trusted, so it needs a snapshot
     * unless the history is empty and a DIFF is acceptable. So does a server
     * whose committed transactions the leader lacks. A fresh import takes a
     * snapshot because ZooKeeper's servers can differ at the same zxid. */
    msg->ack_epoch.whole =
        (!zab_is_recovering(zab) ||
         (zab->logged == 0 && !zab->config.wants_snapshot)) &&
        !zab_leader_lacks_txns(zab) && !zab_is_fresh_import(zab);
    zab->link.snapshot_requested = !msg->ack_epoch.whole;
    msg->ack_epoch.epoch_current = current_epoch(zab);
    msg->ack_epoch.checkpoint = zab->log.checkpoint;
    /* The array may be NULL if the history is empty. */
    if (zab->log.epoch_ends_count > 0) {
        msg->ack_epoch.epoch_ends = zab->log.epoch_ends + skip;
        msg->ack_epoch.epoch_ends_count =
            (uint32_t)(zab->log.epoch_ends_count - skip);
    }
}

/* Answers NEW_EPOCH. First persists the epoch if the promise counts towards the
 * quorum. `store` forces a write in order to persist a new cluster ID. */
static void promise_epoch(struct zab *zab, bool store,
                          struct zab_effects *effects)
{
    uint32_t accepted = zab->requested.accepted;

    if (zab->link.ack_counted && zab->link.epoch > accepted) {
        accepted = zab->link.epoch;
        store = true;
    }
    if (store) {
        zab_store_epochs(zab, accepted, zab->requested.current, effects);
    }
    learner_ack_epoch(zab, effects);
}

/* Adopts the cluster ID from a NEW_EPOCH message. Returns true if the ID
 * changed. */
static bool adopt_cluster_id(struct zab *zab, const struct peer_msg *msg)
{
    size_t size = sizeof(zab->cluster_id);

    if (memcmp(zab->cluster_id, msg->new_epoch.cluster_id, size) == 0) {
        return false;
    }
    memcpy(zab->cluster_id, msg->new_epoch.cluster_id, size);
    return true;
}

static const char *on_new_epoch(struct zab *zab, const struct peer_msg *msg,
                                struct zab_effects *effects)
{
    /* The leader's membership record may make us a voter even if our own last
     * record does not (rule WhoIsAsked in docs/internals/zab.md). */
    bool asked = msg->new_epoch.members != 0 && !zab_is_recovering(zab) &&
                 zab->snap.state == SNAP_NONE;
    bool voting = zab_may_vote(zab) || asked, new_id;
    /* The leader's epoch must not be below the epoch that we have promised,
     * even if this server has lost its data. */
    uint32_t floor = zab->requested.accepted;

    /* NEW_EPOCH cannot arrive during synchronization, because a leader
     * disconnects synchronizing learners before it changes the epoch. */
    if (zab->phase == ZAB_PHASE_SYNCING || msg->epoch <= zab->link.epoch) {
        return "unexpected NEW_EPOCH";
    }
    if (msg->epoch < floor) {
        return "the leader's epoch is older than the epoch that this server "
               "has accepted";
    }
    /* Accept a different cluster ID if we have no data. The ensemble's first
     * leader may have stored its cluster ID on some servers and then failed
     * before it was established. The ID of a fresh import is provisional, and
     * the link's handshake has compared the data instead. */
    if (!zab_is_recovering(zab) && zab->logged != 0 &&
        !zab_is_fresh_import(zab) &&
        memcmp(msg->new_epoch.cluster_id, zab->cluster_id,
               sizeof(zab->cluster_id)) != 0) {
        return "the leader belongs to a different ensemble";
    }
    zab->link.progressed = zab->ticks;
    new_id = adopt_cluster_id(zab, msg);
    zab->link.epoch = msg->epoch;
    zab->link.excluded = msg->new_epoch.excluded;
    zab->link.ack_leader_due = false;
    zab->link.new_leader_acked = false;
    zab->link.ack_counted = voting && is_first_promise(zab, msg->epoch);
    if (zab->link.ack_counted && !zab->peers[zab->self].voter) {
        ZAB_MARK(zab, MEMBERS_ASKED);
    }
    zab->link.ack_epoch_due = true;
    promise_epoch(zab, new_id, effects);
    return NULL;
}

static void on_ping(struct zab *zab, const struct peer_msg *msg,
                    struct zab_effects *effects)
{
    struct peer_msg *pong = zab_send(zab, PEER_LINK_LEADER,
                                     leader_peer_mask(zab), PEER_PONG, effects);

    pong->epoch = msg->epoch;
    pong->ping.number = msg->ping.number;
}

void learner_follow_successor(struct zab *zab, uint64_t successor,
                              struct zab_effects *effects)
{
    zab->election.successor = successor;
    zab->election.successor_until = zab->ticks + RESIGN_TICKS;
    learner_begin(zab, successor, effects);
}

/* Returns true if the server is a voter other than this one. */
static bool can_follow(const struct zab *zab, uint64_t id)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].id == id) {
            return zab->peers[i].voter && i != zab->self;
        }
    }
    return false;
}

static void on_resign(struct zab *zab, uint64_t successor,
                      struct zab_effects *effects)
{
    static const char why[] = "the leader resigned";
    bool ours = successor == zab->config.self_id && zab_may_vote(zab) &&
                zab->peers[zab->self].electable;

    /* Fall back to an election if the successor is unusable or a snapshot is
     * still being installed. The election waits for the installation. */
    if (!zab_ready_for_election(zab) ||
        (!ours && !can_follow(zab, successor))) {
        zab_return_to_election(zab, why, effects);
        return;
    }
    learner_end(zab, why, effects);
    zab->leader_id = 0;
    zab_set_role(zab, ZAB_LOOKING, why, effects);
    zab_set_phase(zab, ZAB_PHASE_ELECTION);
    if (ours) {
        ZAB_MARK(zab, SUCCESSOR);
        discovery_begin(zab, effects);
    } else {
        learner_follow_successor(zab, successor, effects);
    }
}

/* Dispatches a message from the leader. Returns NULL on success, or the reason
 * why the link must be closed. */
static const char *on_message(struct zab *zab, const struct peer_msg *msg,
                              struct zab_effects *effects)
{
    switch (msg->type) {
        case PEER_NEW_EPOCH:
            return on_new_epoch(zab, msg, effects);
        case PEER_PING:
            /* Reply even if the leader has not chosen an epoch yet. */
            on_ping(zab, msg, effects);
            return NULL;
        case PEER_RESIGN:
            on_resign(zab, msg->resign.successor, effects);
            return NULL;
        default:
            break;
    }
    if (zab->link.epoch == 0 || msg->epoch != zab->link.epoch) {
        return "received a message with the wrong epoch";
    }
    /* The leader cannot start synchronizing before it has our ACK_EPOCH. */
    if (zab->link.ack_epoch_due) {
        return "received a message before ACK_EPOCH was sent";
    }
    return on_replication_message(zab, msg, effects);
}

void learner_on_message(struct zab *zab, size_t peer,
                        const struct peer_msg *msg, struct zab_effects *effects)
{
    const char *violation;

    zab->link.received_tick = zab->ticks;
    zab->contact_tick = zab->ticks;
    /* Any message shows that the leader has accepted the connection. */
    zab->election.successor_until = 0;
    violation = on_message(zab, msg, effects);
    if (violation != NULL) {
        zab_drop_peer(zab, PEER_LINK_LEADER, peer, violation, effects);
        if (zab_is_learner(zab)) {
            zab_return_to_election(zab, violation, effects);
        }
    }
}

static void send_ack_new_leader(struct zab *zab, zxid_t zxid,
                                struct zab_effects *effects)
{
    struct peer_msg *msg =
        zab_send(zab, PEER_LINK_LEADER, leader_peer_mask(zab),
                 PEER_ACK_NEW_LEADER, effects);

    msg->epoch = zab->link.epoch;
    msg->zxid = zxid;
    zab->link.acked = zxid;
    zab->link.ack_leader_due = false;
    zab->link.new_leader_acked = true;
}

void learner_on_stored(struct zab *zab, const struct zab_log_op *op,
                       struct zab_effects *effects)
{
    if (op->type != STORE_EPOCHS) {
        return;
    }
    learner_ack_epoch(zab, effects);
    if (zab->link.ack_leader_due && op->epoch_current == zab->link.epoch) {
        /* Log operations complete in order, so everything received before
         * NEW_LEADER is durable too (ZOOKEEPER-4646). */
        send_ack_new_leader(zab, zab->stored, effects);
    }
}

void learner_on_tick(struct zab *zab, struct zab_effects *effects)
{
    if (timeouts_leader_is_silent(zab)) {
        ZAB_MARK(zab, LEADER_SILENT);
        zab_return_to_election(zab, "the leader is not responding", effects);
    } else if (health_disk_has_failed(zab)) {
        zab_return_to_election(zab, "the local disk is not responding",
                               effects);
    } else if (zab->link.via_observer_master &&
               !zab_uses_observer_master(zab)) {
        zab_return_to_election(zab,
                               "this server became a voter and must connect "
                               "directly to the leader",
                               effects);
    } else if (zab->phase != ZAB_PHASE_FOLLOWING && !zab->link.excluded &&
               zab->ticks - zab->link.progressed > timeouts_sync(zab)) {
        timeouts_grow(&zab->timeouts.sync_doublings);
        zab_return_to_election(zab, "timed out synchronizing with the leader",
                               effects);
    }
}

/* Handles a data tree that differs from the leader's even though the log is
 * correct. Marks the server as recovering, so that no quorum relies on data
 * that a snapshot is about to replace. */
void learner_on_diverged(struct zab *zab, struct zab_effects *effects)
{
    if (!zab_is_learner(zab) || zab_is_recovering(zab)) {
        return;
    }
    ZAB_MARK(zab, DIVERGED);
    zab_store_epochs(zab, zab->requested.accepted, 0, effects);
    zab_return_to_election(
        zab, "the local data tree has diverged from the leader's", effects);
}

void learner_ack_and_try_serving(struct zab *zab, struct zab_effects *effects)
{
    follower_send_ack(zab, effects);
    if (zab->phase == ZAB_PHASE_FOLLOWING && zab->link.up_to_date &&
        zab->role == ZAB_LOOKING && zab->tree == ZAB_TREE_LOADED &&
        zab->delivered >= zab->link.serve_from) {
        zab_set_role(zab, members_role(zab), "synchronized with the leader",
                     effects);
    }
}
