/* Implements the commands that operate on subtrees: ls, tree, deleteall, count,
 * ephemerals and sync. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/pagers.h"
#include "base/mem.h"
#include "client-lib/recipes/delete_tree.h"
#include "proto/path.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

/* ---- ls, tree ------------------------------------------------------------ */

static const struct cli_option ls_options[] = {
    {'R', "recursive", .excludes = {'s', 'w'},
     .help = "print the paths of the whole subtree"},
    CLI_STAT_OPTION,
    CLI_WATCH_OPTION,
    CLI_AT_OPTION,
    {0}};
static const struct cli_option tree_options[] = {CLI_AT_OPTION, {0}};

/* Prints a name, or adds it to json. */
static void output_name(const struct cli *cli, struct json *json,
                        const char *name)
{
    if (cli->json) {
        cli_json_add_name(json, NULL, name);
    } else {
        cli_println(cli, CLI_PLAIN, name);
    }
}

static int compare_paths(const void *a, const void *b)
{
    return path_text_compare(*(const char *const *)a, *(const char *const *)b);
}

/* Prints the names in a result in sorted order, or adds them to json. */
static void output_sorted_names(const struct cli *cli,
                                const struct corral_result *result,
                                struct json *json)
{
    const char **names = walk_sorted_names(result);

    for (size_t i = 0; i < result->names_count; i++) {
        output_name(cli, json, names[i]);
    }
    mem_free(names);
}

/* Completes a listing. Prints json in JSON mode, or else the stat if with_stat
 * is true. Frees json in both cases. */
static void finish_listing(const struct cli *cli, struct json *json,
                           const struct corral_stat *stat, bool with_stat)
{
    if (!cli->json) {
        cli_json_discard(json);
        if (with_stat) {
            cli_print_stat(cli, stat);
        }
        return;
    }
    if (stat != NULL) {
        json_stat(json, stat);
    }
    cli_print_json(json);
}

struct historical_paths {
    const struct cli *cli;
    struct cli_paths *paths;
    const char *unreadable; /* Path of the first unreadable znode, or NULL. */
};

static void add_historical_path(void *arg, const struct corral_entry *node)
{
    struct historical_paths *found = arg;

    cli_paths_add(found->paths, slice_from_text(node->path));
    if (found->unreadable == NULL &&
        (node->flags & CORRAL_ENTRY_NAME_ONLY) != 0 &&
        !cli_is_superuser_znode(found->cli, found->paths->items[0],
                                node->path)) {
        found->unreadable = found->paths->items[found->paths->count - 1];
    }
}

/* Collects the sorted paths of a subtree, either now or as of --at. Returns the
 * exit status. paths may hold partial results after an error. */
static int collect_sorted_paths(struct cli *cli, const struct cli_args *args,
                                const char *path, struct cli_paths *paths)
{
    struct historical_paths found = {.cli = cli, .paths = paths};
    struct cli_read_at past = {0};
    int status = cli_has_opt(args, CLI_OPTION_AT)
                     ? cli_read_at_open(cli, args, path, 0, &past)
                     : cli_collect_subtree_paths(cli, cli->client, path, paths);

    if (past.node != NULL) {
        status = cli_read_at_walk(
            cli, &past,
            &(struct cli_read_at_walk){CORRAL_ALL_DEPTHS, 0,
                                       add_historical_path, &found});
    }
    if (status == CLI_OK && found.unreadable != NULL) {
        status = cli_fail(cli, CORRAL_NO_AUTH, args->name, found.unreadable);
    }
    cli_read_at_deinit(&past);
    if (paths->count > 0) {
        qsort(paths->items, paths->count, sizeof(*paths->items), compare_paths);
    }
    return status;
}

static int list_recursively(struct cli *cli, const struct cli_args *args,
                            const char *path)
{
    struct cli_paths paths = {0};
    int status = collect_sorted_paths(cli, args, path, &paths);

    for (size_t i = 0; i < paths.count; i++) {
        if (cli->json) {
            struct json json = cli_json_begin("path", paths.items[i]);

            cli_print_json(&json);
        } else {
            cli_println(cli, CLI_PLAIN, paths.items[i]);
        }
    }
    cli_paths_deinit(&paths);
    return status;
}

static int list_children(struct cli *cli, const char *path,
                         const struct corral_watch *watch, bool with_stat)
{
    struct children_pager pager = {
        .client = cli->client, .path = path, .watch = watch};
    struct json json = cli_json_begin("path", path);
    char *after = NULL;

    json_open(&json, "children", '[');
    do {
        int code = children_pager_next_wait(&pager, cli_reset_result_slot(cli));
        const struct corral_result *page = cli->answer;

        mem_free(after);
        if (code != CORRAL_OK) {
            cli_json_discard(&json);
            return cli_fail(cli, code, "ls", path);
        }
        output_sorted_names(cli, page, &json);
        pager.after = after =
            page->number > 0 && page->names_count > 0
                ? mem_copy_text(page->names[page->names_count - 1])
                : NULL;
    } while (after != NULL);
    json_close(&json, ']');
    finish_listing(cli, &json, cli->answer->stat, with_stat);
    return CLI_OK;
}

