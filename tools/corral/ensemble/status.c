/* Implements "corral status", which prints the role and health of every server
 * in one table. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "admin/non_members.h"
#include "admin/recovery.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/parse.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/ensemble/status.h"
#include "tools/corral/operator.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define COLUMNS 120 /* Output width at which text is wrapped. */
#define RETRY_INTERVAL_MS 300
#define NOTICE_INTERVAL_MS 10000
#define ROW_FORMAT "%-*s  %-10s %-11s %6s %7s %8s  %-7s "

static void format_number(int64_t value, char text[32])
{
    if (value == HEALTH_UNKNOWN) {
        (void)snprintf(text, 32, "-");
    } else {
        (void)snprintf(text, 32, "%" PRId64, value);
    }
}

static void format_lag(const struct server_state *state, char text[32])
{
    if (state->lag_ms >= 1000) {
        (void)snprintf(text, 32, "%" PRId64 "s", state->lag_ms / 1000);
    } else {
        format_number(state->lag, text);
    }
}

static void format_free_disk_space(const struct server_state *state,
                                   char text[32])
{
    double megabytes = (double)state->report.disk_free_bytes / 1e6;

    if (state->report.disk_free_bytes == HEALTH_UNKNOWN) {
        (void)snprintf(text, 32, "-");
    } else if (megabytes < 1000) {
        (void)snprintf(text, 32, "%.0f MB", megabytes);
    } else {
        (void)snprintf(text, 32, "%.*f GB", megabytes < 10000 ? 1 : 0,
                       megabytes / 1000);
    }
}

/* Returns the version to display. For a string such as "3.10.0-corral-0.7.0",
 * this is only the Corral version. */
static const char *display_version(const struct server_state *state)
{
    const char *own = strstr(state->version, "corral-");

    return own != NULL                 ? own + strlen("corral-")
           : state->version[0] != '\0' ? state->version
                                       : "-";
}

/* Formats the server's number and address, as in "2 zk2.example:2181". Returns
 * the length. */
static int format_server_name(const struct server *server, char *text,
                              size_t size)
{
    if (server->state.number == 0) {
        return snprintf(text, size, "%s", server->address);
    }
    return snprintf(text, size, "%" PRIu64 " %s", server->state.number,
                    server->address);
}

/* Prints text and a newline, starting at the given column of the current line.
 * Text that does not fit wraps onto indented lines. */
static void print_wrapped(const struct cli *cli, enum cli_color color,
                          const char *text, size_t column)
{
    size_t indent = column > COLUMNS - 40 ? 4 : column;

    while (column + strlen(text) > COLUMNS) {
        size_t room = column < COLUMNS ? COLUMNS - column : 0;
        const char *blank = memrchr(text, ' ', room + 1);
        char *part;

        if (blank == NULL && column == indent) {
            break; /* The next word is too long to wrap. */
        }
        part =
            text_printf("%.*s", blank == NULL ? 0 : (int)(blank - text), text);
        cli_println(cli, color, part);
        mem_free(part);
        text = blank == NULL ? text : blank + 1;
        (void)printf("%*s", (int)indent, "");
        column = indent;
    }
    cli_println(cli, color, text);
}

static enum cli_color finding_color(const struct finding *finding)
{
    return finding->severity == SEVERITY_WARNING ? CLI_YELLOW : CLI_RED;
}

static void print_health(const struct cli *cli,
                         const struct server_state *state, size_t column)
{
    if (state->findings.count > 0) {
        const struct finding *highest = &state->findings.items[0];

        print_wrapped(cli, finding_color(highest), highest->message, column);
    } else {
        cli_println(cli, CLI_GREEN, "ok");
    }
}

