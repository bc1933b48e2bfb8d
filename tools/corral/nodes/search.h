/* Searches a subtree for the find, du and usage commands. A Corral server runs
 * the search itself and returns one page of results per request. With other
 * servers, the client walks the subtree. */
#ifndef CORRAL_TOOLS_CORRAL_NODES_SEARCH_H
#define CORRAL_TOOLS_CORRAL_NODES_SEARCH_H

#include "client-lib/admin/find_results.h"
#include "tools/corral/cli.h"

/* One search result: a matching znode, or the totals of a subtree. */
struct cli_found {
    const char *path;
    /* Kind of znode; 0 if it is unreadable, in which case stat is NULL. */
    int32_t kind;
    const struct corral_stat *stat;
    struct found_sums size;
};

struct cli_search {
    struct cli *cli;
    const char *what, *path;
    struct zk_find_request request;
    void (*take)(struct cli_search *search, const struct cli_found *found);
    void *arg;     /* Context for the take callback. */
    int64_t limit; /* Maximum number of results, or -1 for no limit. */
    int64_t taken; /* Number of results delivered so far. */
    int64_t visited, unreadable;
};

/* Runs the search and calls search->take for each result. cli->client must be
 * connected. Returns the exit status. */
int cli_search_run(struct cli_search *search);
/* Prints a notice if some nodes were not readable. */
void cli_search_warn_unreadable(const struct cli_search *search);

#endif
