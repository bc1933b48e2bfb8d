/* The services that a client offers to its recipes beyond the public API. */
#ifndef CORRAL_CLIENT_RECIPE_SUPPORT_H
#define CORRAL_CLIENT_RECIPE_SUPPORT_H

#include <corral/corral.h>

struct recipe_context;

/* Stores the state that a client's recipes share and own. Both fields are
 * initially NULL. */
struct recipe_slot {
    struct recipe_context *context;
    /* Called when the client is freed, after all other callbacks. */
    void (*close)(struct recipe_context *context);
};

/* Returns the client's slot, which only the client's thread may use. */
struct recipe_slot *client_recipe_slot(struct corral *client);

/* Returns when the client last received a reply to an ordinary request or to a
 * probe, or 0 if it has received none. Must be called on the client's thread.
 */
int64_t client_last_reply_ms(const struct corral *client);

/* Returns true if the client has set or requested a watch on path that receives
 * CHILDREN events, and whose callback is not `ignored`. Must be called on the
 * client's thread. */
bool client_watches_children(const struct corral *client, const char *path,
                             corral_event_fn *ignored);

/* Removes a watch without a request, so the server keeps its side of the watch
 * until the next event. kind is an enum corral_watch_kind. Must be called on
 * the client's thread. */
void client_forget_watch(struct corral *client, const char *path, int kind,
                         const struct corral_watch *watch);

/* Sends a read that succeeds only on Corral. */
int client_probe_for_corral(struct corral *client, corral_done_fn *done,
                            void *arg);

/* Searches for containers at or below path, and returns the first page of
 * matches in `parts`. Fails with UNIMPLEMENTED on servers other than Corral. */
int client_find_containers(struct corral *client, const char *path,
                           corral_done_fn *done, void *arg);

/* Returns true if the client replaces expired sessions. Thread-safe. */
bool client_renews_session(const struct corral *client);

/* Returns the number of expired sessions that the client has abandoned. When
 * this number changes, all ephemeral znodes of the client are gone, and their
 * names may belong to other sessions. Thread-safe. */
uint64_t client_expirations(const struct corral *client);

/* Returns true if a request that is submitted now belongs to an established
 * connection. Must be called on the client's thread. */
bool client_is_connected(const struct corral *client);

/* Returns true if the client's last server can replay results, which implies
 * that it supports CORRAL_OP_CHECK_STAT. Must be called on the client's thread.
 */
bool client_can_replay(const struct corral *client);

/* Returns a number that changes whenever a request that is waiting in the
 * client would fail because of a connection loss. `pinned` selects the kind of
 * request (see pinned.h). Thread-safe. */
uint64_t client_losses(const struct corral *client, bool pinned);

/* Returns true if the client has the default_acl option. Thread-safe. */
bool client_has_default_acl(const struct corral *client);

/* Makes corral_multi() pass every multi with a CORRAL_OP_PUT to `handler`. The
 * queue recipe calls this function when it creates a handle. Thread-safe. */
typedef int client_multi_fn(struct corral *client, const struct corral_op *ops,
                            size_t count, corral_done_fn *done, void *arg);
void client_set_put_handler(struct corral *client, client_multi_fn *handler);

/* Validates a multi like corral_multi(), without sending it. Does not check the
 * queue or the priority of a put. Thread-safe. */
int client_check_multi(struct corral *client, const struct corral_op *ops,
                       size_t count);

/* Returns true while corral_interrupt() is in effect. Thread-safe. */
bool client_interrupted(const struct corral *client);

/* The events that only the library's internal listeners receive. */
enum client_notice {
    /* The session has expired and will be replaced. The listeners have already
     * received LOST, and client_expirations() has been incremented. Requests
     * fail with CONNECTION_LOSS until the new session exists. */
    NOTICE_EXPIRED,
    NOTICE_INTERRUPTED /* corral_interrupt() has been called */
};
typedef void client_notice_fn(void *arg, enum client_notice notice);

/* Like corral_listen(), but also passes the notices to noticed. */
struct corral_listener *client_listen(struct corral *client,
                                      corral_event_fn *fn,
                                      client_notice_fn *noticed, void *arg);

#endif
