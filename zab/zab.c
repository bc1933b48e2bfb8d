/* Creates the state machine and dispatches its inputs to the protocol
 * phases. */
#include "zab/zab.h"

#include "base/check.h"
#include "base/mem.h"
#include "zab/zab_internal.h"

#define COUNTER_MAX (UINT32_MAX - (1U << 20) + 1)
#define HISTORY_BYTES_MAX (4U * 1024 * 1024)

static void restore_log_state(struct zab *zab,
                              const struct durable_state *durable)
{
    zxid_t checkpoint = durable->zxid_checkpoint;
    zxid_t first = durable->zxid_first;
    zxid_t committed = durable->zxid_committed;

    zab->log.checkpoint = checkpoint;
    zab->log.checkpoint_is_local = durable->checkpoint_is_local;
    if (first == 0 || durable->zxid_last < checkpoint) {
        /* The log has no records after the checkpoint. */
        zab->log.base = checkpoint;
        zab->logged = checkpoint;
        zab_record_epoch_end(zab, checkpoint);
    } else {
        /* The base is the zxid before the log's first record. If that record is
         * the first of an epoch, the preceding zxid is unknown, so the record
         * itself serves as the base. */
        zab->log.base = zxid_counter(first) > 1 ? first - 1 : first;
        if (first == zxid_make(zxid_epoch(first), 1) && checkpoint == 0) {
            /* The log starts with the very first transaction. */
            zab->log.base = 0;
        }
        zab->logged = durable->zxid_last;
        for (size_t i = 0; i < durable->epoch_ends_count; i++) {
            zab_record_epoch_end(zab, durable->epoch_ends[i]);
        }
        zab_record_epoch_end(zab, zab->logged);
    }
    zab->stored = zab->logged;
    if (committed < checkpoint) {
        committed = checkpoint;
    }
    /* The commit point in a batch header may refer to records that were lost in
     * a torn write. Those records were never acknowledged, so limit it to the
     * end of the log. */
    zab->committed = committed < zab->logged ? committed : zab->logged;
}

static bool has_other_configured_voter(const struct zab_config *config)
{
    for (size_t i = 0; i < config->members_count; i++) {
        if (config->members[i].id != config->self_id &&
            config->members[i].weight > 0) {
            return true;
        }
    }
    return false;
}

static void restore_durable_state(struct zab *zab,
                                  const struct zab_config *config,
                                  const struct durable_state *durable)
{
    bool voter = zab->peers[zab->self].voter;

    zab->epochs.accepted = durable->epoch_accepted;
    /* Use epoch 0 if the history is incomplete, so that the server cannot
     * vote. */
    zab->epochs.current = durable->recovering ? 0 : durable->epoch_current;
    if (zab->epochs.accepted < durable->epoch_current) {
        zab->epochs.accepted = durable->epoch_current;
    }
    zab->requested.accepted = zab->epochs.accepted;
    zab->requested.current = zab->epochs.current;
    zab->data_lost = durable->recovering;
    memcpy(zab->cluster_id, durable->cluster_id, sizeof(zab->cluster_id));
    zab->alone = durable->alone;
    zab->import_stamp = zab_is_recovering(zab) ? 0 : durable->import_stamp;
    restore_log_state(zab, durable);
    if (voter && zab->epochs.current != 0 &&
        zxid_epoch(zab->logged) > zab->epochs.accepted) {
        /* Refuse to start instead of quarantining the log, because it is
         * unknown which epochs this server has promised. */
        zab->refusal = "the files state.0 and state.1 in dataDir are older "
                       "than the transaction log (check whether they were "
                       "restored from a backup without the matching log); if "
                       "the other voters have a quorum, run 'corrald "
                       "--quarantine', and otherwise 'corrald --new-ensemble'";
    } else if (durable->recovering && voter && members_has_single_voter(zab) &&
               !has_other_configured_voter(config) && !config->joins &&
               (config->members_count == 1 || config->bootstrap)) {
        /* The membership record alone is not decisive. An interrupted
         * synchronization can end at an old record, from a time at which this
         * server was the only voter. If there are observers, the server waits
         * without voting, because one of them may lead a new ensemble. A
         * joining server waits for the other voters to connect. */
        zab->refusal = "the data is incomplete, and there is no other voter to "
                       "resynchronize from; restore the server.N lines of the "
                       "other voters, or run 'corrald --new-ensemble' to "
                       "continue from the quarantined data";
    }
}