static void print_server_table(const struct cli *cli,
                               const struct servers *servers)
{
    int width = 6; /* At least the length of the heading "SERVER". */
    char line[1024], name[400];

    for (size_t i = 0; i < servers->count; i++) {
        int len = format_server_name(&servers->items[i], name, sizeof(name));

        width = len > width ? len : width;
    }
    (void)snprintf(line, sizeof(line), ROW_FORMAT, width, "SERVER", "ROLE",
                   "ZXID", "LAG", "CLIENTS", "DISKFREE", "VERSION");
    cli_print(cli, CLI_DIM, line);
    cli_println(cli, CLI_DIM, "HEALTH");
    for (size_t i = 0; i < servers->count; i++) {
        const struct server_state *state = &servers->items[i].state;
        char zxid[32] = "-", lag[32], clients[32], disk[32];

        (void)format_server_name(&servers->items[i], name, sizeof(name));
        if (state->role != SERVER_ROLE_NONE) {
            (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, state->zxid);
        }
        format_lag(state, lag);
        format_number(state->connections, clients);
        format_free_disk_space(state, disk);
        (void)snprintf(line, sizeof(line), ROW_FORMAT, width, name,
                       state->role != SERVER_ROLE_NONE ? state->role_name : "-",
                       zxid, lag, clients, disk, display_version(state));
        cli_print(cli, CLI_PLAIN, line);
        print_health(cli, state, strlen(line));
    }
}

static size_t count_responding_servers(const struct servers *servers)
{
    size_t count = 0;

    for (size_t i = 0; i < servers->count; i++) {
        count += servers->items[i].state.answered;
    }
    return count;
}

static bool is_degraded(const struct servers *servers)
{
    return !servers->healthy ||
           servers->failover.voters_up < servers->failover.voters;
}

/* Prints how many voter failures an available ensemble can tolerate. */
static void print_fault_tolerance(const struct cli *cli,
                                  const struct servers *servers)
{
    const struct failover *failover = &servers->failover;
    int64_t spare = failover->tolerated_failures;
    bool some_down = failover->voters_up < failover->voters;
    struct buf text = {0};

    buf_printf(&text, "%s: the ensemble is available ",
               is_degraded(servers) ? "Degraded" : "Healthy");
    if (spare == 0) {
        buf_printf(&text, "but cannot tolerate %s failure",
                   some_down ? "another" : "a");
    } else {
        buf_printf(&text, "and can tolerate %" PRId64 "%s failure%s", spare,
                   some_down ? " more" : "", spare == 1 ? "" : "s");
    }
    buf_printf(&text, " (%zu of %zu voters are up).", failover->voters_up,
               failover->voters);
    cli_println(cli, is_degraded(servers) ? CLI_YELLOW : CLI_PLAIN,
                buf_text(&text));
    buf_clear(&text);
    if (spare == 0) {
        buf_append_text(&text, "Stopping a voter now can cause an outage.");
    } else {
        buf_printf(&text, "You can stop %" PRId64 " voter%s without an outage.",
                   spare, spare == 1 ? "" : "s");
    }
    cli_println(cli, spare == 0 ? CLI_YELLOW : CLI_PLAIN, buf_text(&text));
    buf_deinit(&text);
}

/* Prints why an ensemble that is not serving clients is unavailable. */
static void print_outage(const struct cli *cli, const struct servers *servers)
{
    size_t answers = count_responding_servers(servers);
    char line[200];

    if (servers->voters < 2 || servers->missing > 0) {
        (void)snprintf(line, sizeof(line), "%s",
                       answers > 0
                           ? "Unavailable: no server is serving clients."
                           : "Unavailable: no server replied. If the ensemble "
                             "has other servers, specify one with -s "
                             "HOST:PORT. For a server on another port of this "
                             "machine, add --operator.");
    } else if (answers == servers->count) {
        (void)snprintf(line, sizeof(line),
                       "Unavailable: no server is serving clients. The HEALTH "
                       "column shows the reason for each server.");
    } else {
        (void)snprintf(line, sizeof(line),
                       "Unavailable: a quorum requires %zu of the %zu voters "
                       "to be running and connected to each other.",
                       servers->voters / 2 + 1, servers->voters);
    }
    cli_println(cli, CLI_RED, line);
}

