/* Declares the commands and helpers that the CLI's recipes share. Library
 * callbacks run on the client's thread and post events to the CLI's mailbox,
 * and the main thread waits for those events or for a signal. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_RECIPES_H
#define CORRAL_TOOLS_CORRAL_RECIPES_RECIPES_H

#include <corral/recipes.h>

#include "tools/corral/cli.h"

#define CLI_LAYOUT_OPTION(more)                                      \
    CLI_ROW(CLI_OPTION_LAYOUT, "layout", "LAYOUT", CLI_CHOICE,       \
            .choices = cli_layouts,                                  \
            .help = "use the znode format of kazoo or curator, to\n" \
                    "interoperate with that library (default: kazoo)" more)
extern const char *const cli_layouts[];
/* Returns the layout that --layout selects. */
enum corral_layout cli_get_layout_option(const struct cli_args *args);

int cli_barrier_raise(struct cli *cli, const struct cli_args *args);
int cli_barrier_lift(struct cli *cli, const struct cli_args *args);
int cli_barrier_await(struct cli *cli, const struct cli_args *args);
extern const struct cli_option cli_barrier_enter_options[];
int cli_barrier_enter(struct cli *cli, const struct cli_args *args);
int cli_barrier_leave(struct cli *cli, const struct cli_args *args);
/* Leaves all barriers that the interactive shell has entered and not yet
 * left. */
void cli_barriers_leave_all(struct cli *cli);

int cli_queue_put(struct cli *cli, const struct cli_args *args);
int cli_queue_take(struct cli *cli, const struct cli_args *args);
int cli_queue_count(struct cli *cli, const struct cli_args *args);
int cli_queue_requeue(struct cli *cli, const struct cli_args *args);
int cli_group_join(struct cli *cli, const struct cli_args *args);
int cli_group_list(struct cli *cli, const struct cli_args *args);
int cli_group_watch(struct cli *cli, const struct cli_args *args);
int cli_partition(struct cli *cli, const struct cli_args *args);

/* Waits for CLI_EVENT_DONE and returns its code, or INT_MIN if a termination
 * signal arrives. If standard error is a terminal, a long wait prints a
 * progress message, in which the argument what names the awaited resource. */
int cli_wait_done(struct cli *cli, const char *what);
/* Like cli_wait_done(), for an operation that has no timeout of its own.
 * Returns CORRAL_CONNECTION_LOSS if no reply arrives before the session must
 * have expired. */
int cli_wait_done_or_expired(struct cli *cli, const struct corral *client);
/* A corral_code_fn that posts CLI_EVENT_DONE. arg is the struct cli. */
void cli_post_done_event(void *arg, int code);
/* A corral_code_fn that posts CLI_EVENT_CHANGED. arg is the struct cli. */
void cli_post_changed_event(void *arg, int code);

#endif
