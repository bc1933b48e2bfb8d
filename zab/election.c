/* Implements leader election. Each server sends its VOTE to all peers whenever
 * the vote changes, and decides based on the latest VOTE from each peer.
 *
 * The election only has to terminate, because safety is provided by the
 * promises of the discovery phase. To ensure termination, a server that failed
 * as leader is avoided for a random backoff period, and undecided rounds time
 * out. Otherwise, servers with only partial connectivity could keep voting for
 * different candidates forever (ZOOKEEPER-569). */
#include "base/check.h"
#include "zab/zab_internal.h"

/* Highest valid round number. Only a faulty peer sends a higher one. */
#define ROUND_MAX (UINT64_MAX - 1)
/* Minimum time for which we do not vote for the candidate of a round that timed
 * out. */
#define CANDIDATE_BACKOFF_TICKS 25U
/* Initial time for which we neither follow nor vote for a failed leader. The
 * time doubles with each consecutive failure. */
#define FAILED_LEADER_BACKOFF_TICKS 2U
#define FAILURES_MAX 5U

/* Returns true if this server or any peer that has sent a VOTE has a membership
 * record. */
static bool any_membership_record_known(const struct zab *zab)
{
    bool records = members_record_zxid(zab) != 0;

    for (size_t i = 0; i < zab->peers_count && !records; i++) {
        records = zab->peers[i].known && zab->peers[i].vote.members != 0;
    }
    return records;
}

/* Returns true if this is the first election of a new ensemble, in which no
 * data can be lost. Returns false on a server that had data and lost it. */
static bool is_first_election(const struct zab *zab)
{
    /* Check whether the ensemble can still be new. A membership record proves
     * that it already exists. A record reported by a peer counts too, because
     * the local files may be out of date (rule Founders in
     * docs/internals/zab.md). */
    bool founders =
        !any_membership_record_known(zab) && !zab->config.members_of_record;

    if (members_has_single_voter(zab) && founders) {
        /* An accepted epoch without a current epoch means that this server was
         * synchronizing from another leader, so the ensemble is not new. */
        return (zab->epochs.accepted == 0 && !zab->data_lost) ||
               zab->config.bootstrap;
    }
    if (zab->logged != 0) {
        return false;
    }
    if (zab->config.bootstrap) {
        return true;
    }
    if (zab->data_lost || !founders) {
        return false;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->voter && i != zab->self &&
            !(peer->known && peer->vote.no_log)) {
            return false;
        }
    }
    return true;
}

bool zab_may_vote(const struct zab *zab)
{
    /* Only voters vote as long as no membership record exists. Afterwards, a
     * non-voter votes too, because a record that it has not received may make
     * it a voter (rule WhoIsAsked in docs/internals/zab.md). */
    if ((!zab->peers[zab->self].voter && !any_membership_record_known(zab)) ||
        zab->snap.state == SNAP_ENDING) {
        return false;
    }
    return !zab_is_recovering(zab) || is_first_election(zab);
}

static void reset_round_deadline(struct zab *zab)
{
    uint64_t ticks = timeouts_round(zab);

    zab->election.round_ends =
        zab->ticks + ticks + prng_below(&zab->prng, ticks / 2);
}

static void start_new_round(struct zab *zab)
{
    /* Stop at the maximum round number. All servers then stay in that round, so
     * their votes still match. */
    if (zab->election.round < ROUND_MAX) {
        zab->election.round++;
    }
    zab->election.vote = (struct zab_vote){0};
    zab->election.since = zab->ticks;
    zab->election.has_quorum = false;
    reset_round_deadline(zab);
}

bool zab_ready_for_election(const struct zab *zab)
{
    return zab->tree == ZAB_TREE_LOADED && zab->snap.state != SNAP_ENDING;
}

/* Returns true if the VOTEs show that a quorum, including the leader itself,
 * follows the given leader. */