struct zab *zab_create(const struct zab_config *config,
                       const struct durable_state *durable)
{
    struct zab *zab = MEM_NEW(struct zab);

    CHECK(config->self_id != 0);
    CHECK(config->proposals_inflight_max > 0);
    zab->config = *config;
    zab->config.members = NULL;
    if (config->counter_max == 0) {
        zab->config.counter_max = COUNTER_MAX;
    }
    if (config->history_bytes_max == 0) {
        zab->config.history_bytes_max = HISTORY_BYTES_MAX;
    }
    if (config->ticks_disk_max == 0) {
        zab->config.ticks_disk_max = config->ticks_init_max;
    }
    zab->ahead_memory_max = WINDOW_BYTES;
    prng_init(&zab->prng, config->seed);
    zab->arena = arena_create(4096);
    zab->refusal = members_init(zab, config, durable);
    restore_durable_state(zab, config, durable);
    health_report(zab);
    restart_wait_init(zab);
    proposal_cache_init(&zab->proposal_cache, zab->logged);
    proposal_cache_init(&zab->snap.held, 0);
    ring_init(&zab->disk.log_ops, sizeof(struct zab_log_op));
    ring_init(&zab->barriers, sizeof(struct zab_barrier));
    zab_check_invariants(zab);
    return zab;
}

void zab_destroy(struct zab *zab)
{
    if (zab == NULL) {
        return;
    }
    proposal_cache_deinit(&zab->proposal_cache);
    proposal_cache_deinit(&zab->snap.held);
    ring_deinit(&zab->disk.log_ops);
    ring_deinit(&zab->barriers);
    arena_destroy(zab->arena);
    mem_free(zab->log.epoch_ends);
    members_deinit(zab);
    mem_free(zab->peers);
    mem_free(zab);
}

static void on_tick(struct zab *zab, const struct zab_input *input,
                    struct zab_effects *effects)
{
    zab->ticks++;
    zab->applied = input->applied != 0 ? input->applied : zab->delivered;
    if (zab->tree != ZAB_TREE_LOADED) {
        zab->applied = zab->committed; /* Loading a tree is not lag. */
    }
    if (input->ahead_memory_max != 0) {
        zab->ahead_memory_max = input->ahead_memory_max;
    }
    if (zab_ahead_memory_is_full(zab)) {
        ZAB_MARK(zab, AHEAD_MEMORY_FULL);
    }
    lag_on_tick(zab);
    zab->health.waits_for_checkpoint = input->waits_for_checkpoint;
    health_on_tick(zab, input->checkpoint_blocked);
    if (health_probe_is_due(zab)) {
        zab_probe_disk(zab, true, effects);
    }
    advice_on_tick(zab);
    if (zab->phase == ZAB_PHASE_NEW) {
        if (zab->refusal != NULL) {
            zab_fatal(zab, zab->refusal, effects);
        } else {
            boot_begin(zab, effects);
        }
    } else if (zab->phase == ZAB_PHASE_ELECTION) {
        election_on_tick(zab, effects);
    } else if (zab_is_leader(zab)) {
        leader_on_tick(zab, effects);
    } else if (zab_is_learner(zab)) {
        learner_on_tick(zab, effects);
    }
}

static void on_link_down(struct zab *zab, enum peer_link link, size_t peer,
                         struct zab_effects *effects)
{
    bool was_up;

    CHECK(peer != zab->self);
    if (peer == SIZE_MAX) {
        return; /* The peer was a non-member whose slot has been freed. */
    }
    was_up = zab->peers[peer].up[link];
    zab->peers[peer].up[link] = false;
    switch (link) {
        case PEER_LINK_ELECTION:
            election_on_link(zab, peer, false, effects);
            break;
        case PEER_LINK_LEADER:
            /* PEER_DOWN also reports a failed connection attempt. */
            if (zab_is_learner(zab) && zab->peers[peer].id == zab->leader_id &&
                (was_up || zab->phase == ZAB_PHASE_CONNECTING)) {
                learner_on_link(zab, false, effects);
            }
            break;
        case PEER_LINK_LEARNER:
            if (was_up) {
                discovery_on_link(zab, peer, false, effects);
                leader_on_link_down(zab, effects);
            }
            break;
    }
}

static void on_peer_down(struct zab *zab, const struct zab_input *input,
                         struct zab_effects *effects)
{
    size_t peer = zab_member_index(zab, input->peer_id);

    if (peer != SIZE_MAX && input->link == PEER_LINK_ELECTION &&
        input->closed_by_peer) {
        restart_wait_on_closed(zab, peer);
    }
    on_link_down(zab, input->link, peer, effects);
}

/* Handles a new connection. If the link was already up, first discards all
 * state of the previous connection. */
