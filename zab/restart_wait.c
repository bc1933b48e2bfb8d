/* Implements the rule RestartWaits (docs/internals/zab.md#the-restart-wait).
 *
 * A restarted voter cannot know that its disk is current. If the disk has
 * reverted to an older copy, transactions that this voter committed together
 * with the absent voters now exist only on the absent voters. An election that
 * depends on a restarted voter therefore waits for the absent voters, unless a
 * voter that kept running can rule out such transactions.
 *
 * All bitmasks are indexed by member index, except for the witnesses in a VOTE,
 * which are indexed by rank because member indexes differ between servers. */
#include "zab/zab_internal.h"

void restart_wait_init(struct zab *zab)
{
    if (zab->config.bootstrap) {
        zab->config.ticks_restart_wait = 0;
    }
    zab->restart.restarted =
        zab->config.ticks_restart_wait != 0 && !zab_is_recovering(zab);
}

/* ---- Sets of voters */

/* Returns the voters in either list of the last membership record. */
static uint64_t listed_voters(const struct zab *zab)
{
    return zab->quorum.now.voters | zab->quorum.old.voters;
}

/* Returns the bit that represents a voter in the witnesses of a VOTE. The bit's
 * position is the number of voters with a lower ID. */
static uint64_t rank_bit(const struct zab *zab, size_t voter)
{
    size_t rank = 0;

    for (uint64_t left = listed_voters(zab); left != 0; left &= left - 1) {
        rank += zab->peers[__builtin_ctzll(left)].id < zab->peers[voter].id;
    }
    return zab_bit(rank);
}

/* Returns this server and the peers to which it has a link of any kind. */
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

/* Returns the restarted servers, including this server if it is one. */
static uint64_t restarted_servers(const struct zab *zab)
{
    uint64_t found = zab->restart.restarted ? zab_bit(zab->self) : 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].known && zab->peers[i].vote.restarted) {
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

/* Returns this server and the peers that vote for or follow the candidate, so
 * that their histories are no more recent than the candidate's. The follower of
 * an established leader shows this only by accepting the leader's epoch. */
static uint64_t supporters_of(const struct zab *zab, uint64_t candidate)
{
    size_t index = zab_member_index(zab, candidate);
    uint64_t found = zab_bit(zab->self);
    uint32_t epoch = 0;

    if (index == SIZE_MAX) {
        return found;
    }
    if (index == zab->self && zab->role == ZAB_LEADING) {
        epoch = zab->epochs.current;
    } else if (zab->peers[index].known &&
               zab->peers[index].vote.state == PEER_ESTABLISHED) {
        epoch = zab->peers[index].vote.epoch;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];
        /* A later record may have given the vote to the peer's new disk. */
        bool has_vote =
            peer->electable || peer->vote.members > members_record_zxid(zab);

        if (peer->known && has_vote && peer->vote.candidate == candidate &&
            (epoch == 0 || peer->vote.epoch == epoch)) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns true if the servers are a quorum of one member list, whichever
 * machines are using their IDs at present. */
static bool is_quorum_of(const struct quorum_votes *list, uint64_t servers)
{
    struct quorum quorum = {.now = *list};

    quorum.now.absent = 0;
    return list->voters != 0 && quorum_reached(&quorum, servers);
}

/* Returns true if one of the restarted voters forms a quorum of the list with
 * the absent voters. The voters are tried one at a time, because the rule
 * protects against one outdated disk. A voter that is a quorum by itself may
 * hold the only copy of a transaction, so no wait can protect its disk. */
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

/* ---- Evidence that a voter has missed nothing */

/* Returns the time in ticks, including the ticks that this process missed. */
static uint64_t real_ticks(const struct zab *zab)
{
    return zab->ticks + zab->restart.ticks_missed;
}

/* Returns true shortly after a pause of this process. The inputs that queued up
 * during the pause may describe the distant past. */
static bool was_just_paused(const struct zab *zab)
{
    return zab->ticks < zab->restart.distrust_until;
}

/* Returns when the evidence about a peer expires if that peer begins its wait
 * now. The leader timeout allows for the delay of the peer's messages. */
static uint64_t evidence_deadline(const struct zab *zab)
{
    uint32_t wait = zab->config.ticks_restart_wait;
    uint32_t margin = zab->config.ticks_leader_timeout;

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

        if (i != peer && (from->vote.witnesses & rank_bit(zab, i)) != 0) {
            witnesses |= zab_bit(i);
        }
    }
    from->exit = (struct peer_exit){.witnesses = witnesses,
                                    .until = evidence_deadline(zab),
                                    .epoch = zab->requested.current,
                                    .members = from->vote.members};
}

/* Discards the evidence about peers that are running with confirmed data. Also
 * extends the evidence about a restarted peer that is still loading its data,
 * because that peer's wait has not begun. */
static void update_evidence(struct zab *zab)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *peer = &zab->peers[i];

        if (!peer->known) {
            continue;
        }
        if (!peer->vote.restarted) {
            peer->exit = (struct peer_exit){0};
        } else if (peer->vote.candidate == 0 && !was_just_paused(zab) &&
                   real_ticks(zab) < peer->exit.until) {
            peer->exit.until = evidence_deadline(zab);
        }
    }
}

