/* Parses and formats the data of ZooKeeper's quota znodes. */
#include "client-lib/quota_text.h"

#include <inttypes.h>

#include "base/array_size.h"
#include "base/parse.h"

/* Parses a limit into *value, which is left unchanged if the text is
 * invalid. */
static void parse_limit(const char *text, int64_t *value)
{
    (void)parse_int(slice_from_text(text), PARSE_SPACE | PARSE_PLUS, -1,
                    INT64_MAX, value);
}

static void parse_pair(struct slice pair, struct quota *quota)
{
    struct {
        const char *name;
        int64_t *value;
    } fields[] = {{"count=", &quota->count},
                  {"bytes=", &quota->bytes},
                  {"countHardLimit=", &quota->hard_count},
                  {"byteHardLimit=", &quota->hard_bytes}};

    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        struct slice name = slice_from_text(fields[i].name);
        char digits[24];
        size_t len = 0;

        if (!slice_starts_with(pair, name)) {
            continue;
        }
        pair = slice_after(pair, name.len);
        /* Copy the value, and stop at a second "=" so that malformed text is
         * parsed as older servers parse it. */
        while (len < pair.len && len < sizeof(digits) - 1 &&
               pair.ptr[len] != '=') {
            digits[len] = (char)pair.ptr[len];
            len++;
        }
        digits[len] = '\0';
        parse_limit(digits, fields[i].value);
        return;
    }
}

void quota_parse(struct slice data, struct quota *quota)
{
    size_t from = 0;

    *quota = (struct quota){-1, -1, -1, -1};
    for (size_t i = 0; i <= data.len; i++) {
        if (i == data.len || data.ptr[i] == ',' || data.ptr[i] == ';') {
            parse_pair(slice_make(data.ptr + from, i - from), quota);
            from = i + 1;
        }
    }
}

void quota_format(const struct quota *quota, struct buf *out)
{
    buf_printf(out, "count=%" PRId64 ",bytes=%" PRId64, quota->count,
               quota->bytes);
    if (quota->hard_count >= 0 || quota->hard_bytes >= 0) {
        buf_append_text(out, "=");
    }
    if (quota->hard_bytes >= 0) {
        buf_printf(out, ";byteHardLimit=%" PRId64, quota->hard_bytes);
    }
    if (quota->hard_count >= 0) {
        buf_printf(out, ";countHardLimit=%" PRId64, quota->hard_count);
    }
}
