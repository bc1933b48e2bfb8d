/* Implements the asynchronous API. Each function validates its arguments,
 * builds a request and submits it to the client's inbox. corral_multi() is in
 * multi.c. */
#include "client-lib/api.h"

#include "base/array_size.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/find_nodes.h"
#include "client-lib/queue_reads.h"
#include "client-lib/reason.h"
#include "client-lib/recipe_support.h"
#include "client-lib/report.h"
#include "client-lib/sized.h"
#include "client-lib/watches.h"

SIZED_ASSERT_NO_PADDING(struct corral_create_options, priority);

/* Checks the client and rejects oversized data early, so that later size
 * calculations cannot overflow. */
static int check_size(const struct corral *client, size_t size)
{
    int code = client_check_usable(client);

    if (code == CORRAL_OK && size > client->options.request_size_max) {
        return reason_too_big(size, client->options.request_size_max,
                              "request_size_max");
    }
    return code;
}

bool api_is_sequential(const struct corral_create_options *options)
{
    return options->kind == CORRAL_PERSISTENT_SEQUENTIAL ||
           options->kind == CORRAL_EPHEMERAL_SEQUENTIAL ||
           options->kind == CORRAL_TTL_SEQUENTIAL;
}

void acl_copy_deinit(struct acl_copy *copy)
{
    mem_free(copy->owned);
}

int acl_copy_init(struct acl_copy *copy, const struct corral *client,
                  const struct corral_acl_list *list, const struct zk_acl **acl,
                  size_t *count)
{
    struct zk_acl *items = copy->small;
    int code = client_check_usable(client);

    copy->owned = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    if (list->count > client->options.request_size_max ||
        (list->count > 0 && list->items == NULL)) {
        return reason_bad_arguments(
            "invalid ACL: too many entries, or items is NULL");
    }
    if (list->count > ARRAY_SIZE(copy->small)) {
        copy->owned = MEM_ARRAY(struct zk_acl, list->count);
        items = copy->owned;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct corral_acl *from = &list->items[i];

        if (from->scheme == NULL || from->id == NULL) {
            acl_copy_deinit(copy);
            return reason_bad_arguments(
                "invalid ACL: the scheme and id of an entry must not be NULL");
        }
        items[i] = (struct zk_acl){
            .perms = from->perms,
            .id = {slice_from_text(from->scheme), slice_from_text(from->id)},
        };
    }
    *acl = items;
    *count = list->count;
    return CORRAL_OK;
}

int api_build_create_request(const struct corral *client,
                             const struct corral_create_options *options,
                             struct client_request *request,
                             struct acl_copy *acl)
{
    struct corral_acl_list list;
    int code = client_check_usable(client);

    if (code != CORRAL_OK) {
        return code;
    }
    if (options->queue != NULL) {
        return reason_bad_arguments(
            "only a CORRAL_OP_PUT operation takes a queue");
    }
    list = options->acl != NULL ? *options->acl : client_default_acl(client);
    *request = (struct client_request){.op = ZK_OP_CREATE2};
    switch (options->kind) {
        case CORRAL_PERSISTENT:
        case CORRAL_EPHEMERAL:
        case CORRAL_PERSISTENT_SEQUENTIAL:
        case CORRAL_EPHEMERAL_SEQUENTIAL:
            break;
        case CORRAL_CONTAINER:
            request->op = ZK_OP_CREATE_CONTAINER;
            break;
        case CORRAL_TTL:
        case CORRAL_TTL_SEQUENTIAL:
            request->op = ZK_OP_CREATE_TTL;
            request->create.ttl = options->ttl_ms;
            break;
        default: /* the application passed an invalid value */
            return reason_bad_arguments(
                "invalid znode kind %d: expected a value of enum corral_kind",
                (int)options->kind);
    }
    request->create.flags = (int32_t)options->kind;
    return acl_copy_init(acl, client, &list, &request->create.acl,
                         &request->create.acl_count);
}

