/* Validates and splits znode paths. */
#include "proto/path.h"

#include "base/check.h"

/* Returns true for printable ASCII. Most paths contain no other characters. */
static inline bool is_printable_ascii(uint8_t byte)
{
    return byte >= 0x20 && byte < 0x7f;
}

static bool is_utf8_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Returns the length in bytes of the UTF-8 character at `at`, or 0 if the
 * character is invalid or not allowed in a path. */
static size_t valid_char_len(const uint8_t *at, size_t left)
{
    uint8_t lead = at[0];

    if (lead < 0x80) {
        return is_printable_ascii(lead);
    }
    if (lead < 0xc2) {
        return 0; /* This is a continuation byte or an overlong encoding. */
    }
    if (lead < 0xe0) {
        /* Reject the control characters U+0080 to U+009F. */
        bool fine = left >= 2 && is_utf8_continuation(at[1]) &&
                    (lead > 0xc2 || at[1] >= 0xa0);

        return fine ? 2 : 0;
    }
    if (lead >= 0xf0 || left < 3 || !is_utf8_continuation(at[1]) ||
        !is_utf8_continuation(at[2]) || (lead == 0xe0 && at[1] < 0xa0)) {
        return 0;
    }
    uint32_t unit = (uint32_t)(lead & 0x0f) << 12 |
                    (uint32_t)(at[1] & 0x3f) << 6 | (at[2] & 0x3f);

    return (unit >= 0xd800 && unit <= 0xf8ff) || unit >= 0xfff0 ? 0 : 3;
}

/* Follows ZooKeeper's PathUtils.validatePath(), which checks UTF-16 code units.
 * It rejects surrogates (and therefore all four-byte UTF-8 characters), the
 * private use area, and U+FFF0 to U+FFFF. Invalid UTF-8 is also rejected,
 * because Java decodes it as U+FFFD. */
bool path_is_valid(struct slice path)
{
    size_t name = 1; /* the offset of the current path component */

    if (path.len == 0 || path.ptr[0] != '/') {
        return false;
    }
    if (path.len == 1) {
        return true;
    }
    for (size_t at = 1; at <= path.len;) {
        if (at == path.len || path.ptr[at] == '/') {
            size_t len = at - name;
            const uint8_t *text = path.ptr + name;

            if (len == 0 || (len == 1 && text[0] == '.') ||
                (len == 2 && text[0] == '.' && text[1] == '.')) {
                return false;
            }
            name = ++at;
        } else if (is_printable_ascii(path.ptr[at])) {
            at++;
        } else {
            size_t len = valid_char_len(path.ptr + at, path.len - at);

            if (len == 0) {
                return false;
            }
            at += len;
        }
    }
    return true;
}

/* Returns true if every character of the text is allowed in a path. */
static bool has_only_valid_chars(struct slice text)
{
    for (size_t at = 0; at < text.len;) {
        size_t len = valid_char_len(text.ptr + at, text.len - at);

        if (len == 0) {
            return false;
        }
        at += len;
    }
    return true;
}

/* Returns the offset of the last slash, or path.len if there is none. */
static size_t last_slash(struct slice path)
{
    size_t at = path.len;

    while (at > 0 && path.ptr[at - 1] != '/') {
        at--;
    }
    return at == 0 ? path.len : at - 1;
}

bool path_is_valid_sequential(struct slice path)
{
    size_t slash = last_slash(path);

    /* The last component may be empty, "." or "..", because appending digits
     * makes it valid. */
    return slash < path.len &&
           (slash == 0 ||
            (slash > 1 && path_is_valid(slice_make(path.ptr, slash)))) &&
           has_only_valid_chars(slice_after(path, slash + 1));
}

bool path_is_loosely_valid(struct slice path)
{
    return path.len > 0 && memchr(path.ptr, '/', path.len) != NULL &&
           memchr(path.ptr, '\0', path.len) == NULL;
}

bool path_is_builtin(struct slice path)
{
    return slice_equal(path, SLICE_LITERAL("/")) ||
           slice_equal(path, SLICE_LITERAL("/zookeeper")) ||
           slice_equal(path, SLICE_LITERAL("/zookeeper/quota")) ||
           slice_equal(path, SLICE_LITERAL("/zookeeper/config"));
}

struct slice path_parent(struct slice path)
{
    size_t slash = last_slash(path);

    CHECK(slash < path.len);
    return slice_make(path.ptr, slash == 0 ? 1 : slash);
}

struct slice path_name(struct slice path)
{
    size_t slash = last_slash(path);

    return slash == path.len ? path : slice_after(path, slash + 1);
}

struct slice path_with_sequence(struct slice path, uint64_t sequence,
                                struct arena *arena)
{
    uint8_t digits[PATH_SEQUENCE_MAX];
    size_t count = 0;
    uint8_t *text;

    do {
        digits[count++] = (uint8_t)('0' + sequence % 10);
        sequence /= 10;
    } while (sequence > 0);
    while (count < 10) {
        digits[count++] = '0';
    }
    text = ARENA_NEW(arena, uint8_t, path.len + count);
    if (path.len > 0) {
        memcpy(text, path.ptr, path.len);
    }
    for (size_t i = 0; i < count; i++) {
        text[path.len + i] = digits[count - 1 - i];
    }
    return slice_make(text, path.len + count);
}

int path_text_compare(const char *a, const char *b)
{
    while (*a == *b && *a != '\0') {
        a++;
        b++;
    }
    if (*a == *b) {
        return 0;
    }
    if (*a == '\0' || *b == '\0') {
        return *a == '\0' ? -1 : 1;
    }
    if (*a == '/' || *b == '/') {
        return *a == '/' ? -1 : 1;
    }
    return (unsigned char)*a < (unsigned char)*b ? -1 : 1;
}

size_t path_depth(struct slice path)
{
    size_t depth = 0;

    for (size_t i = 0; i + 1 < path.len; i++) {
        depth += path.ptr[i] == '/';
    }
    return depth;
}

size_t path_prefix_between(struct slice path, size_t low, size_t high)
{
    size_t middle = low + (high - low) / 2;
    size_t end = middle;

    while (end < high && end < path.len && path.ptr[end] != '/') {
        end++;
    }
    if (end > low && end < high) {
        return end;
    }
    for (end = middle; end > low; end--) {
        if (path.ptr[end] == '/') {
            return end;
        }
    }
    return 0;
}
