/* Tests of corral-bench's histogram. */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "base/prng.h"
#include "tools/bench/bench.h"

Test(tools_histogram, percentiles_are_accurate_to_one_percent)
{
    struct bench_hist *hist = MEM_NEW(struct bench_hist);

    bench_hist_clear(hist);
    for (uint64_t i = 1; i <= 100000; i++) {
        bench_hist_add(hist, i * 1000);
    }
    for (double p = 1; p < 100; p += 7) {
        double wanted = p / 100 * 1e8;
        double got = (double)bench_hist_percentile(hist, p);

        cr_assert_gt(got, wanted * 0.99, "p%g: %g", p, got);
        cr_assert_lt(got, wanted * 1.01, "p%g: %g", p, got);
    }
    cr_assert_eq(bench_hist_percentile(hist, 100), 100000000);
    cr_assert_eq(hist->total, 100000);
    mem_free(hist);
}

Test(tools_histogram, single_outlier_affects_only_the_maximum)
{
    struct bench_hist *hist = MEM_NEW(struct bench_hist);

    bench_hist_clear(hist);
    for (int i = 0; i < 9999; i++) {
        bench_hist_add(hist, 50);
    }
    bench_hist_add(hist, UINT64_C(5000000000));
    cr_assert_eq(bench_hist_percentile(hist, 50), 50);
    cr_assert_eq(bench_hist_percentile(hist, 99.9), 50);
    cr_assert_eq(bench_hist_percentile(hist, 100), UINT64_C(5000000000));
    cr_assert_eq(hist->max, UINT64_C(5000000000));
    mem_free(hist);
}

Test(tools_histogram, handles_extreme_values_and_an_empty_histogram)
{
    struct bench_hist *hist = MEM_NEW(struct bench_hist);

    bench_hist_clear(hist);
    cr_assert_eq(bench_hist_percentile(hist, 99), 0);
    bench_hist_add(hist, 0);
    bench_hist_add(hist, UINT64_MAX);
    cr_assert_eq(bench_hist_percentile(hist, 10), 0);
    cr_assert_gt(bench_hist_percentile(hist, 100), UINT64_MAX / 100 * 99);
    mem_free(hist);
}
