/* Implements the gap workload, which measures how long a fault interrupts
 * writes.
 *
 * Each connection writes increasing numbers to its own key at a fixed rate.
 * After losing its connection, a writer resumes its session on the next server
 * and resends its unanswered writes. The workload reports the longest period in
 * which no write was acknowledged. It also checks that no acknowledged write
 * was lost: the version must increase with every acknowledgement, and the final
 * number is read back. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/ring.h"
#include "tools/bench/bench.h"

#define TICK_S 0.05
#define ROUND_WAIT_MS 10 /* pause after every server has failed once */
#define NUMBER_SIZE 20   /* digits at the start of a key's data */
#define SHOWN_NS 50000000u
#define STAT_VERSION_AT 32 /* offset of version in a Stat */

struct pending_write {
    uint64_t due_ns, value;
};

struct writer {
    struct gap *gap;
    struct bench_conn *conn;
    struct event *retry;
    uint64_t key, server, step;
    uint64_t tried; /* servers tried since the last connection */
    struct ring
        items;   /* due but unacknowledged writes (struct pending_write) */
    size_t sent; /* items sent on the current connection */
    uint64_t maybe_applied; /* unanswered writes that may have been applied */
    uint64_t value;         /* the most recently queued number */
    uint64_t acknowledged;  /* the most recently acknowledged number */
    int64_t version;        /* version of that write, or -1 if none */
    uint64_t lost_ns;       /* when the connection was lost, or 0 */
    uint64_t reads_seen, heard_ns, pinged_ns;
    bool verifying, verified;
};

enum gap_phase {
    GAP_OPENING,
    GAP_WARMING,
    GAP_RUNNING,
    GAP_DRAINING,
    GAP_READ
};

struct gap {
    const struct bench_options *options;
    struct bench_result *result;
    struct bench_gap *figures;
    struct event_base *base;
    struct event *timer, *due, *tick, *input;
    struct writer *writers;
    uint8_t *data;
    size_t size;
    uint64_t opened, verified;
    uint64_t due_first, due_sent, last_ack_ns, deadline_ns;
    struct buf line; /* the line of standard input that is being read */
    enum gap_phase phase;
    bool failed;
};

/* ---- Marks, which divide the results into intervals */

static struct bench_mark *current_mark(struct gap *gap)
{
    return &gap->figures->marks[gap->figures->marks_count - 1];
}

static void update_longest_gap(struct gap *gap, uint64_t gap_ns)
{
    if (gap_ns > current_mark(gap)->longest_ns) {
        current_mark(gap)->longest_ns = gap_ns;
    }
    if (gap_ns > gap->figures->longest_ns) {
        gap->figures->longest_ns = gap_ns;
    }
}

static void start_new_interval(struct gap *gap, const char *name, size_t len)
{
    struct bench_gap *figures = gap->figures;
    uint64_t now = bench_now_ns();
    struct bench_mark *new;

    if (figures->marks_count > 0) {
        /* If writes are currently stalled, count the stall so far in the
         * interval that is ending. It also counts in the new interval. */
        update_longest_gap(gap, now - gap->last_ack_ns);
    }
    figures->marks =
        mem_grow(figures->marks, &figures->marks_capacity,
                 figures->marks_count + 1, sizeof(figures->marks[0]));
    new = &figures->marks[figures->marks_count++];
    memset(new, 0, sizeof(*new));
    new->at_ns = now;
    /* Replace the characters that JSON would require to be escaped. */
    for (size_t i = 0; i < len && i < sizeof(new->name) - 1; i++) {
        new->name[i] = name[i];
        if (name[i] < ' ' || name[i] == '"' || name[i] == '\\') {
            new->name[i] = '_';
        }
    }
}

static void end_current_gap(struct gap *gap, uint64_t now)
{
    uint64_t gap_ns = now - gap->last_ack_ns;

    if (gap->phase != GAP_RUNNING) {
        return;
    }
    gap->last_ack_ns = now;
    update_longest_gap(gap, gap_ns);
    if (gap_ns > SHOWN_NS && gap->options->progress) {
        (void)fprintf(stderr, "%9.3f s  nothing acknowledged for %.1f ms\n",
                      (double)(now - gap->result->started_ns) / 1e9,
                      (double)gap_ns / 1e6);
    }
}

/* Adds unacknowledged writes to the histogram with their latency so far.
 * Otherwise, a server that stops responding would appear fast. */
