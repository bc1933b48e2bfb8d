/* Derives the facts that concern the whole ensemble, and then applies the
 * rules, which depend on those facts. */
#include "admin/health/failover.h"
#include "admin/health/replacement.h"
#include "admin/health/rules.h"
#include "admin/health/verdict.h"

/* ZooKeeper measures no time, and no leader can see how many
 * transactions wait to be applied. This limit covers those cases. */
#define TRANSACTIONS_MAX 10000

/* Returns the number of transactions by which zxid lags the leader's zxid. If
 * the epochs (the upper 32 bits) differ, only the transactions of the leader's
 * epoch are counted. */
static int64_t count_transactions(uint64_t zxid, uint64_t leader)
{
    if (zxid >= leader) {
        return 0;
    }
    return (int64_t)(zxid >> 32 == leader >> 32 ? leader - zxid
                                                : leader & UINT32_MAX);
}

static void measure_lag(const struct servers *servers,
                        struct server_state *state)
{
    if (servers->leader != NULL && state->role != SERVER_ROLE_NONE) {
        state->lag = count_transactions(state->zxid, servers->leader->zxid);
    }
    state->lagging = state->lag > TRANSACTIONS_MAX;
    /* The source of the measurement is the leader or an observer master. */
    for (size_t i = 0; i < servers->count && state->answered; i++) {
        const struct server_state *source = &servers->items[i].state;

        for (size_t k = 0; k < source->learner_lags.count; k++) {
            if (source->learner_lags.items[k].number == state->number) {
                state->lag_ms = source->learner_lags.items[k].ms;
                state->lagging |= state->lag_ms > source->report.lag_limit_ms;
            }
        }
    }
}

/* Returns true if the voters without a full disk are too few for a quorum.
 * `full` is the number of followers with a full disk, and full_bits contains
 * their bits in leader->votes. */
static bool full_disks_block_quorum(const struct server_state *leader,
                                    int64_t full, uint64_t full_bits)
{
    if (leader->votes.count > 0) {
        return !quorum_reached(&leader->votes.quorum, ~full_bits);
    }
    /* The leader has reported only the number of voters. */
    return leader->report.voters > 0 &&
           leader->report.voters - full < leader->report.voters / 2 + 1;
}

/* Writes are refused unless the leader and a quorum of voters all have free
 * disk space, and no voter has reached its memory limit. */
static bool are_writes_refused(const struct servers *servers)
{
    const struct server_state *leader = servers->leader;
    uint64_t full_bits = 0;
    int64_t full = 0;

    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *state = &servers->items[i].state;
        bool leads = state == leader || state->role == SERVER_ROLE_STANDALONE;
        bool follows = state->role == SERVER_ROLE_FOLLOWER;

        if ((state->report.memory_low && (leads || follows)) ||
            (state->report.disk_low > 0 && leads)) {
            return true;
        }
        if (state->report.disk_low > 0 && follows && leader != NULL) {
            full++;
            full_bits |= members_vote_bit(&leader->votes, state->number);
        }
    }
    return leader != NULL && full > 0 &&
           full_disks_block_quorum(leader, full, full_bits);
}

/* Returns the number of servers, counting a member only once even if the
 * connect string contains several of its addresses. */
static size_t count_distinct_servers(const struct servers *servers)
{
    size_t count = servers->newcomers;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        uint64_t number = servers->items[i].state.number;
        bool repeated = false;

        for (size_t k = 0; k < i && number != 0; k++) {
            repeated |= servers->items[k].state.number == number;
        }
        count += !repeated;
    }
    return count;
}

/* Returns a lower bound for the number of members that were not queried. The
 * bound is based on the size of the member list and on the leader's voter
 * count. If neither is available but the ensemble is serving, at least the
 * leader is missing. */
static size_t count_unqueried_members(const struct servers *servers)
{
    size_t members = servers->members + servers->newcomers;
    size_t queried = count_distinct_servers(servers);
    bool leads = false;

    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *state = &servers->items[i].state;

        leads |= state->role == SERVER_ROLE_LEADER ||
                 state->role == SERVER_ROLE_STANDALONE;
        if (state->report.voters > (int64_t)members) {
            members = (size_t)state->report.voters;
        }
    }
    if (members > queried) {
        return members - queried;
    }
    return servers->serves && !leads && members == 0 ? 1 : 0;
}

/* Returns true if the servers that could not be checked because of TLS may form
 * a quorum without the servers that replied. */
static bool may_have_hidden_quorum(const struct servers *servers)
{
    size_t refusing = 0;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        refusing += state_has_tls_failure(&servers->items[i].state);
    }
    return refusing > 0 && refusing + servers->missing > servers->voters / 2;
}

static void derive_facts(struct servers *servers)
{
    int64_t archive_lost_time = 0;

    servers->leader = servers_find_leader(servers, servers->count);
    for (size_t i = 0; i < servers->count; i++) {
        struct server_state *state = &servers->items[i].state;
        const struct health_report *report = &state->report;

        if (!rules_is_stray_standalone(servers, state)) {
            measure_lag(servers, state);
            servers->serves |= state_is_serving(state) && !report->tree_corrupt;
        }
        servers->replies += state->answered;
        servers->limits_open |= report->limits_open;
        servers->root_open |= report->root_open;
        if (report->backup_time > servers->backup_time) {
            servers->backup_time = report->backup_time;
        }
        if (report->archive_lost_time > archive_lost_time) {
            archive_lost_time = report->archive_lost_time;
        }
    }
    /* A backup from any server makes earlier gaps irrelevant. */
    servers->archive_gap = archive_lost_time > servers->backup_time;
    servers->refuses_writes = are_writes_refused(servers);
    servers->missing = count_unqueried_members(servers);
    servers->quorum_unknown =
        !servers->serves && may_have_hidden_quorum(servers);
    servers->failover = failover_assess(servers);
    servers->replacement = replacement_find_stage(servers);
}

void health_assess(struct servers *servers)
{
    derive_facts(servers);
    rules_apply(servers);
    servers->healthy = !rules_found_problem(servers);
    servers->whole = servers->healthy && servers->missing == 0;
    servers->verdict = verdict_decide(servers);
}
