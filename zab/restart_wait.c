/* Implements the rule RestartWaits (docs/internals/zab.md#the-restart-wait).
 *
 * A restarted voter cannot know that its disk is current. If the disk has
 * reverted to an older copy, transactions that this voter committed together
 * with the absent voters now exist only on the absent voters. An election that
 * depends on a restarted voter therefore waits for the absent voters, unless a
 * voter that kept running can rule out such transactions.
 *
 * VOTEs can be stale, so the leader enforces the rule with PING rounds: at the
 * end of discovery, and for each restarted voter that connects later.
 *
 * All bitmasks are indexed by member index, except for those in a VOTE, which
 * are indexed by rank because member indexes differ between servers. */
#include "zab/zab_internal.h"

/* A silent election link stays open for at most this long plus the longest
 * message delay (docs/internals/peer-protocol.md#timeouts). Until then, the
 * peer's last VOTE appears current. */
#define SILENT_LINK_TICKS 75U

void restart_wait_init(struct zab *zab)
{
    /* The absent voters of a fresh import may still run ZooKeeper, and then
     * never connect. */
    zab->restart.restarted = zab->config.ticks_restart_wait != 0 &&
                             !zab_is_recovering(zab) &&
                             !zab_is_fresh_import(zab);
}

/* ---- Sets of voters */

/* Returns the voters in either list of the last membership record. */
static uint64_t listed_voters(const struct zab *zab)
{
    return zab->quorum.now.voters | zab->quorum.old.voters;
}

/* Converts the voters among `servers` into a bitmask for a VOTE. The position
 * of a voter's bit is the number of voters with a lower ID. */
static uint64_t ranks_of(const struct zab *zab, uint64_t servers)
{
    uint64_t voters = listed_voters(zab), ranks = 0;

    for (uint64_t rest = servers & voters; rest != 0; rest &= rest - 1) {
        uint64_t id = zab->peers[__builtin_ctzll(rest)].id;
        size_t rank = 0;

        for (uint64_t left = voters; left != 0; left &= left - 1) {
            rank += zab->peers[__builtin_ctzll(left)].id < id;
        }
        ranks |= zab_bit(rank);
    }
    return ranks;
}

/* Returns this server and all peers that are connected by any link. */
static uint64_t connected_servers(const struct zab *zab)
{
    uint64_t found = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        for (size_t link = 0; link < PEER_LINKS_COUNT; link++) {
            found |= zab->peers[i].up[link] ? zab_bit(i) : 0;
        }
    }
    return found;
}

/* Returns the restarted servers, which can include this server. */
static uint64_t restarted_servers(const struct zab *zab)
{
    uint64_t found = zab->restart.restarted ? zab_bit(zab->self) : 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if ((peer->known && peer->vote.restarted) ||
            (peer->sync.restarted && peer->sync.stage < LEARNER_ACKED)) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns the peers that report that they have no valid data. */
static uint64_t recovering_peers(const struct zab *zab)
{
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].known && zab->peers[i].vote.recovering) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns this server and the peers that vote for or follow the candidate. */
static uint64_t supporters_of(const struct zab *zab, uint64_t candidate)
{
    uint64_t found = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];
        /* A later record may have made the peer's new disk a voter. */
        bool has_vote =
            peer->electable || peer->vote.members > members_record_zxid(zab);

        if (peer->known && has_vote && peer->vote.candidate == candidate) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns true if the servers form a quorum of one member list, regardless of
 * which disks currently use their IDs. */
static bool is_quorum_of(const struct quorum_votes *list, uint64_t servers)
{
    struct quorum quorum = {.now = *list};

    quorum.now.absent = 0;
    return list->voters != 0 && quorum_reached(&quorum, servers);
}

/* Returns true if a restarted voter and the absent voters form a quorum of the
 * list. Checks each restarted voter separately, because the rule protects
 * against only one outdated disk. Skips a voter that is a quorum alone, because
 * no wait can recover a transaction that only this voter stored. */
static bool list_depends_on(const struct quorum_votes *list, uint64_t restarted,
                            uint64_t absent)
{
    for (uint64_t left = restarted & list->voters; left != 0;
         left &= left - 1) {
        uint64_t voter = left & -left;

        if (!is_quorum_of(list, voter) && is_quorum_of(list, absent | voter)) {
            return true;
        }
    }
    return false;
}

/* Returns true if one of the restarted voters may have committed a transaction
 * together with the absent voters. */