static void record_unanswered_latencies(struct gap *gap, uint64_t now)
{
    for (uint64_t i = 0; i < gap->options->connections; i++) {
        const struct writer *writer = &gap->writers[i];

        for (size_t j = 0; j < writer->items.count; j++) {
            const struct pending_write *item = ring_at(&writer->items, j);

            bench_hist_add(gap->result->hist, now - item->due_ns);
        }
    }
}

/* Reads a key back after a sync. */
static void request_read_back(struct writer *writer)
{
    struct client_request sync = {.op = ZK_OP_SYNC};
    struct client_request get = {.op = ZK_OP_GET_DATA};
    char path[BENCH_PATH_MAX];

    if (writer->conn->state != BENCH_OPEN || writer->verified) {
        return;
    }
    writer->verifying = true;
    sync.path.path = bench_key_path(writer->gap->options, writer->key, path);
    get.path_watch.path = sync.path.path;
    bench_conn_send(writer->conn, &sync, 0);
    bench_conn_send(writer->conn, &get, 0);
    bench_conn_flush(writer->conn);
}

static void start_verification(struct gap *gap)
{
    gap->phase = GAP_READ;
    gap->deadline_ns =
        bench_now_ns() + 2 * (uint64_t)gap->options->timeout_ms * 1000000;
    for (uint64_t i = 0; i < gap->options->connections; i++) {
        request_read_back(&gap->writers[i]);
    }
}

static void verify_if_writes_drained(struct gap *gap)
{
    uint64_t left = 0;

    for (uint64_t i = 0; i < gap->options->connections; i++) {
        left += gap->writers[i].items.count;
    }
    if (left == 0 || bench_now_ns() > gap->deadline_ns) {
        gap->figures->unanswered = left;
        start_verification(gap);
    }
}

static void start_draining(struct gap *gap)
{
    uint64_t now = bench_now_ns();

    if (gap->phase != GAP_RUNNING) {
        /* Input ended before the measurement began. */
        if (gap->phase < GAP_RUNNING) {
            gap->failed = true;
            (void)event_base_loopbreak(gap->base);
        }
        return;
    }
    end_current_gap(gap, now);
    record_unanswered_latencies(gap, now);
    bench_measure_end(gap->options, gap->result);
    gap->phase = GAP_DRAINING;
    gap->deadline_ns = now + 2 * (uint64_t)gap->options->timeout_ms * 1000000;
    verify_if_writes_drained(gap);
}

static void on_input(evutil_socket_t fd, short what, void *arg)
{
    struct gap *gap = arg;
    char chunk[4096];
    ssize_t n = read(fd, chunk, sizeof(chunk));

    (void)what;
    if (n < 0 && errno == EINTR) {
        return;
    }
    for (ssize_t i = 0; i < n; i++) {
        if (chunk[i] != '\n') {
            buf_append(&gap->line, slice_make(&chunk[i], 1));
            continue;
        }
        start_new_interval(gap, (const char *)gap->line.data, gap->line.len);
        buf_clear(&gap->line);
    }
    if (n <= 0) {
        CHECK(event_del(gap->input) == 0);
        start_draining(gap);
    }
}

/* ---- Final verification */

static void check_read_back_value(struct writer *writer,
                                  const struct zk_reply_header *header,
                                  struct slice body)
{
    struct gap *gap = writer->gap;
    char digits[NUMBER_SIZE + 1] = {0};
    uint64_t value;

    if (writer->conn->pending.count > 0) {
        return; /* Skip replies to the sync and to abandoned writes. */
    }
    writer->verifying = false;
    if (header->err != 0 || body.len < 4 + NUMBER_SIZE) {
        gap->figures->refused++;
        /* Leave the key unverified after a failed read. The run then ends at
         * its deadline. */
        return;
    }
    memcpy(digits, body.ptr + 4, NUMBER_SIZE);
    value = strtoull(digits, NULL, 10);
    /* Accept a value newer than the acknowledged one, because an unacknowledged
     * write may have been applied. */
    if (writer->version >= 0 &&
        (value < writer->acknowledged || value > writer->value)) {
        gap->figures->lost++;
    }
    writer->verified = true;
    gap->verified++;
    if (gap->verified == gap->options->connections) {
        (void)event_base_loopbreak(gap->base);
    }
}

/* ---- Writing */

static void queue_write(struct writer *writer, uint64_t due_ns)
{
    struct pending_write *item = ring_push(&writer->items);

    *item = (struct pending_write){due_ns, ++writer->value};
}

