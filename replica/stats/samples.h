/* Requests that stand for all of a period, each with its path and its client.
 * There are at most SAMPLES_MAX, spread evenly over the period's requests. A
 * zeroed struct is empty. */
#ifndef CORRAL_REPLICA_STATS_SAMPLES_H
#define CORRAL_REPLICA_STATS_SAMPLES_H

#include "base/slice.h"

#define SAMPLES_MAX 256
/* Longer paths are cut. They are longer than the path of any fence then. */
#define SAMPLE_PATH_MAX ((size_t)1280)

struct sample {
    struct slice path;
    struct slice identity; /* "": the client has only an address */
    struct slice address;
    uint64_t session_id;
    uint64_t requests; /* that it stands for */
    bool writes;
};

struct samples {
    struct sample *items[SAMPLES_MAX];
    size_t count;
    uint64_t skip;    /* samples that follow each kept one and are not kept */
    uint64_t skipped; /* since the last kept one */
};

void samples_finish(struct samples *samples); /* it is empty then */
/* True: these requests now count for the last kept sample. False: the caller
 * must call samples_keep(), which copies. */
bool samples_skip(struct samples *samples, uint64_t requests);
void samples_keep(struct samples *samples, const struct sample *sample);

#endif
