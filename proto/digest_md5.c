/* Parses DIGEST-MD5 tokens exactly as GNU SASL does. */
#include "proto/digest_md5.h"

#include "base/utf8.h"

/* Removes the first item from the list, along with the comma and whitespace
 * that follow it, and returns the item. */
static struct slice next_item(struct slice *list)
{
    struct slice item = {list->ptr, 0};
    bool quoted = false;

    while (item.len < list->len && (quoted || list->ptr[item.len] != ',')) {
        quoted ^= list->ptr[item.len] == '"';
        item.len++;
    }
    *list = slice_after(*list, item.len + (item.len < list->len));
    while (list->len > 0 && strchr(" \t\r\n", list->ptr[0]) != NULL) {
        *list = slice_after(*list, 1);
    }
    return item;
}

bool digest_md5_token_is_valid(struct slice token)
{
    bool good = token.len > 0 && memchr(token.ptr, '\0', token.len) == NULL;

    while (good && token.len > 0) {
        struct slice item = next_item(&token);

        good = item.len == 0 || memchr(item.ptr, '=', item.len) != NULL;
    }
    return good;
}

struct slice digest_md5_value(struct slice token, const char *name)
{
    struct slice start = slice_from_text(name);

    while (token.len > 0) {
        struct slice item = next_item(&token);

        if (slice_starts_with(item, start) && item.len > start.len &&
            item.ptr[start.len] == '=') {
            struct slice value = slice_after(item, start.len + 1);

            if (value.len >= 2 && value.ptr[0] == '"' &&
                value.ptr[value.len - 1] == '"') {
                value = slice_make(value.ptr + 1, value.len - 2);
            }
            return value;
        }
    }
    return (struct slice){NULL, 0};
}

void digest_md5_encode_for_hash(const char *text, struct buf *out)
{
    struct slice rest = slice_from_text(text);
    size_t before = out->len;

    while (rest.len > 0) {
        uint32_t character;
        size_t len = utf8_decode(rest, &character);
        uint8_t byte;

        if (len == 0 || character > 0xff) {
            out->len = before;
            buf_append_text(out, text);
            break;
        }
        byte = (uint8_t)character;
        buf_append(out, slice_make(&byte, 1));
        rest = slice_after(rest, len);
    }
    buf_append(out, slice_make("", 1));
}

void digest_md5_set_name(struct slice token, const char *name, struct buf *out)
{
    struct buf hashed = {.len = 0};

    buf_append_text(&hashed, "username=\"");
    digest_md5_encode_for_hash(name, &hashed);
    hashed.len--;
    if (slice_starts_with(token, buf_bytes(&hashed))) {
        buf_printf(out, "username=\"%s", name);
        token = slice_after(token, hashed.len);
    }
    buf_append(out, token);
    buf_deinit(&hashed);
}
