/* Implements /v1/children, which lists a znode's children in pages, and
 * /v1/count.
 *
 * Servers return the complete list, unsorted. Each session therefore caches the
 * last list that it read, and reuses it while the znode's stat shows no change.
 * Paging through 100,000 children then requires only one listing from the
 * servers. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "http/gateway/gateway_internal.h"

enum {
    PAGE = 1000,
    PAGE_MAX = 10000,
    KEPT_MAX = 4 << 20, /* the maximum size of one cached list, in bytes */
    /* the maximum size of all sessions' cached lists, in bytes */
    KEPT_ALL_MAX = 32 << 20,
    /* the approximate bytes that the client library uses per outstanding
     * request */
    ASKED = 256,
};

struct names {
    char *path;
    struct corral_stat stat; /* the parent's stat when the list was read */
    struct buf text;         /* the NUL-terminated names */
    const char **items;      /* pointers into text, sorted by name */
    size_t count;
};

/* A page of children for which the stats are being read. */
struct page {
    struct call *call;
    struct corral_stat stat; /* the parent's stat */
    size_t behind;           /* the number of children after this page */
    /* the number of items, and of outstanding stat requests */
    size_t count, missing;
    struct item {
        struct page *page;
        char *name;
        bool found;
        struct corral_stat stat;
    } items[];
};

/* A contiguous range of the sorted list of children. */
struct part {
    const char *const *items;
    size_t count, behind;
    const struct corral_stat *stat;
};

static void names_free(struct names *names)
{
    mem_free(names->path);
    buf_finish(&names->text);
    mem_free(names->items);
    mem_free(names);
}

static size_t size_of(const struct names *names)
{
    return names->text.capacity + names->count * sizeof(*names->items);
}

void api_names_drop(struct api_session *session)
{
    if (session->names != NULL) {
        session->gateway->names_held -= size_of(session->names);
        names_free(session->names);
        session->names = NULL;
    }
}

/* Replaces the session's cached list with names and takes ownership of it.
 * Returns false, without taking ownership, if a cache size limit would be
 * exceeded. */
static bool keep(struct api_session *session, struct names *names)
{
    size_t size = size_of(names);

    api_names_drop(session);
    if (size > KEPT_MAX || session->gateway->names_held + size > KEPT_ALL_MAX) {
        return false;
    }
    session->names = names;
    session->gateway->names_held += size;
    return true;
}

/* Returns true if names is the cached list for path, and neither the children
 * nor the ACL have changed since it was read. */
static bool is_true_still(const struct names *names, const char *path,
                          const struct corral_stat *stat)
{
    return names != NULL && strcmp(names->path, path) == 0 &&
           names->stat.czxid == stat->czxid &&
           names->stat.pzxid == stat->pzxid &&
           names->stat.cversion == stat->cversion &&
           names->stat.aversion == stat->aversion;
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void fill(struct names *names, const struct corral_result *result)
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
    qsort(names->items, names->count, sizeof(*names->items), compare);
}

static struct json *begin(struct call *call)
{
    struct json *json = call_begin(call, call->path);

    json_open(json, "children", '[');
    return json;
}

static void end(struct call *call, size_t left, const struct corral_stat *stat)
{
    json_close(&call->json, ']');
    json_int(&call->json, "left", (int64_t)left);
    json_stat(&call->json, stat);
    call_answer(call, 200);
}

static void finish_page(struct page *page)
{
    struct json *json = begin(page->call);

    for (size_t i = 0; i < page->count; i++) {
        struct item *item = &page->items[i];

        json_open(json, NULL, '{');
        json_text(json, "name", item->name);
        json_stat(json, item->found ? &item->stat : NULL);
        json_close(json, '}');
        mem_free(item->name);
    }
    end(page->call, page->behind, &page->stat);
    mem_free(page);
}

static void on_item(void *arg, const struct corral_result *result)
{
    struct item *item = arg;

    /* An error means that the child was deleted after the listing. */
    if (result->code == CORRAL_OK) {
        item->found = true;
        item->stat = *result->stat;
    }
    if (--item->page->missing == 0) {
        finish_page(item->page);
    }
}

