/* Parses the znode names in a lock's wait queue, and determines their order. */
#include "client-lib/recipes/lock/claim_queue.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/slice.h"

enum {
    DIGITS_MIN = 10,
    /* Sequence numbers are padded to ten characters, so a negative number may
     * have only nine digits after its minus sign. */
    DIGITS_MIN_NEGATIVE = 9,
    DIGITS_MAX = 19 /* longer numbers do not fit in 64 bits */
};

static const struct role_suffix {
    const char *text;
    enum lock_role role;
    enum lock_use use;
} role_suffixes[] = {
    {"__lock__", LOCK_ROLE_WRITER, LOCK_USE_UNKNOWN},
    {"__rlock__", LOCK_ROLE_READER, LOCK_USE_LOCK},
    {"lock-", LOCK_ROLE_WRITER, LOCK_USE_UNKNOWN},
    {"latch-", LOCK_ROLE_WRITER, LOCK_USE_ELECTION},
    {"__WRIT__", LOCK_ROLE_WRITER, LOCK_USE_LOCK},
    {"__READ__", LOCK_ROLE_READER, LOCK_USE_LOCK},
    {"lease-", LOCK_ROLE_LEASE, LOCK_USE_UNKNOWN},
};

static void parse_suffix(struct slice head, struct lock_queue_entry *place)
{
    for (size_t i = 0; i < ARRAY_SIZE(role_suffixes); i++) {
        if (slice_ends_with(head, slice_from_text(role_suffixes[i].text))) {
            place->role = role_suffixes[i].role;
            place->use = role_suffixes[i].use;
            return;
        }
    }
}

struct lock_queue_entry lock_queue_parse_name(const char *name)
{
    static const struct lock_queue_entry unrecognized = {.role =
                                                             LOCK_ROLE_NONE};
    struct slice head = slice_from_text(name);
    struct lock_queue_entry place = unrecognized;
    size_t count;

    while (head.len > 0 && head.ptr[head.len - 1] >= '0' &&
           head.ptr[head.len - 1] <= '9') {
        head.len--;
    }
    count = strlen(name) - head.len;
    if (count > DIGITS_MAX) {
        return unrecognized;
    }
    place.number =
        (int64_t)(strtoull(name + head.len, NULL, 10) & (uint64_t)INT64_MAX);
    parse_suffix(head, &place);
    if (place.role != LOCK_ROLE_NONE) {
        return count >= DIGITS_MIN ? place : unrecognized;
    }
    if (head.len > 0 && head.ptr[head.len - 1] == '-' &&
        count >= DIGITS_MIN_NEGATIVE) {
        head.len--;
        place.number = -place.number;
        parse_suffix(head, &place);
    }
    return place;
}

bool lock_queue_is_bare_id(const char *name)
{
    return strlen(name) == LOCK_ID_LEN &&
           strspn(name, "0123456789abcdef") == LOCK_ID_LEN;
}

bool lock_queue_is_curator_latch(const char *name)
{
    /* The offsets in "_c_xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx-latch-N". */
    enum { VERSION_AT = 17, VARIANT_AT = 22, SUFFIX_AT = 40 };
    const char *suffix = strstr(name, "latch-");

    /* Test the variant too, because other IDs can be entirely random. */
    return suffix != NULL && (suffix - name != SUFFIX_AT ||
                              (name[VERSION_AT] == '4' &&
                               strchr("89ab", name[VARIANT_AT]) != NULL));
}

static bool fits_int32(int64_t number)
{
    return number >= INT32_MIN && number <= INT32_MAX;
}

bool lock_queue_is_before(int64_t a, int64_t b)
{
    if (fits_int32(a) && fits_int32(b)) {
        /* Compare modulo 2^32, because a 32-bit sequence number can wrap
         * around. */
        uint32_t ahead = (uint32_t)b - (uint32_t)a;

        return ahead != 0 && ahead <= INT32_MAX;
    }
    return a < b;
}

static bool has_pair_format(const char *name, const char *suffix)
{
    return name[0] == LOCK_PAIR_ID_PREFIX[0] &&
           strspn(name, "0123456789abcdef") == LOCK_ID_LEN &&
           strncmp(name + LOCK_ID_LEN, suffix, strlen(suffix)) == 0;
}

