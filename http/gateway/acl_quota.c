/* Implements /v1/acl and /v1/quota. As in ZooKeeper, the quota of a path is
 * stored in a limits znode and a stats znode under /zookeeper/quota. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/quota_text.h"
#include "http/gateway/gateway_internal.h"
#include "http/gateway/input.h"

/* ---- ACLs ---------------------------------------------------------------- */

static void on_get_acl_reply(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    bool reads = http_method(call->request) != HTTP_PUT;
    struct json *json;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (reads && !call_check_read_conditions(call, ETAG_OF_ACL, result->stat)) {
        return;
    }
    call_add_etag(call, ETAG_OF_ACL, result->stat);
    json = call_begin_reply(call, call->path);
    if (reads) {
        json_acl(json, "acl", result->acl, result->acl_count, true);
    }
    json_stat(json, result->stat);
    call_reply(call, 200);
}

void api_acl_get(struct call *call)
{
    call_fail_on_error(
        call, corral_get_acl(call->client, call->path, on_get_acl_reply, call));
}

static void set_acl(struct call *call, int32_t version)
{
    cJSON *json = input_parse_body(call);
    struct corral_acl_list acl;
    struct buf why = {0};

    if (json == NULL) {
        return;
    }
    if (input_parse_acl(json, &acl, &why)) {
        call_fail_on_error(call,
                           corral_set_acl(call->client, call->path, &acl,
                                          version, on_get_acl_reply, call));
        input_acl_free(json, &acl);
    } else {
        call_refuse_input(call, "INVALID_ACL", &why);
    }
    cJSON_Delete(json);
}

void api_acl_set(struct call *call)
{
    call_conditional_write(call, ETAG_OF_ACL, set_acl);
}

/* ---- Reading quotas ---- */

/* The state of a quota request. node is the znode under /zookeeper/quota that
 * corresponds to the request's path, and limits and stats are its children. */
struct quota_call {
    struct call *call;
    struct quota quota;
    char *node, *limits, *stats;
};

/* Allocates the state of a quota request. Replies with an error and returns
 * NULL if the path is the root or the gateway uses a chroot. */
static struct quota_call *quota_call_create(struct call *call)
{
    const char *hosts = call->session->ensemble->options.hosts;
    struct quota_call *quota;

    if (strcmp(call->path, "/") == 0 || strchr(hosts, '/') != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    strcmp(call->path, "/") == 0
                        ? "quotas are not supported on the root znode"
                        : "quotas are not available because corral web was "
                          "started with a chroot in its server list");
        return NULL;
    }
    quota = MEM_NEW(struct quota_call);
    quota->call = call;
    quota->quota = (struct quota){-1, -1, -1, -1};
    quota->node = text_printf(QUOTA_ROOT "%s", call->path);
    quota->limits = text_printf("%s" QUOTA_LIMITS, quota->node);
    quota->stats = text_printf("%s" QUOTA_STATS, quota->node);
    return quota;
}

/* Frees the quota state and returns its call, which the caller must still reply
 * to. */
static struct call *quota_call_free(struct quota_call *quota)
{
    struct call *call = quota->call;

    mem_free(quota->node);
    mem_free(quota->limits);
    mem_free(quota->stats);
    mem_free(quota);
    return call;
}

/* Replies with an error and frees the quota state if code, the result of
 * sending a request or of its reply, is an error. */
static void fail_quota_call_on_error(struct quota_call *quota, int code)
{
    if (code != CORRAL_OK) {
        struct call *call = quota_call_free(quota);

        bool reads = http_method(call->request) == HTTP_GET ||
                     http_method(call->request) == HTTP_HEAD;

        call_fail_with_message(
            call, code, code == CORRAL_NO_AUTH && !reads ? QUOTA_CLOSED : NULL);
    }
}

static void on_quota_usage(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;
    struct json *json;
    struct quota used;

    if (result->code != CORRAL_OK) {
        fail_quota_call_on_error(quota, result->code);
        return;
    }
    quota_parse(slice_make(result->data, result->data_len), &used);
    json = call_begin_reply(quota->call, quota->call->path);
    json_quota(json, &quota->quota);
    json_int(json, "used_count", used.count);
    json_int(json, "used_bytes", used.bytes);
    call_reply(quota_call_free(quota), 200);
}

