/* What the feed needs beyond corral/history.h. Not exported. */
#ifndef CORRAL_CLIENT_HISTORY_H
#define CORRAL_CLIENT_HISTORY_H

#include <corral/history.h>

/* As corral_history(), with any flags of enum zk_history_option. */
int history_ask(struct corral *client, const char *path,
                const struct corral_history_options *options,
                corral_page_fn *done, void *arg);

#endif
