/* Implements "corral log", which lists changes and their authors, "corral log
 * --redact", which redacts old values, and "corral diff", which compares two
 * points in time. */
#include <inttypes.h>
#include <string.h>

#include "admin/history_json.h"
#include "admin/plan_json.h"
#include "admin/redact.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "proto/path.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/history/changes.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

#define LINES_AT_TERMINAL 50
#define PATH_CHECK_TIMEOUT_MS \
    5000 /* Timeout of the query in warn_if_path_unknown(). */

enum {
    OPTION_SINCE = CLI_OPTION_LAST,
    OPTION_USER,
    OPTION_DELETED,
    OPTION_FORGET
};

static const struct cli_option log_options[] = {
    {'R', "recursive",
     .help = "include all descendants (implied if PATH is omitted)"},
    {'p', "patch", .help = "show how the data and ACLs changed"},
    {'n', "lines", "N", CLI_INT,
     .help = "show at most N changes, or all if N is 0\n"
             "(default: 50 on a terminal, otherwise all)"},
    {OPTION_SINCE, "since", "TIME|ZXID", CLI_MOMENT,
     .help = "show only changes after this point in time, such as\n"
             "2h, 14:30, 2026-01-31T14:30Z or 0x1f"},
    CLI_AT_OPTION_WITH("show only changes up to this point in time\n"
                       "(default: now)"),
    {OPTION_USER, "user", "NAME", CLI_FILTER,
     .help = "show only changes by this user (administrators only)"},
    {OPTION_DELETED, "deleted",
     .help = "show only deletions of znodes that no longer exist"},
    {OPTION_FORGET, "redact",
     .excludes = {'p', 'n', OPTION_SINCE, CLI_OPTION_AT, OPTION_USER,
                  OPTION_DELETED},
     .help = "permanently redact the earlier values of PATH from the\n"
             "history of all servers",
     .overwrites = true},
    {'y', "yes",
     .help = "with --redact, do not ask for confirmation on a terminal"},
    {0}};

/* ---- log --redact -------------------------------------------------------- */

static void print_redaction_reports(const struct cli *cli,
                                    const struct reports *reports)
{
    int notes = 0;

    for (size_t i = 0; i < reports->count; i++) {
        const struct report *report = &reports->items[i];

        cli_print(cli, CLI_PLAIN, report->server);
        (void)printf(": %s%s%s\n",
                     report->code == CORRAL_OK ? "redacted" : "NOT redacted",
                     (report->notes & CORRAL_PAGE_STILL_ON_DISK) != 0
                         ? "; the values have yet to be removed from its "
                           "transaction log or checkpoint (run the command "
                           "again in a minute to check)"
                         : "",
                     (report->notes & CORRAL_PAGE_HAS_ARCHIVE) != 0
                         ? "; the values remain in its archiveDir"
                         : "");
        notes |= report->notes;
    }
    (void)puts(FORGET_BACKUPS);
    if ((notes & FORGET_STILL_IN_TREE) != 0) {
        cli_println(
            cli, CLI_YELLOW,
            "warning: the current value was not redacted. To remove it, "
            "overwrite or delete the znode and run this command again");
    }
}

/* Warns if the path neither exists nor appears in the history. Servers accept a
 * redaction for any path, so a misspelled path would silently leave the secret
 * in place. */
static void warn_if_path_unknown(struct cli *cli, const char *path,
                                 bool recursive)
{
    struct corral_page *kept = NULL, page;
    bool changed;
    int status;
    struct corral *client = cli_get_client(cli, &status);
    struct history_pager pager = {
        .client = client,
        .path = path,
        .options = {.question = CORRAL_HISTORY_LOG,
                    .depth = recursive ? CORRAL_ALL_DEPTHS : 0,
                    .limit = 1,
                    .wait_ms = PATH_CHECK_TIMEOUT_MS}};

    if (client == NULL ||
        corral_exists_wait(client, path, NULL, NULL) != CORRAL_NO_NODE) {
        return;
    }
    do {
        page = history_pager_next_wait(&pager, &kept);
        changed =
            page.entries_count > 0 && page.entries[0].kind != CORRAL_ENTRY_GAP;
    } while (!changed && page.next != NULL);
    history_pager_deinit(&pager);
    if (!changed && page.code == CORRAL_OK) {
        (void)fflush(stdout);
        cli_notice(cli, "warning: the znode does not exist and has no history "
                        "that you can read; check the spelling of the path");
    }
    corral_page_free(kept);
}

