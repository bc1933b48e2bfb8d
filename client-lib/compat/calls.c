/* Validates the arguments of ZooKeeper API calls, both synchronous and
 * asynchronous, and submits the corresponding libcorral requests. */
#include "client-lib/compat/calls.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/compat/adaptor.h"
#include "client-lib/compat/zookeeper/zookeeper_log.h"
#include "client-lib/watches.h"

/* The largest TTL that calls_create() accepts, in milliseconds. */
#define TTL_MAX INT64_C(0xffffffffff)
#define SHOWN_SIZE 1024 /* buffer size for a path in a log message */

struct watcher calls_default_watcher(zhandle_t *zh, int watch)
{
    struct watcher watcher = {.fn = NULL};

    if (zh != NULL && watch != 0) {
        watcher.fn = atomic_load(&zh->watcher);
        watcher.context = atomic_load(&zh->context);
    }
    return watcher;
}

static int check_handle_and_path(zhandle_t *zh, const char *path)
{
    if (zh == NULL || path == NULL) {
        return ZBADARGUMENTS;
    }
    return is_unrecoverable(zh);
}

/* Validates the handle and the path of a request. At debug level, also logs the
 * request under the name of Apache's function, because some applications search
 * the log for that name. */
static int check_and_log_request(zhandle_t *zh, const char *function,
                                 const char *path)
{
    int code = check_handle_and_path(zh, path);
    char shown[SHOWN_SIZE], server[64];

    if (code == ZOK && logLevel == ZOO_LOG_LEVEL_DEBUG) {
        (void)snprintf(shown, sizeof(shown), "%s", path);
        for (char *at = shown; *at != '\0'; at++) {
            if ((unsigned char)*at < ' ' || *at == 0x7f) {
                *at = '?'; /* prevent log injection through the path */
            }
        }
        corral_server(zh->client, server, sizeof(server));
        log_message(LOGCALLBACK(zh), ZOO_LOG_LEVEL_DEBUG, __LINE__, function,
                    "Sending request for path [%s] to %s", shown,
                    server[0] == '\0' ? "the next server" : server);
    }
    return code;
}

/* Returns the data pointer to pass to libcorral. A negative length means null
 * data, which is distinct from empty data. */
static const void *data_or_null(const char *value, int len)
{
    return len < 0 ? NULL : len == 0 ? "" : value;
}

static size_t data_length(int len)
{
    return len < 0 ? 0 : (size_t)len;
}

static bool has_ttl(int mode)
{
    return mode == CORRAL_TTL || mode == CORRAL_TTL_SEQUENTIAL;
}

int calls_create(zhandle_t *zh, const struct create_args *create,
                 const struct reply_callback *answer)
{
    struct corral_create_options options = {.kind =
                                                (enum corral_kind)create->mode};
    struct acls acls;
    int code = check_and_log_request(zh, "zoo_acreate", create->path);

    if (code != ZOK) {
        return code;
    }
    if (create->mode < 0 || create->mode > CORRAL_TTL_SEQUENTIAL ||
        (create->len > 0 && create->value == NULL)) {
        return ZBADARGUMENTS;
    }
    if (has_ttl(create->mode) ? create->ttl <= 0 || create->ttl > TTL_MAX
                              : create->ttl != -1) {
        return ZBADARGUMENTS;
    }
    options.ttl_ms = has_ttl(create->mode) ? create->ttl : 0;
    acls_init(&acls, create->acl);
    options.acl = &acls.list;
    code = corral_create(
        zh->client, create->path, data_or_null(create->value, create->len),
        data_length(create->len), &options, answer->done, answer->arg);
    acls_deinit(&acls);
    return handle_map_call_error(code);
}

int calls_delete(zhandle_t *zh, const char *path, int version,
                 const struct reply_callback *answer)
{
    int code = check_and_log_request(zh, "zoo_adelete", path);

    return code != ZOK
               ? code
               : handle_map_call_error(corral_delete(
                     zh->client, path, version, answer->done, answer->arg));
}

/* A pending read request that may set a watch. */
struct watched_read {
    struct reply_callback answer;
    struct corral_watch watch; /* watch.fn is NULL if no watch is set */
};

