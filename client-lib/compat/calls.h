/* The code shared by the asynchronous and synchronous forms of each ZooKeeper
 * API call. Each calls_*() request function validates its arguments and submits
 * the corresponding libcorral request. The reply callback is invoked later if,
 * and only if, the function returns ZOK. These functions are thread-safe. */
#ifndef CORRAL_COMPAT_CALLS_H
#define CORRAL_COMPAT_CALLS_H

#include "client-lib/compat/handle.h"

struct reply_callback {
    corral_done_fn *done;
    void *arg;
};

struct watcher {
    watcher_fn fn; /* NULL if no watch should be set */
    void *context;
};
/* Returns the handle's default watcher if watch is nonzero, or an empty watcher
 * otherwise. */
struct watcher calls_default_watcher(zhandle_t *zh, int watch);

struct create_args {
    const char *path, *value;
    int len;
    const struct ACL_vector *acl;
    int mode;
    int64_t ttl;
};

int calls_create(zhandle_t *zh, const struct create_args *create,
                 const struct reply_callback *answer);
int calls_delete(zhandle_t *zh, const char *path, int version,
                 const struct reply_callback *answer);
int calls_exists(zhandle_t *zh, const char *path, struct watcher watcher,
                 const struct reply_callback *answer);
int calls_get(zhandle_t *zh, const char *path, struct watcher watcher,
              const struct reply_callback *answer);
int calls_get_config(zhandle_t *zh, struct watcher watcher,
                     const struct reply_callback *answer);
int calls_reconfig(zhandle_t *zh, const struct corral_reconfig *change,
                   const struct reply_callback *answer);
/* Submits a setData request. Uses only the path, value and len fields of
 * node. */
int calls_set(zhandle_t *zh, const struct create_args *node, int version,
              const struct reply_callback *answer);
int calls_children(zhandle_t *zh, const char *path, struct watcher watcher,
                   const struct reply_callback *answer);
int calls_sync(zhandle_t *zh, const char *path,
               const struct reply_callback *answer);
int calls_get_acl(zhandle_t *zh, const char *path,
                  const struct reply_callback *answer);
int calls_set_acl(zhandle_t *zh, const char *path, int version,
                  const struct ACL_vector *acl,
                  const struct reply_callback *answer);
int calls_add_auth(zhandle_t *zh, const char *scheme, const char *cert, int len,
                   const struct reply_callback *answer);
int calls_multi(zhandle_t *zh, int count, const zoo_op_t *ops,
                const struct reply_callback *answer);

struct watch_removal {
    const char *path;
    int type; /* a ZooWatcherType value */
    bool all; /* remove the watches of all watchers */
    struct watcher watcher;
    int local;
};
int calls_remove_watches(zhandle_t *zh, const struct watch_removal *removal,
                         const struct reply_callback *answer);

/* ---- results.c: copying results into the structs of Apache's API ---- */

void results_copy_stat(const struct corral_stat *from, struct Stat *to);
/* Copies a string into a buffer of the given size, truncating it if necessary
 * and adding a terminating NUL. Writes nothing if size is 0. */
void results_copy_string(const char *from, char *to, int size);
/* These functions copy the child names and the ACL, respectively, from a
 * result. The caller must deallocate the vector. They return 0 or -ENOMEM. */
int results_copy_children(const struct corral_result *from,
                          struct String_vector *to);
int results_copy_acl(const struct corral_result *from, struct ACL_vector *to);
/* results_prepare_multi() saves the output pointers of ops in results before
 * the multi is sent. results_copy_multi() later copies the reply to those
 * locations. */
void results_prepare_multi(int count, const zoo_op_t *ops,
                           zoo_op_result_t *results);
void results_copy_multi(int count, zoo_op_result_t *results,
                        const struct corral_result *from);

/* ---- acls.c ---- */

/* An ACL_vector converted to libcorral's representation. */
struct acls {
    struct corral_acl_list list;
    struct corral_acl small[4];
    struct corral_acl *items;
};
/* Converts an ACL_vector, borrowing its strings. NULL yields an empty list,
 * which servers reject. The caller must call acls_deinit(). */
void acls_init(struct acls *acls, const struct ACL_vector *from);
void acls_deinit(struct acls *acls);

#endif