static void on_link_up(struct zab *zab, enum peer_link link, size_t peer,
                       struct zab_effects *effects)
{
    bool was_up;

    CHECK(peer != zab->self);
    if (peer == SIZE_MAX) {
        return; /* The member table is full. */
    }
    was_up = zab->peers[peer].up[link];
    if (was_up) {
        on_link_down(zab, link, peer, effects);
    }
    switch (link) {
        case PEER_LINK_ELECTION:
            zab->peers[peer].up[link] = true;
            election_on_link(zab, peer, true, effects);
            break;
        case PEER_LINK_LEADER:
            /* Ignore a connection from an attempt that we have since
             * abandoned. */
            if (!was_up && zab->phase == ZAB_PHASE_CONNECTING &&
                zab->peers[peer].id == zab->leader_id) {
                zab->peers[peer].up[link] = true;
                learner_on_link(zab, true, effects);
            }
            break;
        case PEER_LINK_LEARNER:
            zab->peers[peer].up[link] = true;
            discovery_on_link(zab, peer, true, effects);
            break;
    }
}

/* Dispatches a message from a learner. Returns NULL on success, or the reason
 * why the link must be closed. */
static const char *on_learner_message(struct zab *zab, size_t peer,
                                      const struct peer_msg *msg,
                                      struct zab_effects *effects)
{
    if (msg->type == PEER_FOLLOWER_INFO) {
        if (zab_is_learner(zab)) {
            return "this server is not the leader";
        }
        discovery_on_follower_info(zab, peer, msg, effects);
        return NULL;
    }
    if (!zab_is_leader(zab)) {
        return "received a message for the leader, but this server is not the "
               "leader";
    }
    switch (msg->type) {
        case PEER_ACK_EPOCH:
            discovery_on_ack_epoch(zab, peer, msg, effects);
            return NULL;
        case PEER_SNAP_ACK:
            sync_on_snap_ack(zab, peer, msg, effects);
            return NULL;
        case PEER_ACK_NEW_LEADER:
            sync_on_ack_new_leader(zab, peer, msg, effects);
            return NULL;
        case PEER_ACK:
            leader_on_ack(zab, peer, msg, effects);
            return NULL;
        case PEER_PONG:
            leader_on_pong(zab, peer, msg, effects);
            return NULL;
        default:
            return "unexpected message type from a learner";
    }
}

static void on_message(struct zab *zab, const struct zab_input *input,
                       struct zab_effects *effects)
{
    size_t peer = zab_member_index(zab, input->peer_id);
    const struct peer_msg *msg = input->message;
    const char *why = NULL;

    CHECK(!peer_msg_is_for_replica(msg->type));
    if (peer == SIZE_MAX || !zab->peers[peer].up[input->link]) {
        return; /* Ignore messages from a closed link. */
    }
    switch (input->link) {
        case PEER_LINK_ELECTION:
            if (msg->type == PEER_VOTE) {
                election_on_vote(zab, peer, msg, effects);
            } else {
                why = "unexpected message type on the election connection: "
                      "expected VOTE";
            }
            break;
        case PEER_LINK_LEADER:
            learner_on_message(zab, peer, msg, effects);
            break;
        case PEER_LINK_LEARNER:
            zab->peers[peer].received_tick = zab->ticks;
            why = on_learner_message(zab, peer, msg, effects);
            break;
    }
    if (why != NULL) {
        zab_drop_peer(zab, input->link, peer, why, effects);
    }
}

static void on_log_op_durable(struct zab *zab, const struct zab_log_op *op,
                              struct zab_effects *effects)
{
    if (op->probe) {
        return;
    }
    if (op->type == STORE_APPEND && zab->stored < op->zxid) {
        zab->stored = op->zxid;
    }
    if (op->type == STORE_EPOCHS) {
        CHECK(op->epoch_accepted >= zab->epochs.accepted);
        zab->epochs.accepted = op->epoch_accepted;
        zab->epochs.current = op->epoch_current;
    }
    if (zab_is_learner(zab)) {
        learner_on_stored(zab, op, effects);
    } else if (zab_is_leader(zab) && op->type == STORE_EPOCHS) {
        discovery_on_epochs_stored(zab, op, effects);
    }
    /* Count the leader's own durable records as acknowledged, but only once the
     * leader has stored the new epoch as its current epoch. Storing the epoch
     * counts as acknowledging the entire earlier log. */
    if (zab_is_leader(zab) &&
        (zab->leader.epoch_acks & zab_bit(zab->self)) != 0 &&
        zab->leader.acked[zab->self] < zab->stored) {
        zab->leader.acked[zab->self] = zab->stored;
    }
}