/* Asks for confirmation if a user is at the terminal. Jobs without a terminal
 * are not asked, because released versions did not require --yes. */
static int confirm_redaction(struct cli *cli, const struct cli_args *args)
{
    char *warning;

    if (cli_has_opt(args, 'y') || !cli_can_prompt()) {
        return CLI_OK;
    }
    warning =
        text_printf(cli_has_opt(args, 'R')
                        ? "this will permanently erase all values of %s and "
                          "its descendants from the history of all servers"
                        : "this will permanently erase the earlier values of "
                          "%s from the history of all servers",
                    args->words[0]);
    cli_warn(cli, warning);
    mem_free(warning);
    return cli_ask_confirmation(cli, "log --redact");
}

static int run_log_forget(struct cli *cli, const struct cli_args *args)
{
    struct forget_request request = {.recursive = cli_has_opt(args, 'R')};
    const char *path = args->count > 0 ? args->words[0] : "";
    const char *chroot = cli_get_chroot(cli);
    struct reports reports;
    bool any = false;
    char *whole;
    int status;

    if (!path_is_valid(slice_from_text(path))) {
        return cli_error_about(cli, CLI_USAGE,
                               "log: --redact requires a valid absolute path, "
                               "such as /app/password",
                               path);
    }
    status = confirm_redaction(cli, args);
    if (status != CLI_OK) {
        return status;
    }
    whole = text_printf("%s%s", chroot,
                        chroot[0] != '\0' && path[1] == '\0' ? "" : path);
    request.path = whole;
    status = cli_redact_on_all_servers(cli, &request, &reports);
    mem_free(whole);
    if (status != CLI_OK) {
        return status;
    }
    for (size_t i = 0; i < reports.count; i++) {
        any |= reports.items[i].code == CORRAL_OK;
    }
    if (any && cli->json) {
        struct json json = cli_json_begin("path", path);

        redaction_write_json(&reports, &json);
        cli_print_json(&json);
    } else if (any) {
        print_redaction_reports(cli, &reports);
    }
    if (any) {
        warn_if_path_unknown(cli, path, request.recursive);
    }
    status = reports_overall_code(&reports) == CORRAL_NO_AUTH
                 ? cli_fail_needs_admin_with(
                       cli, "log --redact",
                       request.recursive
                           ? "READ permission in every subtree ACL"
                           : "READ permission in any subtree ACL on the path")
                 : cli_check_reports(cli, "log --redact", &reports);
    if (any && !redaction_is_replicated(&reports)) {
        status = cli_error(cli, status != CLI_OK ? status : CLI_FAILED,
                           "log --redact: " FORGET_NOT_REPLICATED);
    }
    reports_deinit(&reports);
    return status;
}

/* ---- log ----------------------------------------------------------------- */

struct log_listing {
    struct cli *cli;
    struct cli_history history;
    struct history_pager pager;
    struct corral_page *page;
    /* Maximum number of changes to print, or 0 for no limit. */
    int64_t lines_max;
    int64_t lines;
    int64_t gap_zxid; /* End of the newest gap entry, if gap is true. */
    bool cut, gap, author_hidden, withheld;
};

static int read_log_options(struct cli *cli, const struct cli_args *args,
                            struct log_listing *log)
{
    struct corral_history_options *options = &log->pager.options;
    struct moment since, at;

