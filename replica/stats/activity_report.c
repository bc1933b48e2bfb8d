/* Formats the statistics of activity.h as JSON. Only administrators see the
 * addresses, identities and paths of clients. */
#include <stdio.h>

#include "base/json.h"
#include "replica/read/report.h"
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

#define TOP_TALKERS_MAX 10
/* The number of minutes of slow requests to report, unless the query is
 * "history". */
#define SLOW_MINUTES 5
/* If a query starts with this prefix, the report shows only the paths that the
 * subtree ACLs allow every client to read. */
#define PUBLIC SLICE_LITERAL("public:")

static void put_latency(struct json *json, const struct activity_latency *times)
{
    json_int(json, "count", (int64_t)times->count);
    if (times->count > 0) {
        json_double(json, "p50_ms", times->p50_ms);
        json_double(json, "p99_ms", times->p99_ms);
    } else {
        json_null(json, "p50_ms");
        json_null(json, "p99_ms");
    }
}

static void put_int_or_null(struct json *json, const char *key, int64_t value)
{
    if (value < 0) {
        json_null(json, key);
    } else {
        json_int(json, key, value);
    }
}

static void put_write_stages(struct json *json,
                             const struct write_stages *steps)
{
    put_int_or_null(json, "queue_ms", steps->queue_ms);
    put_int_or_null(json, "disk_ms", steps->disk_ms);
    put_int_or_null(json, "quorum_ms", steps->quorum_ms);
    put_int_or_null(json, "apply_ms", steps->apply_ms);
}

/* Returns the average duration of each stage of a write. The histograms measure
 * from the write's arrival, so consecutive averages are subtracted. */
static struct write_stages
average_write_stages(const struct activity_totals *totals)
{
    int64_t at_ms[INSPECT_STEPS];
    struct write_stages steps;

    for (size_t i = 0; i < INSPECT_STEPS; i++) {
        const struct histogram *step = &totals->steps[i];
        uint64_t count = histogram_count(step);

        if (count == 0) {
            return (struct write_stages){-1, -1, -1, -1};
        }
        at_ms[i] = (int64_t)((step->sum + count / 2) / count);
        /* A write can be committed before the local disk has stored it. */
        if (i > 0 && at_ms[i] < at_ms[i - 1]) {
            at_ms[i] = at_ms[i - 1];
        }
    }
    steps.queue_ms = at_ms[INSPECT_PROPOSED];
    steps.disk_ms = at_ms[INSPECT_SYNCED] - at_ms[INSPECT_PROPOSED];
    steps.quorum_ms = at_ms[INSPECT_COMMITTED] - at_ms[INSPECT_SYNCED];
    steps.apply_ms = at_ms[INSPECT_ANSWERED] - at_ms[INSPECT_COMMITTED];
    return steps;
}

static void put_last_minute_stats(const struct replica *r, struct json *json)
{
    const struct activity_period *first =
        activity_period_at(r->activity, activity_first_period(r));
    struct activity_totals totals = activity_totals_since(r, &first->before);
    struct activity_latency reads =
        activity_latency(r, &totals.reads, first->begin_ms);
    struct activity_latency writes =
        activity_latency(r, &totals.writes, first->begin_ms);
    struct write_stages steps = average_write_stages(&totals);

    json_int(json, "period_ms", r->now_ms - first->begin_ms);
    json_int(json, "requests", (int64_t)activity_request_count(&totals));
    json_open(json, "operations", '{');
    for (size_t i = 0; i < CLIENT_OPS_COUNT; i++) {
        if (totals.ops[i] > 0 && i != CLIENT_OP_PING) {
            json_int(json, client_ops[i].name, (int64_t)totals.ops[i]);
        }
    }
    json_close(json, '}');
    json_open(json, "reads", '{');
    put_latency(json, &reads);
    json_close(json, '}');
    json_open(json, "writes", '{');
    put_latency(json, &writes);
    put_write_stages(json, &steps);
    json_close(json, '}');
}

static void put_text_if_shown(struct json *json, const char *key,
                              struct slice text, bool shown)
{
    json_slice(json, key, shown && text.len > 0 ? text : (struct slice){0});
}

/* Returns true if the report may show the path to this client, or to every
 * client if conn is NULL. */
static bool may_show_path(const struct replica *r, const struct conn *conn,
                          struct slice path)
{
    return conn == NULL ? inspect_path_is_public(r, path)
                        : fence_permits(r, conn, path, ZK_PERM_READ);
}

static void put_slow_request(const struct replica *r, const struct conn *conn,
                             const struct activity_slow *slow, bool administers,
                             struct json *json)
{
    struct slice path = slice_make(slow->path, slow->path_len);
    char session[24];

    (void)snprintf(session, sizeof(session), "0x%llx",
                   (unsigned long long)slow->session_id);
    json_open(json, NULL, '{');
    json_int(json, "time", r->wall_ms - (r->now_ms - slow->at_ms));
    json_int(json, "ms", slow->ms);
    json_text(json, "operation", slow->op->name);
    put_text_if_shown(json, "path", path,
                      administers && may_show_path(r, conn, path));
    put_text_if_shown(json, "address",
                      slice_make(slow->address, slow->address_len),
                      administers);
    put_text_if_shown(json, "identity",
                      slice_make(slow->identity, slow->identity_len),
                      administers);
    json_text(json, "session", administers ? session : NULL);
    put_write_stages(json, &slow->steps);
    json_close(json, '}');
}

