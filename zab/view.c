/* Reports the protocol state for four-letter commands and metrics: the status
 * of learners, the statistics, and the reason why a server is not serving. */
#include <inttypes.h>

#include "base/line.h"
#include "proto/server_id.h"
#include "proto/wait_reason.h"
#include "zab/zab_internal.h"

#define TICKS_PER_SECOND 50U

/* Returns true if the peer is an observer connected to one of our followers.
 * This is inferred from its VOTE, because it has no quorum link to us. If the
 * peer is synchronized with us directly, the VOTE is outdated, and may even
 * come from a previous machine with the same server ID. */
static bool observes_through_follower(const struct zab *zab,
                                      const struct zab_peer *peer)
{
    size_t feeder = zab_member_index(zab, peer->vote.candidate);
    uint64_t synced = zab_synced_learners(zab);

    return !peer->voter && peer->known && peer->vote.state == PEER_FOLLOWING &&
           feeder != SIZE_MAX && (synced & zab_bit(feeder)) != 0 &&
           (synced & zab_bit((size_t)(peer - zab->peers))) == 0;
}

bool zab_get_learner_status(const struct zab *zab, size_t index,
                            struct zab_learner_status *learner)
{
    static const char *const stages[] = {
        [LEARNER_NONE] = "away",           [LEARNER_INFO_RECEIVED] = "asked",
        [LEARNER_PROMISING] = "promising", [LEARNER_SNAP] = "snapshot",
        [LEARNER_STREAM] = "history",      [LEARNER_NEW_LEADER] = "taking-up",
        [LEARNER_ACKED] = "taken-up",      [LEARNER_SYNCED] = "synced",
    };
    const struct zab_peer *peer;

    if (zab_member_id(zab, index) == 0 || index == zab->self ||
        !zab_is_leader(zab)) {
        return false;
    }
    peer = &zab->peers[index];
    *learner = (struct zab_learner_status){
        .id = peer->id,
        .voter = peer->voter,
        .up = peer->up[PEER_LINK_LEARNER],
        .synced = (zab_synced_learners(zab) & zab_bit(index)) != 0,
        .awaits_record = sync_awaits_record(zab, index),
        .voting = peer->sync.voting,
        .disk_hangs = (lag_servers_with_hung_disks(zab) & zab_bit(index)) != 0,
        .lacks_record = peer->sync.lacks_record,
        .fed = observes_through_follower(zab, peer),
        .stage = stages[peer->sync.stage],
        .data = peer->data,
        /* A new machine may take over this server's vote once the old machine
         * has been gone for a leader timeout. A quorum must be working without
         * the old machine, or we would have stepped down. */
        .may_replace = zab->ticks - peer->voted_tick > timeouts_silence(zab),
        .sent = peer->sync.sent,
        .acked = peer->sync.acked,
        .ticks_silent = zab->ticks - peer->received_tick,
        .ticks_lag = lag_ticks(zab, peer),
    };
    if (learner->fed) {
        learner->data = peer->vote_data;
    }
    return true;
}

struct zab_voter_status zab_get_voter_status(const struct zab *zab)
{
    struct zab_voter_status status = {.voters = zab->quorum.now.voters |
                                                zab->quorum.old.voters};
    uint64_t connected = zab_bit(zab->self), voting = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        connected |= zab->peers[i].up[PEER_LINK_ELECTION] ? zab_bit(i) : 0;
        if (zab->peers[i].sync.voting &&
            !lag_exceeds_limit(zab, &zab->peers[i])) {
            voting |= zab_bit(i);
        }
    }
    status.connected = connected & status.voters;
    if (zab->role == ZAB_LEADING) {
        status.up = ((zab_synced_learners(zab) & voting) | zab_bit(zab->self)) &
                    connected & quorum_voters(&zab->quorum) &
                    ~lag_servers_with_hung_disks(zab);
        status.tolerated_failures =
            quorum_tolerated_failures(&zab->quorum, status.up);
        status.change_blocked = !zab_members_are_settled(zab) &&
                                !quorum_reached(&zab->quorum, status.up);
    }
    return status;
}

const struct zab_counts *zab_counts(const struct zab *zab)
{
    return &zab->counts;
}

enum voter_property { NO_LINK, NO_VOTE, EMPTIED, HAS_VOTE, HAS_DATA };

/* Returns the bitmask of the other voters that have the given property,
 * according to their links and latest VOTEs. HAS_DATA also matches non-voters
 * that have a membership record, because a record that we lack may make them
 * voters. */
static uint64_t voters_with_property(const struct zab *zab,
                                     enum voter_property property)
{
    uint64_t found = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *peer = &zab->peers[i];
        bool is = false;

