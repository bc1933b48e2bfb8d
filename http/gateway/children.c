/* Implements /v1/children, which lists a znode's children in pages, and
 * /v1/count. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client-lib/recipes/children_data.h"
#include "http/gateway/child_cache.h"
#include "http/gateway/gateway_internal.h"

enum {
    PAGE = 1000,
    PAGE_MAX = 10000,
    CHILD_BYTES = 512, /* the approximate memory for the stat of one child */
};

/* A contiguous range of the sorted list of children. */
struct child_range {
    const char *const *items;
    size_t count, remaining;
    const struct corral_stat *stat;
};

static void copy_sorted_names(struct child_list *names,
                              const struct corral_result *result)
{
    const char *at;

    for (size_t i = 0; i < result->names_count; i++) {
        buf_append(&names->text,
                   slice_make(result->names[i], strlen(result->names[i]) + 1));
    }
    at = (const char *)names->text.data;
    names->count = result->names_count;
    names->items = MEM_ARRAY(const char *, names->count + 1);
    for (size_t i = 0; i < names->count; i++) {
        names->items[i] = at;
        at += strlen(at) + 1;
    }
    qsort(names->items, names->count, sizeof(*names->items),
          text_compare_elements);
}

static struct json *begin_children_reply(struct call *call)
{
    struct json *json = call_begin_reply(call, call->path);

    json_open(json, "children", '[');
    return json;
}

static void send_children_reply(struct call *call, size_t left,
                                const struct corral_stat *stat)
{
    json_close(&call->json, ']');
    json_int(&call->json, "left", (int64_t)left);
    json_stat(&call->json, stat);
    call_reply(call, 200);
}

static void on_child_stats(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct json *json;

    if (!call_check_result(call, result->code)) {
        return;
    }
    json = begin_children_reply(call);
    for (size_t i = 0; i < result->parts_count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "name", result->names[i]);
        json_stat(json, result->parts[i].stat);
        json_close(json, '}');
    }
    send_children_reply(call, (size_t)result->number, result->stat);
}

/* Replies with the first page of the range, and reads the children's stats
 * or data first if the request asks for them. */
static void reply_with_range(struct call *call, const struct child_range *part)
{
    struct child_range shown = *part;
    struct corral_result list;
    struct json *json;
    int64_t limit = PAGE;

    if (!call_parse_number(call, "limit", 1, PAGE_MAX, &limit)) {
        return;
    }
    if (shown.count > (size_t)limit) {
        shown.remaining += shown.count - (size_t)limit;
        shown.count = (size_t)limit;
    }
    list = (struct corral_result){.names = shown.items,
                                  .names_count = shown.count,
                                  .number = (int32_t)shown.remaining,
                                  .stat = shown.stat};
    if (http_query(call->request, "values") != NULL && shown.count > 0) {
        children_reply_with_values(call, &list, (size_t)limit);
        return;
    }
    if (http_query(call->request, "stat") != NULL && shown.count > 0) {
        http_set_handler_memory(call->request, shown.count * CHILD_BYTES);
        children_read_each(call->client, call->path, &list,
                           (struct children_read_options){.stat_only = true},
                           on_child_stats, call);
        return;
    }
    json = begin_children_reply(call);
    for (size_t i = 0; i < shown.count; i++) {
        json_text(json, NULL, shown.items[i]);
    }
    send_children_reply(call, shown.remaining, shown.stat);
}

/* Replies with the names that follow the "after" parameter. */
static void reply_from_child_list(struct call *call,
                                  const struct child_list *names)
{
    const char *after = http_query(call->request, "after");
    size_t from = 0, to = names->count;

    /* Use binary search to find the first name that sorts after the cursor. */
    while (after != NULL && from < to) {
        size_t middle = from + (to - from) / 2;

        if (strcmp(names->items[middle], after) <= 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    reply_with_range(call, &(struct child_range){.items = names->items + from,
                                                 .count = names->count - from,
                                                 .stat = &names->stat});
}

static void on_children(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct child_list *names;
    bool kept;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (call->children.paged) {
        reply_with_range(
            call, &(struct child_range){.items = result->names,
                                        .count = result->names_count,
                                        .remaining = (size_t)result->number,
                                        .stat = result->stat});
        return;
    }
    names = MEM_NEW(struct child_list);
    names->path = mem_copy_text(call->path);
    names->stat = *result->stat;
    copy_sorted_names(names, result);
    kept = child_cache_store(call->session, names);
    reply_from_child_list(call, names);
    if (!kept) {
        child_list_free(names);
    }
}

static void list_children(struct call *call)
{
    call->children =
        (struct children_pager){.client = call->client,
                                .path = call->path,
                                .after = http_query(call->request, "after")};
    call_fail_on_error(call,
                       children_pager_next(&call->children, on_children, call));
}

static void on_parent_stat(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    const struct child_list *names = call->session->names;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (child_cache_is_valid(names, call->path, result->stat)) {
        reply_from_child_list(call, names);
    } else {
        list_children(call);
    }
}

void api_children_get(struct call *call)
{
    if (call->session->names == NULL) {
        list_children(call);
        return;
    }
    call_fail_on_error(call, corral_exists(call->client, call->path, NULL,
                                           on_parent_stat, call));
}

/* ---- /v1/count ---- */

static void on_count(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (call_check_result(call, result->code)) {
        json_int(call_begin_reply(call, call->path), "count", result->number);
        call_reply(call, 200);
    }
}

void api_count_get(struct call *call)
{
    call_fail_on_error(call,
                       corral_count(call->client, call->path, on_count, call));
}
