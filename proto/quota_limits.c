/* Parses ZooKeeper's text format for quota limits. */
#include "proto/quota_limits.h"

/* Returns the text before the first separator, and advances *rest past that
 * separator. */
static struct slice next_token(struct slice *rest, const char *separators)
{
    struct slice part = {rest->ptr, 0};

    while (part.len < rest->len) {
        char c = (char)rest->ptr[part.len];

        if (c == separators[0] || (c == separators[1] && c != '\0')) {
            *rest = slice_after(*rest, part.len + 1);
            return part;
        }
        part.len++;
    }
    *rest = (struct slice){rest->ptr, 0};
    return part;
}

static int64_t parse_number(struct slice text)
{
    bool negative = text.len > 0 && text.ptr[0] == '-';
    size_t at = text.len > 0 && (negative || text.ptr[0] == '+') ? 1 : 0;
    int64_t value = 0;

    if (at == text.len) {
        return -1;
    }
    for (; at < text.len; at++) {
        uint8_t c = text.ptr[at];

        if (c < '0' || c > '9') {
            return -1;
        }
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, c - '0', &value)) {
            value = INT64_MAX;
        }
    }
    return negative ? -value : value;
}

void quota_limits_parse(struct slice text, struct quota_limits *limits)
{
    *limits = QUOTA_LIMITS_NONE;
    while (text.len > 0) {
        struct slice pair = next_token(&text, ",;");
        struct slice key = next_token(&pair, "=");
        /* Ignore the extra "=" after the value of bytes, which ZooKeeper writes
         * so that old parsers stop there. */
        struct slice value = next_token(&pair, "=");

        if (slice_equal_text(key, "count")) {
            limits->count_soft = parse_number(value);
        } else if (slice_equal_text(key, "bytes")) {
            limits->bytes_soft = parse_number(value);
        } else if (slice_equal_text(key, "countHardLimit")) {
            limits->count_hard = parse_number(value);
        } else if (slice_equal_text(key, "byteHardLimit")) {
            limits->bytes_hard = parse_number(value);
        }
    }
}
