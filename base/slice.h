/* A slice is a read-only view of bytes that it does not own. A slice whose ptr
 * is NULL is absent, which corresponds to length -1 in jute and is distinct
 * from an empty slice. */
#ifndef CORRAL_BASE_SLICE_H
#define CORRAL_BASE_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

static inline size_t max_size(size_t a, size_t b)
{
    return a > b ? a : b;
}

struct slice {
    const uint8_t *ptr;
    size_t len;
};

/* Makes a slice from a string literal or char array, excluding the terminating
 * NUL. */
#define SLICE_LITERAL(text) \
    ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static inline struct slice slice_make(const void *ptr, size_t len)
{
    return (struct slice){ptr, len};
}

static inline struct slice slice_from_text(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static inline bool slice_is_absent(struct slice s)
{
    return s.ptr == NULL;
}

/* Returns true if both slices contain the same bytes. An absent slice equals an
 * empty one. */
static inline bool slice_equal(struct slice a, struct slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.ptr, b.ptr, a.len) == 0);
}

static inline bool slice_equal_text(struct slice s, const char *text)
{
    return slice_equal(s, slice_from_text(text));
}

/* Compares two slices like memcmp(). A slice sorts before any longer slice that
 * starts with it. */
static inline int slice_compare(struct slice a, struct slice b)
{
    size_t shorter = min_size(a.len, b.len);
    int order = shorter == 0 ? 0 : memcmp(a.ptr, b.ptr, shorter);

    if (order != 0) {
        return order;
    }
    return a.len < b.len ? -1 : a.len > b.len;
}

static inline bool slice_is_zero(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (s.ptr[i] != 0) {
            return false;
        }
    }
    return true;
}

static inline bool slice_starts_with(struct slice s, struct slice prefix)
{
    return s.len >= prefix.len &&
           (prefix.len == 0 || memcmp(s.ptr, prefix.ptr, prefix.len) == 0);
}

static inline bool slice_ends_with(struct slice s, struct slice suffix)
{
    return s.len >= suffix.len &&
           (suffix.len == 0 ||
            memcmp(s.ptr + (s.len - suffix.len), suffix.ptr, suffix.len) == 0);
}

/* Returns the slice without its first n bytes. n must not exceed s.len. */
static inline struct slice slice_after(struct slice s, size_t n)
{
    /* Avoid arithmetic on a NULL pointer, which is undefined even when adding
     * 0. */
    return (struct slice){n == 0 ? s.ptr : s.ptr + n, s.len - n};
}

/* Returns the slice without leading and trailing spaces and control characters,
 * like Java's String.trim(). */
static inline struct slice slice_trim(struct slice s)
{
    while (s.len > 0 && s.ptr[0] <= ' ') {
        s = slice_after(s, 1);
    }
    while (s.len > 0 && s.ptr[s.len - 1] <= ' ') {
        s.len--;
    }
    return s;
}

#endif