static bool leader_has_quorum(const struct zab *zab, size_t leader)
{
    uint64_t followers = zab_bit(leader);

    if (members_peer_record_differs(zab, leader) &&
        zab->election.vote.candidate == zab->peers[leader].id) {
        /* We voted for this leader, but cannot count its quorum because it uses
         * a different membership record. Trust that our vote was enough to
         * elect it. */
        return true;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->known && peer->vote.state == PEER_FOLLOWING &&
            peer->vote.candidate == zab->peers[leader].id) {
            followers |= zab_bit(i);
        }
    }
    return members_votes_are_quorum(zab, followers);
}

/* Returns true if `leader` is a better server to join than `best`, which is
 * SIZE_MAX if none has been found yet. Prefers the established leader with the
 * highest epoch, and then a newly elected leader that a quorum follows. */
static bool is_better_leader(const struct zab *zab, size_t leader, size_t best)
{
    const struct zab_peer *peer = &zab->peers[leader];

    if (peer->vote.state == PEER_LEADING) {
        return best == SIZE_MAX && leader_has_quorum(zab, leader);
    }
    return peer->vote.state == PEER_ESTABLISHED &&
           (best == SIZE_MAX ||
            zab->peers[best].vote.state != PEER_ESTABLISHED ||
            peer->vote.epoch > zab->peers[best].vote.epoch);
}

static bool candidate_is_in_backoff(const struct zab *zab, size_t peer)
{
    return zab->ticks < zab->peers[peer].backoff_until;
}

/* Returns true if we accept that the peer may lead. A peer decides this from
 * its active membership records. Even with the same last record, those may
 * differ from ours, because the peer may not know that the record is committed
 * (rule WhoIsAsked in docs/internals/zab.md). */
static bool peer_may_lead(const struct zab *zab, size_t peer)
{
    return zab->peers[peer].electable || members_record_zxid(zab) != 0 ||
           members_peer_record_differs(zab, peer);
}

/* Returns the member index of an existing leader that we can join without an
 * election round, or SIZE_MAX if there is none. */
static size_t find_leader(const struct zab *zab)
{
    size_t best = SIZE_MAX;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (!peer->known || candidate_is_in_backoff(zab, i) ||
            !peer_may_lead(zab, i) || peer->vote.candidate != peer->id) {
            continue;
        }
        if (is_better_leader(zab, i, best)) {
            best = i;
        }
    }
    return best;
}

/* Picks a random voter to use as observer master and returns its member index,
 * or SIZE_MAX if there is none. Skips voters that are known not to be following
 * a leader, because they would refuse the connection. */
static size_t pick_observer_master(struct zab *zab)
{
    size_t best = SIZE_MAX;
    uint64_t count = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];
        /* A voter that is a quorum by itself has no followers and accepts
         * observers directly. */
        bool alone = zab_is_quorum(zab, zab_bit(i));

        if (peer->voter && !candidate_is_in_backoff(zab, i) &&
            (!peer->known || peer->vote.state == PEER_FOLLOWING || alone) &&
            prng_below(&zab->prng, ++count) == 0) {
            best = i;
        }
    }
    return best;
}

/* Joins the highest election round of any voter that is taking part in the
 * election. If this server is not a voter according to its own membership
 * record, it joins that round even if its own round is higher, because it votes
 * only when other servers need its vote. */
static void join_latest_round(struct zab *zab)
{
    bool asked = !zab->peers[zab->self].voter &&
                 zab->election.vote.candidate == 0 && zab_may_vote(zab);
    uint64_t round = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (members_accept_vote(zab, i) && peer->vote.state == PEER_LOOKING &&
            peer->vote.candidate != 0 && peer->vote.round > round) {
            round = peer->vote.round;
        }
    }
    if (round > zab->election.round ||
        (asked && round > 0 && round < zab->election.round)) {
        ZAB_MARK(zab, ELECTION_ROUND_BEHIND);
        zab->election.round = round - 1;
        start_new_round(zab);
    }
}

/* Returns true if the candidate is another connected server that votes for
 * itself or is leading, and that we are not currently avoiding. */
