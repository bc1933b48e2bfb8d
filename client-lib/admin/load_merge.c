/* Merges the servers' load reports for the last minute, and generates a short
 * summary of the most notable finding. */
#include "client-lib/admin/load_merge.h"

#include <cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "client-lib/admin/json.h"

/* The thresholds above which the summary reports high latency or a dominant
 * client. */
#define SLOW_MS 100
#define VERY_SLOW_MS 1000
#define LOUD_SHARE 0.5
#define LOUD_PER_SECOND 50

enum { SLOWEST_MAX = 20, LOUDEST_MAX = 10 };

/* The request rate of one client, subtree or operation type. */
struct rate {
    /* NULL if unattributed, for example for clients without an identity */
    const char *name;
    double requests, bytes; /* per second */
};
struct rates {
    struct rate *items;
    size_t count, capacity;
};

struct slow {
    const char *server;
    const cJSON *request;
};

struct merge {
    const struct reports *reports;
    /* the parsed report of each server, or NULL if it did not reply */
    cJSON **read;
    double requests; /* requests per second on all servers */
    struct rates operations, addresses, identities, subtrees;
    bool whose; /* At least one server reported its top clients. */
};

static double number(const cJSON *object, const char *key)
{
    return json_get_number(object, key, 0);
}

/* Returns true if name consists only of letters, digits and underscores, as all
 * field names from a valid server do. */
