/* Tests how the limits on a bulk change follow the latency of its replies. */
#include <criterion/criterion.h>

#include "client-lib/recipes/batch_window.h"

static void reply_many_times(struct batch_window *window, int64_t latency_ms)
{
    for (int i = 0; i < 100; i++) {
        batch_window_update(window, batch_window_batch_size(window),
                            latency_ms);
    }
}

Test(batch_window, starts_with_several_small_batches)
{
    const struct batch_window window = {0};

    cr_assert_eq(batch_window_size(&window), BATCH_WINDOW_MIN);
    cr_assert_eq(batch_window_batch_size(&window), BATCH_WINDOW_MIN / 4);
}

Test(batch_window, opens_fully_whatever_the_round_trip_time)
{
    for (int64_t latency_ms = 0; latency_ms <= 900; latency_ms += 300) {
        struct batch_window window = {0};

        reply_many_times(&window, latency_ms);
        cr_assert_eq(batch_window_size(&window), BATCH_WINDOW_MAX);
        cr_assert_eq(batch_window_batch_size(&window), BATCH_ZNODES_MAX);
    }
}

Test(batch_window, shrinks_while_requests_wait_and_then_recovers)
{
    struct batch_window window = {0};

    reply_many_times(&window, 0);
    reply_many_times(&window, 300);
    cr_assert_eq(batch_window_size(&window), BATCH_WINDOW_MIN);
    reply_many_times(&window, 20);
    cr_assert_eq(batch_window_size(&window), BATCH_WINDOW_MAX);
}