static bool depends_on(const struct zab *zab, uint64_t restarted,
                       uint64_t absent)
{
    return zab->config.ticks_restart_wait != 0 && !zab->quorum.one_of_two &&
           (list_depends_on(&zab->quorum.now, restarted, absent) ||
            list_depends_on(&zab->quorum.old, restarted, absent));
}

/* Returns true if a voter can be a quorum of the list alone, by its weight or
 * with a quorum oracle. */
static bool allows_quorum_of_one(const struct quorum_votes *list)
{
    for (uint64_t left = list->voters; left != 0; left &= left - 1) {
        if (is_quorum_of(list, left & -left)) {
            return true;
        }
    }
    return __builtin_popcountll(list->voters) == 2;
}

/* ---- Evidence that a voter has missed nothing */

/* Returns the time in ticks, including the ticks that this process missed. */
static uint64_t real_ticks(const struct zab *zab)
{
    return zab->ticks + zab->restart.ticks_missed;
}

/* Returns true shortly after a pause of this process, while the queued inputs
 * may be stale. */
static bool was_just_paused(const struct zab *zab)
{
    return zab->ticks < zab->restart.distrust_until;
}

/* Returns the longest expected delay of a peer's message, in ticks. */
static uint32_t message_delay_max(const struct zab *zab)
{
    uint32_t ticks = zab->timeouts.round_trip * ZAB_SILENCE_ROUND_TRIPS;

    return ticks > zab->config.ticks_leader_timeout
               ? ticks
               : zab->config.ticks_leader_timeout;
}

/* Returns the tick at which the evidence about a peer expires, assuming that
 * the peer had not begun to wait `margin` ticks ago. */
static uint64_t evidence_deadline(const struct zab *zab, uint32_t margin)
{
    uint32_t wait = zab->config.ticks_restart_wait;

    return real_ticks(zab) + (wait > margin ? wait - margin : 0);
}

void restart_wait_on_closed(struct zab *zab, size_t peer)
{
    struct zab_peer *from = &zab->peers[peer];
    uint64_t witnesses = 0;

    if (!from->known || from->vote.witnesses == 0 ||
        from->vote.members != members_record_zxid(zab) ||
        was_just_paused(zab)) {
        return;
    }
    for (uint64_t left = listed_voters(zab); left != 0; left &= left - 1) {
        size_t i = (size_t)__builtin_ctzll(left);

        if (i != peer &&
            (from->vote.witnesses & ranks_of(zab, zab_bit(i))) != 0) {
            witnesses |= zab_bit(i);
        }
    }
    /* After a restart, the peer may not have to wait for so few witnesses. */
    if (!depends_on(zab, zab_bit(peer), witnesses)) {
        return;
    }
    from->exit = (struct peer_exit){
        .witnesses = witnesses,
        .until = evidence_deadline(zab, message_delay_max(zab)),
        .epoch = zab->requested.current,
        .members = from->vote.members};
}

/* Discards the evidence about peers that are running with confirmed data.
 * Extends the evidence about restarted peers that are still loading data,
 * because those peers have not begun an election or a wait. */
static void update_evidence(struct zab *zab)
{
    uint64_t extended =
        evidence_deadline(zab, 2 * message_delay_max(zab) + SILENT_LINK_TICKS);

    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *peer = &zab->peers[i];

        if (!peer->known) {
            continue;
        }
        if (!peer->vote.restarted) {
            peer->exit = (struct peer_exit){0};
        } else if (peer->vote.round == 0 && !was_just_paused(zab) &&
                   real_ticks(zab) < peer->exit.until &&
                   peer->exit.until < extended) {
            peer->exit.until = extended;
        }
    }
}

/* Returns the voters that cannot have committed anything without the trusted
 * voters. Such a voter named only trusted witnesses, including this server, and
 * exited too recently to have restarted and completed the restart wait. */
