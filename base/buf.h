/* A growable byte buffer that owns its memory. A zeroed struct is a valid empty
 * buffer. */
#ifndef CORRAL_BASE_BUF_H
#define CORRAL_BASE_BUF_H

#include "base/slice.h"

struct buf {
    uint8_t *data;
    size_t len;
    size_t capacity;
};

void buf_init(struct buf *buf);
/* Frees the buffer's memory and leaves the buffer empty. */
void buf_deinit(struct buf *buf);
/* Like buf_deinit(), but first zeroes the contents. Use this for secrets. */
void buf_wipe(struct buf *buf);
void buf_clear(struct buf *buf); /* Empties the buffer but keeps its memory. */
/* Appends n uninitialized bytes and returns a pointer to them. */
uint8_t *buf_extend(struct buf *buf, size_t n);
void buf_append(struct buf *buf, struct slice bytes);
/* Appends a string without its terminating NUL. */
void buf_append_text(struct buf *buf, const char *text);
/* Appends formatted text without a terminating NUL. */
void buf_printf(struct buf *buf, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns the contents, which are valid until the buffer is modified. */
struct slice buf_bytes(const struct buf *buf);
/* Returns the contents as a NUL-terminated string, which is valid until the
 * buffer is modified. The NUL is not counted in len. */
char *buf_text(struct buf *buf);
/* Returns a newly allocated formatted string. The caller must free it with
 * mem_free(). */
char *text_printf(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* Returns a NUL-terminated copy of the bytes. The caller must free it with
 * mem_free(). */
char *text_copy(struct slice bytes);

#endif
