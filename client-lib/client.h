/* The internal definition of struct corral. Read this file and session/conn.h
 * first, then submit.c (from API call to request frame), session/conn.c (the
 * connection) and session/input.c (from reply to callback).
 *
 * An API call on any thread appends its encoded request to the inbox under the
 * client's lock, and wakes the client's thread if necessary. The client's
 * thread takes the whole inbox at once. Only that thread uses the connection,
 * which therefore needs no lock. Callbacks run without the lock held. */
#ifndef CORRAL_CLIENT_CLIENT_H
#define CORRAL_CLIENT_CLIENT_H

#include <corral/corral.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/buf.h"
#include "base/list.h"
#include "client-lib/caller.h"
#include "client-lib/drive.h"
#include "client-lib/guard/guarded.h"
#include "client-lib/net/waker.h"
#include "client-lib/ordered_calls.h"
#include "client-lib/pinned.h"
#include "client-lib/reason.h"
#include "client-lib/recipe_support.h"
#include "client-lib/session/conn.h"
#include "client-lib/session/request_queue.h"
#include "client-lib/timer.h"
#include "proto/client.h"

/* Submitted requests that the client's thread has not processed yet. */
struct inbox {
    struct buf bytes; /* the items' encoded frames, concatenated */
    struct pending *items;
    size_t count, capacity;
    /* True if any request in the inbox adds credentials, or sets or removes a
     * watch. Such requests need extra bookkeeping in inbox.c. */
    bool special;
};

enum ending { ENDING_NONE, ENDING_CLOSE, ENDING_LEAVE };

struct close_request {
    enum ending ending;
    /* True if no thread will join the client's thread, which must therefore
     * free the client itself. */
    bool free_self;
    void (*closed)(void *arg);
    void *arg;
};

/* A function scheduled with corral_post() to run on the client's thread. */
struct post {
    struct list link;
    int64_t due_ms; /* when to run; 0 means immediately */
    struct timer timer;
    void (*fn)(void *arg);
    void *arg;
};

struct corral_listener {
    struct list link;
    corral_event_fn *fn;
    client_notice_fn *noticed; /* may be NULL */
    void *arg;
    /* The number of events whose delivery had begun when this listener was
     * added. The listener receives only later events. */
    uint64_t since;
};

/* What runs the client's I/O: the caller (drive.h), a dedicated thread, or the
 * application's event loop (loop.c or poll_loop.c). */
enum driver { DRIVER_MANUAL, DRIVER_THREAD, DRIVER_BASE };

/* Optional callbacks into the code that drives the client. */
struct drive_hooks {
    void (*fd_closing)(void *arg); /* called before closing the socket */
    /* Called on the submitting thread after a request has been added to the
     * inbox. */
    void (*asked)(void *arg);
    void *arg;
    /* If set, replaces connecting to the hosts. Returns a connected socket, or
     * a negative value. */
    int (*connect)(void *arg);
    void *connect_arg;
    struct failure_observer observer;
};

/* Running totals of the submitted requests. These totals minus those in struct
 * completion_totals give the requests that are still outstanding. */
struct submit_totals {
    int32_t next_xid;
    size_t count, bytes;
};

struct completion_totals {
    _Atomic size_t count, bytes;
};

/* The state needed to wake the client's thread. */
struct wake {
    int fd;        /* an eventfd; never changes */
    bool awake;    /* the thread will check the inbox before sleeping */
    bool signaled; /* the eventfd must be drained */
    /* True if a background job has finished, so the client's thread must run
     * another event loop iteration before sleeping. */
    bool step_again;
};

struct listeners {
    struct list all;
    struct corral_listener *running; /* the listener being called */
    /* The next listener to call, or NULL if no event is being delivered. */
    struct list *at;
    uint64_t events; /* number of events delivered so far */
};

/* Requests and posted functions that the client's thread has taken from the
 * shared queues. */
struct work {
    struct inbox taken;
    struct timer_heap timers;
    struct list due; /* posted functions that are ready to run */
    bool left;       /* the last event loop iteration left work unfinished */
};

/* A timer that keeps running during system suspend, unlike poll() timeouts. */
struct sleep_timer {
    int fd; /* a timerfd (see drive_suspend_timer_fd()); never changes */
    int64_t due_ms; /* when the timer fires; 0 if it is not armed */
};

struct corral {
    /* These fields are set before the client starts and are read-only
     * afterward. */
    /* A copy of the options, in which all pointers except the callbacks and
     * their arguments are NULL. */
    struct corral_options options;
    uint32_t multi_read_reply_max; /* The size limit of a multiRead's reply. */
    /* Holds a copy of options.default_acl in its acl field, or is NULL if the
     * option was not set. */
    struct corral_result *default_acl;
    char *chroot; /* "" if there is no chroot */
    size_t chroot_len;
    enum driver driver;
    struct process_stamp stamp; /* zero unless the driver is DRIVER_THREAD */
    pthread_t thread;           /* used only by DRIVER_THREAD */
    struct loop *loop;          /* used only by loop.c */
    struct drive_hooks hooks;
    struct guarded guarded;

