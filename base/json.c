/* Implements the streaming JSON writer. */
#include "base/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

static void begin_line(struct json *json)
{
    buf_append_text(json->out, "\n");
    for (unsigned i = 0; i < json->objects; i++) {
        buf_append_text(json->out, "  ");
    }
}

/* Writes the comma and whitespace that precede an object key or array
 * element. */
static void write_separator(struct json *json, bool keyed)
{
    if (json->comma) {
        buf_append_text(json->out, ",");
    }
    json->comma = true;
    if (json->spaced && keyed) {
        begin_line(json);
    } else if (json->spaced && json->objects > 0) {
        buf_append_text(json->out, " ");
    }
}

static void begin_value(struct json *json, const char *key)
{
    write_separator(json, key != NULL);
    if (key != NULL) {
        /* Avoid printf for speed, because a long list contains thousands of
         * keys. */
        buf_append_text(json->out, "\"");
        buf_append_text(json->out, key);
        buf_append_text(json->out, json->spaced ? "\" : " : "\":");
    }
}

static void open_bracket(struct json *json, char bracket)
{
    buf_append(json->out, slice_make(&bracket, 1));
    json->comma = false;
    json->objects += bracket == '{' ? 1 : 0;
}

void json_open(struct json *json, const char *key, char bracket)
{
    begin_value(json, key);
    open_bracket(json, bracket);
}

static void write_escaped_char(const struct json *json, uint32_t character)
{
    static const char from[] = "\b\f\n\r\t\"\\", to[] = "bfnrt\"\\";
    const char *at =
        json->letters ? memchr(from, (int)character, sizeof(from) - 1) : NULL;

    if (at != NULL) {
        buf_printf(json->out, "\\%c", to[at - from]);
    } else {
        buf_printf(json->out, "\\u%04x", character);
    }
}

/* Writes text as a quoted and escaped JSON string. */
static void write_quoted_string(const struct json *json, struct slice text)
{
    struct buf *out = json->out;
    size_t plain = 0; /* Start of the pending bytes that need no escaping. */

    buf_append_text(out, "\"");
    for (size_t i = 0; i < text.len;) {
        uint32_t character = 0;
        size_t len = utf8_decode(slice_after(text, i), &character);

        if (len > 0 && character >= ' ' && character != '"' &&
            character != '\\' && character != 0x7f) {
            i += len;
            continue;
        }
        buf_append(out, slice_make(text.ptr + plain, i - plain));
        if (len == 0) {
            buf_append_text(out, "\\ufffd");
            len = 1;
        } else {
            write_escaped_char(json, character);
        }
        i += len;
        plain = i;
    }
    buf_append(out, slice_make(text.ptr + plain, text.len - plain));
    buf_append_text(out, "\"");
}

void json_open_escaped_key(struct json *json, struct slice key, char bracket)
{
    write_separator(json, true);
    write_quoted_string(json, key);
    buf_append_text(json->out, json->spaced ? " : " : ":");
    open_bracket(json, bracket);
}

void json_close(struct json *json, char bracket)
{
    json->objects -= bracket == '}' ? 1 : 0;
    if (json->spaced && json->comma && bracket == '}') {
        begin_line(json);
    } else if (json->spaced) {
        buf_append_text(json->out, " ");
    }
    buf_append(json->out, slice_make(&bracket, 1));
    json->comma = true;
}

void json_null(struct json *json, const char *key)
{
    begin_value(json, key);
    buf_append_text(json->out, "null");
}

void json_slice(struct json *json, const char *key, struct slice text)
{
    if (slice_is_absent(text)) {
        json_null(json, key);
        return;
    }
    begin_value(json, key);
    write_quoted_string(json, text);
}

void json_text(struct json *json, const char *key, const char *text)
{
    json_slice(json, key,
               text == NULL ? (struct slice){0} : slice_from_text(text));
}

void json_int(struct json *json, const char *key, int64_t value)
{
    char text[20];
    char *end = text + sizeof(text), *at = end;
    uint64_t left = value < 0 ? -(uint64_t)value : (uint64_t)value;

    /* Avoid printf for speed, because a long list contains millions of
     * numbers. */
    do {
        *--at = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    if (value < 0) {
        *--at = '-';
    }
    begin_value(json, key);
    buf_append(json->out, slice_make(at, (size_t)(end - at)));
}

void json_double(struct json *json, const char *key, double value)
{
    begin_value(json, key);
    if (__builtin_isfinite(value)) {
        char text[32];

        /* Try 15 digits first, which is enough for most values and prints 0.1
         * instead of 0.10000000000000001. */
        (void)snprintf(text, sizeof(text), "%.15g", value);
        if (strtod(text, NULL) != value) {
            (void)snprintf(text, sizeof(text), "%.17g", value);
        }
        buf_append_text(json->out, text);
    } else {
        buf_append_text(json->out, "null");
    }
}

void json_bool(struct json *json, const char *key, bool value)
{
    begin_value(json, key);
    buf_append_text(json->out, value ? "true" : "false");
}
