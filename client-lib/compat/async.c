/* Implements the asynchronous ZooKeeper API calls, which report their results
 * to a completion callback. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/compat/adaptor.h"
#include "client-lib/compat/calls.h"

/* The signature of a completion callback. Each value is named after the
 * corresponding member of the union in struct app_completion. */
enum completion_type {
    ANSWERS_nothing,
    ANSWERS_stat,
    ANSWERS_data,
    ANSWERS_strings,
    ANSWERS_strings_stat,
    ANSWERS_string,
    ANSWERS_string_stat,
    ANSWERS_acl
};

/* A pending completion callback. */
struct app_completion {
    struct delivery base;
    enum completion_type answers;
    union {
        void_completion_t nothing;
        stat_completion_t stat;
        data_completion_t data;
        strings_completion_t strings;
        strings_stat_completion_t strings_stat;
        string_completion_t string;
        string_stat_completion_t string_stat;
        acl_completion_t acl;
    } fn;
    const void *data;
    int results_count; /* number of operations in a multi */
    zoo_op_result_t *results;
};

static void on_reply(void *arg, const struct corral_result *result)
{
    struct app_completion *completion = arg;

    watchers_notify_session_error(completion->base.zh, result->code);
    adaptor_deliver(&completion->base, result);
}

/* Invokes the application's completion callback directly on the client's
 * thread, because queued callbacks often wait for this completion. Apache's
 * library does not queue this completion either. */
static void complete_on_client_thread(void *arg,
                                      const struct corral_result *result)
{
    struct app_completion *completion = arg;

    watchers_notify_session_error(completion->base.zh, result->code);
    completion->base.result = result;
    completion->base.run(&completion->base);
}

static void fill_multi_results(struct app_completion *completion)
{
    const struct corral_result *result = completion->base.result;

    results_copy_multi(completion->results_count, completion->results, result);
    /* If the multi failed without per-operation results, report its error for
     * every operation. */
    for (int i = 0; result->parts_count == 0 && i < completion->results_count;
         i++) {
        completion->results[i] =
            (zoo_op_result_t){.err = handle_map_reply_error(result->code)};
    }
}

/* Invokes the application's completion callback and frees the completion. The
 * callback's arguments are valid only during the call. */
static void invoke_completion(struct delivery *delivery)
{
    struct app_completion *completion =
        (struct app_completion *)(void *)delivery;
    const struct corral_result *result = delivery->result;
    const void *data = completion->data;
    struct String_vector names = {.count = (int32_t)result->names_count,
                                  .data = (char **)(uintptr_t)result->names};
    struct ACL_vector acl = {.count = 0};
    struct Stat stat = {.version = 0};
    int rc = handle_map_reply_error(result->code);
    bool ok;

    if (completion->answers == ANSWERS_acl && rc == ZOK &&
        results_copy_acl(result, &acl) != 0) {
        rc = ZSYSTEMERROR;
    }
    if (completion->results != NULL) {
        fill_multi_results(completion);
    }
    if (result->stat != NULL) {
        results_copy_stat(result->stat, &stat);
    }
    ok = rc == ZOK;
    switch (completion->fn.nothing == NULL ? -1 : (int)completion->answers) {
        case ANSWERS_nothing:
            completion->fn.nothing(rc, data);
            break;
        case ANSWERS_stat:
            completion->fn.stat(rc, ok ? &stat : NULL, data);
            break;
        case ANSWERS_data:
            completion->fn.data(rc, ok ? result->data : NULL,
                                !ok                    ? 0
                                : result->data == NULL ? -1
                                                       : (int)result->data_len,
                                ok ? &stat : NULL, data);
            break;
        case ANSWERS_strings:
            completion->fn.strings(rc, ok ? &names : NULL, data);
            break;
        case ANSWERS_strings_stat:
            completion->fn.strings_stat(rc, ok ? &names : NULL,
                                        ok ? &stat : NULL, data);
            break;
        case ANSWERS_string:
            completion->fn.string(rc, ok ? result->path : NULL, data);
            break;
        case ANSWERS_string_stat:
            completion->fn.string_stat(rc, ok ? result->path : NULL,
                                       ok ? &stat : NULL, data);
            break;
        case ANSWERS_acl:
            completion->fn.acl(rc, ok ? &acl : NULL, ok ? &stat : NULL, data);
            break;
        default: /* the application passed no callback */
            break;
    }
    (void)deallocate_ACL_vector(&acl);
    mem_free(completion);
}

