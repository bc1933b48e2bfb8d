/* What the commands for recipes share. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_RECIPES_H
#define CORRAL_TOOLS_CORRAL_RECIPES_RECIPES_H

#include <corral/recipes.h>

#include "tools/corral/cli.h"

#define CLI_LAYOUT_OPTION(more)                                \
    CLI_ROW(CLI_OPTION_LAYOUT, "layout", "LAYOUT", CLI_CHOICE, \
            .choices = cli_layouts,                            \
            .help = "kazoo (the default) or curator" more)
extern const char *const cli_layouts[];
/* Returns the layout that --layout selects. */
enum corral_layout cli_layout(const struct cli_args *args);

int cli_barrier_raise(struct cli *cli, const struct cli_args *args);
int cli_barrier_lift(struct cli *cli, const struct cli_args *args);
int cli_barrier_await(struct cli *cli, const struct cli_args *args);
int cli_barrier_enter(struct cli *cli, const struct cli_args *args);
int cli_barrier_leave(struct cli *cli, const struct cli_args *args);
/* Leaves barriers that the shell entered and did not leave. */
void cli_barriers_forget(struct cli *cli);

int cli_partition(struct cli *cli, const struct cli_args *args);

/* Waits for MAIL_DONE and gives its code; INT_MIN: a signal asks us to end. At
 * a terminal it says what it waits for. */
int cli_wait_done(struct cli *cli, const char *what);
/* The same for a call that only an answer ends: waits no longer than the
 * session lasts without answers. CONNECTION_LOSS: none came. */
int cli_wait_gone(struct cli *cli, const struct corral *client);
/* A corral_code_fn that sends MAIL_DONE; arg is the cli. */
void cli_post_done(void *arg, int code);
/* The same with MAIL_CHANGED. */
void cli_post_changed(void *arg, int code);

#endif
