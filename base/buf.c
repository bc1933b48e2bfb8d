/* Implements a growable byte buffer and helpers that allocate strings. */
#include "base/buf.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/mem.h"

void buf_init(struct buf *buf)
{
    *buf = (struct buf){0};
}

void buf_deinit(struct buf *buf)
{
    mem_free(buf->data);
    *buf = (struct buf){0};
}

void buf_wipe(struct buf *buf)
{
    if (buf->data != NULL) {
        explicit_bzero(buf->data, buf->len);
    }
    buf_deinit(buf);
}

void buf_clear(struct buf *buf)
{
    buf->len = 0;
}

uint8_t *buf_extend(struct buf *buf, size_t n)
{
    uint8_t *start;

    CHECK(n <= SIZE_MAX - buf->len);
    /* Allocate even if n is 0, because NULL + 0 is undefined behavior. */
    if (buf->len + n > buf->capacity || buf->data == NULL) {
        size_t wanted = max_size(buf->len + n, 64);

        buf->data = mem_grow(buf->data, &buf->capacity, wanted, 1);
    }
    start = buf->data + buf->len;
    buf->len += n;
    return start;
}

void buf_append(struct buf *buf, struct slice bytes)
{
    if (bytes.len > 0) {
        memcpy(buf_extend(buf, bytes.len), bytes.ptr, bytes.len);
    }
}

void buf_append_text(struct buf *buf, const char *text)
{
    buf_append(buf, slice_from_text(text));
}

__attribute__((format(printf, 2, 0))) static void
buf_vprintf(struct buf *buf, const char *format, va_list args)
{
    va_list again;
    int len;

    va_copy(again, args);
    len = vsnprintf(NULL, 0, format, args);
    CHECK(len >= 0);
    (void)vsnprintf((char *)buf_extend(buf, (size_t)len + 1), (size_t)len + 1,
                    format, again);
    va_end(again);
    buf->len--;
}

void buf_printf(struct buf *buf, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(buf, format, args);
    va_end(args);
}

char *text_printf(const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    return (char *)text.data;
}

char *buf_text(struct buf *buf)
{
    *buf_extend(buf, 1) = '\0';
    buf->len--;
    return (char *)buf->data;
}

struct slice buf_bytes(const struct buf *buf)
{
    return slice_make(buf->data, buf->len);
}

char *text_copy(struct slice bytes)
{
    char *text = mem_alloc(bytes.len + 1);

    if (bytes.len > 0) {
        memcpy(text, bytes.ptr, bytes.len);
    }
    text[bytes.len] = '\0';
    return text;
}