static int list_from_history(struct cli *cli, const struct cli_args *args,
                             const char *path)
{
    struct cli_paths paths = {0};
    struct historical_paths found = {.cli = cli, .paths = &paths};
    struct cli_read_at past;
    int status = cli_read_at_open(cli, args, path, 0, &past);

    if (status == CLI_OK) {
        status = cli_read_at_walk(
            cli, &past,
            &(struct cli_read_at_walk){1, 0, add_historical_path, &found});
    }
    if (status == CLI_OK) {
        struct json json = cli_json_begin("path", path);

        json_open(&json, "children", '[');
        /* Skip the first entry, which is the parent itself. */
        for (size_t i = 1; i < paths.count; i++) {
            output_name(cli, &json, strrchr(paths.items[i], '/') + 1);
        }
        json_close(&json, ']');
        cli_read_at_add_json(&past, &json);
        if (cli_has_opt(args, 's')) {
            cli_read_at_report_withheld_length(cli, &past);
        }
        finish_listing(cli, &json, &past.node->stat, cli_has_opt(args, 's'));
    }
    cli_paths_deinit(&paths);
    cli_read_at_deinit(&past);
    return status;
}

static int run_ls(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "/";
    struct corral_watch watch = cli_make_watch(cli);
    bool watches = cli_has_opt(args, 'w');
    int status;

    if (cli_has_opt(args, 'R')) {
        return list_recursively(cli, args, path);
    }
    if (cli_has_opt(args, CLI_OPTION_AT)) {
        return list_from_history(cli, args, path);
    }
    status = list_children(cli, path, watches ? &watch : NULL,
                           cli_has_opt(args, 's'));
    return watches && status == CLI_OK ? cli_wait_for_watch_event(cli) : status;
}

/* Draws the tree with box-drawing characters. A backward pass over the sorted
 * paths determines which znodes are the last among their siblings. */
static void print_tree(const struct cli *cli, const struct cli_paths *paths)
{
    size_t base = path_depth(slice_from_text(paths->items[0]));
    size_t deepest = 0;
    bool *later, *last;

    for (size_t i = 0; i < paths->count; i++) {
        size_t depth = path_depth(slice_from_text(paths->items[i])) - base;

        deepest = max_size(depth, deepest);
    }
    later = MEM_ARRAY(bool, deepest + 1);
    last = MEM_ARRAY(bool, paths->count);
    for (size_t i = paths->count; i-- > 0;) {
        size_t depth = path_depth(slice_from_text(paths->items[i])) - base;

        last[i] = !later[depth];
        later[depth] = true;
        memset(later + depth + 1, 0, (deepest - depth) * sizeof(bool));
    }
    memset(later, 0, (deepest + 1) * sizeof(bool));
    for (size_t i = 0; i < paths->count; i++) {
        size_t depth = path_depth(slice_from_text(paths->items[i])) - base;
        const char *name = strrchr(paths->items[i], '/') + 1;

        for (size_t level = 1; level < depth; level++) {
            (void)fputs(later[level] ? "│   " : "    ", stdout);
        }
        if (depth > 0) {
            (void)fputs(last[i] ? "└── " : "├── ", stdout);
        }
        later[depth] = !last[i];
        cli_println(cli, depth == 0 ? CLI_BLUE : CLI_PLAIN,
                    depth == 0 ? paths->items[0] : name);
    }
    mem_free(later);
    mem_free(last);
}

/* Prints the sorted paths as nested {"name":..., "children":[...]} objects. */
static void print_tree_json(const struct cli_paths *paths)
{
    size_t base = path_depth(slice_from_text(paths->items[0])), open = 0;
    struct json json = cli_json_begin("name", paths->items[0]);

    json_open(&json, "children", '[');
    for (size_t i = 1; i <= paths->count; i++) {
        size_t depth =
            i == paths->count
                ? 1
                : path_depth(slice_from_text(paths->items[i])) - base;

        for (; open >= depth; open--) {
            json_close(&json, ']');
            json_close(&json, '}');
        }
        if (i < paths->count) {
            json_open(&json, NULL, '{');
            json_bytes(&json, "name",
                       slice_from_text(strrchr(paths->items[i], '/') + 1));
            json_open(&json, "children", '[');
            open = depth;
        }
    }
    json_close(&json, ']');
    cli_print_json(&json);
}

static int run_tree(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "/";
    struct cli_paths paths = {0};
    int status = collect_sorted_paths(cli, args, path, &paths);

    /* Print the tree even after an error. Unreadable znodes have been reported,
     * and the parent of every collected path is also in the list. */
    if (paths.count > 0 && cli->json) {
        print_tree_json(&paths);
    } else if (paths.count > 0) {
        print_tree(cli, &paths);
    }
    cli_paths_deinit(&paths);
    return status;
}

/* ---- deleteall ----------------------------------------------------------- */

/* The -b option (zkCli's batch size) is accepted but ignored. */
static const struct cli_option deleteall_options[] = {{'b', .value = "SIZE"},
                                                      {0}};

