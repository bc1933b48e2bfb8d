/* Shows the holders and waiters of a lock, both as a command and as progress
 * messages while another command waits for the lock. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H
#define CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H

#include <corral/recipes.h>

#include "tools/corral/cli.h"

int cli_line_list(struct cli *cli, const struct cli_args *args);
int cli_line_revoke(struct cli *cli, const struct cli_args *args);

/* Reports that --wait has expired, and names the lock's holder if possible.
 * Returns CLI_TIMED_OUT. */
int line_give_up(struct cli *cli, struct corral *client, const char *path);

/* Tracks the holder of a lock, so that a waiting user is told whenever the
 * holder changes. */
struct line_news {
    struct cli *cli;
    struct corral *client;
    /* the lock handle that is being acquired */
    const struct corral_claim *claim;
    const char *path;
    bool asked;
    char *node; /* the znode path of the last reported holder, or NULL */
};
/* Requests the current holder. The reply arrives in the CLI's mailbox as
 * MAIL_HOLDER. */
void line_news_ask(struct line_news *news);
/* Handles a MAIL_HOLDER event. Prints the holder if it has changed, and watches
 * its znode for the next change. */
void line_news_take(struct line_news *news, const struct mail *mail);
void line_news_finish(struct line_news *news);

#endif
