/* No committed transaction takes a subtree past a hard limit. */
#include "tests/sim/model_quota.h"

#include <stdio.h>

#include "base/check.h"

const char *const model_quota_paths[MODEL_QUOTAS] = {"/q", "/l"};

static void read_limits(struct model_quota *quota, struct slice data)
{
    char text[64];

    (void)snprintf(text, sizeof(text), "%.*s", (int)data.len, data.ptr);
    CHECK(sscanf(text, MODEL_LIMITS_FORMAT, &quota->count_max,
                 &quota->bytes_max) == 2);
}

void model_quotas_change(struct model_quotas *quotas, struct slice path,
                         int count, int64_t bytes, struct slice data)
{
    for (size_t i = 0; i < MODEL_QUOTAS; i++) {
        struct model_quota *quota = &quotas->of[i];
        char limits[64];

        (void)snprintf(limits, sizeof(limits),
                       "/zookeeper/quota%s/zookeeper_limits",
                       model_quota_paths[i]);
        /* No other path begins with these names. */
        if (slice_starts_with(path, slice_from_text(model_quota_paths[i]))) {
            quota->count += count;
            quota->bytes += bytes;
        } else if (slice_equal_text(path, limits)) {
            quota->limited = count >= 0;
            if (quota->limited && data.len > 0) {
                read_limits(quota, data);
            }
        }
    }
}

const char *model_quotas_end(struct model_quotas *quotas)
{
    const char *passed = NULL;

    for (size_t i = 0; i < MODEL_QUOTAS; i++) {
        struct model_quota *quota = &quotas->of[i];

        if (quota->limited && ((quota->count > quota->count_before &&
                                quota->count > quota->count_max) ||
                               (quota->bytes > quota->bytes_before &&
                                quota->bytes > quota->bytes_max))) {
            passed = model_quota_paths[i];
        }
        quota->count_before = quota->count;
        quota->bytes_before = quota->bytes;
    }
    return passed;
}