    if (cli_parse_time_option(cli, args, OPTION_SINCE, &since) != CLI_OK ||
        cli_parse_time_option(cli, args, CLI_OPTION_AT, &at) != CLI_OK) {
        return CLI_USAGE;
    }
    if ((cli_has_opt(args, OPTION_SINCE) && since.kind == CORRAL_AT_NOW) ||
        at.kind == CORRAL_AT_START) {
        return cli_error(cli, CLI_USAGE,
                         "log: empty time range: --since cannot be 'now' and "
                         "--at cannot be 'start'");
    }
    options->question = CORRAL_HISTORY_LOG;
    options->user = cli_opt_value(args, OPTION_USER);
    options->moment = at.kind;
    options->at = at.at;
    options->since_zxid = since.kind == CORRAL_AT_ZXID ? since.at : 0;
    options->since_time = since.kind == CORRAL_AT_TIME ? since.at : 0;
    options->depth =
        cli_has_opt(args, 'R') || args->count == 0 ? CORRAL_ALL_DEPTHS : 0;
    options->flags =
        (cli_has_opt(args, 'p') ? CORRAL_HISTORY_VALUES : 0) |
        (cli_has_opt(args, OPTION_DELETED) ? CORRAL_HISTORY_ONLY_DELETED : 0);
    /* Request one extra entry to detect whether the output is truncated. */
    options->limit = log->lines_max > 0 && log->lines_max < INT32_MAX
                         ? (int)log->lines_max + 1
                         : 0;
    return CLI_OK;
}

static struct corral_page fetch_log_page(struct corral *client, void *arg)
{
    struct log_listing *log = arg;
    struct corral_page page;

    log->pager.client = client;
    log->pager.path = log->history.path;
    page = history_pager_next_wait(&log->pager, &log->page);
    if (page.code == CORRAL_NO_AUTH && log->pager.options.user != NULL) {
        page.reason =
            "permission denied (--user requires an administrator whom "
            "the znode's ACL and any subtree ACL allow to read "
            "it; " CLI_AS_OPERATOR ")";
    }
    return page;
}

static void print_entry_json(const struct corral_entry *entry, bool with_data,
                             const struct corral_entry *before)
{
    struct json json = cli_json_begin(NULL, NULL);

    json_write_history_entry(&json, entry, with_data);
    if (before != NULL) {
        json_open(&json, "before", '{');
        json_write_znode_state(&json, before, true);
        json_close(&json, '}');
    }
    cli_print_json(&json);
}

static void print_entry_patch(const struct cli *cli,
                              const struct corral_entry *entry,
                              const struct corral_entry *before)
{
    int aspect =
        entry->kind == CORRAL_ENTRY_SET ? ENTRIES_ANY_DATA : ENTRIES_ANY_ACL;

    if (entry->kind == CORRAL_ENTRY_DELETED ||
        entry->kind == CORRAL_ENTRY_EXPIRED) {
        cli_print_patch(cli, entry, NULL, CORRAL_DIFFERS_DELETED);
    } else if (before != NULL) {
        cli_print_patch(cli, before, entry,
                        entries_difference_mask(before, entry) & aspect);
    } else if (entry->kind != CORRAL_ENTRY_GAP) {
        if (entry->kind != CORRAL_ENTRY_CREATED) {
            (void)puts("    (previous state unknown)");
        }
        cli_print_patch(cli, NULL, entry,
                        entry->kind == CORRAL_ENTRY_CREATED
                            ? CORRAL_DIFFERS_CREATED
                            : aspect);
    }
}