    /* These fields are protected by lock. */
    pthread_mutex_t lock;
    /* Signaled when state or listeners.running changes. */
    pthread_cond_t changed;
    struct inbox inbox;
    struct submit_totals asked;
    struct wake wake;
    struct close_request close;
    struct hosts *new_hosts;
    struct list posts;
    struct list lost_locks; /* struct lost_lock; see lost_locks.h */
    struct ordered_calls ordered;
    struct listeners listeners;
    struct corral_session session;
    char server[64];
    /* The reason why the last connection or authentication attempt failed, or
     * "" while the client is connected. */
    char failure[REASON_SIZE];

    /* Any thread may access these atomic fields. */
    _Atomic int state; /* enum corral_state */
    _Atomic int timeout_ms;
    struct completion_totals done;
    /* The last time at which the session was known to be alive (liveness.h). 0
     * before the first reply and while the session is considered lost. */
    _Atomic int64_t alive_since_ms;
    _Atomic bool stepping;
    _Atomic uint64_t expirations;           /* see client_expirations() */
    _Atomic uint64_t losses;                /* see client_losses() */
    _Atomic uint64_t disconnects;           /* see client_losses() */
    _Atomic(client_multi_fn *) put_handler; /* see client_set_put_handler() */
    _Atomic bool interrupted; /* corral_interrupt() is in effect */
    _Atomic int interrupters; /* the running calls of corral_interrupt() */
    _Atomic bool interrupt_pending; /* the waits have not been notified yet */
    /* the thread that is currently running drive_step() */
    _Atomic(pthread_t) stepper;
    /* See client_history_set_wait_callback(). */
    _Atomic(void (*)(void *arg, const char *reason)) on_history_wait;
    _Atomic(void *) history_wait_arg;

    /* Only the client's thread may access these fields. */
    struct work work;
    struct recipe_slot recipes;
    struct sleep_timer sleep;
    bool closing, closed;
    bool delays_close;  /* the closeSession request has not been sent yet */
    int close_reply_ms; /* the part of the time limit that follows the delay */
    int64_t close_until_ms;
    struct conn conn;
};

/* What to do with a watch when its request completes. */
enum watch_action_kind {
    WATCH_ACTION_SET,   /* register the watch if the request set it */
    WATCH_ACTION_REMOVE /* remove the matching watches */
};

/* The watch that a pending request sets or removes. */
struct watch_action {
    enum watch_action_kind kind;
    /* The type of the watch. For WATCH_ACTION_SET, this is an enum watch_table.
     * For WATCH_ACTION_REMOVE, it is an enum corral_watch_kind, optionally
     * combined with CORRAL_WATCHES_LOCAL. */
    int what;
    bool all; /* remove the watches of all watchers (WATCH_ACTION_REMOVE) */
    struct corral_watch watch;
    /* The queued WATCH_ACTION_SET requests for a path form a ring, whose oldest
     * element is in outbox.watch_requests. */
    struct list same_path;
    struct map_link link;
    size_t path_len; /* the length of the path, including the chroot */
    char path[];
};

/* ---- create.c and client.c ----------------------------------------------- */

/* Creates a client without starting it. Returns OK, BAD_ARGUMENTS or
 * SYSTEM_ERROR. */
int client_create(const struct corral_options *options, enum driver driver,
                  struct corral **client);
/* Works like corral_open(), but installs hooks before the client starts. */
int client_open_with_hooks(const struct corral_options *options,
                           const struct drive_hooks *hooks,
                           struct corral **client);
/* Frees a client. The client must either be closed (see drive_is_closed()) or
 * never have been started. */
void client_destroy(struct corral *client);
/* Returns true if the client is not NULL and was not inherited through fork().
 * Unlike client_check_usable(), does not set corral_reason(). */
static inline bool client_usable(const struct corral *client)
{
    return client != NULL && !stamp_predates_fork(client->stamp);
}
/* Returns the ACL of znodes that are created without an explicit ACL. The
 * entries remain valid until the client is freed. */
struct corral_acl_list client_default_acl(const struct corral *client);
/* Returns the connection's phase. May be called on any thread, but the phase
 * can change at any time. */
static inline enum conn_phase client_phase(const struct corral *client)
{
    return atomic_load(&client->conn.phase);
}
void client_log(const struct corral *client, enum corral_log_level level,
                const char *format, ...) __attribute__((format(printf, 3, 4)));
static inline bool client_log_enabled(const struct corral *client,
                                      enum corral_log_level level)
{
    return level <= client->options.log_level;
}
/* Logs a failure, and passes it to the client's observer. The formatted text
 * replaces failure.text. */