int corral_create_sized(struct corral *client, const char *path,
                        const void *data, size_t len,
                        const struct corral_create_options *given,
                        corral_done_fn *done, void *arg, size_t size)
{
    struct corral_create_options full = {.kind = CORRAL_PERSISTENT};
    struct completion asked = {.done = done, .arg = arg};
    struct client_request request;
    struct full_path whole;
    struct acl_copy acl = {0};
    int code = given == NULL ? CORRAL_OK
                             : sized_copy(&full, sizeof(full), given, size);

    if (code == CORRAL_OK) {
        code = api_build_create_request(client, &full, &request, &acl);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    code = check_size(client, len);
    if (code == CORRAL_OK) {
        code = full_path_init(&whole, client, path, api_is_sequential(&full));
    }
    if (code == CORRAL_OK) {
        request.create.path = whole.path;
        request.create.data = api_data_slice(data, len);
        code = client_submit(client, &request, &asked);
        full_path_deinit(&whole);
    }
    acl_copy_deinit(&acl);
    return code;
}

/* A watch that a request sets or removes. */
struct watch_args {
    enum watch_action_kind kind;
    /* the watch type, as in the `what` field of struct watch_action */
    int what;
    const struct corral_watch *watch;
};

/* Prepends the chroot to path, stores the result in the request's *field, and
 * submits the request. watching may be NULL. On failure, the caller retains
 * ownership of the watch. */
static int submit_path_request(struct corral *client,
                               struct client_request *request,
                               struct slice *field, const char *path,
                               const struct watch_args *watching,
                               corral_done_fn *done, void *arg)
{
    struct completion asked = {.done = done, .arg = arg};
    struct full_path whole;
    int code = full_path_init(&whole, client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    *field = whole.path;
    if (watching != NULL) {
        asked.extra = watch_action_create(watching->kind, watching->what,
                                          whole.path, watching->watch);
    }
    code = client_submit(client, request, &asked);
    full_path_deinit(&whole);
    return code;
}

int corral_delete(struct corral *client, const char *path, int32_t version,
                  corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_DELETE,
                                     .path_version.version = version};

    return submit_path_request(client, &request, &request.path_version.path,
                               path, NULL, done, arg);
}

int corral_set(struct corral *client, const char *path, const void *data,
               size_t len, int32_t version, corral_done_fn *done, void *arg)
{
    struct client_request request = {
        .op = ZK_OP_SET_DATA,
        .set_data = {.data = api_data_slice(data, len), .version = version}};
    int code = check_size(client, len);

    return code != CORRAL_OK
               ? code
               : submit_path_request(client, &request, &request.set_data.path,
                                     path, NULL, done, arg);
}

int corral_get_acl(struct corral *client, const char *path,
                   corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_GET_ACL};

    return submit_path_request(client, &request, &request.path.path, path, NULL,
                               done, arg);
}

int corral_set_acl(struct corral *client, const char *path,
                   const struct corral_acl_list *acl, int32_t version,
                   corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_SET_ACL,
                                     .set_acl.version = version};
    struct acl_copy copy;
    int code;

    if (acl == NULL) {
        return reason_bad_arguments("the ACL must not be NULL");
    }
    code = acl_copy_init(&copy, client, acl, &request.set_acl.acl,
                         &request.set_acl.acl_count);
    if (code == CORRAL_OK) {
        code = submit_path_request(client, &request, &request.set_acl.path,
                                   path, NULL, done, arg);
        acl_copy_deinit(&copy);
    }
    return code;
}

int corral_sync(struct corral *client, const char *path, corral_done_fn *done,
                void *arg)
{
    struct client_request request = {.op = ZK_OP_SYNC};

    return submit_path_request(client, &request, &request.path.path, path, NULL,
                               done, arg);
}

int corral_count(struct corral *client, const char *path, corral_done_fn *done,
                 void *arg)
{
    struct client_request request = {.op = ZK_OP_GET_ALL_CHILDREN_NUMBER};

    return submit_path_request(client, &request, &request.path.path, path, NULL,
                               done, arg);
}

static struct slice text_or_null(const char *text)
{
    return text == NULL ? slice_make(NULL, 0) : slice_from_text(text);
}

int corral_children_page(struct corral *client, const char *path,
                         const char *after, corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_CHILDREN_PAGE,
                                     .page.after = text_or_null(after)};

    return submit_path_request(client, &request, &request.page.path, path, NULL,
                               done, arg);
}

int client_first_entries(struct corral *client, const char *path, int count,
                         bool only_unlocked, corral_done_fn *done, void *arg)
{
    struct client_request request = {
        .op = only_unlocked ? ZK_OP_UNLOCKED_ENTRIES : ZK_OP_FIRST_CHILDREN,
        .first_children.count = count};

    return submit_path_request(client, &request, &request.first_children.path,
                               path, NULL, done, arg);
}

