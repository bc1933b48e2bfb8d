/* Adapts the timeouts to a slow network or slow peers
 * (docs/internals/zab.md#adaptive-timeouts).
 *
 * A configured timeout is a minimum. The timeout is extended to cover the
 * measured round-trip time, so that the first attempt can succeed. Because the
 * measurement misses some delays, such as those behind a proxy, the timeout of
 * an attempt also doubles whenever it expires, until the server serves again.
 *
 * The leader's limit for a silent learner that serves clients never grows,
 * because the learner's clients must be released before their sessions
 * expire. */
#include "zab/zab_internal.h"

/* Minimum time after which an undecided round is abandoned. */
#define ROUND_TICKS 50U
/* The round trips allowed for one attempt. A connection with TLS and a shared
 * secret needs up to five. */
#define ATTEMPT_ROUND_TRIPS 8U
/* The limit keeps a server from waiting long for a peer that has failed. */
#define DOUBLINGS_MAX 3U

static uint64_t at_least(uint64_t ticks, uint64_t minimum)
{
    return ticks > minimum ? ticks : minimum;
}

static uint64_t round_trips(const struct zab *zab, unsigned count)
{
    return (uint64_t)zab->timeouts.round_trip * count;
}

static uint64_t first_attempt_ticks(const struct zab *zab)
{
    return at_least(round_trips(zab, ATTEMPT_ROUND_TRIPS),
                    zab->config.ticks_leader_timeout);
}

void timeouts_grow(uint8_t *doublings)
{
    if (*doublings < DOUBLINGS_MAX) {
        (*doublings)++;
    }
}

void timeouts_on_serving(struct zab *zab)
{
    zab->timeouts =
        (struct zab_timeouts){.round_trip = zab->timeouts.round_trip};
}

/* ---- Elections */

uint64_t timeouts_round(const struct zab *zab)
{
    return at_least(first_attempt_ticks(zab), ROUND_TICKS)
           << zab->timeouts.round_doublings;
}

void timeouts_on_round_expired(struct zab *zab)
{
    uint64_t connected = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        connected |= zab->peers[i].up[PEER_LINK_ELECTION] ? zab_bit(i) : 0;
    }
    /* More time would not have helped a server that cannot reach a quorum. */
    if (quorum_reached(&zab->quorum, connected)) {
        timeouts_grow(&zab->timeouts.round_doublings);
    }
}

uint64_t timeouts_better_vote(const struct zab *zab)
{
    return at_least(round_trips(zab, 1), ELECTION_WAIT_TICKS);
}

/* ---- Contact between a leader and its learners */

uint64_t timeouts_attempt(const struct zab *zab)
{
    return first_attempt_ticks(zab) << zab->timeouts.attempt_doublings;
}

/* Returns true if the servers that the current attempt needs may merely be
 * slow. A server that has no election link, or that is looking for a leader in
 * a later round, has left the attempt. */
static bool attempt_can_succeed(const struct zab *zab)
{
    size_t leader = zab_member_index(zab, zab->leader_id);
    uint64_t present = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->up[PEER_LINK_ELECTION] &&
            !(peer->known && peer->vote.state == PEER_LOOKING &&
              peer->vote.round > zab->election.round)) {
            present |= zab_bit(i);
        }
    }
    if (leader == zab->self) {
        return quorum_reached(&zab->quorum, present);
    }
    return leader != SIZE_MAX && (present & zab_bit(leader)) != 0;
}

uint64_t timeouts_silence(const struct zab *zab)
{
    uint64_t ticks = round_trips(zab, ZAB_SILENCE_ROUND_TRIPS);

    if (zab->role == ZAB_LOOKING) {
        return attempt_can_succeed(zab) ? timeouts_attempt(zab)
                                        : zab->config.ticks_leader_timeout;
    }
    /* A server that serves clients must notice in time that it is cut off. */
    if (ticks > zab->config.ticks_sync_max) {
        ticks = zab->config.ticks_sync_max;
    }
    return at_least(ticks, zab->config.ticks_leader_timeout);
}

bool timeouts_leader_is_silent(const struct zab *zab)
{
    return zab->ticks - zab->link.received_tick >
           timeouts_silence(zab) + zab->link.jitter;
}

void timeouts_on_silence(struct zab *zab)
{
    /* The loss of a leader that had been working is not a failed attempt. */
    if (zab->role == ZAB_LOOKING && attempt_can_succeed(zab)) {
        timeouts_grow(&zab->timeouts.attempt_doublings);
    }
}

uint64_t timeouts_learner_silence(const struct zab *zab,
                                  const struct zab_peer *learner)
{
    if (learner->sync.stage == LEARNER_SYNCED || learner->sync.in_place) {
        return zab->config.ticks_sync_max;
    }
    return at_least(timeouts_attempt(zab) << learner->sync_doublings,
                    zab->config.ticks_sync_max);
}

/* ---- Synchronization */

uint64_t timeouts_sync(const struct zab *zab)
{
    return at_least((uint64_t)zab->config.ticks_init_max
                        << zab->timeouts.sync_doublings,
                    timeouts_attempt(zab));
}

uint64_t timeouts_learner_sync(const struct zab *zab,
                               const struct zab_peer *learner)
{
    return at_least((uint64_t)zab->config.ticks_init_max
                        << learner->sync_doublings,
                    timeouts_sync(zab));
}
