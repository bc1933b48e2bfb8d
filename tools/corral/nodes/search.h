/* A search in a subtree, for find, du and usage. Corral's servers search
 * themselves, a page for each request; others are walked over. */
#ifndef CORRAL_TOOLS_CORRAL_NODES_SEARCH_H
#define CORRAL_TOOLS_CORRAL_NODES_SEARCH_H

#include "client-lib/admin/found.h"
#include "tools/corral/cli.h"

/* A node that was found, or a subtree's sums. */
struct cli_found {
    const char *path;
    int32_t kind; /* 0: not readable, and stat is NULL */
    const struct corral_stat *stat;
    struct found_sums size;
};

struct cli_search {
    struct cli *cli;
    const char *what, *path;
    struct zk_find_request request;
    void (*take)(struct cli_search *search, const struct cli_found *found);
    void *arg;     /* of take */
    int64_t limit; /* -1: none */
    int64_t taken; /* nodes, or subtrees */
    int64_t visited, unreadable;
};

/* Calls take for all that is found. cli->client must be connected. Gives the
 * exit status. */
int cli_search_run(struct cli_search *search);
/* Prints a notice if some nodes were not readable. */
void cli_search_note_unreadable(const struct cli_search *search);

#endif
