/* Implements reads with the "at" parameter, which return a znode, its ACL, its
 * children or its subtree at an earlier point in time. The responses have the
 * same format as those of ordinary reads. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/admin/export_json.h"
#include "client-lib/admin/history_json.h"
#include "http/gateway/history_calls.h"
#include "proto/path.h"

enum { CHILDREN = 1000, CHILDREN_MAX = 10000 };

struct past;
/* Processes one page of results, and then either completes the response or
 * requests the next page. */
typedef void take_page_fn(struct past *past, const struct corral_page *page);

struct past {
    struct call *call;
    struct corral_history_options options;
    take_page_fn *take;
    char *next; /* the cursor for the next page, or NULL after the last page */
    int64_t zxid; /* the zxid that the requested point in time resolved to */
    int notes;    /* the corral_page_note flags of the first page */
    bool known;   /* True once zxid and notes are set. */
    bool asking;  /* a page request is outstanding */
    int64_t limit, shown;
    /* the number of children seen, including those skipped by the "after"
     * parameter */
    int64_t seen;
    struct corral_stat stat; /* the parent's stat, when listing children */
};

static void past_free(struct past *past)
{
    mem_free(past->next);
    mem_free(past);
}

/* Reports the resolved zxid in response headers, because raw responses and
 * exports cannot include it in the body. */
static void add_headers(const struct past *past)
{
    struct http_request *request = past->call->request;
    char zxid[24];

    (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, (uint64_t)past->zxid);
    http_add_header(request, "Corral-Zxid", zxid);
    if ((past->notes & CORRAL_PAGE_CLOCK_WENT_BACK) != 0) {
        http_add_header(request, "Corral-Clock", "went-back");
    }
}

static void answer(struct past *past)
{
    json_moment(&past->call->json, past->zxid, past->notes);
    call_answer(past->call, 200);
    past_free(past);
}

static void end_lines(struct past *past)
{
    call_end_lines(past->call);
    past_free(past);
}

static void fail(struct past *past, const struct corral_page *page)
{
    struct call *call = past->call;

    /* Discard any partially written list of children. */
    buf_finish(&call->out);
    if (call->streams) {
        json_page_error(call_begin(call, NULL), page, call->path);
        end_lines(past);
    } else {
        (void)call_check_page(call, page);
        past_free(past);
    }
}

static void on_page(void *arg, const struct corral_page *page)
{
    struct past *past = arg;

    past->asking = false;
    if (page->code != CORRAL_OK) {
        fail(past, page);
        return;
    }
    if (!past->known) {
        past->known = true;
        past->zxid = page->zxid;
        past->notes = page->notes;
        add_headers(past);
    }
    mem_free(past->next);
    past->next = page->next == NULL ? NULL : mem_copy_text(page->next);
    past->take(past, page);
}

/* Requests the next page, unless a request is outstanding or the HTTP client is
 * slow to read. Also called when the client has consumed the output or
 * disconnected. */
static void ask(void *arg)
{
    struct past *past = arg;
    struct call *call = past->call;
    int code = CORRAL_CLOSING;

    if (past->asking) {
        return;
    }
    if (!http_is_gone(call->request)) {
        if (call->streams && http_waiting(call->request) >= HTTP_WAITING_MAX) {
            return;
        }
        past->options.next = past->next;
        code = corral_history(call->client, call->path, &past->options, on_page,
                              past);
    }
    past->asking = code == CORRAL_OK;
    if (!past->asking) {
        fail(past, &(struct corral_page){.code = code, .reason = ""});
    }
}

static void begin(struct call *call, take_page_fn *take, int depth, int flags)
{
    struct moment at = {CORRAL_AT_NOW, 0};
    int64_t limit = depth == 1 ? CHILDREN : INT64_MAX;
    struct past *past;

    if (http_header(call->request, "If-Match") != NULL ||
        http_header(call->request, "If-None-Match") != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "a read with at does not know If-Match and If-None-Match");
        return;
    }
    if (!call_moment(call, "at", &at) ||
        !call_number(call, "limit", 1, depth == 1 ? CHILDREN_MAX : INT64_MAX,
                     &limit)) {
        return;
    }
    past = MEM_NEW(struct past);
    past->call = call;
    past->take = take;
    past->limit = limit;
    past->options =
        (struct corral_history_options){.question = CORRAL_HISTORY_STATE,
                                        .moment = at.kind,
                                        .at = at.at,
                                        .flags = flags,
                                        .depth = depth,
                                        .wait_ms = HISTORY_WAIT_MS};
    ask(past);
}