static void put_slowest_requests(const struct replica *r,
                                 const struct conn *conn, int64_t minutes,
                                 bool administers, struct json *json)
{
    int64_t now = r->now_ms / 60000 + 1;

    json_open(json, "slowest", '[');
    for (int64_t number = now; number > now - minutes && number > 0; number--) {
        const struct activity_minute *minute =
            &r->activity->minutes[number % ACTIVITY_MINUTES];

        for (size_t i = 0; minute->number == number && i < minute->count; i++) {
            put_slow_request(r, conn, &minute->slow[i], administers, json);
        }
    }
    json_close(json, ']');
}

static void put_top_talkers(const struct replica *r, const struct conn *conn,
                            struct json *json)
{
    static const struct {
        const char *list, *key;
    } names[] = {[ACTIVITY_ADDRESSES] = {"addresses", "address"},
                 [ACTIVITY_IDENTITIES] = {"identities", "identity"},
                 [ACTIVITY_SUBTREES] = {"subtrees", "path"}};
    uint64_t first = activity_first_period(r);

    json_open(json, "loudest", '{');
    if (conn != NULL && fences_exist(r->fences.table) &&
        !acl_auth_is_superuser(conn->auth.items, conn->auth.count)) {
        json_bool(json, "behind_fences", false);
    }
    for (size_t kind = 0; kind < ACTIVITY_KINDS; kind++) {
        const struct heavy_hitters *streams[ACTIVITY_PERIODS];
        struct heavy_hitter items[TOP_TALKERS_MAX];
        size_t count = 0;

        for (uint64_t i = first; i < r->activity->periods_begun; i++) {
            streams[count++] =
                &activity_period_at(r->activity, i)->top_talkers[kind];
        }
        count = heavy_hitters_merge(streams, count, items, TOP_TALKERS_MAX);
        json_open(json, names[kind].list, '[');
        for (size_t i = 0; i < count; i++) {
            struct slice key = heavy_hitter_key(&items[i]);

            if (kind == ACTIVITY_SUBTREES && !may_show_path(r, conn, key)) {
                continue;
            }
            json_open(json, NULL, '{');
            put_text_if_shown(json, names[kind].key, key, true);
            json_int(json, "requests", (int64_t)items[i].requests);
            json_int(json, "bytes", (int64_t)items[i].bytes);
            json_close(json, '}');
        }
        json_close(json, ']');
    }
    json_close(json, '}');
}

static void put_history_json(const struct replica *r, struct json *json)
{
    const struct activity *activity = r->activity;
    uint64_t number = activity->points_made > ACTIVITY_POINTS
                          ? activity->points_made - ACTIVITY_POINTS
                          : 0;

    json_open(json, "history", '[');
    for (; number < activity->points_made; number++) {
        const struct activity_point *point =
            &activity->points[number % ACTIVITY_POINTS];

        if (r->now_ms - point->end_ms > (int64_t)ACTIVITY_MINUTES * 60000) {
            continue;
        }
        json_open(json, NULL, '{');
        json_int(json, "time", r->wall_ms - (r->now_ms - point->begin_ms));
        json_int(json, "period_ms", point->end_ms - point->begin_ms);
        json_int(json, "requests", (int64_t)point->requests);
        json_int(json, "connections", (int64_t)point->connections);
        json_open(json, "reads", '{');
        put_latency(json, &point->reads);
        json_close(json, '}');
        json_open(json, "writes", '{');
        put_latency(json, &point->writes);
        json_close(json, '}');
        json_close(json, '}');
    }
    json_close(json, ']');
}

enum zk_code activity_report(struct replica *r, struct report_page *page)
{
    const struct conn *conn = page->conn;
    struct json json = {.out = page->lines};
    bool administers = access_is_admin(r, conn->auth.items, conn->auth.count);
    bool public = slice_starts_with(page->query, PUBLIC);
    struct slice query = slice_after(page->query, public ? PUBLIC.len : 0);
    bool history = slice_equal_text(query, "history");

    conn = public ? NULL : conn;
    if ((query.len > 0 && !history) || page->after.len > 0) {
        return ZK_BAD_ARGUMENTS;
    }
    json_open(&json, NULL, '{');
    json_int(&json, "time", r->wall_ms);
    json_int(&json, "connections", (int64_t)map_count(&r->conns.by_id));
    put_last_minute_stats(r, &json);
    put_slowest_requests(r, conn, history ? ACTIVITY_MINUTES : SLOW_MINUTES,
                         administers, &json);
    if (administers) {
        put_top_talkers(r, conn, &json);
    } else {
        json_null(&json, "loudest");
    }
    if (history) {
        put_history_json(r, &json);
    }
    json_close(&json, '}');
    budget_charge(&r->budget, r->config.slice_units / (history ? 1 : 4));
    buf_append_text(page->lines, "\n");
    return ZK_OK;
}
