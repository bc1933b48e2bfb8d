/* The inside of the client. Read this and conn.h, then submit.c (from call to
 * frame), conn.c (the connection) and input.c (from answer to callback).
 *
 * Threads: a call on any thread puts its frame and a pending entry into the
 * inbox, under the lock, and wakes the client's thread if it sleeps. That
 * thread takes the whole inbox at once. The connection belongs to it and needs
 * no lock. Callbacks run without the lock. */
#ifndef CORRAL_CLIENT_CLIENT_H
#define CORRAL_CLIENT_CLIENT_H

#include <corral/corral.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/buf.h"
#include "base/list.h"
#include "client-lib/caller.h"
#include "client-lib/conn.h"
#include "client-lib/drive.h"
#include "client-lib/guard/guarded.h"
#include "client-lib/reason.h"
#include "client-lib/request_queue.h"
#include "client-lib/watch_audit.h"
#include "proto/client.h"

/* Work for the client's thread. */
struct inbox {
    struct buf bytes; /* the frames of items, one after the other */
    struct pending *items;
    size_t count, capacity;
    bool special; /* an item needs more than sending: see take.c */
};

enum ending { ENDING_NOT, ENDING_CLOSE, ENDING_LEAVE };

struct close_request {
    enum ending ending;
    bool free_self; /* no thread joins the client's: it frees the client */
    void (*closed)(void *arg);
    void *arg;
};

struct post {
    struct list link;
    int64_t due_ms; /* 0: at once */
    void (*fn)(void *arg);
    void *arg;
};

struct corral_listener {
    struct list link;
    corral_event_fn *fn;
    void *arg;
    uint64_t since; /* the number of the last event before it was added */
};

/* How the client is driven. */
enum driver { DRIVER_HAND, DRIVER_THREAD, DRIVER_BASE };

/* Callbacks of the driver. */
struct drive_hooks {
    void (*fd_closing)(void *arg); /* before the socket is closed */
    void (*asked)(void *arg); /* on the caller's thread: a request is in the
                               * inbox */
    void *arg;
    /* Returns a connected socket, or -1, in place of a connection to the hosts.
     */
    int (*connect)(void *arg);
    void *connect_arg;
};

/* All requests until now; those that are answered are in struct done. */
struct asked {
    int32_t next_xid;
    size_t count, bytes;
};

struct done {
    _Atomic size_t count, bytes;
};

/* Wakes the client's thread. */
struct wake {
    int fd;          /* never changes */
    bool awake;      /* the thread checks the inbox before it sleeps */
    bool signaled;   /* fd was written to */
    bool step_again; /* a blocking job is done: run another step before the next
                      * sleep */
};

struct listeners {
    struct list all;
    struct corral_listener *running; /* being called */
    struct list *at;                 /* the next one to call; NULL: no round */
    uint64_t events;                 /* reported until now */
};

/* Work that the client's thread has taken over. */
struct work {
    struct inbox taken;
    struct list timers; /* delayed posts, soonest first */
    struct list due;    /* posts to run now */
    bool left;          /* a step ended with work left */
};

/* For event loops that sleep without a time-out. */
struct sleep_timer {
    int fd;         /* see drive_sleep_fd(); never changes */
    int64_t due_ms; /* when it fires; 0: not set */
};

struct corral {
    /* Set before the first step, then only read. */
    struct corral_options options; /* no pointers but to callbacks */
    char *chroot;                  /* "" for none */
    size_t chroot_len;
    enum driver driver;
    struct process_stamp stamp; /* zero unless the driver is DRIVER_THREAD */
    pthread_t thread;           /* of DRIVER_THREAD */
    struct loop *loop;          /* of DRIVER_BASE */
    struct drive_hooks hooks;
    struct guarded guarded;

    /* Under the lock. */
    pthread_mutex_t lock;
    pthread_cond_t changed; /* state, listeners.running */
    struct inbox inbox;
    struct asked asked;
    struct wake wake;
    struct close_request close;
    struct hosts *new_hosts;
    struct list posts;
    struct listeners listeners;
    struct corral_session session;
    char server[64];
    /* The reason why the last connection or authentication attempt failed, or
     * "" while the client is connected. */
    char failure[REASON_SIZE];

    /* Any thread. */
    _Atomic int state; /* enum corral_state */
    _Atomic int timeout_ms;
    struct done done;
    /* When the last answered request was sent; 0: no answer yet, or the session
     * counts as lost. */
    _Atomic int64_t alive_since_ms;
    _Atomic bool stepping;
    /* True if waiter_end_within() has timed out and the client's thread has not
     * run a posted function since then. */
    _Atomic bool unresponsive;
    _Atomic(pthread_t) stepper; /* the thread inside a step, if stepping */

