/* Computes the lower bounds for the zxids after a recovery. */
#include "proto/recovery.h"

#include "base/parse.h"

#define DAY_MS (INT64_C(24) * 60 * 60 * 1000)
#define SKEW_MS_MAX INT64_C(600000)
#define AGE_MS_MAX (DAY_MS * 365 * 20)
/* One epoch passes within the default wait for locks, so the next recovery
 * overtakes a recovery that has granted a lock. */
#define RECENT_MS_PER_EPOCH INT64_C(30000)
#define RECENT_AGE_MS (30 * DAY_MS)
/* The rate drops for older data, so that zxids stay below 2^53, above which
 * applications that use JSON numbers would round them. */
#define OLD_MS_PER_EPOCH INT64_C(600000)

bool recovery_epochs_for_age(int64_t data_ms, int64_t now_ms, uint32_t *epochs)
{
    int64_t age_ms, recent_ms;

    *epochs = 0;
    if (data_ms > now_ms + SKEW_MS_MAX || data_ms < now_ms - AGE_MS_MAX) {
        return false;
    }
    age_ms = now_ms > data_ms ? now_ms - data_ms : 0;
    recent_ms = age_ms < RECENT_AGE_MS ? age_ms : RECENT_AGE_MS;
    *epochs = (uint32_t)(recent_ms / RECENT_MS_PER_EPOCH +
                         (age_ms - recent_ms) / OLD_MS_PER_EPOCH);
    return true;
}

bool recovery_parse_zxid(const char *text, zxid_t *zxid)
{
    bool hex = text[0] == '0' && (text[1] == 'x' || text[1] == 'X');

    return parse_uint(slice_from_text(hex ? text + 2 : text), hex ? 16 : 10,
                      zxid_make(RECOVERY_EPOCH_MAX, UINT32_MAX), zxid);
}