static bool is_key(const char *name)
{
    return name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                             "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

static bool is_same(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

/* Adds requests and bytes to the entry with the given name, and creates the
 * entry if necessary. */
static void add(struct rates *rates, const char *name, double requests,
                double bytes)
{
    size_t i = 0;

    while (i < rates->count && !is_same(rates->items[i].name, name)) {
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
static double weight_of(const struct rate *rate)
{
    return rate->requests + rate->bytes / 1024;
}

static int by_rate(const void *a, const void *b)
{
    double more = weight_of(b) - weight_of(a);

    return more > 0 ? 1 : more < 0 ? -1 : 0;
}

static int by_time(const void *a, const void *b)
{
    double left = number(((const struct slow *)a)->request, "ms");
    double right = number(((const struct slow *)b)->request, "ms");

    return left < right ? 1 : left > right ? -1 : 0;
}

static void add_list(struct rates *rates, const cJSON *server, const char *list,
                     const char *key, double seconds)
{
    const cJSON *loudest = json_get(server, "loudest");
    const cJSON *item;

    cJSON_ArrayForEach(item, json_get(loudest, list))
    {
        add(rates, json_get_text(item, key), number(item, "requests") / seconds,
            number(item, "bytes") / seconds);
    }
}

static void add_server(struct merge *merge, const cJSON *server)
{
    double seconds = number(server, "period_ms") / 1000;
    const cJSON *item;

    /* Avoid inflated rates for a server that has just started. */
    seconds = seconds < 1 ? 1 : seconds;
    merge->requests += number(server, "requests") / seconds;
    cJSON_ArrayForEach(item, json_get(server, "operations"))
    {
        if (is_key(item->string) && cJSON_IsNumber(item)) {
            add(&merge->operations, item->string, item->valuedouble / seconds,
                0);
        }
    }
    add_list(&merge->addresses, server, "addresses", "address", seconds);
    add_list(&merge->identities, server, "identities", "identity", seconds);
    add_list(&merge->subtrees, server, "subtrees", "path", seconds);
    merge->whose |= cJSON_IsObject(json_get(server, "loudest"));
}

/* Removes client identities and paths from a report, as a server does when the
 * requester is not an administrator. */
static void hide_clients(cJSON *server)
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

static void merge_begin(struct merge *merge, const struct reports *reports,
                        bool whose)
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
        if (merge->read[i] != NULL && !whose) {
            hide_clients(merge->read[i]);
        }
        if (merge->read[i] != NULL) {
            add_server(merge, merge->read[i]);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        if (lists[i]->count > 0) {
            qsort(lists[i]->items, lists[i]->count, sizeof(*lists[i]->items),
                  by_rate);
        }
    }
}

static void merge_end(struct merge *merge)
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
static bool say_missing(const struct merge *merge, struct buf *out)
{
    size_t missing = 0, unable = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        const struct report *report = &merge->reports->items[i];

        if (merge->read[i] == NULL) {
            buf_printf(out, "%s%s", missing++ == 0 ? "No figures from " : ", ",
                       report->server);
            unable += report->code == CORRAL_UNIMPLEMENTED;
        }
    }
    if (missing > unable) {
        buf_append_text(out, ": corral status says how the servers are.");
    } else if (missing > 0) {
        buf_append_text(out, ", older or Apache's: corral word mntr has some.");
    }
    return missing > 0;
}

/* Returns the index of the server with the highest p99 latency for kind, which
 * is "reads" or "writes". */
static size_t find_slowest(const struct merge *merge, const char *kind,
                           double *p99_ms)
{
    size_t found = 0;

    *p99_ms = 0;
    for (size_t i = 0; i < merge->reports->count; i++) {
        double ms = number(json_get(merge->read[i], kind), "p99_ms");

        if (ms > *p99_ms) {
            *p99_ms = ms;
            found = i;
        }
    }
    return found;
}

/* Returns a phrase that names the slowest stage of a write and suggests a
 * remedy. Returns an empty string if the stage is unknown. */
static const char *reason_of(const cJSON *steps)
{
    static const struct {
        const char *key, *reason;
    } reasons[] = {
        {"disk_ms", ", most of it for its disk: see what else uses it, or give "
                    "dataLogDir a disk of its own"},
        {"quorum_ms", ", most of it for the disks of others or the network "
                      "between them: corral status shows who lags"},
        {"queue_ms", ", most of it behind other requests: the leader's disk or "
                     "the network to it is too slow for them"},
        {"apply_ms", ", most of it behind long requests"},
    };
    const char *reason = "";
    double most_ms = 0;

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (number(steps, reasons[i].key) > most_ms) {
            most_ms = number(steps, reasons[i].key);
            reason = reasons[i].reason;
        }
    }
    return reason;
}

static bool say_slow_writes(const struct merge *merge, struct buf *out)
{
    double p99_ms;
    size_t at = find_slowest(merge, "writes", &p99_ms);

    if (p99_ms < SLOW_MS) {
        return false;
    }
    buf_printf(out, "Writes at %s take up to %.0f ms%s.",
               merge->reports->items[at].server, p99_ms,
               reason_of(json_get(merge->read[at], "writes")));
    return true;
}

/* Describes the slowest request if it took at least VERY_SLOW_MS, because a
 * single outlier does not show in the percentiles. Returns true if there was
 * such a request. */
static bool say_slow_request(const struct merge *merge, struct buf *out)
{
    const cJSON *slowest = NULL, *request;
    size_t at = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        cJSON_ArrayForEach(request, json_get(merge->read[i], "slowest"))
        {
            if (number(request, "ms") >= VERY_SLOW_MS &&
                (slowest == NULL ||
                 number(request, "ms") > number(slowest, "ms"))) {
                slowest = request;
                at = i;
            }
        }
    }
    if (slowest != NULL) {
        buf_printf(out, "One request at %s took %.1f s%s.",
                   merge->reports->items[at].server,
                   number(slowest, "ms") / 1000, reason_of(slowest));
    }
    return slowest != NULL;
}

static bool say_slow_reads(const struct merge *merge, struct buf *out)
{
    double p99_ms;
    size_t at = find_slowest(merge, "reads", &p99_ms);

    if (p99_ms < SLOW_MS) {
        return false;
    }
    buf_printf(out,
               "Reads at %s take up to %.0f ms: they wait for writes that the "
               "same client has sent before, or are long lists.",
               merge->reports->items[at].server, p99_ms);
    return true;
}

/* Returns the entry that accounts for most of the requests on a busy ensemble,
 * or NULL if there is none. A list with a single entry has no dominant
 * entry. */
