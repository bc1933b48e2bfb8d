/* Implements /v1/log and /v1/history, and the helpers that all history handlers
 * share. */
#include <string.h>

#include "admin/history_json.h"
#include "base/clock.h"
#include "base/mem.h"
#include "http/gateway/history_calls.h"

enum {
    PAGE = 100,
    PAGE_MAX = 10000,
    /* How long to keep searching for a matching change before returning an
     * empty page. */
    SEARCH_MS = 2000
};

struct log_query {
    struct call *call;
    struct history_pager pager;
    int64_t until_ms;
    int notes; /* the corral_page_note flags of all pages so far */
};

bool call_parse_point_in_time(struct call *call, const char *name,
                              struct moment *moment)
{
    const char *text = http_query(call->request, name);
    const char *wrong =
        text == NULL ? NULL
                     : parse_point_in_time(text, clock_wall_ms(), moment);
    struct buf why = {0};

    if (wrong != NULL) {
        buf_printf(&why, "invalid value for parameter %s: %s", name, wrong);
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
    }
    return wrong == NULL;
}

int call_recursion_depth(const struct call *call)
{
    return http_query(call->request, "recursive") != NULL ? CORRAL_ALL_DEPTHS
                                                          : 0;
}

bool call_check_page(struct call *call, const struct corral_page *page)
{
    if (page->code != CORRAL_OK) {
        json_page_error(call_begin_reply(call, NULL), page, call->path);
        call_reply_error(call, page->code);
    }
    return page->code == CORRAL_OK;
}

/* ---- /v1/log ------------------------------------------------------------- */

static void reply_with_log_page(const struct log_query *log,
                                const struct corral_page *page)
{
    struct call *call = log->call;
    struct json *json = call_begin_reply(call, call->path);

    json_point_in_time(json, page->zxid, log->notes);
    json_open(json, "changes", '[');
    for (size_t i = 0; i < page->entries_count; i++) {
        json_open(json, NULL, '{');
        json_write_history_entry(json, &page->entries[i],
                                 http_query(call->request, "values") != NULL);
        json_close(json, '}');
    }
    json_close(json, ']');
    json_text(json, "next", page->next);
    call_reply(call, 200);
}

static void on_log_page(void *arg, const struct corral_page *page);

static void request_log_page(struct log_query *log)
{
    if (!call_check_result(log->call,
                           history_pager_next(&log->pager, on_log_page, log))) {
        history_pager_deinit(&log->pager);
        mem_free(log);
    }
}

static void on_log_page(void *arg, const struct corral_page *page)
{
    struct log_query *log = arg;
    struct call *call = log->call;

    log->notes |= page->notes;
    if (page->code == CORRAL_OK && page->entries_count == 0 &&
        page->next != NULL && clock_monotonic_ms() < log->until_ms &&
        !http_is_disconnected(call->request)) {
        request_log_page(log);
        return;
    }
    if (call_check_page(call, page)) {
        reply_with_log_page(log, page);
    }
    history_pager_deinit(&log->pager);
    mem_free(log);
}

/* Parses the query parameters of /v1/log into options. If any is invalid,
 * replies with 400 and returns false. */
static bool parse_log_parameters(struct call *call,
                                 struct corral_history_options *options)
{
    struct moment at = {CORRAL_AT_NOW, 0}, since = {CORRAL_AT_START, 0};
    const char *wrong = NULL;
    int64_t limit = PAGE, wait_ms = HISTORY_WAIT_MS;

    if (!call_parse_point_in_time(call, "at", &at) ||
        !call_parse_point_in_time(call, "since", &since) ||
        !call_parse_number(call, "limit", 1, PAGE_MAX, &limit) ||
        !call_parse_number(call, "wait", 1, HISTORY_WAIT_MS, &wait_ms)) {
        return false;
    }
    options->moment = at.kind;
    options->at = at.at;
    options->since_zxid = since.kind == CORRAL_AT_ZXID ? since.at : 0;
    options->since_time = since.kind == CORRAL_AT_TIME  ? since.at
                          : since.kind == CORRAL_AT_NOW ? clock_wall_ms()
                                                        : 0;
    options->limit = (int)limit;
    options->wait_ms = (int)wait_ms;
    options->user = http_query(call->request, "user");
    options->next = http_query(call->request, "next");
    if (options->user != NULL && options->user[0] == '\0') {
        wrong = "the parameter user must not be empty; omit it to list changes "
                "by all users";
    } else if (options->next != NULL && options->next[0] == '\0') {
        wrong = "the parameter next must not be empty; omit it to get the "
                "first page";
    }
    if (wrong != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS", wrong);
    }
    return wrong == NULL;
}

void api_log_get(struct call *call)
{
    struct corral_history_options options = {
        .question = CORRAL_HISTORY_LOG, .depth = call_recursion_depth(call)};
    struct log_query *log;

    if (!parse_log_parameters(call, &options)) {
        return;
    }
    if (http_query(call->request, "values") != NULL) {
        options.flags |= CORRAL_HISTORY_VALUES;
    }
    if (http_query(call->request, "deleted") != NULL) {
        options.flags |= CORRAL_HISTORY_ONLY_DELETED;
    }
    log = MEM_NEW(struct log_query);
    *log = (struct log_query){.call = call,
                              .pager = {.client = call->client,
                                        .path = call->path,
                                        .options = options},
                              .until_ms = clock_monotonic_ms() + SEARCH_MS};
    request_log_page(log);
}

/* ---- /v1/history --------------------------------------------------------- */

static void on_chapters(void *arg, const struct corral_page *page)
{
    struct call *call = arg;

    if (call_check_page(call, page)) {
        json_write_retained_ranges(call_begin_reply(call, NULL), page);
        call_reply(call, 200);
    }
}

void api_history_get(struct call *call)
{
    const struct corral_history_options options = {
        .question = CORRAL_HISTORY_CHAPTERS, .wait_ms = HISTORY_WAIT_MS};

    call_fail_on_error(
        call, corral_history(call->client, "/", &options, on_chapters, call));
}
