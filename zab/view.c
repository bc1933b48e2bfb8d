/* Reports the protocol state for four-letter commands and metrics: the status
 * of learners, the statistics, and the reason why a server is not serving. */
#include <inttypes.h>

#include "base/check.h"
#include "base/line.h"
#include "proto/server_id.h"
#include "zab/zab_internal.h"

/* Returns true if the peer is an observer connected to one of our followers.
 * This is inferred from its VOTE, because it has no quorum link to us. */
static bool observes_through_follower(const struct zab *zab,
                                      const struct zab_peer *peer)
{
    size_t feeder = zab_member_index(zab, peer->vote.candidate);

    return !peer->voter && peer->known && peer->vote.state == PEER_FOLLOWING &&
           feeder != SIZE_MAX &&
           (zab_synced_learners(zab) & zab_bit(feeder)) != 0;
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
        .joining = peer->sync.joining && members_record_zxid(zab) == 0,
        .fed = observes_through_follower(zab, peer),
        .stage = stages[peer->sync.stage],
        .data = peer->data,
        /* A new machine may take over this server's vote once the old machine
         * has been gone for a leader timeout. A quorum must be working without
         * the old machine, or we would have stepped down. */
        .may_replace =
            zab->ticks - peer->voted_tick > zab->config.ticks_leader_timeout,
        .sent = peer->sync.sent,
        .acked = peer->sync.acked,
        .ticks_silent = zab->ticks - peer->received_tick,
    };
    if (learner->fed) {
        learner->data = peer->vote_data;
    }
    return true;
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

/* Appends the label `what` and the numbers of the given servers to the line.
 * Appends nothing if the set is empty. */
static void append_server_ids(const struct zab *zab, const char *what,
                              uint64_t members, struct line *line)
{
    const char *before = what;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((members & zab_bit(i)) != 0) {
            line_printf(line, "%s%" PRIu64, before,
                        server_number(zab->peers[i].id));
            before = ", ";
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

    if (zab->peers[zab->self].voter && !votes) {
        lost |= zab_bit(zab->self);
    }
    if (!votes && zab->config.members_of_record) {
        return 0;
    }
    return had_data && !quorum_reached(&zab->quorum, ~lost) ? lost : 0;
}

/* Explains why a joining server is waiting even though it has a copy of the
 * data. */
static void explain_joining(const struct zab *zab, struct line *line)
{
    uint64_t no_link = voters_with_property(zab, NO_LINK);

    line_printf(
        line, "no member yet: waiting for a leader%s",
        no_link == 0 && voters_with_property(zab, HAS_VOTE) == 0
            ? ", but the others wait, too: take joinEnsemble out of the "
              "zoo.cfg of those that were members, and name all members "
              "there"
            : "");
    append_server_ids(zab, "; no link to: ", no_link, line);
}

/* Explains why this server cannot vote even though it is configured as a
 * voter. */
static void explain_no_vote(const struct zab *zab, struct line *line)
{
    uint64_t no_link = voters_with_property(zab, NO_LINK);

    if (zab->data_lost || zab->logged != 0) {
        line_printf(line, "data lost, waiting for a leader to copy from");
        append_server_ids(zab, "; also without a vote: ",
                          voters_with_property(zab, NO_VOTE), line);
    } else if (voters_with_property(zab, HAS_DATA) != 0) {
        line_printf(line, "empty, waiting for a leader to copy from");
        append_server_ids(
            zab, "; not empty: ", voters_with_property(zab, HAS_DATA), line);
    } else if (!zab->config.members_of_record) {
        line_printf(line, "empty, waiting for all voters or for a leader");
    } else if (!zab->config.joins) {
        line_printf(line, "empty, and the dynamicConfigFile is of an ensemble "
                          "that has data: waiting for it (--bootstrap begins a "
                          "new one)");
    } else if (zab->peers_count == 1) {
        line_printf(line,
                    "no member yet, and the zoo.cfg names no other server: "
                    "name all members there");
    } else {
        line_printf(line, "no member yet: waiting to be added%s",
                    no_link == 0 && voters_with_property(zab, NO_VOTE) != 0
                        ? ", but all others are empty, too"
                        : "");
    }
    append_server_ids(zab, "; no link to: ", no_link, line);
}

static void explain_no_leader(const struct zab *zab, struct line *line)
{
    uint64_t no_link = voters_with_property(zab, NO_LINK);
    uint64_t no_vote = voters_with_property(zab, NO_VOTE);

    if (zab_may_vote(zab) && zab_is_recovering(zab) && no_vote != 0 &&
        voters_with_property(zab, HAS_DATA) == 0) {
        line_printf(line, "empty, as all others, but some wait to be added");
    } else if (!quorum_reached(&zab->quorum, ~no_link)) {
        line_printf(line, "no quorum of the voters is connected");
    } else if (!quorum_reached(&zab->quorum, ~no_link & ~no_vote)) {
        line_printf(line, "no quorum of the voters with data is connected");
    } else {
        line_printf(line, "no leader is elected yet");
    }
    append_server_ids(zab, "; without a vote: ", no_vote, line);
    append_server_ids(zab, "; no link to: ", no_link, line);
}

void zab_describe_wait_reason(const struct zab *zab, char *text, size_t size)
{
    bool is_voter = zab->peers[zab->self].voter;
    struct line line = {.size = size};

    CHECK(size > 0);
    text[0] = '\0';
    line.text = text;
    if (zab->role != ZAB_LOOKING) {
        return;
    }
    if (zab->phase == ZAB_PHASE_DAMAGED) {
        line_printf(&line, "the data are damaged");
    } else if (!zab->peers[zab->self].named && !zab_uses_observer_master(zab)) {
        line_printf(&line, "no member: it was removed");
    } else if (zab->leader_id == zab->config.self_id) {
        line_printf(&line, "elected, waiting for a quorum to follow (%s)",
                    zab_phase_name(zab));
    } else if (members_is_joining(zab) && zab->phase == ZAB_PHASE_FOLLOWING) {
        line_printf(&line,
                    "no member yet: it has its copy of server %" PRIu64
                    ", which waits to name it: corral member replace says why",
                    server_number(zab->leader_id));
    } else if (zab->leader_id != 0) {
        line_printf(&line, "copying from server %" PRIu64 " (%s)",
                    server_number(zab->leader_id), zab_phase_name(zab));
    } else if (members_is_joining(zab) && zab->logged != 0) {
        explain_joining(zab, &line);
    } else if (dataless_voters_blocking_quorum(zab) != 0) {
        line_printf(&line, "%s",
                    zab->alone
                        ? "only this server has data: corrald --new-ensemble "
                          "begins the ensemble with them"
                        : "too many voters have lost their data: corrald "
                          "--new-ensemble goes on with what one of them has");
        append_server_ids(zab, "; without data: ",
                          dataless_voters_blocking_quorum(zab), &line);
        append_server_ids(
            zab, "; no link to: ", voters_with_property(zab, NO_LINK), &line);
    } else if (is_voter && !zab_may_vote(zab)) {
        explain_no_vote(zab, &line);
    } else {
        explain_no_leader(zab, &line);
    }
}
