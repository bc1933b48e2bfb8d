/* Parses and validates the JSON in request bodies and in export files. */
#include "admin/import/input.h"

#include <ctype.h>
#include <string.h>

#include "admin/import/long_strings.h"
#include "base/array_size.h"
#include "base/base64.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/text_file.h"
#include "client-lib/acl_text.h"
#include "proto/txn.h"

enum field_type {
    TYPE_TEXT,
    TYPE_DATA, /* a string, base64 data, or null for no data */
    TYPE_ID,   /* a string or base64 data without NUL bytes */
    TYPE_NUMBER,
    TYPE_BOOL,
    TYPE_ANY /* The code that reads the value checks its type. */
};

/* All keys that may appear in a request body or in a line of an export. */
static const struct key {
    const char *name;
    enum field_type type;
    int64_t max; /* the maximum value of a number; the minimum is always -1 */
} keys[] = {
    {"op", TYPE_TEXT, 0},
    {"path", TYPE_ID, 0},
    {"data", TYPE_DATA, 0},
    {"version", TYPE_NUMBER, INT32_MAX},
    {"kind", TYPE_TEXT, 0},
    {"ttl_ms", TYPE_NUMBER, ZK_TTL_MS_MAX},
    {"sequential", TYPE_BOOL, 0},
    {"acl", TYPE_ANY, 0},
    {"scheme", TYPE_TEXT, 0},
    {"id", TYPE_ID, 0},
    {"perms", TYPE_TEXT, 0},
    {"count", TYPE_NUMBER, INT64_MAX >> 10},
    {"bytes", TYPE_NUMBER, INT64_MAX >> 10},
    {"hard_count", TYPE_NUMBER, INT64_MAX >> 10},
    {"hard_bytes", TYPE_NUMBER, INT64_MAX >> 10},
    {"corral_export", TYPE_NUMBER, INT32_MAX},
    {"root", TYPE_ID, 0},
    {"nodes", TYPE_NUMBER, INT64_MAX >> 10},
    {"sequence", TYPE_NUMBER, INT64_MAX >> 10},
    {"stat", TYPE_ANY, 0},
    {"fence", TYPE_ID, 0},
    {"trial", TYPE_BOOL, 0},
    {"children", TYPE_ANY, 0},
    {"used_count", TYPE_NUMBER, INT64_MAX >> 10},
    {"used_bytes", TYPE_NUMBER, INT64_MAX >> 10},
};

#define BASE64 "_base64"

static bool starts_with_four_hex_digits(const char *at, size_t left)
{
    size_t digits = 0;

    while (digits < 4 && digits < left && isxdigit((unsigned char)at[digits])) {
        digits++;
    }
    return digits == 4;
}

/* Advances toward the next NUL or \u, but stops near the end of the text. */
static size_t skip_harmless_bytes(struct slice body, size_t at)
{
    for (; at + SCAN_WIDTH < body.len; at += SCAN_WIDTH) {
        scan_bytes bytes = scan_load(body.ptr + at);
        scan_bytes next = scan_load(body.ptr + at + 1);
        size_t first = scan_first(
            (scan_matches)((bytes == 0) | ((bytes == '\\') & (next == 'u'))));

        if (first < SCAN_WIDTH) {
            return at + first;
        }
    }
    return at;
}

/* Returns true if an odd number of backslashes precedes the offset. */
static bool is_escaped(struct slice body, size_t at)
{
    size_t count = 0;

    while (count < at && body.ptr[at - count - 1] == '\\') {
        count++;
    }
    return count % 2 == 1;
}

/* Returns an error message if cJSON would silently truncate a string of the
 * JSON text, and otherwise NULL. cJSON ends a string at a literal or escaped
 * NUL, and decodes a \u escape with invalid digits as a NUL. */
