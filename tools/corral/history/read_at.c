/* Finds a server whose history covers a given point in time, and reads znodes
 * as they were at that time. */
#include "tools/corral/history/read_at.h"

#include <corral/revert.h>
#include <inttypes.h>
#include <string.h>

#include "admin/history_json.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/history.h"
#include "proto/history.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

/* ---- points in time ------------------------------------------------------ */

int cli_parse_time_option(struct cli *cli, const struct cli_args *args, int id,
                          struct moment *moment)
{
    const char *text = cli_opt_value(args, id);
    const char *wrong = parse_point_in_time(text == NULL ? "now" : text,
                                            clock_wall_ms(), moment);

    return wrong == NULL ? CLI_OK
                         : cli_error_about(cli, CLI_USAGE, wrong, text);
}

void cli_report_resolved_zxid(const struct cli *cli,
                              const struct moment *moment, int64_t zxid,
                              int notes)
{
    char time[40];

    if (moment->kind == CORRAL_AT_START) {
        cli_notice(cli, "the history starts at zxid 0x%" PRIx64,
                   (uint64_t)zxid);
    } else if (moment->kind == CORRAL_AT_ZXID && zxid < moment->at) {
        cli_notice(cli,
                   "the last transaction at or before 0x%" PRIx64
                   " is 0x%" PRIx64,
                   (uint64_t)moment->at, (uint64_t)zxid);
    } else if (moment->kind == CORRAL_AT_TIME) {
        cli_time_format(moment->at, time);
        cli_notice(
            cli, "%s corresponds to zxid 0x%" PRIx64 "%s", time, (uint64_t)zxid,
            (notes & CORRAL_PAGE_CLOCK_WENT_BACK) != 0
                ? "; the leader's clock went back across this time, so check "
                  "the zxid with 'corral log'"
            : moment->at > clock_wall_ms()
                ? " (the current state, because this time is in the future)"
                : "");
    }
}

/* ---- servers ------------------------------------------------------------- */

struct corral_page
cli_fetch_history_page(struct corral *client, const char *path,
                       const struct corral_history_options *options,
                       struct corral_page **page)
{
    struct history_pager pager = {
        .client = client, .path = path, .options = *options};
    struct corral_page first = history_pager_next_wait(&pager, page);

    history_pager_deinit(&pager);
    return first;
}

static void print_progress(void *cli, const char *reason)
{
    cli_notice(cli, "waiting for the server: %s", reason);
}

void cli_history_show_progress(struct cli *cli, struct corral *client)
{
    client_history_set_wait_callback(client, print_progress, cli);
}

static bool should_try_other_servers(int code)
{
    return code == CORRAL_HISTORY_UNKNOWN || code == CORRAL_HISTORY_OFF ||
           code == CORRAL_UNIMPLEMENTED;
}

/* Appends the zxid ranges that a server's history covers, merging adjacent
 * chapters (history segments) into one range. */
static void append_history_ranges(struct buf *text,
                                  const struct corral_page *page)
{
    const struct corral_chapter *chapters = page->chapters;
    char time[40];

    buf_append_text(text, page->chapters_count == 0 ? "has no history yet"
                                                    : "covers");
    for (size_t i = 0, last; i < page->chapters_count; i = last + 1) {
        last = i;
        while (last + 1 < page->chapters_count &&
               chapters[last + 1].first == chapters[last].last) {
            last++;
        }
        cli_time_format(chapters[i].began, time);
        buf_printf(text, "%s 0x%" PRIx64 " (%s) to 0x%" PRIx64,
                   i == 0 ? "" : ", then after a gap",
                   (uint64_t)chapters[i].first, time,
                   (uint64_t)chapters[last].last);
    }
}

/* Appends the address of a server that could not answer the query, followed by
 * the ranges that its history covers or by its error. */
static void append_server_coverage(struct buf *text,
                                   const struct cli_history *history,
                                   const struct corral_page *refusal)
{
    static const struct corral_history_options chapters = {
        .question = CORRAL_HISTORY_CHAPTERS};
    struct corral_page *asked = NULL, page = *refusal;
    char server[300];

    corral_server(history->client, server, sizeof(server));
    buf_printf(text, "%s%s ", text->len == 0 ? "" : "; ", server);
    if (page.code == CORRAL_HISTORY_UNKNOWN && page.chapters_count == 0) {
        page = cli_fetch_history_page(history->client, history->path, &chapters,
                                      &asked);
    }
    if (page.code == CORRAL_OK || page.code == CORRAL_HISTORY_UNKNOWN) {
        append_history_ranges(text, &page);
    } else {
        buf_printf(text, "replied: %s",
                   page.reason[0] != '\0' ? page.reason
                                          : corral_code_text(page.code));
    }
    corral_page_free(asked);
}

