/* Prints the load of an ensemble as tables. Names are in the last column,
 * because a narrow terminal truncates the ends of lines. */
#include "tools/corral/ensemble/top.h"

#include <cJSON.h>
#include <stdio.h>
#include <string.h>

#include "admin/json.h"
#include "base/array_size.h"
#include "base/buf.h"
#include "tools/corral/output.h"

#define WIDTH 80

/* The maximum number of rows in each table. */
struct row_limits {
    int top_clients; /* Rows for each of top addresses, identities and subtrees.
                      */
    int slowest;
};

static const char *get_string_or_empty(const cJSON *object, const char *key)
{
    const char *value = json_get_text(object, key);

    return value == NULL ? "" : value;
}

static void flush_line(const struct cli *cli, enum cli_color color,
                       struct buf *line)
{
    cli_println(cli, color, buf_text(line));
    buf_clear(line);
}

/* Appends a latency. Servers do not resolve times below one millisecond. */
static void append_latency(struct buf *line, int width, double ms)
{
    if (ms < 0) {
        buf_printf(line, " %*s", width, "-");
    } else if (ms <= 1) {
        buf_printf(line, " %*s", width, "<1");
    } else {
        buf_printf(line, " %*.0f", width, ms);
    }
}

static void append_rate(struct buf *line, int width, double rate)
{
    buf_printf(line, "%*.*f", width, rate > 0 && rate < 9.95 ? 1 : 0, rate);
}

/* Prints the total request rate, followed by as many per-operation rates as fit
 * on the line, as in "getData 812, setData 30.1". */
static void print_operation_rates(const struct cli *cli, const cJSON *load,
                                  struct buf *line)
{
    const char *between = ": ";
    const cJSON *item;

    append_rate(line, 0, json_get_number(load, "requests_per_second", 0));
    buf_append_text(line, " requests/s");
    cJSON_ArrayForEach(item, json_get(load, "operations_per_second"))
    {
        size_t before = line->len;

        if (!cJSON_IsNumber(item) || item->valuedouble <= 0) {
            continue;
        }
        buf_printf(line, "%s%s ", between, item->string);
        append_rate(line, 0, item->valuedouble);
        if (line->len > WIDTH) {
            line->len = before;
            break;
        }
        between = ", ";
    }
    flush_line(cli, CLI_PLAIN, line);
}

static void print_server_row(const struct cli *cli, const cJSON *server,
                             struct buf *line)
{
    const cJSON *reads = json_get(server, "reads");
    const cJSON *writes = json_get(server, "writes");
    double seconds = json_get_number(server, "period_ms", 0) / 1000;

    if (get_string_or_empty(server, "problem")[0] != '\0') {
        buf_printf(line, "%8s %31s %9s  %s: %s", "-", "", "",
                   get_string_or_empty(server, "server"),
                   get_string_or_empty(server, "problem"));
        flush_line(cli, CLI_RED, line);
        return;
    }
    append_rate(line, 8,
                json_get_number(server, "requests", 0) /
                    (seconds < 1 ? 1 : seconds));
    append_latency(line, 8, json_get_number(reads, "p50_ms", -1));
    append_latency(line, 6, json_get_number(reads, "p99_ms", -1));
    append_latency(line, 9, json_get_number(writes, "p50_ms", -1));
    append_latency(line, 6, json_get_number(writes, "p99_ms", -1));
    buf_printf(line, " %8.0f  %s", json_get_number(server, "connections", 0),
               get_string_or_empty(server, "server"));
    flush_line(cli, CLI_PLAIN, line);
}

static void print_server_table(const struct cli *cli, const cJSON *load,
                               struct buf *line)
{
    const cJSON *server;

    buf_printf(line, "%8s %8s %6s %9s %6s %8s  %s", "REQ/S", "READ p50", "p99",
               "WRITE p50", "p99", "CLIENTS", "SERVER (times in ms)");
    flush_line(cli, CLI_DIM, line);
    cJSON_ArrayForEach(server, json_get(load, "servers"))
    {
        print_server_row(cli, server, line);
    }
}

static void print_top_clients(const struct cli *cli, const cJSON *load,
                              int most, struct buf *line)
{
    static const struct {
        const char *list, *key, *kind, *none;
    } kinds[] = {{"addresses", "address", "address", "(none)"},
                 {"identities", "identity", "identity", "(unauthenticated)"},
                 {"subtrees", "path", "path", "(no path)"}};

    buf_printf(line, "%8s %8s %8s  %s", "REQ/S", "SHARE", "KB/S",
               "TOP CLIENTS AND SUBTREES");
    flush_line(cli, CLI_DIM, line);
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        const cJSON *item;
        int count = 0;

        cJSON_ArrayForEach(item,
                           json_get(json_get(load, "loudest"), kinds[i].list))
        {
            const char *name = get_string_or_empty(item, kinds[i].key);

            if (count++ == most) {
                break;
            }
            append_rate(line, 8,
                        json_get_number(item, "requests_per_second", 0));
            buf_printf(line, " %6.0f %%",
                       json_get_number(item, "share", 0) * 100);
            append_rate(line, 9,
                        json_get_number(item, "bytes_per_second", 0) / 1024);
            buf_printf(line, "  %-8s %s", kinds[i].kind,
                       name[0] == '\0' ? kinds[i].none : name);
            flush_line(cli, CLI_PLAIN, line);
        }
    }
}

