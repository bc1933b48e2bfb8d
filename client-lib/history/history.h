/* Internal extensions of corral/history.h that the change feed needs. The
 * shared library does not export these functions. */
#ifndef CORRAL_CLIENT_HISTORY_H
#define CORRAL_CLIENT_HISTORY_H

#include <corral/history.h>

#include "base/list.h"

#define CLUSTER_TEXT_SIZE 65

struct history_subscription;
/* Like corral_history(), but accepts all flags of enum zk_history_option,
 * including the internal flags. subscription is NULL unless the query belongs
 * to a change feed. */
int client_history_query(struct corral *client, const char *path,
                         const struct corral_history_options *options,
                         const struct history_subscription *subscription,
                         corral_page_fn *done, void *arg);
/* Sends an exists request for the special path ZK_HISTORY_PROBE. Returns
 * UNIMPLEMENTED unless the connected server has already been identified as
 * Corral. Must be called on the client's thread. */
int client_history_probe(struct corral *client, corral_done_fn *done,
                         void *arg);
/* Sets a callback that reports why the server is keeping a query waiting, such
 * as the progress of indexing. The callback runs on the client's thread, first
 * after about one second and then every few seconds. arg must outlive the
 * client. */
void client_history_set_wait_callback(struct corral *client,
                                      void (*fn)(void *arg, const char *reason),
                                      void *arg);
/* Validates a point in time. Returns CORRAL_OK or CORRAL_BAD_ARGUMENTS. */
int client_history_validate_time(enum corral_moment moment, int64_t at);

/* Returns CORRAL_BAD_ARGUMENTS if the client's reply_size_max is too small for
 * a history page. An oversized page would break the connection each time the
 * query was retried. */
int client_history_check_reply_limit(const struct corral *client);

/* A listener for the ZK_EVENT_CHANGES notifications of a path. Listeners may be
 * added, removed and called only on the client's thread. */
struct history_listener {
    struct list link; /* unregister the listener with list_remove() */
    const char *path;
    void (*fn)(void *arg); /* must not add or remove listeners */
    void *arg;
};
void client_history_add_listener(struct corral *client,
                                 struct history_listener *bell);

/* Returns the cluster ID from the last page received on this connection, or ""
 * if there was none. Must be called on the client's thread. */
const char *client_history_cluster_id(const struct corral *client);
/* Returns a hash of the client's credentials and chroot, which together
 * determine what the client can see in the history. Must be called on the
 * client's thread. */
uint64_t client_history_auth_hash(const struct corral *client);

/* A 16-bit hash for each of a client's credentials. */
#define CREDENTIAL_TAGS_MAX 32
struct credential_tags {
    uint16_t items[CREDENTIAL_TAGS_MAX];
    size_t count;
};
/* Hashes the client's credentials without their passwords into `names`, and
 * with their passwords into `full`. The tags in `full` must not leave the
 * process, because they can be used to test password guesses. Must be called on
 * the client's thread. */
void client_history_credential_tags(const struct corral *client,
                                    struct credential_tags *names,
                                    struct credential_tags *full);

#endif
