/* Contains the list of rules, and the rules for servers that reply. */
#include "admin/health/rules.h"

#include <inttypes.h>
#include <string.h>

#include "admin/health/causes.h"
#include "admin/health/failover.h"
#include "admin/health/replacement.h"
#include "base/array_size.h"

#define CERTIFICATE_DAYS 14
/* Larger than the time that a query can take. */
#define CLOCK_SKEW_MAX_MS 60000
#define SYNC_MS_MAX 250
/* The number of leader elections per ELECTIONS_PERIOD_MS that is tolerated
 * without a warning. A rolling restart stays within this limit. */
#define ELECTIONS_MAX 4
#define ELECTIONS_PERIOD_MS 600000

static bool has_problem(const struct server_state *state)
{
    return findings_problem(&state->findings) != NULL;
}

bool rules_found_problem(const struct servers *servers)
{
    bool found = false;

    for (size_t i = 0; i < servers->count; i++) {
        found |= has_problem(&servers->items[i].state);
    }
    return found;
}

static void add_if(struct server_state *state, bool condition,
                   enum finding_code code)
{
    if (condition) {
        findings_add(&state->findings, code);
    }
}

/* Adds a finding whose detail is the value, if the value exceeds the limit. */
static void add_above(struct server_state *state, int64_t value, int64_t limit,
                      enum finding_code code)
{
    if (value > limit) {
        findings_add_detail(&state->findings, code, "%" PRId64, value);
    }
}

/* Adds a finding whose detail is the text, if the server has reported one. */
static void add_if_reported(struct server_state *state, const char *text,
                            enum finding_code code)
{
    if (text[0] != '\0') {
        findings_add_detail(&state->findings, code, "%s", text);
    }
}

/* ---- membership ---- */

/* Returns true if the server is a member of an ensemble, with or without a
 * quorum. A server that is waiting to be added does not count, because it may
 * be joining a standalone server. */
static bool is_ensemble_member(const struct server_state *state)
{
    switch (state->wait_code) {
        case WAIT_CODE_NO_QUORUM:
        case WAIT_CODE_NO_QUORUM_WITH_DATA:
        case WAIT_CODE_EMPTY_NO_LEADER:
        case WAIT_CODE_EMPTY_BOOTSTRAP:
        case WAIT_CODE_EMPTY_EXISTING_ENSEMBLE:
        case WAIT_CODE_EMPTY_PEERS_JOINING:
        case WAIT_CODE_RESTART_WAIT:
        case WAIT_CODE_IMPORTED:
        case WAIT_CODE_IMPORTS_OUTDATED:
        case WAIT_CODE_NOTHING_IMPORTED:
            return true;
        default:
            return state_serves_as_voter(state);
    }
}

bool rules_is_stray_standalone(const struct servers *servers,
                               const struct server_state *state)
{
    bool members = false;

    for (size_t i = 0; i < servers->count; i++) {
        members |= is_ensemble_member(&servers->items[i].state);
    }
    return members && state->role == SERVER_ROLE_STANDALONE &&
           !state->report.competing_leader;
}

/* Returns true if this server and another one both run standalone. A shared
 * cluster ID shows that one server is listed at two addresses. */
static bool is_one_of_several_standalone(const struct servers *servers,
                                         const struct server_state *state)
{
    const char *id = state->report.data_cluster_id;
    bool found = false;

    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *other = &servers->items[i].state;

        found |=
            other != state && other->role == SERVER_ROLE_STANDALONE &&
            (id[0] == '\0' || strcmp(id, other->report.data_cluster_id) != 0);
    }
    return found && state->role == SERVER_ROLE_STANDALONE &&
           !state->report.competing_leader;
}

static bool is_newcomer(const struct servers *servers,
                        const struct server_state *state)
{
    bool found = false;

    for (size_t i = servers_count_members(servers); i < servers->count; i++) {
        found |= state == &servers->items[i].state;
    }
    return found;
}