    /* The client's thread. */
    struct work work;
    struct watch_audit audit;
    struct sleep_timer sleep;
    bool closing, closed;
    int64_t close_until_ms;
    struct conn conn;
};

/* The watch that a pending entry sets or removes. */
enum extra_kind {
    EXTRA_WATCH, /* set it if the answer allows */
    EXTRA_REMOVE /* remove watches */
};

struct extra {
    enum extra_kind kind;
    int what; /* enum watch_table or enum corral_watch_kind and LOCAL */
    bool all; /* EXTRA_REMOVE: of all watchers */
    struct corral_watch watch;
    size_t path_len; /* with the chroot */
    char path[];
};

/* ---- client.c ------------------------------------------------------------ */

/* OK, BAD_ARGUMENTS, SYSTEM_ERROR. */
int client_create(const struct corral_options *options, enum driver driver,
                  struct corral **client);
/* After drive_closed(), or if it was never driven. */
void client_destroy(struct corral *client);
/* Like client_check(), but does not set the reason. */
static inline bool client_usable(const struct corral *client)
{
    return client != NULL && !process_inherited(client->stamp);
}
/* Any thread; may change at once. */
static inline enum conn_phase client_phase(const struct corral *client)
{
    return atomic_load(&client->conn.phase);
}
void client_log(const struct corral *client, enum corral_log_level level,
                const char *format, ...) __attribute__((format(printf, 3, 4)));
static inline bool client_logs(const struct corral *client,
                               enum corral_log_level level)
{
    return level <= client->options.log_level;
}
/* As corral_server(), but also while connecting. */
void client_server(const struct corral *client, char *text, size_t size);
/* Records why the client has no connection: "WHAT: CAUSE". */
void client_set_failure(struct corral *client, const char *what,
                        const char *cause);
/* Copies the recorded failure to this thread's corral_reason(). */
void client_report_failure(const struct corral *client);
/* With the lock held. */
int32_t client_next_xid_locked(struct corral *client);
/* For a request that does not come from the inbox; takes the lock. */
int32_t client_next_xid(struct corral *client);
/* OK, or why requests are refused. */
int client_end_code(const struct corral *client);
/* The client's thread: sets the state and calls the listeners. */
void client_change_state(struct corral *client, enum corral_state state);
/* The same in two steps: sets the state, then calls the listeners. */
void client_set_state(struct corral *client, enum corral_state state);
void client_notify_state(struct corral *client);
/* Ends a client that has a thread, from another thread. New calls get CLOSING.
 * client_destroy() frees it (thread.c). */
void client_stop(struct corral *client);
/* Requests the end, from any thread. Later calls have no effect. */
void client_request_close(struct corral *client,
                          const struct close_request *wish);

/* Called when a blocking job is done. The thread runs another step before it
 * sleeps, even if it has checked the job in this step. */
void client_wake(struct corral *client);
/* Wakes the client's thread if it sleeps; with the lock held. A caller must
 * release the lock last: the client may be freed after that. */
void client_wake_locked(struct corral *client);

/* ---- submit.c: any thread ---------------------------------------------------
 */

struct completion {
    corral_done_fn *done;
    void *arg;
    struct extra *extra; /* taken; NULL: none */
};
/* Puts a request into the inbox and sets its xid. OK, or why it was refused:
 * then the watch of its extra is not released. */
int client_submit(struct corral *client, struct client_request *request,
                  const struct completion *asked);
/* NULL if watch is NULL. */
struct extra *extra_create(enum extra_kind kind, int what, struct slice path,
                           const struct corral_watch *watch);
/* Also releases its watch. */
void extra_destroy(struct extra *extra);

/* A path with the chroot, for one call. */
struct full_path {
    struct slice path;
    char *owned;
    char small[224];
};
/* OK, BAD_ARGUMENTS. */
int full_path_init(struct full_path *whole, const struct corral *client,
                   const char *path, bool sequential);
void full_path_finish(struct full_path *whole);

/* ---- take.c: the client's thread ----------------------------------------- */

/* Takes over the inbox. */
void client_take_inbox(struct corral *client);
/* Is the inbox empty? Then the next call must wake the thread. */
bool client_inbox_settle(struct corral *client);
/* Runs posts that are due. */
void client_run_posts(struct corral *client, int64_t now_ms);
/* ms until the next post; -1: none. */
int client_post_wait_ms(const struct corral *client, int64_t now_ms);
/* Runs all callbacks that are left. */
void client_finish(struct corral *client);

/* ---- answer.c: the client's thread ----------------------------------------
 */

/* Calls back, sets or removes watches, frees the extra. */
void client_answer(struct corral *client, struct pending *pending,
                   const struct corral_result *result);
void client_answer_code(struct corral *client, struct pending *pending,
                        int code);
/* Counts a request as done that is answered in another way. */
void client_count_done(struct corral *client, const struct pending *pending);

#endif
