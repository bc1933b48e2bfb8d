/* Reads Java properties. Continuation lines and \u escapes are not supported.
 */
#include "tools/container/properties.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"
#include "base/text_file.h"
#include "tools/container/settings.h"

#define FILE_MAX ((size_t)1024 * 1024)

static void append_text(struct properties *properties, struct slice text)
{
    buf_append(&properties->pairs, text);
    buf_append(&properties->pairs, slice_make("", 1));
}

static void append_unescaped(struct properties *properties, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        i += text.ptr[i] == '\\' && i + 1 < text.len;
        buf_append(&properties->pairs, slice_make(text.ptr + i, 1));
    }
    append_text(properties, slice_make("", 0));
}

/* Adds "KEY=VALUE", "KEY: VALUE" or "KEY VALUE". A comment needs no special
 * case, because no key that is looked up begins with "#" or "!". */
static void add_line(struct properties *properties, struct slice line)
{
    size_t len = 0;

    while (len < line.len && strchr("=: \t", line.ptr[len]) == NULL) {
        len++;
    }
    append_text(properties, slice_make(line.ptr, len));
    line = slice_trim(slice_after(line, len));
    if (line.len > 0 && strchr("=:", line.ptr[0]) != NULL) {
        line = slice_trim(slice_after(line, 1));
    }
    append_unescaped(properties, line);
}

bool properties_read_file(struct properties *properties, const char *path)
{
    struct buf text = {0};
    struct slice rest, line;
    const char *why;

    if (text_file_read(path, FILE_MAX, &text, &why) != 0) {
        (void)fprintf(stderr, "%s: cannot read %s: %s\n",
                      program_invocation_short_name, path, why);
        buf_wipe(&text);
        return false;
    }
    rest = buf_bytes(&text);
    while (text_next_line(&rest, &line)) {
        add_line(properties, slice_trim(parse_until(line, '\0')));
    }
    buf_wipe(&text);
    return true;
}

void properties_add_options(struct properties *properties, const char *options)
{
    struct slice word;

    while (settings_next_token(&options, SETTINGS_BLANKS, &word)) {
        if (slice_starts_with(word, slice_from_text("-D"))) {
            word = slice_after(word, 2);
            append_text(properties, parse_field(&word, '='));
            append_text(properties, word);
        }
    }
}

const char *properties_get(const struct properties *properties, const char *key)
{
    const char *found = NULL;

    for (size_t at = 0; at < properties->pairs.len;) {
        const char *name = (const char *)properties->pairs.data + at;
        const char *value = name + strlen(name) + 1;

        if (strcmp(name, key) == 0) {
            found = *value != '\0' ? value : NULL;
        }
        at += strlen(name) + strlen(value) + 2;
    }
    return found;
}

void properties_deinit(struct properties *properties)
{
    buf_wipe(&properties->pairs);
}
