/* Writes metrics in one of three formats: the lines of mntr, the JSON fields of
 * /commands/monitor, or the Prometheus text format. A single traversal of all
 * metrics (mntr.c) serves all three. metrics.def defines the metrics. */
#ifndef CORRAL_SERVER_ADMIN_METRICS_H
#define CORRAL_SERVER_ADMIN_METRICS_H

#include "base/json.h"
#include "replica/inspect.h"

enum metrics_format { METRICS_MNTR, METRICS_MONITOR, METRICS_SCRAPE };

enum metric_id {
#define SERIES(name, scraped, type, unit, help) METRIC_##name,
#include "server/admin/metrics.def"
};

enum series_type {
    SERIES_GAUGE,
    SERIES_COUNTER,
    /* Used for ZooKeeper names that violate the Prometheus naming rules for
     * their type: counters without "_total", and gauges that end in
     * "_count". */
    SERIES_UNTYPED,
    SERIES_SUMMARY,
    SERIES_HISTOGRAM,
    SERIES_MNTR_ONLY, /* not exported to Prometheus */
};
struct series {
    const char *name;    /* the name in mntr, without "zk_" */
    const char *scraped; /* the Prometheus name, or NULL if it equals name */
    enum series_type type;
    double unit; /* factor that converts the value to the Prometheus unit */
    const char *help;
};

#define METRIC_NAME_SIZE 80
#define METRIC_LABELS_SIZE 160
struct metrics_sample {
    const struct series *series;
    char name[METRIC_NAME_SIZE]; /* the Prometheus name */
    size_t order;
    char suffix[8]; /* "", "_sum" or "_count" */
    char labels[METRIC_LABELS_SIZE];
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

void metric(struct metrics *to, enum metric_id id, uint64_t value);
void metric_signed(struct metrics *to, enum metric_id id, int64_t value);
void metric_decimal(struct metrics *to, enum metric_id id, double value);
void metric_text(struct metrics *to, enum metric_id id, const char *value);
/* Writes a metric whose name contains "ID", which `instance` replaces. */
void metric_instance(struct metrics *to, enum metric_id id,
                     const char *instance, int64_t value);
/* Writes a metric about the server with the given number. The number is part of
 * the name ("corral_peer_3_lag"), or a label in Prometheus. */
void metric_peer(struct metrics *to, uint64_t number, enum metric_id id,
                 uint64_t value);
void metric_peer_text(struct metrics *to, uint64_t number, enum metric_id id,
                      const char *value);
/* Writes a metric with labels, such as op="create", for Prometheus only. */
void metric_labelled(struct metrics *to, enum metric_id id, const char *labels,
                     double value);
/* Writes the avg_, min_, max_, cnt_ and sum_ variants of a metric, or a
 * Prometheus summary. */
void metric_summary(struct metrics *to, enum metric_id id,
                    const struct inspect_summary *summary);
/* A latency distribution for metric_times(), which writes its totals and recent
 * percentiles. One histogram unit is unit_ms milliseconds. */
struct metric_times {
    const struct histogram *all, *recent;
    double unit_ms;
    const uint64_t *max; /* NULL if the maximum is unknown */
    bool percentiles;    /* include percentiles in mntr and monitor too */
};
void metric_times(struct metrics *to, enum metric_id id,
                  const struct metric_times *times);

/* Prints all buffered samples in the Prometheus text format, and frees them. */
void metrics_print(struct metrics *metrics, struct buf *out);
/* A histogram to export in seconds. labels is "" or has the same form as for
 * metric_labelled(). */
struct metric_histogram {
    enum metric_id id;
    const char *labels;
    const struct histogram *values;
};
/* Prints `count` histograms. Histograms with the same ID must be adjacent. */
void metrics_print_histograms(const struct metric_histogram *histograms,
                              size_t count, struct buf *out);

#endif
