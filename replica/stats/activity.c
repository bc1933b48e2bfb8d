/* Collects statistics about recent client requests. See activity.h for the
 * design. */
#include "replica/stats/activity.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "proto/path.h"
#include "replica/replica_internal.h"

/* The first SAMPLED_FIRST requests of a period are all sampled, so that lightly
 * loaded servers have accurate data. After that, one request in GAP is sampled
 * on average. */
#define SAMPLED_FIRST 16
#define GAP 32

static struct activity_period *current_period(struct activity *activity)
{
    return &activity->periods[(activity->periods_begun - 1) % ACTIVITY_PERIODS];
}

static struct activity_totals snapshot_totals(const struct counts *counts)
{
    struct activity_totals totals = {.reads = counts->answers[ZK_OP_READ],
                                     .writes = counts->answers[ZK_OP_WRITE]};

    memcpy(totals.ops, counts->ops, sizeof(totals.ops));
    memcpy(totals.steps, counts->steps, sizeof(totals.steps));
    return totals;
}

struct activity_totals
activity_totals_since(const struct replica *r,
                      const struct activity_totals *before)
{
    struct activity_totals since = snapshot_totals(&r->counts);

    for (size_t i = 0; i < CLIENT_OPS_COUNT; i++) {
        since.ops[i] -= before->ops[i];
    }
    since.reads = histogram_since(&since.reads, &before->reads);
    since.writes = histogram_since(&since.writes, &before->writes);
    for (size_t i = 0; i < INSPECT_STEPS; i++) {
        since.steps[i] = histogram_since(&since.steps[i], &before->steps[i]);
    }
    return since;
}

/* Rounds to a tenth of a millisecond, because the histogram is no more precise
 * than that. */
static double round_to_tenth(double ms)
{
    return (double)(uint64_t)(ms * 10 + 0.5) / 10;
}

/* Returns the latency of the slowest request since the start of the minute that
 * contains begin_ms. Returns at least 1, because faster requests are not
 * recorded. */
static double slowest_since_ms(const struct activity *activity,
                               int64_t begin_ms)
{
    int64_t ms = 1;

    for (size_t i = 0; i < ACTIVITY_MINUTES; i++) {
        const struct activity_minute *minute = &activity->minutes[i];

        for (size_t j = 0;
             minute->number > begin_ms / 60000 && j < minute->count; j++) {
            ms = minute->slow[j].ms > ms ? minute->slow[j].ms : ms;
        }
    }
    return (double)ms;
}

struct activity_latency activity_latency(const struct replica *r,
                                         const struct histogram *times,
                                         int64_t begin_ms)
{
    /* The histogram's estimate can be up to twice the real latency. */
    double max_ms = slowest_since_ms(r->activity, begin_ms);
    double p50_ms = histogram_quantile(times, 0.5);
    double p99_ms = histogram_quantile(times, 0.99);

    return (struct activity_latency){
        .count = histogram_count(times),
        .p50_ms = round_to_tenth(p50_ms < max_ms ? p50_ms : max_ms),
        .p99_ms = round_to_tenth(p99_ms < max_ms ? p99_ms : max_ms),
    };
}

uint64_t activity_request_count(const struct activity_totals *totals)
{
    uint64_t count = 0;

    for (size_t i = 0; i < CLIENT_OPS_COUNT; i++) {
        count += i == CLIENT_OP_PING ? 0 : totals->ops[i];
    }
    return count;
}

uint64_t activity_first_period(const struct replica *r)
{
    const struct activity *activity = r->activity;
    uint64_t number = activity->periods_begun - 1;

    while (number > 0 && activity->periods_begun - number < ACTIVITY_PERIODS &&
           r->now_ms - activity_period_at(activity, number - 1)->begin_ms <
               (int64_t)ACTIVITY_PERIODS * ACTIVITY_PERIOD_MS + 1000) {
        number--;
    }
    return number;
}

static void begin_period(struct replica *r)
{
    struct activity *activity = r->activity;

    activity->periods_begun++;
    samples_deinit(&current_period(activity)->kept);
    *current_period(activity) = (struct activity_period){
        .begin_ms = r->now_ms, .before = snapshot_totals(&r->counts)};
}

static void end_period(struct replica *r)
{
    struct activity *activity = r->activity;
    const struct activity_period *period = current_period(activity);
    struct activity_totals totals = activity_totals_since(r, &period->before);

    activity->points[activity->points_made % ACTIVITY_POINTS] =
        (struct activity_point){
            .begin_ms = period->begin_ms,
            .end_ms = r->now_ms,
            .requests = activity_request_count(&totals),
            .connections = map_count(&r->conns.by_id),
            .reads = activity_latency(r, &totals.reads, period->begin_ms),
            .writes = activity_latency(r, &totals.writes, period->begin_ms),
        };
    activity->points_made++;
}

