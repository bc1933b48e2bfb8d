/* Implements the leader's side of synchronization, and lets lagging learners
 * catch up with the broadcast.
 *
 * The broadcast skips a learner that is missing earlier proposals or whose send
 * window is full. Each ACK from such a learner makes sync_send_pending() send
 * more proposals, from the cache or from the log. */
#include "base/check.h"
#include "base/err.h"
#include "proto/record.h"
#include "zab/zab_internal.h"

/* Maximum size of one message. The smallest send window holds two. */
#define BATCH_BYTES (SYNC_WINDOW_BYTES / 2)
#define BATCH_RECORDS 1024U

/* A batch of consecutive proposals from one epoch, to be sent as a single
 * PROPOSE or INFORM. */
struct proposal_batch {
    struct blob **payloads;
    uint32_t count;
    size_t bytes;
    zxid_t last;
};

/* Returns true if the learner must not be sent NEW_LEADER until a PING round
 * that started after it connected proves that a quorum still follows us. This
 * applies to a voter that lost its disk or has restarted, because it may have
 * acknowledged writes that a newer leader committed. It also applies to such
 * an observer, which that leader's membership record may have made a voter
 * (rules BlankWaits and RestartWaits in docs/internals/zab.md). */
bool sync_needs_ping_round(const struct zab *zab,
                           const struct zab_peer *learner)
{
    return !learner->sync.voting &&
           (learner->voter ||
            ((learner->sync.fresh || learner->sync.restarted) &&
             zab->config.members_change));
}

/* Returns true if the learner must not be sent NEW_LEADER until its data ID is
 * recorded, because the data that it replaces could otherwise still vote (rule
 * RecordFirst in docs/internals/zab.md). A FINAL record ends the wait as soon
 * as it is proposed, because its JOINT record is committed by then. */
static bool needs_record(const struct zab *zab, const struct zab_peer *learner)
{
    /* A configuration can list more servers than a record can hold. */
    bool recordable = members_record_zxid(zab) != 0 ||
                      zab->config.members_count <= MEMBERS_RECORD_MAX;

    return zab->config.members_change && recordable && learner->sync.fresh &&
           !learner->sync.voting && learner->data != 0 &&
           members_voter_lacks_data_id(zab, learner->id, learner->data);
}

bool sync_awaits_record(const struct zab *zab, size_t peer)
{
    const struct zab_peer *learner = &zab->peers[peer];

    return learner->sync.stage == LEARNER_STREAM &&
           needs_record(zab, learner) && learner_is_confirmed(zab, learner) &&
           zab_is_quorum(zab, zab_synced_learners(zab) | zab_bit(zab->self));
}

/* Returns true if the learner may be sent NEW_LEADER now. Observers receive
 * only committed proposals, so an observer must wait until the epoch's initial
 * history is committed. Otherwise it could keep serving a session that this
 * history has moved to another server (ZOOKEEPER-417). */
static bool may_send_new_leader(const struct zab *zab,
                                const struct zab_peer *learner)
{
    if (sync_needs_ping_round(zab, learner) &&
        !learner_is_confirmed(zab, learner)) {
        return false;
    }
    if (members_excludes(zab, learner) || needs_record(zab, learner) ||
        !lag_permits_serving(zab, learner)) {
        return false;
    }
    return learner->voter || zab->leader.announced >= zab->leader.initial;
}

/* Returns the highest zxid that may be sent to the learner. Observers are sent
 * only proposals that have been announced as committed, and none between
 * NEW_LEADER and UP_TO_DATE. A removed learner is sent the record that removed
 * it, and nothing later. */
static zxid_t last_sendable_zxid(const struct zab *zab,
                                 const struct zab_peer *learner)
{
    if (learner->voter) {
        return zab->logged;
    }
    if (learner->sync.stage == LEARNER_NEW_LEADER ||
        learner->sync.stage == LEARNER_ACKED) {
        return learner->sync.sent;
    }
    if (members_excludes(zab, learner) &&
        learner->sync.removed_zxid < zab->leader.announced) {
        return learner->sync.removed_zxid;
    }
    return zab->leader.announced;
}

/* Returns the send window of a learner that is catching up. The window starts
 * small, to suit slow links, and grows with the new proposals, which the
 * learner must outrun. It stays small while the learner installs a snapshot,
 * because the learner keeps proposals in memory during that time. */