static void check_membership(const struct servers *servers,
                             struct server_state *state)
{
    add_if(state,
           rules_is_stray_standalone(servers, state) ||
               is_one_of_several_standalone(servers, state),
           FINDING_STRAY_STANDALONE);
    add_if(state,
           is_newcomer(servers, state) && state->role != SERVER_ROLE_NONE,
           FINDING_NOT_A_MEMBER);
    add_if(state,
           state->report.clients_loopback_only && state_serves_as_voter(state),
           FINDING_LOOPBACK_ONLY);
    add_if(state, state->report.competing_leader, FINDING_SPLIT_BRAIN);
    add_if(state, state->role == SERVER_ROLE_LEADER && state != servers->leader,
           FINDING_STALE_LEADER);
    /* The advice for an edit of zoo.cfg requires a quorum. */
    add_if_reported(state, state->report.voters_differ,
                    state_is_in_quorum(state)
                        ? FINDING_VOTERS_DIFFER
                        : FINDING_VOTERS_DIFFER_WHILE_WAITING);
}

/* ---- resources and data ---- */

/* Returns true if the leader counts fewer voters than a majority, or still
 * counts itself, which means that no commit has overtaken its disk. */
static bool writes_wait_for_hung_disk(const struct server_state *leader)
{
    return leader->synced_voters.count == 0 ||
           server_ids_contain(&leader->synced_voters, leader->number) ||
           leader->report.voters_up <= leader->report.voters / 2;
}

static void check_disk(const struct servers *servers,
                       struct server_state *state)
{
    const struct health_report *report = &state->report;
    bool blocks =
        state->role == SERVER_ROLE_STANDALONE ||
        (state == servers->leader && writes_wait_for_hung_disk(state));

    add_if(state, report->disk_hangs,
           blocks ? FINDING_DISK_BLOCKS_WRITES : FINDING_DISK_HANGS);
    if (report->disk_slow == 1) {
        add_above(state, report->disk_sync_latency_ms, HEALTH_UNKNOWN,
                  FINDING_DISK_SLOW);
    } else {
        add_above(state, report->sync_ms, SYNC_MS_MAX, FINDING_DISK_SLOW);
    }
}

static void check_capacity(const struct servers *servers,
                           struct server_state *state)
{
    const struct health_report *report = &state->report;
    const char *effect = servers->refuses_writes ? ": writes are rejected" : "";

    add_if(state, report->connections_full > 0, FINDING_CONNECTIONS_FULL);
    if (report->fresh_import) {
        add_if(state, report->memory_low, FINDING_SWITCHOVER_MEMORY_FULL);
        add_if(state, report->disk_low > 0, FINDING_SWITCHOVER_DISK_FULL);
        return;
    }
    if (report->memory_low) {
        findings_add_detail(&state->findings, FINDING_MEMORY_FULL, "%s",
                            effect);
    }
    if (report->disk_low > 0) {
        findings_add_detail(&state->findings, FINDING_DISK_FULL, "%s", effect);
    }
}

static void check_data(const struct servers *servers,
                       struct server_state *state)
{
    const struct health_report *report = &state->report;

    (void)servers;
    add_if(state, report->tree_corrupt, FINDING_TREE_CORRUPT);
    if (report->data_disputed) {
        findings_add_detail(
            &state->findings, FINDING_DATA_DISPUTED, "%s%s%s%s",
            report->disputed_servers[0] != '\0' ? "; servers: " : "",
            report->disputed_servers,
            report->corrupt_servers[0] != '\0' ? "; corrupt: " : "",
            report->corrupt_servers);
    }
    add_above(state, report->lost, 0, FINDING_WRITES_LOST);
    add_above(state, report->damaged, 0,
              state->data.state == DATA_INCOMPLETE ? FINDING_QUARANTINE_NEEDED
                                                   : FINDING_QUARANTINE);
    add_if(state, state->lagging && state_is_serving(state), FINDING_LAGGING);
}

static void check_archive(const struct servers *servers,
                          struct server_state *state)
{
    add_if_reported(state, state->report.archive_failure,
                    FINDING_ARCHIVE_FAILS);
    add_if(state, state->report.archive_lost_time > servers->backup_time,
           FINDING_ARCHIVE_GAP);
}

/* ---- clocks ---- */

/* Sets *offset_ms to how far the server's clock is ahead of the local clock.
 * Returns false if the server has not reported a plausible time. */
static bool find_clock_offset(const struct server_state *state,
                              int64_t *offset_ms)
{
    if (state->report.clock_ms < 0 || state->report.clock_ms > INT64_MAX / 4) {
        return false;
    }
    *offset_ms = state->report.clock_ms - state->received_ms;
    return true;
}

/* Returns the offset of the clock with which most servers agree. In a tie, the
 * offset that is closest to the local clock wins. */