void client_report_failure(const struct corral *client,
                           enum failure_scope scope, struct failure failure,
                           const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Like corral_server(), but also reports the server while the client is still
 * connecting. */
void client_get_server_address(const struct corral *client, char *text,
                               size_t size);
/* Records why the client has no connection: "WHAT: CAUSE". */
void client_set_failure(struct corral *client, const char *what,
                        const char *cause);
/* Copies the recorded failure to this thread's corral_reason(). */
void client_copy_failure_to_reason(const struct corral *client);
/* Allocates the next request xid. The caller must hold the client's lock. */
int32_t client_next_xid_locked(struct corral *client);
/* Allocates an xid for an internal request that bypasses the inbox. Acquires
 * the client's lock. */
int32_t client_next_xid(struct corral *client);
/* Returns OK if the client's state allows new requests, or the code with which
 * they must fail. */
int client_state_error(const struct corral *client);
/* Sets the client's state and notifies the listeners. Must be called on the
 * client's thread. */
void client_change_state(struct corral *client, enum corral_state state);
/* These functions perform the two parts of client_change_state() separately,
 * for callers that must do other work between setting the state and notifying
 * the listeners. */
void client_set_state(struct corral *client, enum corral_state state);
void client_notify_state(struct corral *client);
/* Tells the persistent watches, or all watches if `all` is true, that they may
 * have missed events. Must be called on the client's thread. */
void client_notify_gap(struct corral *client, bool all);
/* Passes a notice to the internal listeners, on the client's thread. */
void client_send_notice(struct corral *client, enum client_notice notice);
/* Fails the blocking waits if corral_interrupt() has just been called. */
void client_handle_interrupt(struct corral *client);
/* Closes a client that has a dedicated thread and waits for that thread to
 * exit. New calls fail with CLOSING. Must be called from another thread. The
 * caller must then call client_destroy(). */
void client_stop(struct corral *client);
/* Asks the client's thread to close the client. May be called on any thread.
 * Only the first call has an effect. */
void client_request_close(struct corral *client,
                          const struct close_request *request);

/* Wakes the client's thread because a blocking job has finished. The thread
 * runs another step before sleeping, even if it has already checked the job in
 * the current step. */
void client_wake(struct corral *client);
/* Returns a waker that calls client_wake(). */
struct waker client_waker(struct corral *client);
/* Wakes the client's thread if it is sleeping. The caller must hold the
 * client's lock, and must not use the client after unlocking, because the
 * client may then be freed. */
void client_wake_locked(struct corral *client);

/* ---- submit.c: any thread ---------------------------------------------------
 */

struct completion {
    corral_done_fn *done;
    void *arg;
    /* The watch to set or remove, or NULL. client_submit() takes ownership. */
    struct watch_action *extra;
    /* Treats a standard request like an extension (see server_kind.h). */
    bool only_corral;
};
/* Assigns the request an xid and appends it to the inbox. Returns OK or an
 * error code. On error, the watch action in asked->extra is freed, but the
 * watch's release callback is not invoked. */
int client_submit(struct corral *client, struct client_request *request,
                  const struct completion *asked);
/* Appends a request, whose frame the caller must append to inbox->bytes. */
void inbox_add_item(struct inbox *inbox, const struct pending *item);
/* Creates the record of a watch to set or remove. Returns NULL for
 * WATCH_ACTION_SET if watch is NULL. */
struct watch_action *watch_action_create(enum watch_action_kind kind, int what,
                                         struct slice path,
                                         const struct corral_watch *watch);
/* Frees a watch action. If its watch was never registered, also invokes the
 * watch's release callback. */
void watch_action_destroy(struct watch_action *extra);

/* A path with the chroot prepended, valid for the duration of one call. */
struct full_path {
    struct slice path;
    char *owned;
    char small[224];
};
/* Validates path and prepends the chroot. Returns OK, after which the caller
 * must call full_path_deinit(), or BAD_ARGUMENTS. */
int full_path_init(struct full_path *whole, const struct corral *client,
                   const char *path, bool sequential);
void full_path_deinit(struct full_path *whole);

/* ---- inbox.c and listeners.c: on the client's thread --------------------- */

/* Moves submitted requests to the connection's outbox, and picks up posted
 * functions, host list changes and close requests. */
void client_drain_inbox(struct corral *client);
/* Returns true if no work has been submitted, in which case the thread is
 * marked as sleeping so that the next API call wakes it. */
bool client_prepare_to_sleep(struct corral *client);
/* Starts the timers of newly posted functions that have a delay. */
void client_schedule_delayed_posts(struct corral *client);
/* Runs the posted functions and the timers that are due. */
void client_run_posted_functions(struct corral *client, int64_t now_ms);
/* Returns the milliseconds until the next posted function or timer is due, or
 * -1 if there is none. */
int client_ms_until_next_post(const struct corral *client, int64_t now_ms);
/* Closes the connection, fails all pending requests and runs all remaining
 * callbacks. */
void client_finish_shutdown(struct corral *client);

/* ---- complete.c: on the client's thread ---------------------------------- */

/* Completes a request: sets or removes its watch, invokes its callback, and
 * frees its watch action (pending->extra). */
void client_complete_request(struct corral *client, struct pending *pending,
                             const struct corral_result *result);
void client_fail_request(struct corral *client, struct pending *pending,
                         int code);
/* Counts a request as no longer outstanding, without invoking its callback. */
void client_count_completed(struct corral *client,
                            const struct pending *pending);

#endif
