/* Formats metrics for mntr, /commands/monitor and Prometheus. */
#include "server/admin/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "server/admin/admin_internal.h"

static const struct series table[] = {
#define SERIES(name, scraped, type, unit, help) \
    {#name, scraped, SERIES_##type, unit, help},
#include "server/admin/metrics.def"
};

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

/* Buffers a sample for Prometheus. `name` is used unless the metric has a
 * separate Prometheus name. */
static void add_named_sample(struct metrics *to, enum metric_id id,
                             const char *name, const char *suffix,
                             const char *labels, double value)
{
    const struct series *series = &table[id];
    struct metrics_sample *sample;

    if (series->type == SERIES_MNTR_ONLY) {
        return;
    }
    to->samples = mem_grow(to->samples, &to->capacity, to->count + 1,
                           sizeof(*to->samples));
    sample = &to->samples[to->count];
    *sample = (struct metrics_sample){
        .series = series, .order = to->count++, .value = value * series->unit};
    (void)snprintf(sample->name, sizeof(sample->name), "%s",
                   series->scraped != NULL ? series->scraped : name);
    (void)snprintf(sample->suffix, sizeof(sample->suffix), "%s", suffix);
    (void)snprintf(sample->labels, sizeof(sample->labels), "%s", labels);
}

static void add_sample(struct metrics *to, enum metric_id id,
                       const char *suffix, const char *labels, double value)
{
    add_named_sample(to, id, table[id].name, suffix, labels, value);
}

static void write_signed(struct metrics *to, enum metric_id id,
                         const char *name, int64_t value)
{
    switch (to->format) {
        case METRICS_MNTR:
            buf_printf(to->out, "zk_%s\t%" PRId64 "\n", name, value);
            return;
        case METRICS_MONITOR:
            json_int(to->json, name, value);
            return;
        case METRICS_SCRAPE:
            add_named_sample(to, id, name, "", "", (double)value);
            return;
    }
    UNREACHABLE();
}

static void write_decimal(struct metrics *to, enum metric_id id,
                          const char *name, double value)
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
            add_named_sample(to, id, name, "", "", value);
            return;
    }
    UNREACHABLE();
}

static void write_text(struct metrics *to, const char *name, const char *value)
{
    if (to->format == METRICS_MNTR) {
        buf_printf(to->out, "zk_%s\t%s\n", name, value);
    } else if (to->format == METRICS_MONITOR) {
        json_text(to->json, name, value);
    }
}

/* Clamps a value, because monitoring tools parse signed 64-bit numbers and the
 * value for "no limit" would overflow. */
static int64_t clamp(uint64_t value)
{
    return value < INT64_MAX ? (int64_t)value : INT64_MAX;
}

void metric_signed(struct metrics *to, enum metric_id id, int64_t value)
{
    write_signed(to, id, table[id].name, value);
}

void metric(struct metrics *to, enum metric_id id, uint64_t value)
{
    metric_signed(to, id, clamp(value));
}

void metric_decimal(struct metrics *to, enum metric_id id, double value)
{
    write_decimal(to, id, table[id].name, value);
}

void metric_text(struct metrics *to, enum metric_id id, const char *value)
{
    write_text(to, table[id].name, value);
}

void metric_instance(struct metrics *to, enum metric_id id,
                     const char *instance, int64_t value)
{
    const char *pattern = table[id].name, *at = strstr(pattern, "ID");
    char *name;

    CHECK(at != NULL);
    name = text_printf("%.*s%s%s", (int)(at - pattern), pattern, instance,
                       at + strlen("ID"));
    write_signed(to, id, name, value);
    mem_free(name);
}

/* Builds a name such as "corral_peer_3_lag" in text and returns it. */
static const char *peer_name(uint64_t number, enum metric_id id,
                             char text[METRIC_NAME_SIZE])
{
    (void)snprintf(text, METRIC_NAME_SIZE, "corral_peer_%" PRIu64 "_%s", number,
                   table[id].name + strlen("corral_peer_"));
    return text;
}

void metric_peer(struct metrics *to, uint64_t number, enum metric_id id,
                 uint64_t value)
{
    char text[METRIC_NAME_SIZE];

    if (to->format == METRICS_SCRAPE) {
        char label[32];

        (void)snprintf(label, sizeof(label), "peer=\"%" PRIu64 "\"", number);
        add_sample(to, id, "", label, (double)value);
        return;
    }
    write_signed(to, id, peer_name(number, id, text), clamp(value));
}

void metric_peer_text(struct metrics *to, uint64_t number, enum metric_id id,
                      const char *value)
{
    char text[METRIC_NAME_SIZE];

    write_text(to, peer_name(number, id, text), value);
}