static size_t catch_up_window(const struct zab *zab,
                              const struct zab_peer *learner)
{
    uint64_t proposed =
        zab->proposal_cache.bytes - learner->sync.bytes_at_start;

    if (learner->snap.needed && learner->sync.acked <= learner->snap.zxid) {
        return SYNC_WINDOW_BYTES;
    }
    return min_size(SYNC_WINDOW_BYTES + proposed, WINDOW_BYTES);
}

bool sync_send_window_has_space(const struct zab *zab, size_t peer,
                                size_t bytes)
{
    const struct zab_peer *learner = &zab->peers[peer];
    size_t limit = learner->sync.stage == LEARNER_SYNCED
                       ? WINDOW_BYTES
                       : catch_up_window(zab, learner);
    zxid_t received = learner_received_zxid(learner);
    size_t in_flight;

    if (received >= learner->sync.sent) {
        return true; /* Always allow one message, whatever its size. */
    }
    in_flight = proposal_cache_range_bytes(&zab->proposal_cache, received,
                                           learner->sync.sent);
    return in_flight <= limit && bytes <= limit - in_flight;
}

/* Returns true if the proposal can join the batch. `bytes` is the size that the
 * batch would then have. */
static bool batch_can_add(const struct proposal_batch *batch, zxid_t zxid,
                          size_t bytes)
{
    return batch->count == 0 ||
           (zxid == batch->last + 1 && batch->count < BATCH_RECORDS &&
            bytes <= BATCH_BYTES);
}

/* Adds a proposal to the batch and takes ownership of the payload reference. */
static void batch_add(struct zab *zab, struct proposal_batch *batch,
                      zxid_t zxid, struct blob *payload)
{
    if (batch->count == 0) {
        batch->payloads = zab_alloc_payloads(zab, BATCH_RECORDS);
    }
    batch->payloads[batch->count] = payload;
    batch->count++;
    batch->bytes += blob_bytes(payload).len;
    batch->last = zxid;
}

static void batch_send(struct zab *zab, uint64_t peers,
                       struct proposal_batch *batch,
                       struct zab_effects *effects)
{
    const struct zab_peer *first = &zab->peers[__builtin_ctzll(peers)];
    bool inform = !first->voter && first->sync.stage == LEARNER_SYNCED;
    struct peer_msg *msg =
        zab_send(zab, PEER_LINK_LEARNER, peers,
                 inform ? PEER_INFORM : PEER_PROPOSE, effects);

    msg->epoch = zab->epoch;
    msg->zxid = batch->last - (batch->count - 1);
    msg->payloads = batch->payloads;
    msg->payloads_count = batch->count;
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((peers & zab_bit(i)) != 0) {
            zab->peers[i].sync.sent = batch->last;
            if (inform) {
                zab->peers[i].sync.committed_sent = batch->last;
            }
        }
    }
    *batch = (struct proposal_batch){0};
}

/* Returns the size of a log read, of which the window holds two. The lagging
 * observers share a single window, because each read needs separate memory. */
static size_t log_read_size(const struct zab *zab,
                            const struct zab_peer *learner)
{
    size_t readers = 0;

    for (size_t i = 0; i < zab->peers_count && !learner->voter; i++) {
        readers += zab->peers[i].sync.stage >= LEARNER_STREAM &&
                   zab->peers[i].sync.sent < zab->proposal_cache.before;
    }
    return max_size(BATCH_BYTES,
                    catch_up_window(zab, learner) / 2 / max_size(readers, 1));
}

static void read_log(struct zab *zab, size_t peer, struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    struct store_op *op;

    if (learner->sync.read_seq != 0 ||
        learner_received_zxid(learner) < learner->sync.batch_start) {
        return;
    }
    op = zab_emit_store_op(zab, STORE_READ_LOG, effects);
    op->reader_id = learner->id;
    op->size_max = (uint32_t)log_read_size(zab, learner);
    op->zxid = learner->sync.sent;
    learner->sync.read_seq = op->seq;
}

/* Sends one batch of cached proposals to learners that are all at the same
 * zxid, using the first learner's send window. Returns false if the window is
 * full or the proposals must first be read from the log. */
