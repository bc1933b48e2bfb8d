/* Shared by the recipes: nodes that are created once and surely deleted, reads
 * that survive a reconnect, and calls from any thread to the client's.
 *
 * Threads: unless a comment says otherwise, all of this is called on the
 * client's thread only, and everything it calls is called there, never inside
 * the call that asked for it. State machines need no locks then; what other
 * threads look at is kept under recipe_lock(). */
#ifndef CORRAL_RECIPES_COMMON_H
#define CORRAL_RECIPES_COMMON_H

#include <pthread.h>
#include <stdatomic.h>

#include <corral/recipes.h>

#include "base/list.h"
#include "client-lib/caller.h"
#include "client-lib/reason.h"
#include "client-lib/result.h"

/* ---- names and codes (any thread) ---------------------------------------- */

#define RECIPE_ID_SIZE 33   /* 32 hex digits and NUL */
#define RECIPE_UUID_SIZE 37 /* the same with dashes, as Curator writes it */

uint64_t recipe_random(void); /* also seeds tables with keys of other clients */
void recipe_id(char id[RECIPE_ID_SIZE]); /* of 16 random bytes */
void recipe_uuid(char uuid[RECIPE_UUID_SIZE]);

/* "/a" and "b" give "/a/b", "/" and "b" give "/b"; gives (mem_free). */
char *recipe_path(const char *parent, const char *name);
/* "/a" of "/a/b", "/" of "/a"; gives. */
char *recipe_parent(const char *path);
const char *recipe_name(const char *path); /* "b" of "/a/b"; borrowed */
bool recipe_path_ok(const char *path);     /* as ZooKeeper's rules have it */
/* Gives (mem_free); never NULL. */
void *recipe_copy(const void *data, size_t len);

/* CONNECTION_LOSS, BUSY and the like: the request may be sent again. */
bool recipe_may_retry(int code);
/* The pause before a try; tries: how many there were. It grows, so that a
 * lasting fault does not keep a CPU busy. */
int recipe_pause_ms(int tries);
/* Returns the delay before retrying a request that an ACL has denied the given
 * number of times. */
int recipe_denied_pause_ms(int refusals);
/* Sets the reason and returns CORRAL_LOST. cause is NO_NODE if the znode was
 * deleted, LOST if no server has replied in time, or the error that made the
 * znode unreadable. */
int recipe_lost(int cause);
/* Sets the reason and returns CORRAL_INVALID_STATE. */
int recipe_invalid_state(const char *reason);
/* SESSION_EXPIRED, AUTH_FAILED, CLOSING. */
bool recipe_session_ended(int code);
/* BAD_ARGUMENTS: not a path. Otherwise OK, or why there is no session. */
int recipe_check(const struct corral *client, const char *path);
/* The longest that an asynchronous form with this wait_ms (not negative) takes.
 * wait_ms 0 is bounded, too: no server may answer. */
int recipe_bound_ms(const struct corral *client, int wait_ms);

/* ---- a recipe ------------------------------------------------------------
 *
 * The first member of each recipe's struct, with a count of references: the
 * user's until the recipe is destroyed, one for each queued call, one for each
 * request whose answer is to reach the recipe. */

struct recipe {
    struct corral *client;
    /* A copy of the client's stamp, because the client may be freed before the
     * recipe. */
    struct process_stamp stamp;
    const struct recipe_type *type;
    struct corral_listener *listener;
    pthread_mutex_t mutex;
    struct list calls; /* on their way to the client's thread */
    atomic_int refs;
    bool client_closed; /* it must not be used any more */
    bool ended; /* destroyed: the user gets no more calls. Under the lock */
};

struct recipe_type { /* each is called with the recipe */
    /* The client's state changed. May be NULL. */
    void (*state)(void *recipe, enum corral_state state);
    /* Destroyed: releases its nodes and reads in the background
     * (recipe_node_remove, recipe_unwatch), and ends open calls with
     * CORRAL_CLOSING. */
    void (*end)(void *recipe);
    /* The last reference has gone: frees all, the struct too. Any thread. */
    void (*free)(void *recipe);
};

/* Any thread. recipe is zeroed memory. Set the members after it first, since
 * type->state may be called at once. */
void recipe_init(struct recipe *recipe, struct corral *client,
                 const struct recipe_type *type);
/* recipe_client() returns the client of a public recipe handle, or NULL if the
 * handle is NULL. recipe_check_handle() is the equivalent of client_check() for
 * a recipe handle. Both may be called on any thread. */
struct corral *recipe_client(const void *handle);
int recipe_check_handle(const void *handle);
/* Like recipe_check_handle(), but also returns an error if the client's session
 * is no longer usable. */
int recipe_check_session(const void *handle);
struct recipe *recipe_ref(struct recipe *recipe); /* any thread */
void recipe_unref(struct recipe *recipe);         /* any thread */
void recipe_lock(struct recipe *recipe);          /* any thread */
void recipe_unlock(struct recipe *recipe);

