/* Implements barriers on the leader, which work like Raft's ReadIndex
 * (docs/internals/zab.md#barriers). A barrier is positioned between two
 * proposals. It completes when all earlier proposals have been delivered
 * locally and a quorum has confirmed our leadership since the barrier was
 * requested. The confirmation comes from ACKs of later proposals or from a PING
 * round. */
#include "base/check.h"
#include "zab/zab_internal.h"

/* The way in which leadership was confirmed for a barrier. */
enum proof { PROOF_NONE, PROOF_ALONE, PROOF_ACK, PROOF_PONG };

/* Returns the capacity of the barrier queue. A barrier is queued at the zxid of
 * an undelivered proposal, or at the zxid just before those proposals. Each
 * such zxid needs at most two entries, one for the current PING round and one
 * for the next. */
static size_t barrier_queue_capacity(const struct zab *zab)
{
    return 2 * ((size_t)zab->config.proposals_inflight_max + 1);
}

/* Shrinks the barrier queue, which fills up when a slow disk prevents delivery
 * while PING rounds keep completing. Two barriers at the same zxid are merged
 * if the later barrier needs no further PING round, because its round has
 * completed or ACKs of later proposals will confirm it. This leaves one barrier
 * per undelivered zxid, plus two that are waiting for rounds. */
static void merge_barriers(struct zab *zab)
{
    size_t count = zab->barriers.count;
    struct zab_barrier *last = NULL;

    for (size_t i = 0; i < count; i++) {
        const struct zab_barrier *first = ring_at(&zab->barriers, 0);
        struct zab_barrier barrier = *first;

        ring_pop(&zab->barriers);
        if (last != NULL && last->zxid == barrier.zxid &&
            (barrier.round <= zab->rounds.done || barrier.zxid < zab->logged)) {
            barrier.learners |= last->learners;
            *last = barrier;
        } else {
            last = ring_push(&zab->barriers);
            *last = barrier;
        }
    }
}

void leader_on_barrier(struct zab *zab, uint64_t number, size_t learner,
                       struct zab_effects *effects)
{
    /* Wait for the next PING round. A round that is already in progress started
     * before this barrier and cannot confirm it. */
    struct zab_barrier barrier = {
        .number = number,
        .zxid = zab->logged,
        .round = zab->rounds.sent + 1,
        .learners = learner == SIZE_MAX ? 0 : zab_bit(learner),
    };
    size_t count = zab->barriers.count;
    struct zab_barrier *last = NULL;

    CHECK(number > 0);
    if (count > 0) {
        last = ring_at(&zab->barriers, count - 1);
        CHECK(number > last->number);
    }
    if (last != NULL && last->zxid == barrier.zxid &&
        last->round == barrier.round) {
        /* Extend the last entry, because one ZAB_BARRIER_DONE covers all lower
         * barrier numbers. */
        last->number = number;
        last->learners |= barrier.learners;
    } else {
        if (count == barrier_queue_capacity(zab)) {
            merge_barriers(zab);
            CHECK(zab->barriers.count < count);
        }
        *(struct zab_barrier *)ring_push(&zab->barriers) = barrier;
    }
    leader_advance(zab, effects);
}

/* Returns true if the learner's PONG proves that it has promised no later
 * epoch. As in discovery, that requires the learner's ACK_EPOCH but not our
 * history, so a voter with intact data qualifies while it catches up, which can
 * take minutes.
 */
static bool can_confirm_leadership(const struct zab_peer *learner)
{
    return learner_counts_in_quorum(learner) ||
           (learner->sync.voting && !learner->sync.fresh &&
            learner->sync.stage >= LEARNER_SNAP);
}

/* Returns how a quorum has confirmed our leadership since the barrier was
 * requested, or PROOF_NONE if it has not. */
static enum proof find_leadership_proof(const struct zab *zab,
                                        const struct zab_barrier *barrier)
{
    uint64_t acked = zab_bit(zab->self), answered = acked;

    if (quorum_reached(&zab->quorum, acked)) {
        return PROOF_ALONE;
    }
    if (zab->committed > barrier->zxid) {
        return PROOF_ACK;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        if (!can_confirm_leadership(&zab->peers[i])) {
            continue;
        }
        if (zab->leader.acked[i] > barrier->zxid) {
            acked |= zab_bit(i);
            answered |= zab_bit(i);
        } else if (zab->peers[i].ping.answered >= barrier->round) {
            answered |= zab_bit(i);
        }
    }
    if (quorum_reached(&zab->quorum, acked)) {
        return PROOF_ACK;
    }
    return quorum_reached(&zab->quorum, answered) ? PROOF_PONG : PROOF_NONE;
}

void leader_complete_barriers(struct zab *zab, zxid_t zxid,
                              struct zab_effects *effects)
{
    const struct zab_barrier *first;
    uint64_t number = 0, learners = 0;