static void print_log_entry(struct log_listing *log,
                            const struct corral_entry *entry)
{
    bool patch = (log->pager.options.flags & CORRAL_HISTORY_VALUES) != 0;
    const struct corral_entry *before = NULL;
    struct corral_page *state = NULL;

    if (patch && (entry->kind == CORRAL_ENTRY_SET ||
                  entry->kind == CORRAL_ENTRY_ACL_SET)) {
        struct corral_history_options options = {
            .question = CORRAL_HISTORY_STATE,
            .moment = CORRAL_AT_ZXID,
            .at = entry->zxid - 1,
            .flags = CORRAL_HISTORY_VALUES};
        struct corral_page page = cli_fetch_history_page(
            log->history.client, entry->path, &options, &state);

        /* Without the value, the query still returns the earlier ACL. */
        if ((page.notes & CORRAL_PAGE_VALUES_WITHHELD) != 0) {
            options.flags = 0;
            page = cli_fetch_history_page(log->history.client, entry->path,
                                          &options, &state);
            log->withheld = true;
        }
        before = page.entries_count > 0 ? page.entries : NULL;
    }
    log->withheld |= patch && (entry->flags & CORRAL_ENTRY_WITHHELD) != 0;
    if (log->cli->json) {
        print_entry_json(entry, patch, before);
    } else {
        cli_print_change(log->cli, entry);
        if (patch) {
            print_entry_patch(log->cli, entry, before);
        }
    }
    corral_page_free(state);
}

/* Returns true if the server withheld the entry's author from this client.
 * Servers write /zookeeper/config and the initial ACLs of the built-in znodes
 * without a session, so those changes are excluded. */
static bool is_author_hidden(const struct corral_entry *entry)
{
    return entry->kind != CORRAL_ENTRY_GAP && entry->session == 0 &&
           (entry->flags & CORRAL_ENTRY_BY_SERVER) == 0 &&
           strcmp(entry->path, "/zookeeper/config") != 0 &&
           !(entry->kind == CORRAL_ENTRY_ACL_SET &&
             path_is_builtin(slice_from_text(entry->path)));
}

/* Prints log->page, which must hold the first page, and then fetches and prints
 * the remaining pages. Returns the exit status. */
static int print_log_pages(struct log_listing *log)
{
    struct corral_page page = *log->page;

    while (page.code == CORRAL_OK) {
        for (size_t i = 0; i < page.entries_count; i++) {
            const struct corral_entry *entry = &page.entries[i];

            log->cut = log->lines_max > 0 && log->lines == log->lines_max;
            if (log->cut) {
                return CLI_OK;
            }
            print_log_entry(log, entry);
            if (entry->kind == CORRAL_ENTRY_GAP && !log->gap &&
                (entry->flags & CORRAL_ENTRY_RESTORED) == 0) {
                log->gap = true;
                log->gap_zxid = entry->zxid;
            }
            log->lines += entry->kind != CORRAL_ENTRY_GAP;
            log->author_hidden |= is_author_hidden(entry);
        }
        if (page.next == NULL || ferror(stdout)) {
            return CLI_OK;
        }
        if (cli_is_interrupted(log->cli)) {
            return cli_signal_exit_status(log->cli, log->cli->signal);
        }
        /* The next page may have to wait for indexing. Errors are detected by
         * ferror() after that page. */
        (void)fflush(stdout);
        page = fetch_log_page(log->history.client, log);
    }
    return cli_history_report_error(log->cli, &log->history, &page);
}

/* Explains the gap entries. A server also returns a gap entry for the range
 * before its oldest chapter, which is normal once retention has removed one. */
static void print_gap_notice(const struct log_listing *log)
{
    static const struct corral_history_options chapters = {
        .question = CORRAL_HISTORY_CHAPTERS};
    struct corral_page *kept = NULL;
    struct corral_page page = cli_fetch_history_page(
        log->history.client, log->history.path, &chapters, &kept);

    if (page.chapters_count > 0 && log->gap_zxid <= page.chapters[0].first) {
        cli_notice(log->cli,
                   "this server's history begins at zxid 0x%" PRIx64
                   "; earlier changes were removed by retention (historyDays, "
                   "historyBytes) or not recorded. Another server may have "
                   "them (select it with --servers)",
                   (uint64_t)page.chapters[0].first);
    } else {
        cli_notice(log->cli,
                   "the history has a gap; another server may have the "
                   "missing changes (select it with --servers)");
    }
    corral_page_free(kept);
}

