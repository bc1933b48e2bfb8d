/* Fetches the pages of a search on the main thread, so that a blocked standard
 * output cannot stall the session. */
#include "tools/corral/nodes/search.h"

#include <inttypes.h>

#include "tools/corral/pipeline.h"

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
    search->walk.window = CLI_PIPELINE_WINDOW;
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
