/* Hashes the state of struct zab. */
#include "tests/support/zab_text.h"
#include "zab/zab_internal.h"

/* FNV-1a over words, with the upper half mixed into the lower. */
static void mix(uint64_t *hash, uint64_t value)
{
    *hash = (*hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    *hash ^= *hash >> 29;
}

/* Ticks since an event, up to the limit beyond which they do not matter. */
static void mix_age(uint64_t *hash, const struct zab *zab, uint64_t since,
                    uint64_t limit)
{
    uint64_t age = zab->ticks - since;

    mix(hash, age <= limit ? age : limit + 1);
}

static void mix_left(uint64_t *hash, const struct zab *zab, uint64_t until)
{
    mix(hash, until > zab->ticks ? until - zab->ticks : 0);
}

static void mix_vote(uint64_t *hash, const struct zab_vote *vote)
{
    mix(hash, vote->candidate);
    mix(hash, vote->epoch);
    mix(hash, vote->zxid);
}

static void mix_own(uint64_t *hash, const struct zab *zab)
{
    mix(hash, zab->phase);
    mix(hash, zab->role);
    mix(hash, zab->leader_id);
    mix(hash, (uint64_t)zab->resigning << 1 | zab->data_lost);
    mix(hash, zab->link.via_observer_master);
    mix(hash, (uint64_t)zab->epochs.accepted << 32 | zab->epochs.current);
    mix(hash, (uint64_t)zab->requested.accepted << 32 | zab->requested.current);
    mix(hash, zab->cluster_id[0]);
    mix(hash, zab->withdrawn);
    mix(hash, zab->log.checkpoint);
    mix(hash, zab->log.base);
    mix(hash, zab->delivered);
    mix(hash, zab->committed);
    mix(hash, zab->stored);
    mix(hash, zab->logged);
    mix(hash, zab->proposal_cache.before);
    for (size_t i = 0; i < zab->log.epoch_ends_count; i++) {
        mix(hash, zab->log.epoch_ends[i]);
    }
    mix(hash, zab->tree);
    mix(hash, zab->disk.read_seq == 0 ? 0 : zab->disk.read_until + 1);
    mix_vote(hash, &zab->election.vote);
    mix(hash, zab->election.round);
    if (zab->phase == ZAB_PHASE_ELECTION) {
        mix_age(hash, zab, zab->election.since, ELECTION_WAIT_TICKS);
        mix(hash, zab->election.has_quorum);
        mix_left(hash, zab, zab->election.round_ends);
    }
    mix(hash, (uint64_t)zab->timeouts.round_doublings << 16 |
                  (uint64_t)zab->timeouts.attempt_doublings << 8 |
                  zab->timeouts.sync_doublings);
    mix(hash, zab->snap.state);
    if (zab->snap.state != SNAP_NONE) {
        mix(hash, zab->snap.zxid);
        mix(hash, (uint64_t)zab->snap.received << 32 | zab->snap.durable);
    }
}

static void mix_ops(uint64_t *hash, const struct zab *zab)
{
    const struct ring *ops = &zab->disk.log_ops;

    mix(hash, ops->count);
    if (ops->count > 0) {
        mix_age(hash, zab, zab->disk.moved, zab->config.ticks_sync_max);
    }
    for (size_t i = 0; i < ops->count; i++) {
        const struct zab_log_op *op = ring_at(ops, i);

        mix(hash, op->type);
        mix(hash, op->zxid);
        mix(hash, (uint64_t)op->epoch_accepted << 32 | op->epoch_current);
    }
}

static void mix_peer(uint64_t *hash, const struct zab *zab,
                     const struct zab_peer *peer)
{
    uint64_t up = 0;

    for (size_t i = 0; i < PEER_LINKS_COUNT; i++) {
        up = up << 1 | peer->up[i];
    }
    mix(hash, up << 4 | (uint64_t)peer->known << 3 |
                  (uint64_t)peer->vote.recovering << 2 |
                  (uint64_t)peer->vote.no_log << 1 | peer->has_vote);
    if (peer->known) {
        mix_vote(hash, &peer->vote);
        mix(hash, peer->vote.round);
        mix(hash, peer->vote.state);
    }
    mix_left(hash, zab, peer->backoff_until);
    mix(hash, (uint64_t)peer->sync_doublings << 32 | peer->failures);
    mix(hash, peer->sync.stage);
    if (peer->sync.stage == LEARNER_NONE) {
        return;
    }
    mix(hash, (uint64_t)peer->sync.lacks_record << 7 |
                  (uint64_t)peer->snap.has_large_record << 6 |
                  (uint64_t)peer->sync.fresh << 5 |
                  (uint64_t)peer->sync.voting << 4 |
                  (uint64_t)peer->sync.in_place << 3 |
                  (uint64_t)peer->sync.promised << 2 |
                  (uint64_t)peer->snap.needed << 1 | peer->snap.last);
    mix(hash, (uint64_t)peer->sync.epoch_accepted << 32 | peer->sync.epoch);
    mix_age(hash, zab, peer->received_tick,
            timeouts_learner_silence(zab, peer));
    mix_age(hash, zab, peer->ping.sent_tick, zab->config.ticks_heartbeat);
    mix_age(hash, zab, peer->sync.progressed, timeouts_learner_sync(zab, peer));
    mix(hash, zab->rounds.sent - peer->ping.round);
    mix(hash, zab->rounds.sent - peer->ping.answered);
    mix(hash, peer->sync.confirm_round > zab->rounds.done);
    mix(hash, peer->sync.sent);
    mix(hash, peer->sync.acked);
    mix(hash, peer->sync.committed_sent);
    mix(hash, peer->sync.last);
    mix(hash, peer->sync.batch_start);
    mix(hash, peer->sync.read_seq != 0);
    mix(hash, (uint64_t)peer->snap.sent << 32 | peer->snap.acked);
    mix(hash, peer->snap.zxid);
}

static void mix_leader(uint64_t *hash, const struct zab *zab)
{
    const struct ring *barriers = &zab->barriers;

    mix(hash, (uint64_t)zab->epoch << 32 | zab->epoch_floor);
    mix(hash, zab->discovery.promises);
    mix(hash, zab->discovery.confirming);
    mix(hash, zab->leader.epoch_acks);
    for (size_t i = 0; i < zab->peers_count; i++) {
        mix(hash, zab->leader.acked[i]);
    }
    mix(hash, zab->leader.initial);
    mix(hash, zab->leader.announced);
    mix(hash, (uint64_t)zab->discovery.chosen << 1 | zab->discovery.of_all);
    mix_age(hash, zab, zab->leader.began, timeouts_sync(zab));
    mix(hash, zab->discovery.asked_once);
    mix(hash, zab->discovery.promised_once);
    mix_age(hash, zab, zab->in_place_at, EPOCH_IN_PLACE_TICKS);
    mix(hash, zab->leader.resigned_to | zab->successor << 32);
    if (zab->leader.resigned_to != 0) {
        mix_age(hash, zab, zab->leader.resigned_at, RESIGN_TICKS);
    }
    mix(hash, zab->rounds.sent - zab->rounds.done);
    mix(hash, barriers->count);
    for (size_t i = 0; i < barriers->count; i++) {
        const struct zab_barrier *barrier = ring_at(barriers, i);

        mix(hash, barrier->zxid);
        mix(hash, barrier->round - zab->rounds.done);
    }
}

static void mix_learner(uint64_t *hash, const struct zab *zab)
{
    mix_age(hash, zab, zab->link.received_tick,
            timeouts_silence(zab) + zab->link.jitter);
    mix_age(hash, zab, zab->link.progressed, timeouts_sync(zab));
    mix(hash, (uint64_t)zab->link.jitter << 32 | zab->link.epoch);
    mix(hash, (uint64_t)zab->link.snapshot_requested << 6 |
                  (uint64_t)zab->link.ack_epoch_due << 5 |
                  (uint64_t)zab->link.ack_leader_due << 4 |
                  (uint64_t)zab->link.new_leader_acked << 3 |
                  (uint64_t)zab->link.up_to_date << 2 |
                  (uint64_t)zab->link.ack_counted << 1 | zab->snap.new_leader);
    mix(hash, zab->link.acked);
    mix(hash, zab->link.serve_from);
    mix(hash, zab->snap.held.count);
    mix(hash, zab->snap.held.last);
}

uint64_t zab_state_hash(const struct zab *zab)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    mix_own(&hash, zab);
    mix_ops(&hash, zab);
    for (size_t i = 0; i < zab->peers_count; i++) {
        mix_peer(&hash, zab, &zab->peers[i]);
    }
    if (zab_is_leader(zab)) {
        mix_leader(&hash, zab);
    } else if (zab_is_learner(zab)) {
        mix_learner(&hash, zab);
    }
    return hash;
}
