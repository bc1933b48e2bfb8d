/* Implements the server-side search, with a traversal as the fallback. */
#include "admin/search.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/wait.h"

/* The number of request windows that a traversal reads for one page. */
enum { PAGE_WINDOWS = 8 };

static void fail_search(struct search *search, int code, const char *path)
{
    if (search->code == CORRAL_OK) {
        search->code = code;
        search->failed_path = mem_copy_text(path);
        search->reason = reason_save();
    }
    walk_stop(&search->walk);
}

static void deliver_page(void *arg)
{
    struct search *search = arg;

    search->finished |= search->total.nodes >= search->limit;
    reason_restore(&search->reason);
    search->done(search->arg, &(struct corral_result){.code = search->code});
}

/* Copies a result into the page, unless the limit has been reached. */
static void add_result(struct search *search, struct found found)
{
    size_t path_size = strlen(found.path) + 1;

    if (search->total.nodes >= search->limit) {
        return;
    }
    found.path = memcpy(ARENA_NEW(search->arena, char, path_size), found.path,
                        path_size);
    if (found.stat != NULL) {
        found.stat = memcpy(ARENA_NEW(search->arena, struct corral_stat, 1),
                            found.stat, sizeof(*found.stat));
    }
    search->page = mem_grow(search->page, &search->page_capacity,
                            search->page_count + 1, sizeof(*search->page));
    search->page[search->page_count++] = found;
    found_sums_add(&search->total, found.size);
}

static struct found_sums size_of_znode(const char *path, int64_t bytes)
{
    const char *slash = strrchr(path, '/');

    return (struct found_sums){1, bytes,
                               (int64_t)strlen(slash != NULL ? slash + 1 : "")};
}

/* ---- reading every znode ------------------------------------------------- */

static void on_node_visited(void *arg, const struct walk_node *node)
{
    struct search *search = arg;
    const struct corral_result *content = node->content;
    const struct corral_stat *stat = content->stat;
    const struct zk_stat seen = {
        .ctime = stat->ctime,
        .mtime = stat->mtime,
        .ephemeral_owner = (uint64_t)stat->ephemeral_owner,
        .data_length = stat->data_length,
        .num_children = stat->children_count,
    };
    /* A stat does not identify container and TTL znodes. */
    enum zk_find_kind kind =
        stat->ephemeral_owner != 0 ? ZK_FIND_EPHEMERAL : ZK_FIND_PERSISTENT;

    search->visited++;
    if (!search->walk.stopped &&
        find_matches(&search->request,
                     slice_from_text(strrchr(node->path, '/') + 1), kind,
                     &seen) &&
        find_has_text(&search->request,
                      slice_make(content->data, content->data_len))) {
        add_result(search, (struct found){
                               node->path, (int32_t)kind, stat,
                               size_of_znode(node->path, stat->data_length)});
    }
    if (search->total.nodes >= search->limit) {
        walk_stop(&search->walk);
    }
}

/* Skips unreadable znodes. Any other error stops the search. */
static void on_walk_failure(void *arg, int code, const char *path, bool listing)
{
    struct search *search = arg;

    if (code != CORRAL_NO_AUTH || (!listing && !search->walk.found)) {
        /* If the server cannot list in pages, the list is too long. */
        fail_search(search,
                    code == CORRAL_UNIMPLEMENTED ? CORRAL_MARSHALLING_ERROR
                                                 : code,
                    path);
        return;
    }
    /* With list_leaves, an unreadable znode can fail both requests. */
    search->unreadable += listing || !search->walk.list_leaves;
    search->visited += !listing;
    if (search->denied != NULL) {
        search->denied(search->arg, path);
    }
    if (search->denied_path == NULL) {
        search->denied_path = mem_copy_text(path);
    }
}

