/* Implements the latency histogram and time helpers. */
#include <string.h>
#include <time.h>

#include "base/array_size.h"
#include "tools/bench/bench.h"

#define STEPS 128u

void bench_hist_clear(struct bench_hist *hist)
{
    memset(hist, 0, sizeof(*hist));
    hist->min = UINT64_MAX;
}

/* Returns the bucket for a value. Each value below STEPS has its own bucket.
 * For larger values, the seven bits after the highest set bit select a bucket
 * within that power of two. */
static size_t bucket_index(uint64_t ns)
{
    unsigned high;

    if (ns < STEPS) {
        return (size_t)ns;
    }
    high = 63u - (unsigned)__builtin_clzll(ns);
    return (size_t)(high - 6) * STEPS + ((ns >> (high - 7)) & (STEPS - 1));
}

/* Returns the highest value in a bucket, so that percentiles are never
 * underestimated. */
static uint64_t bucket_upper_bound(size_t bucket)
{
    uint64_t doubling = bucket / STEPS;
    uint64_t step = bucket % STEPS;

    if (doubling == 0) {
        return step;
    }
    return ((STEPS + step + 1) << (doubling - 1)) - 1;
}

void bench_hist_add(struct bench_hist *hist, uint64_t ns)
{
    hist->counts[bucket_index(ns)]++;
    hist->total++;
    hist->sum += (double)ns;
    if (ns > hist->max) {
        hist->max = ns;
    }
    if (ns < hist->min) {
        hist->min = ns;
    }
}

uint64_t bench_hist_percentile(const struct bench_hist *hist, double percentile)
{
    double wanted = (double)hist->total * percentile / 100.0;
    uint64_t seen = 0;

    if (hist->total == 0) {
        return 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(hist->counts); i++) {
        seen += hist->counts[i];
        if (seen > 0 && (double)seen >= wanted) {
            uint64_t value = bucket_upper_bound(i);

            return value < hist->max ? value : hist->max;
        }
    }
    return hist->max;
}

uint64_t bench_now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

struct timeval bench_timeval(double seconds)
{
    struct timeval time = {(time_t)seconds, 0};

    time.tv_usec = (suseconds_t)((seconds - (double)time.tv_sec) * 1e6);
    return time;
}
