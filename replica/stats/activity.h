/* Tracks the recent load on this server: totals for the last minute, a data
 * point for every ten seconds of the last hour, the slowest requests, and the
 * busiest clients and subtrees.
 *
 * The statistics use about 200 kB, and as much again for the samples on a busy
 * server. Most requests cost only a few instructions, because only a sample of
 * them is examined. */
#ifndef CORRAL_REPLICA_STATS_ACTIVITY_H
#define CORRAL_REPLICA_STATS_ACTIVITY_H

#include "base/heavy_hitters.h"
#include "base/histogram.h"
#include "base/prng.h"
#include "replica/stats/counts.h"
#include "replica/stats/samples.h"

#define ACTIVITY_PERIOD_MS 10000
/* Six periods cover a minute, and one more is in progress. */
#define ACTIVITY_PERIODS 7
#define ACTIVITY_POINTS 360
#define ACTIVITY_MINUTES 60
#define ACTIVITY_SLOW_MAX 4 /* Slow requests kept per minute. */
#define IDENTITY_MAX HEAVY_HITTER_KEY_MAX

enum activity_kind {
    ACTIVITY_ADDRESSES,
    ACTIVITY_IDENTITIES,
    ACTIVITY_SUBTREES,
    ACTIVITY_KINDS
};

/* A snapshot of the cumulative counters in struct counts. */
struct activity_totals {
    uint64_t ops[CLIENT_OPS_COUNT];
    struct histogram reads, writes, steps[INSPECT_STEPS];
};

struct activity_period {
    int64_t begin_ms;
    struct activity_totals before; /* The totals at the start of the period. */
    uint32_t samples;
    struct heavy_hitters top_talkers[ACTIVITY_KINDS];
    struct samples kept; /* Samples of the requests that have a path. */
};

struct activity_latency {
    uint64_t count;
    double p50_ms, p99_ms;
};

/* The summary of a completed period. A period is longer than usual if the
 * process was suspended. */
struct activity_point {
    int64_t begin_ms, end_ms;
    uint64_t requests; /* All requests, including reads and writes. */
    uint64_t connections;
    struct activity_latency reads, writes;
};

struct activity_slow {
    int64_t at_ms, ms;
    const struct client_op *op;
    uint64_t session_id;
    struct write_stages steps;
    uint8_t path_len, address_len, identity_len;
    char path[200], address[48], identity[IDENTITY_MAX];
};
struct activity_minute {
    int64_t number; /* Minutes on the monotonic clock, starting at 1. */
    size_t count;
    struct activity_slow slow[ACTIVITY_SLOW_MAX];
};

struct activity {
    uint32_t until_sample; /* Requests remaining until the next sample. */
    uint32_t gap; /* The number of requests that the next sample represents. */
    /* The latency that a request must exceed to be among the slowest of this
     * minute. */
    int64_t slow_over_ms;
    struct prng prng;
    /* The number of periods started. The periods array is a ring buffer that is
     * indexed by period number. */
    uint64_t periods_begun;
    struct activity_period periods[ACTIVITY_PERIODS];
    /* The number of points recorded. Point i is points[i % ACTIVITY_POINTS]. */
    uint64_t points_made;
    struct activity_point points[ACTIVITY_POINTS];
    struct activity_minute minutes[ACTIVITY_MINUTES];
};

static inline const struct activity_period *
activity_period_at(const struct activity *activity, uint64_t number)
{
    return &activity->periods[number % ACTIVITY_PERIODS];
}

/* ---- activity.c */
void activity_init(struct replica *r);
void activity_deinit(struct replica *r);
void activity_tick(struct replica *r);
/* Records a sampled request for its client and its subtree. `sent` is the
 * number of reply bytes that were sent while the request was processed. */
void activity_record_sample(struct replica *r, const struct conn *conn,
                            const struct client_frame *frame, uint64_t sent);
/* Adds the reply size of a long read to the totals of its client and its
 * subtree. */
void activity_record_long_read(struct replica *r, const struct conn *conn,
                               struct slice path, uint64_t sent);
/* Records a completed request as one of the slowest of this minute. */
void activity_record_slow(struct replica *r, const struct conn *conn,
                          const struct client_op *op, int64_t received_ms);
/* Returns the number of the oldest period within the last minute. The minute
 * has fewer periods if the process was suspended. */
uint64_t activity_first_period(const struct replica *r);
/* Returns how much the counters have increased since the snapshot `before`. */
struct activity_totals
activity_totals_since(const struct replica *r,
                      const struct activity_totals *before);
/* Summarizes the latencies of the requests since the time begin_ms. */
struct activity_latency activity_latency(const struct replica *r,
                                         const struct histogram *times,
                                         int64_t begin_ms);
/* Returns the number of client requests in totals, excluding pings. */
uint64_t activity_request_count(const struct activity_totals *totals);

#endif
