/* Tests the sampling of the requests in a period. */
#include <criterion/criterion.h>

#include "replica/stats/samples.h"

static struct samples samples;

static void end(void)
{
    samples_deinit(&samples);
}

TestSuite(replica_request_samples, .fini = end);

static void offer(const char *path, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!samples_try_skip(&samples, 3)) {
            samples_add(
                &samples,
                &(struct sample){.path = slice_from_text(path), .requests = 3});
        }
        cr_assert_leq(samples.count, SAMPLES_MAX);
    }
}

static uint64_t requests_at(const char *path)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < samples.count; i++) {
        if (slice_equal_text(samples.items[i]->path, path)) {
            sum += samples.items[i]->requests;
        }
    }
    return sum;
}

Test(replica_request_samples, all_requests_are_kept_up_to_the_sample_limit)
{
    offer("/a", SAMPLES_MAX - 1);
    offer("/b", 1);
    cr_expect_eq(requests_at("/a"), (uint64_t)3 * (SAMPLES_MAX - 1));
    cr_expect_eq(requests_at("/b"), 3);
}

Test(replica_request_samples,
     sampling_is_not_biased_toward_early_or_late_requests)
{
    offer("/early", 70000);
    offer("/late", 30000);
    cr_expect_eq(requests_at("/early") + requests_at("/late"), 300000);
    cr_expect_geq(samples.count, SAMPLES_MAX / 2);
    cr_expect_leq(requests_at("/late"), 90000);
    cr_expect_geq(requests_at("/late"), 90000 - 300000 / (SAMPLES_MAX / 2));
}

Test(replica_request_samples, a_long_path_is_truncated)
{
    char path[2 * SAMPLE_PATH_MAX] = "/";

    memset(path + 1, 'a', sizeof(path) - 2);
    offer(path, 1);
    cr_expect_eq(samples.items[0]->path.len, SAMPLE_PATH_MAX);
}