static void send_queued_writes(struct writer *writer)
{
    struct gap *gap = writer->gap;

    if (writer->conn->state != BENCH_OPEN) {
        return;
    }
    while (writer->sent < writer->items.count &&
           writer->sent < gap->options->depth) {
        struct client_request request = {.op = ZK_OP_SET_DATA};
        const struct pending_write *item =
            ring_at(&writer->items, writer->sent);
        char digits[NUMBER_SIZE + 1];
        char path[BENCH_PATH_MAX];

        (void)snprintf(digits, sizeof(digits), "%020" PRIu64, item->value);
        memcpy(gap->data, digits, NUMBER_SIZE);
        request.set_data.path = bench_key_path(gap->options, writer->key, path);
        request.set_data.data = slice_make(gap->data, gap->size);
        request.set_data.version = -1;
        writer->sent++;
        bench_conn_send(writer->conn, &request, item->due_ns);
    }
    bench_conn_flush(writer->conn);
}

/* Checks the version that an acknowledged write created, to detect lost and
 * duplicated writes. */
static void check_acked_version(struct writer *writer, uint64_t value,
                                int64_t version)
{
    struct bench_gap *figures = writer->gap->figures;

    if (writer->version >= 0 && version <= writer->version) {
        /* The version did not increase, so an earlier acknowledged write was
         * lost. */
        figures->lost++;
    } else if (writer->version >= 0 &&
               version > writer->version + 1 + (int64_t)writer->maybe_applied) {
        figures->twice++;
    }
    writer->version = version;
    writer->acknowledged = value;
    writer->maybe_applied = 0;
}

static void handle_write_reply(struct writer *writer,
                               const struct zk_reply_header *header,
                               struct slice body, uint64_t due_ns)
{
    struct gap *gap = writer->gap;
    uint64_t value =
        ((struct pending_write *)ring_at(&writer->items, 0))->value;
    uint64_t now = bench_now_ns();

    ring_pop(&writer->items);
    writer->sent--;
    if (header->err != 0 || body.len != ZK_STAT_SIZE) {
        gap->figures->refused++;
        return;
    }
    check_acked_version(writer, value,
                        (int32_t)bytes_load32(body.ptr + STAT_VERSION_AT));
    if (gap->phase == GAP_RUNNING) {
        end_current_gap(gap, now);
        current_mark(gap)->acknowledged++;
        gap->result->done++;
        bench_hist_add(gap->result->hist, now - due_ns);
    }
}

/* ---- Connection callbacks */

static void start_warmup(struct gap *gap)
{
    struct timeval warmup = bench_timeval(gap->options->warmup);

    gap->phase = GAP_WARMING;
    gap->due_first = bench_now_ns();
    CHECK(event_add(gap->timer, &warmup) == 0);
    event_active(gap->due, EV_TIMEOUT, 0);
}

static void on_opened(struct bench_conn *conn)
{
    struct writer *writer = conn->owner;
    struct gap *gap = writer->gap;
    uint64_t now = bench_now_ns();

    writer->tried = 0;
    writer->heard_ns = writer->pinged_ns = now;
    CHECK(event_del(writer->retry) == 0);
    if (!conn->resumes) {
        conn->resumes = true;
        gap->opened++;
    }
    if (writer->lost_ns != 0 && gap->phase >= GAP_RUNNING) {
        gap->figures->resumed++;
        current_mark(gap)->resumed++;
        current_mark(gap)->last_resumed_ns = now;
        bench_hist_add(gap->result->spread, now - writer->lost_ns);
    }
    writer->lost_ns = 0;
    if (gap->phase == GAP_OPENING) {
        if (gap->opened == gap->options->connections) {
            start_warmup(gap);
        }
    } else if (gap->phase == GAP_READ) {
        request_read_back(writer);
    } else {
        send_queued_writes(writer);
    }
}

static void schedule_retry(struct writer *writer, uint64_t ms)
{
    struct timeval wait = bench_timeval((double)ms / 1e3);

    CHECK(event_add(writer->retry, &wait) == 0);
}

