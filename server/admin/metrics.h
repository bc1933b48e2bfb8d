/* Writes metrics in one of three formats: the lines of mntr, the JSON fields of
 * /commands/monitor, or the Prometheus text format. A single traversal of all
 * metrics (mntr.c) serves all three.
 *
 * Metrics are identified by their ZooKeeper names, as shown by mntr but without
 * the "zk_" prefix. series.c maps them to Prometheus names. */
#ifndef CORRAL_SERVER_ADMIN_METRICS_H
#define CORRAL_SERVER_ADMIN_METRICS_H

#include "base/json.h"
#include "replica/inspect.h"

enum metrics_format { METRICS_MNTR, METRICS_MONITOR, METRICS_SCRAPE };

enum series_type {
    SERIES_GAUGE,
    SERIES_COUNTER,
    /* Used for ZooKeeper names that violate the Prometheus naming rules for
     * their type: counters without "_total", and gauges that end in
     * "_count". */
    SERIES_UNTYPED,
    SERIES_SUMMARY,
};
struct series {
    const char *name;    /* the name in mntr, without "zk_" */
    const char *scraped; /* the Prometheus name, or NULL if it equals name */
    enum series_type type;
    /* factor that converts the value to the Prometheus unit; 0 means no
     * scaling */
    double unit;
    const char *help;
};

/* Returns the Prometheus series for a metric, or NULL if the metric is not
 * exported. The result points into a table whose order is also the output
 * order. */
const struct series *series_find(const char *name);

struct metrics_sample {
    const struct series *series;
    size_t order;
    char suffix[8]; /* "", "_sum" or "_count" */
    char labels[48];
    double value;
};

struct metrics {
    enum metrics_format format;
    struct buf *out;   /* output for METRICS_MNTR */
    struct json *json; /* output for METRICS_MONITOR */
    /* Samples for METRICS_SCRAPE. They are buffered because all samples of a
     * series must be printed together. */
    struct metrics_sample *samples;
    size_t count, capacity;
};

void metric(struct metrics *to, const char *name, uint64_t value);
void metric_signed(struct metrics *to, const char *name, int64_t value);
void metric_decimal(struct metrics *to, const char *name, double value);
void metric_text(struct metrics *to, const char *name, const char *value);
/* Writes a metric about the server with the given number. The number is part of
 * the name ("corral_peer_3_lag"), or a label in Prometheus. */
void metric_peer(struct metrics *to, uint64_t number, const char *name,
                 uint64_t value);
void metric_peer_text(struct metrics *to, uint64_t number, const char *name,
                      const char *value);
/* Writes a metric with labels, such as op="create", for Prometheus only. */
void metric_labelled(struct metrics *to, const char *name, const char *labels,
                     double value);
/* Writes the avg_, min_, max_, cnt_ and sum_ metrics for name, or a Prometheus
 * summary. */
void metric_summary(struct metrics *to, const char *name,
                    const struct inspect_summary *summary);
/* A latency distribution for metric_times(), which writes its totals and recent
 * percentiles. One histogram unit is unit_ms milliseconds. */
struct metric_times {
    const struct histogram *all, *recent;
    double unit_ms;
    const uint64_t *max; /* NULL if the maximum is unknown */
    bool percentiles;    /* include percentiles in mntr and monitor too */
};
void metric_times(struct metrics *to, const char *name,
                  const struct metric_times *times);

/* Prints all buffered samples in the Prometheus text format, and frees them. */
void metrics_print(struct metrics *metrics, struct buf *out);
/* A histogram to export in seconds. labels is "" or has the same form as for
 * metric_labelled(). */
struct metric_histogram {
    /* help is NULL if this name's header has already been printed. */
    const char *name, *labels, *help;
    const struct histogram *values;
    double unit_s; /* seconds per histogram unit */
};
void metrics_print_histogram(const struct metric_histogram *histogram,
                             struct buf *out);

#endif
