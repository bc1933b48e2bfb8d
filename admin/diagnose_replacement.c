/* Guides the operator through a replacement of ZooKeeper. */
#include "admin/diagnose_replacement.h"

#include <stdio.h>

#include "admin/failover.h"

static void set_problem(struct server_state *state, const char *problem,
                        const char *advice)
{
    (void)snprintf(state->problem, sizeof(state->problem), "%s", problem);
    state->advice = advice;
}

/* Only Corral reports the state of its data. */
static bool is_corral_member(const struct server_state *state)
{
    return state->data.state != DATA_UNKNOWN &&
           state->role != SERVER_ROLE_STANDALONE;
}

static bool has_taken_over(const struct server_state *state)
{
    return is_corral_member(state) && state->data.state == DATA_COMPLETE &&
           !state->fresh_import && state->wait_code != WAIT_CODE_IMPORTED;
}

/* Returns true if ZooKeeper can accept writes. A leader that has lost its
 * quorum keeps its role, and its remaining followers, for a few ticks. */
static bool zookeeper_has_quorum(const struct server_state *states,
                                 size_t count, size_t voters)
{
    const struct members_votes *votes = NULL;
    uint64_t bits = 0;
    size_t serving = 0;

    for (size_t i = 0; i < count; i++) {
        votes = states[i].votes.count > 0 ? &states[i].votes : votes;
    }
    for (size_t i = 0; i < count; i++) {
        if (states[i].runs_zookeeper && diagnose_serves_as_voter(&states[i])) {
            bits |=
                votes != NULL ? members_vote_bit(votes, states[i].number) : 0;
            serving++;
        }
    }
    /* The ID of a ZooKeeper server may be unknown, so count the servers too. */
    return (votes != NULL && quorum_reached(&votes->quorum, bits)) ||
           serving > (voters > 0 ? voters : count) / 2;
}

/* Returns true if the switchover must wait for this server, and reports a lack
 * of capacity, which the wait reason would hide until then. */
static bool blocks_switchover(struct server_state *state)
{
    if (state->fresh_import && state->disk_low > 0) {
        set_problem(state,
                    "disk full: writes would be rejected after the switchover",
                    "free up disk space before you replace another server; see "
                    "docs/operate/server.md, \"Full disk\"");
        return true;
    }
    if (state->fresh_import && state->memory_low) {
        set_problem(
            state, "memory full: writes would be rejected after the switchover",
            "give this server more memory before you replace another "
            "server; see docs/operate/server.md, \"Full memory\"");
        return true;
    }
    return state->wait_code == WAIT_CODE_NOTHING_IMPORTED;
}

static enum replacement_stage find_stage(struct server_state *states,
                                         size_t count, size_t voters)
{
    bool corral = false, zookeeper = false;
    bool switched = false, blocked = false;

    for (size_t i = 0; i < count; i++) {
        corral |= is_corral_member(&states[i]);
        zookeeper |= states[i].runs_zookeeper &&
                     states[i].role != SERVER_ROLE_STANDALONE;
        switched |= has_taken_over(&states[i]);
        blocked |= blocks_switchover(&states[i]);
    }
    if (!corral || !zookeeper) {
        return REPLACEMENT_NONE;
    }
    if (switched) {
        return zookeeper_has_quorum(states, count, voters)
                   ? REPLACEMENT_SPLIT
                   : REPLACEMENT_SWITCHED;
    }
    return blocked ? REPLACEMENT_BLOCKED : REPLACEMENT_WAITING;
}

static void diagnose_zookeeper(struct server_state *state,
                               enum replacement_stage stage)
{
    if (stage == REPLACEMENT_SPLIT) {
        set_problem(state,
                    "ZooKeeper is serving clients without the writes that "
                    "Corral has accepted",
                    "stop ZooKeeper, and then decide whose data to keep; see "
                    "docs/operate/migration.md, \"If ZooKeeper serves beside "
                    "Corral\"");
    } else if (stage == REPLACEMENT_SWITCHED) {
        set_problem(state,
                    state->role == SERVER_ROLE_NONE
                        ? "still runs ZooKeeper, and is not serving clients"
                        : "still runs ZooKeeper, and can serve outdated data",
                    "replace this server; see docs/operate/migration.md, "
                    "\"Replacing one server at a time\"");
    } else if (state->role == SERVER_ROLE_NONE) {
        set_problem(state, "still runs ZooKeeper, and is not serving clients",
                    NULL);
    } else if (state->problem[0] == '\0' && state->warning[0] == '\0') {
        (void)snprintf(state->warning, sizeof(state->warning),
                       "still runs ZooKeeper");
    }
}

static bool is_stopped(const struct server_state *states, size_t count,
                       size_t index)
{
    return !states[index].answered &&
           !failover_is_seen_running(states, count, states[index].number);
}

/* Stopping a running server could leave both systems without a quorum. */
static void advise_stopped_servers_first(struct server_state *states,
                                         size_t count)
{
    bool stopped = false;

    for (size_t i = 0; i < count; i++) {
        stopped |= is_stopped(states, count, i);
    }
    for (size_t i = 0; i < count && stopped; i++) {
        if (is_stopped(states, count, i)) {
            states[i].advice = "start ZooKeeper or Corral on this server "
                               "before you stop another server";
        } else if (states[i].wait_code == WAIT_CODE_IMPORTED) {
            set_problem(&states[i],
                        "ZooKeeper's data is imported, and this server is "
                        "waiting for the switchover",
                        NULL);
        }
    }
}

enum replacement_stage diagnose_replacement(struct server_state *states,
                                            size_t count, size_t voters)
{
    enum replacement_stage stage = find_stage(states, count, voters);

    for (size_t i = 0; i < count; i++) {
        if (states[i].lockout_failed && states[i].problem[0] == '\0') {
            set_problem(&states[i],
                        "ZooKeeper could start with its outdated files",
                        "make version-2 in dataDir and dataLogDir writable, or "
                        "move it elsewhere, and restart the server");
        }
    }
    for (size_t i = 0; i < count && stage != REPLACEMENT_NONE; i++) {
        struct server_state *state = &states[i];

        if (state->runs_zookeeper) {
            diagnose_zookeeper(state, stage);
        } else if (stage == REPLACEMENT_SPLIT
                       ? is_corral_member(state)
                       : stage == REPLACEMENT_BLOCKED && state->fresh_import &&
                             !blocks_switchover(state)) {
            /* The network is not at fault, and no server may be replaced. */
            state->advice = NULL;
        }
    }
    if (stage == REPLACEMENT_WAITING) {
        advise_stopped_servers_first(states, count);
    }
    return stage;
}