static bool is_valid_candidate(const struct zab *zab, uint64_t candidate)
{
    size_t index = zab_member_index(zab, candidate);
    const struct zab_peer *peer;

    if (index == SIZE_MAX || index == zab->self) {
        return false;
    }
    peer = &zab->peers[index];
    return peer->known && peer->vote.candidate == candidate &&
           !candidate_is_in_backoff(zab, index);
}

/* Returns true if all connected voters can rank the candidates by health. An
 * election would not converge if some voters ranked them differently. */
static bool all_voters_report_health(const struct zab *zab)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->known && peer->voter && !peer->health.known) {
            return false;
        }
    }
    return true;
}

/* Returns true if vote a beats vote b, comparing the epoch, zxid, health and
 * server ID of the candidates in that order. */
static bool vote_is_better(const struct zab *zab, const struct zab_vote *a,
                           const struct zab_vote *b)
{
    unsigned a_rank = health_rank(zab, a->candidate);
    unsigned b_rank = health_rank(zab, b->candidate);

    if (a->candidate == 0 || b->candidate == 0) {
        return a->candidate != 0;
    }
    if (a->epoch != b->epoch) {
        return a->epoch > b->epoch;
    }
    if (a->zxid != b->zxid) {
        return a->zxid > b->zxid;
    }
    return a_rank != b_rank && all_voters_report_health(zab)
               ? a_rank < b_rank
               : a->candidate > b->candidate;
}

/* Returns true if we may adopt the peer's vote. A candidate may not know that
 * the record that removes it is committed. A voter with another record can
 * support that candidate, which then needs our vote too. */
static bool may_adopt_vote(const struct zab *zab, size_t peer)
{
    const struct zab_peer *from = &zab->peers[peer];

    return members_accept_vote(zab, peer) ||
           (from->known && from->vote.candidate == from->id &&
            members_any_voter_record_differs(zab));
}

/* Updates our vote to the best candidate of this round, which may be this
 * server. We keep voting for a candidate as long as it is valid, even if the
 * peers that proposed it disconnect. */
static void update_vote(struct zab *zab)
{
    struct zab_vote best = {0};

    if (zab_may_vote(zab)) {
        if (zab->election.vote.candidate != zab->config.self_id &&
            is_valid_candidate(zab, zab->election.vote.candidate)) {
            best = zab->election.vote;
        } else if (zab->peers[zab->self].electable && !zab->resigning) {
            best = (struct zab_vote){.candidate = zab->config.self_id,
                                     .epoch = zab->epochs.current,
                                     .zxid = members_effective_last_zxid(zab)};
        }
        for (size_t i = 0; i < zab->peers_count; i++) {
            const struct zab_peer *peer = &zab->peers[i];

            if (may_adopt_vote(zab, i) && peer->vote.state == PEER_LOOKING &&
                peer->vote.round == zab->election.round &&
                vote_is_better(zab, &peer->vote, &best) &&
                is_valid_candidate(zab, peer->vote.candidate)) {
                best = peer->vote;
            }
        }
    }
    /* Abstain instead of voting for the second best candidate, because the
     * restart wait assumes that no supporter is ahead of its candidate. */
    if (best.candidate == zab->config.self_id && health_disk_is_stalled(zab)) {
        best = (struct zab_vote){0};
    }
    if (best.candidate != zab->election.vote.candidate) {
        zab->election.since = zab->ticks;
        zab->election.has_quorum = false;
        if (zab->election.vote.candidate == 0) {
            reset_round_deadline(
                zab); /* The round's timeout starts with our first vote. */
        }
    }
    zab->election.vote = best;
}

/* Returns true if the election need not wait for this peer to agree. This
 * applies to a peer that votes for nobody, and to a leader that has just
 * failed, which may be frozen and never update its VOTE. */
static bool can_decide_without_peer(const struct zab *zab, size_t peer)
{
    const struct zab_peer *other = &zab->peers[peer];

    return other->known &&
           (other->vote.candidate == 0 || (other->vote.state >= PEER_LEADING &&
                                           candidate_is_in_backoff(zab, peer)));
}

