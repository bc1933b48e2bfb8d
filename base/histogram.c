/* Implements histograms with power-of-two buckets. */
#include "base/histogram.h"

uint64_t histogram_count(const struct histogram *histogram)
{
    uint64_t count = 0;

    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        count += histogram->counts[i];
    }
    return count;
}

struct histogram histogram_since(const struct histogram *histogram,
                                 const struct histogram *older)
{
    struct histogram since = {.sum = histogram->sum - older->sum};

    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        since.counts[i] = histogram->counts[i] - older->counts[i];
    }
    return since;
}

double histogram_quantile(const struct histogram *histogram, double fraction)
{
    double wanted = fraction * (double)histogram_count(histogram);
    double below = 0;

    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        double count = (double)histogram->counts[i];
        double from = i == 0 ? 0 : (double)(UINT64_C(1) << (i - 1));
        double to = (double)(UINT64_C(1) << i);

        if (count > 0 && below + count >= wanted) {
            return from + (to - from) * (wanted - below) / count;
        }
        below += count;
    }
    return 0;
}
