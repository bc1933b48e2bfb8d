/* Decides the ensemble's state, and writes the summary that all front ends
 * display. */
#include "admin/health/verdict.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/check.h"

static const struct {
    const char *name, *title;
    enum verdict_severity severity; /* the lowest severity of the state */
} states[] = {
    [VERDICT_HEALTHY] = {"healthy", "Healthy", VERDICT_OK},
    [VERDICT_INCOMPLETE] = {"incomplete", "Incomplete", VERDICT_WARNING},
    [VERDICT_DEGRADED] = {"degraded", "Degraded", VERDICT_WARNING},
    [VERDICT_SPLIT_BRAIN] = {"split_brain", "Split brain", VERDICT_CRITICAL},
    [VERDICT_UNKNOWN] = {"unknown", "Unknown", VERDICT_CRITICAL},
    [VERDICT_UNAVAILABLE] = {"unavailable", "Unavailable", VERDICT_CRITICAL},
};

const char *verdict_state_name(enum verdict_state state)
{
    return states[state].name;
}

static void raise_severity(struct verdict *verdict,
                           enum verdict_severity severity)
{
    verdict->severity =
        severity > verdict->severity ? severity : verdict->severity;
}

__attribute__((format(printf, 3, 4))) static void
summarize(struct verdict *verdict, enum verdict_state state, const char *format,
          ...)
{
    int len = snprintf(verdict->summary, sizeof(verdict->summary),
                       "%s: ", states[state].title);
    va_list args;

    va_start(args, format);
    (void)vsnprintf(verdict->summary + len,
                    sizeof(verdict->summary) - (size_t)len, format, args);
    va_end(args);
    verdict->state = state;
    raise_severity(verdict, states[state].severity);
}

__attribute__((format(printf, 3, 4))) static void
add_note(struct verdict *verdict, enum verdict_severity severity,
         const char *format, ...)
{
    va_list args;

    CHECK(verdict->notes_count < ARRAY_SIZE(verdict->notes));
    va_start(args, format);
    (void)vsnprintf(verdict->notes[verdict->notes_count++],
                    sizeof(verdict->notes[0]), format, args);
    va_end(args);
    raise_severity(verdict, severity);
}

static void describe_outage(const struct servers *servers,
                            struct verdict *verdict)
{
    if (servers->voters >= 2 && servers->missing == 0 &&
        servers->replies < servers->count) {
        summarize(verdict, VERDICT_UNAVAILABLE,
                  "a quorum requires %zu of the %zu voters to be running and "
                  "connected to each other.",
                  servers->voters / 2 + 1, servers->voters);
    } else if (servers->replies > 0) {
        summarize(verdict, VERDICT_UNAVAILABLE,
                  "no server is serving clients.");
    } else {
        summarize(verdict, VERDICT_UNAVAILABLE, "no server replied.");
        add_note(
            verdict, VERDICT_OK,
            "If the ensemble has other servers, specify one with -s HOST:PORT. "
            "For a server on another port of this machine, add --operator.");
    }
}

/* Omits the number of failures that the ensemble tolerates, which would only
 * warn against the next step. */
static void describe_replacement(enum replacement_stage stage,
                                 struct verdict *verdict)
{
    static const char *const summaries[] = {
        [REPLACEMENT_WAITING] =
            "ZooKeeper is serving clients until a majority of the voters runs "
            "Corral. Writes will pause while you replace the server that "
            "completes the majority.",
        [REPLACEMENT_BLOCKED] =
            "ZooKeeper is serving clients, but a replaced server is not ready "
            "to take over. Do not replace another server.",
        [REPLACEMENT_SWITCHED] =
            "Corral has taken over. You can replace the servers that still run "
            "ZooKeeper without an outage.",
        [REPLACEMENT_SPLIT] = "ZooKeeper is serving clients although Corral "
                              "has taken over. Each lacks the other's writes.",
    };

    summarize(verdict,
              stage == REPLACEMENT_SPLIT ? VERDICT_SPLIT_BRAIN
                                         : VERDICT_DEGRADED,
              "%s", summaries[stage]);
    if (stage == REPLACEMENT_BLOCKED) {
        raise_severity(verdict, VERDICT_CRITICAL);
    }
}

/* Returns true if every voter that the leader counts has reported its own
 * health. The leader cannot see faults such as an expired certificate. */
static bool are_voters_checked(const struct servers *servers)
{
    size_t checked = 0;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        checked += state_serves_as_voter(&servers->items[i].state);
    }
    return servers->missing == 0 && checked >= servers->failover.voters_up;
}

static void describe_tolerance(const struct servers *servers,
                               enum verdict_state state,
                               struct verdict *verdict)
{
    const struct failover *failover = &servers->failover;
    int64_t spare = failover->tolerated_failures;
    bool some_down = failover->voters_up < failover->voters;
    const char *plural = spare == 1 ? "" : "s";
    char tolerance[64];