static bool send_cached_batch(struct zab *zab, uint64_t peers, zxid_t end,
                              struct zab_effects *effects)
{
    struct proposal_batch batch = {0};
    size_t peer = (size_t)__builtin_ctzll(peers);
    size_t index = proposal_cache_index_after(&zab->proposal_cache,
                                              zab->peers[peer].sync.sent);

    if (index == SIZE_MAX) {
        read_log(zab, peer, effects);
        return false;
    }
    for (; index < zab->proposal_cache.count; index++) {
        const struct proposal *next =
            proposal_cache_at(&zab->proposal_cache, index);
        size_t bytes = batch.bytes + blob_bytes(next->payload).len;

        if (next->zxid > end || !batch_can_add(&batch, next->zxid, bytes) ||
            !sync_send_window_has_space(zab, peer, bytes)) {
            break;
        }
        batch_add(zab, &batch, next->zxid, blob_ref(next->payload));
    }
    if (batch.count == 0) {
        return false;
    }
    batch_send(zab, peers, &batch, effects);
    return true;
}

static void send_new_leader(struct zab *zab, size_t peer,
                            struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    struct peer_msg *msg = zab_send(zab, PEER_LINK_LEARNER, zab_bit(peer),
                                    PEER_NEW_LEADER, effects);

    msg->epoch = zab->epoch;
    msg->zxid = learner->sync.sent;
    learner->sync.stage = LEARNER_NEW_LEADER;
    learner->sync.progressed = zab->ticks;
    learner->sync.last_at_new_leader = zab->logged;
    /* No separate COMMIT is needed for these proposals, because UP_TO_DATE will
     * cover them. */
    learner->sync.committed_sent = zab->leader.announced;
}

/* Sends a lagging learner the COMMIT that it missed, up to the last proposal
 * sent to it. A learner with a high lag can wait indefinitely for NEW_LEADER,
 * and needs COMMITs meanwhile to purge its log. */
static void send_commit(struct zab *zab, size_t peer,
                        struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    zxid_t zxid = zab->leader.announced;
    struct peer_msg *msg;

    if (zxid > learner->sync.sent) {
        zxid = learner->sync.sent;
    }
    if ((learner->sync.stage < LEARNER_NEW_LEADER &&
         !lag_is_high(zab, learner)) ||
        zab->phase < ZAB_PHASE_LEADING ||
        zxid <= learner->sync.committed_sent) {
        return;
    }
    msg = zab_send(zab, PEER_LINK_LEARNER, zab_bit(peer), PEER_COMMIT, effects);
    msg->epoch = zab->epoch;
    msg->zxid = zxid;
    learner->sync.committed_sent = zxid;
}

void sync_send_pending(struct zab *zab, size_t peer,
                       struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    bool delayed = (zab->leader.held & zab_bit(peer)) != 0;
    zxid_t end, before = learner->sync.sent;

    if (learner->sync.stage < LEARNER_STREAM || (delayed && !learner->voter)) {
        return;
    }
    end = last_sendable_zxid(zab, learner);
    while (learner->sync.sent < end &&
           send_cached_batch(zab, zab_bit(peer), end, effects)) {
    }
    if (learner->sync.sent >= end && learner->sync.stage == LEARNER_STREAM &&
        may_send_new_leader(zab, learner)) {
        if (!learner->voter && sync_needs_ping_round(zab, learner)) {
            ZAB_MARK(zab, MEMBERS_BLANK_WAITED);
        }
        send_new_leader(zab, peer, effects);
    }
    if (!delayed || learner->sync.sent != before) {
        zab->leader.held &= ~zab_bit(peer);
        send_commit(zab, peer, effects);
    }
}

void sync_on_applied(struct zab *zab, size_t peer, struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    zxid_t applied = learner->health.applied;

    if (learner->sync.stage == LEARNER_SYNCED &&
        applied > learner_received_zxid(learner) &&
        applied <= learner->sync.sent) {
        learner->sync.applied = applied;
        sync_send_pending(zab, peer, effects);
    }
}

/* Returns the subset of `peers` that should be sent a COMMIT, and records the
 * COMMIT as sent. These learners have already been sent all committed
 * proposals. They can include an observer that was a voter until now. */
