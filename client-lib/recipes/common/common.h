/* Building blocks that the recipes share: znodes that are created exactly once
 * and reliably deleted, watched reads that survive reconnects, and calls that
 * are forwarded from any thread to the client's thread.
 *
 * Threads. Unless stated otherwise, these functions must be called on the
 * client's thread. Their callbacks also run on that thread, and never inside
 * the call that registered them. The recipes' state machines therefore need no
 * locking. Only state that other threads read is protected by recipe_lock(). */
#ifndef CORRAL_RECIPES_COMMON_H
#define CORRAL_RECIPES_COMMON_H

#include <pthread.h>
#include <stdatomic.h>

#include <corral/recipes.h>

#include "base/list.h"
#include "client-lib/caller.h"
#include "client-lib/lost_locks.h"
#include "client-lib/reason.h"
#include "client-lib/recipe_support.h"
#include "client-lib/result.h"
#include "client-lib/timer.h"

/* ---- names and error codes (thread-safe) --------------------------------- */

#define RECIPE_ID_SIZE 33 /* 32 hex digits and a NUL terminator */

/* Returns a random number. It is also used to seed hash tables whose keys other
 * clients control. */
uint64_t recipe_random(void);

/* Generates a unique ID from 16 random bytes. */
void recipe_generate_id(char id[RECIPE_ID_SIZE]);

/* Joins a parent path and a child name, so that "/a" and "b" become "/a/b". The
 * caller must free the result with mem_free(). */
char *recipe_join_path(const char *parent, const char *name);

/* Returns the parent of path, such as "/a" for "/a/b" or "/" for "/a". The
 * caller must free the result. */
char *recipe_parent_path(const char *path);

/* Returns a pointer to the last component of path, such as "b" in "/a/b". */
const char *recipe_basename(const char *path);

/* Returns true if path is a valid ZooKeeper path. Otherwise, describes the
 * problem in corral_reason(). */
bool recipe_path_ok(const char *path);

/* Returns a copy of data, which is not NULL even if len is 0. The caller must
 * free the result with mem_free(). */
void *recipe_copy_bytes(const void *data, size_t len);

/* Returns true for transient errors, such as CONNECTION_LOSS and BUSY, after
 * which a request may be sent again. */
bool recipe_may_retry(int code);

/* Returns the delay before the next attempt, given the number of previous
 * attempts. The delay grows exponentially, so that a persistent failure does
 * not cause a busy loop. */
int recipe_backoff_ms(int tries);

/* Returns the delay before retrying a request that an ACL has denied the given
 * number of times. */
int recipe_denied_backoff_ms(int refusals);

/* Returns how long to keep a holder's znode after the state becomes LOST. If
 * the session survives, the holder needs as much time to stop as the expiration
 * of the session would have allowed. */
static inline int recipe_loss_delay_ms(const struct corral *client)
{
    return corral_timeout_ms(client) / 3;
}

/* Describes a loss of ownership in corral_reason(), and returns CORRAL_LOST.
 * cause is NO_NODE if the znode was deleted, LOST if the session was not
 * confirmed in time, or the error that made the znode unreadable. */
int recipe_set_lost_error(int cause);

/* Sets the text of corral_reason(), and returns CORRAL_INVALID_STATE. */
int recipe_set_invalid_state_error(const char *reason);

/* Returns true if code means that the session is permanently unusable:
 * SESSION_EXPIRED, AUTH_FAILED or CLOSING. */
bool recipe_session_ended(int code);

/* Validates the client and the path of a public call. Returns OK,
 * BAD_ARGUMENTS, or the error that makes the session unusable. */
int recipe_check_client_path(const struct corral *client, const char *path);

/* Like recipe_check_client_path(), for a call that changes the application's
 * data. Also returns CORRAL_LOST while a lock is gone (lost_locks.h), because
 * the application could acknowledge the loss before the write is sent. */
int recipe_check_write(struct corral *client, const char *path);

/* The minimum duration of a call that is made while the session is presumed
 * lost. Without this pause, a caller that repeats the call would spin. */
enum { RECIPE_LOST_PAUSE_MS = 100 };

/* Returns true if the client has reported LOST and has not recovered. */
bool recipe_session_is_lost(const struct corral *client);

