/* Parses and validates the JSON in request bodies and in export files, and
 * converts it to the client library's types. Returned strings point into the
 * parsed JSON. */
#ifndef CORRAL_ADMIN_IMPORT_INPUT_H
#define CORRAL_ADMIN_IMPORT_INPUT_H

#include <cJSON.h>
#include <corral/corral.h>

#include "base/buf.h"

/* Parses a single JSON value. The caller must free the result with
 * cJSON_Delete(). On failure, returns NULL and sets *why to a static
 * message. */
cJSON *input_parse_text(struct slice text, const char **why);

/* Returns true if object has all keys in needs and no others except those in
 * may. Both are space-separated lists. Each key must appear only once and have
 * the correct type. A value under KEY_base64 is decoded in place and treated as
 * KEY. On failure, appends a message that names the key to why. */
bool input_validate_object(cJSON *object, const char *needs, const char *may,
                           struct buf *why);
/* The following functions read a field of an object that passed
 * input_validate_object(). If the key is absent, they return NULL or false, and
 * input_number() returns its last argument. */
struct slice input_bytes(const cJSON *object, const char *key);
const char *input_text(const cJSON *object, const char *key);
bool input_bool(const cJSON *object, const char *key);
int64_t input_number(const cJSON *object, const char *key, int64_t otherwise);

/* Parses an ACL, which is either an array of objects with "scheme", "id" and
 * "perms", or the name of a predefined ACL. The caller must call
 * input_acl_free(). On failure, appends a message to why and returns false. */
bool input_parse_acl(cJSON *json, struct corral_acl_list *list,
                     struct buf *why);
void input_acl_free(const cJSON *json, struct corral_acl_list *list);

#endif