/* Prints the stage of a replacement of ZooKeeper. The number of failures that
 * the ensemble tolerates would only warn against the next step. */
static void print_replacement(const struct cli *cli,
                              const struct servers *servers)
{
    static const char *const summaries[] = {
        [REPLACEMENT_WAITING] =
            "Degraded: ZooKeeper is serving clients until a majority of the "
            "voters runs Corral. Writes will pause while you replace the "
            "server "
            "that completes the majority.",
        [REPLACEMENT_BLOCKED] =
            "Degraded: ZooKeeper is serving clients, but a replaced server is "
            "not ready to take over. Do not replace another server.",
        [REPLACEMENT_SWITCHED] =
            "Degraded: Corral has taken over. You can replace the servers that "
            "still run ZooKeeper without an outage.",
        [REPLACEMENT_SPLIT] =
            "Split brain: ZooKeeper is serving clients although Corral has "
            "taken over. Each lacks the other's writes.",
    };

    print_wrapped(cli,
                  servers->replacement == REPLACEMENT_BLOCKED ||
                          servers->replacement == REPLACEMENT_SPLIT
                      ? CLI_RED
                      : CLI_YELLOW,
                  summaries[servers->replacement], 0);
}

/* Prints whether the ensemble is available and how many more voter failures it
 * can tolerate. */
static void print_quorum_summary(const struct cli *cli,
                                 const struct servers *servers)
{
    if (servers->refuses_writes) {
        cli_println(cli, CLI_RED,
                    "Writes that add data are rejected because disk space or "
                    "memory is low.");
    }
    if (!servers->serves) {
        print_outage(cli, servers);
    } else if (servers->replacement != REPLACEMENT_NONE) {
        print_replacement(cli, servers);
    } else if (servers->failover.voters == 1 && servers->count > 1) {
        cli_println(cli, CLI_YELLOW,
                    "The ensemble has only one voter and cannot tolerate its "
                    "failure. Run 'corral server promote N' to add a voter.");
    } else if (servers->failover.voters > 1 &&
               servers->failover.tolerated_failures == HEALTH_UNKNOWN) {
        cli_println(cli, CLI_YELLOW,
                    "The ensemble is available. To find out how many voters "
                    "you can stop, list all servers in --servers.");
    } else if (servers->failover.voters > 1) {
        print_fault_tolerance(cli, servers);
    }
}

/* Prints each distinct piece of advice once, with the servers to which it
 * applies. */
static void print_advice(const struct cli *cli, const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        const char *advice = servers->items[i].state.findings.items[0].advice;
        struct buf line = {0};
        bool repeated = false;

        for (size_t k = 0; k < servers->count && advice != NULL; k++) {
            const struct server *other = &servers->items[k];
            char name[400];

            if (other->state.findings.items[0].advice == NULL ||
                strcmp(other->state.findings.items[0].advice, advice) != 0) {
                continue;
            }
            repeated = repeated || k < i;
            (void)format_server_name(other, name, sizeof(name));
            buf_printf(&line, "%s%s", line.len > 0 ? ", " : "", name);
        }
        if (advice != NULL && !repeated) {
            buf_printf(&line, ": %s", advice);
            cli_println(cli, CLI_PLAIN, buf_text(&line));
        }
        buf_deinit(&line);
    }
}

static void describe_history(const struct server_history *history,
                             struct buf *line)
{
    char age[24], bytes[16], bytes_max[16];
    int64_t now_ms = clock_wall_ms();

