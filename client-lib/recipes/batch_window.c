/* Adapts the number of outstanding multis to the latency of their replies. */
#include "client-lib/recipes/batch_window.h"

#include "base/slice.h"

/* A multi may wait for this long, in addition to one round trip, before the
 * window shrinks. */
#define QUEUE_DELAY_MS 100
#define BYTES_PER_ZNODE 200

size_t batch_window_size(const struct batch_window *window)
{
    return BATCH_WINDOW_MIN + window->growth;
}

size_t batch_window_batch_size(const struct batch_window *window)
{
    return min_size(batch_window_size(window) / 4, BATCH_ZNODES_MAX);
}

size_t batch_window_batch_bytes(const struct batch_window *window)
{
    return BYTES_PER_ZNODE * batch_window_batch_size(window);
}

void batch_window_update(struct batch_window *window, size_t count,
                         int64_t latency_ms)
{
    if (window->fastest_ms == 0 || latency_ms < window->fastest_ms) {
        window->fastest_ms = latency_ms > 0 ? latency_ms : 1;
    }
    if (latency_ms > 2 * window->fastest_ms + QUEUE_DELAY_MS) {
        window->growth -= min_size(window->growth, count);
    } else {
        window->growth = min_size(window->growth + count,
                                  BATCH_WINDOW_MAX - BATCH_WINDOW_MIN);
    }
}