/* ---- Single znodes ---- */

/* Returns a message that explains why the entry's data is unavailable, or NULL
 * if it is available. */
static const char *why_no_data(const struct corral_entry *node)
{
    return (node->flags & CORRAL_ENTRY_FORGOTTEN) != 0
               ? "its data of that moment were forgotten"
           : (node->flags & CORRAL_ENTRY_NOT_RECORDED) != 0
               ? "the history does not record quota usage"
           : (node->flags & CORRAL_ENTRY_DATA_LOST) != 0
               ? "the file with its data of that moment is damaged"
               : NULL;
}

/* Fails the read because a znode cannot be returned as requested. why is the
 * explanation. */
static void fail_at(struct past *past, int code,
                    const struct corral_entry *node, const char *why)
{
    char *reason = text_printf("%s: %s", node->path, why);

    fail(past, &(struct corral_page){.code = code, .reason = reason});
    mem_free(reason);
}

static void take_raw(struct past *past, const struct corral_entry *node)
{
    struct call *call = past->call;

    if (why_no_data(node) != NULL) {
        fail_at(past, CORRAL_HISTORY_UNKNOWN, node, why_no_data(node));
    } else {
        call_answer_raw(call, slice_make(node->data, node->data_len));
        past_free(past);
    }
}

/* Returns the page's single entry. If the page is empty, requests the next page
 * or fails with CORRAL_NO_NODE, and returns NULL. */
static const struct corral_entry *only_node(struct past *past,
                                            const struct corral_page *page)
{
    if (page->entries_count > 0) {
        return &page->entries[0];
    }
    if (past->next != NULL) {
        ask(past);
    } else {
        fail(past, &(struct corral_page){.code = CORRAL_NO_NODE, .reason = ""});
    }
    return NULL;
}

static void take_node(struct past *past, const struct corral_page *page)
{
    const struct corral_entry *node = only_node(past, page);
    struct call *call = past->call;
    bool with_data = (past->options.flags & CORRAL_HISTORY_VALUES) != 0;
    struct json *json;

    if (node == NULL) {
        return;
    }
    if (http_query(call->request, "raw") != NULL) {
        take_raw(past, node);
        return;
    }
    json = call_begin(call, call->path);
    if (node->data != NULL && http_query(call->request, "base64") != NULL) {
        json_base64(json, "data", slice_make(node->data, node->data_len));
        with_data = false;
    }
    json_entry_node(json, node, with_data);
    answer(past);
}

void past_node_get(struct call *call)
{
    begin(call, take_node, 0,
          http_query(call->request, "nodata") != NULL ? 0
                                                      : CORRAL_HISTORY_VALUES);
}

void past_acl_get(struct call *call)
{
    begin(call, take_node, 0, CORRAL_HISTORY_EXACT_ACLS);
}

/* ---- Children ---- */

static void take_child(struct past *past, const struct corral_entry *child)
{
    struct call *call = past->call;
    const char *name = strrchr(child->path, '/') + 1;
    const char *after = http_query(call->request, "after");

    past->seen++;
    if (after != NULL && strcmp(name, after) <= 0) {
        return;
    }
    past->shown++;
    if (http_query(call->request, "stat") == NULL) {
        json_text(&call->json, NULL, name);
        return;
    }
    json_open(&call->json, NULL, '{');
    json_text(&call->json, "name", name);
    json_stat(&call->json, (child->flags & CORRAL_ENTRY_NAME_ONLY) != 0
                               ? NULL
                               : &child->stat);
    json_close(&call->json, '}');
}