static void handle_connection_loss(struct writer *writer)
{
    struct gap *gap = writer->gap;

    if (writer->lost_ns == 0) {
        writer->lost_ns = bench_now_ns();
        if (gap->phase == GAP_RUNNING) {
            gap->figures->closed++;
            current_mark(gap)->closed++;
        }
    }
    gap->figures->retried += writer->sent;
    writer->maybe_applied += writer->sent;
    writer->sent = 0;
    writer->verifying = false;
    if (writer->conn->expired) {
        gap->figures->expired++;
        if (gap->figures->marks_count > 0) {
            current_mark(gap)->expired++;
        }
        writer->conn->resumes = false;
    }
    if (gap->phase == GAP_OPENING &&
        writer->tried > gap->options->servers.count) {
        (void)fprintf(stderr,
                      "corral-bench: cannot create a session on any server\n");
        gap->failed = true;
        (void)event_base_loopbreak(gap->base);
        return;
    }
    schedule_retry(writer, writer->tried % gap->options->servers.count == 0
                               ? ROUND_WAIT_MS
                               : 0);
}

static void on_closed(struct bench_conn *conn)
{
    struct writer *writer = conn->owner;

    writer->server =
        (writer->server + writer->step) % writer->gap->options->servers.count;
    writer->tried++;
    handle_connection_loss(writer);
}

static void on_reply(struct bench_conn *conn,
                     const struct zk_reply_header *header, struct slice body,
                     uint64_t started_ns)
{
    struct writer *writer = conn->owner;

    if (header->err == ZK_SESSION_EXPIRED || header->err == ZK_SESSION_MOVED) {
        /* Treat an expired or moved session as a disconnect, so that this write
         * and later ones are resent. */
        bench_conn_close(conn);
        conn->expired = header->err == ZK_SESSION_EXPIRED;
        on_closed(conn);
        return;
    }
    if (writer->verifying) {
        check_read_back_value(writer, header, body);
        return;
    }
    handle_write_reply(writer, header, body, started_ns);
    send_queued_writes(writer);
}

/* ---- Timers */

static void open_writer(struct writer *writer)
{
    const struct bench_options *options = writer->gap->options;

    /* Like ZooKeeper's clients, skip a server that does not answer the
     * handshake within its share of the session timeout. */
    schedule_retry(writer,
                   (uint64_t)options->timeout_ms / options->servers.count);
    bench_conn_open(writer->conn, &options->servers.items[writer->server],
                    options->timeout_ms);
}

static void on_retry(evutil_socket_t fd, short what, void *arg)
{
    struct writer *writer = arg;

    (void)fd;
    (void)what;
    if (writer->conn->state == BENCH_CLOSED) {
        open_writer(writer);
        return;
    }
    bench_conn_close(writer->conn); /* The handshake has timed out. */
    on_closed(writer->conn);
}

static void on_write_due(evutil_socket_t fd, short what, void *arg)
{
    struct gap *gap = arg;
    const struct bench_options *options = gap->options;
    double apart_ns = 1e9 / options->rate;
    uint64_t now = bench_now_ns();
    uint64_t next;
    struct timeval wait;

    (void)fd;
    (void)what;
    if (gap->phase > GAP_RUNNING) {
        return;
    }
    while ((next = gap->due_first +
                   (uint64_t)((double)gap->due_sent * apart_ns)) <= now) {
        struct writer *writer =
            &gap->writers[gap->due_sent++ % options->connections];

        queue_write(writer, next);
        send_queued_writes(writer);
    }
    wait = bench_timeval((double)(next - now) / 1e9);
    CHECK(event_add(gap->due, &wait) == 0);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct gap *gap = arg;
    struct timeval seconds = bench_timeval(gap->options->seconds);

    (void)fd;
    (void)what;
    if (gap->phase == GAP_RUNNING) {
        start_draining(gap);
        return;
    }
    gap->phase = GAP_RUNNING;
    bench_measure_begin(gap->options, gap->result);
    gap->last_ack_ns = gap->result->started_ns;
    start_new_interval(gap, "start", 5);
    if (!gap->options->marks) {
        CHECK(event_add(gap->timer, &seconds) == 0);
        return;
    }
    if (event_add(gap->input, NULL) != 0) {
        (void)fprintf(stderr, "corral-bench: --marks requires standard input "
                              "to be a pipe or a terminal\n");
        gap->failed = true;
        (void)event_base_loopbreak(gap->base);
        return;
    }
    /* Tell the controlling script that it can start sending marks. */
    (void)puts("running");
    (void)fflush(stdout);
}

/* Sends a ping after a third of the session timeout without a reply, and
 * disconnects after two thirds, as ZooKeeper's clients do. */