/* Returns the timeout to enforce for a non-negative wait_ms. A single attempt
 * (wait_ms 0) is limited to the session timeout, because no server may be
 * reachable. While the session is presumed lost, a positive wait_ms is raised
 * to at least RECIPE_LOST_PAUSE_MS. */
int recipe_timeout_ms(const struct corral *client, int wait_ms);

/* The common header of all recipes, which must be the first member of each
 * recipe's struct. It is reference counted. The application holds one reference
 * until it destroys the recipe, and each queued call and each outstanding
 * request holds another. */
struct recipe {
    struct corral *client;
    /* Identifies the process that owns the client, to detect use after fork().
     * It is copied from the client, because the client may be freed before the
     * recipe. */
    struct process_stamp stamp;
    const struct recipe_type *type;
    struct corral_listener *listener;
    pthread_mutex_t mutex;
    struct list calls; /* calls waiting to run on the client's thread */
    atomic_int refs;
    bool client_closed; /* the client is closed and must not be accessed */
    /* True once the recipe has been destroyed, after which the application gets
     * no more callbacks. Protected by the mutex. */
    bool ended;
    bool ending; /* the destruction has begun; protected by the mutex */
};

/* The callbacks that each kind of recipe implements. */
struct recipe_type {
    /* Handles a change of the client's state. May be NULL. */
    void (*state)(void *recipe, enum corral_state state);
    /* Handles NOTICE_EXPIRED. Must forget the recipe's ephemeral znodes without
     * deleting them. May be NULL. */
    void (*expired)(void *recipe);
    /* Handles NOTICE_INTERRUPTED. Must fail the blocking waits with
     * CORRAL_INTERRUPTED. A wait must also check client_interrupted() when it
     * starts on the client's thread. May be NULL. */
    void (*interrupted)(void *recipe);
    /* Shuts the recipe down when it is destroyed. Must start removing its
     * znodes and watches in the background (recipe_node_remove(),
     * recipe_unwatch()), and fail its pending calls with CORRAL_CLOSING. */
    void (*end)(void *recipe);
    /* Frees the recipe, including its struct, when the last reference is
     * dropped. May be called on any thread. */
    void (*free)(void *recipe);
};

/* Initializes a zeroed recipe header. Initialize the rest of the recipe first,
 * because type->state may be called immediately. May be called on any
 * thread. */
void recipe_init(struct recipe *recipe, struct corral *client,
                 const struct recipe_type *type);

/* recipe_client() returns the client of a public recipe handle, or NULL if the
 * handle is NULL. recipe_check_handle() is the equivalent of
 * client_check_usable() for a recipe handle. Both may be called on any thread.
 */
struct corral *recipe_client(const void *handle);
int recipe_check_handle(const void *handle);

/* Like recipe_check_handle(), but also returns an error if the client's session
 * is no longer usable. */
int recipe_check_session(const void *handle);

/* Acquire and drop a reference. Dropping the last reference frees the recipe.
 * Both functions are thread-safe. */
struct recipe *recipe_ref(struct recipe *recipe);
void recipe_unref(struct recipe *recipe);

/* Lock and unlock the mutex that protects state shared with other threads. */
void recipe_lock(struct recipe *recipe);
void recipe_unlock(struct recipe *recipe);

/* Schedules fn to run on the client's thread. Calls run in order, and fn is
 * responsible for freeing arg. Calls that were queued before recipe_destroy()
 * run before it returns, and no calls may be queued afterward. May be called on
 * any thread. */
void recipe_post_call(struct recipe *recipe, void (*fn)(void *arg), void *arg);

/* Like recipe_post_call(), for a caller that holds recipe_lock(). This
 * guarantees that calls run in the same order as the changes that were made
 * under the lock. */
void recipe_post_call_locked(struct recipe *recipe, void (*fn)(void *arg),
                             void *arg);

/* Like recipe_post_call(), for a call that the application may repeat during an
 * outage. If the session is presumed lost, fn runs after RECIPE_LOST_PAUSE_MS,
 * or as soon as a later call is due. Returns OK, or CLOSING if a callback makes
 * the call while the recipe is being destroyed. After CLOSING, the caller must
 * free arg. */
