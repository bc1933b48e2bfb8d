/* Reads the subtree ACLs (fences) under /zookeeper/fences with a sequence of
 * asynchronous requests, and adds up the servers' counts of denied requests. */
#include "admin/fence_list.h"

#include <stdlib.h>
#include <string.h>

#include <cJSON.h>

#include "admin/json.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/restore_znode.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"
#include "proto/path.h"

/* The state of a fence_list_read() call in progress. */
struct fence_reader {
    struct corral *client;
    struct fence_list *list;
    struct arena *arena;
    struct slice path;
    size_t at; /* the index of the fence whose ACL is read next */
    corral_done_fn *done;
    void *arg;
};

static void free_reader(struct fence_reader *reader)
{
    arena_destroy(reader->arena);
    mem_free(reader);
}

/* Reports the result to the caller and frees the operation. */
static void complete_read(struct fence_reader *reader, int code)
{
    reader->done(reader->arg, &(struct corral_result){.code = code});
    free_reader(reader);
}

/* Ends the read with an error unless code is CORRAL_OK. code is either the
 * return value of sending a request or the code in a reply. */
static void complete_on_error(struct fence_reader *reader, int code)
{
    if (code != CORRAL_OK) {
        complete_read(reader, code);
    }
}

bool fence_overlaps_path(struct slice fenced, struct slice path)
{
    return fenced.len == 1 || path.len == 1 || path_is_within(fenced, path) ||
           path_is_within(path, fenced);
}

static char *copy_slice_to_string(struct slice text)
{
    return text_printf("%.*s", (int)text.len, (const char *)text.ptr);
}

static void on_acl(void *arg, const struct corral_result *result);

static void read_next_acl(struct fence_reader *reader)
{
    const struct listed_fence *fence = &reader->list->items[reader->at];
    char *node;
    int code;

    if (reader->at == reader->list->count) {
        complete_read(reader, CORRAL_OK);
        return;
    }
    node = copy_slice_to_string(fence_node_path(slice_from_text(fence->path),
                                                fence->kind, reader->arena));
    code = corral_get_acl(reader->client, node, on_acl, reader);
    mem_free(node);
    complete_on_error(reader, code);
}

static void on_acl(void *arg, const struct corral_result *result)
{
    struct fence_reader *reader = arg;
    struct fence_list *list = reader->list;
    struct listed_fence *fence = &list->items[reader->at];

    if (result->code == CORRAL_OK) {
        fence->node = result_copy(result);
        reader->at++;
    } else if (result->code == CORRAL_NO_NODE) {
        /* The fence was deleted after it was listed. */
        mem_free(fence->path);
        list->count--;
        memmove(fence, fence + 1, (list->count - reader->at) * sizeof(*fence));
    } else {
        complete_read(reader, result->code);
        return;
    }
    read_next_acl(reader);
}

static int compare_fences(const void *a, const void *b)
{
    const struct listed_fence *x = a, *y = b;
    int order = strcmp(x->path, y->path);

    return order != 0 ? order : (int)x->kind - (int)y->kind;
}

static void on_fence_names(void *arg, const struct corral_result *result)
{
    struct fence_reader *reader = arg;
    struct fence_list *list = reader->list;

    if (result->code != CORRAL_OK) {
        complete_read(reader, result->code == CORRAL_NO_NODE ? CORRAL_OK
                                                             : result->code);
        return;
    }
    list->children = result->names_count;
    list->items = MEM_ARRAY(struct listed_fence, result->names_count + 1);
    for (size_t i = 0; i < result->names_count; i++) {
        enum fence_kind kind;
        struct slice path;

        if (fence_name_parse(slice_from_text(result->names[i]), reader->arena,
                             &path, &kind) &&
            fence_overlaps_path(path, reader->path)) {
            list->items[list->count++] = (struct listed_fence){
                .path = copy_slice_to_string(path), .kind = kind};
        }
    }
    qsort(list->items, list->count, sizeof(*list->items), compare_fences);
    read_next_acl(reader);
}

