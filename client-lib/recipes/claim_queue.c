/* Parses the znode names in a lock's wait queue, and determines their order. */
#include "client-lib/recipes/claim_queue.h"

#include <stdlib.h>
#include <string.h>

#include "base/slice.h"

enum {
    DIGITS_MIN = 10,
    /* The minus sign takes up one of the ten characters. */
    DIGITS_MIN_NEGATIVE = 9,
    DIGITS_MAX = 19 /* longer numbers do not fit in 64 bits */
};

static const struct word {
    const char *text;
    enum line_role role;
} words[] = {
    {"__lock__", LINE_WRITER}, {"__rlock__", LINE_READER},
    {"lock-", LINE_WRITER},    {"latch-", LINE_WRITER},
    {"__WRIT__", LINE_WRITER}, {"__READ__", LINE_READER},
    {"lease-", LINE_LEASE},
};

static enum line_role role_of(struct slice head)
{
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (slice_ends_with(head, slice_from_text(words[i].text))) {
            return words[i].role;
        }
    }
    return LINE_NOBODY;
}

struct line_place line_place(const char *name)
{
    static const struct line_place nobody = {.role = LINE_NOBODY};
    struct slice head = slice_from_text(name);
    struct line_place place;
    size_t count;

    while (head.len > 0 && head.ptr[head.len - 1] >= '0' &&
           head.ptr[head.len - 1] <= '9') {
        head.len--;
    }
    count = strlen(name) - head.len;
    if (count > DIGITS_MAX) {
        return nobody;
    }
    place.number =
        (int64_t)(strtoull(name + head.len, NULL, 10) & (uint64_t)INT64_MAX);
    place.role = role_of(head);
    if (place.role != LINE_NOBODY) {
        return count >= DIGITS_MIN ? place : nobody;
    }
    if (head.len > 0 && head.ptr[head.len - 1] == '-' &&
        count >= DIGITS_MIN_NEGATIVE) {
        head.len--;
        place.number = -place.number;
        place.role = role_of(head);
    }
    return place;
}

static bool fits_32(int64_t number)
{
    return number >= INT32_MIN && number <= INT32_MAX;
}

bool line_is_before(int64_t a, int64_t b)
{
    if (fits_32(a) && fits_32(b)) {
        /* Compare modulo 2^32, because a 32-bit sequence number can wrap
         * around. */
        uint32_t ahead = (uint32_t)b - (uint32_t)a;

        return ahead != 0 && ahead <= INT32_MAX;
    }
    return a < b;
}

const char *line_wait_for(const char *const *names, size_t count,
                          const char *own, bool *found)
{
    struct line_place place = line_place(own);
    struct line_place last = {.number = 0};
    const char *before = NULL;

    *found = false;
    for (size_t i = 0; i < count; i++) {
        struct line_place other = line_place(names[i]);

        if (strcmp(names[i], own) == 0) {
            *found = true;
            continue;
        }
        if (other.role != LINE_WRITER &&
            (other.role != LINE_READER || place.role == LINE_READER)) {
            continue;
        }
        if (line_is_before(other.number, place.number) &&
            (before == NULL || line_is_before(last.number, other.number))) {
            before = names[i];
            last = other;
        }
    }
    return before;
}
