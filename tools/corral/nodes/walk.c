/* Runs a subtree traversal on the client's thread, while the main thread shows
 * progress and handles signals. */
#include <string.h>

#include "base/mem.h"
#include "proto/fence.h"
#include "proto/redaction.h"
#include "tools/corral/pipeline.h"

struct walker {
    const struct cli *cli;
    const struct cli_walk *request;
    struct walk walk;
    struct pipeline pipe; /* Tracks the whole traversal as one request. */
};

bool cli_is_superuser_znode(const struct cli *cli, const char *top,
                            const char *path)
{
    return cli_get_chroot(cli)[0] == '\0' && strcmp(path, top) != 0 &&
           (strcmp(path, FENCES_PATH) == 0 ||
            strcmp(path, REDACTIONS_PATH) == 0);
}

static void record_result(struct walker *walker, int code, const char *path)
{
    if (!pipeline_record_result(&walker->pipe, code, path)) {
        walk_stop(&walker->walk);
    }
}

static void on_node_visited(void *arg, const struct walk_node *node)
{
    struct walker *walker = arg;

    walker->request->visit(walker->request->arg, node);
    record_result(walker, CORRAL_OK, node->path);
}

static void on_walk_failure(void *arg, int code, const char *path, bool listing)
{
    struct walker *walker = arg;

    if (code == CORRAL_NO_AUTH && walker->request->skips_superuser_znodes &&
        cli_is_superuser_znode(walker->cli, walker->request->path, path)) {
        return;
    }
    /* If the server cannot list in pages, report that the list is too long. */
    record_result(walker,
                  listing && code == CORRAL_UNIMPLEMENTED
                      ? CORRAL_MARSHALLING_ERROR
                      : code,
                  path);
}

/* Checks for an interruption between the pages of a long child list. */
static void on_queued(void *arg, const char *path)
{
    struct walker *walker = arg;

    (void)path;
    if (pipeline_is_stopped(&walker->pipe)) {
        walk_stop(&walker->walk);
    }
}

static void on_walk_done(void *arg)
{
    struct walker *walker = arg;

    pipeline_release(&walker->pipe, 0);
}

int cli_walk(struct cli *cli, struct corral *client,
             const struct cli_walk *walk)
{
    size_t requests_per_node = walk->reads == WALK_DATA_AND_ACL ? 2 : 1;
    struct walker walker = {
        .cli = cli,
        .request = walk,
        .walk = {.client = client,
                 .reads = walk->reads,
                 .window = PIPELINE_WINDOW / requests_per_node,
                 .without_system = walk->without_system,
                 .without_keeper = walk->without_keeper,
                 .root_must_exist = true,
                 .visit = on_node_visited,
                 .queued = on_queued,
                 .failed = on_walk_failure,
                 .done = on_walk_done,
                 .arg = &walker}};

    pipeline_init(&walker.pipe, cli_task(cli), walk->what);
    walker.pipe.ignores_lost = true;
    (void)pipeline_reserve(&walker.pipe, 0);
    walk_init(&walker.walk, walk->path);
    corral_post(client, 0, walk_resume, &walker.walk);
    return cli_task_status(cli, pipeline_wait_and_deinit(&walker.pipe));
}

/* ---- collecting paths ---------------------------------------------------- */

void cli_paths_add(struct cli_paths *paths, struct slice text)
{
    char *copy = mem_zalloc(text.len + 2);

    memcpy(copy, text.ptr, text.len);
    paths->items = mem_grow(paths->items, &paths->capacity, paths->count + 1,
                            sizeof(*paths->items));
    paths->items[paths->count++] = copy;
}

static void collect_path(void *arg, const struct walk_node *node)
{
    cli_paths_add(arg, slice_from_text(node->path));
}

int cli_collect_subtree_paths(struct cli *cli, struct corral *client,
                              const char *path, struct cli_paths *paths)
{
    const struct cli_walk walk = {
        .path = path,
        .what = "list",
        .skips_superuser_znodes = true,
        .visit = collect_path,
        .arg = paths,
    };

    return cli_walk(cli, client, &walk);
}

void cli_paths_deinit(struct cli_paths *paths)
{
    for (size_t i = 0; i < paths->count; i++) {
        mem_free(paths->items[i]);
    }
    mem_free(paths->items);
    *paths = (struct cli_paths){0};
}
