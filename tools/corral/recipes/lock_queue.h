/* Shows the clients of a recipe, both as a command and as progress messages
 * while another command waits for a lock. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H
#define CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H

#include <corral/recipes.h>

#include "tools/corral/cli.h"

int cli_recipe_show(struct cli *cli, const struct cli_args *args);
int cli_lock_queue_list(struct cli *cli, const struct cli_args *args);
int cli_lock_revoke(struct cli *cli, const struct cli_args *args);

/* Reports that --wait has expired, and names the lock's holder if possible.
 * Returns CLI_TIMED_OUT. */
int lock_queue_report_timeout(struct cli *cli, struct corral *client,
                              const char *path);

/* Tracks the holder of a lock, so that a waiting user is told whenever the
 * holder changes. */
struct holder_tracker {
    struct cli *cli;
    struct corral *client;
    /* the lock handle that is being acquired */
    const struct corral_claim *claim;
    const char *path;
    bool asked;
    char *node; /* the znode path of the last reported holder, or NULL */
};
/* Requests the current holder. The reply arrives in the CLI's mailbox as
 * CLI_EVENT_HOLDER. */
void holder_tracker_query_holder(struct holder_tracker *tracker);
/* Handles a CLI_EVENT_HOLDER event. Prints the holder if it has changed, and
 * watches its znode for the next change. */
void holder_tracker_handle_event(struct holder_tracker *tracker,
                                 const struct cli_event *mail);
void holder_tracker_deinit(struct holder_tracker *tracker);

#endif
