/* Guides the operator through a replacement of ZooKeeper. */
#include "admin/health/replacement.h"

#include "admin/health/failover.h"

/* Only Corral reports the state of its data. */
static bool is_corral_member(const struct server_state *state)
{
    return state->data.state != DATA_UNKNOWN &&
           state->role != SERVER_ROLE_STANDALONE;
}

static bool has_taken_over(const struct server_state *state)
{
    return is_corral_member(state) && state->data.state == DATA_COMPLETE &&
           !state->report.fresh_import &&
           state->wait_code != WAIT_CODE_IMPORTED;
}

/* Returns true if ZooKeeper can accept writes. A leader that has lost its
 * quorum keeps its role, and its remaining followers, for a few ticks. */
static bool zookeeper_has_quorum(const struct servers *servers)
{
    const struct members_votes *votes = NULL;
    uint64_t bits = 0;
    size_t serving = 0;

    for (size_t i = 0; i < servers->count; i++) {
        votes = servers->items[i].state.votes.count > 0
                    ? &servers->items[i].state.votes
                    : votes;
    }
    for (size_t i = 0; i < servers->count; i++) {
        if (servers->items[i].state.runs_zookeeper &&
            state_serves_as_voter(&servers->items[i].state)) {
            bits |=
                votes != NULL
                    ? members_vote_bit(votes, servers->items[i].state.number)
                    : 0;
            serving++;
        }
    }
    /* The ID of a ZooKeeper server may be unknown, so count the servers too. */
    return (votes != NULL && quorum_reached(&votes->quorum, bits)) ||
           serving >
               (servers->voters > 0 ? servers->voters : servers->count) / 2;
}

/* Returns true if the switchover must wait for this server. */
static bool blocks_switchover(const struct server_state *state)
{
    return (state->report.fresh_import &&
            (state->report.disk_low > 0 || state->report.memory_low)) ||
           state->wait_code == WAIT_CODE_NOTHING_IMPORTED;
}

enum replacement_stage replacement_find_stage(const struct servers *servers)
{
    bool corral = false, zookeeper = false;
    bool switched = false, blocked = false;

    for (size_t i = 0; i < servers->count; i++) {
        corral |= is_corral_member(&servers->items[i].state);
        zookeeper |= servers->items[i].state.runs_zookeeper &&
                     servers->items[i].state.role != SERVER_ROLE_STANDALONE;
        switched |= has_taken_over(&servers->items[i].state);
        blocked |= blocks_switchover(&servers->items[i].state);
    }
    if (!corral || !zookeeper) {
        return REPLACEMENT_NONE;
    }
    if (switched) {
        return zookeeper_has_quorum(servers) ? REPLACEMENT_SPLIT
                                             : REPLACEMENT_SWITCHED;
    }
    return blocked ? REPLACEMENT_BLOCKED : REPLACEMENT_WAITING;
}

bool replacement_is_suspended(const struct servers *servers,
                              const struct server_state *state)
{
    return servers->replacement == REPLACEMENT_SPLIT
               ? is_corral_member(state)
               : servers->replacement == REPLACEMENT_BLOCKED &&
                     state->report.fresh_import && !blocks_switchover(state);
}

static void check_zookeeper(enum replacement_stage stage,
                            struct server_state *state)
{
    if (stage == REPLACEMENT_SPLIT) {
        findings_add(&state->findings, FINDING_ZOOKEEPER_SPLIT_BRAIN);
    } else if (stage == REPLACEMENT_SWITCHED) {
        findings_add_detail(
            &state->findings, FINDING_ZOOKEEPER_LEFT_BEHIND, "%s",
            state->role == SERVER_ROLE_NONE ? "is not serving clients"
                                            : "can serve outdated data");
    } else if (state->role == SERVER_ROLE_NONE) {
        findings_add(&state->findings, FINDING_ZOOKEEPER_NOT_SERVING);
    } else if (state->findings.count == 0) {
        findings_add(&state->findings, FINDING_RUNS_ZOOKEEPER);
    }
}

static bool is_stopped(const struct servers *servers,
                       const struct server_state *state)
{
    return !state->answered &&
           !failover_is_seen_running(servers, state->number);
}

/* Stopping a running server could leave both systems without a quorum. */
static void advise_stopped_servers_first(const struct servers *servers,
                                         struct server_state *state)
{
    bool any_stopped = false;

    for (size_t i = 0; i < servers->count; i++) {
        any_stopped |= is_stopped(servers, &servers->items[i].state);
    }
    if (is_stopped(servers, state)) {
        findings_add_detail(&state->findings,
                            FINDING_NO_REPLY_DURING_REPLACEMENT, "%s",
                            state->failure_text);
    } else if (any_stopped && state->wait_code == WAIT_CODE_IMPORTED) {
        findings_add(&state->findings, FINDING_SWITCHOVER_PENDING);
    }
}

void replacement_check(const struct servers *servers,
                       struct server_state *state)
{
    if (state->report.lockout_failed) {
        findings_add(&state->findings, FINDING_LOCKOUT_FAILED);
    }
    if (servers->replacement != REPLACEMENT_NONE && state->runs_zookeeper) {
        check_zookeeper(servers->replacement, state);
    }
    if (servers->replacement == REPLACEMENT_WAITING) {
        advise_stopped_servers_first(servers, state);
    }
}