/* Does not validate prefix as a path, because it is a string prefix: "/a/b"
 * also matches "/a/bc". */
int corral_ephemerals(struct corral *client, const char *prefix,
                      corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_GET_EPHEMERALS};
    struct completion asked = {.done = done, .arg = arg};
    struct slice given = slice_from_text(prefix == NULL ? "" : prefix);
    char *whole;
    int code = check_size(client, given.len);

    if (code != CORRAL_OK) {
        return code;
    }
    /* Replace an empty prefix with "/", so that only paths within the chroot
     * match. */
    if (given.len == 0) {
        given = SLICE_LITERAL("/");
    }
    whole = mem_alloc(client->chroot_len + given.len);
    memcpy(whole, client->chroot, client->chroot_len);
    memcpy(whole + client->chroot_len, given.ptr, given.len);
    request.path.path = slice_make(whole, client->chroot_len + given.len);
    code = client_submit(client, &request, &asked);
    mem_free(whole);
    return code;
}

int corral_whoami(struct corral *client, corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_WHO_AM_I};
    struct completion asked = {.done = done, .arg = arg};

    return client_submit(client, &request, &asked);
}

int corral_reconfig(struct corral *client, const struct corral_reconfig *change,
                    corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_RECONFIG};
    struct completion asked = {.done = done, .arg = arg};
    int code;

    if (change == NULL) {
        return reason_null_argument("change");
    }
    request.reconfig.joining = text_or_null(change->joining);
    request.reconfig.leaving = text_or_null(change->leaving);
    request.reconfig.members = text_or_null(change->members);
    request.reconfig.config_id = change->from_config;
    code = check_size(client, request.reconfig.joining.len +
                                  request.reconfig.leaving.len +
                                  request.reconfig.members.len);
    return code != CORRAL_OK ? code : client_submit(client, &request, &asked);
}

int corral_change_members(struct corral *client,
                          enum corral_members_action action,
                          const char *servers, corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_MEMBERS};
    struct completion asked = {.done = done, .arg = arg};
    int code;

    request.members.action = (int32_t)action;
    request.members.servers = text_or_null(servers);
    request.members.config_id = -1;
    code = check_size(client, request.members.servers.len);
    return code != CORRAL_OK ? code : client_submit(client, &request, &asked);
}

int client_report(struct corral *client, enum zk_op op, const char *query,
                  corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = op};
    struct completion asked = {.done = done, .arg = arg};

    request.report.query = text_or_null(query);
    return client_submit(client, &request, &asked);
}

int client_end_session(struct corral *client, int64_t id, corral_done_fn *done,
                       void *arg)
{
    struct client_request request = {.op = ZK_OP_END_SESSION,
                                     .session.session_id = (uint64_t)id};
    struct completion asked = {.done = done, .arg = arg};

    return client_submit(client, &request, &asked);
}

int corral_add_auth(struct corral *client, const char *scheme, const void *cert,
                    size_t len, corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_AUTH, .xid = ZK_XID_AUTH};
    struct completion asked = {.done = done, .arg = arg};
    int code;

    if (scheme == NULL) {
        return reason_bad_arguments(
            "the authentication scheme must not be NULL");
    }
    code = check_size(client, len);
    if (code == CORRAL_OK) {
        code = reason_check_data_not_null(cert, len);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    request.auth.scheme = slice_from_text(scheme);
    request.auth.auth = slice_make(cert == NULL ? "" : cert, len);
    return client_submit(client, &request, &asked);
}

/* ---- watches ------------------------------------------------------------- */

static int submit_read_request(struct corral *client, enum zk_op op,
                               const char *path, enum watch_table table,
                               const struct corral_watch *watch,
                               corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = op,
                                     .path_watch.watch = watch != NULL};
    struct watch_args watching = {
        .kind = WATCH_ACTION_SET, .what = (int)table, .watch = watch};

    if (watch != NULL && watch->fn == NULL) {
        return reason_bad_arguments("the watch's callback must not be NULL");
    }
    return submit_path_request(client, &request, &request.path_watch.path, path,
                               &watching, done, arg);
}