static struct app_completion *begin_async_call(zhandle_t *zh,
                                               enum completion_type answers,
                                               const void *data,
                                               struct reply_callback *answer)
{
    struct app_completion *completion = MEM_NEW(struct app_completion);

    adaptor_enter(zh);
    completion->base.zh = zh;
    completion->base.run = invoke_completion;
    completion->answers = answers;
    completion->data = data;
    *answer = (struct reply_callback){.done = on_reply, .arg = completion};
    return completion;
}

/* Finishes an asynchronous call and returns code. If the call failed, frees the
 * completion without invoking it. */
static int end_async_call(zhandle_t *zh, int code,
                          struct app_completion *completion)
{
    adaptor_leave(zh);
    if (code != ZOK) {
        mem_free(completion);
    }
    return code;
}

/* Expands to the body of an asynchronous API function that has the parameters
 * zh, completion and data. type names the completion's member of the union.
 * call is the expression that submits the request, and must pass &answer. */
#define ASYNC_CALL(type, call)                               \
    struct reply_callback answer;                            \
    struct app_completion *rest =                            \
        begin_async_call(zh, ANSWERS_##type, data, &answer); \
                                                             \
    rest->fn.type = completion;                              \
    return end_async_call(zh, call, rest)

/* ---- create ---- */

int zoo_acreate_ttl(zhandle_t *zh, const char *path, const char *value,
                    int valuelen, const struct ACL_vector *acl, int mode,
                    int64_t ttl, string_completion_t completion,
                    const void *data)
{
    struct create_args create = {path, value, valuelen, acl, mode, ttl};

    ASYNC_CALL(string, calls_create(zh, &create, &answer));
}

int zoo_acreate(zhandle_t *zh, const char *path, const char *value,
                int valuelen, const struct ACL_vector *acl, int mode,
                string_completion_t completion, const void *data)
{
    return zoo_acreate_ttl(zh, path, value, valuelen, acl, mode, -1, completion,
                           data);
}

int zoo_acreate2_ttl(zhandle_t *zh, const char *path, const char *value,
                     int valuelen, const struct ACL_vector *acl, int mode,
                     int64_t ttl, string_stat_completion_t completion,
                     const void *data)
{
    struct create_args create = {path, value, valuelen, acl, mode, ttl};

    ASYNC_CALL(string_stat, calls_create(zh, &create, &answer));
}

int zoo_acreate2(zhandle_t *zh, const char *path, const char *value,
                 int valuelen, const struct ACL_vector *acl, int mode,
                 string_stat_completion_t completion, const void *data)
{
    return zoo_acreate2_ttl(zh, path, value, valuelen, acl, mode, -1,
                            completion, data);
}

/* ---- other znode operations ---- */

int zoo_adelete(zhandle_t *zh, const char *path, int version,
                void_completion_t completion, const void *data)
{
    ASYNC_CALL(nothing, calls_delete(zh, path, version, &answer));
}

int zoo_awexists(zhandle_t *zh, const char *path, watcher_fn watcher,
                 void *watcherCtx, stat_completion_t completion,
                 const void *data)
{
    struct watcher to = {watcher, watcherCtx};

    ASYNC_CALL(stat, calls_exists(zh, path, to, &answer));
}

int zoo_aexists(zhandle_t *zh, const char *path, int watch,
                stat_completion_t completion, const void *data)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_awexists(zh, path, own.fn, own.context, completion, data);
}

int zoo_awget(zhandle_t *zh, const char *path, watcher_fn watcher,
              void *watcherCtx, data_completion_t completion, const void *data)
{
    struct watcher to = {watcher, watcherCtx};

    ASYNC_CALL(data, calls_get(zh, path, to, &answer));
}

int zoo_aget(zhandle_t *zh, const char *path, int watch,
             data_completion_t completion, const void *data)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_awget(zh, path, own.fn, own.context, completion, data);
}

int zoo_aset(zhandle_t *zh, const char *path, const char *buffer, int buflen,
             int version, stat_completion_t completion, const void *data)
{
    struct create_args node = {.path = path, .value = buffer, .len = buflen};

    ASYNC_CALL(stat, calls_set(zh, &node, version, &answer));
}

int zoo_awget_children(zhandle_t *zh, const char *path, watcher_fn watcher,
                       void *watcherCtx, strings_completion_t completion,
                       const void *data)
{
    struct watcher to = {watcher, watcherCtx};

    ASYNC_CALL(strings, calls_children(zh, path, to, &answer));
}

int zoo_aget_children(zhandle_t *zh, const char *path, int watch,
                      strings_completion_t completion, const void *data)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_awget_children(zh, path, own.fn, own.context, completion, data);
}