static void on_quota_limits(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        quota_parse(slice_make(result->data, result->data_len), &quota->quota);
        code = corral_get(quota->call->client, quota->stats, NULL,
                          on_quota_usage, quota);
    }
    fail_quota_call_on_error(quota, code);
}

void api_quota_get(struct call *call)
{
    struct quota_call *quota = quota_call_create(call);

    if (quota != NULL) {
        fail_quota_call_on_error(quota,
                                 corral_get(call->client, quota->limits, NULL,
                                            on_quota_limits, quota));
    }
}

/* ---- Setting a quota ---- */

static void on_quota_written(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        call_reply_no_content(quota_call_free(arg));
    } else {
        fail_quota_call_on_error(arg, result->code);
    }
}

/* Creates the limits znode and the stats znode in one multi, because the
 * servers start tracking usage as soon as the limits exist. */
static void on_quota_path_created(void *arg, const struct corral_result *result)
{
    static const char nothing_yet[] = "count=0,bytes=0";
    struct quota_call *quota = arg;
    struct buf text = {0};
    int code = result->code;

    quota_format(&quota->quota, &text);
    if (code == CORRAL_OK) {
        const struct corral_op ops[] = {{.type = CORRAL_OP_CREATE,
                                         .path = quota->limits,
                                         .data = text.data,
                                         .len = text.len},
                                        {.type = CORRAL_OP_CREATE,
                                         .path = quota->stats,
                                         .data = nothing_yet,
                                         .len = sizeof(nothing_yet) - 1}};

        code =
            corral_multi(quota->call->client, ops, 2, on_quota_written, quota);
    }
    buf_deinit(&text);
    fail_quota_call_on_error(quota, code);
}

static void on_quota_set(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;

    if (result->code == CORRAL_NO_NODE) {
        fail_quota_call_on_error(
            quota, corral_make_path(quota->call->client, quota->node,
                                    on_quota_path_created, quota));
    } else {
        on_quota_written(quota, result);
    }
}

/* Returns true if an ancestor or a descendant of the path has a quota. The last
 * part of the result lists the children of the quota znode, and the other parts
 * are the limits of the ancestors. */
static bool has_nested_quota(const struct corral_result *result)
{
    const struct corral_result *below = &result->parts[result->parts_count - 1];

    for (size_t i = 0; i + 1 < result->parts_count; i++) {
        if (result->parts[i].code == CORRAL_OK) {
            return true;
        }
    }
    for (size_t i = 0; i < below->names_count; i++) {
        if (strncmp(below->names[i], "zookeeper_", 10) != 0) {
            return true;
        }
    }
    return false;
}

static int write_limits(struct quota_call *quota)
{
    struct buf text = {0};
    int code;

    quota_format(&quota->quota, &text);
    code = corral_set(quota->call->client, quota->limits, text.data, text.len,
                      -1, on_quota_set, quota);
    buf_deinit(&text);
    return code;
}

/* Handles the reply to a request that tests whether the server supports subtree
 * ACLs (fences). A server without them cannot enforce nested quotas either, so
 * the nested quota is then rejected. */
static void on_fence_support_probe(void *arg,
                                   const struct corral_result *result)
{
    if (result->code == CORRAL_UNIMPLEMENTED) {
        call_refuse(quota_call_free(arg), 409, "QUOTA_LINE", QUOTA_NESTED);
    } else if (result->code == CORRAL_OK || result->code == CORRAL_NO_AUTH) {
        fail_quota_call_on_error(arg, write_limits(arg));
    } else {
        fail_quota_call_on_error(arg, result->code);
    }
}

static void on_nested_quotas(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;
    int code = result->code;

    if (code == CORRAL_OK && has_nested_quota(result)) {
        code = client_report(quota->call->client, ZK_OP_LOAD, FENCES_QUERY,
                             on_fence_support_probe, quota);
    } else if (code == CORRAL_OK) {
        code = write_limits(quota);
    }
    fail_quota_call_on_error(quota, code);
}

/* Looks for quotas on the ancestors and descendants of the path, in a single
 * multi. Servers that lack subtree ACLs (fences) enforce only the nearest
 * quota, so nested quotas would not work on them. */
