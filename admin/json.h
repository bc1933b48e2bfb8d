/* Writes the client library's results as JSON, so that the HTTP gateway and the
 * CLI's --json option use the same format. Also provides accessors for parsed
 * JSON. */
#ifndef CORRAL_ADMIN_JSON_H
#define CORRAL_ADMIN_JSON_H

#include <corral/corral.h>

#include "base/json.h"
#include "client-lib/quota_text.h"

/* Writes a session ID or zxid as a hexadecimal string with the prefix "0x". */
void json_hex(struct json *json, const char *key, int64_t value);
/* Writes bytes as a string under key. If bytes is not UTF-8 text, writes it in
 * base64 and appends "_base64" to the key. */
void json_bytes(struct json *json, const char *key, struct slice bytes);
void json_base64(struct json *json, const char *key, struct slice bytes);
/* Writes the object "stat", or null if stat is NULL. Only ephemeral znodes have
 * an owner; servers report container and TTL znodes without one. */
void json_stat(struct json *json, const struct corral_stat *stat);
void json_acl(struct json *json, const char *key, const struct corral_acl *acl,
              size_t count, bool with_perms);
/* Writes the limits of the quota, omitting any that are not set. */
void json_quota(struct json *json, const struct quota *quota);
/* Returns corral_reason() for the error that has just occurred, or else the
 * description of its code. */
const char *describe_error(int code);
/* Writes the fields "error", "code" and "message". about is appended to the
 * message unless it is NULL. */
void json_error(struct json *json, int code, const char *about);
void json_error_with_message(struct json *json, int code, const char *message);
int http_status_for_code(
    int code); /* Returns the HTTP status for a client error code. */

/* The following functions look up a field of a parsed object. They return NULL
 * if the field is missing or object is NULL. */
struct cJSON;
const struct cJSON *json_get(const struct cJSON *object, const char *key);
const char *json_get_text(const struct cJSON *object, const char *key);
/* The limit up to which a double represents every integer. */
#define JSON_NUMBER_MAX 0x1p53
/* Returns the value of a numeric field, limited to a magnitude of
 * JSON_NUMBER_MAX so that it can be converted to int64_t. If the field is
 * missing or is not a number, returns the last argument. */
double json_get_number(const struct cJSON *object, const char *key,
                       double otherwise);

/* Returns the sequence number that the znode's next sequential child will
 * receive. */
int64_t next_sequence(const struct corral_stat *stat);

#endif
