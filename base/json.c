/* Implements the streaming JSON writer. */
#include "base/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/scan.h"
#include "base/utf8.h"

#define ESCAPE_MAX 6 /* the length of an escape such as \u001b */
/* The number of bytes for whose escapes the output space is reserved at once.
 */
#define CHUNK_SIZE 256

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

/* Stores the escape for an ASCII character, and returns its length. */
static size_t store_escape(uint8_t *to, uint8_t character, bool letters)
{
    static const char hex[] = "0123456789abcdef";
    static const uint8_t letter[0x80] = {
        ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r',
        ['\t'] = 't', ['"'] = '"',  ['\\'] = '\\'};

    to[0] = '\\';
    if (letters && letter[character] != 0) {
        to[1] = letter[character];
        return 2;
    }
    to[1] = 'u';
    to[2] = to[3] = '0';
    to[4] = (uint8_t)hex[character >> 4];
    to[5] = (uint8_t)hex[character & 15];
    return ESCAPE_MAX;
}

/* Accepts either one byte or a vector of bytes. */
#define NEEDS_ESCAPE(c) \
    (((c) < ' ') | ((c) == '"') | ((c) == '\\') | ((c) == 0x7f))

/* Writes a part of a valid UTF-8 string. */
static void write_escaped_chunk(const struct json *json, struct slice chunk)
{
    const uint8_t *from = chunk.ptr, *end = from + chunk.len;
    uint8_t *to = buf_extend(json->out, ESCAPE_MAX * chunk.len);
    bool letters = json->letters;

    while (from < end) {
        if (end - from >= SCAN_WIDTH) {
            scan_bytes bytes = scan_load(from);
            size_t plain = scan_first((scan_matches)NEEDS_ESCAPE(bytes));

            memcpy(to, from, SCAN_WIDTH);
            from += plain;
            to += plain;
            if (plain < SCAN_WIDTH) {
                to += store_escape(to, *from++, letters);
            }
        } else if (NEEDS_ESCAPE(*from)) {
            to += store_escape(to, *from++, letters);
        } else {
            *to++ = *from++;
        }
    }
    json->out->len = (size_t)(to - json->out->data);
}

/* Writes text as a quoted and escaped JSON string. */
static void write_quoted_string(const struct json *json, struct slice text)
{
    buf_append_text(json->out, "\"");
    while (text.len > 0) {
        size_t valid = utf8_valid_length(text);

        for (size_t at = 0; at < valid; at += CHUNK_SIZE) {
            write_escaped_chunk(
                json,
                slice_make(text.ptr + at, min_size(valid - at, CHUNK_SIZE)));
        }
        if (valid < text.len) {
            buf_append_text(json->out, "\\ufffd");
            valid++;
        }
        text = slice_after(text, valid);
    }
    buf_append_text(json->out, "\"");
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
