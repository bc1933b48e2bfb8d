/* What the library gives, as JSON: in answers of the gateway and what corral
 * prints with --json. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_JSON_H
#define CORRAL_CLIENT_LIB_ADMIN_JSON_H

#include <corral/corral.h>

#include "base/json.h"
#include "client-lib/quota_text.h"

/* "0x...": session ids and zxids. */
void json_hex(struct json *json, const char *key, int64_t value);
/* Under key, or in base64 under key_base64 if bytes are not text. */
void json_bytes(struct json *json, const char *key, struct slice bytes);
void json_base64(struct json *json, const char *key, struct slice bytes);
/* "stat"; NULL: null. Only ephemeral nodes have an owner: servers show
 * container and TTL nodes alike. */
void json_stat(struct json *json, const struct corral_stat *stat);
void json_acl(struct json *json, const char *key, const struct corral_acl *acl,
              size_t count, bool with_perms);
/* The limits that there are. */
void json_quota(struct json *json, const struct quota *quota);
/* "error", "code", "message". */
void json_error(struct json *json, int code, const char *about);
void json_error_as(struct json *json, int code, const char *message);
int status_of(int code); /* HTTP's */

/* Fields of an object that was read; NULL: not there, or object is NULL. */
struct cJSON;
const struct cJSON *json_get(const struct cJSON *object, const char *key);
const char *json_get_text(const struct cJSON *object, const char *key);
/* otherwise: if there is no number. */
double json_get_number(const struct cJSON *object, const char *key,
                       double otherwise);

/* The number that a node's next sequential child will have. */
int64_t next_sequence(const struct corral_stat *stat);

#endif