/* Syncs with the leader and runs the query on the given client. A sync error is
 * ignored, because the query fails with the same error if it matters. */
static struct corral_page query_server(struct cli *cli,
                                       struct cli_history *history,
                                       struct corral *client)
{
    history->client = client;
    cli_history_show_progress(cli, client);
    (void)corral_sync_wait(client, "/");
    return history->attempt(client, history->arg);
}

/* Runs the query on the other servers in turn, and returns the first result
 * that does not depend on which server was queried. If there is none, returns a
 * page with the code that best describes all failures. A description of each
 * failure is appended to the buffer `reach`. */
static struct corral_page query_other_servers(struct cli *cli,
                                              struct cli_history *history,
                                              int code, struct buf *reach)
{
    struct corral_page page = {.code = code, .reason = ""};
    struct servers servers = {0};
    char first[300];

    corral_server(history->client, first, sizeof(first));
    /* The result can be ignored, because the call fails only for invalid
     * connection options, and the client has already connected with them. */
    (void)cli_query_server_states(cli, &servers);
    for (size_t i = 0; i < servers.count - servers.newcomers; i++) {
        const struct server *server = &servers.items[i];
        char *hosts;
        bool reached;

        if (strcmp(server->address, first) == 0 || servers.count == 1) {
            continue;
        }
        server_client_close(&history->other);
        hosts = text_printf("%s%s", server->address, cli_get_chroot(cli));
        reached = server->state.answered &&
                  cli_server_open(cli, hosts, &history->other);
        mem_free(hosts);
        if (!reached) {
            buf_printf(reach, "; %s is unreachable", server->address);
            continue;
        }
        page = query_server(cli, history, history->other.client);
        if (!should_try_other_servers(page.code)) {
            cli_notice(
                cli,
                "the history of %s does not cover this query; using %s instead",
                first, server->address);
            break;
        }
        append_server_coverage(reach, history, &page);
        code = code == CORRAL_HISTORY_UNKNOWN ? code : page.code;
        page = (struct corral_page){.code = code, .reason = ""};
    }
    if (servers.missing > 0) {
        buf_printf(reach,
                   "; other servers not queried: %zu (list them in --servers)",
                   servers.missing);
    }
    servers_deinit(&servers);
    return page;
}

int cli_history_report_error(const struct cli *cli,
                             const struct cli_history *history,
                             const struct corral_page *page)
{
    const char *reason = page->reason;
    char *text;
    int status;

    if (page->code == CORRAL_NO_AUTH && reason[0] == '\0') {
        reason = "permission denied: the znode's ACL at that time, its current "
                 "ACL and any subtree ACL must all allow the read. If the "
                 "znode was deleted during a gap in the history, only the "
                 "superuser can read it (" CLI_AS_OPERATOR ")";
    }
    if (page->code == CORRAL_OK || reason[0] == '\0') {
        return cli_fail(cli, page->code, history->what, history->path);
    }
    text = text_printf("%s: %s%s", history->what, reason,
                       strstr(reason, ZK_HISTORY_WITHHELD_REASON) != NULL
                           ? ", or " CLI_AS_OPERATOR
                           : "");
    status = cli_fail_with_text(cli, page->code, text, history->path);
    mem_free(text);
    return status;
}

int cli_history_query(struct cli *cli, struct cli_history *history)
{
    struct buf reach = {0};
    struct corral_page page;
    char *text;
    int status;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    page = query_server(cli, history, client);
    if (should_try_other_servers(page.code)) {
        append_server_coverage(&reach, history, &page);
        page = query_other_servers(cli, history, page.code, &reach);
    }
    if (should_try_other_servers(page.code)) {
        text = text_printf(
            "%s: %s: %s", history->what,
            page.code == CORRAL_HISTORY_UNKNOWN
                ? "no server's history covers the requested point in time"
                : "history is not available",
            buf_text(&reach));
        status = cli_fail_with_text(cli, page.code, text, NULL);
        mem_free(text);
    } else {
        status = cli_history_report_error(cli, history, &page);
    }
    buf_deinit(&reach);
    return status;
}

void cli_history_deinit(struct cli_history *history)
{
    server_client_close(&history->other);
}

/* ---- --at ---------------------------------------------------------------- */