static uint64_t accounted_voters(const struct zab *zab, uint64_t trusted)
{
    uint32_t epoch = zab->phase == ZAB_PHASE_ELECTION ? zab->election.vote.epoch
                                                      : zab->requested.current;
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct peer_exit *exit = &zab->peers[i].exit;

        if (real_ticks(zab) < exit->until && exit->epoch == epoch &&
            exit->members == members_record_zxid(zab) &&
            (exit->witnesses & zab_bit(zab->self)) != 0 &&
            (exit->witnesses & ~trusted) == 0) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns the supporters that kept running and have data. */
static uint64_t trusted_among(const struct zab *zab, uint64_t supporters)
{
    return supporters & ~restarted_servers(zab) & ~recovering_peers(zab);
}

/* Returns true if this server kept running, and knows that no quorum has
 * committed a transaction without one of the supporters that kept running. */
static bool can_end_wait(const struct zab *zab, uint64_t supporters)
{
    uint64_t trusted = trusted_among(zab, supporters);
    uint64_t others;

    if (zab->restart.restarted || zab_is_recovering(zab) ||
        was_just_paused(zab)) {
        return false;
    }
    /* Count recovering voters too, because their VOTEs may be stale. */
    others = ~(trusted | accounted_voters(zab, trusted));
    return !is_quorum_of(&zab->quorum.now, others) &&
           !is_quorum_of(&zab->quorum.old, others);
}

/* Returns true if the connected voters hold every committed transaction that
 * this server has stored. This is always true on a follower, because the leader
 * holds those transactions. */
static bool connected_voters_hold_commits(const struct zab *zab,
                                          uint64_t connected)
{
    uint64_t holders = zab_bit(zab->self);

    if (!zab_is_established(zab)) {
        return zab->role == ZAB_FOLLOWING;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        holders |= zab->leader.acked[i] >= zab->committed ? zab_bit(i) : 0;
    }
    return quorum_reached(&zab->quorum, holders & connected);
}

/* Returns the peers that have no candidate and no quorum link to this server,
 * for example because their disks hang. Such peers cannot help this server to
 * commit a transaction. */
static uint64_t abstaining_peers(const struct zab *zab)
{
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->known && peer->vote.candidate == 0 &&
            !peer->up[PEER_LINK_LEADER] && !peer->up[PEER_LINK_LEARNER]) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Updates the witnesses, which are the voters that this server can reach. A
 * disconnected voter remains a witness while that voter may hold the only other
 * copy of a committed transaction. */
static void update_witnesses(struct zab *zab, uint64_t connected)
{
    struct zab_restart *restart = &zab->restart;

    if (connected_voters_hold_commits(zab, connected)) {
        restart->witnesses = 0;
    }
    restart->witnesses |= connected;
    restart->witness_ranks = ranks_of(zab, restart->witnesses);
}

void restart_wait_fill_vote(const struct zab *zab, struct zab_vote *vote)
{
    if (zab->config.ticks_restart_wait == 0) {
        return;
    }
    vote->restarted = zab->restart.restarted;
    vote->enforces_wait =
        zab->config.ticks_restart_wait == ZAB_WAIT_UNLIMITED &&
        zab_is_leader(zab) && !allows_quorum_of_one(&zab->quorum.now) &&
        !allows_quorum_of_one(&zab->quorum.old);
    /* Name no witnesses after losing the leader or the quorum, so that a peer
     * cannot mistake a closed link for the exit of this process. */
    if (!vote->restarted && zab->peers[zab->self].voter &&
        (zab->role != ZAB_LOOKING || zab->resigning)) {
        vote->witnesses = zab->restart.witness_ranks;
    }
    if (vote->candidate != 0 && zab->peers[zab->self].voter &&
        (zab->role == ZAB_LOOKING || restarted_servers(zab) != 0)) {
        uint64_t supporters = supporters_of(zab, vote->candidate);

        if (can_end_wait(zab, supporters)) {
            vote->ends_wait = ranks_of(zab, trusted_among(zab, supporters));
        }
    }
}

/* ---- The wait */

/* Returns true if this server could lead or follow, apart from the restart
 * wait. The timer runs only in this state, so that a voter that has been
 * running alone still waits when a second voter connects. */
static bool could_have_leader(const struct zab *zab, uint64_t connected)
{
    uint64_t voting = connected;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->known && peer->vote.state >= PEER_LEADING) {
            return true;
        }
        /* A candidate with a different record may need fewer votes. */
        if (members_peer_record_differs(zab, i) &&
            peer->vote.candidate == peer->id) {
            return true;
        }
        /* A recovering peer votes only if it was started with --bootstrap. */
        if (peer->known && peer->vote.recovering && peer->vote.candidate == 0) {
            voting &= ~zab_bit(i);
        }
    }
    return quorum_reached(&zab->quorum, voting);
}

void restart_wait_on_late_tick(struct zab *zab, uint32_t ticks_late)
{
    zab->restart.ticks_missed += ticks_late;
    if (ticks_late >= zab->config.ticks_leader_timeout) {
        zab->restart.distrust_until = zab->ticks + message_delay_max(zab);
    }
}

