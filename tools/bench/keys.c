/* Creates the znodes for a benchmark, and deletes them afterward. */
#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "tools/bench/bench.h"

#define FILL_CONNECTIONS 8
#define FILL_DEPTH 100

typedef void make_fn(const struct bench_options *options, uint64_t number,
                     char text[BENCH_PATH_MAX], struct client_request *request);

/* A batch of numbered requests that is sent over a few pipelined
 * connections. */
struct fill {
    const struct bench_options *options;
    struct event_base *base;
    uint64_t next, end, done;
    make_fn *make;
    int32_t tolerated; /* an error code to ignore */
    uint8_t *data;
    bool failed;
};

static void send_more_requests(struct bench_conn *conn)
{
    struct fill *fill = conn->owner;

    while (conn->pending.count < FILL_DEPTH && fill->next < fill->end) {
        struct client_request request = {0};
        char text[BENCH_PATH_MAX];

        fill->make(fill->options, fill->next++, text, &request);
        if (request.op == ZK_OP_CREATE && fill->data != NULL) {
            request.create.data = slice_make(fill->data, fill->options->size);
        }
        bench_conn_send(conn, &request, 0);
    }
    bench_conn_flush(conn);
}

static void on_fill_reply(struct bench_conn *conn,
                          const struct zk_reply_header *header,
                          struct slice body, uint64_t started_ns)
{
    struct fill *fill = conn->owner;

    (void)body;
    (void)started_ns;
    if (header->err != 0 && header->err != fill->tolerated) {
        (void)fprintf(stderr,
                      "corral-bench: cannot create or delete the test znodes "
                      "under %s: %s\n",
                      fill->options->path, zk_code_text(header->err));
        fill->failed = true;
    }
    fill->done++;
    if (fill->done == fill->end || fill->failed) {
        (void)event_base_loopbreak(fill->base);
        return;
    }
    if (conn->pending.count < FILL_DEPTH / 2) {
        send_more_requests(conn);
    }
}

static void on_fill_closed(struct bench_conn *conn)
{
    struct fill *fill = conn->owner;

    (void)fprintf(stderr, "corral-bench: a server closed a connection\n");
    fill->failed = true;
    (void)event_base_loopbreak(fill->base);
}

static int run_request_batch(struct fill *fill, make_fn *make, uint64_t count)
{
    static const struct bench_events events = {
        send_more_requests, on_fill_reply, NULL, on_fill_closed};
    const struct bench_servers *servers = &fill->options->servers;
    struct bench_conn *conns[FILL_CONNECTIONS];

    fill->next = fill->done = 0;
    fill->end = count;
    fill->make = make;
    if (count == 0) {
        return 0;
    }
    for (size_t i = 0; i < FILL_CONNECTIONS; i++) {
        conns[i] = bench_conn_create(fill->base, &events, fill);
        bench_conn_open(conns[i], &servers->items[i % servers->targets_count],
                        fill->options->timeout_ms);
    }
    (void)event_base_dispatch(fill->base);
    for (size_t i = 0; i < FILL_CONNECTIONS; i++) {
        /* Let the session expire instead of closing it, since it has no
         * ephemeral znodes. */
        bench_conn_destroy(conns[i]);
    }
    return fill->failed ? 1 : 0;
}

struct slice bench_parent_path(const struct bench_options *options,
                               uint64_t parent, char text[BENCH_PATH_MAX])
{
    int len =
        snprintf(text, BENCH_PATH_MAX, "%s/d%03" PRIu64, options->path, parent);

    return slice_make(text, (size_t)len);
}

struct slice bench_key_path(const struct bench_options *options, uint64_t key,
                            char text[BENCH_PATH_MAX])
{
    struct slice parent =
        bench_parent_path(options, key / options->per_parent, text);
    /* Avoid printf(), because this code runs for every request. */
    char *at = text + parent.len;

    *at++ = '/';
    *at++ = 'k';
    for (int i = 6; i >= 0; i--) {
        at[i] = (char)('0' + key % 10);
        key /= 10;
    }
    return slice_make(text, parent.len + 9);
}

void bench_build_create_request(struct client_request *request,
                                struct slice path, struct slice data)
{
    static const struct zk_acl open_acl = {
        ZK_PERM_ALL,
        {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};

    request->op = ZK_OP_CREATE;
    request->create.path = path;
    request->create.data = data;
    request->create.acl = &open_acl;
    request->create.acl_count = 1;
}

static void build_create_ancestor_request(const struct bench_options *options,
                                          uint64_t number,
                                          char text[BENCH_PATH_MAX],
                                          struct client_request *request)
{
    /* Find the ancestor of the root path whose depth is number + 1. */
    const char *end = options->path;

    for (uint64_t i = 0; i <= number; i++) {
        const char *slash = strchr(end + 1, '/');

        end = slash == NULL ? options->path + strlen(options->path) : slash;
    }
    memcpy(text, options->path, (size_t)(end - options->path));
    bench_build_create_request(request,
                               slice_make(text, (size_t)(end - options->path)),
                               SLICE_LITERAL(""));
}

static void build_create_parent_request(const struct bench_options *options,
                                        uint64_t number,
                                        char text[BENCH_PATH_MAX],
                                        struct client_request *request)
{
    bench_build_create_request(
        request, bench_parent_path(options, number, text), SLICE_LITERAL(""));
}

static void build_create_key_request(const struct bench_options *options,
                                     uint64_t number, char text[BENCH_PATH_MAX],
                                     struct client_request *request)
{
    bench_build_create_request(request, bench_key_path(options, number, text),
                               SLICE_LITERAL(""));
}

static void build_delete_key_request(const struct bench_options *options,
                                     uint64_t number, char text[BENCH_PATH_MAX],
                                     struct client_request *request)
{
    request->op = ZK_OP_DELETE;
    request->path_version.path = bench_key_path(options, number, text);
    request->path_version.version = -1;
}

static void build_delete_parent_request(const struct bench_options *options,
                                        uint64_t number,
                                        char text[BENCH_PATH_MAX],
                                        struct client_request *request)
{
    request->op = ZK_OP_DELETE;
    request->path_version.path = bench_parent_path(options, number, text);
    request->path_version.version = -1;
}

static uint64_t parents_count(const struct bench_options *options)
{
    return (options->keys + options->per_parent - 1) / options->per_parent;
}

int bench_create_znodes(const struct bench_options *options,
                        struct event_base *base, bool create_keys)
{
    struct fill fill = {
        .options = options, .base = base, .tolerated = ZK_NODE_EXISTS};
    uint64_t ancestors = 0;
    int failed;

    for (const char *at = options->path; *at != '\0'; at++) {
        ancestors += *at == '/';
    }
    failed = run_request_batch(&fill, build_create_ancestor_request, ancestors);
    if (failed == 0) {
        failed = run_request_batch(&fill, build_create_parent_request,
                                   parents_count(options));
    }
    if (failed == 0 && create_keys) {
        fill.data = mem_zalloc(options->size);
        failed =
            run_request_batch(&fill, build_create_key_request, options->keys);
        mem_free(fill.data);
    }
    return failed;
}

int bench_delete_znodes(const struct bench_options *options,
                        struct event_base *base)
{
    struct fill fill = {
        .options = options, .base = base, .tolerated = ZK_NO_NODE};
    int failed =
        run_request_batch(&fill, build_delete_key_request, options->keys);

    return failed != 0 ? failed
                       : run_request_batch(&fill, build_delete_parent_request,
                                           parents_count(options));
}
