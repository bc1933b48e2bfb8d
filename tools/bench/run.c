/* Implements the workloads, except for gap (see gap.c).
 *
 * Without a rate, each connection keeps `depth` requests in flight. With a
 * rate, requests are due at fixed times regardless of the server's progress,
 * and latency is measured from the time at which a request was due. This avoids
 * coordinated omission: a stall shows in every request that it delays. */
#include <inttypes.h>
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "tools/bench/bench.h"

#define PINGS_EVERY_MS 10
/* How long to wait before retrying an overdue operation for which no connection
 * was free. */
#define LATE_NS 1000000

struct run;

struct workload {
    const char *name;
    /* Builds the next request, or returns false if there are no more. NULL for
     * the special workloads (see kind). */
    bool (*make)(struct run *run, struct client_request *request);
    enum {
        KIND_REQUESTS,
        KIND_CONNECT,
        KIND_WATCH,
        KIND_IDLE,
        KIND_FILL,
        KIND_GAP,
    } kind;
    bool needs_keys; /* create all keys before the run */
};

struct run {
    const struct bench_options *options;
    const struct workload *work;
    struct event_base *base;
    struct event *timer, *second, *due, *pings;
    struct bench_conn **conns;
    struct bench_result *result;
    struct prng prng;
    struct client_request *parts; /* the operations of a multi request */
    char (*texts)[BENCH_PATH_MAX];
    uint8_t *data;
    uint64_t counter, sent, answered, opened, open, due_next, due_sent;
    uint64_t last_done, last_ns, round_ns, round_left;
    uint64_t pings_ns, pinged; /* when pinging began, and the pings so far */
    bool measuring, stopping, failed;
};

/* ---- Requests */

static struct slice random_key_path(struct run *run, size_t text)
{
    return bench_key_path(run->options,
                          prng_below(&run->prng, run->options->keys),
                          run->texts[text]);
}

static bool build_get_request(struct run *run, struct client_request *request)
{
    request->op = ZK_OP_GET_DATA;
    request->path_watch.path = random_key_path(run, 0);
    request->path_watch.watch = false;
    return true;
}

static bool build_set_request(struct run *run, struct client_request *request)
{
    request->op = ZK_OP_SET_DATA;
    request->set_data.path = random_key_path(run, 0);
    request->set_data.data = slice_make(run->data, run->options->size);
    request->set_data.version = -1;
    return true;
}

static bool build_mixed_request(struct run *run, struct client_request *request)
{
    return prng_below(&run->prng, 100) < run->options->reads_percent
               ? build_get_request(run, request)
               : build_set_request(run, request);
}

static bool build_create_request(struct run *run,
                                 struct client_request *request)
{
    if (run->counter == run->options->keys) {
        return false;
    }
    bench_build_create_request(
        request, bench_key_path(run->options, run->counter++, run->texts[0]),
        slice_make(run->data, run->options->size));
    return true;
}

static bool build_delete_request(struct run *run,
                                 struct client_request *request)
{
    if (run->counter == run->options->keys) {
        return false;
    }
    request->op = ZK_OP_DELETE;
    request->path_version.path =
        bench_key_path(run->options, run->counter++, run->texts[0]);
    request->path_version.version = -1;
    return true;
}

static bool build_multi_request(struct run *run, struct client_request *request)
{
    for (size_t i = 0; i < run->options->multi_ops; i++) {
        struct client_request *part = &run->parts[i];

        part->op = ZK_OP_SET_DATA;
        part->set_data.path = random_key_path(run, i);
        part->set_data.data = slice_make(run->data, run->options->size);
        part->set_data.version = -1;
    }
    request->op = ZK_OP_MULTI;
    request->multi.ops = run->parts;
    request->multi.count = run->options->multi_ops;
    return true;
}

