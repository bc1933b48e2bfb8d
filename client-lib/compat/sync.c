/* Implements the synchronous ZooKeeper API calls, which only libzookeeper_mt
 * provides. */
#define THREADED
#include <string.h>

#include "base/mem.h"
#include "client-lib/compat/adaptor.h"
#include "client-lib/compat/calls.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"

static void discard_result(void *result)
{
    corral_result_free(result);
}

/* The state of a synchronous call. It is allocated on the heap because the
 * waiting thread may be canceled before the reply arrives. */
struct sync_call {
    zhandle_t *zh;
    struct waiter *waiter;
};

/* Passes a copy of the reply to the waiting thread. Runs on the client's
 * thread. */
static void on_reply(void *arg, const struct corral_result *result)
{
    struct sync_call *wait = arg;

    watchers_notify_session_error(wait->zh, result->code);
    waiter_complete_with_value(wait->waiter, CORRAL_OK, result_copy(result),
                               discard_result);
    mem_free(wait);
}

static struct reply_callback begin_sync_call(zhandle_t *zh,
                                             struct waiter **waiter)
{
    struct sync_call *wait = MEM_NEW(struct sync_call);

    adaptor_enter(zh);
    *waiter = waiter_create();
    *wait = (struct sync_call){zh, *waiter};
    return (struct reply_callback){.done = on_reply, .arg = wait};
}

/* The caller's output buffers for a synchronous call. NULL fields are
 * skipped. */
struct output_buffers {
    struct Stat *stat;
    char *path;
    int path_size;
    char *data;
    int *data_len; /* in: the buffer's size; out: the data's length */
    struct String_vector *strings;
    struct ACL_vector *acl;
    zoo_op_result_t *results; /* per-operation results of a multi */
    int results_count;
};

/* Copies as much of the znode's data as fits into the caller's buffer. */
static void copy_data(const struct corral_result *result,
                      const struct output_buffers *to)
{
    size_t size = *to->data_len < 0 ? 0 : (size_t)*to->data_len;

    if (result->data == NULL) {
        *to->data_len = -1;
        return;
    }
    size = min_size(result->data_len, size);
    if (size > 0 && to->data != NULL) {
        memcpy(to->data, result->data, size);
    }
    *to->data_len = (int)size;
}

static int copy_result(const struct corral_result *result,
                       const struct output_buffers *to)
{
    results_copy_string(result->path, to->path, to->path_size);
    if (to->data_len != NULL) {
        copy_data(result, to);
    }
    if ((to->strings != NULL &&
         results_copy_children(result, to->strings) != 0) ||
        (to->acl != NULL && results_copy_acl(result, to->acl) != 0)) {
        return ZSYSTEMERROR;
    }
    if (to->stat != NULL && result->stat != NULL) {
        results_copy_stat(result->stat, to->stat);
    }
    return ZOK;
}

/* Waits for the reply if the request was submitted successfully, and copies the
 * reply to the output buffers. Returns the call's final error code. */
static int end_sync_call(zhandle_t *zh, int code, struct waiter *waiter,
                         const struct reply_callback *answer,
                         const struct output_buffers *to)
{
    struct corral_result *result;

    adaptor_leave(zh);
    if (code != ZOK) {
        mem_free(answer->arg);
    }
    if (waiter_wait_for_result(waiter, code, &result) != CORRAL_OK) {
        return code;
    }
    code = handle_map_reply_error(result->code);
    if (to->results != NULL) {
        results_copy_multi(to->results_count, to->results, result);
    }
    if (code == ZOK) {
        code = copy_result(result, to);
    }
    corral_result_free(result);
    return code;
}

/* Expands to the body of a synchronous API function that has the parameter zh.
 * call is the expression that submits the request, and must pass &answer. The
 * remaining arguments initialize the output buffers; pass 0 if there are
 * none. */
#define BLOCK_ON(call, ...)                                      \
    struct waiter *waiter;                                       \
    struct reply_callback answer = begin_sync_call(zh, &waiter); \
                                                                 \
    return end_sync_call(zh, call, waiter, &answer,              \
                         &(struct output_buffers){__VA_ARGS__})

/* ---- create ---- */

int zoo_create2_ttl(zhandle_t *zh, const char *path, const char *value,
                    int valuelen, const struct ACL_vector *acl, int mode,
                    int64_t ttl, char *path_buffer, int path_buffer_len,
                    struct Stat *stat)
{
    struct create_args node = {path, value, valuelen, acl, mode, ttl};

    BLOCK_ON(calls_create(zh, &node, &answer), .path = path_buffer,
             .path_size = path_buffer_len, .stat = stat);
}

int zoo_create2(zhandle_t *zh, const char *path, const char *value,
                int valuelen, const struct ACL_vector *acl, int mode,
                char *path_buffer, int path_buffer_len, struct Stat *stat)
{
    return zoo_create2_ttl(zh, path, value, valuelen, acl, mode, -1,
                           path_buffer, path_buffer_len, stat);
}

int zoo_create_ttl(zhandle_t *zh, const char *path, const char *value,
                   int valuelen, const struct ACL_vector *acl, int mode,
                   int64_t ttl, char *path_buffer, int path_buffer_len)
{
    return zoo_create2_ttl(zh, path, value, valuelen, acl, mode, ttl,
                           path_buffer, path_buffer_len, NULL);
}

int zoo_create(zhandle_t *zh, const char *path, const char *value, int valuelen,
               const struct ACL_vector *acl, int mode, char *path_buffer,
               int path_buffer_len)
{
    return zoo_create2_ttl(zh, path, value, valuelen, acl, mode, -1,
                           path_buffer, path_buffer_len, NULL);
}

