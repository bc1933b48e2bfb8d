/* Starts from the number of failures that the leader's quorum tolerates, and
 * subtracts the voters that could not be relied on after a failure. The result
 * is a lower bound. */
#include "admin/health/failover.h"

/* Removes an ID from the set. Returns false if the set does not contain it. */
static bool remove_id(struct server_ids *ids, uint64_t id)
{
    for (size_t i = 0; i < ids->count; i++) {
        if (ids->items[i] == id) {
            ids->items[i] = ids->items[--ids->count];
            return true;
        }
    }
    return false;
}

bool failover_is_seen_running(const struct servers *servers, uint64_t number)
{
    for (size_t i = 0; i < servers_count_members(servers) && number != 0; i++) {
        if (state_all_members_connected(&servers->items[i].state) ||
            (state_serves_as_voter(&servers->items[i].state) &&
             server_ids_contain(&servers->items[i].state.connected_voters,
                                number))) {
            return true;
        }
    }
    return false;
}

/* Returns the IDs of the voters that are up. Uses the servers' own replies if
 * the leader does not list those voters. */
static struct server_ids list_voters_up(const struct servers *servers,
                                        const struct server_state *leader)
{
    struct server_ids up = {0};

    if (leader != NULL && leader->synced_voters.count > 0) {
        return leader->synced_voters;
    }
    for (size_t i = 0;
         i < servers_count_members(servers) && up.count < STATE_IDS_MAX; i++) {
        if (state_serves_as_voter(&servers->items[i].state)) {
            up.items[up.count++] = servers->items[i].state.number;
        }
    }
    return up;
}

static bool is_valid_count(int64_t count)
{
    return count >= 0 && count <= UINT16_MAX;
}

/* Returns the verdict that follows from the number of voters alone. ZooKeeper
 * reports less than Corral. */
static struct failover count_voters(const struct server_state *leader,
                                    size_t voters, size_t listed_up,
                                    bool all_queried)
{
    struct failover verdict = {.voters = voters,
                               .voters_up = listed_up,
                               .tolerated_failures = HEALTH_UNKNOWN};

    if (leader == NULL) {
        return verdict;
    }
    if (is_valid_count(leader->report.voters) &&
        is_valid_count(leader->report.voters_up) &&
        is_valid_count(leader->report.tolerated_failures)) {
        return (struct failover){.voters = (size_t)leader->report.voters,
                                 .voters_up = (size_t)leader->report.voters_up,
                                 .tolerated_failures =
                                     leader->report.tolerated_failures};
    }
    if (is_valid_count(leader->synced_followers)) {
        verdict.voters_up = (size_t)leader->synced_followers + 1;
    } else if (is_valid_count(leader->report.members_absent)) {
        /* The absent members may be observers, so this is a lower bound. */
        if (voters > listed_up + (size_t)leader->report.members_absent) {
            verdict.voters_up = voters - (size_t)leader->report.members_absent;
        }
    } else if (!all_queried) {
        return verdict;
    }
    if (voters > 0) {
        verdict.tolerated_failures =
            verdict.voters_up > voters / 2
                ? (int64_t)(verdict.voters_up - voters / 2 - 1)
                : 0;
    }
    return verdict;
}

struct server_ids failover_list_missing_links(const struct server_state *state,
                                              const struct server_ids *up)
{
    struct server_ids missing = {0};

    for (size_t i = 0; i < up->count && state->connected_voters.count > 0;
         i++) {
        if (up->items[i] != state->number &&
            !server_ids_contain(&state->connected_voters, up->items[i])) {
            missing.items[missing.count++] = up->items[i];
        }
    }
    return missing;
}

/* The number of missing links includes observers, so it proves nothing unless
 * all members are voters. */
bool failover_lacks_unnamed_links(const struct server_state *state,
                                  const struct failover *verdict,
                                  size_t members)
{
    return state->connected_voters.count == 0 && members > 0 &&
           members == verdict->voters &&
           state->report.members_absent >
               (int64_t)verdict->voters - (int64_t)verdict->voters_up;
}

/* Removes voters from `up` until all remaining voters are connected to each
 * other, starting with the voter that lacks the most links. Returns the number
 * of voters removed. */
static int64_t remove_disconnected_voters(const struct servers *servers,
                                          struct server_ids *up)
{
    for (int64_t removed = 0;; removed++) {
        uint64_t worst = 0;
        size_t most = 0;

        for (size_t i = 0; i < servers_count_members(servers); i++) {
            size_t missing =
                failover_list_missing_links(&servers->items[i].state, up).count;

            if (missing > most &&
                server_ids_contain(up, servers->items[i].state.number)) {
                most = missing;
                worst = servers->items[i].state.number;
            }
        }
        if (most == 0) {
            return removed;
        }
        (void)remove_id(up, worst);
    }
}

/* Returns false if a voter would be of no use in a failover, even to the voters
 * that it is connected to. */
static bool is_reliable(const struct server_state *state,
                        const struct failover *verdict, size_t members)
{
    return !failover_lacks_unnamed_links(state, verdict, members) &&
           state->report.disk_low <= 0 && !state->report.disk_hangs &&
           !state->report.tree_corrupt &&
           state->report.quorum_crl_expired <= 0 &&
           (!state->certificate_ended ||
            state->report.quorum_certificate_ended == 0);
}

static bool lacks_quorum(const struct servers *servers,
                         const struct server_state *leader,
                         const struct failover *verdict)
{
    struct server_ids working = verdict->up;
    size_t hung = 0;
    uint64_t bits = 0;

    if (leader == NULL ||
        !(is_valid_count(leader->report.voters_up) ||
          (is_valid_count(leader->synced_followers) && servers->voters > 0))) {
        return false;
    }
    if (leader->report.change_blocked) {
        return true;
    }
    /* Without a list from the leader, `up` includes voters that it omits. */
    for (size_t i = 0;
         i < servers_count_members(servers) && leader->synced_voters.count > 0;
         i++) {
        const struct server_state *state = &servers->items[i].state;

        hung += state->report.disk_hangs && remove_id(&working, state->number);
    }
    if (leader->votes.count == 0 || leader->synced_voters.count == 0) {
        return verdict->voters_up <= verdict->voters / 2 + hung;
    }
    for (size_t i = 0; i < working.count; i++) {
        bits |= members_vote_bit(&leader->votes, working.items[i]);
    }
    return !quorum_reached(&leader->votes.quorum, bits);
}

struct failover failover_assess(const struct servers *servers)
{
    size_t queried = servers_count_members(servers);
    const struct server_state *leader = servers_find_leader(servers, queried);
    struct server_ids up = list_voters_up(servers, leader), reliable = up;
    struct failover verdict = count_voters(leader, servers->voters, up.count,
                                           queried >= servers->members);
    int64_t unreliable = 0;

    verdict.up = up;
    verdict.lacks_quorum = lacks_quorum(servers, leader, &verdict);
    for (size_t i = 0; i < queried; i++) {
        const struct server_state *state = &servers->items[i].state;

        if (state_serves_as_voter(state) &&
            !is_reliable(state, &verdict, servers->members)) {
            unreliable += remove_id(&reliable, state->number);
        }
    }
    unreliable += remove_disconnected_voters(servers, &reliable);
    if (verdict.tolerated_failures != HEALTH_UNKNOWN) {
        verdict.tolerated_failures =
            verdict.tolerated_failures > unreliable
                ? verdict.tolerated_failures - unreliable
                : 0;
    }
    return verdict;
}
