/* Fetches the pages of a search on the main thread, so that a blocked standard
 * output cannot stall the session. */
#include "tools/corral/nodes/search.h"

#include <inttypes.h>

#include "tools/corral/pipeline.h"

enum { NAMED_MAX = 10 }; /* the number of skipped subtrees that are named */

/* Announces that the client will read every znode, unless that cannot answer
 * the search. Returns the exit status. */
static int announce_walk(const struct cli_search *run)
{
    if ((run->search.request.kinds & (ZK_FIND_CONTAINER | ZK_FIND_TTL)) != 0) {
        return cli_error(
            run->cli, CLI_FAILED,
            "%s: cannot search for container or TTL znodes: the server does "
            "not distinguish them from persistent znodes",
            run->what);
    }
    cli_notice(run->cli,
               "%s: the server does not support searching (Apache ZooKeeper or "
               "an older Corral); reading every znode instead, which is slower",
               run->what);
    return CLI_OK;
}

static int report_outcome(const struct cli_search *run, int code)
{
    const struct search *search = &run->search;

    if (code == CORRAL_OPERATION_TIMEOUT && !search->walking &&
        search->visited > 0) {
        return cli_error(run->cli, CLI_FAILED,
                         "%s: the server aborted the search before it was "
                         "complete; run the command again",
                         run->what);
    }
    if (code == CORRAL_OK && search->denied_path != NULL) {
        reason_set("");
        return cli_fail(run->cli, CORRAL_NO_AUTH, run->what,
                        search->denied_path);
    }
    return cli_fail(run->cli, code, run->what, search->failed_path);
}

int cli_search_run(struct cli_search *run)
{
    struct cli *cli = run->cli;
    struct search *search = &run->search;
    struct cli_progress progress;
    int status = CLI_OK, code;

    search->client = cli->client;
    search->walk.window = PIPELINE_WINDOW;
    cli_progress_begin(cli, &progress);
    do {
        bool was_walking = search->walking;

        code = search_next_page_wait(search);
        for (size_t i = 0; i < search->page_count; i++) {
            run->take(run, &search->page[i]);
        }
        if (cli_is_interrupted(cli)) {
            status = cli_signal_exit_status(cli, cli->signal);
        } else if (search->walking && !was_walking) {
            status = announce_walk(run);
        }
        cli_progress_set(&progress, "znodes", (uint64_t)search->visited, 0);
    } while (code == CORRAL_OK && status == CLI_OK && !search->finished);
    cli_progress_end(&progress);
    if (status == CLI_OK) {
        status = report_outcome(run, code);
    }
    search_deinit(search);
    return status;
}

/* ---- skipped subtrees ---------------------------------------------------- */

void cli_search_warn_unreadable(const struct cli_search *run)
{
    if (run->search.unreadable > 0) {
        cli_notice(run->cli,
                   "%s: skipped %" PRId64
                   " subtree%s that you are not authorized to read",
                   run->what, run->search.unreadable,
                   run->search.unreadable == 1 ? "" : "s");
    }
}

struct skipped {
    const struct cli_search *run;
    int64_t count; /* the subtrees that the search has skipped */
    int64_t named;
};

/* Lists the subtree at path without conditions, because a server reports only
 * the number of the znodes that it has skipped. */
static void list_subtree(struct skipped *skipped, const char *path,
                         void (*take)(struct skipped *, const char *))
{
    struct cli *cli = skipped->run->cli;
    struct search search = {.client = cli->client,
                            .path = path,
                            .limit = INT64_MAX,
                            .walk.window = PIPELINE_WINDOW};

    find_request_init(&search.request, (struct slice){0});
    while (!search.finished && !cli_is_interrupted(cli) &&
           skipped->named < skipped->count && skipped->named < NAMED_MAX &&
           search_next_page_wait(&search) == CORRAL_OK) {
        for (size_t i = 0; i < search.page_count; i++) {
            if (search.page[i].stat == NULL) {
                take(skipped, search.page[i].path);
            }
        }
    }
    search_deinit(&search);
}

static void discount_superuser_znode(struct skipped *skipped, const char *path)
{
    const struct cli_search *run = skipped->run;

    skipped->count -= cli_is_superuser_znode(run->cli, run->search.path, path);
}

static void name_subtree(struct skipped *skipped, const char *path)
{
    const struct cli_search *run = skipped->run;

    if (skipped->named < NAMED_MAX &&
        !cli_is_superuser_znode(run->cli, run->search.path, path)) {
        skipped->named++;
        reason_set("");
        (void)cli_fail(run->cli, CORRAL_NO_AUTH, run->what, path);
    }
}

int cli_search_report_skipped(const struct cli_search *run)
{
    struct skipped skipped = {.run = run, .count = run->search.unreadable};

    if (strcmp(run->search.path, "/") == 0 ||
        strcmp(run->search.path, "/zookeeper") == 0) {
        list_subtree(&skipped, "/zookeeper", discount_superuser_znode);
    }
    if (skipped.count <= 0) {
        return CLI_OK;
    }
    list_subtree(&skipped, run->search.path, name_subtree);
    return cli_error(run->cli, CLI_NO_AUTH,
                     "%s: the result is incomplete: skipped %" PRId64
                     " subtree%s that you are not authorized to read (use "
                     "other credentials, or a path that you can read)",
                     run->what, skipped.count, skipped.count == 1 ? "" : "s");
}