void restart_wait_update(struct zab *zab)
{
    uint64_t connected;

    if (zab->config.ticks_restart_wait == 0) {
        return;
    }
    connected = connected_servers(zab);
    /* An observer master cannot confirm that the server has missed nothing. */
    if ((zab->role != ZAB_LOOKING && !zab->link.via_observer_master) ||
        zab_is_recovering(zab)) {
        zab->restart.restarted = false;
    }
    if (zab->role != ZAB_LOOKING || !could_have_leader(zab, connected)) {
        zab->restart.wait_ends = 0;
        zab->restart.expired = false;
        zab->restart.absent = 0;
    }
    update_witnesses(zab, connected & ~abstaining_peers(zab));
    update_evidence(zab);
}

/* Returns true if `ends_wait` in the VOTE applies to the current wait. */
static bool may_end_wait(const struct zab *zab, const struct zab_vote *vote,
                         uint64_t supporters)
{
    /* A peer with an older membership record may not know all voters. */
    if (zab->phase != ZAB_PHASE_DISCOVERY) {
        return vote->members >= members_record_zxid(zab);
    }
    /* Verify the sender's set of trusted voters, which may be stale. */
    return vote->state == PEER_FOLLOWING && vote->epoch == zab->epoch &&
           vote->candidate == zab->config.self_id &&
           vote->members == members_record_zxid(zab) &&
           (vote->ends_wait & ~ranks_of(zab, trusted_among(zab, supporters))) ==
               0;
}

/* Returns true if the supporters that kept running can end the wait. In
 * discovery, all of these supporters must agree, because a voter that exited
 * may have rejoined through one witness without the other witnesses
 * noticing. */
static bool supporters_end_wait(const struct zab *zab, uint64_t supporters)
{
    uint64_t trusted = trusted_among(zab, supporters);
    uint64_t ending = can_end_wait(zab, supporters) ? zab_bit(zab->self) : 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (i != zab->self && (trusted & zab_bit(i)) != 0 && peer->known &&
            peer->vote.ends_wait != 0 &&
            may_end_wait(zab, &peer->vote, supporters)) {
            ending |= zab_bit(i);
        }
    }
    return ending != 0 && (zab->phase != ZAB_PHASE_DISCOVERY ||
                           (trusted & listed_voters(zab) & ~ending) == 0);
}

/* Returns true if the leader depends on a restarted voter in `suspects`, and
 * the wait has neither ended early nor expired. Starts the timer if
 * necessary. */
static bool must_wait(struct zab *zab, uint64_t supporters, uint64_t suspects)
{
    struct zab_restart *restart = &zab->restart;
    uint32_t wait = zab->config.ticks_restart_wait;
    uint64_t restarted = restarted_servers(zab) & supporters & suspects;
    uint64_t absent = listed_voters(zab) & ~supporters & ~recovering_peers(zab);

    restart->absent = 0;
    if (!depends_on(zab, restarted, absent)) {
        return false;
    }
    if (supporters_end_wait(zab, supporters)) {
        ZAB_MARK(zab, RESTART_WAIT_ENDED);
        return false;
    }
    if (restart->wait_ends == 0) {
        restart->wait_ends =
            wait == ZAB_WAIT_UNLIMITED ? UINT64_MAX : zab->ticks + wait;
    }
    if (zab->ticks >= restart->wait_ends) {
        ZAB_MARK(zab, RESTART_WAIT_EXPIRED);
        zab->counts.restart_waits_expired += restart->expired ? 0 : 1;
        restart->expired = true;
        return false;
    }
    restart->absent = absent;
    return true;
}

bool restart_wait_delays_election(struct zab *zab)
{
    return must_wait(zab, supporters_of(zab, zab->election.vote.candidate),
                     UINT64_MAX);
}

bool restart_wait_delays_discovery(struct zab *zab, uint64_t promises)
{
    /* An in-place epoch change keeps the history, and so needs no wait. */
    return zab->role == ZAB_LOOKING && must_wait(zab, promises, UINT64_MAX);
}

bool restart_wait_delays_join(struct zab *zab, uint64_t leader)
{
    const struct zab_peer *peer = &zab->peers[zab_member_index(zab, leader)];

    /* Leave the wait to a leader with another membership record, because our
     * record may list voters that never connect to that leader. */
    if (peer->known && peer->vote.enforces_wait &&
        peer->vote.members != members_record_zxid(zab)) {
        zab->restart.absent = 0;
        return false;
    }
    /* Check only this server, because each follower applies the rule. */
    return must_wait(zab, supporters_of(zab, leader), zab_bit(zab->self));
}

void restart_wait_on_late_learner(struct zab *zab, size_t peer)
{
    struct learner_sync *sync = &zab->peers[peer].sync;
    uint64_t self = zab_bit(zab->self);

    if (sync->restarted && depends_on(zab, zab_bit(peer), ~self) &&
        !can_end_wait(zab, self)) {
        sync->voting = false;
    }
}