int corral_exists(struct corral *client, const char *path,
                  const struct corral_watch *watch, corral_done_fn *done,
                  void *arg)
{
    return submit_read_request(client, ZK_OP_EXISTS, path, WATCH_EXISTS, watch,
                               done, arg);
}

int corral_get(struct corral *client, const char *path,
               const struct corral_watch *watch, corral_done_fn *done,
               void *arg)
{
    return submit_read_request(client, ZK_OP_GET_DATA, path, WATCH_DATA, watch,
                               done, arg);
}

int corral_children(struct corral *client, const char *path,
                    const struct corral_watch *watch, corral_done_fn *done,
                    void *arg)
{
    return submit_read_request(client, ZK_OP_GET_CHILDREN2, path, WATCH_CHILD,
                               watch, done, arg);
}

int client_children_sample(struct corral *client, const char *path, int count,
                           const char *name, const struct corral_watch *watch,
                           corral_done_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_CHILDREN_SAMPLE,
                                     .sample = {.watch = watch != NULL,
                                                .count = count,
                                                .name = text_or_null(name)}};
    struct watch_args watching = {
        .kind = WATCH_ACTION_SET, .what = WATCH_CHILD, .watch = watch};

    return submit_path_request(client, &request, &request.sample.path, path,
                               &watching, done, arg);
}

int corral_add_watch(struct corral *client, const char *path,
                     enum corral_watch_mode mode,
                     const struct corral_watch *watch, corral_done_fn *done,
                     void *arg)
{
    bool recursive = mode == CORRAL_WATCH_RECURSIVE ||
                     mode == CORRAL_WATCH_RECURSIVE_REPORT_GAPS;
    bool persistent = mode == CORRAL_WATCH_PERSISTENT ||
                      mode == CORRAL_WATCH_PERSISTENT_REPORT_GAPS;
    struct client_request request = {.op = ZK_OP_ADD_WATCH,
                                     .path_type.type =
                                         recursive ? CORRAL_WATCH_RECURSIVE
                                                   : CORRAL_WATCH_PERSISTENT};
    struct watch_args watching = {.kind = WATCH_ACTION_SET,
                                  .what = recursive ? WATCH_RECURSIVE
                                                    : WATCH_PERSISTENT,
                                  .watch = watch};

    if (watch == NULL || watch->fn == NULL || (!persistent && !recursive)) {
        return reason_bad_arguments(
            "the watch or its callback is NULL, or the watch mode is invalid");
    }
    return submit_path_request(client, &request, &request.path_type.path, path,
                               &watching, done, arg);
}

int corral_remove_watches(struct corral *client, const char *path, int kind,
                          const struct corral_watch *watch,
                          corral_done_fn *done, void *arg)
{
    int kind_there = kind & ~CORRAL_WATCHES_LOCAL;
    struct client_request request = {.op = ZK_OP_REMOVE_WATCHES,
                                     .path_type.type = kind_there};
    struct watch_args watching = {
        .kind = WATCH_ACTION_REMOVE, .what = kind, .watch = watch};

    if (kind_there < CORRAL_WATCHES_CHILD ||
        kind_there > CORRAL_WATCHES_RECURSIVE) {
        return reason_bad_arguments(
            "invalid watch kind %d: expected a value of enum corral_watch_kind",
            kind);
    }
    return submit_path_request(client, &request, &request.path_type.path, path,
                               &watching, done, arg);
}

int client_find(struct corral *client, const char *path,
                const struct zk_find_request *request, corral_done_fn *done,
                void *arg)
{
    struct client_request whole_request = {.op = ZK_OP_FIND, .find = *request};
    struct completion asked = {.done = done, .arg = arg};
    struct full_path whole;
    int code = full_path_init(&whole, client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    whole_request.find.path = whole.path;
    code = client_submit(client, &whole_request, &asked);
    full_path_deinit(&whole);
    return code;
}

int client_find_containers(struct corral *client, const char *path,
                           corral_done_fn *done, void *arg)
{
    const struct zk_find_request request = {.kinds = ZK_FIND_CONTAINER,
                                            .depth = -1,
                                            .size_max = INT64_MAX,
                                            .created_from = INT64_MIN,
                                            .created_to = INT64_MAX,
                                            .changed_from = INT64_MIN,
                                            .changed_to = INT64_MAX};

    return client_find(client, path, &request, done, arg);
}