static void read_stats(struct call *call, const struct part *part)
{
    struct page *page =
        mem_zalloc(sizeof(*page) + part->count * sizeof(struct item));
    struct buf path = {0};

    page->call = call;
    page->stat = *part->stat;
    page->behind = part->behind;
    page->count = part->count;
    /* The extra count keeps the page alive until all requests have been
     * sent. */
    page->missing = part->count + 1;
    http_hold(call->request, part->count * (sizeof(struct item) + ASKED));
    for (size_t i = 0; i < part->count; i++) {
        struct item *item = &page->items[i];

        item->page = page;
        item->name = mem_copy_text(part->items[i]);
        buf_clear(&path);
        buf_printf(&path, "%s/%s",
                   strcmp(call->path, "/") == 0 ? "" : call->path, item->name);
        if (corral_exists(call->client, buf_text(&path), NULL, on_item, item) !=
            CORRAL_OK) {
            page->missing--;
        }
    }
    buf_finish(&path);
    if (--page->missing == 0) {
        finish_page(page);
    }
}

/* Replies with the first page of the range, and reads the children's stats
 * first if the request asks for them. */
static void answer(struct call *call, const struct part *part)
{
    struct part shown = *part;
    struct json *json;
    int64_t limit = PAGE;

    if (!call_number(call, "limit", 1, PAGE_MAX, &limit)) {
        return;
    }
    if (shown.count > (size_t)limit) {
        shown.behind += shown.count - (size_t)limit;
        shown.count = (size_t)limit;
    }
    if (http_query(call->request, "stat") != NULL && shown.count > 0) {
        read_stats(call, &shown);
        return;
    }
    json = begin(call);
    for (size_t i = 0; i < shown.count; i++) {
        json_text(json, NULL, shown.items[i]);
    }
    end(call, shown.behind, shown.stat);
}

static void on_page(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (result->code != CORRAL_OK) {
        call_fail(call,
                  result->code == CORRAL_UNIMPLEMENTED
                      ? CORRAL_MARSHALLING_ERROR
                      : result->code,
                  call->path);
        return;
    }
    answer(call, &(struct part){.items = result->names,
                                .count = result->names_count,
                                .behind = (size_t)result->number,
                                .stat = result->stat});
}

/* Replies with the names that follow the "after" parameter. */
static void answer_from(struct call *call, const struct names *names)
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
    answer(call, &(struct part){.items = names->items + from,
                                .count = names->count - from,
                                .stat = &names->stat});
}

static void on_list(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct names *names;
    int code = result->code;
    bool kept;

    if (code == CORRAL_MARSHALLING_ERROR) {
        /* The list is too long for one reply, so use server-side paging, which
         * only Corral supports. */
        code = corral_children_page(call->client, call->path,
                                    http_query(call->request, "after"), on_page,
                                    call);
        if (code == CORRAL_OK) {
            return;
        }
    }
    if (!call_check(call, code)) {
        return;
    }
    names = MEM_NEW(struct names);
    names->path = mem_copy_text(call->path);
    names->stat = *result->stat;
    fill(names, result);
    kept = keep(call->session, names);
    answer_from(call, names);
    if (!kept) {
        names_free(names);
    }
}

static void list_children(struct call *call)
{
    call_ask(call,
             corral_children(call->client, call->path, NULL, on_list, call));
}

static void on_stat(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    const struct names *names = call->session->names;

    if (!call_check(call, result->code)) {
        return;
    }
    if (is_true_still(names, call->path, result->stat)) {
        answer_from(call, names);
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
    call_ask(call,
             corral_exists(call->client, call->path, NULL, on_stat, call));
}

/* ---- /v1/count ---- */

static void on_count(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    if (call_check(call, result->code)) {
        json_int(call_begin(call, call->path), "count", result->number);
        call_answer(call, 200);
    }
}

void api_count_get(struct call *call)
{
    call_ask(call, corral_count(call->client, call->path, on_count, call));
}
