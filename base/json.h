/* A streaming JSON writer that appends to a buffer. It is intended for
 * responses that are long or contain 64-bit integers. The writer inserts the
 * commas, and the caller must close each object and array that it opens. Keys
 * are not escaped, so they must be trusted ASCII strings. Pass NULL as the key
 * inside an array. */
#ifndef CORRAL_BASE_JSON_H
#define CORRAL_BASE_JSON_H

#include "base/buf.h"

struct json {
    struct buf *out;
    bool comma; /* True if a comma is needed before the next value. */
    /* Write each field on its own line, as ZooKeeper's AdminServer does. */
    bool spaced;
    /* Use short escapes such as \n and \" instead of \u000a and \u0022. */
    bool letters;
    /* Number of open objects, which determines the indentation. */
    unsigned objects;
};

/* Opens an object or array. `bracket` is '{' or '['. */
void json_open(struct json *json, const char *key, char bracket);
/* Like json_open(), but escapes the key, which may come from untrusted
 * input. */
void json_open_escaped_key(struct json *json, struct slice key, char bracket);
/* Closes an object or array. `bracket` is '}' or ']'. */
void json_close(struct json *json, char bracket);
/* Writes a string value, or null if text.ptr is NULL. Invalid UTF-8 bytes are
 * replaced with U+FFFD. */
void json_slice(struct json *json, const char *key, struct slice text);
void json_text(struct json *json, const char *key, const char *text);
void json_int(struct json *json, const char *key, int64_t value);
void json_double(struct json *json, const char *key, double value);
void json_bool(struct json *json, const char *key, bool value);
void json_null(struct json *json, const char *key);

#endif