/* Returns true if the election must be unanimous, which is the case when this
 * server has no valid data and votes for a candidate that has none either. A
 * voter that disagrees may be about to lead servers that have since lost their
 * disks. */
static bool requires_unanimous_vote(const struct zab *zab)
{
    uint64_t id = zab->election.vote.candidate;
    size_t candidate = zab_member_index(zab, id);

    if (!zab_is_recovering(zab) || zab->config.bootstrap) {
        return false;
    }
    return candidate == zab->self ||
           (candidate != SIZE_MAX && zab->peers[candidate].vote.recovering);
}

/* Starts leading or following, depending on which server was elected. */
static void on_leader_elected(struct zab *zab, uint64_t id,
                              struct zab_effects *effects)
{
    if (id == zab->config.self_id) {
        zab->leader_id = id;
        discovery_begin(zab, effects);
        return;
    }
    /* Disconnect the learners that chose us, so that they look for the new
     * leader immediately. */
    for (size_t i = 0; i < zab->peers_count; i++) {
        zab_drop_peer(zab, PEER_LINK_LEARNER, i,
                      "this server is following another leader", effects);
    }
    learner_begin(zab, id, effects);
}

/* Ends the election if a quorum agrees with our vote, and either all connected
 * voters agree or timeouts_better_vote() has passed. If the decision must be
 * unanimous, waiting is not sufficient. */
static void try_finish_election(struct zab *zab, struct zab_effects *effects)
{
    uint64_t votes = zab_bit(zab->self);
    bool unanimous = requires_unanimous_vote(zab), everybody = true;

    if (zab->election.vote.candidate == 0) {
        return;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];

        if (i == zab->self || !peer->voter || !peer->electable ||
            !peer->up[PEER_LINK_ELECTION]) {
            continue;
        }
        if (peer->known && peer->vote.round == zab->election.round &&
            peer->vote.candidate == zab->election.vote.candidate) {
            votes |= zab_bit(i);
        } else if (unanimous || !can_decide_without_peer(zab, i)) {
            everybody = false;
        }
    }
    if (!members_votes_are_quorum(zab, votes)) {
        zab->election.has_quorum = false;
        return;
    }
    if (restart_wait_delays_election(zab)) {
        /* Keep the round open, because a timeout would make us avoid the best
         * candidate. */
        reset_round_deadline(zab);
        zab->election.has_quorum = false;
        return;
    }
    if (!zab->election.has_quorum) {
        zab->election.has_quorum = true;
        zab->election.since = zab->ticks;
    }
    if (everybody) {
        ZAB_MARK(zab, ELECTION_ALL_AGREE);
    } else if (!unanimous &&
               zab->ticks - zab->election.since >= timeouts_better_vote(zab)) {
        ZAB_MARK(zab, ELECTION_WAITED);
    } else {
        return;
    }
    if (zab_is_recovering(zab)) {
        ZAB_MARK(zab, ELECTION_FIRST);
    }
    on_leader_elected(zab, zab->election.vote.candidate, effects);
}

/* Connects once more to the successor of a resigning leader, as soon as the
 * successor reports that it is leading. Ignores the backoff, because the
 * successor rejects learners only until it has received RESIGN. Returns true if
 * this server is connecting to the successor or still waiting for it. */
static bool retry_successor(struct zab *zab, struct zab_effects *effects)
{
    size_t index = zab_member_index(zab, zab->election.successor);
    const struct zab_peer *peer;

    if (zab->ticks >= zab->election.successor_until || index == SIZE_MAX ||
        !zab->peers[index].known || zab_uses_observer_master(zab)) {
        return false;
    }
    peer = &zab->peers[index];
    if (peer->vote.state >= PEER_LEADING && peer->vote.candidate == peer->id) {
        zab->election.successor_until = 0;
        on_leader_elected(zab, peer->id, effects);
        return true;
    }
    return peer->vote.state == PEER_FOLLOWING;
}

/* Returns true if our candidate already considers itself elected, but we are
 * waiting for absent voters. A vote in a later round could then elect one of
 * those voters as well, and the two would never support each other. */