static uint64_t select_commit_recipients(struct zab *zab, uint64_t peers)
{
    zxid_t zxid = zab->leader.announced;
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        struct learner_sync *sync = &zab->peers[i].sync;

        if ((peers >> i & 1) != 0 && sync->stage >= LEARNER_NEW_LEADER &&
            sync->sent >= zxid && sync->committed_sent < zxid) {
            sync->committed_sent = zxid;
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns a subset of `peers` that can share one INFORM. It consists of the
 * observers that are the least far behind and are missing the same
 * proposals. */
static uint64_t select_inform_recipients(const struct zab *zab, uint64_t peers)
{
    zxid_t zxid = zab->leader.announced, from = 0;
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *learner = &zab->peers[i];
        zxid_t sent = learner->sync.sent;
        size_t bytes;

        if ((peers >> i & 1) == 0 || learner->voter || sent >= zxid ||
            sent < from || learner->sync.stage != LEARNER_SYNCED ||
            members_excludes(zab, learner)) {
            continue;
        }
        if (sent > from) {
            from = sent;
            found = 0;
        }
        bytes = proposal_cache_range_bytes(&zab->proposal_cache, sent, zxid);
        if (bytes != SIZE_MAX && sync_send_window_has_space(zab, i, bytes)) {
            found |= zab_bit(i);
        }
    }
    return found;
}

void sync_send_commits(struct zab *zab, uint64_t peers,
                       struct zab_effects *effects)
{
    zxid_t zxid = zab->leader.announced;
    uint64_t voters = select_commit_recipients(zab, peers);
    uint64_t observers = select_inform_recipients(zab, peers);

    if (voters != 0) {
        struct peer_msg *msg =
            zab_send(zab, PEER_LINK_LEARNER, voters, PEER_COMMIT, effects);

        msg->epoch = zab->epoch;
        msg->zxid = zxid;
    }
    while (observers != 0 &&
           zab->peers[__builtin_ctzll(observers)].sync.sent < zxid &&
           send_cached_batch(zab, observers, zxid, effects)) {
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((peers >> i & 1) != 0) {
            sync_send_pending(zab, i, effects);
        }
    }
}

void sync_flush_delayed_commits(struct zab *zab, uint64_t peers,
                                struct zab_effects *effects)
{
    uint64_t delayed = zab->leader.held & peers;

    if (delayed != 0) {
        zab->leader.held &= ~delayed;
        sync_send_commits(zab, delayed, effects);
    }
}

/* Updates the coverage marks for whether a DIFF is empty, cached or read from
 * the log. */
static void mark_diff_coverage(struct zab *zab, const struct zab_peer *learner)
{
    if (learner->sync.sent >= last_sendable_zxid(zab, learner)) {
        ZAB_MARK(zab, SYNC_DIFF_EMPTY);
    } else if (proposal_cache_index_after(&zab->proposal_cache,
                                          learner->sync.sent) != SIZE_MAX) {
        ZAB_MARK(zab, SYNC_DIFF_MEMORY);
    } else {
        ZAB_MARK(zab, SYNC_DIFF_LOG);
    }
}

static void send_diff_or_trunc(struct zab *zab, size_t peer,
                               struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    bool cut = learner->sync.last > learner->sync.sent;
    struct peer_msg *msg =
        zab_send(zab, PEER_LINK_LEARNER, zab_bit(peer),
                 cut ? PEER_SYNC_TRUNC : PEER_SYNC_DIFF, effects);

    msg->epoch = zab->epoch;
    msg->zxid = learner->sync.sent;
    learner->sync.stage = LEARNER_STREAM;
    if (cut) {
        ZAB_MARK(zab, SYNC_TRUNC);
        zab->counts.truncs++;
    } else {
        zab->counts.diffs++;
    }
    mark_diff_coverage(zab, learner);
}

void sync_start(struct zab *zab, size_t peer, struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];

    if (members_excludes(zab, learner)) {
        learner->sync.withheld = true;
        return;
    }
    learner->sync.progressed = zab->ticks;
    learner->sync.bytes_at_start = zab->proposal_cache.bytes;
    if (learner->sync.in_place) {
        learner->sync.stage = LEARNER_STREAM;
    } else if (learner->snap.needed) {
        learner->sync.stage = LEARNER_SNAP;
        snap_read_next_chunk(zab, peer, effects);
    } else {
        send_diff_or_trunc(zab, peer, effects);
    }
    sync_send_pending(zab, peer, effects);
}