static void on_log_ops_stored(struct zab *zab, uint64_t seq,
                              struct zab_effects *effects)
{
    const struct zab_log_op *first;

    CHECK(seq <= zab->disk.log_seq);
    while ((first = ring_first(&zab->disk.log_ops)) != NULL &&
           first->seq <= seq) {
        struct zab_log_op op = *first;

        if (!op.periodic) {
            health_on_sync(zab);
        }
        ring_pop(&zab->disk.log_ops);
        zab->disk.moved = zab->ticks;
        on_log_op_durable(zab, &op, effects);
        if (zab->phase == ZAB_PHASE_DAMAGED) {
            return;
        }
    }
    if (zab->peers[zab->self].health.disk_hangs) {
        health_report(zab);
    }
    if (zab_is_leader(zab)) {
        leader_advance(zab, effects);
        return;
    }
    zab_deliver_committed(zab, effects);
    if (zab_is_learner(zab)) {
        learner_ack_and_try_serving(zab, effects);
    }
}

/* Dispatches the result of a read submitted for this server or for a learner.
 * Ignores late results for a reader that has been closed. */
static void on_store_read_result(struct zab *zab,
                                 const struct store_result *read,
                                 struct zab_effects *effects)
{
    size_t peer = zab_member_index(zab, read->reader_id);

    if (peer == zab->self) {
        boot_on_read(zab, read, effects);
    } else if (peer != SIZE_MAX && zab->peers[peer].sync.read_seq != 0 &&
               zab->peers[peer].sync.read_seq == read->seq) {
        sync_on_read(zab, peer, read, effects);
    }
}

static void on_store_result(struct zab *zab, const struct store_result *result,
                            struct zab_effects *effects)
{
    switch (result->type) {
        case STORE_READ_LOG:
        case STORE_READ_SNAP:
            on_store_read_result(zab, result, effects);
            break;
        case STORE_SNAP_BEGIN:
        case STORE_SNAP_CHUNK:
        case STORE_SNAP_END:
            sync_learner_on_result(zab, result, effects);
            break;
        case STORE_EPOCHS:
        case STORE_APPEND:
        case STORE_TRUNCATE:
        case STORE_PURGE:
        case STORE_CHECKPOINT:
        case STORE_READ_CLOSE:
            break; /* No phase waits for the results of these operations. */
    }
}

static void on_protocol_error(struct zab *zab, const struct zab_input *input,
                              struct zab_effects *effects)
{
    size_t peer = zab_member_index(zab, input->peer_id);

    if (peer == SIZE_MAX || !zab->peers[peer].up[input->link]) {
        return;
    }
    zab_drop_peer(zab, input->link, peer, input->why, effects);
    if (input->link == PEER_LINK_LEADER && zab_is_learner(zab)) {
        zab_return_to_election(zab, input->why, effects);
    }
}

static void on_resign(struct zab *zab, struct zab_effects *effects)
{
    if (zab->resigning) {
        return;
    }
    zab->resigning = true;
    if (zab->role == ZAB_LEADING) {
        leader_advance(zab, effects);
    } else if (zab_is_leader(zab)) {
        zab_return_to_election(zab, "a leadership transfer was requested",
                               effects);
    } else if (zab->phase == ZAB_PHASE_ELECTION) {
        election_begin(zab, effects);
    }
}