static void on_read_reply(void *arg, const struct corral_result *result)
{
    struct watched_read *watched = arg;

    if (watched->watch.fn != NULL) {
        watchers_request_done(watched->watch.arg);
    }
    watched->answer.done(watched->answer.arg, result);
    mem_free(watched);
}

typedef int get_fn(struct corral *client, const char *path,
                   const struct corral_watch *watch, corral_done_fn *done,
                   void *arg);

static int submit_read_with_watch(zhandle_t *zh, const char *function,
                                  get_fn *get, const char *path,
                                  struct watcher watcher,
                                  const struct reply_callback *answer)
{
    struct watched_read *watched;
    struct corral_watch watch, *taken;
    int code = check_and_log_request(zh, function, path);

    if (code != ZOK) {
        return code;
    }
    watched = MEM_NEW(struct watched_read);
    watched->answer = *answer;
    taken = watchers_acquire(zh, watcher.fn, watcher.context, &watched->watch);
    if (taken != NULL) {
        /* Pass a copy, because the reply may arrive and free `watched` before
         * the call returns. */
        watch = *taken;
        taken = &watch;
    }
    code = get(zh->client, path, taken, on_read_reply, watched);
    if (code != CORRAL_OK) {
        if (taken != NULL) {
            watchers_request_done(taken->arg);
            taken->release(taken->arg);
        }
        mem_free(watched);
    }
    return handle_map_call_error(code);
}

int calls_exists(zhandle_t *zh, const char *path, struct watcher watcher,
                 const struct reply_callback *answer)
{
    return submit_read_with_watch(zh, "zoo_awexists", corral_exists, path,
                                  watcher, answer);
}

int calls_get(zhandle_t *zh, const char *path, struct watcher watcher,
              const struct reply_callback *answer)
{
    return submit_read_with_watch(zh, "zoo_awget", corral_get, path, watcher,
                                  answer);
}

int calls_children(zhandle_t *zh, const char *path, struct watcher watcher,
                   const struct reply_callback *answer)
{
    return submit_read_with_watch(zh, "zoo_awget_children", corral_children,
                                  path, watcher, answer);
}

/* Like corral_get(), but does not prepend the chroot to path. */
static int get_without_chroot(struct corral *client, const char *path,
                              const struct corral_watch *watch,
                              corral_done_fn *done, void *arg)
{
    struct slice whole = slice_from_text(path);
    struct completion asked = {.done = done,
                               .arg = arg,
                               .extra = watch_action_create(
                                   WATCH_ACTION_SET, WATCH_DATA, whole, watch)};
    struct client_request request = {
        .op = ZK_OP_GET_DATA,
        .path_watch = {.path = whole, .watch = watch != NULL}};

    return client_submit(client, &request, &asked);
}

int calls_get_config(zhandle_t *zh, struct watcher watcher,
                     const struct reply_callback *answer)
{
    return submit_read_with_watch(zh, "zoo_awgetconfig", get_without_chroot,
                                  ZOO_CONFIG_NODE, watcher, answer);
}

int calls_reconfig(zhandle_t *zh, const struct corral_reconfig *change,
                   const struct reply_callback *answer)
{
    int code = check_and_log_request(zh, "zoo_areconfig", ZOO_CONFIG_NODE);

    return code != ZOK ? code
                       : handle_map_call_error(corral_reconfig(
                             zh->client, change, answer->done, answer->arg));
}

int calls_set(zhandle_t *zh, const struct create_args *node, int version,
              const struct reply_callback *answer)
{
    int code = check_and_log_request(zh, "zoo_aset", node->path);

    if (code != ZOK) {
        return code;
    }
    if (node->len > 0 && node->value == NULL) {
        return ZBADARGUMENTS;
    }
    return handle_map_call_error(
        corral_set(zh->client, node->path, data_or_null(node->value, node->len),
                   data_length(node->len), version, answer->done, answer->arg));
}

