/* Implements /v1/find and /v1/du, which stream the pages of a search. */
#include <string.h>

#include "admin/find_conditions.h"
#include "admin/search.h"
#include "base/mem.h"
#include "http/gateway/gateway_internal.h"
#include "proto/path.h"

struct search_call {
    struct call *call;
    struct search search;
    bool in_flight;
    bool is_du; /* Report totals for each child instead of listing znodes. */
    struct du_table children; /* the totals that have not been sent yet */
};

static void continue_search(void *arg);

/* ---- Parameters ---- */

/* Parses the query parameters. Returns false after rejecting the call. */
static bool parse_search_parameters(struct call *call, struct search *search)
{
    find_request_init(&search->request, (struct slice){0});
    search->limit = INT64_MAX;
    for (size_t i = 0; i < FIND_CONDITIONS; i++) {
        const struct find_condition *condition = &find_conditions[i];
        bool is_age = condition->type == FIND_AGE;
        int64_t number = 0;
        const char *problem;

        if ((is_age || condition->type == FIND_NUMBER) &&
            !call_parse_number(call, condition->name, 0,
                               is_age ? FIND_AGE_MAX_MS : INT64_MAX, &number)) {
            return false;
        }
        problem = find_condition_set(condition, &search->request,
                                     http_query(call->request, condition->name),
                                     number);
        if (problem != NULL) {
            http_error(call->request, 400, "BAD_ARGUMENTS", "%s %s",
                       condition->name, problem);
            call_free(call);
            return false;
        }
    }
    return call_parse_number(call, "limit", 1, INT64_MAX, &search->limit);
}

/* ---- Response ---- */

static struct json *begin_result_line(struct call *call, const char *path)
{
    struct json *json = call_begin_reply(call, NULL);

    if (path != NULL) {
        json_bytes(json, "path", slice_from_text(path));
    }
    return json;
}

static void flush_child_totals(struct search_call *job)
{
    for (size_t i = 0; i < job->children.count; i++) {
        const struct du_row *row = job->children.rows[i];

        found_write_totals_json(begin_result_line(job->call, row->path),
                                &row->size);
        call_write_line(job->call);
    }
    du_table_deinit(&job->children);
    du_table_init(&job->children);
}

/* Writes one search result, or for du, adds it to the totals of the child that
 * contains it. */
static void handle_search_result(struct search_call *job,
                                 const struct found *found)
{
    if (!job->is_du) {
        found_write_znode_json(begin_result_line(job->call, found->path),
                               found->kind, found->stat);
        call_write_line(job->call);
    } else if (strlen(found->path) > strlen(job->call->path)) {
        /* A server reports each child's subtree without interruption. */
        if (!job->search.walking && job->children.count > 0 &&
            !path_is_within(slice_from_text(found->path),
                            slice_from_text(job->children.rows[0]->path))) {
            flush_child_totals(job);
        }
        du_table_add(&job->children, job->call->path, 1, 1, found);
    }
}

static void write_summary(struct search_call *job)
{
    const struct search *search = &job->search;
    struct json *json;

    flush_child_totals(job);
    json = begin_result_line(job->call, job->is_du ? search->path : NULL);
    if (job->is_du) {
        found_write_totals_json(json, &search->total);
    } else {
        json_int(json, "nodes", search->total.nodes);
    }
    json_int(json, "visited", search->visited);
    json_int(json, "unreadable", search->unreadable);
    if (search->total.nodes >= search->limit) {
        json_bool(json, "limited", true);
    }
    call_end_stream(job->call);
}

static void finish_search(struct search_call *job, int code)
{
    call_set_resume_callback(job->call, NULL, NULL);
    if (code == CORRAL_OK) {
        write_summary(job);
    } else {
        call_fail_stream(job->call, code, job->search.failed_path);
    }
    du_table_deinit(&job->children);
    search_deinit(&job->search);
    mem_free(job);
}

static void report_queue_memory(void *arg)
{
    const struct search_call *job = arg;

    http_set_handler_memory(job->call->request,
                            job->search.walk.queue.capacity);
}

static void on_search_page(void *arg, const struct corral_result *result)
{
    struct search_call *job = arg;

    for (size_t i = 0; i < job->search.page_count; i++) {
        handle_search_result(job, &job->search.page[i]);
    }
    if (result->code != CORRAL_OK || job->search.finished) {
        finish_search(job, result->code);
        return;
    }
    job->in_flight = false;
    continue_search(job);
}

/* Requests the next page, unless the HTTP client is slow to read. Called after
 * each page, and when the client has consumed the output or disconnected. */
static void continue_search(void *arg)
{
    struct search_call *job = arg;
    struct http_request *request = job->call->request;

    if (call_is_cancelled(job->call) && job->in_flight) {
        search_cancel(&job->search);
    } else if (call_is_cancelled(job->call)) {
        finish_search(job, CORRAL_CLOSING);
    } else if (!job->in_flight &&
               http_unsent_bytes(request) < HTTP_UNSENT_MAX) {
        job->in_flight = true;
        search_next_page(&job->search, on_search_page, job);
    }
}

static void start_search(struct call *call, bool is_du)
{
    struct search search = {
        .client = call->client,
        .path = call->path,
        .walk = {.window = SUBTREE_WINDOW, .list_leaves = true},
        .queue_max = SUBTREE_PATHS_MAX,
        .queue_grew = report_queue_memory};
    struct search_call *job;

    if (!parse_search_parameters(call, &search)) {
        return;
    }
    search.request.depth = is_du ? 1 : -1;
    search.request.kinds |= is_du ? ZK_FIND_NAME_BYTES : 0;
    job = MEM_NEW(struct search_call);
    *job = (struct search_call){.call = call, .search = search, .is_du = is_du};
    du_table_init(&job->children);
    call_set_resume_callback(call, continue_search, job);
    continue_search(job);
}

void api_find_get(struct call *call)
{
    start_search(call, false);
}

void api_du_get(struct call *call)
{
    start_search(call, true);
}
