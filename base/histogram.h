/* A histogram with power-of-two buckets. Bucket i counts the values in the
 * range (2^(i-1), 2^i], and the last bucket also counts all larger values.
 * Recording a value takes only a few instructions. A zeroed struct is a valid
 * empty histogram. */
#ifndef CORRAL_BASE_HISTOGRAM_H
#define CORRAL_BASE_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_BUCKETS 32

struct histogram {
    uint64_t sum;
    uint64_t counts[HISTOGRAM_BUCKETS];
};

static inline unsigned histogram_bucket(uint64_t value)
{
    unsigned bits = value < 2 ? 0 : 64 - (unsigned)__builtin_clzll(value - 1);

    return bits < HISTOGRAM_BUCKETS ? bits : HISTOGRAM_BUCKETS - 1;
}

static inline void histogram_add(struct histogram *histogram, uint64_t value)
{
    histogram->counts[histogram_bucket(value)]++;
    histogram->sum += value;
}

uint64_t histogram_count(const struct histogram *histogram);
/* Returns a histogram of the values recorded since `older` was copied from the
 * same histogram. */
struct histogram histogram_since(const struct histogram *histogram,
                                 const struct histogram *older);
/* Estimates the given quantile (0 to 1), assuming that the values within each
 * bucket are evenly distributed. Returns 0 if the histogram is empty. */
double histogram_quantile(const struct histogram *histogram, double fraction);

#endif
