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
#define TTL_MAX 1095216660480
#define SHOWN_SIZE 1024 /* buffer size for a path in a log message */

struct watcher calls_watcher(zhandle_t *zh, int watch)
{
    struct watcher watcher = {.fn = NULL};

    if (zh != NULL && watch != 0) {
        watcher.fn = atomic_load(&zh->watcher);
        watcher.context = atomic_load(&zh->context);
    }
    return watcher;
}

static int check(zhandle_t *zh, const char *path)
{
    if (zh == NULL || path == NULL) {
        return ZBADARGUMENTS;
    }
    return is_unrecoverable(zh);
}

/* Validates the handle and the path of a request. At debug level, also logs the
 * request under the name of Apache's function, because some applications search
 * the log for that name. */
static int begin(zhandle_t *zh, const char *function, const char *path)
{
    int code = check(zh, path);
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
static const void *data_of(const char *value, int len)
{
    return len < 0 ? NULL : len == 0 ? "" : value;
}

static size_t len_of(int len)
{
    return len < 0 ? 0 : (size_t)len;
}

static bool has_ttl(int mode)
{
    return mode == CORRAL_TTL || mode == CORRAL_TTL_SEQUENTIAL;
}

int calls_create(zhandle_t *zh, const struct create *create,
                 const struct answer *answer)
{
    struct corral_create_options options = {.kind =
                                                (enum corral_kind)create->mode};
    struct acls acls;
    int code = begin(zh, "zoo_acreate", create->path);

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
        zh->client, create->path, data_of(create->value, create->len),
        len_of(create->len), &options, answer->done, answer->arg);
    acls_finish(&acls);
    return handle_call_code(code);
}

int calls_delete(zhandle_t *zh, const char *path, int version,
                 const struct answer *answer)
{
    int code = begin(zh, "zoo_adelete", path);

    return code != ZOK
               ? code
               : handle_call_code(corral_delete(zh->client, path, version,
                                                answer->done, answer->arg));
}

/* A pending read request that may set a watch. */
struct watched {
    struct answer answer;
    struct corral_watch watch; /* watch.fn is NULL if no watch is set */
};

static void settled(void *arg, const struct corral_result *result)
{
    struct watched *watched = arg;

    if (watched->watch.fn != NULL) {
        watchers_settled(watched->watch.arg);
    }
    watched->answer.done(watched->answer.arg, result);
    mem_free(watched);
}

typedef int get_fn(struct corral *client, const char *path,
                   const struct corral_watch *watch, corral_done_fn *done,
                   void *arg);

static int ask_watched(zhandle_t *zh, const char *function, get_fn *get,
                       const char *path, struct watcher watcher,
                       const struct answer *answer)
{
    struct watched *watched;
    struct corral_watch watch, *taken;
    int code = begin(zh, function, path);

    if (code != ZOK) {
        return code;
    }
    watched = MEM_NEW(struct watched);
    watched->answer = *answer;
    taken = watchers_take(zh, watcher.fn, watcher.context, &watched->watch);
    if (taken != NULL) {
        /* Pass a copy, because the reply may arrive and free `watched` before
         * the call returns. */
        watch = *taken;
        taken = &watch;
    }
    code = get(zh->client, path, taken, settled, watched);
    if (code != CORRAL_OK) {
        if (taken != NULL) {
            watchers_settled(taken->arg);
            taken->release(taken->arg);
        }
        mem_free(watched);
    }
    return handle_call_code(code);
}

int calls_exists(zhandle_t *zh, const char *path, struct watcher watcher,
                 const struct answer *answer)
{
    return ask_watched(zh, "zoo_awexists", corral_exists, path, watcher,
                       answer);
}

int calls_get(zhandle_t *zh, const char *path, struct watcher watcher,
              const struct answer *answer)
{
    return ask_watched(zh, "zoo_awget", corral_get, path, watcher, answer);
}

int calls_children(zhandle_t *zh, const char *path, struct watcher watcher,
                   const struct answer *answer)
{
    return ask_watched(zh, "zoo_awget_children", corral_children, path, watcher,
                       answer);
}

/* Like corral_get(), but does not prepend the chroot to path. */
static int get_whole(struct corral *client, const char *path,
                     const struct corral_watch *watch, corral_done_fn *done,
                     void *arg)
{
    struct slice whole = slice_from_text(path);
    struct completion asked = {
        .done = done,
        .arg = arg,
        .extra = extra_create(EXTRA_WATCH, WATCH_DATA, whole, watch)};
    struct client_request request = {
        .op = ZK_OP_GET_DATA,
        .path_watch = {.path = whole, .watch = watch != NULL}};

    return client_submit(client, &request, &asked);
}

int calls_get_config(zhandle_t *zh, struct watcher watcher,
                     const struct answer *answer)
{
    return ask_watched(zh, "zoo_awgetconfig", get_whole, ZOO_CONFIG_NODE,
                       watcher, answer);
}

int calls_reconfig(zhandle_t *zh, const struct corral_reconfig *change,
                   const struct answer *answer)
{
    int code = begin(zh, "zoo_areconfig", ZOO_CONFIG_NODE);

    return code != ZOK ? code
                       : handle_call_code(corral_reconfig(
                             zh->client, change, answer->done, answer->arg));
}

int calls_set(zhandle_t *zh, const struct create *node, int version,
              const struct answer *answer)
{
    int code = begin(zh, "zoo_aset", node->path);

    if (code != ZOK) {
        return code;
    }
    if (node->len > 0 && node->value == NULL) {
        return ZBADARGUMENTS;
    }
    return handle_call_code(
        corral_set(zh->client, node->path, data_of(node->value, node->len),
                   len_of(node->len), version, answer->done, answer->arg));
}