static bool is_waiting_with_elected_candidate(const struct zab *zab)
{
    size_t index = zab_member_index(zab, zab->election.vote.candidate);

    return zab->restart.absent != 0 && index != SIZE_MAX &&
           zab->peers[index].known &&
           zab->peers[index].vote.state == PEER_LEADING;
}

/* Processes the latest VOTEs. Joins an existing leader if there is one, and
 * otherwise updates our vote and checks whether it has won. */
static void evaluate_votes(struct zab *zab, struct zab_effects *effects)
{
    size_t leader;

    /* The conflict outlasts a leader change on the other side. */
    if (members_peers_with_later_record(zab) == 0) {
        zab->competing_leader = 0;
    }
    if (!zab_ready_for_election(zab) || health_disk_has_failed(zab) ||
        zab->competing_leader != 0) {
        zab->election.vote = (struct zab_vote){0};
        return;
    }
    if (retry_successor(zab, effects)) {
        return;
    }
    leader = zab_uses_observer_master(zab) ? pick_observer_master(zab)
                                           : find_leader(zab);
    if (leader != SIZE_MAX &&
        !restart_wait_delays_join(zab, zab->peers[leader].id)) {
        ZAB_MARK(zab, ELECTION_JOIN);
        on_leader_elected(zab, zab->peers[leader].id, effects);
        return;
    }
    if (!is_waiting_with_elected_candidate(zab)) {
        join_latest_round(zab);
    }
    update_vote(zab);
    try_finish_election(zab, effects);
}

void election_begin(struct zab *zab, struct zab_effects *effects)
{
    /* The server must not vote before it has delivered everything known to be
     * committed. */
    CHECK(zab->phase != ZAB_PHASE_REPLAY ||
          zab->delivered == zab_deliverable_zxid(zab));
    if (zab->phase != ZAB_PHASE_ELECTION) {
        zab->counts.looks++;
    }
    health_report(zab);
    zab_set_phase(zab, ZAB_PHASE_ELECTION);
    start_new_round(zab);
    if (zab->peers[zab->self].voter && !zab_may_vote(zab)) {
        ZAB_MARK(zab, ELECTION_NO_VOTE);
    }
    if (zab_is_recovering(zab) &&
        (members_record_zxid(zab) != 0 || zab->config.members_of_record)) {
        ZAB_MARK(zab, MEMBERS_NO_FOUNDER);
    }
    evaluate_votes(zab, effects);
}

/* Prevents this server from following or voting for the server `id` for a
 * random time between `ticks` and twice that. */
static void start_candidate_backoff(struct zab *zab, uint64_t id,
                                    uint64_t ticks)
{
    size_t peer = zab_member_index(zab, id);

    /* The server may have no slot in the member table, because a non-member
     * loses its slot when it disconnects. */
    if (peer != SIZE_MAX) {
        zab->peers[peer].backoff_until =
            zab->ticks + ticks + prng_below(&zab->prng, ticks + 1);
    }
}

void election_note_leader_failure(struct zab *zab)
{
    size_t peer = zab_member_index(zab, zab->leader_id);
    struct zab_peer *leader;

    if (peer == SIZE_MAX || peer == zab->self) {
        return;
    }
    leader = &zab->peers[peer];
    /* If the leader timed out, avoid it for long enough that the peers can
     * elect another one. Otherwise we might rejoin a frozen leader, which still
     * accepts connections and is still reported as leader by the peers. */
    if (zab_is_learner(zab) && timeouts_leader_is_silent(zab)) {
        timeouts_on_silence(zab);
        start_candidate_backoff(zab, zab->leader_id,
                                zab->config.ticks_leader_timeout);
        return;
    }
    if (zab->role != ZAB_LOOKING) {
        /* The leader had been working, so restart the backoff. */
        leader->failures = 0;
    } else if (leader->failures < FAILURES_MAX) {
        leader->failures++;
    }
    /* If the leader has exited, its election link may close a little later. */
    start_candidate_backoff(zab, zab->leader_id,
                            (FAILED_LEADER_BACKOFF_TICKS << leader->failures) +
                                zab->timeouts.round_trip / 2);
}

