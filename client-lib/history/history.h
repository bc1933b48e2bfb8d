/* What the feed needs beyond corral/history.h. Not exported. */
#ifndef CORRAL_CLIENT_HISTORY_H
#define CORRAL_CLIENT_HISTORY_H

#include <corral/history.h>

#include "base/list.h"

#define CLUSTER_TEXT_SIZE 65

/* As corral_history(), with any flags of enum zk_history_option. */
int client_history_ask(struct corral *client, const char *path,
                       const struct corral_history_options *options,
                       corral_page_fn *done, void *arg);
/* Requests the stat of ZK_HISTORY_PROBE. Returns UNIMPLEMENTED unless an
 * earlier probe on this connection has shown that the server supports the
 * history. Must be called on the client's thread. */
int client_history_probe(struct corral *client, corral_done_fn *done,
                         void *arg);
/* OK, BAD_ARGUMENTS. */
int client_history_check_moment(enum corral_moment moment, int64_t at);

/* BAD_ARGUMENTS: a page may be over the client's reply_size_max, and would
 * break each connection that it is asked on. */
int client_history_check_size(const struct corral *client);

/* Hears ZK_EVENT_CHANGES for a path. All of this is for the client's thread. */
struct history_bell {
    struct list link; /* list_remove() ends it */
    const char *path;
    void (*fn)(void *arg); /* must not add or remove bells */
    void *arg;
};
void client_history_add_bell(struct corral *client, struct history_bell *bell);

/* The cluster of the last page on this connection, or "". The client's thread.
 */
const char *client_history_cluster(const struct corral *client);
/* Changes when the client gets other credentials, and differs for another
 * chroot. The client's thread. */
uint64_t client_history_viewpoint(const struct corral *client);
/* Writes a tag for each of the client's first `max` credentials, and returns
 * the number of tags. Tags become part of change feed cursors, so a tag is a
 * stable hash that reveals only 16 bits of information about a password. Must
 * be called on the client's thread. */
size_t client_history_credentials(const struct corral *client, uint16_t *tags,
                                  size_t max);

#endif