/* ---- other znode operations ---- */

int zoo_delete(zhandle_t *zh, const char *path, int version)
{
    BLOCK_ON(calls_delete(zh, path, version, &answer), 0);
}

int zoo_wexists(zhandle_t *zh, const char *path, watcher_fn watcher,
                void *watcherCtx, struct Stat *stat)
{
    struct watcher to = {watcher, watcherCtx};

    BLOCK_ON(calls_exists(zh, path, to, &answer), .stat = stat);
}

int zoo_exists(zhandle_t *zh, const char *path, int watch, struct Stat *stat)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_wexists(zh, path, own.fn, own.context, stat);
}

int zoo_wget(zhandle_t *zh, const char *path, watcher_fn watcher,
             void *watcherCtx, char *buffer, int *buffer_len, struct Stat *stat)
{
    struct watcher to = {watcher, watcherCtx};

    if (buffer_len == NULL) {
        return ZBADARGUMENTS;
    }
    BLOCK_ON(calls_get(zh, path, to, &answer), .data = buffer,
             .data_len = buffer_len, .stat = stat);
}

int zoo_get(zhandle_t *zh, const char *path, int watch, char *buffer,
            int *buffer_len, struct Stat *stat)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_wget(zh, path, own.fn, own.context, buffer, buffer_len, stat);
}

int zoo_set2(zhandle_t *zh, const char *path, const char *buffer, int buflen,
             int version, struct Stat *stat)
{
    struct create_args node = {.path = path, .value = buffer, .len = buflen};

    BLOCK_ON(calls_set(zh, &node, version, &answer), .stat = stat);
}

int zoo_set(zhandle_t *zh, const char *path, const char *buffer, int buflen,
            int version)
{
    return zoo_set2(zh, path, buffer, buflen, version, NULL);
}

int zoo_wget_children2(zhandle_t *zh, const char *path, watcher_fn watcher,
                       void *watcherCtx, struct String_vector *strings,
                       struct Stat *stat)
{
    struct watcher to = {watcher, watcherCtx};

    BLOCK_ON(calls_children(zh, path, to, &answer), .strings = strings,
             .stat = stat);
}

int zoo_get_children2(zhandle_t *zh, const char *path, int watch,
                      struct String_vector *strings, struct Stat *stat)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_wget_children2(zh, path, own.fn, own.context, strings, stat);
}

int zoo_wget_children(zhandle_t *zh, const char *path, watcher_fn watcher,
                      void *watcherCtx, struct String_vector *strings)
{
    return zoo_wget_children2(zh, path, watcher, watcherCtx, strings, NULL);
}

int zoo_get_children(zhandle_t *zh, const char *path, int watch,
                     struct String_vector *strings)
{
    return zoo_get_children2(zh, path, watch, strings, NULL);
}

int zoo_get_acl(zhandle_t *zh, const char *path, struct ACL_vector *acl,
                struct Stat *stat)
{
    BLOCK_ON(calls_get_acl(zh, path, &answer), .acl = acl, .stat = stat);
}

int zoo_set_acl(zhandle_t *zh, const char *path, int version,
                const struct ACL_vector *acl)
{
    BLOCK_ON(calls_set_acl(zh, path, version, acl, &answer), 0);
}

int zoo_multi(zhandle_t *zh, int count, const zoo_op_t *ops,
              zoo_op_result_t *results)
{
    if (count > 0 && (ops == NULL || results == NULL)) {
        return ZBADARGUMENTS;
    }
    results_prepare_multi(count, ops, results);
    BLOCK_ON(calls_multi(zh, count, ops, &answer), .results = results,
             .results_count = count);
}

/* ---- configuration and watch removal ---- */

int zoo_wgetconfig(zhandle_t *zh, watcher_fn watcher, void *watcherCtx,
                   char *buffer, int *buffer_len, struct Stat *stat)
{
    struct watcher to = {watcher, watcherCtx};

    if (buffer_len == NULL) {
        return ZBADARGUMENTS;
    }
    BLOCK_ON(calls_get_config(zh, to, &answer), .data = buffer,
             .data_len = buffer_len, .stat = stat);
}

int zoo_getconfig(zhandle_t *zh, int watch, char *buffer, int *buffer_len,
                  struct Stat *stat)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_wgetconfig(zh, own.fn, own.context, buffer, buffer_len, stat);
}

int zoo_reconfig(zhandle_t *zh, const char *joining, const char *leaving,
                 const char *members, int64_t version, char *buffer,
                 int *buffer_len, struct Stat *stat)
{
    struct corral_reconfig change = {joining, leaving, members, version};

    if (buffer_len == NULL) {
        return ZBADARGUMENTS;
    }
    BLOCK_ON(calls_reconfig(zh, &change, &answer), .data = buffer,
             .data_len = buffer_len, .stat = stat);
}

int zoo_remove_watches(zhandle_t *zh, const char *path, ZooWatcherType wtype,
                       watcher_fn watcher, void *watcherCtx, int local)
{
    struct watch_removal removal = {.path = path,
                                    .type = (int)wtype,
                                    .watcher = {watcher, watcherCtx},
                                    .local = local};

    BLOCK_ON(calls_remove_watches(zh, &removal, &answer), 0);
}

int zoo_remove_all_watches(zhandle_t *zh, const char *path,
                           ZooWatcherType wtype, int local)
{
    struct watch_removal removal = {
        .path = path, .type = (int)wtype, .all = true, .local = local};

    BLOCK_ON(calls_remove_watches(zh, &removal, &answer), 0);
}