/* Returns true if zxid directly follows `before` in our history, including the
 * part that has been purged from the log. */
static bool is_next_in_history(const struct zab *zab, zxid_t before,
                               zxid_t zxid)
{
    return zxid == zab_history_next(zab, before);
}

/* Sends a learner the records read from the log. Records that an observer may
 * not receive yet are skipped, and are read again later. Returns NULL on
 * success, or a description of the corruption found in the log. */
static const char *send_records(struct zab *zab, size_t peer,
                                struct slice records,
                                struct zab_effects *effects)
{
    zxid_t zxid, sent = zab->peers[peer].sync.sent, before = sent;
    zxid_t end = last_sendable_zxid(zab, &zab->peers[peer]);
    struct proposal_batch batch = {0};
    struct slice payload;
    int err;

    while ((err = record_next_log(&records, &zxid, &payload)) == 0 &&
           zxid <= end && is_next_in_history(zab, before, zxid)) {
        if (!batch_can_add(&batch, zxid, batch.bytes + payload.len)) {
            batch_send(zab, zab_bit(peer), &batch, effects);
        }
        batch_add(zab, &batch, zxid, blob_copy(payload));
        before = zxid;
    }
    if (batch.count > 0) {
        batch_send(zab, zab_bit(peer), &batch, effects);
    }
    if (err != 0) {
        return err == ERR_NOT_FOUND
                   ? NULL
                   : "the transaction log contains a malformed record";
    }
    /* If nothing could be sent, the next record has been purged, which is not
     * corruption. */
    return zxid > end || before == sent ? NULL
                                        : "the transaction log has a gap";
}

/* Disconnects a learner that needs records that were purged from the log, so
 * that it gets a snapshot when it reconnects. Advances log.base, the recorded
 * start of the log, only to the missing record, because the actual start is
 * unknown. Other learners stay connected, since they may be ahead of our
 * checkpoint. */
static void drop_learner_behind_log(struct zab *zab, size_t peer,
                                    struct zab_effects *effects)
{
    zxid_t next = zab_history_next(zab, zab->peers[peer].sync.sent);

    if (zab->log.base < next) {
        zab->log.base = next;
    }
    zab_drop_peer(zab, PEER_LINK_LEARNER, peer,
                  "the learner needs log records that have been purged",
                  effects);
}

static void on_log_read(struct zab *zab, size_t peer,
                        const struct store_result *read,
                        struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    zxid_t sent = learner->sync.sent;
    struct slice records = {0};
    const char *damage;

    if (read->err == ERR_NOT_FOUND) {
        drop_learner_behind_log(zab, peer, effects);
        return;
    }
    if (read->err != 0) {
        zab_fatal(zab, "cannot read the transaction log", effects);
        return;
    }
    if (read->payload != NULL) {
        records = blob_bytes(read->payload);
    }
    damage = send_records(zab, peer, records, effects);
    if (damage != NULL) {
        zab_fatal_corruption(zab, damage, effects);
        return;
    }
    if (learner->sync.sent > sent) {
        learner->sync.batch_start = sent;
    } else if (sent < last_sendable_zxid(zab, learner) &&
               proposal_cache_index_after(&zab->proposal_cache, sent) ==
                   SIZE_MAX) {
        /* The next record is due, but neither the log nor the cache has it. A
         * voter that was demoted during the read may have no record due. */
        drop_learner_behind_log(zab, peer, effects);
        return;
    }
    sync_send_pending(zab, peer, effects);
}

void sync_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];

    learner->sync.read_seq = 0;
    learner->sync.progressed = zab->ticks;
    if (read->type == STORE_READ_SNAP) {
        snap_on_read(zab, peer, read, effects);
    } else {
        on_log_read(zab, peer, read, effects);
    }
}

void sync_send_up_to_date(struct zab *zab, uint64_t peers,
                          struct zab_effects *effects)
{
    uint64_t same = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *learner = &zab->peers[i];