static int request_nested_quotas(struct quota_call *quota)
{
    char *above = mem_copy_text(quota->node), *slash;
    size_t depth = 0, count = 0;
    struct corral_op *ops;
    int code;

    for (const char *at = quota->node; *at != '\0'; at++) {
        depth += *at == '/';
    }
    ops = MEM_ARRAY(struct corral_op, depth);
    while ((slash = strrchr(above, '/')) != NULL &&
           (size_t)(slash - above) > strlen(QUOTA_ROOT)) {
        *slash = '\0';
        ops[count++] =
            (struct corral_op){.type = CORRAL_OP_GET,
                               .path = text_printf("%s" QUOTA_LIMITS, above)};
    }
    ops[count++] =
        (struct corral_op){.type = CORRAL_OP_CHILDREN, .path = quota->node};
    code =
        corral_multi(quota->call->client, ops, count, on_nested_quotas, quota);
    for (size_t i = 0; i + 1 < count; i++) {
        mem_free((void *)(uintptr_t)ops[i].path);
    }
    mem_free(ops);
    mem_free(above);
    return code;
}

static void on_target_exists(void *arg, const struct corral_result *result)
{
    fail_quota_call_on_error(arg, result->code == CORRAL_OK
                                      ? request_nested_quotas(arg)
                                      : result->code);
}

/* Validates the request body. The read-only fields of a GET response are
 * accepted, so that a client can edit that response and send it back. */
static bool validate_quota_body(const struct call *call, cJSON *json,
                                struct buf *why)
{
    const char *path;

    if (!input_validate_object(json, "",
                               "count bytes hard_count hard_bytes "
                               "path used_count used_bytes",
                               why)) {
        return false;
    }
    path = input_text(json, "path");
    if (path != NULL && strcmp(path, call->path) != 0) {
        buf_append_text(
            why,
            "\"path\" in the request body does not match the path in the URL");
        return false;
    }
    return true;
}

void api_quota_set(struct call *call)
{
    struct quota_call *quota = quota_call_create(call);
    cJSON *json = quota == NULL ? NULL : input_parse_body(call);
    struct buf why = {0};

    if (json == NULL) {
        if (quota != NULL) {
            (void)quota_call_free(quota);
        }
        return;
    }
    if (validate_quota_body(call, json, &why)) {
        quota->quota = (struct quota){
            .count = input_number(json, "count", -1),
            .bytes = input_number(json, "bytes", -1),
            .hard_count = input_number(json, "hard_count", -1),
            .hard_bytes = input_number(json, "hard_bytes", -1),
        };
        fail_quota_call_on_error(quota,
                                 corral_exists(call->client, call->path, NULL,
                                               on_target_exists, quota));
    } else {
        call_refuse_input(quota_call_free(quota), "BAD_ARGUMENTS", &why);
    }
    cJSON_Delete(json);
}

/* ---- Deleting a quota ---- */

/* Handles the deletion of a znode under /zookeeper/quota by trying to delete
 * its parent next. This removes all ancestors that have become empty. */
static void on_parent_deleted(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;
    char *slash = strrchr(quota->node, '/');

    if (result->code == CORRAL_OK) {
        *slash = '\0';
        if (strcmp(quota->node, QUOTA_ROOT) != 0 &&
            corral_delete(quota->call->client, quota->node, -1,
                          on_parent_deleted, quota) == CORRAL_OK) {
            return;
        }
    }
    call_reply_no_content(quota_call_free(quota));
}

static void on_limits_deleted(void *arg, const struct corral_result *result)
{
    struct quota_call *quota = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        code = corral_delete(quota->call->client, quota->node, -1,
                             on_parent_deleted, quota);
    }
    fail_quota_call_on_error(quota, code);
}

void api_quota_delete(struct call *call)
{
    struct quota_call *quota = quota_call_create(call);

    if (quota != NULL) {
        const struct corral_op ops[] = {
            {.type = CORRAL_OP_DELETE, .path = quota->stats, .version = -1},
            {.type = CORRAL_OP_DELETE, .path = quota->limits, .version = -1},
        };

        fail_quota_call_on_error(quota, corral_multi(call->client, ops, 2,
                                                     on_limits_deleted, quota));
    }
}