static void ping_or_time_out(struct writer *writer, uint64_t now)
{
    struct bench_conn *conn = writer->conn;
    uint64_t third_ns = (uint64_t)writer->gap->options->timeout_ms * 333333;

    if (conn->state != BENCH_OPEN) {
        return;
    }
    if (conn->reads != writer->reads_seen) {
        writer->reads_seen = conn->reads;
        writer->heard_ns = now;
    }
    if (now - writer->heard_ns > 2 * third_ns) {
        bench_conn_close(conn);
        on_closed(conn);
    } else if (now - writer->heard_ns > third_ns &&
               now - writer->pinged_ns > third_ns) {
        writer->pinged_ns = now;
        bench_conn_ping(conn);
        bench_conn_flush(conn);
    }
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct gap *gap = arg;
    uint64_t now = bench_now_ns();

    (void)fd;
    (void)what;
    for (uint64_t i = 0; i < gap->options->connections; i++) {
        ping_or_time_out(&gap->writers[i], now);
    }
    if (gap->phase == GAP_DRAINING) {
        verify_if_writes_drained(gap);
    } else if (gap->phase == GAP_READ && now > gap->deadline_ns) {
        (void)event_base_loopbreak(gap->base);
    }
}

/* ---- Setup and teardown */

static void open_all_writers(struct gap *gap)
{
    static const struct bench_events events = {on_opened, on_reply, NULL,
                                               on_closed};
    const struct bench_options *options = gap->options;

    gap->writers = MEM_ARRAY(struct writer, options->connections);
    for (uint64_t i = 0; i < options->connections; i++) {
        struct writer *writer = &gap->writers[i];

        ring_init(&writer->items, sizeof(struct pending_write));
        writer->gap = gap;
        writer->key = i;
        writer->version = -1;
        writer->server = i % options->servers.targets_count;
        /* Make half of the writers move backward through the server list on
         * failover, so that they do not all try the same unresponsive server.
         * Real clients shuffle their server lists instead. */
        writer->step = i / options->servers.targets_count % 2 == 0
                           ? 1
                           : options->servers.count - 1;
        writer->conn = bench_conn_create(gap->base, &events, writer);
        writer->retry = event_new(gap->base, -1, 0, on_retry, writer);
    }
    for (uint64_t i = 0; i < options->connections && !gap->failed; i++) {
        open_writer(&gap->writers[i]);
        /* Pause regularly, so that the servers' listen queues do not
         * overflow. */
        if (i % 50 == 49) {
            (void)event_base_loop(gap->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        }
    }
}

static void free_gap(struct gap *gap)
{
    struct event *events[] = {gap->timer, gap->due, gap->tick, gap->input};

    for (uint64_t i = 0; gap->writers != NULL && i < gap->options->connections;
         i++) {
        gap->figures->zxids_back += gap->writers[i].conn->zxids_back;
        bench_conn_destroy(gap->writers[i].conn);
        event_free(gap->writers[i].retry);
        ring_deinit(&gap->writers[i].items);
    }
    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        event_free(events[i]);
    }
    mem_free(gap->writers);
    mem_free(gap->data);
    buf_deinit(&gap->line);
}

int bench_gap_run(const struct bench_options *options, struct event_base *base,
                  struct bench_result *result)
{
    struct timeval tick = bench_timeval(TICK_S);
    struct gap gap = {.options = options,
                      .base = base,
                      .result = result,
                      .figures = &result->gap,
                      .size = options->size};

    if (gap.size < NUMBER_SIZE) {
        gap.size = NUMBER_SIZE;
    }
    gap.data = mem_zalloc(gap.size);
    gap.timer = event_new(base, -1, 0, on_timer, &gap);
    gap.due = event_new(base, -1, 0, on_write_due, &gap);
    gap.tick = event_new(base, -1, EV_PERSIST, on_tick, &gap);
    gap.input =
        event_new(base, STDIN_FILENO, EV_READ | EV_PERSIST, on_input, &gap);
    CHECK(event_add(gap.tick, &tick) == 0);
    open_all_writers(&gap);
    if (!gap.failed) {
        (void)event_base_dispatch(base);
    }
    result->gap.unverified = options->connections - gap.verified;
    free_gap(&gap);
    result->errors = result->gap.lost + result->gap.twice +
                     result->gap.zxids_back + result->gap.refused +
                     result->gap.unverified;
    return gap.failed ? 1 : 0;
}
