/* Who holds a lock, and who waits for it. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H
#define CORRAL_TOOLS_CORRAL_RECIPES_LOCK_QUEUE_H

#include <corral/recipes.h>

#include "tools/corral/cli.h"

int cli_line_list(struct cli *cli, const struct cli_args *args);
int cli_line_revoke(struct cli *cli, const struct cli_args *args);

/* For those who have waited long enough: says who holds it. CLI_TIMED_OUT. */
int line_give_up(struct cli *cli, struct corral *client, const char *path);

/* Tells whoever waits for a claim who holds it. */
struct line_news {
    struct cli *cli;
    struct corral *client;
    const struct corral_claim *claim; /* that is waited for */
    const char *path;
    bool asked;
    char *node; /* the path of the holder's that was named last; or NULL */
};
/* Asks the servers; the answer comes as mail. */
void line_news_ask(struct line_news *news);
/* mail: MAIL_HOLDER. Names a new holder, and waits for the next one. */
void line_news_take(struct line_news *news, const struct mail *mail);
void line_news_finish(struct line_news *news);

#endif