static int64_t current_minute(const struct replica *r)
{
    return r->now_ms / 60000 + 1;
}

static struct activity_minute *minute_at(struct activity *activity,
                                         int64_t number)
{
    return &activity->minutes[number % ACTIVITY_MINUTES];
}

void activity_tick(struct replica *r)
{
    struct activity *activity = r->activity;

    /* Start the first period on the first tick after startup. */
    if (current_period(activity)->begin_ms == 0) {
        current_period(activity)->begin_ms = r->now_ms;
    } else if (r->now_ms - current_period(activity)->begin_ms >=
               ACTIVITY_PERIOD_MS) {
        end_period(r);
        begin_period(r);
    }
    if (minute_at(activity, current_minute(r))->number != current_minute(r)) {
        activity->slow_over_ms = 0;
    }
}

void activity_init(struct replica *r)
{
    r->activity = MEM_NEW(struct activity);
    r->activity->until_sample = 1;
    r->activity->gap = 1;
    r->activity->periods_begun = 1;
    prng_init(&r->activity->prng, 1);
}

void activity_deinit(struct replica *r)
{
    for (size_t i = 0; i < ACTIVITY_PERIODS; i++) {
        samples_deinit(&r->activity->periods[i].kept);
    }
    mem_free(r->activity);
}

/* ---- clients and subtrees ------------------------------------------------ */

static struct slice client_address(const struct conn *conn)
{
    for (size_t i = 0; i < conn->auth.count; i++) {
        if (slice_equal_text(conn->auth.items[i].scheme, "ip")) {
            return conn->auth.items[i].id;
        }
    }
    return SLICE_LITERAL("");
}

static size_t append_truncated(char text[IDENTITY_MAX], size_t len,
                               struct slice more)
{
    size_t size = min_size(more.len, IDENTITY_MAX - len);

    if (size > 0) {
        memcpy(text + len, more.ptr, size);
    }
    return len + size;
}

/* Formats the client's identity, such as "digest:app", into text and returns
 * it. The result is empty if the client has not authenticated. */
static struct slice format_identity(const struct conn *conn,
                                    char text[IDENTITY_MAX])
{
    const struct zk_auth *auth =
        auth_primary_id(conn->auth.items, conn->auth.count);
    size_t len = 0;

    if (auth != NULL && !slice_equal_text(auth->scheme, "ip")) {
        struct slice user = auth_user_name(auth);

        len = append_truncated(text, len, auth->scheme);
        len = append_truncated(text, len, slice_make(":", user.len > 0));
        len = append_truncated(text, len, user);
    }
    return slice_make(text, len);
}

/* Returns the path of a request, or of the first operation of a multi, without
 * fully decoding it. Returns an empty slice if there is no path. */
static struct slice peek_request_path(const struct client_frame *frame)
{
    bool nested = frame->header.type == ZK_OP_MULTI ||
                  frame->header.type == ZK_OP_MULTI_READ;
    /* Skip the request header, and the first operation's header in a multi. */
    size_t at = nested ? 8 + 9 : 8;
    size_t len;

    if (!frame->has_header || frame->op == NULL ||
        frame->op->kind == ZK_OP_SESSION || frame->op->kind == ZK_OP_INTERNAL ||
        frame->bytes.len < at + 4) {
        return SLICE_LITERAL("");
    }
    len = bytes_load32(frame->bytes.ptr + at);
    at += 4;
    if (len > frame->bytes.len - at || len == 0 ||
        frame->bytes.ptr[at] != '/') {
        return SLICE_LITERAL("");
    }
    return slice_make(frame->bytes.ptr + at, len);
}

/* Returns the path, or an empty slice if the path is invalid. An invalid path
 * may be a misspelling of a protected path, but matches no subtree ACL. */
static struct slice reportable_path(struct slice path)
{
    return path_is_valid_sequential(path) ? path : SLICE_LITERAL("");
}

/* Returns the first two components of the path, such as "/app/locks". */
static struct slice top_level_subtree(struct slice path)
{
    size_t slashes = 0;

    for (size_t i = 0; i < path.len; i++) {
        slashes += path.ptr[i] == '/';
        if (slashes == 3) {
            return slice_make(path.ptr, i);
        }
    }
    return path;
}