void metric_labelled(struct metrics *to, enum metric_id id, const char *labels,
                     double value)
{
    if (to->format == METRICS_SCRAPE) {
        add_sample(to, id, "", labels, value);
    }
}

/* Builds a name such as "avg_NAME" in text and returns it. A "corral_" prefix
 * stays in front, as in "corral_avg_sync_time". */
static const char *summary_field_name(const char *part, enum metric_id id,
                                      char text[METRIC_NAME_SIZE])
{
    static const char ours[] = "corral_";
    const char *name = table[id].name;
    size_t len = strncmp(name, ours, strlen(ours)) == 0 ? strlen(ours) : 0;

    (void)snprintf(text, METRIC_NAME_SIZE, "%.*s%s_%s", (int)len, name, part,
                   name + len);
    return text;
}

static void write_summary_field(struct metrics *to, const char *part,
                                enum metric_id id, uint64_t value)
{
    char text[METRIC_NAME_SIZE];

    write_signed(to, id, summary_field_name(part, id, text), clamp(value));
}

void metric_summary(struct metrics *to, enum metric_id id,
                    const struct inspect_summary *summary)
{
    double count = summary->count > 0 ? (double)summary->count : 1;
    char text[METRIC_NAME_SIZE];

    if (to->format == METRICS_SCRAPE) {
        add_sample(to, id, "_sum", "", (double)summary->sum);
        add_sample(to, id, "_count", "", (double)summary->count);
        return;
    }
    write_decimal(to, id, summary_field_name("avg", id, text),
                  (double)summary->sum / count);
    write_summary_field(to, "min", id, summary->min);
    write_summary_field(to, "max", id, summary->max);
    write_summary_field(to, "cnt", id, summary->count);
    write_summary_field(to, "sum", id, summary->sum);
}

void metric_times(struct metrics *to, enum metric_id id,
                  const struct metric_times *times)
{
    uint64_t count = histogram_count(times->all);
    double sum_ms = (double)times->all->sum * times->unit_ms;
    char text[METRIC_NAME_SIZE];

    if (to->format == METRICS_SCRAPE) {
        for (size_t i = 0; i < ARRAY_SIZE(quantiles); i++) {
            double value =
                histogram_quantile(times->recent, quantiles[i].share);

            add_sample(to, id, "", quantiles[i].label, value * times->unit_ms);
        }
        add_sample(to, id, "_sum", "", sum_ms);
        add_sample(to, id, "_count", "", (double)count);
        return;
    }
    write_decimal(to, id, summary_field_name("avg", id, text),
                  count > 0 ? sum_ms / (double)count : 0);
    if (times->max != NULL) {
        write_summary_field(to, "max", id,
                            (uint64_t)((double)*times->max * times->unit_ms));
    }
    write_summary_field(to, "cnt", id, count);
    write_summary_field(to, "sum", id, (uint64_t)sum_ms);
    if (!times->percentiles) {
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(percentiles); i++) {
        double value = histogram_quantile(times->recent, percentiles[i].share);

        write_summary_field(to, percentiles[i].name, id,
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
    const char *last = "";

    if (metrics->count > 0) {
        qsort(metrics->samples, metrics->count, sizeof(*metrics->samples),
              compare_samples);
    }
    for (size_t i = 0; i < metrics->count; i++) {
        const struct metrics_sample *sample = &metrics->samples[i];
        const struct series *series = sample->series;
        const char *name = sample->name;

        if (strcmp(name, last) != 0) {
            print_series_header(out, name, types[series->type], series->help);
            last = name;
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

static void print_histogram(const struct metric_histogram *histogram,
                            struct buf *out)
{
    const char *comma = histogram->labels[0] != '\0' ? "," : "";
    const char *labels = histogram->labels, *name = table[histogram->id].name;
    double unit_s = table[histogram->id].unit;
    uint64_t count = 0;

    for (int i = 0; i < HISTOGRAM_BUCKETS - 1; i++) {
        double end_s = (double)(UINT64_C(1) << i) * unit_s;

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
    print_value(out, (double)histogram->values->sum * unit_s);
    buf_printf(out, labels[0] != '\0' ? "%s_count{%s}" : "%s_count%s", name,
               labels);
    print_value(out, (double)count);
}

void metrics_print_histograms(const struct metric_histogram *histograms,
                              size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        const struct series *series = &table[histograms[i].id];

        if (i == 0 || histograms[i].id != histograms[i - 1].id) {
            print_series_header(out, series->name, "histogram", series->help);
        }
        print_histogram(&histograms[i], out);
    }
}