void election_on_tick(struct zab *zab, struct zab_effects *effects)
{
    if (zab->election.vote.candidate != 0 &&
        zab->ticks >= zab->election.round_ends) {
        if (zab->election.vote.candidate != zab->config.self_id) {
            start_candidate_backoff(zab, zab->election.vote.candidate,
                                    CANDIDATE_BACKOFF_TICKS);
        }
        timeouts_on_round_expired(zab);
        start_new_round(zab);
    }
    evaluate_votes(zab, effects);
}

void election_on_link(struct zab *zab, size_t peer, bool up,
                      struct zab_effects *effects)
{
    zab->peers[peer].known = false;
    zab->peers[peer].has_vote = !up;
    /* Forget the ID of the peer's data directory, because the next connection
     * may come from a different machine with the same server ID. */
    members_set_vote_data_id(zab, peer, 0, effects);
    if (zab->phase == ZAB_PHASE_ELECTION) {
        evaluate_votes(zab, effects);
    }
}

/* Restores the votes for a server that arrived before that server connected.
 * The senders do not repeat such votes, and would count as absent. */
static void restore_votes_for(struct zab *zab, size_t candidate)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *peer = &zab->peers[i];

        if (peer->unknown_candidate == zab->peers[candidate].id &&
            members_peer_record_differs(zab, i)) {
            peer->vote.candidate = peer->unknown_candidate;
            peer->unknown_candidate = 0;
        }
    }
}

/* Returns true if this server is the only voter, and the peer has committed a
 * later membership record or leads with one (rule SoleVoterStops in
 * docs/internals/zab.md). A later record alone proves nothing, because this
 * server may have proposed it and crashed before logging it. */
static bool is_competing_leader(const struct zab *zab, size_t peer)
{
    const struct zab_vote *vote = &zab->peers[peer].vote;
    zxid_t proven = vote->state == PEER_ESTABLISHED ? vote->members
                                                    : vote->members_committed;

    return members_is_sole_voter(zab) && !zab_is_learner(zab) &&
           proven > members_record_zxid(zab);
}

void election_on_vote(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects)
{
    struct zab_peer *from;
    size_t candidate;

    if (msg->vote.round > ROUND_MAX || msg->vote.state < PEER_LOOKING ||
        msg->vote.state > PEER_ESTABLISHED) {
        zab_drop_peer(zab, PEER_LINK_ELECTION, peer, "invalid vote", effects);
        return;
    }
    members_set_vote_data_id(zab, peer, msg->vote.data, effects);
    candidate = zab_member_index(zab, msg->vote.candidate);
    from = &zab->peers[peer];
    from->known = true;
    from->vote = (struct zab_vote){.epoch = msg->epoch,
                                   .zxid = msg->zxid,
                                   .round = msg->vote.round,
                                   .state = msg->vote.state,
                                   .recovering = msg->vote.recovering,
                                   .no_log = msg->vote.no_log,
                                   .members = msg->vote.members,
                                   .restarted = msg->vote.restarted,
                                   .enforces_wait = msg->vote.enforces_wait,
                                   .ends_wait = msg->vote.ends_wait,
                                   .witnesses = msg->vote.witnesses};
    from->vote.members_committed = msg->vote.members_committed;
    /* Treat a vote for an unknown server or an observer as a vote for nobody
     * (ZOOKEEPER-764), unless another record may make that server a voter. */
    if (candidate != SIZE_MAX && (peer_may_lead(zab, candidate) ||
                                  members_peer_record_differs(zab, peer))) {
        from->vote.candidate = msg->vote.candidate;
    }
    from->unknown_candidate = candidate == SIZE_MAX ? msg->vote.candidate : 0;
    restore_votes_for(zab, peer);
    if (health_on_vote(zab, peer, msg)) {
        zab_probe_disk(zab, false, effects);
    }
    sync_on_applied(zab, peer, effects);
    if (is_competing_leader(zab, peer)) {
        zab->competing_leader = from->id;
    }
    /* Step down at once, because the other side may try to follow us. */
    if (zab->competing_leader != 0 && zab_is_leader(zab)) {
        zab_return_to_election(zab, "another server has a later membership",
                               effects);
    } else if (zab->phase == ZAB_PHASE_ELECTION) {
        evaluate_votes(zab, effects);
    }
}

