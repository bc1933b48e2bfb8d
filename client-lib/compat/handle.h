/* Inside the drop-in libraries. A handle is a client (client-lib/corral) with
 * what Apache's interface adds: state, session and log callback that can be
 * read at any time, and watchers that are functions with a context.
 *
 * Threads. libzookeeper_mt: the program may call from any thread. The client's
 * thread makes deliveries, and the completion thread passes them to the
 * program, one at a time. libzookeeper_st: there is one thread, and deliveries
 * are passed on at once. See adaptor.h. */
#ifndef CORRAL_COMPAT_HANDLE_H
#define CORRAL_COMPAT_HANDLE_H

#include <corral/corral.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "client-lib/caller.h"
#include "client-lib/compat/zookeeper/zookeeper.h"

struct adaptor;

struct _zhandle {
    struct corral *client;
    struct adaptor *adaptor;
    struct process_stamp stamp; /* set only by libzookeeper_mt */
    _Atomic(watcher_fn) watcher;
    _Atomic(void *) context;
    _Atomic(log_callback_fn) log_callback;
    _Atomic int state; /* ZOO_..._STATE; not connected: zoo_state() */
    _Atomic int recv_timeout;
    clientid_t session; /* written before state announces it */
    pthread_mutex_t lock;
    struct map interests;      /* of watchers; under the lock */
    char server[64];           /* of zoo_get_current_server(); under the lock */
    char *chroot;              /* "" for none */
    pthread_mutex_t auth_lock; /* zoo_lock_auth() */
};

/* A callback for the program; run frees it. */
struct delivery {
    struct list link;
    zhandle_t *zh;
    void (*run)(struct delivery *delivery);
    const struct corral_result *result; /* of an answer; valid during run */
};

/* What all of zookeeper_init() and its like are given. */
struct opening {
    const char *host;
    watcher_fn watcher;
    int recv_timeout;
    const clientid_t *session; /* NULL: a new one */
    void *context;
    int flags;
    log_callback_fn log_callback;
};
/* access: with tls..., sasl... only; NULL: plain. NULL and errno. */
zhandle_t *handle_open(const struct opening *opening,
                       const struct corral_options *access);

/* A corral_log_fn. */
void handle_log(void *arg, enum corral_log_level level, const char *line);
static inline bool handle_is_connected(int state)
{
    return state == 3 || state == 5;
}
/* Frees the handle's own part. */
void handle_free(zhandle_t *zh);
/* From a corral code, of a call and of an answer. */
int handle_call_code(int code);
int handle_code(int code);

/* ---- servers.c ---- */

/* Converts a list that Apache's client accepts to one that libcorral does, with
 * a port for each host. NULL: malformed; else mem_free() it. */
char *servers_normalize(const char *hosts);
/* 0 if at least one name is known: its address is in first, the chroot in
 * chroot ("": none). Otherwise EINVAL (malformed) or ENOENT. */
int servers_resolve(const char *text, char *first, size_t size, char **chroot);

/* ---- watchers.c ---- */

/* Fills *watch for watcher and context (watch->release reports that it is no
 * longer used); NULL: there is no watcher. It counts as set only after
 * watchers_settled(): the request was answered, or never made. */
struct corral_watch *watchers_take(zhandle_t *zh, watcher_fn watcher,
                                   void *context, struct corral_watch *watch);
void watchers_settled(void *arg); /* watch->arg */
/* The same for removing a watch: release is NULL, and watchers_release() ends
 * the use. NULL: there is no such watch. */
struct corral_watch *watchers_find(zhandle_t *zh, watcher_fn watcher,
                                   void *context, struct corral_watch *watch);
void watchers_release(void *arg);
/* A corral_event_fn: the client's state has changed. */
void watchers_session(void *arg, const struct corral_event *event);
/* Before an answer is delivered: reports its news of the session, if the
 * client's own event has not come yet. */
void watchers_answered(zhandle_t *zh, int code);

#endif