static void on_fence_report(void *arg, const struct corral_result *result)
{
    struct fence_reader *reader = arg;

    complete_on_error(reader,
                      result->code != CORRAL_OK
                          ? result->code
                          : corral_children(reader->client, FENCES_PATH, NULL,
                                            on_fence_names, reader));
}

/* Returns true if /zookeeper/fences has the ACL that marks it as the parent of
 * fences, rather than as an application's znode. */
static bool is_fences_parent(const struct corral_result *parent)
{
    return parent->acl_count == 1 &&
           fence_is_parent_acl(
               &(struct zk_acl){parent->acl->perms,
                                {slice_from_text(parent->acl->scheme),
                                 slice_from_text(parent->acl->id)}},
               1);
}

static void on_parent_acl(void *arg, const struct corral_result *result)
{
    struct fence_reader *reader = arg;

    if (result->code != CORRAL_OK) {
        complete_read(reader, result->code == CORRAL_NO_NODE ? CORRAL_OK
                                                             : result->code);
    } else if (!is_fences_parent(result)) {
        reader->list->parent = FENCES_PARENT_FOREIGN;
        complete_read(reader, CORRAL_OK);
    } else {
        /* Check that the server enforces subtree ACLs (fences), because their
         * znodes can also exist on a server that ignores them, after an export
         * or a downgrade. Such a server rejects the request for the fence
         * report. */
        reader->list->parent = FENCES_PARENT_OURS;
        complete_on_error(reader,
                          client_report(reader->client, ZK_OP_LOAD,
                                        FENCES_QUERY, on_fence_report, reader));
    }
}

/* Continues after the sync. A read-only server cannot sync but can still list
 * its fences, so that error is ignored. */
static void on_synced(void *arg, const struct corral_result *result)
{
    struct fence_reader *reader = arg;

    complete_on_error(reader, result->code != CORRAL_OK &&
                                      result->code != CORRAL_NOT_READ_ONLY
                                  ? result->code
                                  : corral_get_acl(reader->client, FENCES_PATH,
                                                   on_parent_acl, reader));
}

int fence_list_read(struct corral *client, const char *path,
                    struct fence_list *list, corral_done_fn *done, void *arg)
{
    struct fence_reader *reader = MEM_NEW(struct fence_reader);
    int code;

    *reader = (struct fence_reader){.client = client,
                                    .list = list,
                                    .arena = arena_create(4096),
                                    .done = done,
                                    .arg = arg};
    reader->path = arena_copy(reader->arena, slice_from_text(path));
    /* Sync first, because the latest change may have been made through another
     * server. */
    code = corral_sync(client, FENCES_PATH, on_synced, reader);
    if (code != CORRAL_OK) {
        free_reader(reader);
    }
    return code;
}

int fence_list_read_wait(struct corral *client, const char *path,
                         struct fence_list *list)
{
    WAIT_FOR(NULL, fence_list_read(client, path, list,
                                   waiter_complete_with_result, waiting));
}

int fence_list_probe(struct corral *client, corral_done_fn *done, void *arg)
{
    struct client_request request = {
        .op = ZK_OP_EXISTS, .path_watch.path = SLICE_LITERAL(FENCES_PATH)};

    return client_submit(client, &request,
                         &(struct completion){.done = done, .arg = arg});
}

void fence_list_deinit(struct fence_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        struct listed_fence *fence = &list->items[i];

        for (size_t k = 0; k < fence->clients_count; k++) {
            mem_free(fence->clients[k].name);
        }
        mem_free(fence->clients);
        corral_result_free(fence->node);
        mem_free(fence->path);
    }
    mem_free(list->items);
    *list = (struct fence_list){0};
}

struct listed_fence *fence_list_find(const struct fence_list *list,
                                     const char *path, enum fence_kind kind)
{
    const struct listed_fence wanted = {.path = (char *)(uintptr_t)path,
                                        .kind = kind};

    return list->count == 0 ? NULL
                            : bsearch(&wanted, list->items, list->count,
                                      sizeof(wanted), compare_fences);
}