static const struct workload workloads[] = {
    {"get", build_get_request, KIND_REQUESTS, true},
    {"set", build_set_request, KIND_REQUESTS, true},
    {"mixed", build_mixed_request, KIND_REQUESTS, true},
    {"create", build_create_request, KIND_REQUESTS, false},
    {"delete", build_delete_request, KIND_REQUESTS, true},
    {"multi", build_multi_request, KIND_REQUESTS, true},
    {"connect", NULL, KIND_CONNECT, false},
    {"watch", NULL, KIND_WATCH, true},
    {"idle", NULL, KIND_IDLE, false},
    {"populate", NULL, KIND_FILL, true},
    {"gap", NULL, KIND_GAP, true},
};

static void send_next_request(struct run *run, struct bench_conn *conn,
                              uint64_t since)
{
    struct client_request request = {0};

    if (!run->work->make(run, &request)) {
        run->stopping = true;
        return;
    }
    run->sent++;
    bench_conn_send(conn, &request, since);
}

static void finish_run(struct run *run)
{
    if (!run->measuring) {
        return;
    }
    run->measuring = false;
    run->stopping = true;
    bench_measure_end(run->options, run->result);
    (void)event_base_loopbreak(run->base);
}

static void record_completion(struct run *run, uint64_t started_ns,
                              uint64_t now, int32_t err)
{
    if (!run->measuring) {
        return;
    }
    bench_hist_add(run->result->hist, now - started_ns);
    run->result->done++;
    run->result->errors += err != 0;
    if (run->options->requests != 0 &&
        run->result->done >= run->options->requests) {
        finish_run(run);
    }
}

static bool supports_fixed_rate(const struct run *run)
{
    return run->work->kind == KIND_REQUESTS || run->work->kind == KIND_CONNECT;
}

/* ---- Connection callbacks */

static void start_warmup(struct run *run)
{
    struct timeval warmup = bench_timeval(run->options->warmup);

    CHECK(event_add(run->timer, &warmup) == 0);
    if (run->options->rate > 0 && supports_fixed_rate(run)) {
        run->due_next = bench_now_ns();
        event_active(run->due, EV_TIMEOUT, 0);
    }
}

static void on_opened(struct bench_conn *conn)
{
    struct run *run = conn->owner;

    if (run->work->kind == KIND_CONNECT) {
        struct client_request request = {.op = ZK_OP_CLOSE_SESSION};

        bench_conn_send(conn, &request, conn->number);
        bench_conn_flush(conn);
        return;
    }
    run->open++;
    if (run->work->kind == KIND_WATCH && conn != run->conns[0]) {
        struct client_request request = {.op = ZK_OP_ADD_WATCH};

        request.path_type.path = bench_key_path(run->options, 0, run->texts[0]);
        request.path_type.type = ZK_ADD_WATCH_PERSISTENT;
        bench_conn_send(conn, &request, 0);
        bench_conn_flush(conn);
        return;
    }
    if (run->open == run->options->connections) {
        start_warmup(run);
    }
    if (run->work->kind == KIND_REQUESTS && run->options->rate <= 0) {
        uint64_t now = bench_now_ns();

        for (uint64_t i = 0; i < run->options->depth && !run->stopping; i++) {
            send_next_request(run, conn, now);
        }
        bench_conn_flush(conn);
    }
}

static void on_reply(struct bench_conn *conn,
                     const struct zk_reply_header *header, struct slice body,
                     uint64_t started_ns)
{
    struct run *run = conn->owner;
    uint64_t now = bench_now_ns();

    (void)body;
    if (run->work->kind == KIND_CONNECT) {
        record_completion(run, started_ns, now, header->err);
        /* Do not reconnect yet. The next connection is opened when the server
         * has closed this one. */
        return;
    }
    if (run->work->kind == KIND_WATCH) {
        if (conn != run->conns[0] && --run->round_left == 0 &&
            !run->measuring) {
            start_warmup(run);
        }
        return;
    }
    run->answered++;
    record_completion(run, started_ns, now, header->err);
    if (run->options->rate <= 0 && !run->stopping) {
        send_next_request(run, conn, now);
    }
    if (run->stopping && run->answered == run->sent) {
        finish_run(run); /* The workload has no more requests. */
    }
}

