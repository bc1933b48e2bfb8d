/* Decides whether the leader must step down because it has lost contact with a
 * quorum, has been superseded by another leader, or has an unresponsive
 * disk. */
#include "zab/zab_internal.h"

/* Returns true if enough learners have replied, so that the next phase is
 * waiting only for the leader's own disk write. */
static bool waits_only_for_own_disk(const struct zab *zab)
{
    uint64_t acks = zab->phase == ZAB_PHASE_DISCOVERY ? zab->discovery.promises
                                                      : zab->leader.epoch_acks;

    return quorum_reached(&zab->quorum, acks | zab_bit(zab->self));
}

/* Returns true if the learner has a vote, or does not depend on other learners
 * for obtaining one. */
static bool learner_can_vote(const struct zab *zab,
                             const struct zab_peer *learner)
{
    return learner->sync.voting ||
           (learner->sync.restarted ? learner_is_confirmed(zab, learner)
                                    : zab->phase == ZAB_PHASE_DISCOVERY);
}

/* Returns true if the leader has recently heard from a quorum that can help it
 * commit. Learners that have promised a later epoch, and so never got past
 * FOLLOWER_INFO, do not count. */
bool leader_has_quorum_contact(const struct zab *zab, uint64_t excluded)
{
    uint64_t active = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *learner = &zab->peers[i];

        if (learner->up[PEER_LINK_LEARNER] && learner_can_vote(zab, learner) &&
            zab->ticks - learner->received_tick <= timeouts_silence(zab) &&
            (zab->phase == ZAB_PHASE_DISCOVERY ||
             learner->sync.stage != LEARNER_INFO_RECEIVED) &&
            (zab->phase != ZAB_PHASE_SYNC ||
             learner->sync.stage > LEARNER_INFO_RECEIVED)) {
            active |= zab_bit(i);
        }
    }
    return quorum_reached(&zab->quorum, active & ~excluded);
}

/* Returns true if the peers' VOTEs show that a quorum follows a later epoch. */
static bool quorum_follows_later_epoch(const struct zab *zab)
{
    uint64_t elsewhere = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (!peer->known || peer->vote.state == PEER_LOOKING ||
            peer->vote.candidate == zab->config.self_id ||
            peer->vote.epoch <= zab->epoch) {
            continue;
        }
        if (peer->vote.state == PEER_ESTABLISHED &&
            members_accept_vote(zab, i)) {
            return true;
        }
        elsewhere |= zab_bit(i);
    }
    return quorum_reached(&zab->quorum, elsewhere);
}

/* Returns true if another leader has become established, in an epoch at least
 * as high as ours, while we were collecting promises. An old and possibly
 * frozen leader does not qualify, because we had already accepted its epoch. */
static bool other_leader_is_established(const struct zab *zab)
{
    uint64_t ours = (uint64_t)zab->requested.accepted + !zab->discovery.chosen;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (i != zab->self && members_accept_vote(zab, i) &&
            peer->vote.state == PEER_ESTABLISHED && peer->vote.epoch >= ours) {
            return true;
        }
    }
    return false;
}

/* Returns the time for each phase of an epoch change without an election. The
 * time is short because clients are waiting, but a learner needs two syncs
 * after any sync in progress. */
static uint64_t in_place_timeout(const struct zab *zab)
{
    uint64_t slowest_ms = zab_sync_latency_ms(zab);

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *learner = &zab->peers[i];

        if (learner->sync.in_place && learner->known &&
            learner->health.sync_ms > slowest_ms) {
            slowest_ms = learner->health.sync_ms;
        }
    }
    return timeouts_attempt(zab) + 3 * slowest_ms / ZAB_TICK_MS;
}

const char *leader_step_down_reason(struct zab *zab)
{
    uint64_t since = zab->ticks - zab->leader.began;
    bool leads = zab_is_established(zab);

    if (zab->leader.resigned_to != 0) {
        /* The leader is already resigning, and finish_resign() will make it
         * step down. */
        return NULL;
    }
    if (zab->role == ZAB_LEADING ? quorum_follows_later_epoch(zab)
                                 : other_leader_is_established(zab)) {
        ZAB_MARK(zab, OUTVOTED);
        return "another leader has established a newer epoch";
    }
    if ((leads || since > timeouts_silence(zab)) &&
        !leader_has_quorum_contact(zab, 0)) {
        ZAB_MARK(zab, CHECK_QUORUM);
        timeouts_on_silence(zab);
        return "lost contact with a quorum";
    }
    /* An established leader normally transfers leadership sooner. However, the
     * learners may be unable to synchronize from a disk that hangs. */
    if (health_disk_has_failed(zab) || (!leads && health_abandon_epoch(zab))) {
        return "the local disk is not responding";
    }
    if (leads || waits_only_for_own_disk(zab)) {
        return NULL;
    }
    if (since > (zab->role == ZAB_LEADING ? in_place_timeout(zab)
                                          : timeouts_sync(zab))) {
        timeouts_grow(&zab->timeouts.sync_doublings);
        return "timed out waiting for a quorum to acknowledge the new epoch";
    }
    return NULL;
}