/* Runs fn on the client's thread, soon, in the order of the calls; any thread.
 * arg is fn's to free. Calls queued before recipe_destroy() run inside it at
 * the latest. Never call later. */
void recipe_call(struct recipe *recipe, void (*fn)(void *arg), void *arg);
/* The same under recipe_lock(): a change made under the lock and its call then
 * stay in the same order for all threads. */
void recipe_call_locked(struct recipe *recipe, void (*fn)(void *arg),
                        void *arg);

/* The user's destroy (NULL is fine): runs queued calls, then type->end, and
 * drops the user's reference. Any thread; other threads than the client's wait
 * until that is done. Allowed in the recipe's own callbacks, so hold a
 * reference while calling the user. */
void recipe_destroy(void *arg);

/* ---- a timer of a recipe --------------------------------------------------
 */

struct recipe_timer {
    struct recipe *recipe;
    void (*fn)(void *recipe);
    int64_t due_ms; /* by the monotonic clock; -1: not set */
    struct list posts;
};
void recipe_timer_init(struct recipe_timer *timer, struct recipe *recipe,
                       void (*fn)(void *recipe));
void recipe_timer_set(struct recipe_timer *timer, int after_ms);
void recipe_timer_stop(struct recipe_timer *timer);

/* ---- a node of ours -------------------------------------------------------
 *
 * Created exactly once, even if connections break: its name has a unique id
 * (recipe_id), by which it is searched among the parent's children before it is
 * created again. Missing parents are created. */

struct recipe_node;
struct recipe_node_options {
    const char *parent;
    const char *name; /* without the number of sequential ones; has an id */
    enum corral_kind kind;
    const struct corral_result *contents;
    bool optional_data; /* Omit the data if it would exceed a quota. */
};
/* What a node is made of: gives a copy of its data and its ACL (NULL: open),
 * for corral_result_free(). Any thread. */
struct corral_result *recipe_contents(const void *data, size_t len,
                                      const struct corral_acl_list *acl);
/* corral_create() with that. */
int recipe_create(struct corral *client, const char *path,
                  enum corral_kind kind, const struct corral_result *contents,
                  corral_done_fn *done, void *arg);

/* Gives; copies what it needs. done is called once, unless the node was removed
 * before. OK: the node exists, and recipe_node_name() and _path() are known.
 * Otherwise it does not exist; call recipe_node_remove() all the same. */
struct recipe_node *
recipe_node_create(struct corral *client,
                   const struct recipe_node_options *options,
                   corral_code_fn *done, void *arg);
const char *recipe_node_name(const struct recipe_node *node); /* or NULL */
const char *recipe_node_path(const struct recipe_node *node); /* or NULL */
/* Takes node, and deletes it on the servers, even if it is still being created;
 * tries again until the session ends. done (may be NULL): OK when the node is
 * deleted or the session has ended; NO_AUTH and the like. After NO_AUTH is
 * reported, the deletion is retried in the background. */
void recipe_node_remove(struct recipe_node *node, corral_code_fn *done,
                        void *arg);

/* ---- a watched node -------------------------------------------------------
 */

enum recipe_watch_kind {
    RECIPE_GET, /* data and deletion */
    RECIPE_EXISTS,
    RECIPE_CHILDREN
};

/* Sends one read. */
int recipe_ask(struct corral *client, enum recipe_watch_kind kind,
               const char *path, const struct corral_watch *watch,
               corral_done_fn *done, void *arg);

struct recipe_watch;
/* Reads path, which is copied, and reads it again after each change. answer is
 * called each time, later, never with code CONNECTION_LOSS and the like. A
 * deletion is answered with NO_NODE at once, a creation with OK and no stat:
 * these two are the last answers. An error is, too; but RECIPE_EXISTS waits for
 * the creation after NO_NODE. *slot is the watch, in place of the one before
 * it.
 *
 * Servers drop watch events for znodes that the client may not read. A watch
 * that has not fired is therefore checked every few seconds, and the znode is
 * read again if the client has missed a change or lost its permission. */
void recipe_watch(struct recipe_watch **slot, struct corral *client,
                  enum recipe_watch_kind kind, const char *path,
                  corral_done_fn *answer, void *arg);
/* The same, once. */
void recipe_read(struct recipe_watch **slot, struct corral *client,
                 enum recipe_watch_kind kind, const char *path,
                 corral_done_fn *answer, void *arg);
/* Disables the periodic check for a watch that was just started. The check
 * stays disabled when the watch is renewed after a change. */
void recipe_watch_skip_audit(struct recipe_watch *watch);
/* False while it is read, for the first time or after a change. */
bool recipe_is_answered(const struct recipe_watch *watch);
/* No callback follows, and the watch is removed. If *slot is NULL it does
 * nothing. May be called in its own callbacks. */
void recipe_unwatch(struct recipe_watch **slot);

#endif