/* Starts a round of the watch workload, in which one connection changes a znode
 * and all others are notified. */
static void start_watch_round(struct run *run)
{
    struct client_request request = {0};

    if (run->stopping) {
        finish_run(run);
        return;
    }
    run->round_left = run->options->connections - 1;
    run->round_ns = bench_now_ns();
    request.op = ZK_OP_SET_DATA;
    request.set_data.path = bench_key_path(run->options, 0, run->texts[0]);
    request.set_data.data = slice_make(run->data, run->options->size);
    request.set_data.version = -1;
    bench_conn_send(run->conns[0], &request, run->round_ns);
    bench_conn_flush(run->conns[0]);
}

static void on_watch(struct bench_conn *conn)
{
    struct run *run = conn->owner;
    uint64_t now = bench_now_ns();

    if (!run->measuring) {
        return;
    }
    bench_hist_add(run->result->hist, now - run->round_ns);
    run->result->done++;
    if (--run->round_left == 0) {
        bench_hist_add(run->result->spread, now - run->round_ns);
        start_watch_round(run);
    }
}

/* Connects to the next target server. started_ns is the time from which the
 * connect workload measures latency. */
static void connect_to_next_server(struct bench_conn *conn, uint64_t started_ns)
{
    struct run *run = conn->owner;
    const struct bench_servers *servers = &run->options->servers;

    conn->number = started_ns;
    bench_conn_open(conn,
                    &servers->items[run->opened++ % servers->targets_count],
                    run->options->timeout_ms);
}

static void on_closed(struct bench_conn *conn)
{
    struct run *run = conn->owner;

    if (run->work->kind == KIND_CONNECT && !run->failed) {
        if (!run->stopping && run->options->rate <= 0) {
            connect_to_next_server(conn, bench_now_ns());
        }
        return;
    }
    if (!run->failed) {
        (void)fprintf(stderr, "corral-bench: a server closed a connection\n");
    }
    run->failed = true;
    (void)event_base_loopbreak(run->base);
}

/* ---- Timers */

/* Starts the request or connection that is due. Returns false if a new
 * connection is due but all connections are still busy. */
static bool start_due_operation(struct run *run, uint64_t due)
{
    uint64_t count = run->options->connections;

    if (run->work->kind == KIND_REQUESTS) {
        send_next_request(run, run->conns[run->due_sent % count], due);
        return true;
    }
    for (uint64_t i = 0; i < count; i++) {
        if (run->conns[i]->state == BENCH_CLOSED) {
            connect_to_next_server(run->conns[i], due);
            return true;
        }
    }
    return false;
}

static void on_operation_due(evutil_socket_t fd, short what, void *arg)
{
    struct run *run = arg;
    double gap_ns = 1e9 / run->options->rate;
    uint64_t now = bench_now_ns();
    uint64_t first = run->due_sent;
    struct timeval wait;
    uint64_t next;

    (void)fd;
    (void)what;
    while (!run->stopping) {
        uint64_t due =
            run->due_next + (uint64_t)((double)run->due_sent * gap_ns);

        if (due > now || !start_due_operation(run, due)) {
            break;
        }
        run->due_sent++;
    }
    for (uint64_t i = first;
         i < run->due_sent && i < first + run->options->connections; i++) {
        bench_conn_flush(run->conns[i % run->options->connections]);
    }
    if (run->stopping) {
        return;
    }
    next = run->due_next + (uint64_t)((double)run->due_sent * gap_ns);
    wait = bench_timeval((double)(next > now ? next - now : LATE_NS) / 1e9);
    CHECK(event_add(run->due, &wait) == 0);
}

