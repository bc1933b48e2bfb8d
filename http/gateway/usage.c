/* Implements GET /v1/usage, which reports the rows of "corral usage".
 *
 * The steps are defined in reverse order, starting at the end of the file:
 * check the caller's privileges, list the sessions, measure the subtrees, find
 * the ephemeral znodes, collect the servers' usage reports, and read the
 * quotas. A caller who may not see the activity of clients gets only sizes and
 * quotas. */
#include <string.h>

#include "admin/quota.h"
#include "admin/search.h"
#include "admin/usage_sums.h"
#include "base/mem.h"
#include "client-lib/caller.h"
#include "http/gateway/gateway_internal.h"

enum {
    DEFAULT_ROWS = 50,
    ROWS_MAX = 1000,
    ROW_BYTES = 256 /* the approximate memory of a row, without its name */
};

struct usage_call {
    enum usage_column sort;
    size_t limit; /* the maximum number of rows in each table */
    struct session_list sessions;
    struct usage_sums sums;
    struct search search;
    bool finds_ephemerals; /* The second search has begun. */
    int64_t unreadable;
    /* Why the activity of clients is not available, or CORRAL_OK. If the
     * message is NULL, the code's text applies. */
    int activity_code;
    const char *activity_message;
    bool whole; /* All servers have replied. */
    /* The quotas of the rows that are shown, and how many have been read. */
    struct row_quota {
        struct quota_state state;
        bool known;
    } * quotas;
    size_t quotas_count;
};

static void free_usage(struct call *call)
{
    usage_sums_deinit(&call->usage->sums);
    session_list_deinit(&call->usage->sessions);
    mem_free(call->usage->quotas);
    mem_free(call->usage);
}

/* Returns the chroot of the gateway's client, or "". */
static const char *chroot_of(const struct call *call)
{
    return client_has_chroot(call->client)
               ? strchr(call->session->ensemble->options.hosts, '/')
               : "";
}

/* Replies with an error and returns false if the call must not continue. */
static bool check_not_cancelled(struct call *call)
{
    return call_check_result(call, call_is_cancelled(call) ? CORRAL_CLOSING
                                                           : CORRAL_OK);
}

/* ---- The response ---- */

/* Returns the number of subtrees that are shown, including the whole subtree.
 */
static size_t subtrees_shown(const struct usage_call *job)
{
    return 1 + min_size(job->sums.children.count, job->limit);
}

static struct usage_row *subtree_row(const struct usage_call *job, size_t i)
{
    return i == 0 ? job->sums.whole : job->sums.children.items[i - 1];
}

static void write_quota(const struct quota_state *quota, struct json *json)
{
    struct quota_level level = quota_fullest_limit(quota);

    if (level.name == NULL) {
        json_null(json, "quota");
        return;
    }
    json_open(json, "quota", '{');
    quota_write_json(quota, json);
    json_text(json, "fullest", level.name);
    json_int(json, "percent", level.percent);
    json_close(json, '}');
}

static void write_subtree(const struct usage_call *job, size_t i,
                          struct json *json)
{
    struct usage_row *row = subtree_row(job, i);
    char *path = usage_row_path(job->sums.path, row);

    row->sizes_only = job->activity_code != CORRAL_OK;
    json_open(json, NULL, '{');
    json_bytes(json, "path", slice_from_text(path));
    usage_write_values_json(row, json);
    if (!row->sizes_only) {
        json_bool(json, "fenced", row->fenced);
        json_bool(json, "trial", row->trial);
    }
    if (job->quotas[i].known) {
        write_quota(&job->quotas[i].state, json);
    }
    json_close(json, '}');
    mem_free(path);
}

