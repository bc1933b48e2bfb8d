/* Converts the client library's results and error codes to JSON and to HTTP
 * status codes. */
#include "admin/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <cJSON.h>

#include "base/base64.h"
#include "base/utf8.h"
#include "client-lib/acl_text.h"
#include "client-lib/reason.h"

void json_hex(struct json *json, const char *key, int64_t value)
{
    char text[24];

    (void)snprintf(text, sizeof(text), "0x%" PRIx64, (uint64_t)value);
    json_text(json, key, text);
}

void json_stat(struct json *json, const struct corral_stat *stat)
{
    if (stat == NULL) {
        json_null(json, "stat");
        return;
    }
    json_open(json, "stat", '{');
    json_int(json, "czxid", stat->czxid);
    json_int(json, "mzxid", stat->mzxid);
    json_int(json, "pzxid", stat->pzxid);
    json_int(json, "ctime", stat->ctime);
    json_int(json, "mtime", stat->mtime);
    json_int(json, "version", stat->version);
    json_int(json, "cversion", stat->cversion);
    json_int(json, "aversion", stat->aversion);
    if (stat->ephemeral_owner != 0) {
        json_hex(json, "owner", stat->ephemeral_owner);
    } else {
        json_null(json, "owner");
    }
    json_int(json, "bytes", stat->data_length);
    json_int(json, "children", stat->children_count);
    json_close(json, '}');
}

void json_base64(struct json *json, const char *key, struct slice bytes)
{
    struct buf text = {0};
    char name[64];

    (void)snprintf(name, sizeof(name), "%s_base64", key);
    base64_encode(&text, bytes);
    json_slice(json, name,
               bytes.len == 0 ? SLICE_LITERAL("") : buf_bytes(&text));
    buf_deinit(&text);
}

void json_bytes(struct json *json, const char *key, struct slice bytes)
{
    if (slice_is_absent(bytes) || utf8_is_text(bytes)) {
        json_slice(json, key, bytes);
    } else {
        json_base64(json, key, bytes);
    }
}

void json_acl(struct json *json, const char *key, const struct corral_acl *acl,
              size_t count, bool with_perms)
{
    json_open(json, key, '[');
    for (size_t i = 0; i < count; i++) {
        char perms[6];

        json_open(json, NULL, '{');
        json_bytes(json, "scheme", slice_from_text(acl[i].scheme));
        json_bytes(json, "id", slice_from_text(acl[i].id));
        if (with_perms) {
            acl_perms_format(acl[i].perms, perms);
            json_text(json, "perms", perms);
        }
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void write_limit_if_set(struct json *json, const char *key,
                               int64_t value)
{
    if (value >= 0) {
        json_int(json, key, value);
    }
}

void json_quota(struct json *json, const struct quota *quota)
{
    write_limit_if_set(json, "count", quota->count);
    write_limit_if_set(json, "bytes", quota->bytes);
    write_limit_if_set(json, "hard_count", quota->hard_count);
    write_limit_if_set(json, "hard_bytes", quota->hard_bytes);
}

int64_t next_sequence(const struct corral_stat *stat)
{
    /* Compute the number of children ever created, which is the next sequence
     * number. cversion is creates + deletes, and children_count is creates -
     * deletes, so their sum is twice the number of creates. */
    return ((uint32_t)stat->cversion + (uint32_t)stat->children_count) / 2;
}

void json_error_with_message(struct json *json, int code, const char *message)
{
    const char *name = corral_code_name(code);

    json_text(json, "error",
              strncmp(name, "CORRAL_", 7) == 0 ? name + 7 : name);
    json_int(json, "code", code);
    json_text(json, "message", message);
}

const char *describe_error(int code)
{
    const char *reason = corral_reason();

    return *reason != '\0' ? reason
           : code == CORRAL_QUOTA_EXCEEDED
               ? "quota exceeded, or a server's disk or memory is full"
               : corral_code_text(code);
}

void json_error(struct json *json, int code, const char *about)
{
    struct buf message = {0};

    buf_append_text(&message, describe_error(code));
    if (about != NULL) {
        buf_printf(&message, ": %s", about);
    }
    json_error_with_message(json, code, buf_text(&message));
    buf_deinit(&message);
}

int http_status_for_code(int code)
{
    switch (code) {
        case CORRAL_OK:
            return 200;
        case CORRAL_BAD_ARGUMENTS:
            return reason_cause() == REASON_TOO_BIG ? 413 : 400;
        case CORRAL_INVALID_ACL:
            return 400;
        case CORRAL_AUTH_FAILED:
        case CORRAL_SESSION_CLOSED_REQUIRE_SASL:
            return 401;
        case CORRAL_NO_AUTH:
            return 403;
        case CORRAL_NO_NODE:
        case CORRAL_NO_WATCHER:
            return 404;
        case CORRAL_NODE_EXISTS:
        case CORRAL_NOT_EMPTY:
        case CORRAL_NO_CHILDREN_FOR_EPHEMERALS:
        case CORRAL_INVALID_STATE:
        case CORRAL_LOST:
        case CORRAL_REVOKED:
            return 409;
        case CORRAL_SESSION_EXPIRED:
        case CORRAL_HISTORY_UNKNOWN:
            return 410;
        case CORRAL_BAD_VERSION:
            return 412;
        case CORRAL_MARSHALLING_ERROR:
            return 413;
        case CORRAL_THROTTLED:
            return 429;
        case CORRAL_UNIMPLEMENTED:
        case CORRAL_HISTORY_OFF:
            return 501;
        case CORRAL_CONNECTION_LOSS:
        case CORRAL_OPERATION_TIMEOUT:
        case CORRAL_NOT_READ_ONLY:
        case CORRAL_SESSION_MOVED:
        case CORRAL_CLOSING:
        case CORRAL_BUSY:
            return 503;
        case CORRAL_QUOTA_EXCEEDED:
            return 507;
        default:
            return 500;
    }
}

const struct cJSON *json_get(const struct cJSON *object, const char *key)
{
    return cJSON_GetObjectItemCaseSensitive(object, key);
}

const char *json_get_text(const struct cJSON *object, const char *key)
{
    return cJSON_GetStringValue(json_get(object, key));
}

double json_get_number(const struct cJSON *object, const char *key,
                       double otherwise)
{
    const cJSON *item = json_get(object, key);

    if (!cJSON_IsNumber(item)) {
        return otherwise;
    }
    if (item->valuedouble < -JSON_NUMBER_MAX) {
        return -JSON_NUMBER_MAX;
    }
    return item->valuedouble > JSON_NUMBER_MAX ? JSON_NUMBER_MAX
                                               : item->valuedouble;
}