int calls_sync(zhandle_t *zh, const char *path, const struct answer *answer)
{
    int code = begin(zh, "zoo_async", path);

    return code != ZOK ? code
                       : handle_call_code(corral_sync(
                             zh->client, path, answer->done, answer->arg));
}

int calls_get_acl(zhandle_t *zh, const char *path, const struct answer *answer)
{
    int code = begin(zh, "zoo_aget_acl", path);

    return code != ZOK ? code
                       : handle_call_code(corral_get_acl(
                             zh->client, path, answer->done, answer->arg));
}

int calls_set_acl(zhandle_t *zh, const char *path, int version,
                  const struct ACL_vector *acl, const struct answer *answer)
{
    struct acls acls;
    int code = begin(zh, "zoo_aset_acl", path);

    if (code != ZOK) {
        return code;
    }
    acls_init(&acls, acl);
    code = corral_set_acl(zh->client, path, &acls.list, version, answer->done,
                          answer->arg);
    acls_finish(&acls);
    return handle_call_code(code);
}

int calls_add_auth(zhandle_t *zh, const char *scheme, const char *cert, int len,
                   const struct answer *answer)
{
    int code = check(zh, scheme);

    if (code != ZOK) {
        return code;
    }
    return handle_call_code(corral_add_auth(
        zh->client, scheme, cert == NULL ? "" : cert,
        cert == NULL ? 0 : len_of(len), answer->done, answer->arg));
}

/* ---- multi ---- */

static bool is_create(int type)
{
    return type == ZOO_CREATE_OP || type == ZOO_CREATE2_OP ||
           type == ZOO_CREATE_CONTAINER_OP || type == ZOO_CREATE_TTL_OP;
}

static int convert(const zoo_op_t *from, struct corral_op *to,
                   struct acls *acls)
{
    acls_init(acls, NULL);
    if (is_create(from->type)) {
        acls_init(acls, from->create_op.acl);
        *to = (struct corral_op){
            .type = CORRAL_OP_CREATE,
            .path = from->create_op.path,
            .data = data_of(from->create_op.data, from->create_op.datalen),
            .len = len_of(from->create_op.datalen),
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
                .data = data_of(from->set_op.data, from->set_op.datalen),
                .len = len_of(from->set_op.datalen),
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
                const struct answer *answer)
{
    struct corral_op *converted;
    struct acls *acls; /* ACLs of the create operations */
    size_t made = 0;
    int code = check(zh, "/");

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
        code = convert(&ops[made], &converted[made], &acls[made]);
        made++;
    }
    if (code == ZOK) {
        code = handle_call_code(corral_multi(
            zh->client, converted, (size_t)count, answer->done, answer->arg));
    }
    /* Apache's client reports an invalid operation as a marshalling error. */
    if (code == ZBADARGUMENTS) {
        code = ZMARSHALLINGERROR;
    }
    while (made > 0) {
        acls_finish(&acls[--made]);
    }
    mem_free(acls);
    mem_free(converted);
    return code;
}

/* ---- watch removal ---- */

/* A check, run on the client's thread, for whether matching watches exist. Only
 * that thread may access the watches, but Apache's API reports ZNOWATCHER
 * synchronously. */
struct look {
    zhandle_t *zh;
    const struct removal *removal;
    const struct corral_watch *watch;
    int code;
};

static void look(void *arg)
{
    struct look *look = arg;
    const struct corral *client = look->zh->client;
    struct full_path whole;

    look->code = full_path_init(&whole, client, look->removal->path, false);
    if (look->code == CORRAL_OK) {
        if (!watches_has(client->conn.session.watches, whole.path,
                         look->removal->type, look->watch)) {
            look->code = CORRAL_NO_WATCHER;
        }
        full_path_finish(&whole);
    }
}

/* A pending watch removal: the application's callback, and the watcher
 * reference to release when the reply arrives. */
struct removed {
    struct answer answer;
    void *interest;
};

static void removed(void *arg, const struct corral_result *result)
{
    struct removed *removed = arg;

    if (removed->interest != NULL) {
        watchers_release(removed->interest);
    }
    removed->answer.done(removed->answer.arg, result);
    mem_free(removed);
}

int calls_remove_watches(zhandle_t *zh, const struct removal *removal,
                         const struct answer *answer)
{
    struct corral_watch watch, *found = NULL;
    struct look sight = {.zh = zh, .removal = removal};
    struct removed *rest;
    struct full_path whole;
    int code;

    if (zh != NULL && process_inherited(zh->stamp)) {
        return ZINVALIDSTATE;
    }
    if (zh == NULL ||
        full_path_init(&whole, zh->client, removal->path, false) != CORRAL_OK) {
        return ZBADARGUMENTS;
    }
    full_path_finish(&whole);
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
    sight.watch = found;
    (void)begin(zh, "zoo_aremove_watches", removal->path);
    code = adaptor_call(zh, look, &sight) ? sight.code : CORRAL_CLOSING;
    if (code == CORRAL_OK) {
        rest = MEM_NEW(struct removed);
        *rest = (struct removed){.answer = *answer,
                                 .interest = found == NULL ? NULL : found->arg};
        code = corral_remove_watches(
            zh->client, removal->path,
            removal->type |
                (removal->local == 0 ? 0 : (int)CORRAL_WATCHES_LOCAL),
            found, removed, rest);
        if (code == CORRAL_OK) {
            return ZOK;
        }
        mem_free(rest);
    }
    if (found != NULL) {
        watchers_release(found->arg);
    }
    return handle_call_code(code);
}