static void count_top_talkers(struct replica *r, const struct conn *conn,
                              struct slice path, uint64_t requests,
                              uint64_t bytes)
{
    struct heavy_hitters *top_talkers =
        current_period(r->activity)->top_talkers;
    char identity[IDENTITY_MAX];

    heavy_hitters_add(&top_talkers[ACTIVITY_ADDRESSES], client_address(conn),
                      requests, bytes);
    heavy_hitters_add(&top_talkers[ACTIVITY_IDENTITIES],
                      format_identity(conn, identity), requests, bytes);
    heavy_hitters_add(&top_talkers[ACTIVITY_SUBTREES], top_level_subtree(path),
                      requests, bytes);
}

static void store_sample(struct replica *r, const struct conn *conn,
                         const struct client_frame *frame, struct slice path)
{
    struct samples *kept = &current_period(r->activity)->kept;
    char identity[IDENTITY_MAX];

    if (path.len > 0 && !is_admin_query(frame) &&
        !samples_try_skip(kept, r->activity->gap)) {
        samples_add(
            kept, &(struct sample){.path = path,
                                   .identity = format_identity(conn, identity),
                                   .address = client_address(conn),
                                   .session_id = conn->session_id,
                                   .requests = r->activity->gap,
                                   .writes = frame->op->kind == ZK_OP_WRITE});
    }
}

/* Records a sampled request and chooses the next one to sample. The interval is
 * random, so that a repeating pattern of requests cannot bias the samples. */
void activity_record_sample(struct replica *r, const struct conn *conn,
                            const struct client_frame *frame, uint64_t sent)
{
    struct activity *activity = r->activity;
    struct slice path = reportable_path(peek_request_path(frame));

    count_top_talkers(r, conn, path, activity->gap,
                      activity->gap * (frame->bytes.len + sent));
    store_sample(r, conn, frame, path);
    activity->gap =
        ++current_period(activity)->samples < SAMPLED_FIRST
            ? 1
            : 1 + (uint32_t)(prng_next(&activity->prng) % (2 * GAP - 1));
    activity->until_sample = activity->gap;
}

void activity_record_long_read(struct replica *r, const struct conn *conn,
                               struct slice path, uint64_t sent)
{
    count_top_talkers(r, conn, reportable_path(path), 0, sent);
}

/* ---- slow requests ------------------------------------------------------- */

static uint8_t copy_text(char *to, size_t size, struct slice text)
{
    size_t len = min_size(text.len, size);

    if (len > 0) {
        memcpy(to, text.ptr, len);
    }
    return (uint8_t)len;
}

/* Returns the entry to use for a new slow request, which is a free entry or
 * else the fastest one of the minute. */
static struct activity_slow *choose_slow_entry(struct activity_minute *minute)
{
    struct activity_slow *fastest = &minute->slow[0];

    if (minute->count < ACTIVITY_SLOW_MAX) {
        return &minute->slow[minute->count++];
    }
    for (size_t i = 1; i < minute->count; i++) {
        fastest = minute->slow[i].ms < fastest->ms ? &minute->slow[i] : fastest;
    }
    return fastest;
}

/* Returns the latency that a request must exceed to be among the slowest of
 * this minute. */
static int64_t slow_threshold_ms(const struct activity_minute *minute)
{
    int64_t ms = minute->slow[0].ms;

    for (size_t i = 1; i < minute->count; i++) {
        ms = minute->slow[i].ms < ms ? minute->slow[i].ms : ms;
    }
    return minute->count < ACTIVITY_SLOW_MAX ? 0 : ms;
}

void activity_record_slow(struct replica *r, const struct conn *conn,
                          const struct client_op *op, int64_t received_ms)
{
    struct activity_minute *minute = minute_at(r->activity, current_minute(r));
    struct slice path =
        op->kind == ZK_OP_READ ? r->reading : write_timing_path(r);
    struct activity_slow *slow;
    char identity[IDENTITY_MAX];

    if (minute->number != current_minute(r)) {
        *minute = (struct activity_minute){.number = current_minute(r)};
    }
    slow = choose_slow_entry(minute);
    *slow = (struct activity_slow){
        .at_ms = r->now_ms,
        .ms = r->now_ms - received_ms,
        .op = op,
        .session_id = conn->session_id,
        .steps = write_timing_stages(r, received_ms),
    };
    slow->path_len =
        copy_text(slow->path, sizeof(slow->path), reportable_path(path));
    slow->address_len =
        copy_text(slow->address, sizeof(slow->address), client_address(conn));
    slow->identity_len = copy_text(slow->identity, sizeof(slow->identity),
                                   format_identity(conn, identity));
    r->activity->slow_over_ms = slow_threshold_ms(minute);
}