static struct history_pager make_state_pager(const struct cli_read_at *past)
{
    return (struct history_pager){
        .client = past->history.client,
        .path = past->history.path,
        .options = {.question = CORRAL_HISTORY_STATE,
                    .moment = CORRAL_AT_ZXID,
                    .at = past->zxid,
                    .since_zxid = entries_state_since_zxid(past->moment.kind),
                    .flags = past->flags}};
}

/* Resolves the point in time to a zxid and reads the znode at that zxid. A
 * missing znode is not an error here, because the caller reports it after
 * printing the resolved zxid. */
static struct corral_page read_node(struct corral *client, void *arg)
{
    struct cli_read_at *past = arg;
    struct corral_history_options options =
        entries_make_zxid_lookup(past->moment.kind, past->moment.at);
    struct corral_page page = cli_fetch_history_page(client, past->history.path,
                                                     &options, &past->page);

    if (page.code == CORRAL_OK) {
        struct history_pager pager;

        past->zxid = entries_zxid_from_page(past->moment.kind, &page);
        past->notes = page.notes;
        pager = make_state_pager(past);
        do {
            page = history_pager_next_wait(&pager, &past->page);
        } while (page.entries_count == 0 && page.next != NULL);
        history_pager_deinit(&pager);
        past->node = page.entries_count > 0 ? page.entries : NULL;
        page.code = page.code == CORRAL_NO_NODE ? CORRAL_OK : page.code;
    }
    return page;
}

int cli_read_at_open(struct cli *cli, const struct cli_args *args,
                     const char *path, int flags, struct cli_read_at *past)
{
    char text[80];
    int status;

    *past = (struct cli_read_at){.history = {.what = args->name,
                                             .path = path,
                                             .attempt = read_node,
                                             .arg = past},
                                 .flags = flags};
    if (cli_has_opt(args, 'w')) {
        return cli_error(cli, CLI_USAGE, "%s: -w cannot be used with --at",
                         args->name);
    }
    status = cli_parse_time_option(cli, args, CLI_OPTION_AT, &past->moment);
    if (status == CLI_OK) {
        status = cli_history_query(cli, &past->history);
    }
    if (status != CLI_OK) {
        return status;
    }
    cli_report_resolved_zxid(cli, &past->moment, past->zxid, past->notes);
    if (past->node != NULL) {
        return CLI_OK;
    }
    (void)snprintf(text, sizeof(text),
                   "%s: znode did not exist at zxid 0x%" PRIx64, args->name,
                   (uint64_t)past->zxid);
    return cli_fail_with_text(cli, CORRAL_NO_NODE, text, path);
}

int cli_read_at_walk(struct cli *cli, const struct cli_read_at *past,
                     const struct cli_read_at_walk *walk)
{
    struct history_pager pager = make_state_pager(past);
    struct corral_page *kept = NULL, page;
    int status;

    pager.options.depth = walk->depth;
    pager.options.flags = walk->flags;
    pager.options.cluster = past->page->cluster;
    do {
        page = history_pager_next_wait(&pager, &kept);
        for (size_t i = 0; i < page.entries_count; i++) {
            walk->visit(walk->arg, &page.entries[i]);
        }
    } while (page.next != NULL && !cli_is_interrupted(cli));
    status = page.next != NULL
                 ? cli_signal_exit_status(cli, cli->signal)
                 : cli_history_report_error(cli, &past->history, &page);
    history_pager_deinit(&pager);
    corral_page_free(kept);
    return status;
}

void cli_read_at_add_json(const struct cli_read_at *past, struct json *json)
{
    if (past != NULL) {
        json_point_in_time(json, past->zxid, past->notes);
    }
}

void cli_read_at_report_withheld_length(const struct cli *cli,
                                        const struct cli_read_at *past)
{
    if (past->node != NULL &&
        (past->node->flags & CORRAL_ENTRY_WITHHELD) != 0) {
        cli_notice(cli, "the value is withheld, so its length is shown as 0");
    }
}

void cli_read_at_deinit(struct cli_read_at *past)
{
    corral_page_free(past->page);
    cli_history_deinit(&past->history);
}

const char *cli_missing_value_reason(const struct corral_entry *entry)
{
    enum corral_why why = entry_missing_data_reason(entry);

    if ((entry->flags & CORRAL_ENTRY_WITHHELD) != 0) {
        return "the value is withheld";
    }
    if ((entry->flags & CORRAL_ENTRY_NOT_RECORDED) != 0) {
        return "the history does not record quota usage; read the current "
               "value instead";
    }
    return why == CORRAL_WHY_NONE ? NULL : corral_why_text(why);
}