        if ((peers & zab_bit(i)) == 0 || learner->sync.stage != LEARNER_ACKED) {
            continue;
        }
        learner->sync.stage = LEARNER_SYNCED;
        learner->sync_doublings = 0;
        learner->sync.in_place = false;
        /* The learner no longer waits for its witnesses. */
        learner->exit = (struct peer_exit){0};
        if (learner->sync.sent >= zab->leader.announced) {
            learner->sync.committed_sent = zab->leader.announced;
            same |= zab_bit(i);
        } else {
            struct peer_msg *msg = zab_send(zab, PEER_LINK_LEARNER, zab_bit(i),
                                            PEER_UP_TO_DATE, effects);

            msg->epoch = zab->epoch;
            msg->zxid = learner->sync.sent;
            learner->sync.committed_sent = learner->sync.sent;
        }
    }
    if (same != 0) {
        struct peer_msg *msg =
            zab_send(zab, PEER_LINK_LEARNER, same, PEER_UP_TO_DATE, effects);

        msg->epoch = zab->epoch;
        msg->zxid = zab->leader.announced;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((peers & zab_bit(i)) != 0) {
            sync_send_pending(zab, i, effects);
        }
    }
}

/* Validates an ACK_NEW_LEADER. Returns NULL if it is valid, or a description of
 * the protocol violation. */
static const char *validate_ack_new_leader(const struct zab *zab, size_t peer,
                                           const struct peer_msg *msg)
{
    const struct zab_peer *learner = &zab->peers[peer];

    if (learner->sync.stage != LEARNER_NEW_LEADER ||
        msg->epoch != learner->sync.epoch) {
        return "ACK_NEW_LEADER without NEW_LEADER";
    }
    if (msg->zxid > learner->sync.sent || msg->zxid < learner->sync.acked) {
        return "ACK refers to records that were not sent to the learner";
    }
    if (zab->phase == ZAB_PHASE_SYNC && learner->voter &&
        msg->zxid < zab->leader.initial) {
        return "ACK_NEW_LEADER does not cover the leader's entire log";
    }
    return NULL;
}

void sync_on_ack_new_leader(struct zab *zab, size_t peer,
                            const struct peer_msg *msg,
                            struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    const char *violation = validate_ack_new_leader(zab, peer, msg);

    if (violation != NULL) {
        zab_drop_peer(zab, PEER_LINK_LEARNER, peer, violation, effects);
        return;
    }
    learner->sync.stage = LEARNER_ACKED;
    learner->sync.acked = msg->zxid;
    learner->sync.progressed = zab->ticks;
    zab->leader.began = zab->ticks;
    if (zab->phase == ZAB_PHASE_SYNC) {
        if (learner->sync.voting) {
            zab->leader.epoch_acks |= zab_bit(peer);
            zab->leader.acked[peer] = msg->zxid;
        }
        leader_establish(zab, effects);
        return;
    }
    /* A learner that was recovering now has a complete copy, so it regains its
     * vote. */
    learner->sync.voting = learner->voter;
    zab->leader.acked[peer] = learner->sync.voting ? msg->zxid : 0;
    sync_send_up_to_date(zab, zab_bit(peer), effects);
    leader_advance(zab, effects);
}

void sync_reset_learner(struct zab *zab, size_t peer,
                        struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];

    if (learner->sync.stage == LEARNER_SNAP) {
        ZAB_MARK(zab, SNAP_INTERRUPTED);
        if (!learner->snap.last) {
            zab_emit_store_op(zab, STORE_READ_CLOSE, effects)->reader_id =
                learner->id;
        }
    }
    if (learner->voter && learner->data != 0) {
        learner->voted_tick = zab->ticks;
    }
    learner->ping = (struct learner_ping){0};
    learner->sync = (struct learner_sync){0};
    learner->snap = (struct learner_snap){0};
    zab->leader.acked[peer] = 0;
    zab->leader.epoch_acks &= ~zab_bit(peer);
    zab->leader.lazy &= ~zab_bit(peer);
    zab->leader.held &= ~zab_bit(peer);
    if (zab->phase == ZAB_PHASE_DISCOVERY) {
        /* Discard the learner's promise, because it may reconnect with an empty
         * disk. */
        zab->discovery.promises &= ~zab_bit(peer);
        zab->discovery.confirming &= ~zab_bit(peer);
    }
    /* Forget the ID of the learner's data directory, because the next
     * connection may come from a different machine with the same server ID. */
    members_set_data_id(zab, peer, 0, effects);
}