    while ((first = ring_first(&zab->barriers)) != NULL &&
           first->zxid <= zxid) {
        enum proof proof = find_leadership_proof(zab, first);

        if (proof == PROOF_NONE) {
            break;
        }
        if (proof == PROOF_ACK) {
            ZAB_MARK(zab, BARRIER_BY_ACK);
        } else if (proof == PROOF_PONG) {
            ZAB_MARK(zab, BARRIER_BY_PING);
        }
        number = first->number;
        learners |= first->learners;
        ring_pop(&zab->barriers);
    }
    if (number != 0) {
        /* Send delayed COMMITs first. Completing the barrier makes the replica
         * layer reply to the learners, which cannot use those replies without
         * the COMMITs. */
        sync_flush_delayed_commits(zab, learners, effects);
        zab_emit(effects, ZAB_BARRIER_DONE)->barrier = number;
    }
}

void barrier_send_ping(struct zab *zab, uint64_t peers, uint32_t epoch,
                       uint64_t number, struct zab_effects *effects)
{
    struct peer_msg *msg;

    if (peers == 0) {
        return;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((peers & zab_bit(i)) != 0) {
            zab->peers[i].ping.tick = zab->ticks;
        }
    }
    sync_flush_delayed_commits(zab, peers, effects);
    msg = zab_send(zab, PEER_LINK_LEARNER, peers, PEER_PING, effects);
    msg->epoch = epoch;
    msg->ping.number = number;
}

/* Returns true if a recovering learner needs a new PING round before it can be
 * sent NEW_LEADER. */
static bool recovering_learner_needs_ping(const struct zab *zab)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *learner = &zab->peers[i];

        if (sync_needs_ping_round(zab, learner) &&
            learner->sync.stage >= LEARNER_SNAP &&
            learner->sync.stage <= LEARNER_STREAM &&
            learner->sync.confirm_round > zab->rounds.sent) {
            return true;
        }
    }
    return false;
}

/* Returns true if a quorum has answered the latest PING round. */
static bool ping_round_is_complete(const struct zab *zab)
{
    uint64_t answered = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (can_confirm_leadership(&zab->peers[i]) &&
            zab->peers[i].ping.answered >= zab->rounds.sent) {
            answered |= zab_bit(i);
        }
    }
    return quorum_reached(&zab->quorum, answered);
}

/* Returns the voters that take part in a PING round. Those that are catching up
 * take part only if the synchronized voters are not a quorum. */
static uint64_t ping_round_voters(const struct zab *zab)
{
    uint64_t all = 0, synced = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (can_confirm_leadership(&zab->peers[i])) {
            all |= zab_bit(i);
            synced |=
                zab->peers[i].sync.stage == LEARNER_SYNCED ? zab_bit(i) : 0;
        }
    }
    return quorum_reached(&zab->quorum, synced | zab_bit(zab->self)) ? synced
                                                                     : all;
}

/* Drives the PING rounds that confirm our leadership for pending barriers. At
 * most one round runs at a time, and no round is started for a barrier that the
 * ACKs of later proposals will confirm. */
void barrier_run_ping_rounds(struct zab *zab, struct zab_effects *effects)
{
    const struct zab_barrier *last = NULL;
    uint64_t voters, peers = 0;

    if (zab->barriers.count > 0) {
        last = ring_at(&zab->barriers, zab->barriers.count - 1);
    }
    if (zab->rounds.done < zab->rounds.sent && ping_round_is_complete(zab)) {
        zab->rounds.done = zab->rounds.confirmed = zab->rounds.sent;
        for (size_t i = 0; i < zab->peers_count; i++) {
            /* A recovering learner may have been waiting for this round to get
             * NEW_LEADER. */
            sync_send_pending(zab, i, effects);
        }
    }
    /* Start a new round if the caller or a recovering learner needs one, or if
     * the last barrier is unconfirmed. A barrier also becomes unconfirmed again
     * if the learners that answered its round disconnect before the commit. */
    if (zab->rounds.done == zab->rounds.sent &&
        (zab->rounds.confirmed < zab->rounds.wanted ||
         recovering_learner_needs_ping(zab) ||
         (last != NULL && last->zxid == zab->logged &&
          find_leadership_proof(zab, last) == PROOF_NONE))) {
        zab->rounds.sent++;
        if (quorum_reached(&zab->quorum, zab_bit(zab->self))) {
            zab->rounds.confirmed = zab->rounds.sent;
        }
    }
    if (zab->rounds.done == zab->rounds.sent) {
        return;
    }
    voters = ping_round_voters(zab);
    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *learner = &zab->peers[i];

        if ((voters & zab_bit(i)) != 0 &&
            learner->ping.round < zab->rounds.sent) {
            learner->ping.round = zab->rounds.sent;
            peers |= zab_bit(i);
        }
    }
    barrier_send_ping(zab, peers, zab->epoch, zab->rounds.sent, effects);
}
