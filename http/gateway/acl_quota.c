/* Implements /v1/acl and /v1/quota. */
#include <string.h>

#include "admin/import/input.h"
#include "admin/quota.h"
#include "base/mem.h"
#include "http/gateway/gateway_internal.h"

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
    cJSON *json = call_parse_body(call);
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

/* ---- quotas -------------------------------------------------------------- */

struct quota_read {
    struct call *call;
    struct quota_state state;
};

/* Replies with an error and returns false if the path is the root or the
 * gateway uses a chroot. */
static bool check_quota_path(struct call *call)
{
    const char *hosts = call->session->ensemble->options.hosts;

    if (strcmp(call->path, "/") == 0 || strchr(hosts, '/') != NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    strcmp(call->path, "/") == 0
                        ? "quotas are not supported on the root znode"
                        : "quotas are not available because corral web was "
                          "started with a chroot in its server list");
        return false;
    }
    return true;
}

static void on_quota_read(void *arg, const struct corral_result *result)
{
    struct quota_read *read = arg;

    if (call_check_result(read->call, result->code)) {
        struct json *json = call_begin_reply(read->call, read->call->path);

        json_quota(json, &read->state.limits);
        json_int(json, "used_count", read->state.used.count);
        json_int(json, "used_bytes", read->state.used.bytes);
        call_reply(read->call, 200);
    }
    mem_free(read);
}

void api_quota_get(struct call *call)
{
    if (check_quota_path(call)) {
        struct quota_read *read = MEM_NEW(struct quota_read);

        read->call = call;
        if (!call_check_result(call,
                               quota_get(call->client, call->path, &read->state,
                                         on_quota_read, read))) {
            mem_free(read);
        }
    }
}

static void on_quota_changed(void *call, const struct corral_result *result)
{
    if (result->code == CORRAL_UNIMPLEMENTED && result->path != NULL) {
        call_refuse(call, 409, "QUOTA_LINE", QUOTA_NESTED);
    } else if (result->code == CORRAL_NO_AUTH) {
        call_fail_with_message(call, result->code, QUOTA_CLOSED);
    } else {
        call_on_done(call, result);
    }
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
    cJSON *json = check_quota_path(call) ? call_parse_body(call) : NULL;
    struct buf why = {0};

    if (json == NULL) {
        return;
    }
    if (validate_quota_body(call, json, &why)) {
        const struct quota limits = {
            .count = input_number(json, "count", -1),
            .bytes = input_number(json, "bytes", -1),
            .hard_count = input_number(json, "hard_count", -1),
            .hard_bytes = input_number(json, "hard_bytes", -1),
        };

        call_fail_on_error(call, quota_set(call->client, call->path, &limits,
                                           on_quota_changed, call));
    } else {
        call_refuse_input(call, "BAD_ARGUMENTS", &why);
    }
    cJSON_Delete(json);
}

void api_quota_delete(struct call *call)
{
    if (check_quota_path(call)) {
        call_fail_on_error(call, quota_delete(call->client, call->path,
                                              on_quota_changed, call));
    }
}