static int64_t find_common_offset(const struct servers *servers)
{
    int64_t best = 0, offset, other;
    size_t most = 0;

    for (size_t i = 0; i < servers->count; i++) {
        size_t agreeing = 0;

        if (!find_clock_offset(&servers->items[i].state, &offset)) {
            continue;
        }
        for (size_t k = 0; k < servers->count; k++) {
            agreeing += find_clock_offset(&servers->items[k].state, &other) &&
                        imaxabs(other - offset) <= CLOCK_SKEW_MAX_MS;
        }
        if (agreeing > most ||
            (agreeing == most && imaxabs(offset) < imaxabs(best))) {
            most = agreeing;
            best = offset;
        }
    }
    return best;
}

static void check_clock(const struct servers *servers,
                        struct server_state *state)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"days", 86400000},
                 {"hours", 3600000},
                 {"minutes", 60000},
                 {"seconds", 1000}};
    int64_t skew_ms;
    size_t unit = 0;

    if (!find_clock_offset(state, &skew_ms)) {
        return;
    }
    skew_ms -= find_common_offset(servers);
    if (imaxabs(skew_ms) <= CLOCK_SKEW_MAX_MS) {
        return;
    }
    while (unit + 1 < ARRAY_SIZE(units) &&
           imaxabs(skew_ms) < 2 * units[unit].ms) {
        unit++;
    }
    findings_add_detail(&state->findings, FINDING_CLOCK_DIFFERS, "%jd %s %s",
                        (imaxabs(skew_ms) + units[unit].ms / 2) /
                            units[unit].ms,
                        units[unit].name, skew_ms > 0 ? "ahead of" : "behind");
}

/* ---- TLS ---- */

/* Describes the effect of an expired certificate. Established connections
 * outlive a certificate, but a failover needs new connections, both between the
 * servers and from the clients. */
static const char *describe_expiry(const struct health_report *report)
{
    if (report->quorum_certificate_ended == 1) {
        return "or its CA has expired: this server cannot reconnect to the "
               "other servers after a change of leader";
    }
    return report->quorum_certificate_ended == 0
               ? "has expired: TLS clients cannot fail over to this server"
               : "has expired: new TLS connections fail";
}

static void check_certificate(const struct servers *servers,
                              struct server_state *state)
{
    int64_t days = state->report.certificate_days;
    bool is_member =
        state->role != SERVER_ROLE_STANDALONE && !is_newcomer(servers, state);

    if (state_only_ca_expired(state)) {
        findings_add(&state->findings, FINDING_CA_EXPIRED);
        add_if(state, is_member, FINDING_CA_PREVENTS_FAILOVER);
    } else if (state->certificate_ended) {
        findings_add(&state->findings, FINDING_CERTIFICATE_EXPIRED);
        if (is_member) {
            findings_add_detail(&state->findings,
                                FINDING_CERTIFICATE_PREVENTS_FAILOVER, "%s",
                                describe_expiry(&state->report));
        }
    } else if (days == 0) {
        findings_add_detail(&state->findings, FINDING_CERTIFICATE_EXPIRES,
                            "less than a day");
    } else if (days > 0 && days < CERTIFICATE_DAYS) {
        findings_add_detail(&state->findings, FINDING_CERTIFICATE_EXPIRES,
                            "%" PRId64 " day%s", days, days == 1 ? "" : "s");
    }
}

static void check_tls_files(const struct servers *servers,
                            struct server_state *state)
{
    const struct health_report *report = &state->report;
    const struct server_state *other =
        causes_find_other_revocation_list(servers, state);

    add_if(state, report->crl_expired > 0, FINDING_CRL_EXPIRED);
    add_if_reported(state, report->certificates_rejected,
                    report->revoked_keys_unlisted
                        ? FINDING_REVOKED_KEYS_UNLISTED
                        : FINDING_TLS_FILES_REJECTED);
    if (other != NULL) {
        findings_add_detail(&state->findings,
                            report->revoked_keys == HEALTH_UNKNOWN
                                ? FINDING_REVOCATION_UNSUPPORTED
                                : FINDING_REVOCATION_LIST_DIFFERS,
                            "%" PRIu64, other->number);
    }
}

/* ---- elections and links ---- */

/* Returns true if the server has missed some of the leader changes that the
 * witness has counted, because the server was restarted. */