/* Returns the voters that have committed nothing without the trusted voters.
 * Such a voter exited while its witnesses, which are all trusted, held its
 * transactions. If it has restarted, its wait for them cannot be over yet. */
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

/* Returns true if this server kept running, and knows that no quorum has
 * committed a transaction without one of the supporters that kept running. */
static bool can_end_wait(const struct zab *zab, uint64_t supporters)
{
    uint64_t recovering = recovering_peers(zab);
    uint64_t trusted = supporters & ~restarted_servers(zab) & ~recovering;
    uint64_t others;

    if (zab->restart.restarted || zab_is_recovering(zab) ||
        was_just_paused(zab)) {
        return false;
    }
    others = ~(trusted | recovering | accounted_voters(zab, trusted));
    return !is_quorum_of(&zab->quorum.now, others) &&
           !is_quorum_of(&zab->quorum.old, others);
}

/* Returns true if the connected voters hold every committed transaction that
 * this server has stored. For a follower, the leader holds them. */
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

/* Updates our witnesses, which are the voters that we can reach. A voter that
 * has disconnected remains a witness for as long as it may hold the only other
 * copy of a committed transaction. */
static void update_witnesses(struct zab *zab, uint64_t connected)
{
    struct zab_restart *restart = &zab->restart;

    if (connected_voters_hold_commits(zab, connected)) {
        restart->witnesses = 0;
    }
    restart->witnesses |= connected;
    restart->witness_ranks = 0;
    for (uint64_t left = restart->witnesses & listed_voters(zab); left != 0;
         left &= left - 1) {
        restart->witness_ranks |= rank_bit(zab, (size_t)__builtin_ctzll(left));
    }
}

/* Returns this server and the peers that have accepted our leader's epoch. */
static uint64_t servers_in_our_epoch(const struct zab *zab)
{
    uint64_t found = zab_bit(zab->self);

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_vote *vote = &zab->peers[i].vote;

        if (vote->state != PEER_LOOKING && vote->epoch == zab->link.epoch) {
            found |= zab_bit(i);
        }
    }
    return found;
}

/* Returns the supporters that cannot be ahead of the candidate. If the
 * candidate has restarted, a peer may still be supporting the previous process,
 * which had a longer log. Such a peer does not name the candidate's zxid. */
static uint64_t current_supporters_of(const struct zab *zab, uint64_t candidate)
{
    size_t index = zab_member_index(zab, candidate);
    uint64_t found = supporters_of(zab, candidate);
    const struct zab_peer *leader;

    if (index == SIZE_MAX) {
        return found;
    }
    /* The VOTEs of our followers may be stale. The followers could have elected
     * another leader with a voter that has since restarted and reconnected. */
    if (index == zab->self && zab->phase >= ZAB_PHASE_SYNC &&
        zab->rounds.confirmed < zab->restart.confirm_round) {
        return zab_bit(zab->self);
    }
    if (index == zab->self) {
        return found;
    }
    /* A peer that has only voted may already have promised the new epoch to
     * another leader, together with a voter that has forgotten its promise. */
    if (zab_is_learner(zab) && zab->link.epoch != 0) {
        found &= servers_in_our_epoch(zab);
    }
    leader = &zab->peers[index];
    if (leader->known && !leader->vote.restarted) {
        return found;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        if (!leader->known || leader->vote.zxid == 0 ||
            zab->peers[i].vote.zxid != leader->vote.zxid) {
            found &= ~zab_bit(i);
        }
    }
    return found | zab_bit(zab->self);
}

/* Returns true if the election has chosen a restarted server, and our log has
 * not grown beyond the zxid that this server had in the election. */
static bool has_elected_restarted(const struct zab *zab, uint64_t leader)
{
    size_t index = zab_member_index(zab, leader);

    return index != SIZE_MAX &&
           (restarted_servers(zab) & zab_bit(index)) != 0 &&
           zab->election.vote.candidate == leader &&
           zab->logged <= zab->election.vote.zxid;
}