        if (i == zab->self || (!peer->voter && (property != HAS_DATA ||
                                                peer->vote.members == 0))) {
            continue;
        }
        switch (property) {
            case NO_LINK:
                is = !peer->up[PEER_LINK_ELECTION];
                break;
            case NO_VOTE:
                is = peer->known && peer->vote.candidate == 0;
                break;
            case EMPTIED:
                is = peer->known && peer->vote.candidate == 0 &&
                     peer->vote.recovering;
                break;
            case HAS_VOTE:
                is = peer->known && peer->vote.candidate != 0;
                break;
            case HAS_DATA:
                is = peer->known && !peer->vote.no_log;
                break;
        }
        found |= is ? zab_bit(i) : 0;
    }
    return found;
}

bool zab_may_be_missing_voters(const struct zab *zab)
{
    /* A voter that has lost its data does not know about voters that were added
     * later. */
    bool may_be_more = zab->peers[zab->self].voter && zab_is_recovering(zab);

    return zab->role == ZAB_LOOKING && zab->leader_id == 0 &&
           (voters_with_property(zab, NO_LINK) != 0 || may_be_more);
}

uint64_t zab_competing_leader(const struct zab *zab)
{
    return zab->competing_leader;
}

/* Adds the servers in the bitmask to one of the reason's lists. */
static void list_servers(const struct zab *zab, uint64_t members,
                         enum wait_list list, struct wait_reason *reason)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((members & zab_bit(i)) != 0) {
            wait_reason_add_server(reason, list,
                                   server_number(zab->peers[i].id));
        }
    }
}

/* Returns the bitmask of the voters that have lost their data, but only if so
 * many have that the remaining voters cannot form a quorum. Otherwise returns
 * 0. Also returns 0 in a new ensemble, which has no data to lose, and on a
 * server waiting to be added, which does not know the voters. */
static uint64_t dataless_voters_blocking_quorum(const struct zab *zab)
{
    bool votes = zab_may_vote(zab);
    uint64_t lost = voters_with_property(zab, EMPTIED);
    bool had_data = (votes && !zab_is_recovering(zab)) || zab->data_lost ||
                    zab->logged != 0 ||
                    voters_with_property(zab, HAS_DATA) != 0;

    /* The configuration may list only some voters, so the loss of this server's
     * data alone does not prove that a quorum has lost data. */
    if (!votes && zab->config.members_of_record &&
        !(zab->data_lost && lost != 0)) {
        return 0;
    }
    if (zab->peers[zab->self].voter && !votes) {
        lost |= zab_bit(zab->self);
    }
    return had_data && !quorum_reached(&zab->quorum, ~lost) ? lost : 0;
}

/* Returns true if this server has joinEnsemble set and has not been added yet.
 * A static record that omits the server cannot be the result of a removal. */
static bool awaits_admission(const struct zab *zab)
{
    struct blob *record = zab_members(zab).payload;

    return members_is_joining(zab) ||
           (record != NULL && members_payload_is_static(blob_bytes(record)) &&
            !zab->peers[zab->self].named);
}

/* Explains why a joining server is waiting even though it has a copy of the
 * data. */
static enum wait_code explain_joining(const struct zab *zab)
{
    return voters_with_property(zab, NO_LINK) == 0 &&
                   voters_with_property(zab, HAS_VOTE) == 0
               ? WAIT_CODE_JOIN_PEERS_WAITING
               : WAIT_CODE_JOIN_NO_LEADER;
}

/* Explains why this server cannot vote even though it is configured as a
 * voter. */
static enum wait_code explain_no_vote(const struct zab *zab,
                                      struct wait_reason *reason)
{
    uint64_t no_vote = voters_with_property(zab, NO_VOTE);
    uint64_t has_data = voters_with_property(zab, HAS_DATA);

    if (zab->data_lost || zab->logged != 0) {
        list_servers(zab, no_vote, WAIT_LIST_ALSO_NOT_VOTING, reason);
        return WAIT_CODE_DATA_LOST;
    }
    if (has_data != 0) {
        list_servers(zab, has_data, WAIT_LIST_WITH_DATA, reason);
        return WAIT_CODE_EMPTY_NO_LEADER;
    }
    if (!zab->config.members_of_record) {
        return WAIT_CODE_EMPTY_BOOTSTRAP;
    }
    if (!zab->config.joins) {
        return WAIT_CODE_EMPTY_EXISTING_ENSEMBLE;
    }
    if (zab->peers_count == 1) {
        return WAIT_CODE_JOIN_NO_PEERS;
    }
    return voters_with_property(zab, NO_LINK) == 0 && no_vote != 0
               ? WAIT_CODE_JOIN_PEERS_EMPTY
               : WAIT_CODE_JOIN_NOT_ADDED;
}

static enum wait_code explain_no_quorum(const struct zab *zab,
                                        struct wait_reason *reason)
{
    uint64_t no_link = voters_with_property(zab, NO_LINK);
    uint64_t no_vote = voters_with_property(zab, NO_VOTE);

