/* Merges the servers' load reports for the last minute, and generates a short
 * summary of the most notable finding. */
#include "admin/load_merge.h"

#include <cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/json.h"
#include "base/array_size.h"
#include "base/mem.h"

/* The latency and traffic thresholds above which the summary reports slow
 * requests, or a single client that sends most of the requests. */
#define SLOW_MS 100
#define VERY_SLOW_MS 1000
#define DOMINANT_SHARE 0.5
#define BUSY_REQUESTS_PER_SECOND 50

enum { SLOWEST_MAX = 20, TOP_CLIENTS_MAX = 10 };

/* The request rate of one client, subtree or operation type. */
struct rate {
    /* The name of the client, subtree or operation type. NULL if the requests
     * have no such name, for example if the client has no identity. */
    const char *name;
    double requests, bytes; /* per second */
};
struct rates {
    struct rate *items;
    size_t count, capacity;
};

struct slow_request {
    const char *server;
    const cJSON *request;
};

struct merge {
    const struct reports *reports;
    /* the parsed report of each server, or NULL if it did not reply */
    cJSON **read;
    double requests; /* requests per second on all servers */
    struct rates operations, addresses, identities, subtrees;
    bool has_clients; /* At least one server reported its top clients. */
};

static double get_number(const cJSON *object, const char *key)
{
    return json_get_number(object, key, 0);
}

/* Returns true if name consists only of letters, digits and underscores, as all
 * field names from a valid server do. name is NULL for an element of an array.
 */