static void dispatch_input(struct zab *zab, const struct zab_input *input,
                           struct zab_effects *effects)
{
    switch (input->type) {
        case ZAB_IN_TICK:
            restart_wait_on_late_tick(zab, input->ticks_late);
            zab->timeouts.round_trip = input->ticks_round_trip;
            on_tick(zab, input, effects);
            break;
        case ZAB_IN_MESSAGE:
            on_message(zab, input, effects);
            break;
        case ZAB_IN_PEER_UP:
            on_link_up(zab, input->link,
                       members_assign_slot(zab, input->peer_id, effects),
                       effects);
            break;
        case ZAB_IN_PEER_DOWN:
            on_peer_down(zab, input, effects);
            break;
        case ZAB_IN_PROPOSE:
            CHECK(zab_can_propose(zab));
            leader_on_propose(zab, input->proposal,
                              zab_member_index(zab, input->peer_id), effects);
            break;
        case ZAB_IN_STORED:
            on_log_ops_stored(zab, input->stored_seq, effects);
            break;
        case ZAB_IN_RESULT:
            on_store_result(zab, input->result, effects);
            break;
        case ZAB_IN_BARRIER:
            CHECK(zab->role == ZAB_LEADING);
            leader_on_barrier(zab, input->barrier,
                              zab_member_index(zab, input->peer_id), effects);
            break;
        case ZAB_IN_CONFIRM_LEADERSHIP:
            CHECK(zab->role == ZAB_LEADING);
            zab->rounds.wanted = zab_next_ping_round(zab);
            leader_advance(zab, effects);
            break;
        case ZAB_IN_ALLOW_COMMIT_DELAY:
            if (zab_peer_synced(zab, input->peer_id)) {
                leader_allow_commit_delay(zab,
                                          zab_member_index(zab, input->peer_id),
                                          input->lazy, effects);
            }
            break;
        case ZAB_IN_FLUSH_COMMITS:
            ZAB_MARK(zab, COMMIT_ALONE);
            sync_flush_delayed_commits(zab, UINT64_MAX, effects);
            break;
        case ZAB_IN_PURGED:
            if (zab->log.base < input->purged) {
                zab->log.base = input->purged;
            }
            break;
        case ZAB_IN_CHECKPOINT:
            zab->log.latest_checkpoint_zxid = input->checkpoint.zxid;
            zab->log.latest_checkpoint_records = input->checkpoint.records;
            zab->log.latest_checkpoint_restore = input->checkpoint.restore;
            break;
        case ZAB_IN_RESIGN:
            if (input->peer_id != 0) {
                leader_transfer_leadership(zab, input->peer_id, effects);
            } else {
                on_resign(zab, effects);
            }
            break;
        case ZAB_IN_RAISE:
            CHECK(zab->role == ZAB_LEADING);
            leader_raise_epoch(zab, input->epoch, effects);
            break;
        case ZAB_IN_ORACLE:
            zab->oracle = input->oracle;
            members_apply_oracle(zab);
            break;
        case ZAB_IN_DISK_SPACE:
            health_on_disk_space(zab, input->disk_low);
            if (zab_is_established(zab)) {
                leader_advance(zab, effects);
            }
            break;
        case ZAB_IN_DIVERGED:
            /* A live migration also forces snapshots, but names no leader. The
             * migration's old data is of no use for a diagnosis. */
            zab->diverged |= input->peer_id != 0;
            if (zab_is_learner(zab)) {
                learner_on_diverged(zab, effects);
            }
            break;
        case ZAB_IN_LOST_TXNS:
            zab->lost.leader_id = input->peer_id;
            break;
        case ZAB_IN_PROTOCOL_ERROR:
            on_protocol_error(zab, input, effects);
            break;
    }
}

/* Starts a new election if the oracle has just made this server a quorum by
 * itself while the server is establishing leadership. The server would
 * otherwise wait forever for the other voter's reply. */
static void reelect_if_left_alone(struct zab *zab, bool was_alone,
                                  struct zab_effects *effects)
{
    members_apply_oracle(zab);
    if (!was_alone && zab->quorum.one_of_two && zab_is_leader(zab) &&
        !zab_is_established(zab)) {
        zab_return_to_election(zab, "the other voter became unavailable",
                               effects);
    }
}

/* Returns true for ticks, link changes and VOTEs, which are much less frequent
 * than the inputs that replicate transactions. */
static bool affects_elections(const struct zab_input *input)
{
    return input->type == ZAB_IN_TICK || input->type == ZAB_IN_PEER_UP ||
           input->type == ZAB_IN_PEER_DOWN ||
           (input->type == ZAB_IN_MESSAGE && input->link == PEER_LINK_ELECTION);
}

void zab_step(struct zab *zab, const struct zab_input *input,
              struct zab_effects *effects)
{
    bool was_alone = zab->quorum.one_of_two;
    enum zab_role role = zab->role;
    zxid_t record = members_record_zxid(zab);

    if (zab->phase == ZAB_PHASE_DAMAGED) {
        return;
    }
    arena_reset(zab->arena);
    /* Free unused slots of the member table now. They could not be freed at the
     * end of the previous step, because its effects still referred to them. */
    if (zab->non_members != 0) {
        members_free_unused_slots(zab, effects);
    }
    dispatch_input(zab, input, effects);
    if (zab->oracle) {
        reelect_if_left_alone(zab, was_alone, effects);
    }
    if (affects_elections(input) || zab->role != role ||
        members_record_zxid(zab) != record) {
        restart_wait_update(zab);
    }
    election_send_vote(zab, effects);
    /* Update the quorum now, because the caller queries it between steps. */
    if (zab->oracle) {
        members_apply_oracle(zab);
    }
    zab_check_invariants(zab);
}