    if (strcmp(history->state, "on") != 0) {
        buf_printf(line, "%s: %s%s", history->state, history->reason,
                   history->since != HEALTH_UNKNOWN ? "; " : "");
    }
    if (history->since == HEALTH_UNKNOWN) {
        return;
    }
    cli_age_format(now_ms > history->since ? now_ms - history->since : 0, age);
    cli_size_format(history->bytes, bytes);
    cli_size_format(history->bytes_max, bytes_max);
    buf_printf(line, "covers the last %s, uses %s%s of %s", age, bytes,
               history->bytes < 1024 ? " bytes" : "", bytes_max);
    for (size_t i = 0; i < history->gaps_count; i++) {
        const struct server_gap *gap = &history->gaps[i];

        cli_age_format(now_ms > gap->ended ? now_ms - gap->ended : 0, age);
        buf_printf(line, "; %s %s ago (0x%" PRIx64 " to 0x%" PRIx64 ")",
                   gap->restored ? "backup restored" : "gap ending", age,
                   gap->from, gap->to);
    }
}

/* Prints the state of each server's history. It is shown separately because a
 * paused history or a gap does not make a server unhealthy. */
static void print_history_states(const struct cli *cli,
                                 const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        const struct server *server = &servers->items[i];
        const struct server_history *history = &server->state.history;
        struct buf line = {0};

        if (history->state[0] == '\0') {
            continue;
        }
        buf_append_text(&line, "History");
        if (server->state.number != 0) {
            buf_printf(&line, " of server %" PRIu64, server->state.number);
        } else if (servers->count > 1) {
            buf_printf(&line, " of %s", server->address);
        }
        buf_append_text(&line, ": ");
        describe_history(history, &line);
        print_wrapped(
            cli, strcmp(history->state, "paused") == 0 ? CLI_YELLOW : CLI_DIM,
            buf_text(&line), 0);
        buf_deinit(&line);
    }
}

/* Names each server with a slow disk. The server's row may show only a problem
 * that the disk has caused, such as lag. */
static void print_slow_disks(const struct cli *cli,
                             const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        const struct health_report *report = &servers->items[i].state.report;
        int64_t latency_ms = report->disk_slow == 1
                                 ? report->disk_sync_latency_ms
                                 : report->sync_ms;
        char name[400], line[500];

        if (findings_contain(&servers->items[i].state.findings,
                             FINDING_DISK_SLOW)) {
            (void)format_server_name(&servers->items[i], name, sizeof(name));
            (void)snprintf(line, sizeof(line),
                           "Slow disk on server %s: a write takes %" PRId64
                           " ms.",
                           name, latency_ms);
            cli_println(cli, CLI_YELLOW, line);
        }
    }
}

/* Prints the lines that describe() produces. The lines are not wrapped, because
 * they contain commands. */
static void print_notes(const struct cli *cli, const struct servers *servers,
                        void (*describe)(const struct servers *, struct buf *))
{
    struct buf text = {0};
    struct slice rest;

    describe(servers, &text);
    for (rest = buf_bytes(&text); rest.len > 0;) {
        char *line = text_copy(parse_field(&rest, '\n'));

        cli_println(cli, CLI_YELLOW, line);
        mem_free(line);
    }
    buf_deinit(&text);
}

static void warn_about_missing_info(const struct cli *cli,
                                    const struct servers *servers)
{
    (void)fflush(stdout);
    if (servers->serves && servers->missing > 0) {
        cli_notice(cli,
                   "at least %zu of the servers could not be queried because "
                   "/zookeeper/config does not list their client addresses "
                   "(list all servers in --servers)",
                   servers->missing);
    }
    for (size_t i = 0; i < servers->count; i++) {
        if (servers->items[i].mntr_refused) {
            cli_notice(cli,
                       "to show free disk space and synced followers, add mntr "
                       "to 4lw.commands.whitelist on %s",
                       servers->items[i].address);
            return;
        }
    }
}