    list_servers(zab, no_vote, WAIT_LIST_NOT_VOTING, reason);
    if (zab_may_vote(zab) && zab_is_recovering(zab) && no_vote != 0 &&
        voters_with_property(zab, HAS_DATA) == 0) {
        return WAIT_CODE_EMPTY_PEERS_JOINING;
    }
    if (!quorum_reached(&zab->quorum, ~no_link)) {
        return zab_is_fresh_import(zab) ? WAIT_CODE_IMPORTED
                                        : WAIT_CODE_NO_QUORUM;
    }
    return quorum_reached(&zab->quorum, ~no_link & ~no_vote)
               ? WAIT_CODE_ELECTING
               : WAIT_CODE_NO_QUORUM_WITH_DATA;
}

static enum wait_code explain_no_leader(const struct zab *zab,
                                        struct wait_reason *reason)
{
    uint64_t dataless = dataless_voters_blocking_quorum(zab);

    list_servers(zab, voters_with_property(zab, NO_LINK), WAIT_LIST_UNREACHABLE,
                 reason);
    if (awaits_admission(zab) && zab->logged != 0) {
        return explain_joining(zab);
    }
    if (dataless != 0) {
        list_servers(zab, dataless, WAIT_LIST_WITHOUT_DATA, reason);
        return zab->alone ? WAIT_CODE_ONLY_COPY : WAIT_CODE_QUORUM_DATA_LOST;
    }
    if (zab->peers[zab->self].voter && !zab_may_vote(zab)) {
        return explain_no_vote(zab, reason);
    }
    return explain_no_quorum(zab, reason);
}

static enum wait_code explain_restart_wait(const struct zab *zab,
                                           struct wait_reason *reason)
{
    uint64_t ends = zab->restart.wait_ends;

    list_servers(zab, zab->restart.absent, WAIT_LIST_ABSENT, reason);
    reason->seconds_left =
        ends == UINT64_MAX
            ? WAIT_SECONDS_UNLIMITED
            : (uint32_t)((ends - zab->ticks - 1) / TICKS_PER_SECOND + 1);
    return WAIT_CODE_RESTART_WAIT;
}

void zab_get_wait_reason(const struct zab *zab, struct wait_reason *reason)
{
    struct line leader = {.text = reason->leader,
                          .size = sizeof(reason->leader)};
    struct line phase = {.text = reason->phase, .size = sizeof(reason->phase)};

    *reason = (struct wait_reason){0};
    if (zab->role != ZAB_LOOKING) {
        return;
    }
    if (zab->phase == ZAB_PHASE_DAMAGED) {
        reason->code = WAIT_CODE_CORRUPT;
    } else if (zab->competing_leader != 0) {
        reason->code = WAIT_CODE_COMPETING_LEADER;
        list_servers(zab, members_peers_with_later_record(zab),
                     WAIT_LIST_OTHER_SIDE, reason);
    } else if (zab->link.excluded) {
        reason->code = awaits_admission(zab) ? WAIT_CODE_JOIN_NOT_ADDED
                                             : WAIT_CODE_REMOVED;
    } else if (!zab->peers[zab->self].named && !awaits_admission(zab) &&
               !zab_uses_observer_master(zab)) {
        reason->code = WAIT_CODE_REMOVED;
    } else if (zab->restart.absent != 0 &&
               zab->ticks < zab->restart.wait_ends) {
        reason->code = explain_restart_wait(zab, reason);
    } else if (zab->leader_id == zab->config.self_id) {
        reason->code = WAIT_CODE_ELECTED;
        line_printf(&phase, "%s", zab_phase_name(zab));
    } else if (awaits_admission(zab) && zab->phase == ZAB_PHASE_FOLLOWING) {
        reason->code = WAIT_CODE_JOIN_SYNCED;
        line_printf(&leader, "%" PRIu64, server_number(zab->leader_id));
    } else if (zab->leader_id != 0) {
        reason->code = WAIT_CODE_SYNCING;
        line_printf(&leader, "%" PRIu64, server_number(zab->leader_id));
        line_printf(&phase, "%s", zab_phase_name(zab));
    } else {
        reason->code = explain_no_leader(zab, reason);
    }
}

uint64_t zab_next_ping_round(const struct zab *zab)
{
    return zab->rounds.sent + 1;
}

uint64_t zab_confirmed_ping_round(const struct zab *zab)
{
    return zab->rounds.confirmed;
}

bool zab_is_quorum_with(const struct zab *zab, uint64_t learner_id)
{
    size_t learner = zab_member_index(zab, learner_id);

    return zab_is_established(zab) && learner != SIZE_MAX &&
           learner_counts_in_quorum(&zab->peers[learner]) &&
           quorum_reached(&zab->quorum, zab_bit(zab->self) | zab_bit(learner));
}
