/* Searches a subtree on the server, or by walking it if the server does not
 * support searches. */
#include "tools/corral/nodes/search.h"

#include <inttypes.h>

#include "client-lib/admin/find_results.h"
#include "client-lib/find_nodes.h"
#include "tools/corral/pipeline.h"

static bool limit_reached(const struct cli_search *search)
{
    return search->limit >= 0 && search->taken >= search->limit;
}

static void emit_match(struct cli_search *search, const struct cli_found *found)
{
    if (!limit_reached(search)) {
        search->taken++;
        search->take(search, found);
    }
}

/* Tests a visited znode against the search conditions. Used when the server
 * cannot search. */
static void match_walked_node(void *arg, const struct walk_node *node)
{
    struct cli_search *search = arg;
    const struct corral_stat *stat = node->content->stat;

    search->visited++;
    if (find_request_matches_znode(
            &search->request, node->path, stat,
            slice_make(node->content->data, node->content->data_len))) {
        emit_match(search, &(struct cli_found){
                               .path = node->path,
                               .kind = (int32_t)found_kind_from_stat(stat),
                               .stat = stat,
                               .size = found_size_of_znode(node->path,
                                                           stat->data_length)});
    }
}

static int search_by_walking(struct cli_search *search)
{
    const struct cli_walk walk = {
        .path = search->path,
        .what = search->what,
        .reads = search->request.text.len > 0 ? WALK_DATA : WALK_STAT,
        .visit = match_walked_node,
        .arg = search};

    if ((search->request.kinds & (ZK_FIND_CONTAINER | ZK_FIND_TTL)) != 0) {
        return cli_error(
            search->cli, CLI_FAILED,
            "%s: cannot search for container or TTL znodes: the server does "
            "not distinguish them from persistent znodes",
            search->what);
    }
    cli_notice(search->cli,
               "%s: the server does not support searching (Apache ZooKeeper or "
               "an older Corral); reading every znode instead, which is slower",
               search->what);
    return cli_walk(search->cli, search->cli->client, &walk);
}

static void process_result_page(struct cli_search *search,
                                const struct corral_result *page)
{
    struct found_page state = found_page(page);

    search->visited += state.visited;
    search->unreadable += state.unreadable;
    search->request.walk = state.walk;
    for (size_t i = 0; i < page->parts_count; i++) {
        const struct corral_result *part = &page->parts[i];

        emit_match(search,
                   &(struct cli_found){
                       part->path, found_node(part).kind, part->stat,
                       found_size_of_reply_entry(&search->request, part)});
    }
}

int cli_search_run(struct cli_search *search)
{
    struct cli *cli = search->cli;
    struct corral_result *page = NULL;
    struct cli_progress progress;
    int status = CLI_OK, code;

    cli_progress_begin(cli, &progress);
    do {
        code = client_find_wait(cli->client, search->path, &search->request,
                                &page);
        if (find_fall_back_to_listing(&search->request, code)) {
            corral_result_free(page);
            code = client_find_wait(cli->client, search->path, &search->request,
                                    &page);
        }
        if (code == CORRAL_OK) {
            process_result_page(search, page);
        }
        corral_result_free(page);
        page = NULL;
        if (cli_is_interrupted(cli)) {
            status = cli_signal_exit_status(cli, cli->signal);
        }
        cli_progress_set(&progress, "znodes", (uint64_t)search->visited, 0);
    } while (code == CORRAL_OK && status == CLI_OK &&
             search->request.walk != 0 && !limit_reached(search));
    cli_progress_end(&progress);
    if (code == CORRAL_UNIMPLEMENTED) {
        return search_by_walking(search);
    }
    if (code == CORRAL_OPERATION_TIMEOUT && search->visited > 0) {
        return cli_error(cli, CLI_FAILED,
                         "%s: the server aborted the search before it was "
                         "complete; run the command again",
                         search->what);
    }
    return code == CORRAL_OK ? status
                             : cli_fail(cli, code, search->what, search->path);
}

void cli_search_warn_unreadable(const struct cli_search *search)
{
    if (search->unreadable > 0) {
        cli_notice(search->cli,
                   "%s: skipped %" PRId64
                   " subtree%s that you are not authorized to read",
                   search->what, search->unreadable,
                   search->unreadable == 1 ? "" : "s");
    }
}