static void print_status(struct cli *cli, const struct servers *servers)
{
    if (cli->json) {
        struct buf text = {0};
        struct json json = {.out = &text};

        servers_write_json(servers, &json);
        cli_print_raw_json(buf_bytes(&text));
        buf_deinit(&text);
    } else {
        print_server_table(cli, servers);
        print_history_states(cli, servers);
        print_slow_disks(cli, servers);
        print_quorum_summary(cli, servers);
        if (servers->archive_gap) {
            cli_println(cli, CLI_RED,
                        "The log archive has a gap, so point-in-time recovery "
                        "needs a new backup.");
        }
        print_advice(cli, servers);
        if (servers->replacement == REPLACEMENT_NONE) {
            print_notes(cli, servers, recovery_describe_newest_data);
        }
        print_notes(cli, servers, recovery_describe_lock_wait);
        print_notes(cli, servers, non_members_describe);
        if (servers->limits_open) {
            print_wrapped(
                cli, CLI_PLAIN,
                "Any client may change or delete the quotas. To prevent "
                "that, set 'administrators' in each zoo.cfg.",
                0);
        }
        if (servers->root_open) {
            print_wrapped(cli, CLI_PLAIN,
                          "Warning: the ACL of / is open to every client. To "
                          "reserve top-level znodes for the administrator, run "
                          "'corral setacl / world:anyone:r,auth::cdrwa' with "
                          "the administrator's certificate.",
                          0);
        }
        warn_about_missing_info(cli, servers);
    }
}

static int exit_status(const struct servers *servers)
{
    if (!servers->serves) {
        return CLI_UNREACHABLE;
    }
    return servers->healthy ? CLI_OK : CLI_FAILED;
}

/* Tells the user which problem --wait is waiting for. */
static void print_first_problem(const struct cli *cli,
                                const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        const struct server *server = &servers->items[i];
        const struct finding *problem =
            findings_problem(&server->state.findings);

        if (problem != NULL) {
            cli_notice(cli, "waiting for %s: %s", server->address,
                       problem->message);
            return;
        }
    }
}

/* Queries the servers until the ensemble is healthy or the monotonic clock
 * reaches until_ms. If the result is CLI_OK, the caller must call
 * servers_deinit(). */
static int query_until_healthy(struct cli *cli, int64_t until_ms,
                               struct servers *servers)
{
    int64_t notice_ms = clock_monotonic_ms() + 1000;

    for (;;) {
        int status = cli_query_server_states(cli, servers);
        int64_t now_ms = clock_monotonic_ms();

        if (status != CLI_OK || exit_status(servers) == CLI_OK ||
            now_ms >= until_ms) {
            return status;
        }
        if (now_ms >= notice_ms) {
            notice_ms = now_ms + NOTICE_INTERVAL_MS;
            print_first_problem(cli, servers);
        }
        servers_deinit(servers);
        /* Do not use cli_wait(), which does not sleep while the shell has a
         * pending watch event. */
        (void)poll(NULL, 0, RETRY_INTERVAL_MS);
        if (cli_is_interrupted(cli)) {
            return cli_signal_exit_status(cli, cli->signal);
        }
        /* A server that was not running may have created its socket by now. */
        status = cli_operator_begin(cli, CLI_ADMIN, RETRY_INTERVAL_MS);
        if (status != CLI_OK) {
            return status;
        }
    }
}

int status_show(struct cli *cli, const struct cli_args *args)
{
    bool waits = cli_has_opt(args, CLI_OPTION_WAIT);
    int64_t until_ms = !waits ? 0
                       : args->wait_ms < 0
                           ? INT64_MAX
                           : clock_monotonic_ms() + args->wait_ms;
    struct servers servers;
    int status = query_until_healthy(cli, until_ms, &servers);

    if (status != CLI_OK) {
        return status;
    }
    print_status(cli, &servers);
    status = exit_status(&servers);
    /* Waiting cannot close a gap, and a gap must not stop a rolling restart. */
    if (status == CLI_OK && servers.archive_gap && !waits) {
        status = CLI_FAILED;
    }
    servers_deinit(&servers);
    if (waits && status != CLI_OK) {
        (void)fflush(stdout);
        return cli_error(cli, CLI_TIMED_OUT,
                         "status: --wait timed out: the ensemble is %s",
                         status == CLI_FAILED ? "degraded" : "unavailable");
    }
    return status;
}