void restart_wait_fill_vote(const struct zab *zab, struct zab_vote *vote)
{
    if (zab->config.ticks_restart_wait == 0) {
        return;
    }
    vote->restarted = zab->restart.restarted;
    /* Name no witnesses after losing the leader or the quorum, so that a peer
     * does not take a link that we then close for the end of this process. */
    if (!vote->restarted && zab->peers[zab->self].voter &&
        (zab->role != ZAB_LOOKING || zab->resigning)) {
        vote->witnesses = zab->restart.witness_ranks;
    }
    if (has_elected_restarted(zab, vote->candidate)) {
        vote->zxid = zab->election.vote.zxid;
    }
    vote->ends_wait =
        vote->candidate != 0 && restarted_servers(zab) != 0 &&
        can_end_wait(zab, current_supporters_of(zab, vote->candidate));
}

/* ---- The wait */

/* Returns true if this server could lead or follow if it did not have to wait.
 * Only such time counts as waiting, so that a voter that has been running alone
 * still waits when a second voter appears. */
static bool could_have_leader(const struct zab *zab, uint64_t connected)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].known && zab->peers[i].vote.state >= PEER_LEADING) {
            return true;
        }
    }
    return quorum_reached(&zab->quorum, connected & ~recovering_peers(zab));
}

void restart_wait_on_late_tick(struct zab *zab, uint32_t ticks_late)
{
    zab->restart.ticks_missed += ticks_late;
    if (ticks_late >= zab->config.ticks_leader_timeout) {
        zab->restart.distrust_until =
            zab->ticks + zab->config.ticks_leader_timeout;
    }
}

void restart_wait_on_link_up(struct zab *zab)
{
    zab->restart.confirm_round = zab->rounds.sent + 1;
}

void restart_wait_update(struct zab *zab)
{
    uint64_t connected;

    if (zab->config.ticks_restart_wait == 0) {
        return;
    }
    connected = connected_servers(zab);
    if (zab->role != ZAB_LOOKING || zab_is_recovering(zab)) {
        zab->restart.restarted = false;
    }
    if (zab->role != ZAB_LOOKING || !could_have_leader(zab, connected)) {
        zab->restart.wait_ends = 0;
        zab->restart.expired = false;
        zab->restart.absent = 0;
    }
    if (zab->role == ZAB_LEADING && restarted_servers(zab) != 0 &&
        zab->rounds.wanted < zab->restart.confirm_round) {
        zab->rounds.wanted = zab->restart.confirm_round;
    }
    update_witnesses(zab, connected);
    update_evidence(zab);
}

/* Returns true if `ends_wait` in this VOTE applies to our present wait. */
static bool may_end_wait(const struct zab *zab, const struct zab_vote *vote)
{
    size_t leader = zab_member_index(zab, vote->candidate);

    /* A promise can overtake the VOTE, which uses another link. */
    if (zab->phase == ZAB_PHASE_DISCOVERY) {
        return vote->state == PEER_FOLLOWING && vote->epoch == zab->epoch &&
               vote->candidate == zab->config.self_id;
    }
    /* Only an established leader can confirm that it still has a quorum. */
    return vote->state != PEER_FOLLOWING || leader == SIZE_MAX ||
           !zab->peers[leader].known ||
           zab->peers[leader].vote.state != PEER_ESTABLISHED;
}

/* Returns true if this server or another supporter can end the wait. A peer
 * with an older membership record may not know all voters. */
static bool supporter_ends_wait(const struct zab *zab, uint64_t supporters)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_vote *vote = &zab->peers[i].vote;

        if (i != zab->self && (supporters & zab_bit(i)) != 0 &&
            vote->ends_wait && may_end_wait(zab, vote) &&
            vote->members >= members_record_zxid(zab)) {
            return true;
        }
    }
    return can_end_wait(zab, supporters);
}

/* Returns true if the supporters of a leader are not sufficient yet, because of
 * the restarted voters among `suspects`. Starts the timer if necessary. */
static bool must_wait(struct zab *zab, uint64_t supporters, uint64_t suspects)
{
    struct zab_restart *restart = &zab->restart;
    uint32_t wait = zab->config.ticks_restart_wait;
    uint64_t restarted = restarted_servers(zab) & supporters & suspects;
    uint64_t absent = listed_voters(zab) & ~supporters & ~recovering_peers(zab);

    restart->absent = 0;
    if (wait == 0 || zab->quorum.one_of_two ||
        !(list_depends_on(&zab->quorum.now, restarted, absent) ||
          list_depends_on(&zab->quorum.old, restarted, absent))) {
        return false;
    }
    if (supporter_ends_wait(zab, supporters)) {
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

bool restart_wait_delays_discovery(struct zab *zab)
{
    /* An epoch change without an election continues with the same history. */
    return zab->role == ZAB_LOOKING &&
           must_wait(zab, zab->discovery.promises, UINT64_MAX);
}

bool restart_wait_delays_join(struct zab *zab, uint64_t leader)
{
    /* The other followers have already decided for themselves. */
    return must_wait(zab, supporters_of(zab, leader), zab_bit(zab->self));
}