static void print_log_notices(const struct log_listing *log,
                              const struct cli_args *args)
{
    const struct cli *cli = log->cli;

    (void)fflush(stdout);
    if (log->lines == 0) {
        cli_notice(cli, "no matching changes in the history%s",
                   log->pager.options.depth == 0
                       ? " (use -R to include descendants)"
                       : "");
    } else if (log->cut && !cli_has_opt(args, 'n')) {
        cli_notice(cli, "older changes were omitted (use -n 0 to show all)");
    }
    if (log->gap) {
        print_gap_notice(log);
    }
    if (log->withheld) {
        cli_notice(cli, "replaced and deleted values were withheld, because "
                        "only administrators and users whom the ACL names may "
                        "read them; " CLI_AS_OPERATOR);
    }
    if (log->author_hidden) {
        cli_notice(cli, "only administrators can see who made the "
                        "changes; " CLI_AS_OPERATOR);
    }
    if (log->lines > 0 && cli_has_opt(args, OPTION_DELETED)) {
        cli_notice(
            cli,
            "to restore a deleted subtree, run 'corral revert --deleted PATH'");
    }
}

static int run_log(struct cli *cli, const struct cli_args *args)
{
    struct log_listing log = {
        .cli = cli,
        .history = {.what = "log",
                    .path = args->count > 0 ? args->words[0] : "/",
                    .attempt = fetch_log_page,
                    .arg = &log},
        .lines_max = cli_opt_number(
            args, 'n', cli->terminal && !cli->json ? LINES_AT_TERMINAL : 0)};
    int status;

    if (cli_has_opt(args, OPTION_FORGET)) {
        return run_log_forget(cli, args);
    }
    if (cli_has_opt(args, 'y')) {
        return cli_error(cli, CLI_USAGE, "log: --yes requires --redact");
    }
    status = read_log_options(cli, args, &log);
    if (status == CLI_OK) {
        status = cli_history_query(cli, &log.history);
    }
    if (status == CLI_OK) {
        cli_report_resolved_zxid(
            cli,
            &(struct moment){log.pager.options.moment, log.pager.options.at},
            log.page->zxid, log.page->notes);
        status = print_log_pages(&log);
    }
    if (status == CLI_OK && !cli->json) {
        print_log_notices(&log, args);
    }
    corral_page_free(log.page);
    history_pager_deinit(&log.pager);
    cli_history_deinit(&log.history);
    return status;
}

/* ---- diff ---------------------------------------------------------------- */

static const struct cli_option diff_options[] = {
    CLI_AT_OPTION_WITH("the earlier point in time, such as 10m, 14:30,\n"
                       "2026-01-31T14:30Z or 0x1f (required)"),
    {CLI_OPTION_TO, "to", "TIME|ZXID", CLI_MOMENT,
     .help = "the later point in time (default: now)"},
    {0}};

struct diff_job {
    const char *path;
    struct moment from, to;
    struct corral_diff *diff;
};

static struct corral_page request_diff(struct corral *client, void *arg)
{
    struct diff_job *job = arg;
    /* Request exact ACLs so that password hashes are compared. The hashes are
     * not printed. */
    const struct corral_diff_options options = {.from_moment = job->from.kind,
                                                .from_at = job->from.at,
                                                .to_moment = job->to.kind,
                                                .to_at = job->to.at,
                                                .depth = CORRAL_ALL_DEPTHS,
                                                .flags =
                                                    CORRAL_HISTORY_EXACT_ACLS};
    int code;

    corral_diff_free(job->diff);
    code = corral_compare_wait(client, job->path, &options, &job->diff);
    return job->diff != NULL ? diff_error_to_page(job->diff)
                             : (struct corral_page){.code = code, .reason = ""};
}