static bool on_deletion_progress(void *pipe,
                                 const struct delete_tree_progress *progress)
{
    return pipeline_set_progress(pipe, progress->deleted, progress->total);
}

static void on_subtree_deleted(void *pipe, const struct corral_result *result)
{
    /* CLOSING results from an interruption, which the pipeline reports. */
    if (result->code != CORRAL_OK && result->code != CORRAL_CLOSING) {
        (void)pipeline_record_result(pipe, result->code, result->path);
    }
    pipeline_release(pipe, 0);
}

static int delete_subtree(struct cli *cli, struct corral *client,
                          const char *path)
{
    struct pipeline pipe;
    const struct delete_tree_options options = {.progress =
                                                    on_deletion_progress,
                                                .done = on_subtree_deleted,
                                                .arg = &pipe};
    int code, status;

    pipeline_init(&pipe, cli_task(cli), "deleteall");
    pipe.ignores_lost = true;
    (void)pipeline_reserve(&pipe, 0);
    code = delete_tree_start(client, path, &options, NULL);
    if (code != CORRAL_OK) {
        pipeline_complete_request(&pipe, code, path, 0);
    }
    status = cli_task_status(cli, pipeline_wait_and_deinit(&pipe));
    if (pipe.total == 0) {
        return status; /* The subtree could not be listed. */
    }
    if (status == CLI_NO_AUTH && pipe.done == 0 && !cli->json) {
        cli_notice(cli, DELETE_TREE_DENIED);
    }
    if (cli->json) {
        cli_print_number(cli, path, "deleted", (int64_t)pipe.done);
    } else {
        cli_notice(cli, "znodes deleted: %" PRIu64, pipe.done);
    }
    return status;
}

static int run_deleteall(struct cli *cli, const struct cli_args *args)
{
    int status;
    struct corral *client;

    if (strcmp(args->words[0], "/") == 0) {
        return cli_error(cli, CLI_USAGE,
                         "deleteall: cannot delete the root znode / (specify a "
                         "subtree, such as /app)");
    }
    client = cli_get_client(cli, &status);
    return client == NULL ? status
                          : delete_subtree(cli, client, args->words[0]);
}

/* ---- count, ephemerals, sync --------------------------------------------- */

static int run_count(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "/";
    int status = cli_fail(
        cli, corral_count_wait(cli->client, path, cli_reset_result_slot(cli)),
        "count", path);

    if (status == CLI_OK) {
        cli_print_number(cli, path, "count", cli->answer->number);
    }
    return status;
}

static int run_ephemerals(struct cli *cli, const struct cli_args *args)
{
    const char *prefix = args->count > 0 ? args->words[0] : "/";
    int status;
    struct corral *client;
    struct json json;

    if (prefix[0] != '/') {
        return cli_error_about(
            cli, CLI_USAGE, "ephemerals: the prefix must start with /", prefix);
    }
    client = cli_get_client(cli, &status);
    if (client != NULL) {
        status = cli_fail(
            cli,
            corral_ephemerals_wait(client, prefix, cli_reset_result_slot(cli)),
            "ephemerals", prefix);
    }
    if (status == CLI_OK) {
        json = cli_json_begin(NULL, NULL);
        json_open(&json, "ephemerals", '[');
        output_sorted_names(cli, cli->answer, &json);
        json_close(&json, ']');
        finish_listing(cli, &json, NULL, false);
    }
    return status;
}

static int run_sync(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "/";
    int status =
        cli_fail(cli, corral_sync_wait(cli->client, path), "sync", path);

    return cli_print_done(cli, status, path);
}

const struct cli_command cli_tree_commands[] = {
    {"deleteall", "PATH", "Delete a znode and all of its descendants.",
     deleteall_options, 1, 1, run_deleteall, CLI_OVERWRITES,
     .example = "deleteall /app",
     .notes = "A subtree of up to 10,000 znodes is deleted in one transaction. "
              "If you lack permission to delete one of its znodes, nothing is "
              "deleted. Larger subtrees are deleted in batches, and subtrees "
              "on ZooKeeper one znode at a time.\n"},
    {"ls", "[-R] [-s] [-w | --at TIME|ZXID] [PATH]",
     "List the children of a znode.", ls_options, 0, 1, run_ls, CLI_CLIENT,
     .example = "ls /app"},
    {"tree", "[--at TIME|ZXID] [PATH]", "Print a subtree as a tree diagram.",
     tree_options, 0, 1, run_tree, CLI_CLIENT, .example = "tree /app"},
    {"count", "[PATH]", "Count the descendants of a znode.", NULL, 0, 1,
     run_count, CLI_CLIENT, .example = "count /app"},
    {"ephemerals", "[PREFIX]",
     "List the ephemeral znodes of the current session.", NULL, 0, 1,
     run_ephemerals, .example = "ephemerals /workers"},
    {"sync", "[PATH]",
     "Wait until the server has applied all acknowledged writes.", NULL, 0, 1,
     run_sync, CLI_CLIENT, .example = "sync"},
    {0}};
