/* Formats metrics for mntr, /commands/monitor and Prometheus. */
#include "server/admin/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "server/admin/admin_internal.h"

static const struct {
    const char *name;
    double share;
} percentiles[] = {{"p50", 0.5}, {"p95", 0.95}, {"p99", 0.99}, {"p999", 0.999}};

/* The quantiles that ZooKeeper's Prometheus summaries report. */
static const struct {
    const char *label;
    double share;
} quantiles[] = {{"quantile=\"0.5\"", 0.5},
                 {"quantile=\"0.9\"", 0.9},
                 {"quantile=\"0.99\"", 0.99}};

static void add_sample(struct metrics *to, const char *name, const char *suffix,
                       const char *labels, double value)
{
    const struct series *series = series_find(name);
    struct metrics_sample *sample;

    if (series == NULL) {
        return;
    }
    to->samples = mem_grow(to->samples, &to->capacity, to->count + 1,
                           sizeof(*to->samples));
    sample = &to->samples[to->count];
    *sample = (struct metrics_sample){
        .series = series,
        .order = to->count++,
        .value = value * (series->unit != 0 ? series->unit : 1)};
    (void)snprintf(sample->suffix, sizeof(sample->suffix), "%s", suffix);
    (void)snprintf(sample->labels, sizeof(sample->labels), "%s", labels);
}

void metric_signed(struct metrics *to, const char *name, int64_t value)
{
    switch (to->format) {
        case METRICS_MNTR:
            buf_printf(to->out, "zk_%s\t%" PRId64 "\n", name, value);
            return;
        case METRICS_MONITOR:
            json_int(to->json, name, value);
            return;
        case METRICS_SCRAPE:
            add_sample(to, name, "", "", (double)value);
            return;
    }
    UNREACHABLE();
}

void metric(struct metrics *to, const char *name, uint64_t value)
{
    /* Clamp the value, because monitoring tools parse signed 64-bit numbers and
     * the value for "no limit" would overflow. */
    metric_signed(to, name, value < INT64_MAX ? (int64_t)value : INT64_MAX);
}

void metric_decimal(struct metrics *to, const char *name, double value)
{
    switch (to->format) {
        case METRICS_MNTR:
            buf_printf(to->out, "zk_%s\t", name);
            admin_print_decimal(to->out, value);
            buf_append_text(to->out, "\n");
            return;
        case METRICS_MONITOR:
            json_double(to->json, name, admin_round_decimal(value));
            return;
        case METRICS_SCRAPE:
            add_sample(to, name, "", "", value);
            return;
    }
    UNREACHABLE();
}

void metric_text(struct metrics *to, const char *name, const char *value)
{
    if (to->format == METRICS_MNTR) {
        buf_printf(to->out, "zk_%s\t%s\n", name, value);
    } else if (to->format == METRICS_MONITOR) {
        json_text(to->json, name, value);
    }
}

void metric_peer(struct metrics *to, uint64_t number, const char *name,
                 uint64_t value)
{
    char text[80];

    if (to->format == METRICS_SCRAPE) {
        char label[32];

        (void)snprintf(text, sizeof(text), "corral_peer_%s", name);
        (void)snprintf(label, sizeof(label), "peer=\"%" PRIu64 "\"", number);
        add_sample(to, text, "", label, (double)value);
        return;
    }
    (void)snprintf(text, sizeof(text), "corral_peer_%" PRIu64 "_%s", number,
                   name);
    metric(to, text, value);
}

void metric_peer_text(struct metrics *to, uint64_t number, const char *name,
                      const char *value)
{
    char text[80];

    (void)snprintf(text, sizeof(text), "corral_peer_%" PRIu64 "_%s", number,
                   name);
    metric_text(to, text, value);
}

void metric_labelled(struct metrics *to, const char *name, const char *labels,
                     double value)
{
    if (to->format == METRICS_SCRAPE) {
        add_sample(to, name, "", labels, value);
    }
}

/* Builds a name such as "avg_NAME" in text and returns it. A "corral_" prefix
 * stays in front, as in "corral_avg_sync_time". */
static const char *summary_field_name(const char *part, const char *name,
                                      char text[80])
{
    static const char ours[] = "corral_";
    size_t len = strncmp(name, ours, strlen(ours)) == 0 ? strlen(ours) : 0;

    (void)snprintf(text, 80, "%.*s%s_%s", (int)len, name, part, name + len);
    return text;
}

void metric_summary(struct metrics *to, const char *name,
                    const struct inspect_summary *summary)
{
    double count = summary->count > 0 ? (double)summary->count : 1;
    char text[80];

    if (to->format == METRICS_SCRAPE) {
        add_sample(to, name, "_sum", "", (double)summary->sum);
        add_sample(to, name, "_count", "", (double)summary->count);
        return;
    }
    metric_decimal(to, summary_field_name("avg", name, text),
                   (double)summary->sum / count);
    metric(to, summary_field_name("min", name, text), summary->min);
    metric(to, summary_field_name("max", name, text), summary->max);
    metric(to, summary_field_name("cnt", name, text), summary->count);
    metric(to, summary_field_name("sum", name, text), summary->sum);
}