static bool is_valid_key(const char *name)
{
    return name != NULL &&
           name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                             "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

static bool names_equal(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

/* Adds requests and bytes to the entry with the given name, and creates the
 * entry if necessary. */
static void add_rate(struct rates *rates, const char *name, double requests,
                     double bytes)
{
    size_t i = 0;

    while (i < rates->count && !names_equal(rates->items[i].name, name)) {
        i++;
    }
    if (i == rates->count) {
        rates->items = mem_grow(rates->items, &rates->capacity, ++rates->count,
                                sizeof(*rates->items));
        rates->items[i] = (struct rate){.name = name};
    }
    rates->items[i].requests += requests;
    rates->items[i].bytes += bytes;
}

/* Returns the load that a rate represents. One kilobyte counts as much as one
 * request, as it does on the servers. */
static double compute_weighted_load(const struct rate *rate)
{
    return rate->requests + rate->bytes / 1024;
}

static int compare_by_weight(const void *a, const void *b)
{
    double more = compute_weighted_load(b) - compute_weighted_load(a);

    return more > 0 ? 1 : more < 0 ? -1 : 0;
}

static int compare_by_latency(const void *a, const void *b)
{
    double left = get_number(((const struct slow_request *)a)->request, "ms");
    double right = get_number(((const struct slow_request *)b)->request, "ms");

    return left < right ? 1 : left > right ? -1 : 0;
}

static void add_top_consumer_rates(struct rates *rates, const cJSON *server,
                                   const char *list, const char *key,
                                   double seconds)
{
    const cJSON *loudest = json_get(server, "loudest");
    const cJSON *item;

    cJSON_ArrayForEach(item, json_get(loudest, list))
    {
        add_rate(rates, json_get_text(item, key),
                 get_number(item, "requests") / seconds,
                 get_number(item, "bytes") / seconds);
    }
}

static void add_server_report(struct merge *merge, const cJSON *server)
{
    double seconds = get_number(server, "period_ms") / 1000;
    const cJSON *item;

    /* Divide by at least one second, so that the rates of a server that has
     * just started are not inflated. */
    seconds = seconds < 1 ? 1 : seconds;
    merge->requests += get_number(server, "requests") / seconds;
    cJSON_ArrayForEach(item, json_get(server, "operations"))
    {
        if (is_valid_key(item->string) && cJSON_IsNumber(item)) {
            add_rate(&merge->operations, item->string,
                     item->valuedouble / seconds, 0);
        }
    }
    add_top_consumer_rates(&merge->addresses, server, "addresses", "address",
                           seconds);
    add_top_consumer_rates(&merge->identities, server, "identities", "identity",
                           seconds);
    add_top_consumer_rates(&merge->subtrees, server, "subtrees", "path",
                           seconds);
    merge->has_clients |= cJSON_IsObject(json_get(server, "loudest"));
}

/* Removes client identities and paths from a report, as a server does when the
 * requester is not an administrator. */
static void strip_client_details(cJSON *server)
{
    static const char *const hidden[] = {"path", "address", "identity",
                                         "session"};
    cJSON *request;

    cJSON_DeleteItemFromObjectCaseSensitive(server, "loudest");
    cJSON_ArrayForEach(request, json_get(server, "slowest"))
    {
        for (size_t i = 0; i < ARRAY_SIZE(hidden); i++) {
            if (json_get(request, hidden[i]) != NULL) {
                (void)cJSON_ReplaceItemInObjectCaseSensitive(
                    request, hidden[i], cJSON_CreateNull());
            }
        }
    }
}

static void merge_load_reports(struct merge *merge,
                               const struct reports *reports, bool show_clients)
{
    struct rates *const lists[] = {&merge->operations, &merge->addresses,
                                   &merge->identities, &merge->subtrees};

    *merge = (struct merge){.reports = reports};
    merge->read = MEM_ARRAY(cJSON *, reports->count + 1);
    for (size_t i = 0; i < reports->count; i++) {
        const struct report *report = &reports->items[i];

        if (report->code == CORRAL_OK) {
            merge->read[i] = cJSON_ParseWithLength(
                (const char *)report->lines.data, report->lines.len);
        }
        if (merge->read[i] != NULL && !show_clients) {
            strip_client_details(merge->read[i]);
        }
        if (merge->read[i] != NULL) {
            add_server_report(merge, merge->read[i]);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        if (lists[i]->count > 0) {
            qsort(lists[i]->items, lists[i]->count, sizeof(*lists[i]->items),
                  compare_by_weight);
        }
    }
}

static void merge_deinit(struct merge *merge)
{
    for (size_t i = 0; i < merge->reports->count; i++) {
        cJSON_Delete(merge->read[i]);
    }
    mem_free(merge->read);
    mem_free(merge->operations.items);
    mem_free(merge->addresses.items);
    mem_free(merge->identities.items);
    mem_free(merge->subtrees.items);
}

/* ---- Summary ---- */

/* Lists the servers that supplied no report. Returns true if there are any. */
static bool describe_missing_servers(const struct merge *merge, struct buf *out)
{
    size_t missing = 0, unable = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        const struct report *report = &merge->reports->items[i];

        if (merge->read[i] == NULL) {
            buf_printf(out, "%s%s",
                       missing++ == 0 ? "No statistics from " : ", ",
                       report->server);
            unable += report->code == CORRAL_UNIMPLEMENTED;
        }
    }
    if (missing > unable) {
        buf_append_text(out, ". Run 'corral status' to check the servers.");
    } else if (missing > 0) {
        buf_append_text(out, " (ZooKeeper or an older Corral release). Run "
                             "'corral 4lw mntr' for basic metrics.");
    }
    return missing > 0;
}

/* Returns the index of the server with the highest p99 latency for kind, which
 * is "reads" or "writes". */
static size_t find_slowest_server(const struct merge *merge, const char *kind,
                                  double *p99_ms)
{
    size_t found = 0;

    *p99_ms = 0;
    for (size_t i = 0; i < merge->reports->count; i++) {
        double ms = get_number(json_get(merge->read[i], kind), "p99_ms");

        if (ms > *p99_ms) {
            *p99_ms = ms;
            found = i;
        }
    }
    return found;
}

/* Returns a phrase that names the slowest stage of a write and suggests a
 * remedy. Returns an empty string if the stage is unknown. */
static const char *explain_write_latency(const cJSON *steps)
{
    static const struct {
        const char *key, *reason;
    } reasons[] = {
        {"disk_ms", ", mostly waiting for the local disk. Check the disk's "
                    "load, or move dataLogDir to a dedicated disk"},
        {"quorum_ms",
         ", mostly waiting for the other servers' disks or the network. Run "
         "'corral status' to see which server is lagging"},
        {"queue_ms", ", mostly queued behind other requests. The leader's disk "
                     "or the network to the leader cannot keep up"},
        {"apply_ms", ", mostly waiting for long-running requests"},
    };
    const char *reason = "";
    double most_ms = 0;

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (get_number(steps, reasons[i].key) > most_ms) {
            most_ms = get_number(steps, reasons[i].key);
            reason = reasons[i].reason;
        }
    }
    return reason;
}

static bool describe_slow_writes(const struct merge *merge, struct buf *out)
{
    double p99_ms;
    size_t at = find_slowest_server(merge, "writes", &p99_ms);

    if (p99_ms < SLOW_MS) {
        return false;
    }
    buf_printf(out, "Write latency (p99) on %s is %.0f ms%s.",
               merge->reports->items[at].server, p99_ms,
               explain_write_latency(json_get(merge->read[at], "writes")));
    return true;
}

/* Describes the slowest request if it took at least VERY_SLOW_MS, because a
 * single outlier does not show in the percentiles. Returns true if there was
 * such a request. */
static bool describe_slowest_request(const struct merge *merge, struct buf *out)
{
    const cJSON *slowest = NULL, *request;
    size_t at = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        cJSON_ArrayForEach(request, json_get(merge->read[i], "slowest"))
        {
            if (get_number(request, "ms") >= VERY_SLOW_MS &&
                (slowest == NULL ||
                 get_number(request, "ms") > get_number(slowest, "ms"))) {
                slowest = request;
                at = i;
            }
        }
    }
    if (slowest != NULL) {
        buf_printf(out, "One request on %s took %.1f s%s.",
                   merge->reports->items[at].server,
                   get_number(slowest, "ms") / 1000,
                   explain_write_latency(slowest));
    }
    return slowest != NULL;
}