static void print_difference(const struct cli *cli,
                             const struct corral_difference *item)
{
    int differs = item->differs;

    cli_print(cli, CLI_YELLOW,
              (differs & CORRAL_DIFFERS_CREATED) != 0      ? "created   "
              : (differs & CORRAL_DIFFERS_DELETED) != 0    ? "deleted   "
              : (differs & CORRAL_DIFFERS_REPLACED) != 0   ? "replaced  "
              : (differs & CORRAL_DIFFERS_UNREADABLE) != 0 ? "unknown   "
                                                           : "changed   ");
    cli_print_name(cli, item->path);
    (void)puts((differs & CORRAL_DIFFERS_UNREADABLE) != 0
                   ? "  (permission denied)"
                   : "");
    cli_print_patch(cli, item->from, item->to, differs);
}

static void print_diff(const struct cli *cli, const struct diff_job *job)
{
    const struct corral_diff *diff = job->diff;

    cli_report_resolved_zxid(cli, &job->from, diff->from_zxid, diff->notes);
    cli_report_resolved_zxid(cli, &job->to, diff->to_zxid, diff->notes);
    if (diff->from_zxid > diff->to_zxid) {
        cli_notice(
            cli,
            "--to is earlier than --at, so the changes are shown in reverse");
    }
    if (cli->json) {
        struct json json = cli_json_begin("path", job->path);

        json_diff(&json, diff, true);
        cli_print_json(&json);
        return;
    }
    for (size_t i = 0; i < diff->count; i++) {
        print_difference(cli, &diff->items[i]);
    }
    if (diff->count == 0) {
        cli_notice(cli, "no differences");
    }
}

/* Fails if the comparison has skipped a subtree. Returns the exit status. */
static int check_diff_is_complete(struct cli *cli, const struct diff_job *job)
{
    for (size_t i = 0; i < job->diff->count; i++) {
        const struct corral_difference *item = &job->diff->items[i];

        if ((item->differs & CORRAL_DIFFERS_UNREADABLE) != 0 &&
            !cli_is_superuser_znode(cli, job->path, item->path)) {
            reason_set("");
            return cli_fail(cli, CORRAL_NO_AUTH, "diff", item->path);
        }
    }
    return CLI_OK;
}

static int run_diff(struct cli *cli, const struct cli_args *args)
{
    struct diff_job job = {.path = args->words[0]};
    struct cli_history history = {
        .what = "diff", .path = job.path, .attempt = request_diff, .arg = &job};
    int status =
        cli_has_opt(args, CLI_OPTION_AT)
            ? cli_parse_time_option(cli, args, CLI_OPTION_AT, &job.from)
            : cli_error(cli, CLI_USAGE,
                        "diff: missing --at option, the point in time to "
                        "compare with (" MOMENT_EXAMPLES ")");

    if (status == CLI_OK) {
        status = cli_parse_time_option(cli, args, CLI_OPTION_TO, &job.to);
    }
    if (status == CLI_OK) {
        status = cli_history_query(cli, &history);
    }
    if (status == CLI_OK) {
        print_diff(cli, &job);
        status = check_diff_is_complete(cli, &job);
    }
    corral_diff_free(job.diff);
    cli_history_deinit(&history);
    return status;
}

const struct cli_command cli_log_commands[] = {
    {"log",
     "[-R] [-p] [-n N] [--since TIME] [--at TIME] [--user NAME] [--deleted]\n"
     "       [PATH] | --redact [-y] [-R] PATH",
     "List changes and their authors, newest first.", log_options, 0, 1,
     run_log, CLI_ADMIN, .example = "log -R --deleted /app",
     .notes = "Only administrators can see authors and redact values. "
              "Redaction never changes live znodes. Without -R, --redact keeps "
              "the current value of PATH in the history. With -R, it erases "
              "all values of the subtree from the history, including the "
              "history's copies of the current values.\n"},
    {"diff", "--at TIME|ZXID [--to TIME|ZXID] PATH",
     "Compare a subtree at two points in time.", diff_options, 1, 1, run_diff,
     CLI_ADMIN, .example = "diff --at 1h /app"},
    {0}};