bool lock_queue_is_companion(const char *name)
{
    return strncmp(name, LOCK_PAIR_ID_PREFIX, strlen(LOCK_PAIR_ID_PREFIX)) ==
               0 &&
           has_pair_format(name, LOCK_COMPANION_SUFFIX);
}

char *lock_queue_partner(const char *name)
{
    struct lock_queue_entry entry = lock_queue_parse_name(name);
    bool is_main = has_pair_format(name, "__lock__");

    if (entry.role == LOCK_ROLE_NONE || entry.number == INT64_MAX ||
        (!is_main && !has_pair_format(name, LOCK_COMPANION_SUFFIX))) {
        return NULL;
    }
    return text_printf("%.*s%s%010" PRId64, LOCK_ID_LEN, name,
                       is_main ? LOCK_COMPANION_SUFFIX : "__lock__",
                       entry.number + (is_main ? -1 : 1));
}

bool lock_queue_is_pair(const char *companion, const char *main_name)
{
    /* Compare the numbers as well, because the contenders in a long queue share
     * one ID. */
    return has_pair_format(companion, LOCK_COMPANION_SUFFIX) &&
           strncmp(companion, main_name, LOCK_ID_LEN) == 0 &&
           main_name[LOCK_ID_LEN] == '_' &&
           (uint32_t)lock_queue_parse_name(companion).number + 1 ==
               (uint32_t)lock_queue_parse_name(main_name).number;
}

size_t lock_queue_length(const char *const *names, size_t count)
{
    size_t length = 0;

    for (size_t i = 0; i < count; i++) {
        length += !has_pair_format(names[i], LOCK_COMPANION_SUFFIX);
    }
    return length;
}

const char *lock_queue_first(const char *const *names, size_t count)
{
    const char *first = NULL;
    int64_t number = 0;

    for (size_t i = 0; i < count; i++) {
        struct lock_queue_entry entry = lock_queue_parse_name(names[i]);

        if ((entry.role == LOCK_ROLE_WRITER ||
             entry.role == LOCK_ROLE_READER) &&
            !lock_queue_is_companion(names[i]) &&
            (first == NULL || lock_queue_is_before(entry.number, number))) {
            first = names[i];
            number = entry.number;
        }
    }
    for (size_t i = 0; first != NULL && i < count; i++) {
        CHECK(names[i] != NULL);
        if (lock_queue_is_pair(first, names[i])) {
            return names[i];
        }
    }
    return first;
}

static bool roles_conflict(enum lock_role own, enum lock_role other)
{
    return other == LOCK_ROLE_WRITER ||
           (other == LOCK_ROLE_READER && own != LOCK_ROLE_READER);
}

const char *lock_queue_predecessor(const char *const *names, size_t count,
                                   const char *own, bool *found)
{
    struct lock_queue_entry place = lock_queue_parse_name(own);
    struct lock_queue_entry last = {.number = 0};
    const char *before = NULL;

    *found = false;
    for (size_t i = 0; i < count; i++) {
        struct lock_queue_entry other = lock_queue_parse_name(names[i]);

        if (strcmp(names[i], own) == 0) {
            *found = true;
            continue;
        }
        if (roles_conflict(place.role, other.role) &&
            !lock_queue_is_companion(names[i]) &&
            lock_queue_is_before(other.number, place.number) &&
            (before == NULL ||
             lock_queue_is_before(last.number, other.number))) {
            before = names[i];
            last = other;
        }
    }
    return before;
}

bool lock_queue_may_have_overflowed(const char *name)
{
    int64_t number = lock_queue_parse_name(name).number;

    return number < 0 || number == INT32_MAX;
}

bool lock_queue_is_ambiguous(const char *const *names, size_t count,
                             const char *own)
{
    enum lock_role role = lock_queue_parse_name(own).role;

    if (!lock_queue_may_have_overflowed(own)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], own) != 0 && !lock_queue_is_pair(own, names[i]) &&
            roles_conflict(role, lock_queue_parse_name(names[i]).role) &&
            lock_queue_may_have_overflowed(names[i])) {
            return true;
        }
    }
    return false;
}
