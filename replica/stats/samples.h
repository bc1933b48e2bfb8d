/* A weighted sample of the requests in a period, with the path and client of
 * each. It holds at most SAMPLES_MAX entries, spread evenly over the period's
 * requests. A zeroed struct samples is empty. */
#ifndef CORRAL_REPLICA_STATS_SAMPLES_H
#define CORRAL_REPLICA_STATS_SAMPLES_H

#include "base/slice.h"

#define SAMPLES_MAX 256
/* Longer paths are truncated to this length, which still exceeds the path
 * length of any subtree ACL. */
#define SAMPLE_PATH_MAX ((size_t)1280)

struct sample {
    struct slice path;
    struct slice identity; /* Empty if the client has not authenticated. */
    struct slice address;
    uint64_t session_id;
    uint64_t requests; /* The number of requests that the sample represents. */
    bool writes;
};

struct samples {
    struct sample *items[SAMPLES_MAX];
    size_t count;
    uint64_t skip; /* The number of samples to skip after each stored one. */
    /* The number of samples skipped since the last stored one. */
    uint64_t skipped;
};

/* Frees all samples, which leaves the struct empty and reusable. */
void samples_deinit(struct samples *samples);
/* Returns true if the next sample should be skipped, and adds its requests to
 * the weight of the last stored sample. Otherwise, the caller must pass the
 * sample to samples_add(), which copies it. */
bool samples_try_skip(struct samples *samples, uint64_t requests);
void samples_add(struct samples *samples, const struct sample *sample);

#endif
