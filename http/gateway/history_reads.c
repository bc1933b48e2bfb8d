/* Implements reads with the "at" parameter, which return a znode, its ACL, its
 * children or its subtree at an earlier point in time. The responses have the
 * same format as those of ordinary reads. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/export_json.h"
#include "admin/history_json.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "http/gateway/history_calls.h"
#include "proto/path.h"

enum { CHILDREN = 1000, CHILDREN_MAX = 10000 };

/* Lets the next request for past children continue where the previous request
 * ended. The history cannot skip to a name, because the response must state how
 * many children are left. That number does not depend on ACLs, which the server
 * checks for each query. The fixed sizes limit the memory of a session, so a
 * position at a longer path is not saved. */
struct listing_position {
    int64_t zxid, seen;
    char last[512];  /* the path of the last of the `seen` children */
    char next[1100]; /* the page token that follows that child */
};

struct historical_read;
/* Processes one page of results, and then either completes the response or
 * requests the next page. */
typedef void page_handler_fn(struct historical_read *reader,
                             const struct corral_page *page);

struct historical_read {
    struct call *call;
    struct history_pager pager;
    page_handler_fn *handle_page;
    int64_t zxid;   /* the zxid that the requested point in time resolved to */
    int notes;      /* the corral_page_note flags of the first page */
    bool known;     /* True once zxid and notes are set. */
    bool in_flight; /* a page request is outstanding */
    int64_t limit, shown;
    int64_t unreadable; /* the znodes of a tree that the caller may not read */
    /* the number of children seen, including those skipped by the "after"
     * parameter */
    int64_t seen;
    struct corral_stat stat; /* the parent's stat, when listing children */
};

static void free_reader(struct historical_read *reader)
{
    history_pager_deinit(&reader->pager);
    mem_free(reader);
}

/* Reports the resolved zxid in response headers, because raw responses and
 * exports cannot include it in the body. */
static void add_zxid_headers(const struct historical_read *reader)
{
    struct http_request *request = reader->call->request;
    char zxid[24];

    (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, (uint64_t)reader->zxid);
    http_add_header(request, "Corral-Zxid", zxid);
    if ((reader->notes & CORRAL_PAGE_CLOCK_WENT_BACK) != 0) {
        http_add_header(request, "Corral-Clock", "went-back");
    }
}

static void finish_reply(struct historical_read *reader)
{
    json_point_in_time(&reader->call->json, reader->zxid, reader->notes);
    call_reply(reader->call, 200);
    free_reader(reader);
}

static void finish_stream(struct historical_read *reader)
{
    call_end_stream(reader->call);
    free_reader(reader);
}

static void fail_read(struct historical_read *reader,
                      const struct corral_page *page)
{
    struct call *call = reader->call;

    /* Discard any partially written list of children. */
    buf_deinit(&call->out);
    if (call->streams) {
        json_page_error(call_begin_reply(call, NULL), page, call->path);
        call_abort_stream(call);
    } else {
        (void)call_check_page(call, page);
    }
    free_reader(reader);
}

static void on_history_page(void *arg, const struct corral_page *page)
{
    struct historical_read *reader = arg;

    reader->in_flight = false;
    if (page->code != CORRAL_OK) {
        fail_read(reader, page);
        return;
    }
    if (!reader->known) {
        reader->known = true;
        reader->zxid = page->zxid;
        reader->notes = page->notes;
        add_zxid_headers(reader);
    }
    reader->handle_page(reader, page);
}

/* Requests the next page, unless a request is outstanding or the HTTP client is
 * slow to read. Also called when the client has consumed the output or
 * disconnected. */
static void request_next_page(void *arg)
{
    struct historical_read *reader = arg;
    struct call *call = reader->call;
    int code = CORRAL_CLOSING;

    if (reader->in_flight) {
        return;
    }
    if (!call_is_cancelled(call)) {
        if (call->streams &&
            http_unsent_bytes(call->request) >= HTTP_UNSENT_MAX) {
            return;
        }
        code = history_pager_next(&reader->pager, on_history_page, reader);
    }
    reader->in_flight = code == CORRAL_OK;
    if (!reader->in_flight) {
        fail_read(reader, &(struct corral_page){.code = code, .reason = ""});
    }
}