static bool describe_slow_reads(const struct merge *merge, struct buf *out)
{
    double p99_ms;
    size_t at = find_slowest_server(merge, "reads", &p99_ms);

    if (p99_ms < SLOW_MS) {
        return false;
    }
    buf_printf(
        out,
        "Read latency (p99) on %s is %.0f ms. Reads are waiting for earlier "
        "writes from the same client, or are returning long lists.",
        merge->reports->items[at].server, p99_ms);
    return true;
}

/* Returns the entry that accounts for most of the requests on a busy ensemble,
 * or NULL if there is none. A list with a single entry has no dominant
 * entry. */
static const struct rate *find_dominant_by_requests(const struct merge *merge,
                                                    const struct rates *rates)
{
    return rates->count > 1 && merge->requests >= BUSY_REQUESTS_PER_SECOND &&
                   rates->items[0].name != NULL &&
                   rates->items[0].requests > merge->requests * DOMINANT_SHARE
               ? &rates->items[0]
               : NULL;
}

/* Returns the fraction of all requests that one entry of rates accounts for.
 * The entries are estimated by sampling, so their sum can exceed the measured
 * total. In that case, the fraction is relative to their sum. */
static double fraction_of_all_requests(const struct merge *merge,
                                       const struct rates *rates,
                                       const struct rate *rate)
{
    double all = 0;

    for (size_t i = 0; i < rates->count; i++) {
        all += rates->items[i].requests;
    }
    all = all > merge->requests ? all : merge->requests;
    return all > 0 ? rate->requests / all : 0;
}