int recipe_post_paced_call(struct recipe *recipe, void (*fn)(void *arg),
                           void *arg);

/* Destroys a recipe on behalf of the application: runs the queued calls, calls
 * type->end, and drops the application's reference. Accepts NULL. May be called
 * on any thread, and waits for the client's thread if necessary. The
 * application may destroy a recipe from the recipe's own callback, so always
 * hold a reference while invoking a callback. */
void recipe_destroy(void *arg);

/* ---- one-shot timers ----------------------------------------------------- */

struct recipe_timer {
    struct recipe *recipe;
    void (*fn)(void *recipe);
    int64_t due_ms; /* the deadline by the monotonic clock, or -1 if unset */
    struct timer entry;
};
void recipe_timer_init(struct recipe_timer *timer, struct recipe *recipe,
                       void (*fn)(void *recipe));

/* Starts or restarts a timer, so that its function runs once after after_ms. */
void recipe_timer_set(struct recipe_timer *timer, int after_ms);

/* Stops a timer, and drops the reference to the recipe that a running timer
 * holds. The caller must therefore hold another reference. */
void recipe_timer_stop(struct recipe_timer *timer);

/* ---- znodes that are created exactly once --------------------------------
 *
 * The name of such a znode contains a unique ID from recipe_generate_id(). If
 * the reply to the create request is lost, the parent's children are searched
 * for that ID before the request is repeated. A znode with a shared name is
 * deleted instead, and the repeated request uses the unique name. Missing
 * parents are created as containers.
 *
 * The znode belongs to the session in which the creation began. If the client
 * replaces that session, an unfinished creation fails with SESSION_EXPIRED, and
 * a removal succeeds without a request. */

struct recipe_node;
struct recipe_node_options {
    const char *parent;
    const char *name; /* contains a unique ID; excludes the sequence number */
    enum corral_kind kind;
    const struct corral_result *contents;
    bool optional_data;   /* Omit the data if it would exceed a quota. */
    bool waits_for_space; /* Retry after QUOTA_EXCEEDED. */
    /* If not NULL, the first attempt uses this name, which other contenders for
     * a lock share (see long_queue.h). shared_after_zxid is the pzxid of the
     * parent, which the caller has read beforehand. */
    const char *shared_name;
    int64_t shared_after_zxid;
    /* If true, the znode is the main znode of a lock's pair, and is created and
     * deleted together with the companion (see claim_queue.h). */
    bool paired;
};

/* Returns a copy of the data and ACL for a new znode. A NULL acl selects the
 * default ACL. The caller must free the result with corral_result_free().
 * Thread-safe. */
struct corral_result *recipe_copy_contents(const void *data, size_t len,
                                           const struct corral_acl_list *acl);

/* Calls corral_create() with the data and ACL from recipe_copy_contents(). */
int recipe_send_create(struct corral *client, const char *path,
                       enum corral_kind kind,
                       const struct corral_result *contents,
                       corral_done_fn *done, void *arg);

/* Starts creating a znode, and copies the options. done is called once, unless
 * the znode is removed first. If done receives OK, the znode exists and its
 * name and path are available. The caller must free the result with
 * recipe_node_remove(), even if the creation fails. */
struct recipe_node *
recipe_node_create(struct corral *client,
                   const struct recipe_node_options *options,
                   corral_code_fn *done, void *arg);

/* Return the znode's name and path, or NULL if it has not been created yet. */
const char *recipe_node_name(const struct recipe_node *node);
const char *recipe_node_path(const struct recipe_node *node);

/* Returns the path of the znode's companion, or NULL if there is none. */
const char *recipe_node_companion_path(const struct recipe_node *node);

/* Deletes the znode, even if it is still being created, and takes ownership of
 * node. Retries until the session is over. done, which may be NULL, receives OK
 * once the znode is deleted or the session has expired, or an error such as
 * NO_AUTH. After NO_AUTH is reported, the deletion is retried in the
 * background. */
void recipe_node_remove(struct recipe_node *node, corral_code_fn *done,
                        void *arg);