static void start_historical_read(struct call *call,
                                  page_handler_fn *handle_page, int depth,
                                  int flags)
{
    struct moment at = {CORRAL_AT_NOW, 0};
    int64_t limit = depth == 1 ? CHILDREN : INT64_MAX;
    struct historical_read *reader;

    if (http_header(call->request, "If-Match") != NULL ||
        http_header(call->request, "If-None-Match") != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "the parameter \"at\" cannot be combined with If-Match or "
                    "If-None-Match");
        return;
    }
    if (!call_parse_point_in_time(call, "at", &at) ||
        !call_parse_number(call, "limit", 1,
                           depth == 1 ? CHILDREN_MAX : INT64_MAX, &limit)) {
        return;
    }
    reader = MEM_NEW(struct historical_read);
    reader->call = call;
    reader->handle_page = handle_page;
    reader->limit = limit;
    reader->pager.client = call->client;
    reader->pager.path = call->path;
    reader->pager.options = (struct corral_history_options){
        .question = CORRAL_HISTORY_STATE,
        .moment = at.kind,
        .at = at.at,
        .since_zxid = entries_state_since_zxid(at.kind),
        .flags = flags,
        .depth = depth,
        .wait_ms = HISTORY_WAIT_MS};
    if (depth == 1) {
        /* Ask only for the parent if an earlier listing may be continued. */
        reader->pager.options.limit =
            http_query(call->request, "after") != NULL ? 1 : 1 + (int)limit;
    }
    request_next_page(reader);
}

/* ---- Single znodes ---- */

/* Returns a message that explains why the entry's data is unavailable, or NULL
 * if it is available. */
static const char *explain_missing_data(const struct corral_entry *node)
{
    return (node->flags & CORRAL_ENTRY_FORGOTTEN) != 0
               ? "the data for that point in time was redacted from the history"
           : (node->flags & CORRAL_ENTRY_NOT_RECORDED) != 0
               ? "the history does not record quota usage"
           : (node->flags & CORRAL_ENTRY_DATA_LOST) != 0
               ? "the data for that point in time is in a corrupt history file"
               : NULL;
}

/* Fails the read because a znode cannot be returned as requested. why is the
 * explanation. */
static void fail_read_of_node(struct historical_read *reader, int code,
                              const struct corral_entry *node, const char *why)
{
    char *reason = text_printf("%s: %s", node->path, why);

    fail_read(reader, &(struct corral_page){.code = code, .reason = reason});
    mem_free(reason);
}

static void reply_with_raw_data(struct historical_read *reader,
                                const struct corral_entry *node)
{
    struct call *call = reader->call;

    if (explain_missing_data(node) != NULL) {
        fail_read_of_node(reader, CORRAL_HISTORY_UNKNOWN, node,
                          explain_missing_data(node));
    } else {
        call_reply_raw(call, slice_make(node->data, node->data_len));
        free_reader(reader);
    }
}

/* Returns the page's single entry. If the page is empty, requests the next page
 * or fails with CORRAL_NO_NODE, and returns NULL. */
static const struct corral_entry *
get_single_entry(struct historical_read *reader, const struct corral_page *page)
{
    if (page->entries_count > 0) {
        return &page->entries[0];
    }
    if (reader->pager.next != NULL) {
        request_next_page(reader);
    } else {
        fail_read(reader,
                  &(struct corral_page){.code = CORRAL_NO_NODE, .reason = ""});
    }
    return NULL;
}

static void handle_node_page(struct historical_read *reader,
                             const struct corral_page *page)
{
    const struct corral_entry *node = get_single_entry(reader, page);
    struct call *call = reader->call;
    bool with_data = (reader->pager.options.flags & CORRAL_HISTORY_VALUES) != 0;
    struct json *json;

    if (node == NULL) {
        return;
    }
    if (http_query(call->request, "raw") != NULL) {
        reply_with_raw_data(reader, node);
        return;
    }
    json = call_begin_reply(call, call->path);
    if (node->data != NULL && http_query(call->request, "base64") != NULL) {
        json_base64(json, "data", slice_make(node->data, node->data_len));
        with_data = false;
    }
    json_write_znode_state(json, node, with_data);
    finish_reply(reader);
}

