/* What this server's clients have asked of late, and how long it took: the
 * figures of the last minute, a point for each ten seconds of the last hour,
 * the slowest requests, and the clients and subtrees that ask most. Takes about
 * 200 kB, and as much again for the samples of a busy server. A request costs a
 * few instructions; only samples are looked at. */
#ifndef CORRAL_REPLICA_STATS_ACTIVITY_H
#define CORRAL_REPLICA_STATS_ACTIVITY_H

#include "base/heavy_hitters.h"
#include "base/histogram.h"
#include "base/prng.h"
#include "replica/stats/counts.h"
#include "replica/stats/samples.h"

#define ACTIVITY_PERIOD_MS 10000
#define ACTIVITY_PERIODS 7 /* a minute, and the current one */
#define ACTIVITY_POINTS 360
#define ACTIVITY_MINUTES 60
#define ACTIVITY_SLOW_MAX 4 /* of each minute */
#define IDENTITY_MAX HEAVY_HITTER_KEY_MAX

enum activity_kind {
    ACTIVITY_ADDRESSES,
    ACTIVITY_IDENTITIES,
    ACTIVITY_SUBTREES,
    ACTIVITY_KINDS
};

/* Copies of what struct counts has since the start. */
struct activity_totals {
    uint64_t ops[CLIENT_OPS_COUNT];
    struct histogram reads, writes, steps[INSPECT_STEPS];
};

struct activity_period {
    int64_t begin_ms;
    struct activity_totals before; /* when it began */
    uint32_t samples;
    struct heavy_hitters loudest[ACTIVITY_KINDS];
    struct samples kept; /* of the requests with a path */
};

struct activity_latency {
    uint64_t count;
    double p50_ms, p99_ms;
};

/* A period that has ended. It is longer if the process was stopped. */
struct activity_point {
    int64_t begin_ms, end_ms;
    uint64_t requests; /* reads and writes among them */
    uint64_t connections;
    struct activity_latency reads, writes;
};

struct activity_slow {
    int64_t at_ms, ms;
    const struct client_op *op;
    uint64_t session_id;
    struct slow_steps steps;
    uint8_t path_len, address_len, identity_len;
    char path[200], address[48], identity[IDENTITY_MAX];
};
struct activity_minute {
    int64_t number; /* since the clock's zero, from 1 */
    size_t count;
    struct activity_slow slow[ACTIVITY_SLOW_MAX];
};

struct activity {
    uint32_t until_sample; /* requests */
    uint32_t gap;          /* requests that the next sample stands for */
    /* Only slower requests may belong to the slowest of this minute. */
    int64_t slow_over_ms;
    struct prng prng;
    uint64_t periods_begun; /* period i is periods[i % ACTIVITY_PERIODS] */
    struct activity_period periods[ACTIVITY_PERIODS];
    uint64_t points_made; /* likewise */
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
void activity_finish(struct replica *r);
void activity_tick(struct replica *r);
/* Counts a request for its client and its subtree. sent: bytes of answers that
 * were sent meanwhile. */
void activity_sample(struct replica *r, const struct conn *conn,
                     const struct client_frame *frame, uint64_t sent);
/* Counts the answer of a long read. */
void activity_long_read(struct replica *r, const struct conn *conn,
                        struct slice path, uint64_t sent);
/* Keeps an answered request if it is one of the slowest of this minute. */
void activity_slow(struct replica *r, const struct conn *conn,
                   const struct client_op *op, int64_t taken_ms);
/* The oldest period of the last minute. A process that was stopped has had
 * fewer. */
uint64_t activity_first_period(const struct replica *r);
/* What came since the copy was made. */
struct activity_totals activity_since(const struct replica *r,
                                      const struct activity_totals *before);
struct activity_latency activity_latency(const struct histogram *times);
/* Requests of clients, without pings. */
uint64_t activity_requests(const struct activity_totals *totals);

#endif