/* Like recipe_node_remove(), but first tries to write and delete the znode in
 * one multi, which hands a lock over to the successor (see long_queue.h). If
 * shared_successor_only is true, the handover takes place only if the znode and
 * the successor both have the shared name. */
void recipe_node_hand_over(struct recipe_node *node, bool shared_successor_only,
                           corral_code_fn *done, void *arg);

/* ---- watched reads ------------------------------------------------------- */

enum recipe_watch_kind {
    RECIPE_GET, /* read the data, and watch for changes and deletion */
    RECIPE_EXISTS,
    RECIPE_CHILDREN,
    /* Watch the children, but read only the stat. Requires a Corral server. */
    RECIPE_CHILDREN_STAT
};

/* Sends a single get, exists or children request, depending on kind. */
int recipe_send_read(struct corral *client, enum recipe_watch_kind kind,
                     const char *path, const struct corral_watch *watch,
                     corral_done_fn *done, void *arg);

/* Sends a sync and then a read, because a lagging server may not show the
 * effect of an interrupted write yet. done receives the first error or the
 * result of the read. */
int recipe_send_synced_read(struct corral *client, enum recipe_watch_kind kind,
                            const char *path, corral_done_fn *done, void *arg);

struct recipe_watch;

/* Reads path now and again after each change or session renewal, and passes
 * each result to answer asynchronously. Transient errors such as
 * CONNECTION_LOSS are retried. The path is copied, and the new watch replaces
 * any previous watch in *slot.
 *
 * A deletion is reported as NO_NODE, and a creation as OK without a stat, in
 * both cases without another request. Either of these events, or any error,
 * ends the watch. The exception is that a RECIPE_EXISTS read that returns
 * NO_NODE keeps waiting for the znode to be created.
 *
 * Servers drop watch events for znodes that the client may not read. A watch
 * that has not fired is therefore checked every few seconds, and the znode is
 * read again if the client has missed a change or lost its permission. */
void recipe_watch(struct recipe_watch **slot, struct corral *client,
                  enum recipe_watch_kind kind, const char *path,
                  corral_done_fn *answer, void *arg);

/* Like recipe_watch(), but reads the znode only once and sets no watch. */
void recipe_read(struct recipe_watch **slot, struct corral *client,
                 enum recipe_watch_kind kind, const char *path,
                 corral_done_fn *answer, void *arg);

/* Disables the periodic check for dropped events (see recipe_watch()) on a
 * watch that was just started. The check stays disabled when the watch is
 * renewed after a change. */
void recipe_watch_disable_polling(struct recipe_watch *watch);

/* Makes a watch that was just started end at the first change, without reading
 * the znode again. */
void recipe_watch_disable_renewal(struct recipe_watch *watch);

/* Returns the zxid of the event that ended a watch, if the event has the given
 * type. Otherwise, or if the server omitted the zxid, returns -1. */
int64_t recipe_watch_event_zxid(const struct recipe_watch *watch,
                                enum corral_event_type type);

/* Returns true once the watch's current read has succeeded, which includes
 * NO_NODE for RECIPE_EXISTS. Returns false while the znode is being read,
 * either initially or after a change. */
bool recipe_watch_has_result(const struct recipe_watch *watch);

/* Removes the watch in *slot, if there is one, and sets *slot to NULL. No
 * callbacks run afterward. May be called from the watch's own callback. */
void recipe_unwatch(struct recipe_watch **slot);

/* Like recipe_unwatch(), for a caller that is about to delete the znode or to
 * trigger the watch in another way. The server then drops the watch by itself,
 * which saves a request. */
void recipe_unwatch_before_change(struct recipe_watch **slot);

/* Returns false if a recursive watch on path could disable a watch of the
 * application. Before ZooKeeper 3.9, a session has only one watch for each
 * path, so a recursive watch suppresses the CHILDREN events of earlier watches.
 * The watches of recipe_watch() recover from this, and are not considered. */
bool recipe_may_watch_recursively(const struct corral *client,
                                  const char *path);

/* Starts removing the recursive watch on path that has the given fn and arg.
 * Events can be reported until the watch's release callback is called. */
void recipe_remove_recursive_watch(struct corral *client, const char *path,
                                   corral_event_fn *fn, void *arg);

#endif