static const char *find_truncation(struct slice body)
{
    for (size_t i = 0; (i = skip_harmless_bytes(body, i)) < body.len; i++) {
        const char *at = (const char *)body.ptr + i;
        size_t left = body.len - i;
        bool is_unicode = left > 1 && at[0] == '\\' && at[1] == 'u';

        if ((*at != '\0' && !is_unicode) || is_escaped(body, i)) {
            continue;
        }
        if (*at == '\0' || (left >= 6 && memcmp(at, "\\u0000", 6) == 0)) {
            return "JSON strings must not contain NUL (\\u0000); for binary "
                   "data, use data_base64";
        }
        if (!starts_with_four_hex_digits(at + 2, left - 2)) {
            return "malformed JSON: \\u must be followed by four "
                   "hexadecimal digits (write a backslash as \\\\)";
        }
    }
    return NULL;
}

static bool is_blank(const char *at, const char *end)
{
    while (at < end && strchr(" \t\r\n", *at) != NULL) {
        at++;
    }
    return at == end;
}

cJSON *input_parse_text(struct slice text, const char **why)
{
    const char *truncation = find_truncation(text), *start, *end = NULL;
    struct long_strings strings = {0};
    cJSON *json;

    if (truncation != NULL) {
        *why = truncation;
        return NULL;
    }
    text = long_strings_extract(&strings, text);
    start = (const char *)text.ptr;
    json = text.len == 0
               ? NULL
               : cJSON_ParseWithLengthOpts(start, text.len, &end, false);
    if (json == NULL) {
        *why = "malformed JSON";
    } else if (!is_blank(end, start + text.len)) {
        cJSON_Delete(json);
        json = NULL;
        *why = "unexpected text after the JSON value";
    }
    long_strings_restore(&strings, json);
    long_strings_deinit(&strings);
    return json;
}

/* ---- Objects ---- */

/* Returns the definition of a key, or NULL if the key is unknown. A name such
 * as "data_base64" resolves to "data" and sets *base64. */
static const struct key *find_key(const char *name, bool *base64)
{
    size_t len = strlen(name), tail = strlen(BASE64);

    *base64 = len > tail && strcmp(name + len - tail, BASE64) == 0;
    len -= *base64 ? tail : 0;
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (strlen(keys[i].name) == len &&
            strncmp(keys[i].name, name, len) == 0) {
            return *base64 && keys[i].type != TYPE_DATA &&
                           keys[i].type != TYPE_ID
                       ? NULL
                       : &keys[i];
        }
    }
    return NULL;
}

static const cJSON *find_field(const cJSON *object, const char *name)
{
    const cJSON *item;
    bool base64;

    cJSON_ArrayForEach(item, object)
    {
        const struct key *key = find_key(item->string, &base64);

        if (key != NULL && strcmp(key->name, name) == 0) {
            return item;
        }
    }
    return NULL;
}

static bool is_integer_in_range(const cJSON *item, int64_t most)
{
    double number = item->valuedouble;

    return cJSON_IsNumber(item) && number >= -1 && number <= (double)most &&
           number == (double)(int64_t)number;
}

/* Decodes a base64 string in place, and stores the decoded length in
 * valuedouble. Returns false if the item is not valid base64. */
static bool decode_base64_in_place(cJSON *item)
{
    struct buf bytes = {0};
    bool valid = cJSON_IsString(item) &&
                 base64_decode(&bytes, slice_from_text(item->valuestring));

    if (valid) {
        if (bytes.len > 0) {
            memcpy(item->valuestring, bytes.data, bytes.len);
        }
        item->valuestring[bytes.len] = '\0';
        item->valuedouble = (double)bytes.len;
    }
    buf_deinit(&bytes);
    return valid;
}

/* Checks the item against the key's type. Returns NULL if it matches, or a
 * description of the expected type. */
static const char *check_type(cJSON *item, const struct key *key, bool base64)
{
    if (base64) {
        if (!decode_base64_in_place(item)) {
            return "base64";
        }
        return key->type == TYPE_ID &&
                       strlen(item->valuestring) != (size_t)item->valuedouble
                   ? "free of NUL bytes"
                   : NULL;
    }
    switch (key->type) {
        case TYPE_DATA:
            if (cJSON_IsNull(item)) {
                return NULL;
            }
            __attribute__((fallthrough));
        case TYPE_TEXT:
        case TYPE_ID:
            if (!cJSON_IsString(item)) {
                return "a string";
            }
            item->valuedouble = (double)strlen(item->valuestring);
            return NULL;
        case TYPE_NUMBER:
            return is_integer_in_range(item, key->max)
                       ? NULL
                       : "an integer within the allowed range";
        case TYPE_BOOL:
            return cJSON_IsBool(item) ? NULL : "true or false";
        case TYPE_ANY:
            break;
    }
    return NULL;
}