static void on_children_queued(void *arg, const char *path)
{
    struct search *search = arg;

    if (search->queue_grew != NULL) {
        search->queue_grew(search->arg);
    }
    if (search->queue_max > 0 && search->walk.queue.len > search->queue_max) {
        fail_search(search, CORRAL_MARSHALLING_ERROR, path);
    }
}

/* Counts the znode that the traversal is about to read. Pauses the traversal if
 * the page is full, and delivers the page after the last reply. */
static bool pause_if_page_full(void *arg)
{
    struct search *search = arg;
    bool full = search->page_reads++ >= PAGE_WINDOWS * search->walk.window;

    if (full && search->walk.active == 0) {
        corral_post(search->client, 0, deliver_page, search);
    }
    return full;
}

static void on_walk_done(void *arg)
{
    struct search *search = arg;

    search->finished = true;
    deliver_page(search);
}

static void prepare_walk(struct search *search)
{
    struct walk *walk = &search->walk;

    walk->client = search->client;
    walk->reads = search->request.text.len > 0 ? WALK_DATA : WALK_STAT;
    walk->root_must_exist = true;
    walk->visit = on_node_visited;
    walk->failed = on_walk_failure;
    walk->paused = pause_if_page_full;
    walk->queued = on_children_queued;
    walk->done = on_walk_done;
    walk->arg = search;
    walk_init(walk, search->path);
    search->walking = true;
    search->visited = search->unreadable = 0;
}

/* ---- searching on the server --------------------------------------------- */

static void add_server_results(struct search *search,
                               const struct corral_result *result)
{
    struct found_page page = found_page(result);

    search->visited += page.visited;
    search->unreadable += page.unreadable;
    search->request.walk = page.walk;
    search->finished = page.walk == 0;
    for (size_t i = 0; i < result->parts_count; i++) {
        const struct corral_result *part = &result->parts[i];
        struct found_node node = found_node(part);
        struct found_sums size = {node.nodes, node.bytes, 0};

        if (search->request.depth < 0) {
            size = size_of_znode(part->path, node.bytes);
        } else if (node.kind == ZK_FIND_NAME_BYTES) {
            size = (struct found_sums){.name_bytes = node.bytes};
        }
        add_result(search,
                   (struct found){part->path, node.kind, part->stat, size});
    }
}

static void on_server_page(void *arg, const struct corral_result *result)
{
    struct search *search = arg;

    if (result->code == CORRAL_OK) {
        add_server_results(search, result);
    } else if (result->code == CORRAL_UNIMPLEMENTED &&
               search->total.nodes == 0) {
        /* After the first result, a traversal would report duplicates. */
        prepare_walk(search);
    } else {
        fail_search(search, result->code, search->path);
    }
    deliver_page(search);
}

/* ---- pages --------------------------------------------------------------- */

static void request_page(void *arg)
{
    struct search *search = arg;
    int code;

    if (search->walking) {
        walk_resume(&search->walk);
        return;
    }
    code = client_find(search->client, search->path, &search->request,
                       on_server_page, search);
    if (code != CORRAL_OK) {
        on_server_page(search, &(struct corral_result){.code = code});
    }
}

void search_next_page(struct search *search, corral_done_fn *done, void *arg)
{
    if (search->arena == NULL) {
        search->arena = arena_create(16384);
    }
    arena_reset(search->arena);
    search->page_count = search->page_reads = 0;
    search->done = done;
    search->arg = arg;
    corral_post(search->client, 0, request_page, search);
}

int search_next_page_wait(struct search *search)
{
    struct corral *client = search->client;

    WAIT_FOR(NULL,
             (search_next_page(search, waiter_complete_with_result, waiting),
              CORRAL_OK));
}

void search_cancel(struct search *search)
{
    fail_search(search, CORRAL_CLOSING, search->path);
}

void search_deinit(struct search *search)
{
    walk_stop(&search->walk);
    arena_destroy(search->arena);
    mem_free(search->page);
    mem_free(search->denied_path);
    mem_free(search->failed_path);
}