void metric_times(struct metrics *to, const char *name,
                  const struct metric_times *times)
{
    uint64_t count = histogram_count(times->all);
    double sum_ms = (double)times->all->sum * times->unit_ms;
    char text[80];

    if (to->format == METRICS_SCRAPE) {
        for (size_t i = 0; i < ARRAY_SIZE(quantiles); i++) {
            double value =
                histogram_quantile(times->recent, quantiles[i].share);

            add_sample(to, name, "", quantiles[i].label,
                       value * times->unit_ms);
        }
        add_sample(to, name, "_sum", "", sum_ms);
        add_sample(to, name, "_count", "", (double)count);
        return;
    }
    metric_decimal(to, summary_field_name("avg", name, text),
                   count > 0 ? sum_ms / (double)count : 0);
    if (times->max != NULL) {
        metric(to, summary_field_name("max", name, text),
               (uint64_t)((double)*times->max * times->unit_ms));
    }
    metric(to, summary_field_name("cnt", name, text), count);
    metric(to, summary_field_name("sum", name, text), (uint64_t)sum_ms);
    if (!times->percentiles) {
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(percentiles); i++) {
        double value = histogram_quantile(times->recent, percentiles[i].share);

        metric(to, summary_field_name(percentiles[i].name, name, text),
               (uint64_t)(value * times->unit_ms + 0.5));
    }
}

/* ---- Prometheus text format ---- */

static void print_value(struct buf *out, double value)
{
    /* Print integers in full, within the range that a double represents
     * exactly. */
    bool is_integer =
        value > -1e15 && value < 1e15 && value == (double)(int64_t)value;

    buf_printf(out, is_integer ? " %.0f\n" : " %.9g\n", value);
}

static void print_series_header(struct buf *out, const char *name,
                                const char *type, const char *help)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static int compare_samples(const void *a, const void *b)
{
    const struct metrics_sample *one = a, *two = b;

    if (one->series != two->series) {
        return one->series < two->series ? -1 : 1;
    }
    return one->order < two->order ? -1 : 1;
}

void metrics_print(struct metrics *metrics, struct buf *out)
{
    static const char *const types[] = {[SERIES_GAUGE] = "gauge",
                                        [SERIES_COUNTER] = "counter",
                                        [SERIES_UNTYPED] = "untyped",
                                        [SERIES_SUMMARY] = "summary"};
    const struct series *last = NULL;

    if (metrics->count > 0) {
        qsort(metrics->samples, metrics->count, sizeof(*metrics->samples),
              compare_samples);
    }
    for (size_t i = 0; i < metrics->count; i++) {
        const struct metrics_sample *sample = &metrics->samples[i];
        const struct series *series = sample->series;
        const char *name =
            series->scraped != NULL ? series->scraped : series->name;

        if (series != last) {
            print_series_header(out, name, types[series->type], series->help);
            last = series;
        }
        buf_printf(out, sample->labels[0] != '\0' ? "%s%s{%s}" : "%s%s%s", name,
                   sample->suffix, sample->labels);
        print_value(out, sample->value);
    }
    mem_free(metrics->samples);
    metrics->samples = NULL;
    metrics->count = metrics->capacity = 0;
}

/* Only the buckets from about 0.1 ms to 30 seconds are exported. Shorter and
 * longer times are counted in the first and last bucket. */
#define LEAST_S 6e-5
#define MOST_S 40

void metrics_print_histogram(const struct metric_histogram *histogram,
                             struct buf *out)
{
    const char *comma = histogram->labels[0] != '\0' ? "," : "";
    const char *labels = histogram->labels, *name = histogram->name;
    uint64_t count = 0;

    if (histogram->help != NULL) {
        print_series_header(out, name, "histogram", histogram->help);
    }
    for (int i = 0; i < HISTOGRAM_BUCKETS - 1; i++) {
        double end_s = (double)(UINT64_C(1) << i) * histogram->unit_s;

        count += histogram->values->counts[i];
        if (end_s >= LEAST_S && end_s <= MOST_S) {
            buf_printf(out, "%s_bucket{%s%sle=\"%.9g\"} %" PRIu64 "\n", name,
                       labels, comma, end_s, count);
        }
    }
    count += histogram->values->counts[HISTOGRAM_BUCKETS - 1];
    buf_printf(out, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, labels,
               comma, count);
    buf_printf(out, labels[0] != '\0' ? "%s_sum{%s}" : "%s_sum%s", name,
               labels);
    print_value(out, (double)histogram->values->sum * histogram->unit_s);
    buf_printf(out, labels[0] != '\0' ? "%s_count{%s}" : "%s_count%s", name,
               labels);
    print_value(out, (double)count);
}