static void start_measuring(struct run *run)
{
    struct timeval seconds = bench_timeval(run->options->seconds);

    bench_hist_clear(run->result->hist);
    bench_hist_clear(run->result->spread);
    run->result->done = 0;
    run->result->errors = 0;
    run->measuring = true;
    bench_measure_begin(run->options, run->result);
    run->last_ns = run->result->started_ns;
    if (run->options->requests == 0) {
        CHECK(event_add(run->timer, &seconds) == 0);
    }
    if (run->work->kind == KIND_WATCH) {
        start_watch_round(run);
    }
}

/* Adds unanswered requests to the histogram with their latency so far.
 * Otherwise, a server that stops responding would appear fast. */
static void record_unanswered_latencies(struct run *run)
{
    uint64_t now = bench_now_ns();

    if (run->options->rate <= 0) {
        return;
    }
    for (uint64_t i = 0; i < run->options->connections; i++) {
        struct bench_conn *conn = run->conns[i];

        for (size_t j = 0; j < conn->pending.count; j++) {
            const struct bench_pending *pending = ring_at(&conn->pending, j);

            bench_hist_add(run->result->hist, now - pending->started_ns);
        }
    }
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct run *run = arg;

    (void)fd;
    (void)what;
    if (!run->measuring) {
        start_measuring(run);
        return;
    }
    if (run->work->kind == KIND_WATCH && run->round_left > 0) {
        /* Stop only after the current round of watch notifications has
         * finished. */
        run->stopping = true;
        return;
    }
    record_unanswered_latencies(run);
    finish_run(run);
}

static void on_progress_timer(evutil_socket_t fd, short what, void *arg)
{
    struct run *run = arg;
    uint64_t now = bench_now_ns();

    (void)fd;
    (void)what;
    if (!run->options->progress || !run->measuring) {
        return;
    }
    (void)fprintf(stderr, "\r%5.0f s  %10.0f /s  p50 %8.3f ms  p99 %8.3f ms ",
                  (double)(now - run->result->started_ns) / 1e9,
                  (double)(run->result->done - run->last_done) /
                      ((double)(now - run->last_ns) / 1e9),
                  (double)bench_hist_percentile(run->result->hist, 50) / 1e6,
                  (double)bench_hist_percentile(run->result->hist, 99) / 1e6);
    run->last_done = run->result->done;
    run->last_ns = now;
}

/* Sends a ping on each connection every third of the session timeout, as
 * ZooKeeper's clients do. The pings are spread evenly over that period. */
static void on_ping_timer(evutil_socket_t fd, short what, void *arg)
{
    struct run *run = arg;
    uint64_t third_ns = (uint64_t)run->options->timeout_ms * 1000000 / 3;
    uint64_t due =
        (uint64_t)((double)(bench_now_ns() - run->pings_ns) / (double)third_ns *
                   (double)run->options->connections);

    (void)fd;
    (void)what;
    for (; run->pinged < due; run->pinged++) {
        struct bench_conn *conn =
            run->conns[run->pinged % run->options->connections];

        if (conn->state == BENCH_OPEN) {
            bench_conn_ping(conn);
            bench_conn_flush(conn);
        }
    }
}

/* ---- Setup and teardown */

static const struct workload *find_workload(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(workloads); i++) {
        if (strcmp(workloads[i].name, name) == 0) {
            return &workloads[i];
        }
    }
    return NULL;
}

static bool connects_at_fixed_rate(const struct run *run)
{
    return run->work->kind == KIND_CONNECT && run->options->rate > 0;
}

