/* Starts from the number of failures that the leader's quorum tolerates, and
 * subtracts the voters that could not be relied on after a failure. The result
 * is a lower bound. */
#include "admin/failover.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"

#define LINK_ADVICE                                                         \
    "repair the network between the voters, including the election ports; " \
    "event=peer_refused in their logs shows rejected connections"

static bool has_id(const struct server_ids *ids, uint64_t id)
{
    for (size_t i = 0; i < ids->count; i++) {
        if (ids->items[i] == id) {
            return true;
        }
    }
    return false;
}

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

bool failover_is_seen_running(const struct server_state *states, size_t count,
                              uint64_t number)
{
    for (size_t i = 0; i < count && number != 0; i++) {
        if (diagnose_all_members_connected(&states[i]) ||
            (diagnose_serves_as_voter(&states[i]) &&
             has_id(&states[i].connected_voters, number))) {
            return true;
        }
    }
    return false;
}

/* Returns the IDs of the voters that are up. Uses the servers' own replies if
 * the leader does not list those voters. */
static struct server_ids list_voters_up(const struct server_state *states,
                                        size_t count,
                                        const struct server_state *leader)
{
    struct server_ids up = {0};

    if (leader != NULL && leader->synced_voters.count > 0) {
        return leader->synced_voters;
    }
    for (size_t i = 0; i < count && up.count < STATE_IDS_MAX; i++) {
        if (diagnose_serves_as_voter(&states[i])) {
            up.items[up.count++] = states[i].number;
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
                               .tolerated_failures = STATE_UNKNOWN};

    if (leader == NULL) {
        return verdict;
    }
    if (is_valid_count(leader->voters) && is_valid_count(leader->voters_up) &&
        is_valid_count(leader->tolerated_failures)) {
        return (struct failover){.voters = (size_t)leader->voters,
                                 .voters_up = (size_t)leader->voters_up,
                                 .tolerated_failures =
                                     leader->tolerated_failures};
    }
    if (is_valid_count(leader->synced_followers)) {
        verdict.voters_up = (size_t)leader->synced_followers + 1;
    } else if (is_valid_count(leader->members_absent)) {
        /* The absent members may be observers, so this is a lower bound. */
        if (voters > listed_up + (size_t)leader->members_absent) {
            verdict.voters_up = voters - (size_t)leader->members_absent;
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

/* Returns the voters in `up` to which the server has no election link. */
static struct server_ids list_missing_links(const struct server_state *state,
                                            const struct server_ids *up)
{
    struct server_ids missing = {0};

    for (size_t i = 0; i < up->count && state->connected_voters.count > 0;
         i++) {
        if (up->items[i] != state->number &&
            !has_id(&state->connected_voters, up->items[i])) {
            missing.items[missing.count++] = up->items[i];
        }
    }
    return missing;
}

/* Returns true if a server that reports only the number of its missing links
 * lacks more links than the voters that are down explain. The number includes
 * observers, so it proves nothing unless all members are voters. */
static bool lacks_unnamed_links(const struct server_state *state,
                                const struct failover *verdict, size_t members)
{
    return state->connected_voters.count == 0 && members > 0 &&
           members == verdict->voters &&
           state->members_absent >
               (int64_t)verdict->voters - (int64_t)verdict->voters_up;
}

static void report_problem(struct server_state *state, const char *problem,
                           const char *advice)
{
    if (state->problem[0] == '\0') {
        (void)snprintf(state->problem, sizeof(state->problem), "%s", problem);
        state->advice = advice;
    }
}

static void check_links(struct server_state *state, const struct server_ids *up)
{
    struct server_ids missing = list_missing_links(state, up);
    struct buf text = {0};

    for (size_t i = 0; i < missing.count; i++) {
        buf_printf(&text, "%s%llu",
                   i > 0 ? ", "
                         : "an election may fail because this server is not "
                           "connected to these running voters: ",
                   (unsigned long long)missing.items[i]);
    }
    if (missing.count > 0) {
        report_problem(state, buf_text(&text), LINK_ADVICE);
    }
    buf_deinit(&text);
}

/* Established connections outlive a certificate, but a failover needs new
 * connections, both between the servers and from the clients. */
static void check_certificate(struct server_state *state)
{
    if (diagnose_only_ca_expired(state)) {
        /* Corral accepts an expired CA only if it is in the trust store. */
        report_problem(state,
                       "TLS certificate is valid, but its CA has expired: new "
                       "TLS connections can fail",
                       state->advice);
    } else if (state->certificate_ended) {
        report_problem(
            state,
            state->quorum_certificate_ended == 1
                ? "TLS certificate or its CA has expired: this server cannot "
                  "reconnect to the other servers after a change of leader"
            : state->quorum_certificate_ended == 0
                ? "TLS certificate has expired: TLS clients cannot fail over "
                  "to this server"
                : "TLS certificate has expired: new TLS connections fail",
            state->advice);
    }
}

/* Removes voters from `up` until all remaining voters are connected to each
 * other, starting with the voter that lacks the most links. Returns the number
 * of voters removed. */
static int64_t remove_disconnected_voters(const struct server_state *states,
                                          size_t count, struct server_ids *up)
{
    for (int64_t removed = 0;; removed++) {
        uint64_t worst = 0;
        size_t most = 0;

        for (size_t i = 0; i < count; i++) {
            size_t missing = list_missing_links(&states[i], up).count;

            if (missing > most && has_id(up, states[i].number)) {
                most = missing;
                worst = states[i].number;
            }
        }
        if (most == 0) {
            return removed;
        }
        (void)remove_id(up, worst);
    }
}

/* Records the problems of a server that serves as a voter. Returns false if the
 * server would be of no use in a failover, even to the voters that it is
 * connected to. */
static bool check_voter(struct server_state *state, const struct server_ids *up,
                        const struct failover *verdict, size_t members)
{
    bool lacks_links = lacks_unnamed_links(state, verdict, members);

    check_links(state, up);
    if (lacks_links) {
        report_problem(state,
                       "an election may fail because this server is not "
                       "connected to all running voters",
                       LINK_ADVICE);
    }
    if (state->number != 0 && !has_id(up, state->number)) {
        report_problem(state, "the leader does not count this server's vote",
                       "if the problem persists, look for the reason in the "
                       "logs of this server and of the leader");
    }
    return !lacks_links && state->disk_low <= 0 && !state->disk_hangs &&
           !state->quorum_crl_expired &&
           (!state->certificate_ended || state->quorum_certificate_ended == 0);
}

struct failover failover_assess(struct server_state *states, size_t count,
                                size_t members, size_t voters)
{
    const struct server_state *leader = diagnose_find_leader(states, count);
    struct server_ids up = list_voters_up(states, count, leader);
    struct server_ids reliable = up;
    struct failover verdict =
        count_voters(leader, voters, up.count, count >= members);
    int64_t unreliable = 0;

    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];

        if (state->role != SERVER_ROLE_STANDALONE) {
            check_certificate(state);
        }
        if (diagnose_serves_as_voter(state) &&
            !check_voter(state, &up, &verdict, members)) {
            unreliable += remove_id(&reliable, state->number);
        }
    }
    unreliable += remove_disconnected_voters(states, count, &reliable);
    if (verdict.tolerated_failures != STATE_UNKNOWN) {
        verdict.tolerated_failures =
            verdict.tolerated_failures > unreliable
                ? verdict.tolerated_failures - unreliable
                : 0;
    }
    return verdict;
}