static bool has_restarted(const struct health_report *report,
                          const struct health_report *witness)
{
    return report->uptime_ms != HEALTH_UNKNOWN &&
           report->uptime_ms < ELECTIONS_PERIOD_MS &&
           report->uptime_ms < witness->uptime_ms &&
           report->leader_changes < witness->leader_changes;
}

/* Attributes frequent leader changes to their likely cause. A server that keeps
 * running counts every change, so a high count does not implicate it. */
static void check_elections(const struct servers *servers,
                            struct server_state *state)
{
    const struct health_report *witness = &servers->items[0].state.report;
    bool explained = false;

    add_above(state, state->report.rejoins, ELECTIONS_MAX,
              FINDING_FREQUENT_REJOINS);
    for (size_t i = 1; i < servers->count; i++) {
        if (servers->items[i].state.report.leader_changes >
            witness->leader_changes) {
            witness = &servers->items[i].state.report;
        }
    }
    for (size_t i = 0; i < servers->count; i++) {
        explained |= has_restarted(&servers->items[i].state.report, witness);
    }
    if (explained ? has_restarted(&state->report, witness)
                  : &state->report == witness) {
        add_above(state, witness->leader_changes, ELECTIONS_MAX,
                  explained ? FINDING_FREQUENT_RESTARTS
                            : FINDING_FREQUENT_LEADER_CHANGES);
    }
}

/* Reports a leader with too few synced followers. Servers that are known not to
 * be serving have their own problem, so they are not counted here. */
static void check_followers(const struct servers *servers,
                            struct server_state *state)
{
    int64_t voters = state->report.voters, missing;

    if (state->synced_followers < 0 || state->synced_followers >= voters) {
        return;
    }
    missing = voters - 1 - state->synced_followers;
    for (size_t i = 0; i < servers->count; i++) {
        missing -= !state_is_serving(&servers->items[i].state);
    }
    if (missing > 0) {
        findings_add_detail(&state->findings, FINDING_FOLLOWERS_MISSING,
                            "%" PRId64 " of %" PRId64, state->synced_followers,
                            voters - 1);
    }
}

static void check_voter(const struct servers *servers,
                        struct server_state *state)
{
    const struct failover *failover = &servers->failover;
    struct server_ids missing =
        failover_list_missing_links(state, &failover->up);
    struct buf list = {0};

    if (!state_serves_as_voter(state) || is_newcomer(servers, state)) {
        return;
    }
    if (missing.count > 0) {
        server_ids_format(&missing, &list);
        findings_add_detail(&state->findings, FINDING_LINKS_MISSING,
                            "these running voters: %s", buf_text(&list));
        buf_deinit(&list);
    } else if (failover_lacks_unnamed_links(state, failover,
                                            servers->members)) {
        findings_add_detail(&state->findings, FINDING_LINKS_MISSING,
                            "all running voters");
    }
    add_if(state,
           !has_problem(state) && state->number != 0 &&
               !server_ids_contain(&failover->up, state->number),
           FINDING_VOTE_NOT_COUNTED);
}

/* Detects failed members that were not queried. Any other problem may explain
 * why members are absent. */
static void check_absent_members(const struct servers *servers,
                                 struct server_state *state)
{
    int64_t absent = state->report.members_absent;

    if (absent > 0 && !rules_found_problem(servers) &&
        (servers->missing > 0 ||
         servers->failover.voters_up < servers->failover.voters)) {
        findings_add_detail(&state->findings, FINDING_MEMBERS_ABSENT,
                            "%" PRId64 " other member%s", absent,
                            absent == 1 ? " is" : "s are");
    }
}

/* findings.def determines the priority of the findings. This order matters only
 * to the last rules, which add a symptom unless it is already explained. */
static void (*const rules[])(const struct servers *, struct server_state *) = {
    causes_check_reply,
    causes_check_wait,
    causes_check_handshakes,
    check_membership,
    check_disk,
    check_capacity,
    check_data,
    check_certificate,
    check_tls_files,
    check_clock,
    check_elections,
    check_followers,
    /* The following rules depend on earlier findings. */
    check_voter,
    check_absent_members,
    check_archive,
    causes_check_refused_version,
    replacement_check,
};

void rules_apply(struct servers *servers)
{
    for (size_t rule = 0; rule < ARRAY_SIZE(rules); rule++) {
        for (size_t i = 0; i < servers->count; i++) {
            rules[rule](servers, &servers->items[i].state);
        }
    }
}