static void take_children(struct past *past, const struct corral_page *page)
{
    struct call *call = past->call;

    for (size_t i = 0; i < page->entries_count && past->shown < past->limit;
         i++) {
        if (call->out.len == 0) { /* The first entry is the parent. */
            past->stat = page->entries[i].stat;
            json_open(call_begin(call, call->path), "children", '[');
        } else {
            take_child(past, &page->entries[i]);
        }
    }
    if (past->next != NULL && past->shown < past->limit) {
        http_hold(call->request, call->out.capacity);
        ask(past);
    } else if (call->out.len == 0) {
        fail(past, &(struct corral_page){.code = CORRAL_NO_NODE, .reason = ""});
    } else {
        json_close(&call->json, ']');
        json_int(&call->json, "left", past->stat.children_count - past->seen);
        json_stat(&call->json, &past->stat);
        answer(past);
    }
}

void past_children_get(struct call *call)
{
    begin(call, take_children, 1, 0);
}

/* ---- Subtrees ---- */

/* Requests the next page. Returns false if there are no more pages or the limit
 * has been reached. */
static bool go_on(struct past *past)
{
    if (past->next == NULL || past->shown >= past->limit) {
        return false;
    }
    ask(past);
    return true;
}

static void take_tree(struct past *past, const struct corral_page *page)
{
    struct call *call = past->call;
    const char *match = http_query(call->request, "match");

    for (size_t i = 0; i < page->entries_count && past->shown < past->limit;
         i++) {
        const char *path = page->entries[i].path;

        if (match == NULL ||
            strcasestr(strrchr(path, '/') + 1, match) != NULL) {
            call_on_resume(call, ask, past);
            (void)call_begin(call, path);
            call_write_line(call);
            past->shown++;
        }
    }
    if (!go_on(past)) {
        json_int(call_begin(call, NULL), "nodes", past->shown);
        if (past->shown >= past->limit) {
            json_bool(&call->json, "limited", true);
        }
        json_moment(&call->json, past->zxid, past->notes);
        end_lines(past);
    }
}

void past_tree_get(struct call *call)
{
    begin(call, take_tree, CORRAL_ALL_DEPTHS, 0);
}

/* Sends one znode of an export. Fails the call and returns false if the znode's
 * data or ACL is unavailable, because an import could not restore it. */
static bool write_export_node(struct past *past,
                              const struct corral_entry *node)
{
    struct call *call = past->call;
    const struct export_node line = export_node_of_entry(node);

    if ((node->flags & CORRAL_ENTRY_NAME_ONLY) != 0) {
        fail_at(past, CORRAL_NO_AUTH, node, "you may not read it");
        return false;
    }
    if ((node->flags & CORRAL_ENTRY_ACL_MASKED) != 0 && !line.ephemeral) {
        fail_at(past, CORRAL_NO_AUTH, node,
                "passwords in its ACL are hidden from you");
        return false;
    }
    if (why_no_data(node) != NULL) {
        fail_at(past, CORRAL_HISTORY_UNKNOWN, node, why_no_data(node));
        return false;
    }
    call_on_resume(call, ask, past);
    subtree_write_export(call, &line);
    past->shown++;
    return true;
}

/* Sends one page of an export. The trailer omits the resolved zxid, because an
 * import rejects unknown keys. */
static void take_export(struct past *past, const struct corral_page *page)
{
    bool root = strcmp(past->call->path, "/") == 0;

    for (size_t i = 0; i < page->entries_count; i++) {
        const struct corral_entry *node = &page->entries[i];
        bool is_system = path_is_within(slice_from_text(node->path),
                                        SLICE_LITERAL("/zookeeper"));

        if (!(root && is_system) && !write_export_node(past, node)) {
            return;
        }
    }
    if (!go_on(past)) {
        json_int(call_begin(past->call, NULL), EXPORT_END, past->shown);
        end_lines(past);
    }
}

void past_export_get(struct call *call)
{
    begin(call, take_export, CORRAL_ALL_DEPTHS,
          CORRAL_HISTORY_VALUES | CORRAL_HISTORY_EXACT_ACLS);
}
