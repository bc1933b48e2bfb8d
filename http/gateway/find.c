/* Implements /v1/find and /v1/du with Corral's server-side search, one page at
 * a time. For servers that do not support searching, subtree.c traverses the
 * tree instead. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/admin/find_conditions.h"
#include "http/gateway/gateway_internal.h"

struct search {
    struct call *call;
    struct search_request request;
    bool in_flight, done;
    struct found_totals totals;
    /* For du, the path of the child whose totals are being accumulated. Empty
     * if there is none. */
    struct buf child;
    struct found_sums child_sums;
};

static void continue_search(void *arg);

/* ---- Parameters ---- */

/* Parses the query parameters. Returns false after rejecting the call. */
static bool parse_search_parameters(struct call *call,
                                    struct search_request *asked)
{
    find_request_init(&asked->find, (struct slice){0});
    asked->limit = INT64_MAX;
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
        problem = find_condition_set(condition, &asked->find,
                                     http_query(call->request, condition->name),
                                     number);
        if (problem != NULL) {
            http_error(call->request, 400, "BAD_ARGUMENTS", "%s %s",
                       condition->name, problem);
            call_free(call);
            return false;
        }
    }
    return call_parse_number(call, "limit", 1, INT64_MAX, &asked->limit);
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

static void flush_child_totals(struct search *search)
{
    if (search->child.len > 0) {
        found_write_totals_json(
            begin_result_line(search->call, buf_text(&search->child)),
            &search->child_sums);
        call_write_line(search->call);
    }
    buf_clear(&search->child);
    search->child_sums = (struct found_sums){0};
}

/* Returns the path of the child of root whose subtree contains path. path must
 * be below root. */
static struct slice containing_child_path(const char *root, const char *path)
{
    size_t name = strcmp(root, "/") == 0 ? 1 : strlen(root) + 1;

    return slice_make(path, name + strcspn(path + name, "/"));
}

/* Writes one search result, or for du, adds it to the totals of the child that
 * contains it. */
static void handle_search_result(struct search *search,
                                 const struct corral_result *part)
{
    struct found_sums sums =
        found_size_of_reply_entry(&search->request.find, part);

    found_sums_add(&search->totals.found, sums);
    if (!search->request.sums) {
        found_write_znode_json(begin_result_line(search->call, part->path),
                               found_node(part).kind, part->stat);
        call_write_line(search->call);
    } else if (strlen(part->path) > strlen(search->call->path)) {
        struct slice child =
            containing_child_path(search->call->path, part->path);

        if (!slice_equal(buf_bytes(&search->child), child)) {
            flush_child_totals(search);
            buf_append(&search->child, child);
        }
        found_sums_add(&search->child_sums, sums);
    }
}

static bool is_limit_reached(const struct search *search)
{
    return search->totals.found.nodes >= search->request.limit;
}

static void finish_search(struct search *search)
{
    struct call *call = search->call;

    call_set_resume_callback(call, NULL, NULL);
    flush_child_totals(search);
    found_write_summary_json(
        begin_result_line(call, search->request.sums ? call->path : NULL),
        &search->request, &search->totals);
    call_end_stream(call);
    buf_deinit(&search->child);
    mem_free(search);
}

/* Ends the call with an error, or falls back to a traversal if the server does
 * not support find. */
static void handle_search_error(struct search *search, int code)
{
    struct call *call = search->call;

    call_set_resume_callback(call, NULL, NULL);
    if (code == CORRAL_UNIMPLEMENTED && !call->streams) {
        subtree_find(call, &search->request);
    } else {
        call_fail_stream(call, code, call->path);
    }
    buf_deinit(&search->child);
    mem_free(search);
}

static void on_search_page(void *arg, const struct corral_result *result)
{
    struct search *search = arg;
    struct found_page page;

    search->in_flight = false;
    if (find_fall_back_to_listing(&search->request.find, result->code)) {
        continue_search(search);
        return;
    }
    if (result->code != CORRAL_OK) {
        handle_search_error(search, result->code);
        return;
    }
    page = found_page(result);
    search->totals.visited += page.visited;
    search->totals.unreadable += page.unreadable;
    search->request.find.walk = page.walk;
    search->done = page.walk == 0;
    for (size_t i = 0; i < result->parts_count && !is_limit_reached(search);
         i++) {
        handle_search_result(search, &result->parts[i]);
    }
    continue_search(search);
}

/* Requests the next page or completes the response. Called after each page, and
 * when the HTTP client has consumed the output or disconnected. */
static void continue_search(void *arg)
{
    struct search *search = arg;
    struct call *call = search->call;
    int code;

    if (search->in_flight) {
        return;
    }
    if (search->done || is_limit_reached(search) ||
        http_is_disconnected(call->request)) {
        finish_search(search);
    } else if (http_unsent_bytes(call->request) < HTTP_UNSENT_MAX) {
        search->in_flight = true;
        code = client_find(call->client, call->path, &search->request.find,
                           on_search_page, search);
        if (code != CORRAL_OK) {
            handle_search_error(search, code);
        }
    }
}

static void start_search(struct call *call, bool sums)
{
    struct search_request asked = {.sums = sums};
    struct search *search;

    if (!parse_search_parameters(call, &asked)) {
        return;
    }
    asked.find.depth = sums ? 1 : -1;
    asked.find.kinds |= sums ? ZK_FIND_NAME_BYTES : 0;
    search = MEM_NEW(struct search);
    search->call = call;
    search->request = asked;
    call_set_resume_callback(call, continue_search, search);
    continue_search(search);
}

void api_find_get(struct call *call)
{
    start_search(call, false);
}

void api_du_get(struct call *call)
{
    start_search(call, true);
}