static const struct rate *find_loud(const struct merge *merge,
                                    const struct rates *rates)
{
    return rates->count > 1 && merge->requests >= LOUD_PER_SECOND &&
                   rates->items[0].name != NULL &&
                   rates->items[0].requests > merge->requests * LOUD_SHARE
               ? &rates->items[0]
               : NULL;
}

/* Returns the fraction of all requests that rate accounts for. The rates are
 * sampled, so their sum can exceed the total, in which case the sum is used as
 * the total. */
static double share_of(const struct merge *merge, const struct rates *rates,
                       const struct rate *rate)
{
    double all = 0;

    for (size_t i = 0; i < rates->count; i++) {
        all += rates->items[i].requests;
    }
    all = all > merge->requests ? all : merge->requests;
    return all > 0 ? rate->requests / all : 0;
}

static bool say_loud(const struct merge *merge, struct buf *out)
{
    const struct rate *address = find_loud(merge, &merge->addresses);
    const struct rate *identity = find_loud(merge, &merge->identities);
    const struct rate *subtree = find_loud(merge, &merge->subtrees);

    if (address != NULL) {
        buf_printf(
            out,
            "%s makes %.0f %% of all requests: corral sessions --address "
            "%s",
            address->name, share_of(merge, &merge->addresses, address) * 100,
            address->name);
    } else if (identity != NULL) {
        /* Keep the identity out of the suggested command, because the client
         * chooses the name and an operator may paste the command into a
         * shell. */
        buf_printf(out,
                   "%s makes %.0f %% of all requests: corral sessions --by who",
                   identity->name,
                   share_of(merge, &merge->identities, identity) * 100);
    } else if (subtree != NULL) {
        buf_printf(out, "%.0f %% of all requests are for %s.",
                   share_of(merge, &merge->subtrees, subtree) * 100,
                   subtree->name);
    }
    return out->len > 0;
}

/* Returns the entry whose load exceeds that of all other entries combined, or
 * NULL if there is none. */
static const struct rate *find_heavy(const struct rates *rates)
{
    double all = 0;

    for (size_t i = 0; i < rates->count; i++) {
        all += weight_of(&rates->items[i]);
    }
    return rates->count > 1 && rates->items[0].name != NULL &&
                   weight_of(&rates->items[0]) > all * LOUD_SHARE
               ? &rates->items[0]
               : NULL;
}

/* Names the subtree and the address that cause most of the load. Bytes count
 * too, because a few large requests can cause high latency. */
static void say_heavy(const struct merge *merge, struct buf *out)
{
    const struct rate *address = find_heavy(&merge->addresses);
    const struct rate *subtree = find_heavy(&merge->subtrees);

    if (subtree != NULL) {
        buf_printf(out, " Most of the load is for %s.", subtree->name);
    }
    if (address != NULL) {
        buf_printf(out, " Most %s comes from %s: corral sessions --address %s",
                   subtree != NULL ? "of it" : "load", address->name,
                   address->name);
    }
}

static void say(const struct merge *merge, struct buf *out)
{
    if (say_missing(merge, out)) {
        return;
    }
    if (say_slow_writes(merge, out) || say_slow_reads(merge, out)) {
        say_heavy(merge, out);
        return;
    }
    if (say_loud(merge, out) || say_slow_request(merge, out)) {
        return;
    }
    buf_append_text(out, "Nothing stands out.");
    if (!merge->whose) {
        buf_append_text(out, " Who asks is shown to administrators only: "
                             "corral --auth-file DATADIR/operator.auth top");
    }
}

/* ---- JSON output ---- */

/* Writes a rate, rounded to one decimal place. */
static void put_rate(struct json *json, const char *key, double value)
{
    json_double(json, key, (double)(int64_t)(value * 10 + 0.5) / 10);
}