static bool describe_dominant_client(const struct merge *merge, struct buf *out)
{
    const struct rate *address =
        find_dominant_by_requests(merge, &merge->addresses);
    const struct rate *identity =
        find_dominant_by_requests(merge, &merge->identities);
    const struct rate *subtree =
        find_dominant_by_requests(merge, &merge->subtrees);

    if (address != NULL) {
        buf_printf(out,
                   "%s sends %.0f%% of all requests. To list its sessions, "
                   "run: corral sessions --address %s",
                   address->name,
                   fraction_of_all_requests(merge, &merge->addresses, address) *
                       100,
                   address->name);
    } else if (identity != NULL) {
        /* Keep the identity out of the suggested command, because the client
         * chooses the name and an operator may paste the command into a
         * shell. */
        buf_printf(
            out,
            "%s sends %.0f%% of all requests. To count sessions by identity, "
            "run: corral sessions --by identity",
            identity->name,
            fraction_of_all_requests(merge, &merge->identities, identity) *
                100);
    } else if (subtree != NULL) {
        buf_printf(out, "%.0f%% of all requests are for %s.",
                   fraction_of_all_requests(merge, &merge->subtrees, subtree) *
                       100,
                   subtree->name);
    }
    return out->len > 0;
}

/* Returns the entry whose load exceeds that of all other entries combined, or
 * NULL if there is none. */
static const struct rate *find_dominant_by_weight(const struct rates *rates)
{
    double all = 0;

    for (size_t i = 0; i < rates->count; i++) {
        all += compute_weighted_load(&rates->items[i]);
    }
    return rates->count > 1 && rates->items[0].name != NULL &&
                   compute_weighted_load(&rates->items[0]) >
                       all * DOMINANT_SHARE
               ? &rates->items[0]
               : NULL;
}

/* Names the subtree and the address that cause most of the load. Bytes count
 * too, because a few large requests can cause high latency. */
static void describe_load_source(const struct merge *merge, struct buf *out)
{
    const struct rate *address = find_dominant_by_weight(&merge->addresses);
    const struct rate *subtree = find_dominant_by_weight(&merge->subtrees);

    if (subtree != NULL) {
        buf_printf(out, " Most of the load is on %s.", subtree->name);
    }
    if (address != NULL) {
        buf_printf(out,
                   " Most of %s comes from %s. To list its sessions, run: "
                   "corral sessions --address %s",
                   subtree != NULL ? "that load" : "the load", address->name,
                   address->name);
    }
}

/* Writes a summary of the load. Returns true if it reports anything unusual. */
static bool build_summary(const struct merge *merge, struct buf *out)
{
    if (describe_missing_servers(merge, out)) {
        return true;
    }
    if (describe_slow_writes(merge, out) || describe_slow_reads(merge, out)) {
        describe_load_source(merge, out);
        return true;
    }
    if (describe_dominant_client(merge, out) ||
        describe_slowest_request(merge, out)) {
        return true;
    }
    buf_append_text(out, "No unusual load detected.");
    if (!merge->has_clients) {
        buf_append_text(
            out,
            " Only administrators can see per-client statistics: "
            "on a server's machine, run 'corral top' as the server's user.");
    }
    return false;
}

/* ---- JSON output ---- */

/* Removes the fractional part. A number beyond JSON_NUMBER_MAX has none, and
 * might not fit in an integer. */
static double truncate_number(double value)
{
    return value > -JSON_NUMBER_MAX && value < JSON_NUMBER_MAX
               ? (double)(int64_t)value
               : value;
}

/* Writes a rate, rounded to one decimal place. */
static void write_rate(struct json *json, const char *key, double value)
{
    json_double(json, key, truncate_number(value * 10 + 0.5) / 10);
}

static void copy_json_value(struct json *json, const char *key,
                            const cJSON *value)
{
    const cJSON *item;

    if (cJSON_IsObject(value) || cJSON_IsArray(value)) {
        bool object = cJSON_IsObject(value);

        json_open(json, key, object ? '{' : '[');
        cJSON_ArrayForEach(item, value)
        {
            if (!object || is_valid_key(item->string)) {
                copy_json_value(json, object ? item->string : NULL, item);
            }
        }
        json_close(json, object ? '}' : ']');
    } else if (cJSON_IsString(value)) {
        json_text(json, key, value->valuestring);
    } else if (cJSON_IsNumber(value)) {
        json_double(json, key, value->valuedouble);
    } else if (cJSON_IsBool(value)) {
        json_bool(json, key, cJSON_IsTrue(value));
    } else {
        json_null(json, key);
    }
}

