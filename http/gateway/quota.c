/* Implements /v1/quota, and names the quota that a rejected write exceeds. */
#include <inttypes.h>
#include <string.h>

#include "admin/import/input.h"
#include "admin/quota.h"
#include "base/mem.h"
#include "client-lib/caller.h"
#include "client-lib/reason.h"
#include "http/gateway/gateway_internal.h"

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
        quota_write_json(&read->state,
                         call_begin_reply(read->call, read->call->path));
        call_reply(read->call, 200);
    }
    mem_free(read);
}

/* A call that reads the quotas which cover its path. */
struct covering_read {
    struct call *call;
    struct quota_list quotas;
    struct quota growth; /* what a rejected write would have added */
};

static void free_covering_read(struct covering_read *read)
{
    quota_list_deinit(&read->quotas);
    mem_free(read);
}

/* Reads the covering quotas, and calls done even if that fails at once. */
static void read_covering(struct covering_read *read, corral_done_fn *done)
{
    int code = quota_list_covering(read->call->client, read->call->path,
                                   &read->quotas, done, read);

    if (code != CORRAL_OK) {
        done(read, &(struct corral_result){.code = code});
    }
}

static struct covering_read *create_covering_read(struct call *call)
{
    struct covering_read *read = MEM_NEW(struct covering_read);

    read->call = call;
    return read;
}

static void reply_with_covering(void *arg, const struct corral_result *result)
{
    struct covering_read *read = arg;

    if (call_check_result(read->call, result->code)) {
        struct json *json = call_begin_reply(read->call, read->call->path);

        json_open(json, "quotas", '[');
        for (size_t i = 0; i < read->quotas.count; i++) {
            json_open(json, NULL, '{');
            json_text(json, "path", read->quotas.items[i].path);
            quota_write_json(&read->quotas.items[i].state, json);
            json_close(json, '}');
        }
        json_close(json, ']');
        call_reply(read->call, 200);
    }
    free_covering_read(read);
}

void api_quota_get(struct call *call)
{
    if (!check_quota_path(call)) {
        return;
    }
    if (http_query(call->request, "covering") != NULL) {
        read_covering(create_covering_read(call), reply_with_covering);
    } else {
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
        int64_t omitted =
            http_query(call->request, "merge") != NULL ? QUOTA_KEEP : -1;
        const struct quota limits = {
            .count = input_number(json, "count", omitted),
            .bytes = input_number(json, "bytes", omitted),
            .hard_count = input_number(json, "hard_count", omitted),
            .hard_bytes = input_number(json, "hard_bytes", omitted),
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

/* ---- Explaining a rejected write ---- */

static bool exceeds(int64_t used, int64_t growth, int64_t limit)
{
    return limit >= 0 && growth > 0 && used + growth > limit;
}

/* Names the nearest quota that the write exceeds. If there is none, a disk or
 * the memory is full, or the caller may not read the quota. */
static void reply_with_exceeded(void *arg, const struct corral_result *result)
{
    struct covering_read *read = arg;
    struct call *call = read->call;
    struct json *json = call_begin_reply(call, NULL);
    struct buf message = {0};

    (void)result;
    for (size_t i = 0; i < read->quotas.count && message.len == 0; i++) {
        const struct listed_quota *quota = &read->quotas.items[i];
        const struct quota *limits = &quota->state.limits;
        bool count = exceeds(quota->state.used.count, read->growth.count,
                             limits->hard_count);

        if (count || exceeds(quota->state.used.bytes, read->growth.bytes,
                             limits->hard_bytes)) {
            int64_t limit = count ? limits->hard_count : limits->hard_bytes;

            buf_printf(&message,
                       "writing %s would exceed the quota of %s, which allows "
                       "%" PRId64 " %s%s",
                       call->path, quota->path, limit, count ? "znode" : "byte",
                       limit == 1 ? "" : "s");
            json_error_with_message(json, CORRAL_QUOTA_EXCEEDED,
                                    buf_text(&message));
            json_text(json, "quota", quota->path);
        }
    }
    if (message.len == 0) {
        reason_set(""); /* The reason belongs to the lookup of the quotas. */
        json_error(json, CORRAL_QUOTA_EXCEEDED, call->path);
    }
    call_reply_error(call, CORRAL_QUOTA_EXCEEDED);
    buf_deinit(&message);
    free_covering_read(read);
}

static void on_rejected_target(void *arg, const struct corral_result *result)
{
    struct covering_read *read = arg;

    if (result->code == CORRAL_OK) {
        read->growth.bytes -= result->stat->data_length;
    }
    read_covering(read, reply_with_exceeded);
}

bool call_check_write_result(struct call *call, int code)
{
    bool creates = http_method(call->request) == HTTP_POST;
    struct covering_read *read;

    if (code != CORRAL_QUOTA_EXCEEDED || client_has_chroot(call->client)) {
        return call_check_result(call, code);
    }
    read = create_covering_read(call);
    read->growth.count = creates ? 1 : 0;
    read->growth.bytes = (int64_t)http_body(call->request).len;
    if (creates || corral_exists(call->client, call->path, NULL,
                                 on_rejected_target, read) != CORRAL_OK) {
        read_covering(read, reply_with_exceeded);
    }
    return false;
}
