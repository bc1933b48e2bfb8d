/* Collects a report from every server of an ensemble, using one thread per
 * server. */
#include "admin/reports.h"

#include <stdio.h>
#include <string.h>

#include "admin/health/discover.h"
#include "base/mem.h"
#include "io/thread.h"

/* the maximum number of attempts to page through a list that keeps changing */
#define TRIES 5

/* The arguments of the thread that queries one server. */
struct report_task {
    const struct server_access *access;
    report_fn *ask;
    const void *arg;
    struct report *report;
};

struct report_query {
    enum zk_op op;
    const char *text;
};

/* Requests all pages of a report and appends them to report->lines. */
static int fetch_report_pages(struct corral *client, const void *arg,
                              struct report *report)
{
    const struct report_query *query = arg;
    struct buf *lines = &report->lines;
    char *after = NULL;
    int code;

    do {
        struct corral_result *result = NULL;

        code =
            client_report_wait(client, query->op, query->text, after, &result);
        mem_free(after);
        after = NULL;
        if (code == CORRAL_OK) {
            buf_append(lines, slice_make(result->data, result->data_len));
            after = result->path == NULL ? NULL : mem_copy_text(result->path);
        }
        corral_result_free(result);
    } while (after != NULL);
    return code;
}

/* Fetches a report, and starts again if the items change between pages. */
static int fetch_report(struct corral *client, const void *arg,
                        struct report *report)
{
    int code = CORRAL_OPERATION_TIMEOUT;

    for (int i = 0; i < TRIES && code == CORRAL_OPERATION_TIMEOUT; i++) {
        buf_clear(&report->lines);
        code = fetch_report_pages(client, arg, report);
    }
    return code;
}

/* Sets report->why to a message that explains the report's code. warning is the
 * last warning that the client logged. */
static void set_failure_reason(struct report *report, const char *warning)
{
    const char *why = warning;

    switch (report->code) {
        case CORRAL_OK:
            why = "";
            break;
        case CORRAL_UNIMPLEMENTED:
            why = "request not supported: the server runs ZooKeeper or an "
                  "older Corral release";
            break;
        case CORRAL_NO_AUTH:
            why = "permission denied: administrator credentials are required";
            break;
        default:
            if (warning[0] == '\0') {
                why = corral_code_text(report->code);
            }
            break;
    }
    (void)snprintf(report->why, sizeof(report->why), "%s", why);
}

static void *fetch_server_report(void *arg)
{
    const struct report_task *task = arg;
    struct report *report = task->report;
    struct server_access access = *task->access;
    struct server_client opened;

    if (report->code != CORRAL_OK) {
        return NULL;
    }
    /* All parts of a report must come from the same server. */
    access.client.no_early_moves = 1;
    server_client_open(&access, report->server, &opened);
    report->code = opened.code;
    if (opened.code == CORRAL_OK) {
        report->session = corral_session(opened.client).id;
        report->code = task->ask(opened.client, task->arg, report);
    }
    server_client_close(&opened);
    if (report->why[0] == '\0') {
        set_failure_reason(report, opened.why);
    }
    return NULL;
}

/* Initializes a server's report. A server that did not reply to the four-letter
 * commands is marked as failed, so that it is not queried again. */
static void init_server_report(struct report *report,
                               const struct server *server)
{
    (void)snprintf(report->server, sizeof(report->server), "%s",
                   server->address);
    if (!server->state.answered) {
        const struct finding *cause = &server->state.findings.items[0];

        report->code = CORRAL_CONNECTION_LOSS;
        (void)snprintf(report->why, sizeof(report->why), "%s%s%s",
                       cause->message, server->cut_off ? "; " : "",
                       server->cut_off ? cause->advice : "");
    }
}

int reports_collect_with_callback(const struct server_access *access,
                                  report_fn *ask, const void *arg,
                                  struct reports *reports, const char **why)
{
    struct report_task *tasks;
    struct servers servers;
    int err = servers_query_status(access, NULL, &servers, why);

    *reports = (struct reports){0};
    if (err != 0) {
        return err;
    }
    reports->count = servers.count - servers.newcomers;
    reports->missing = servers.missing;
    reports->items = MEM_ARRAY(struct report, reports->count + 1);
    tasks = MEM_ARRAY(struct report_task, reports->count + 1);
    for (size_t i = 0; i < reports->count; i++) {
        init_server_report(&reports->items[i], &servers.items[i]);
        tasks[i] = (struct report_task){.access = access,
                                        .ask = ask,
                                        .arg = arg,
                                        .report = &reports->items[i]};
    }
    thread_run_parallel(fetch_server_report, tasks, reports->count,
                        sizeof(*tasks));
    mem_free(tasks);
    servers_deinit(&servers);
    return 0;
}

int reports_collect(const struct server_access *access, enum zk_op op,
                    const char *query, struct reports *reports,
                    const char **why)
{
    return reports_collect_with_callback(
        access, fetch_report, &(struct report_query){op, query}, reports, why);
}

void reports_deinit(struct reports *reports)
{
    for (size_t i = 0; i < reports->count; i++) {
        buf_deinit(&reports->items[i].lines);
    }
    mem_free(reports->items);
    *reports = (struct reports){0};
}

int reports_overall_code(const struct reports *reports)
{
    int code = CORRAL_CONNECTION_LOSS;

    for (size_t i = 0; i < reports->count; i++) {
        int next = reports->items[i].code;

        if (next == CORRAL_OK) {
            return CORRAL_OK;
        }
        if (next == CORRAL_NO_AUTH || code == CORRAL_CONNECTION_LOSS) {
            code = next;
        }
    }
    return code;
}

bool reports_are_complete(const struct reports *reports)
{
    bool whole = reports->missing == 0;

    for (size_t i = 0; i < reports->count; i++) {
        whole &= reports->items[i].code == CORRAL_OK;
    }
    return whole;
}

void reports_write_json(const struct reports *reports, struct json *json)
{
    json_bool(json, "whole", reports_are_complete(reports));
    json_int(json, "missing", (int64_t)reports->missing);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < reports->count; i++) {
        const struct report *report = &reports->items[i];

        json_open(json, NULL, '{');
        json_text(json, "server", report->server);
        json_text(json, "problem",
                  report->code == CORRAL_OK ? NULL : report->why);
        json_close(json, '}');
    }
    json_close(json, ']');
}