void historical_node_get(struct call *call)
{
    start_historical_read(call, handle_node_page, 0,
                          http_query(call->request, "nodata") != NULL
                              ? 0
                              : CORRAL_HISTORY_VALUES);
}

void historical_acl_get(struct call *call)
{
    start_historical_read(call, handle_node_page, 0, CORRAL_HISTORY_EXACT_ACLS);
}

/* ---- Children ---- */

static const char *name_of(const char *path)
{
    return strrchr(path, '/') + 1;
}

static void write_child(struct historical_read *reader,
                        const struct corral_entry *child)
{
    struct call *call = reader->call;
    const char *name = name_of(child->path);
    const char *after = http_query(call->request, "after");

    reader->seen++;
    if (after != NULL && strcmp(name, after) <= 0) {
        return;
    }
    reader->shown++;
    if (http_query(call->request, "stat") == NULL) {
        json_text(&call->json, NULL, name);
        return;
    }
    json_open(&call->json, NULL, '{');
    json_text(&call->json, "name", name);
    (void)json_write_if_data_missing(&call->json, child);
    json_stat(&call->json, (child->flags & CORRAL_ENTRY_NAME_ONLY) != 0
                               ? NULL
                               : &child->stat);
    json_close(&call->json, '}');
}

/* Records that the next page follows the child `last`. */
static void save_position(const struct historical_read *reader,
                          const char *last)
{
    struct api_session *session = reader->call->session;
    struct listing_position position = {reader->zxid, reader->seen, "", ""};

    if (strlen(last) < sizeof(position.last) &&
        strlen(reader->pager.next) < sizeof(position.next)) {
        memcpy(position.last, last, strlen(last) + 1);
        memcpy(position.next, reader->pager.next,
               strlen(reader->pager.next) + 1);
        mem_free(session->position);
        session->position = MEM_NEW(struct listing_position);
        *session->position = position;
    }
}

/* Skips to the session's saved position, if it belongs to this listing and is
 * not beyond `after`. Returns the name that precedes the next page, or "". */
static const char *restore_position(struct historical_read *reader,
                                    const char *after)
{
    const struct listing_position *position = reader->call->session->position;
    struct slice last;

    if (position == NULL || position->zxid != reader->zxid) {
        return "";
    }
    last = slice_from_text(position->last);
    if (!slice_equal_text(path_parent(last), reader->call->path) ||
        strcmp(name_of(position->last), after) > 0) {
        return "";
    }
    history_pager_deinit(&reader->pager);
    reader->pager.options.next = reader->pager.next =
        mem_copy_text(position->next);
    reader->seen = position->seen;
    return name_of(position->last);
}

/* Prepares the query for the page that follows the entry `last`. Once `after`
 * has been reached, the query asks for no more children than the response
 * needs, so that the next request can continue exactly there. */
static void prepare_next_children(struct historical_read *reader,
                                  const char *last)
{
    const char *after = http_query(reader->call->request, "after");
    const char *reached = name_of(last);

    after = after != NULL ? after : "";
    if (reader->seen > 0) {
        save_position(reader, last);
    } else {
        reached = restore_position(reader, after);
    }
    reader->pager.options.limit =
        strcmp(reached, after) >= 0 ? (int)(reader->limit - reader->shown) : 0;
}

static void handle_children_page(struct historical_read *reader,
                                 const struct corral_page *page)
{
    struct call *call = reader->call;
    size_t i = 0;

    for (; i < page->entries_count && reader->shown < reader->limit; i++) {
        if (call->out.len == 0) { /* The first entry is the parent. */
            reader->stat = page->entries[i].stat;
            json_open(call_begin_reply(call, call->path), "children", '[');
        } else {
            write_child(reader, &page->entries[i]);
        }
    }
    if (reader->pager.next != NULL && i > 0 && i == page->entries_count) {
        prepare_next_children(reader, page->entries[i - 1].path);
    }
    if (reader->pager.next != NULL && reader->shown < reader->limit) {
        http_set_handler_memory(call->request, call->out.capacity);
        request_next_page(reader);
    } else if (call->out.len == 0) {
        fail_read(reader,
                  &(struct corral_page){.code = CORRAL_NO_NODE, .reason = ""});
    } else {
        json_close(&call->json, ']');
        json_int(&call->json, "left",
                 reader->stat.children_count - reader->seen);
        json_stat(&call->json, &reader->stat);
        finish_reply(reader);
    }
}

