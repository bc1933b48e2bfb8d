/* Adds the data and the stat of each child to a page of /v1/children.
 *
 * A page that contains all children is read with one listWithData request. That
 * operation cannot select a range of names, so the children of other pages are
 * read individually. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/recipes/children_data.h"
#include "client-lib/result.h"
#include "http/gateway/gateway_internal.h"

/* Limits the memory usage of a page, because each child can hold 1 MB. */
static const struct children_read_options read_limits = {.window = 8,
                                                         .bytes = 1 << 20};
/* The approximate memory for one child, excluding its data. */
enum { CHILD_BYTES = 512 };
/* The maximum number of pages that are read from an ensemble at a time. The
 * replies for one page can be as large as the server's replySizeMax. */
enum { RUNNING_MAX = 4 };
/* A page that has waited this long is rejected instead of being read. */
enum { WAIT_MS_MAX = 30000 };

struct values_page {
    struct list link; /* in values_queue.waiting */
    struct call *call;
    struct corral_result *list; /* as for children_reply_with_values() */
    size_t limit;
    int64_t deadline_ms;
};

struct child {
    const char *name;
    const struct corral_result *content;
};

static void start_waiting_pages(struct values_queue *queue);

static int compare_children(const void *a, const void *b)
{
    return strcmp(((const struct child *)a)->name,
                  ((const struct child *)b)->name);
}

static void write_child(struct json *json, const struct child *child)
{
    const struct corral_result *content = child->content;

    json_open(json, NULL, '{');
    json_text(json, "name", child->name);
    if (content->code == CORRAL_OK) {
        json_bytes(json, "data", slice_make(content->data, content->data_len));
    }
    json_stat(json, content->stat);
    json_close(json, '}');
}

static void send_page(const struct values_page *page,
                      const struct corral_result *result)
{
    struct json *json = call_begin_reply(page->call, page->call->path);
    struct child *children = MEM_ARRAY(struct child, result->parts_count + 1);
    size_t count = 0, bytes = 0;

    for (size_t i = 0; i < result->parts_count; i++) {
        children[i] = (struct child){result->names[i], &result->parts[i]};
    }
    qsort(children, result->parts_count, sizeof(*children), compare_children);
    json_open(json, "children", '[');
    /* The reply to listWithData can exceed both limits of a page. */
    while (count < result->parts_count && count < page->limit &&
           bytes < read_limits.bytes) {
        bytes += children[count].content->data_len;
        write_child(json, &children[count++]);
    }
    json_close(json, ']');
    json_int(json, "left",
             page->list->number + (int64_t)(result->names_count - count));
    json_stat(json, result->stat);
    call_reply(page->call, 200);
    mem_free(children);
}

static void free_page(struct values_page *page)
{
    corral_result_free(page->list);
    mem_free(page);
}

static void finish_page(void *arg, const struct corral_result *result)
{
    struct values_page *page = arg;
    struct values_queue *queue = &page->call->session->ensemble->values_queue;

    page->call->session->reading_values = false;
    if (call_check_result(page->call, result->code)) {
        send_page(page, result);
    }
    free_page(page);
    queue->running--;
    start_waiting_pages(queue);
}

static void read_individually(struct values_page *page)
{
    children_read_each(page->call->client, page->call->path, page->list,
                       read_limits, finish_page, page);
}

static void on_list_with_data(void *arg, const struct corral_result *result)
{
    /* An unreadable child fails the request, but must not fail the page. */
    if (keeper_op_needs_fallback(result->code) ||
        result->code == CORRAL_NO_AUTH) {
        read_individually(arg);
    } else {
        finish_page(arg, result);
    }
}

static void start_page(struct values_page *page)
{
    struct call *call = page->call;
    bool has_all =
        page->list->number == 0 && http_query(call->request, "after") == NULL;

    if (call_is_cancelled(call)) {
        call_fail(call, CORRAL_CLOSING, call->path);
        free_page(page);
        return;
    }
    call->session->ensemble->values_queue.running++;
    call->session->reading_values = true;
    if (!has_all ||
        client_list_with_data(call->client, call->path, on_list_with_data,
                              page) != CORRAL_OK) {
        read_individually(page);
    }
}

/* Returns the oldest page that may start, or NULL. Each session reads one page
 * at a time, so that a slow session cannot block the other sessions. */
static struct values_page *find_next_page(struct values_queue *queue)
{
    LIST_EACH (&queue->waiting, at, after) {
        struct values_page *page = LIST_ENTRY(at, struct values_page, link);

        if (!page->call->session->reading_values) {
            return page;
        }
    }
    return NULL;
}

static void start_waiting_pages(struct values_queue *queue)
{
    struct values_page *page;

    /* Avoid recursion, because a page can complete immediately. */
    if (queue->starting) {
        return;
    }
    queue->starting = true;
    while (queue->running < RUNNING_MAX &&
           (page = find_next_page(queue)) != NULL) {
        list_remove(&page->link);
        start_page(page);
    }
    queue->starting = false;
}

void children_reply_with_values(struct call *call,
                                const struct corral_result *list, size_t limit)
{
    struct values_queue *queue = &call->session->ensemble->values_queue;
    struct values_page *page = MEM_NEW(struct values_page);

    *page =
        (struct values_page){.call = call,
                             .list = result_copy(list),
                             .limit = limit,
                             .deadline_ms = clock_monotonic_ms() + WAIT_MS_MAX};
    http_set_handler_memory(call->request, list->names_count * CHILD_BYTES);
    list_push_back(&queue->waiting, &page->link);
    start_waiting_pages(queue);
}

void values_queue_expire(struct values_queue *queue, int64_t now_ms)
{
    while (!list_empty(&queue->waiting)) {
        struct values_page *page =
            LIST_ENTRY(queue->waiting.next, struct values_page, link);

        if (now_ms < page->deadline_ms) {
            return;
        }
        list_remove(&page->link);
        call_reply_busy(page->call);
        free_page(page);
    }
}
