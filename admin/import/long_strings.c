/* Extracts the long strings from a JSON text, and inserts them into the parsed
 * result. */
#include "admin/import/long_strings.h"

#include "base/check.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/scan.h"
#include "base/utf8.h"

struct long_string {
    size_t number; /* counts all keys and string values that precede it */
    char *text;    /* allocated with cJSON_malloc() */
};

/* Decodes the escape at the start of text, and returns its length. Returns 0
 * for an invalid escape or a surrogate, which are left to cJSON. */
static size_t decode_escape(struct slice text, uint8_t **to)
{
    static const uint8_t meaning[256] = {
        ['b'] = '\b', ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r',
        ['t'] = '\t', ['"'] = '"',  ['\\'] = '\\', ['/'] = '/'};
    uint64_t character;

    if (text.len >= 2 && meaning[text.ptr[1]] != 0) {
        *(*to)++ = meaning[text.ptr[1]];
        return 2;
    }
    if (text.len < 6 || text.ptr[1] != 'u' ||
        !parse_uint(slice_make(text.ptr + 2, 4), 16, 0xffff, &character) ||
        (character >= 0xd800 && character <= 0xdfff)) {
        return 0;
    }
    *to += utf8_encode((uint32_t)character, *to);
    return 6;
}

/* Decodes a string up to its closing quote, and returns the offset of that
 * quote. Returns text.len on failure. `to` needs room for text.len bytes. */
static size_t decode_string(struct slice text, uint8_t *to, size_t *decoded)
{
    const uint8_t *start = to;
    size_t at = 0;

    while (at < text.len && text.ptr[at] != '"') {
        size_t len = 1;

        if (text.ptr[at] == '\\') {
            len = decode_escape(slice_after(text, at), &to);
        } else if (text.len - at >= SCAN_WIDTH) {
            scan_bytes bytes = scan_load(text.ptr + at);

            memcpy(to, &bytes, SCAN_WIDTH);
            len = scan_first((scan_matches)((bytes == '"') | (bytes == '\\')));
            to += len;
        } else {
            *to++ = text.ptr[at];
        }
        at = len == 0 ? text.len : at + len;
    }
    *decoded = (size_t)(to - start);
    return at;
}

static char *allocate_string(size_t len)
{
    char *text = cJSON_malloc(len + 1);

    CHECK(text != NULL);
    return text;
}

/* Returns the string of len bytes in *scratch, which the caller must free. A
 * string that fills most of the buffer is not copied, and *scratch becomes
 * NULL, because touching new memory is slow. */
static char *take_string(char **scratch, size_t len, size_t capacity)
{
    char *text = *scratch;

    if (len > capacity / 2) {
        *scratch = NULL;
    } else {
        text = memcpy(allocate_string(len), *scratch, len);
    }
    text[len] = '\0';
    return text;
}

struct slice long_strings_extract(struct long_strings *strings,
                                  struct slice text)
{
    char *scratch = NULL;
    size_t copied = 0;

    for (size_t at = 0, number = 0; at + LONG_STRING_MIN < text.len; number++) {
        size_t start = at + scan_for_either(slice_after(text, at), '"', '"');
        size_t end, len;

        start = min_size(start + 1, text.len);
        scratch = scratch != NULL ? scratch : allocate_string(text.len);
        end = start +
              decode_string(slice_after(text, start), (uint8_t *)scratch, &len);
        if (end < text.len && end - start >= LONG_STRING_MIN) {
            strings->items =
                mem_grow(strings->items, &strings->capacity, strings->count + 1,
                         sizeof(*strings->items));
            strings->items[strings->count++] = (struct long_string){
                number, take_string(&scratch, len, text.len)};
            buf_append(&strings->rest,
                       slice_make(text.ptr + copied, start - copied));
            copied = end;
        }
        at = end + 1;
    }
    cJSON_free(scratch);
    if (strings->count == 0) {
        return text;
    }
    buf_append(&strings->rest, slice_after(text, copied));
    return buf_bytes(&strings->rest);
}

static void restore_string(struct long_strings *strings, char **text)
{
    if (*text != NULL && strings->restored < strings->count &&
        strings->items[strings->restored].number == strings->visited++) {
        cJSON_free(*text);
        *text = strings->items[strings->restored++].text;
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): cJSON limits the depth */
void long_strings_restore(struct long_strings *strings, cJSON *json)
{
    for (; json != NULL && strings->restored < strings->count;
         json = json->next) {
        restore_string(strings, &json->string);
        restore_string(strings, &json->valuestring);
        long_strings_restore(strings, json->child);
    }
}

void long_strings_deinit(struct long_strings *strings)
{
    for (size_t i = strings->restored; i < strings->count; i++) {
        cJSON_free(strings->items[i].text);
    }
    mem_free(strings->items);
    buf_deinit(&strings->rest);
}
