/* Runs a search for the find, du and usage commands, and reports progress and
 * errors. */
#ifndef CORRAL_TOOLS_CORRAL_NODES_SEARCH_H
#define CORRAL_TOOLS_CORRAL_NODES_SEARCH_H

#include "admin/search.h"
#include "tools/corral/cli.h"

struct cli_search {
    struct cli *cli;
    const char *what;
    /* The caller sets the path, the request and the limit. */
    struct search search;
    void (*take)(struct cli_search *run, const struct found *found);
    void *arg; /* Context for the take callback. */
};

/* Runs the search and calls run->take for each result. cli->client must be
 * connected. Returns the exit status. The counters of run->search remain
 * valid afterward. */
int cli_search_run(struct cli_search *run);
/* Names the subtrees that a successful search could not read, except those that
 * only the superuser can ever read. Returns the exit status. */
int cli_search_report_skipped(const struct cli_search *run);
/* Prints a notice if some znodes were not readable. This is for a command whose
 * output marks the skipped subtrees. */
void cli_search_warn_unreadable(const struct cli_search *run);

#endif