static void append_age(struct buf *line, double ms)
{
    int64_t seconds = ms < 0 ? 0 : (int64_t)ms / 1000;

    if (seconds < 120) {
        buf_printf(line, " %5llds", (long long)seconds);
    } else {
        buf_printf(line, " %5lldm", (long long)seconds / 60);
    }
}

/* Appends the name and duration of the request's slowest stage, as in "disk
 * 130". */
static void append_slowest_stage(struct buf *line, const cJSON *request)
{
    static const char *const keys[] = {"queue_ms", "disk_ms", "quorum_ms",
                                       "apply_ms"};
    const char *longest = "";
    double longest_ms = 0;
    char step[32] = "";

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (json_get_number(request, keys[i], 0) > longest_ms) {
            longest_ms = json_get_number(request, keys[i], 0);
            longest = keys[i];
        }
    }
    if (longest_ms > 0) {
        (void)snprintf(step, sizeof(step), "%.*s %.0f",
                       (int)strcspn(longest, "_"), longest, longest_ms);
    }
    buf_printf(line, " %-12s", step);
}

/* Returns the time at which the named server produced its report, by that
 * server's clock. */
static double server_report_time(const cJSON *load, const char *name)
{
    const cJSON *server;

    cJSON_ArrayForEach(server, json_get(load, "servers"))
    {
        if (strcmp(get_string_or_empty(server, "server"), name) == 0) {
            return json_get_number(server, "time", 0);
        }
    }
    return 0;
}

static void print_slowest_requests(const struct cli *cli, const cJSON *load,
                                   int most, struct buf *line)
{
    static const char *const whose[] = {"address", "identity", "path"};
    const cJSON *request;
    int count = 0;

    buf_printf(line, "%8s %6s  %-13s %-12s%s", "MS", "AGO", "SLOWEST",
               "BOTTLENECK", " CLIENT, PATH");
    flush_line(cli, CLI_DIM, line);
    cJSON_ArrayForEach(request, json_get(load, "slowest"))
    {
        if (count++ == most) {
            break;
        }
        buf_printf(line, "%8.0f", json_get_number(request, "ms", 0));
        append_age(line, server_report_time(
                             load, get_string_or_empty(request, "server")) -
                             json_get_number(request, "time", 0));
        buf_printf(line, "  %-13s", get_string_or_empty(request, "operation"));
        append_slowest_stage(line, request);
        for (size_t i = 0; i < ARRAY_SIZE(whose); i++) {
            const char *name = get_string_or_empty(request, whose[i]);

            buf_printf(line, "%s%s", name[0] == '\0' ? "" : " ", name);
        }
        flush_line(cli, CLI_PLAIN, line);
    }
}

/* Prints the summary wrapped at word boundaries and returns the number of
 * lines. If cli is NULL, only counts the lines. */
static size_t print_summary(const struct cli *cli, const char *summary,
                            size_t width)
{
    size_t lines = 0;

    while (summary[0] != '\0') {
        size_t len = strlen(summary);
        struct buf line = {0};

        if (width > 0 && len > width) {
            for (len = width; len > 0 && summary[len] != ' '; len--) {
            }
            /* Split a word that is longer than a line. */
            len = len == 0 ? width : len;
        }
        buf_append(&line, slice_make(summary, len));
        if (cli != NULL) {
            flush_line(cli, CLI_YELLOW, &line);
        }
        buf_deinit(&line);
        summary += len;
        summary += strspn(summary, " ");
        lines++;
    }
    return lines;
}

static size_t count_items(const cJSON *array, int most)
{
    int count = cJSON_GetArraySize(array);

    return (size_t)(count < most ? count : most);
}

static size_t count_lines(const cJSON *load, const struct row_limits *limits)
{
    const cJSON *loudest = json_get(load, "loudest"), *list;
    size_t lines = 2 + count_items(json_get(load, "servers"), 1000);

    if (limits->top_clients > 0 && cJSON_IsObject(loudest)) {
        lines += 2;
        cJSON_ArrayForEach(list, loudest)
        {
            lines += count_items(list, limits->top_clients);
        }
    }
    if (limits->slowest > 0 && count_items(json_get(load, "slowest"), 1) > 0) {
        lines += 2 + count_items(json_get(load, "slowest"), limits->slowest);
    }
    return lines;
}

void top_print(const struct cli *cli, struct slice json, size_t height,
               size_t width)
{
    static const struct row_limits layouts[] = {{5, 10}, {3, 5}, {2, 4}, {2, 3},
                                                {1, 2},  {1, 0}, {0, 0}};
    const struct row_limits *limits = &layouts[0];
    cJSON *load = cJSON_ParseWithLength((const char *)json.ptr, json.len);
    const char *summary = get_string_or_empty(load, "summary");
    size_t last = 1 + print_summary(NULL, summary, width);
    struct buf line = {0};

    while (height > 0 && limits->top_clients > 0 &&
           count_lines(load, limits) + last > height) {
        limits++;
    }
    print_operation_rates(cli, load, &line);
    print_server_table(cli, load, &line);
    if (limits->top_clients > 0 && cJSON_IsObject(json_get(load, "loudest"))) {
        (void)putchar('\n');
        print_top_clients(cli, load, limits->top_clients, &line);
    }
    if (limits->slowest > 0 && count_items(json_get(load, "slowest"), 1) > 0) {
        (void)putchar('\n');
        print_slowest_requests(cli, load, limits->slowest, &line);
    }
    (void)putchar('\n');
    (void)print_summary(cli, summary, width);
    buf_deinit(&line);
    cJSON_Delete(load);
}