/* Returns the VOTE that describes our present state. It includes a zxid only
 * during an election, because a leader's zxid changes with every write. */
static struct zab_vote current_vote(const struct zab *zab)
{
    struct zab_vote vote = {0};

    if (zab->phase == ZAB_PHASE_ELECTION) {
        vote = zab->election.vote;
    }
    vote.round = zab->election.round;
    vote.state = PEER_LOOKING;
    vote.recovering = zab_is_recovering(zab);
    vote.no_log = zab->logged == 0 && !zab->data_lost;
    vote.members = members_record_zxid(zab);
    vote.members_committed = members_committed_record_zxid(zab);
    if (zab_is_learner(zab)) {
        vote.state = PEER_FOLLOWING;
        vote.candidate = zab->leader_id;
        vote.epoch = zab->link.epoch;
    } else if (zab_is_leader(zab)) {
        bool leads = zab->role == ZAB_LEADING;

        vote.state = leads ? PEER_ESTABLISHED : PEER_LEADING;
        vote.candidate = zab->config.self_id;
        vote.epoch = leads ? zab->epochs.current : zab->epochs.accepted;
    }
    restart_wait_fill_vote(zab, &vote);
    return vote;
}

static bool votes_equal(const struct zab_vote *a, const struct zab_vote *b)
{
    return a->candidate == b->candidate && a->epoch == b->epoch &&
           a->zxid == b->zxid && a->round == b->round && a->state == b->state &&
           a->recovering == b->recovering && a->no_log == b->no_log &&
           a->members == b->members && a->restarted == b->restarted &&
           a->members_committed == b->members_committed &&
           a->enforces_wait == b->enforces_wait &&
           a->ends_wait == b->ends_wait && a->witnesses == b->witnesses;
}

void election_send_vote(struct zab *zab, struct zab_effects *effects)
{
    struct zab_vote now = current_vote(zab);
    const struct disk_health *health = &zab->peers[zab->self].health;
    bool changed = !votes_equal(&now, &zab->election.sent);
    uint64_t to = 0;
    struct peer_msg *msg;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (changed) {
            zab->peers[i].has_vote = false;
        }
        if (!zab->peers[i].has_vote && zab->peers[i].up[PEER_LINK_ELECTION]) {
            zab->peers[i].has_vote = true;
            to |= zab_bit(i);
        }
    }
    zab->election.sent = now;
    if (to == 0 || zab->phase == ZAB_PHASE_DAMAGED) {
        return;
    }
    msg = zab_send(zab, PEER_LINK_ELECTION, to, PEER_VOTE, effects);
    msg->epoch = now.epoch;
    msg->zxid = now.zxid;
    msg->vote.candidate = now.candidate;
    msg->vote.round = now.round;
    msg->vote.state = now.state;
    msg->vote.recovering = now.recovering;
    msg->vote.no_log = now.no_log;
    msg->vote.members = now.members;
    msg->vote.members_committed = now.members_committed;
    msg->vote.data = now.members == 0 ? 0 : zab->peers[zab->self].data;
    msg->vote.restarted = now.restarted;
    msg->vote.enforces_wait = now.enforces_wait;
    msg->vote.ends_wait = now.ends_wait;
    msg->vote.witnesses = now.witnesses;
    msg->vote.has_health = health->known;
    msg->vote.disk_slow = health->slow;
    msg->vote.disk_low = health->low;
    msg->vote.sync_ms = health->sync_ms;
    msg->vote.applied = health->applied;
    msg->vote.backlogged = health->backlogged;
    msg->vote.disk_hangs = health->disk_hangs;
}