static void write_top_clients(const struct merge *merge, struct json *json)
{
    const struct {
        const char *list, *key;
        const struct rates *rates;
    } lists[] = {{"addresses", "address", &merge->addresses},
                 {"identities", "identity", &merge->identities},
                 {"subtrees", "path", &merge->subtrees}};

    if (!merge->has_clients) {
        json_null(json, "loudest");
        return;
    }
    json_open(json, "loudest", '{');
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        json_open(json, lists[i].list, '[');
        for (size_t k = 0; k < lists[i].rates->count && k < TOP_CLIENTS_MAX;
             k++) {
            const struct rate *rate = &lists[i].rates->items[k];
            double share =
                fraction_of_all_requests(merge, lists[i].rates, rate);

            json_open(json, NULL, '{');
            json_text(json, lists[i].key, rate->name);
            json_double(json, "share", truncate_number(share * 1000) / 1000);
            write_rate(json, "requests_per_second", rate->requests);
            write_rate(json, "bytes_per_second", rate->bytes);
            json_close(json, '}');
        }
        json_close(json, ']');
    }
    json_close(json, '}');
}

/* Copies the fields of object to the output, except those that are merged
 * across servers or written separately. */
static void copy_unmerged_fields(struct json *json, const cJSON *object)
{
    const cJSON *field;

    cJSON_ArrayForEach(field, object)
    {
        if (is_valid_key(field->string) &&
            strcmp(field->string, "server") != 0 &&
            strcmp(field->string, "problem") != 0 &&
            strcmp(field->string, "slowest") != 0 &&
            strcmp(field->string, "loudest") != 0) {
            copy_json_value(json, field->string, field);
        }
    }
}

static void write_slowest_requests(const struct merge *merge, struct json *json)
{
    struct slow_request *all = NULL;
    size_t count = 0, capacity = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        const cJSON *request;

        cJSON_ArrayForEach(request, json_get(merge->read[i], "slowest"))
        {
            all = mem_grow(all, &capacity, count + 1, sizeof(*all));
            all[count++] =
                (struct slow_request){merge->reports->items[i].server, request};
        }
    }
    if (count > 0) {
        qsort(all, count, sizeof(*all), compare_by_latency);
    }
    json_open(json, "slowest", '[');
    for (size_t i = 0; i < count && i < SLOWEST_MAX; i++) {
        json_open(json, NULL, '{');
        json_text(json, "server", all[i].server);
        copy_unmerged_fields(json, all[i].request);
        json_close(json, '}');
    }
    json_close(json, ']');
    mem_free(all);
}

static void write_server_report(const struct report *report, const cJSON *read,
                                struct json *json)
{
    json_open(json, NULL, '{');
    json_text(json, "server", report->server);
    json_text(json, "problem",
              report->code != CORRAL_OK ? report->why
              : read == NULL            ? "the server's reply is not valid JSON"
                                        : NULL);
    copy_unmerged_fields(json, read);
    json_close(json, '}');
}

void load_merge(const struct reports *reports, bool show_clients,
                struct json *json)
{
    struct buf summary = {0};
    struct merge merge;
    bool complete = true, has_finding;

    merge_load_reports(&merge, reports, show_clients);
    for (size_t i = 0; i < reports->count; i++) {
        complete &= merge.read[i] != NULL;
    }
    has_finding = build_summary(&merge, &summary);
    json_open(json, NULL, '{');
    json_bool(json, "whole", complete);
    json_slice(json, "summary", buf_bytes(&summary));
    json_bool(json, "has_finding", has_finding);
    write_rate(json, "requests_per_second", merge.requests);
    json_open(json, "operations_per_second", '{');
    for (size_t i = 0; i < merge.operations.count; i++) {
        write_rate(json, merge.operations.items[i].name,
                   merge.operations.items[i].requests);
    }
    json_close(json, '}');
    write_top_clients(&merge, json);
    write_slowest_requests(&merge, json);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < reports->count; i++) {
        write_server_report(&reports->items[i], merge.read[i], json);
    }
    json_close(json, ']');
    json_close(json, '}');
    buf_deinit(&summary);
    merge_deinit(&merge);
}