static bool validate_field(const cJSON *object, cJSON *item, const char *needs,
                           const char *may, struct buf *why)
{
    bool base64;
    const struct key *key = find_key(item->string, &base64);
    const char *type;

    if (key == NULL ||
        (!text_has_word(needs, key->name) && !text_has_word(may, key->name))) {
        buf_printf(why, "unknown key \"%.200s\"", item->string);
        return false;
    }
    if (find_field(object, key->name) != item) {
        buf_printf(why, "duplicate key \"%s\"", key->name);
        return false;
    }
    type = check_type(item, key, base64);
    if (type != NULL) {
        buf_printf(why, "\"%s\" must be %s", item->string, type);
    }
    return type == NULL;
}

bool input_validate_object(cJSON *object, const char *needs, const char *may,
                           struct buf *why)
{
    cJSON *item;

    if (!cJSON_IsObject(object)) {
        buf_printf(why, "expected a JSON object (allowed keys: %s%s%s)", needs,
                   *needs == '\0' || *may == '\0' ? "" : " ", may);
        return false;
    }
    cJSON_ArrayForEach(item, object)
    {
        if (!validate_field(object, item, needs, may, why)) {
            return false;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (text_has_word(needs, keys[i].name) &&
            find_field(object, keys[i].name) == NULL) {
            buf_printf(why, "missing required key \"%s\"", keys[i].name);
            return false;
        }
    }
    return true;
}

struct slice input_bytes(const cJSON *object, const char *key)
{
    const cJSON *item = find_field(object, key);

    return cJSON_IsString(item)
               ? slice_make(item->valuestring, (size_t)item->valuedouble)
               : (struct slice){0};
}

const char *input_text(const cJSON *object, const char *key)
{
    return (const char *)input_bytes(object, key).ptr;
}

bool input_bool(const cJSON *object, const char *key)
{
    return cJSON_IsTrue(find_field(object, key));
}

int64_t input_number(const cJSON *object, const char *key, int64_t otherwise)
{
    const cJSON *item = find_field(object, key);

    return item == NULL ? otherwise : (int64_t)item->valuedouble;
}

/* ---- ACLs ---------------------------------------------------------------- */

static bool parse_acl_entry(cJSON *json, struct corral_acl *acl,
                            struct buf *why)
{
    if (!input_validate_object(json, "scheme id perms", "", why)) {
        return false;
    }
    acl->scheme = input_text(json, "scheme");
    acl->id = input_text(json, "id");
    acl->perms = acl_perms_parse(input_text(json, "perms"));
    if (acl->perms < 0) {
        buf_append_text(why, "\"perms\" must be a combination of the letters "
                             "cdrwa, or \"-\" for no permissions");
    }
    return acl->perms >= 0;
}

bool input_parse_acl(cJSON *json, struct corral_acl_list *list, struct buf *why)
{
    int count = cJSON_GetArraySize(json);
    struct corral_acl *items;
    cJSON *item;

    *list = (struct corral_acl_list){0};
    if (cJSON_IsString(json) && acl_by_name(json->valuestring) != NULL) {
        *list = *acl_by_name(json->valuestring);
        return true;
    }
    if (!cJSON_IsArray(json) || count == 0) {
        buf_append_text(
            why,
            "invalid ACL: expected a non-empty array of {\"scheme\", \"id\", "
            "\"perms\"} objects, or \"open\", \"read\" or \"creator\"");
        return false;
    }
    items = MEM_ARRAY(struct corral_acl, (size_t)count);
    cJSON_ArrayForEach(item, json)
    {
        if (!parse_acl_entry(item, &items[list->count++], why)) {
            mem_free(items);
            *list = (struct corral_acl_list){0};
            return false;
        }
    }
    list->items = items;
    return true;
}

void input_acl_free(const cJSON *json, struct corral_acl_list *list)
{
    if (cJSON_IsArray(json)) {
        mem_free((void *)(uintptr_t)list->items);
    }
}