int calls_sync(zhandle_t *zh, const char *path,
               const struct reply_callback *answer)
{
    int code = check_and_log_request(zh, "zoo_async", path);

    return code != ZOK ? code
                       : handle_map_call_error(corral_sync(
                             zh->client, path, answer->done, answer->arg));
}

int calls_get_acl(zhandle_t *zh, const char *path,
                  const struct reply_callback *answer)
{
    int code = check_and_log_request(zh, "zoo_aget_acl", path);

    return code != ZOK ? code
                       : handle_map_call_error(corral_get_acl(
                             zh->client, path, answer->done, answer->arg));
}

int calls_set_acl(zhandle_t *zh, const char *path, int version,
                  const struct ACL_vector *acl,
                  const struct reply_callback *answer)
{
    struct acls acls;
    int code = check_and_log_request(zh, "zoo_aset_acl", path);

    if (code != ZOK) {
        return code;
    }
    acls_init(&acls, acl);
    code = corral_set_acl(zh->client, path, &acls.list, version, answer->done,
                          answer->arg);
    acls_deinit(&acls);
    return handle_map_call_error(code);
}

int calls_add_auth(zhandle_t *zh, const char *scheme, const char *cert, int len,
                   const struct reply_callback *answer)
{
    int code = check_handle_and_path(zh, scheme);

    if (code != ZOK) {
        return code;
    }
    return handle_map_call_error(corral_add_auth(
        zh->client, scheme, cert == NULL ? "" : cert,
        cert == NULL ? 0 : data_length(len), answer->done, answer->arg));
}

/* ---- multi ---- */

static bool is_create(int type)
{
    return type == ZOO_CREATE_OP || type == ZOO_CREATE2_OP ||
           type == ZOO_CREATE_CONTAINER_OP || type == ZOO_CREATE_TTL_OP;
}

static int convert_multi_op(const zoo_op_t *from, struct corral_op *to,
                            struct acls *acls)
{
    acls_init(acls, NULL);
    if (is_create(from->type)) {
        acls_init(acls, from->create_op.acl);
        *to = (struct corral_op){
            .type = CORRAL_OP_CREATE,
            .path = from->create_op.path,
            .data = data_or_null(from->create_op.data, from->create_op.datalen),
            .len = data_length(from->create_op.datalen),
            .create = {.kind = (enum corral_kind)from->create_op.flags,
                       .ttl_ms = has_ttl(from->create_op.flags)
                                     ? from->create_op.ttl
                                     : 0,
                       .acl = &acls->list}};
        return from->create_op.flags < 0 ||
                       from->create_op.flags > CORRAL_TTL_SEQUENTIAL
                   ? ZBADARGUMENTS
                   : ZOK;
    }
    switch (from->type) {
        case ZOO_DELETE_OP:
            *to = (struct corral_op){.type = CORRAL_OP_DELETE,
                                     .path = from->delete_op.path,
                                     .version = from->delete_op.version};
            return ZOK;
        case ZOO_SETDATA_OP:
            *to = (struct corral_op){
                .type = CORRAL_OP_SET,
                .path = from->set_op.path,
                .data = data_or_null(from->set_op.data, from->set_op.datalen),
                .len = data_length(from->set_op.datalen),
                .version = from->set_op.version};
            return ZOK;
        case ZOO_CHECK_OP:
            *to = (struct corral_op){.type = CORRAL_OP_CHECK,
                                     .path = from->check_op.path,
                                     .version = from->check_op.version};
            return ZOK;
        default:
            return ZUNIMPLEMENTED;
    }
}

