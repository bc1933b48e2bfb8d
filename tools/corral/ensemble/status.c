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

/* Returns the indentation of the lines that continue text at this column. */
static size_t wrap_indent(size_t column)
{
    return column > COLUMNS - 40 ? 4 : column;
}

/* Prints text and a newline, starting at the given column of the current line.
 * Text that does not fit wraps onto indented lines. */
static void print_wrapped(const struct cli *cli, enum cli_color color,
                          const char *text, size_t column)
{
    size_t indent = wrap_indent(column);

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

/* Prints a server's findings, each on its own line. */
static void print_health(const struct cli *cli, const struct findings *findings,
                         size_t column)
{
    if (findings->count == 0) {
        cli_println(cli, CLI_GREEN, "ok");
    }
    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *finding = &findings->items[i];
        size_t start = column;

        if (findings_is_redundant(findings, i)) {
            continue;
        }
        if (i > 0) {
            start = (size_t)printf("%*salso: ", (int)wrap_indent(column), "");
        }
        print_wrapped(
            cli, finding->severity == SEVERITY_WARNING ? CLI_YELLOW : CLI_RED,
            finding->message, start);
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
        print_health(cli, &state->findings, strlen(line));
    }
}

static void print_verdict(const struct cli *cli, const struct verdict *verdict)
{
    static const enum cli_color colors[] = {[VERDICT_OK] = CLI_PLAIN,
                                            [VERDICT_WARNING] = CLI_YELLOW,
                                            [VERDICT_CRITICAL] = CLI_RED};

    print_wrapped(cli, colors[verdict->severity], verdict->summary, 0);
    for (size_t i = 0; i < verdict->notes_count; i++) {
        print_wrapped(cli, colors[verdict->severity], verdict->notes[i], 0);
    }
}

static bool has_advice(const struct findings *findings, const char *advice)
{
    for (size_t i = 0; i < findings->count; i++) {
        if (findings->items[i].advice != NULL &&
            strcmp(findings->items[i].advice, advice) == 0) {
            return true;
        }
    }
    return false;
}

/* Prints a piece of advice with all servers to which it applies, unless it
 * applies to a server before `first` and has therefore been printed. */
static void print_advice_once(const struct cli *cli,
                              const struct servers *servers, size_t first,
                              const char *advice)
{
    struct buf line = {0};
    char name[400];

    for (size_t i = 0; i < servers->count; i++) {
        if (!has_advice(&servers->items[i].state.findings, advice)) {
            continue;
        }
        if (i < first) {
            return;
        }
        (void)format_server_name(&servers->items[i], name, sizeof(name));
        buf_printf(&line, "%s%s", line.len > 0 ? ", " : "", name);
    }
    buf_printf(&line, ": %s", advice);
    cli_println(cli, CLI_PLAIN, buf_text(&line));
    buf_deinit(&line);
}

static void print_advice(const struct cli *cli, const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        const struct findings *findings = &servers->items[i].state.findings;

        for (size_t k = 0; k < findings->count; k++) {
            if (findings->items[k].advice != NULL &&
                !findings_is_redundant(findings, k)) {
                print_advice_once(cli, servers, i, findings->items[k].advice);
            }
        }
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

        /* The history of imported data begins only at the switchover. */
        if (history->state[0] == '\0' ||
            server->state.wait_code == WAIT_CODE_IMPORTED) {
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
        print_verdict(cli, &servers->verdict);
        print_advice(cli, servers);
        print_notes(cli, servers, recovery_describe_newest_data);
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
    if (servers->verdict.state == VERDICT_UNAVAILABLE ||
        servers->replies == 0) {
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
    const char *state;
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
    state = servers.quorum_unknown ? "in an unknown state"
            : status == CLI_FAILED ? "degraded"
                                   : "unavailable";
    servers_deinit(&servers);
    if (waits && status != CLI_OK) {
        (void)fflush(stdout);
        return cli_error(cli, CLI_TIMED_OUT,
                         "status: --wait timed out: the ensemble is %s", state);
    }
    return status;
}