    if (spare == 0) {
        (void)snprintf(tolerance, sizeof(tolerance),
                       "but cannot tolerate %s failure",
                       some_down ? "another" : "a");
    } else {
        (void)snprintf(tolerance, sizeof(tolerance),
                       "and can tolerate %" PRId64 "%s failure%s", spare,
                       some_down ? " more" : "", plural);
    }
    if (spare == 0) {
        add_note(verdict, VERDICT_WARNING,
                 "Stopping a voter now can cause an outage.");
    } else if (are_voters_checked(servers)) {
        add_note(verdict, VERDICT_OK,
                 "You can stop %" PRId64 " voter%s without an outage.", spare,
                 plural);
    } else {
        add_note(verdict, VERDICT_WARNING,
                 "Check all voters before you stop one, because an unchecked "
                 "voter may be unable to take over.");
    }
    summarize(verdict, some_down ? VERDICT_DEGRADED : state,
              "the ensemble is available %s (%zu of %zu voters are up).",
              tolerance, failover->voters_up, failover->voters);
}

/* Returns true if writes wait for disks that do not respond. */
static bool are_writes_blocked(const struct servers *servers)
{
    bool blocked = false;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        const struct server_state *state = &servers->items[i].state;

        blocked |=
            findings_contain(&state->findings, FINDING_DISK_BLOCKS_WRITES) ||
            (state->report.disk_hangs && servers->failover.lacks_quorum);
    }
    return blocked;
}

static void describe_service(const struct servers *servers,
                             struct verdict *verdict)
{
    const struct failover *failover = &servers->failover;
    enum verdict_state state = !servers->healthy      ? VERDICT_DEGRADED
                               : servers->missing > 0 ? VERDICT_INCOMPLETE
                                                      : VERDICT_HEALTHY;
    bool standalone = false;

    for (size_t i = 0; i < servers->count; i++) {
        standalone |= servers->items[i].state.role == SERVER_ROLE_STANDALONE;
    }
    if (are_writes_blocked(servers)) {
        summarize(verdict, VERDICT_UNAVAILABLE,
                  "writes are blocked because %s not responding.",
                  standalone ? "the disk is" : "disks that a quorum needs are");
    } else if (failover->lacks_quorum) {
        /* A voter that lags or lacks a link may still acknowledge writes. */
        summarize(verdict, VERDICT_DEGRADED,
                  "writes may be blocked, because the leader counts only %zu "
                  "of %zu voters as up.",
                  failover->voters_up, failover->voters);
        raise_severity(verdict, VERDICT_CRITICAL);
    } else if (failover->voters == 1 && servers->count > 1) {
        summarize(
            verdict, state,
            "the ensemble has only one voter and cannot tolerate its failure.");
        add_note(verdict, VERDICT_WARNING,
                 "Run 'corral server promote N' to add a voter.");
    } else if (failover->voters == 1 ||
               (standalone && failover->voters_up == 0)) {
        summarize(verdict, state, "the %s server is available%s.",
                  standalone ? "standalone" : "only",
                  servers->healthy ? "" : " but needs attention");
    } else if (failover->tolerated_failures == HEALTH_UNKNOWN) {
        summarize(
            verdict, state,
            "the ensemble is available, but its fault tolerance is unknown.");
        raise_severity(verdict, VERDICT_WARNING);
    } else {
        describe_tolerance(servers, state, verdict);
    }
}

struct verdict verdict_decide(const struct servers *servers)
{
    struct verdict verdict = {0};

    if (servers->refuses_writes) {
        add_note(&verdict, VERDICT_CRITICAL,
                 "Writes that add data are rejected because disk space or "
                 "memory is low.");
    }
    if (servers->quorum_unknown) {
        summarize(&verdict, VERDICT_UNKNOWN,
                  "the ensemble may be available, but its servers cannot be "
                  "checked because the TLS connections fail.");
    } else if (!servers->serves) {
        describe_outage(servers, &verdict);
    } else if (servers->replacement != REPLACEMENT_NONE) {
        describe_replacement(servers->replacement, &verdict);
    } else {
        describe_service(servers, &verdict);
    }
    if (servers->serves && servers->missing > 0) {
        add_note(&verdict, VERDICT_WARNING,
                 "At least %zu of the servers could not be checked because "
                 "their client addresses are unknown. Run 'corral status' with "
                 "all servers in --servers.",
                 servers->missing);
    }
    if (servers->archive_gap) {
        add_note(&verdict, VERDICT_WARNING,
                 "The log archive has a gap, so point-in-time recovery needs a "
                 "new backup.");
    }
    for (size_t i = 0; i < servers->count; i++) {
        if (servers->items[i].state.findings.count > 0) {
            raise_severity(&verdict, VERDICT_WARNING);
        }
    }
    return verdict;
}