int calls_multi(zhandle_t *zh, int count, const zoo_op_t *ops,
                const struct reply_callback *answer)
{
    struct corral_op *converted;
    struct acls *acls; /* ACLs of the create operations */
    size_t made = 0;
    int code = check_handle_and_path(zh, "/");

    if (code != ZOK) {
        return code;
    }
    if (count < 0 || (count > 0 && ops == NULL)) {
        return ZBADARGUMENTS;
    }
    if (logLevel == ZOO_LOG_LEVEL_DEBUG) {
        log_message(LOGCALLBACK(zh), ZOO_LOG_LEVEL_DEBUG, __LINE__,
                    "zoo_amulti", "Sending multi request with %d subrequests",
                    count);
    }
    converted = MEM_ARRAY(struct corral_op, (size_t)count + 1);
    acls = MEM_ARRAY(struct acls, (size_t)count + 1);
    while (code == ZOK && made < (size_t)count) {
        code = convert_multi_op(&ops[made], &converted[made], &acls[made]);
        made++;
    }
    if (code == ZOK) {
        code = handle_map_call_error(corral_multi(
            zh->client, converted, (size_t)count, answer->done, answer->arg));
    }
    /* Apache's client reports an invalid operation as a marshalling error. */
    if (code == ZBADARGUMENTS) {
        code = ZMARSHALLINGERROR;
    }
    while (made > 0) {
        acls_deinit(&acls[--made]);
    }
    mem_free(acls);
    mem_free(converted);
    return code;
}

/* ---- watch removal ---- */

/* The arguments and result of a check for whether the watches to be removed
 * exist. Apache's API must return ZNOWATCHER synchronously, but only the
 * client's thread may access the watches, so the check runs on that thread. */
struct watch_lookup {
    zhandle_t *zh;
    const struct watch_removal *removal;
    const struct corral_watch *watch;
    int code;
};

static void watch_lookup(void *arg)
{
    struct watch_lookup *watch_lookup = arg;
    const struct corral *client = watch_lookup->zh->client;
    struct full_path whole;

    watch_lookup->code =
        full_path_init(&whole, client, watch_lookup->removal->path, false);
    if (watch_lookup->code == CORRAL_OK) {
        if (!watches_has_matching(client->conn.session.watches, whole.path,
                                  watch_lookup->removal->type,
                                  watch_lookup->watch)) {
            watch_lookup->code = CORRAL_NO_WATCHER;
        }
        full_path_deinit(&whole);
    }
}

/* A pending watch removal: the application's callback, and the watcher
 * reference to release when the reply arrives. */
struct pending_removal {
    struct reply_callback answer;
    void *interest;
};

static void removal_done(void *arg, const struct corral_result *result)
{
    struct pending_removal *removal_done = arg;

    if (removal_done->interest != NULL) {
        watchers_release(removal_done->interest);
    }
    removal_done->answer.done(removal_done->answer.arg, result);
    mem_free(removal_done);
}

int calls_remove_watches(zhandle_t *zh, const struct watch_removal *removal,
                         const struct reply_callback *answer)
{
    struct corral_watch watch, *found = NULL;
    struct watch_lookup lookup = {.zh = zh, .removal = removal};
    struct pending_removal *rest;
    struct full_path whole;
    int code;

    if (zh != NULL && stamp_predates_fork(zh->stamp)) {
        return ZINVALIDSTATE;
    }
    if (zh == NULL ||
        full_path_init(&whole, zh->client, removal->path, false) != CORRAL_OK) {
        return ZBADARGUMENTS;
    }
    full_path_deinit(&whole);
    code = removal->local == 0 ? is_unrecoverable(zh) : ZOK;
    if (code != ZOK) {
        return code;
    }
    if (!removal->all) {
        found = watchers_find(zh, removal->watcher.fn, removal->watcher.context,
                              &watch);
        if (found == NULL) {
            return ZNOWATCHER;
        }
    }
    lookup.watch = found;
    (void)check_and_log_request(zh, "zoo_aremove_watches", removal->path);
    code = adaptor_run_on_client(zh, watch_lookup, &lookup) ? lookup.code
                                                            : CORRAL_CLOSING;
    if (code == CORRAL_OK) {
        rest = MEM_NEW(struct pending_removal);
        *rest = (struct pending_removal){
            .answer = *answer, .interest = found == NULL ? NULL : found->arg};
        code = corral_remove_watches(
            zh->client, removal->path,
            removal->type |
                (removal->local == 0 ? 0 : (int)CORRAL_WATCHES_LOCAL),
            found, removal_done, rest);
        if (code == CORRAL_OK) {
            return ZOK;
        }
        mem_free(rest);
    }
    if (found != NULL) {
        watchers_release(found->arg);
    }
    return handle_map_call_error(code);
}
