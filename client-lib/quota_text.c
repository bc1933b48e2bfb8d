/* Parses and formats the data of ZooKeeper's quota znodes. */
#include "client-lib/quota_text.h"

#include <inttypes.h>

#include "proto/quota_limits.h"

static int64_t normalize_limit(int64_t limit)
{
    return limit < 0 ? -1 : limit;
}

void quota_parse(struct slice data, struct quota *quota)
{
    struct quota_limits limits;

    quota_limits_parse(data, &limits);
    *quota = (struct quota){.count = normalize_limit(limits.count_soft),
                            .bytes = normalize_limit(limits.bytes_soft),
                            .hard_count = normalize_limit(limits.count_hard),
                            .hard_bytes = normalize_limit(limits.bytes_hard)};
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