int zoo_awget_children2(zhandle_t *zh, const char *path, watcher_fn watcher,
                        void *watcherCtx, strings_stat_completion_t completion,
                        const void *data)
{
    struct watcher to = {watcher, watcherCtx};

    ASYNC_CALL(strings_stat, calls_children(zh, path, to, &answer));
}

int zoo_aget_children2(zhandle_t *zh, const char *path, int watch,
                       strings_stat_completion_t completion, const void *data)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_awget_children2(zh, path, own.fn, own.context, completion, data);
}

int zoo_async(zhandle_t *zh, const char *path, string_completion_t completion,
              const void *data)
{
    ASYNC_CALL(string, calls_sync(zh, path, &answer));
}

int zoo_aget_acl(zhandle_t *zh, const char *path, acl_completion_t completion,
                 const void *data)
{
    ASYNC_CALL(acl, calls_get_acl(zh, path, &answer));
}

int zoo_aset_acl(zhandle_t *zh, const char *path, int version,
                 struct ACL_vector *acl, void_completion_t completion,
                 const void *data)
{
    ASYNC_CALL(nothing, calls_set_acl(zh, path, version, acl, &answer));
}

int zoo_amulti(zhandle_t *zh, int count, const zoo_op_t *ops,
               zoo_op_result_t *results, void_completion_t completion,
               const void *data)
{
    struct reply_callback answer;
    struct app_completion *rest;

    if (count > 0 && (ops == NULL || results == NULL)) {
        return ZBADARGUMENTS;
    }
    rest = begin_async_call(zh, ANSWERS_nothing, data, &answer);
    rest->fn.nothing = completion;
    rest->results_count = count;
    rest->results = results;
    results_prepare_multi(count, ops, results);
    return end_async_call(zh, calls_multi(zh, count, ops, &answer), rest);
}

/* ---- configuration, authentication and watch removal ---- */

int zoo_awgetconfig(zhandle_t *zh, watcher_fn watcher, void *watcherCtx,
                    data_completion_t completion, const void *data)
{
    struct watcher to = {watcher, watcherCtx};

    ASYNC_CALL(data, calls_get_config(zh, to, &answer));
}

int zoo_agetconfig(zhandle_t *zh, int watch, data_completion_t completion,
                   const void *data)
{
    struct watcher own = calls_default_watcher(zh, watch);

    return zoo_awgetconfig(zh, own.fn, own.context, completion, data);
}

int zoo_areconfig(zhandle_t *zh, const char *joining, const char *leaving,
                  const char *members, int64_t version, data_completion_t dc,
                  const void *data)
{
    struct corral_reconfig change = {joining, leaving, members, version};
    data_completion_t completion = dc;

    ASYNC_CALL(data, calls_reconfig(zh, &change, &answer));
}

int zoo_add_auth(zhandle_t *zh, const char *scheme, const char *cert,
                 int certLen, void_completion_t completion, const void *data)
{
    struct reply_callback answer;
    struct app_completion *rest =
        begin_async_call(zh, ANSWERS_nothing, data, &answer);

    rest->fn.nothing = completion;
    answer.done = complete_on_client_thread;
    return end_async_call(
        zh, calls_add_auth(zh, scheme, cert, certLen, &answer), rest);
}

/* Submits the removal of watches. Apache's API declares the completion as a
 * pointer to a function pointer, but applications pass the function itself. */
static int remove_watches(zhandle_t *zh, const struct watch_removal *removal,
                          void_completion_t *callback, const void *data)
{
    void_completion_t completion = NULL;

    memcpy(&completion, &callback, sizeof(completion));
    ASYNC_CALL(nothing, calls_remove_watches(zh, removal, &answer));
}

int zoo_aremove_watches(zhandle_t *zh, const char *path, ZooWatcherType wtype,
                        watcher_fn watcher, void *watcherCtx, int local,
                        void_completion_t *completion, const void *data)
{
    struct watch_removal removal = {.path = path,
                                    .type = (int)wtype,
                                    .watcher = {watcher, watcherCtx},
                                    .local = local};

    return remove_watches(zh, &removal, completion, data);
}

int zoo_aremove_all_watches(zhandle_t *zh, const char *path,
                            ZooWatcherType wtype, int local,
                            void_completion_t *completion, const void *data)
{
    struct watch_removal removal = {
        .path = path, .type = (int)wtype, .all = true, .local = local};

    return remove_watches(zh, &removal, completion, data);
}