static void write_identities(const struct usage_call *job, struct json *json)
{
    const struct usage_rows *rows = &job->sums.identities;

    json_bool(json, "whole", job->whole);
    json_int(json, "identity_count", (int64_t)rows->count);
    json_open(json, "identities", '[');
    for (size_t i = 0; i < min_size(rows->count, job->limit); i++) {
        const struct usage_row *row = rows->items[i];

        json_open(json, NULL, '{');
        json_text(json, "identity", row->name[0] != '\0' ? row->name : NULL);
        usage_write_values_json(row, json);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void reply_with_usage(struct call *call)
{
    const struct usage_call *job = call->usage;
    struct json *json = call_begin_reply(call, call->path);

    json_int(json, "children", (int64_t)job->sums.children.count);
    json_int(json, "unreadable", job->unreadable);
    json_open(json, "subtrees", '[');
    for (size_t i = 0; i < subtrees_shown(job); i++) {
        write_subtree(job, i, json);
    }
    json_close(json, ']');
    if (job->activity_code == CORRAL_OK) {
        write_identities(job, json);
    } else {
        json_open(json, "activity_error", '{');
        json_error_with_message(json, job->activity_code,
                                job->activity_message != NULL
                                    ? job->activity_message
                                    : corral_code_text(job->activity_code));
        json_close(json, '}');
    }
    call_reply(call, 200);
}

/* ---- Quotas ---- */

static void read_next_quota(struct call *call);

static void on_quota(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct usage_call *job = call->usage;
    int code = result->code;

    job->quotas[job->quotas_count++].known =
        code == CORRAL_OK || code == CORRAL_NO_NODE;
    if (code == CORRAL_NO_NODE || code == CORRAL_NO_AUTH ||
        call_check_result(call, code)) {
        read_next_quota(call);
    }
}

static void read_next_quota(struct call *call)
{
    struct usage_call *job = call->usage;
    size_t i = job->quotas_count;
    char *path;

    if (i == subtrees_shown(job) || client_has_chroot(call->client)) {
        reply_with_usage(call);
        return;
    }
    path = usage_row_path(call->path, subtree_row(job, i));
    call_fail_on_error(call, quota_get(call->client, path,
                                       &job->quotas[i].state, on_quota, call));
    mem_free(path);
}

static void sort_and_read_quotas(struct call *call)
{
    struct usage_call *job = call->usage;

    usage_sums_count_and_sort(&job->sums, job->sort);
    job->quotas = MEM_ARRAY(struct row_quota, subtrees_shown(job));
    if (strcmp(call->path, "/") == 0 && !client_has_chroot(call->client)) {
        /* The root cannot have a quota. */
        job->quotas[job->quotas_count++].known = true;
    }
    read_next_quota(call);
}

/* ---- Requests and watches ---- */

static void on_usage_reports(struct call *call, struct reports *reports)
{
    struct usage_call *job = call->usage;

    if (!check_not_cancelled(call)) {
        return;
    }
    job->activity_code = reports_overall_code(reports);
    job->whole = job->sessions.whole && reports_are_complete(reports);
    for (size_t i = 0; i < reports->count; i++) {
        if (reports->items[i].code == CORRAL_OK) {
            usage_add_report(&job->sums, &reports->items[i]);
        }
    }
    if (strcmp(call->path, "/") == 0 && !client_has_chroot(call->client)) {
        usage_add_all_connections(&job->sums);
    }
    sort_and_read_quotas(call);
}

static bool uses_operator(const struct call *call)
{
    return call->session->ensemble->operator_file != NULL;
}

static void collect_usage_reports(struct call *call)
{
    const char *chroot = chroot_of(call);
    bool is_chroot = chroot[0] != '\0' && strcmp(call->path, "/") == 0;
    char *query =
        text_printf("usage %s%s", chroot, is_chroot ? "" : call->path);

    api_reports_collect(call, ZK_OP_LOAD, query, uses_operator(call),
                        on_usage_reports);
    mem_free(query);
}

/* ---- Sizes and ephemeral znodes ---- */

static void report_memory(void *arg)
{
    const struct call *call = arg;
    const struct usage_call *job = call->usage;

    http_set_handler_memory(call->request,
                            job->search.walk.queue.capacity +
                                job->sums.children.count * ROW_BYTES +
                                job->sums.children.name_bytes);
}

static void on_denied(void *arg, const char *path)
{
    const struct call *call = arg;

    usage_add_unreadable(&call->usage->sums, path);
}

static void on_search_page(void *arg, const struct corral_result *result);

static void start_search(struct call *call)
{
    struct usage_call *job = call->usage;

    job->search =
        (struct search){.client = call->client,
                        .path = call->path,
                        .limit = INT64_MAX,
                        .walk = {.window = SUBTREE_WINDOW, .list_leaves = true},
                        .queue_max = SUBTREE_PATHS_MAX,
                        .queue_grew = report_memory,
                        .denied = on_denied};
    find_request_init(&job->search.request, (struct slice){0});
    if (job->finds_ephemerals) {
        job->search.request.kinds = ZK_FIND_EPHEMERAL;
    } else {
        job->search.request.depth = 1;
    }
    search_next_page(&job->search, on_search_page, call);
}

static void on_search_page(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct usage_call *job = call->usage;
    int code = call_is_cancelled(call) ? CORRAL_CLOSING : result->code;

    for (size_t i = 0; i < job->search.page_count; i++) {
        (job->finds_ephemerals ? usage_add_ephemeral : usage_add_subtree)(
            &job->sums, &job->search.page[i]);
    }
    if (code == CORRAL_OK && !job->search.finished) {
        report_memory(call);
        search_next_page(&job->search, on_search_page, call);
        return;
    }
    job->unreadable =
        job->finds_ephemerals ? job->unreadable : job->search.unreadable;
    search_deinit(&job->search);
    if (!call_check_result(call, code)) {
        return;
    }
    if (job->activity_code != CORRAL_OK) {
        sort_and_read_quotas(call);
    } else if (job->finds_ephemerals) {
        collect_usage_reports(call);
    } else {
        job->finds_ephemerals = true;
        start_search(call);
    }
}

/* ---- The caller's privileges, and the sessions ---- */

static void on_session_reports(struct call *call, struct reports *reports)
{
    if (check_not_cancelled(call)) {
        call->usage->activity_code = reports_overall_code(reports);
        session_list_from_reports(reports, &call->usage->sessions);
        start_search(call);
    }
}

static void omit_activity(struct call *call, int code, const char *message)
{
    call->usage->activity_code = code;
    call->usage->activity_message = message;
    start_search(call);
}

static void on_local_load_report(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct load_privileges caller;

    if (result->code == CORRAL_UNIMPLEMENTED) {
        omit_activity(call, result->code,
                      "the server does not record the activity of clients");
        return;
    }
    if (!call_check_result(call, result->code)) {
        return;
    }
    caller = load_privileges_of(result);
    if (!caller.administers) {
        omit_activity(call, CORRAL_NO_AUTH,
                      "only administrators can see the activity of clients");
    } else if (caller.restricted && uses_operator(call)) {
        /* The operator credentials would bypass the subtree ACLs. */
        omit_activity(call, CORRAL_NO_AUTH,
                      "subtree ACLs are set, so a server's own HTTP port shows "
                      "the activity of clients only to a superuser (use corral "
                      "usage or corral web instead)");
    } else {
        api_reports_collect(call, ZK_OP_SESSIONS, NULL, uses_operator(call),
                            on_session_reports);
    }
}

void api_usage_get(struct call *call)
{
    const char *sort = http_query(call->request, "sort");
    int64_t limit = DEFAULT_ROWS;
    size_t column = 0;

    while (sort != NULL && column < USAGE_COLUMNS &&
           strcmp(sort, usage_sort_names[column]) != 0) {
        column++;
    }
    if (column == USAGE_COLUMNS) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "invalid value for parameter sort: expected znodes, data, "
                    "reads, writes, connections or watches");
    } else if (call_parse_number(call, "limit", 1, ROWS_MAX, &limit)) {
        call->usage = MEM_NEW(struct usage_call);
        call->free_state = free_usage;
        call->usage->sort = (enum usage_column)column;
        call->usage->limit = (size_t)limit;
        usage_sums_init(&call->usage->sums, call->path, &call->usage->sessions);
        call_fail_on_error(call, client_report(call->client, ZK_OP_LOAD, NULL,
                                               on_local_load_report, call));
    }
}