void historical_children_get(struct call *call)
{
    if (http_query(call->request, "values") != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "the parameters values and at cannot be combined (use "
                    "/v1/export to read past data)");
        return;
    }
    start_historical_read(call, handle_children_page, 1, 0);
}

/* ---- Subtrees ---- */

/* Requests the next page. Returns false if there are no more pages or the limit
 * has been reached. */
static bool request_page_if_more(struct historical_read *reader)
{
    if (reader->pager.next == NULL || reader->shown >= reader->limit) {
        return false;
    }
    request_next_page(reader);
    return true;
}

static void handle_tree_page(struct historical_read *reader,
                             const struct corral_page *page)
{
    struct call *call = reader->call;
    const char *match = http_query(call->request, "match");

    for (size_t i = 0; i < page->entries_count && reader->shown < reader->limit;
         i++) {
        const char *path = page->entries[i].path;

        reader->unreadable +=
            (page->entries[i].flags & CORRAL_ENTRY_NAME_ONLY) != 0;
        if (match == NULL || strcasestr(name_of(path), match) != NULL) {
            call_set_resume_callback(call, request_next_page, reader);
            (void)call_begin_reply(call, path);
            call_write_line(call);
            reader->shown++;
        }
    }
    if (!request_page_if_more(reader)) {
        subtree_write_summary(call, reader->shown, reader->limit,
                              reader->unreadable);
        json_point_in_time(&call->json, reader->zxid, reader->notes);
        finish_stream(reader);
    }
}

void historical_tree_get(struct call *call)
{
    start_historical_read(call, handle_tree_page, CORRAL_ALL_DEPTHS, 0);
}

/* Sends one znode of an export. Fails the call and returns false if the znode's
 * data or ACL is unavailable, because an import could not restore it. */
static bool write_export_node(struct historical_read *reader,
                              const struct corral_entry *node)
{
    struct call *call = reader->call;
    const struct export_node line = export_node_from_entry(node);

    if ((node->flags & CORRAL_ENTRY_NAME_ONLY) != 0) {
        fail_read_of_node(reader, CORRAL_NO_AUTH, node,
                          "permission denied to read this znode");
        return false;
    }
    if ((node->flags & CORRAL_ENTRY_ACL_MASKED) != 0 &&
        line.kind != CORRAL_EPHEMERAL) {
        fail_read_of_node(reader, CORRAL_NO_AUTH, node,
                          "cannot export the ACL: reading its digest entries "
                          "requires ADMIN permission on the znode");
        return false;
    }
    if (explain_missing_data(node) != NULL) {
        fail_read_of_node(reader, CORRAL_HISTORY_UNKNOWN, node,
                          explain_missing_data(node));
        return false;
    }
    call_set_resume_callback(call, request_next_page, reader);
    subtree_write_export(call, &line);
    reader->shown++;
    return true;
}

/* Sends one page of an export. The trailer omits the resolved zxid, because an
 * import rejects unknown keys. */
static void handle_export_page(struct historical_read *reader,
                               const struct corral_page *page)
{
    bool root = strcmp(reader->call->path, "/") == 0;

    for (size_t i = 0; i < page->entries_count; i++) {
        const struct corral_entry *node = &page->entries[i];
        bool is_system = path_is_within(slice_from_text(node->path),
                                        SLICE_LITERAL("/zookeeper"));

        if (!(root && is_system) && !write_export_node(reader, node)) {
            return;
        }
    }
    if (!request_page_if_more(reader)) {
        json_int(call_begin_reply(reader->call, NULL), EXPORT_END,
                 reader->shown);
        finish_stream(reader);
    }
}

static void start_export(struct call *call)
{
    start_historical_read(call, handle_export_page, CORRAL_ALL_DEPTHS,
                          CORRAL_HISTORY_VALUES | CORRAL_HISTORY_EXACT_ACLS);
}

void historical_export_get(struct call *call)
{
    api_fences_read_for_export(call, start_export);
}