/* ---- Counts of denied requests ---- */

static void add_client_denials(struct listed_fence *fence, const char *name,
                               int64_t requests)
{
    for (size_t i = 0; i < fence->clients_count; i++) {
        if (strcmp(fence->clients[i].name, name) == 0) {
            fence->clients[i].requests += requests;
            return;
        }
    }
    fence->clients =
        mem_grow(fence->clients, &fence->clients_capacity,
                 fence->clients_count + 1, sizeof(*fence->clients));
    fence->clients[fence->clients_count++] =
        (struct refused_client){mem_copy_text(name), requests};
}

/* Adds one line of a server's report to the counts of the matching fence. */
static void add_report_line(struct fence_list *list, const cJSON *line)
{
    const char *path = json_get_text(line, "path");
    enum fence_kind kind =
        cJSON_IsTrue(json_get(line, "trial")) ? FENCE_TRIAL : FENCE_ENFORCED;
    struct listed_fence *fence =
        path == NULL ? NULL : fence_list_find(list, path, kind);
    const cJSON *client;

    if (fence == NULL) {
        return;
    }
    fence->refused += (int64_t)json_get_number(line, "refused", 0);
    cJSON_ArrayForEach(client, json_get(line, "clients"))
    {
        const char *name = json_get_text(client, "client");

        if (name != NULL) {
            add_client_denials(fence, name,
                               (int64_t)json_get_number(client, "requests", 0));
        }
    }
}

static int compare_clients(const void *a, const void *b)
{
    const struct refused_client *x = a, *y = b;

    return x->requests == y->requests  ? strcmp(x->name, y->name)
           : x->requests > y->requests ? -1
                                       : 1;
}

void fence_list_add_denials(struct fence_list *list, struct reports *reports)
{
    for (size_t i = 0; i < reports->count; i++) {
        char *rest = buf_text(&reports->items[i].lines);
        const char *text;

        while ((text = strsep(&rest, "\n")) != NULL) {
            cJSON *line = cJSON_Parse(text);

            add_report_line(list, line);
            cJSON_Delete(line);
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        struct listed_fence *fence = &list->items[i];

        if (fence->clients_count > 0) {
            qsort(fence->clients, fence->clients_count, sizeof(*fence->clients),
                  compare_clients);
        }
    }
}

bool listed_fence_denies_all(const struct listed_fence *fence)
{
    return fence->node->stat->data_length > 0;
}

void listed_fence_write_json(const struct listed_fence *fence, bool counted,
                             struct json *json)
{
    json_bool(json, "trial", fence->kind == FENCE_TRIAL);
    json_bool(json, "closed", listed_fence_denies_all(fence));
    json_acl(json, "acl", fence->node->acl, fence->node->acl_count, true);
    json_int(json, "time", fence->node->stat->ctime);
    if (!counted) {
        return;
    }
    json_int(json, "refused", fence->refused);
    json_open(json, "clients", '[');
    for (size_t i = 0; i < fence->clients_count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "client", fence->clients[i].name);
        json_int(json, "requests", fence->clients[i].requests);
        json_close(json, '}');
    }
    json_close(json, ']');
}

struct levels_call {
    struct waiter *waiter;
    int levels;
};

static void on_fence_levels(void *arg, int code,
                            const struct corral_entry *entry, int fence_levels)
{
    struct levels_call *call = arg;

    (void)entry;
    call->levels = fence_levels;
    waiter_complete_with_code(call->waiter, code);
}

int fence_levels_read_wait(struct corral *client, const char *path, int *levels)
{
    struct levels_call call = {.waiter = waiter_create()};
    int code = client_get_znode(client, path, on_fence_levels, &call);

    code = waiter_wait_and_release(call.waiter, code, NULL);
    *levels = code == CORRAL_OK ? call.levels : -1;
    return code;
}
