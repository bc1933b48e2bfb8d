/* Decides whether clients would be better served by another server. A client
 * moves only from a server that advises a move to a server that advises
 * staying, so a condition that affects all servers must not produce both
 * answers. The protocol itself never depends on the advice. */
#include "zab/zab_internal.h"

/* The time that an ordinary election needs to connect a learner to its leader,
 * after the silence of the previous leader has been noticed. */
#define ELECTION_TICKS (500U / ZAB_TICK_MS)
/* The time that a healthy learner needs to join an established leader. */
#define JOIN_TICKS (1000U / ZAB_TICK_MS)
#define JOIN_SYNCS 5U
/* Both times are extended by this many round trips. */
#define ROUND_TRIPS 12U

/* Returns true if this leader has heard from a quorum since the given tick. */
static bool quorum_heard_since(const struct zab *zab, uint64_t tick)
{
    uint64_t heard = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].up[PEER_LINK_LEARNER] &&
            zab->peers[i].received_tick >= tick) {
            heard |= zab_bit(i);
        }
    }
    return quorum_reached(&zab->quorum, heard);
}

/* Returns the server from which this learner is synchronizing, if that server
 * already serves clients. Otherwise returns NULL. */
static const struct zab_peer *serving_source(const struct zab *zab)
{
    const struct zab_peer *source;
    size_t index;

    if (zab->role != ZAB_LOOKING || !zab_is_learner(zab) ||
        zab->link.epoch == 0) {
        return NULL;
    }
    index = zab_member_index(zab, zab->leader_id);
    if (index == SIZE_MAX) {
        return NULL;
    }
    source = &zab->peers[index];
    return zab->link.via_observer_master ||
                   (source->known && source->vote.state == PEER_ESTABLISHED)
               ? source
               : NULL;
}

void advice_on_tick(struct zab *zab)
{
    if (zab_is_leader(zab) && quorum_heard_since(zab, zab->contact_tick)) {
        zab->contact_tick = zab->ticks;
    }
    if (zab->role != ZAB_LOOKING) {
        zab->joining_ticks = 0;
    } else if (serving_source(zab) != NULL) {
        zab->joining_ticks++;
    }
}

/* Returns true if this server, which does not serve, is cut off or takes much
 * longer to join the leader than a healthy server would. */
static bool is_left_out(const struct zab *zab)
{
    const struct zab_peer *source = serving_source(zab);
    uint64_t network = (uint64_t)zab->timeouts.round_trip * ROUND_TRIPS;

    if (zab->ticks - zab->contact_tick >
        zab->config.ticks_leader_timeout + ELECTION_TICKS + network) {
        return true;
    }
    return source != NULL &&

           zab->joining_ticks >
               JOIN_TICKS + network +
                   (uint64_t)source->health.sync_ms * JOIN_SYNCS / ZAB_TICK_MS;
}

enum zab_advice zab_client_advice(const struct zab *zab)
{
    if (health_disk_lags(zab) || health_applies_slowly(zab)) {
        /* A session cannot move while a lagging leader delays all writes. */
        return zab->role == ZAB_LEADING && zab_lag_ms(zab) > 0
                   ? ZAB_ADVICE_UNSURE
                   : ZAB_ADVICE_MOVE;
    }
    if (zab->role == ZAB_LOOKING) {
        return is_left_out(zab) ? ZAB_ADVICE_MOVE : ZAB_ADVICE_UNSURE;
    }
    return zab->ticks - zab->contact_tick <=
                   zab->config.ticks_heartbeat + timeouts_silence(zab) / 2
               ? ZAB_ADVICE_STAY
               : ZAB_ADVICE_UNSURE;
}