static void put_value(struct json *json, const char *key, const cJSON *value)
{
    const cJSON *item;

    if (cJSON_IsObject(value) || cJSON_IsArray(value)) {
        bool object = cJSON_IsObject(value);

        json_open(json, key, object ? '{' : '[');
        cJSON_ArrayForEach(item, value)
        {
            if (!object || is_key(item->string)) {
                put_value(json, object ? item->string : NULL, item);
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

static void put_loudest(const struct merge *merge, struct json *json)
{
    const struct {
        const char *list, *key;
        const struct rates *rates;
    } lists[] = {{"addresses", "address", &merge->addresses},
                 {"identities", "identity", &merge->identities},
                 {"subtrees", "path", &merge->subtrees}};

    if (!merge->whose) {
        json_null(json, "loudest");
        return;
    }
    json_open(json, "loudest", '{');
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        json_open(json, lists[i].list, '[');
        for (size_t k = 0; k < lists[i].rates->count && k < LOUDEST_MAX; k++) {
            const struct rate *rate = &lists[i].rates->items[k];
            double share = share_of(merge, lists[i].rates, rate);

            json_open(json, NULL, '{');
            json_text(json, lists[i].key, rate->name);
            json_double(json, "share", (double)(int)(share * 1000) / 1000);
            put_rate(json, "requests_per_second", rate->requests);
            put_rate(json, "bytes_per_second", rate->bytes);
            json_close(json, '}');
        }
        json_close(json, ']');
    }
    json_close(json, '}');
}

/* Copies the fields of object to the output, except those that are merged
 * across servers or written separately. */
static void put_fields(struct json *json, const cJSON *object)
{
    const cJSON *field;

    cJSON_ArrayForEach(field, object)
    {
        if (is_key(field->string) && strcmp(field->string, "server") != 0 &&
            strcmp(field->string, "problem") != 0 &&
            strcmp(field->string, "slowest") != 0 &&
            strcmp(field->string, "loudest") != 0) {
            put_value(json, field->string, field);
        }
    }
}

static void put_slowest(const struct merge *merge, struct json *json)
{
    struct slow *all = NULL;
    size_t count = 0, capacity = 0;

    for (size_t i = 0; i < merge->reports->count; i++) {
        const cJSON *request;

        cJSON_ArrayForEach(request, json_get(merge->read[i], "slowest"))
        {
            all = mem_grow(all, &capacity, count + 1, sizeof(*all));
            all[count++] =
                (struct slow){merge->reports->items[i].server, request};
        }
    }
    if (count > 0) {
        qsort(all, count, sizeof(*all), by_time);
    }
    json_open(json, "slowest", '[');
    for (size_t i = 0; i < count && i < SLOWEST_MAX; i++) {
        json_open(json, NULL, '{');
        json_text(json, "server", all[i].server);
        put_fields(json, all[i].request);
        json_close(json, '}');
    }
    json_close(json, ']');
    mem_free(all);
}

static void put_server(const struct report *report, const cJSON *read,
                       struct json *json)
{
    json_open(json, NULL, '{');
    json_text(json, "server", report->server);
    json_text(json, "problem",
              report->code != CORRAL_OK ? report->why
              : read == NULL            ? "its answer is not JSON"
                                        : NULL);
    put_fields(json, read);
    json_close(json, '}');
}

void load_merge(const struct reports *reports, bool whose, struct json *json)
{
    struct buf summary = {0};
    struct merge merge;
    bool whole = true;

    merge_begin(&merge, reports, whose);
    for (size_t i = 0; i < reports->count; i++) {
        whole &= merge.read[i] != NULL;
    }
    say(&merge, &summary);
    json_open(json, NULL, '{');
    json_bool(json, "whole", whole);
    json_slice(json, "summary", buf_bytes(&summary));
    put_rate(json, "requests_per_second", merge.requests);
    json_open(json, "operations_per_second", '{');
    for (size_t i = 0; i < merge.operations.count; i++) {
        put_rate(json, merge.operations.items[i].name,
                 merge.operations.items[i].requests);
    }
    json_close(json, '}');
    put_loudest(&merge, json);
    put_slowest(&merge, json);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < reports->count; i++) {
        put_server(&reports->items[i], merge.read[i], json);
    }
    json_close(json, ']');
    json_close(json, '}');
    buf_finish(&summary);
    merge_end(&merge);
}