static void open_all_connections(struct run *run)
{
    static const struct bench_events events = {on_opened, on_reply, on_watch,
                                               on_closed};
    uint64_t count = run->options->connections;

    run->conns = MEM_ARRAY(struct bench_conn *, count);
    run->round_left = count - 1;
    for (uint64_t i = 0; i < count; i++) {
        run->conns[i] = bench_conn_create(run->base, &events, run);
    }
    for (uint64_t i = 0;
         i < count && !run->failed && !connects_at_fixed_rate(run); i++) {
        connect_to_next_server(run->conns[i], bench_now_ns());
        /* Pause regularly, so that the server's listen queue does not
         * overflow. */
        if (i % 50 == 49) {
            (void)event_base_loop(run->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        }
    }
    if (run->work->kind == KIND_CONNECT) {
        start_warmup(run);
    }
}

static bool workload_uses_keys(const struct run *run)
{
    return run->work->kind != KIND_CONNECT && run->work->kind != KIND_IDLE;
}

static int run_populate_workload(struct run *run)
{
    bench_measure_begin(run->options, run->result);
    if (bench_create_znodes(run->options, run->base, true) != 0) {
        return 1;
    }
    run->result->done = run->options->keys;
    bench_measure_end(run->options, run->result);
    return 0;
}

static void create_timers(struct run *run)
{
    struct timeval second = {1, 0};
    struct timeval pings = {0, PINGS_EVERY_MS * 1000L};

    run->timer = event_new(run->base, -1, 0, on_timer, run);
    run->second = event_new(run->base, -1, EV_PERSIST, on_progress_timer, run);
    run->pings = event_new(run->base, -1, EV_PERSIST, on_ping_timer, run);
    run->due = event_new(run->base, -1, 0, on_operation_due, run);
    CHECK(event_add(run->second, &second) == 0);
    if (run->work->kind == KIND_IDLE || run->work->kind == KIND_WATCH ||
        run->options->rate > 0) {
        run->pings_ns = bench_now_ns();
        CHECK(event_add(run->pings, &pings) == 0);
    }
}

static void free_run(struct run *run)
{
    struct event *events[] = {run->timer, run->second, run->due, run->pings};

    if (run->conns != NULL) {
        for (uint64_t i = 0; i < run->options->connections; i++) {
            bench_conn_destroy(run->conns[i]);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        if (events[i] != NULL) {
            event_free(events[i]);
        }
    }
    mem_free(run->conns);
    mem_free(run->parts);
    mem_free(run->texts);
    mem_free(run->data);
}

int bench_run(const struct bench_options *options, struct bench_result *result)
{
    struct run run = {.options = options, .result = result};
    struct event_config *config;

    run.work = find_workload(options->work);
    if (run.work == NULL) {
        (void)fprintf(stderr,
                      "corral-bench: unknown workload \"%s\" (see --help)\n",
                      options->work);
        return 1;
    }
    config = event_config_new();
    CHECK(config != NULL);
    (void)event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER);
    run.base = event_base_new_with_config(config);
    event_config_free(config);
    CHECK(run.base != NULL);
    prng_init(&run.prng, options->seed);
    run.data = mem_zalloc(options->size);
    for (uint64_t i = 0; i < options->size; i++) {
        run.data[i] = (uint8_t)prng_next(&run.prng);
    }
    run.parts = MEM_ARRAY(struct client_request, options->multi_ops);
    run.texts = mem_zalloc_array(options->multi_ops + 1, BENCH_PATH_MAX);
    if (run.work->kind == KIND_FILL) {
        run.failed = run_populate_workload(&run) != 0;
    } else if (workload_uses_keys(&run) && !options->filled &&
               bench_create_znodes(options, run.base, run.work->needs_keys) !=
                   0) {
        run.failed = true;
    } else if (run.work->kind == KIND_GAP) {
        run.failed = bench_gap_run(options, run.base, result) != 0;
    } else {
        create_timers(&run);
        open_all_connections(&run);
        if (!run.failed) {
            (void)event_base_dispatch(run.base);
        }
    }
    free_run(&run);
    if (!run.failed && !options->keep && workload_uses_keys(&run)) {
        run.failed = bench_delete_znodes(options, run.base) != 0;
    }
    event_base_free(run.base);
    return run.failed ? 1 : 0;
}
