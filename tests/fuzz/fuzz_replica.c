/* Runs an ensemble of three replicas. The first bytes of the input choose the
 * configuration. The others choose a sequence of actions: requests, connects
 * and disconnects, deliveries, disk operations, ticks and faults.
 *
 * The cost of each step and the memory of each server are reported to libFuzzer
 * as coverage, so that it keeps the inputs that make a server more expensive.
 * Besides assertions and sanitizers, the checks are those of
 * fuzz_replica_ensemble.h and the consistency of lists of children. */
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/check.h"
#include "proto/resume.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_replica_ensemble.h"
#include "tests/sim/load_requests.h"

#define CONNS 4
#define LENGTH_PREFIX 4
#define PASSWORD_SIZE 16
#define LISTS_KEPT 64
#define BOOT_TICKS_MAX 100
#define ROUNDS_MAX 200
/* An input ends after this much work, in the units of base/budget.h. */
#define WORK_MAX 30000
#define WORK_PER_STEP 16
#define BYTES_PER_UNIT 64
#define SEEDS 2
#define SEED_SIZE 256

#define INPUT_TYPES (REPLICA_HISTORY_CHANGES + 1)
#define MAGNITUDES 64

/* libFuzzer treats each nonzero byte in this section as a feature. */
__attribute__((used, section("__libfuzzer_extra_counters"))) static struct {
    uint8_t counted[INPUT_TYPES][MAGNITUDES];
    uint8_t measured[INPUT_TYPES][MAGNITUDES];
    uint8_t memory[MAGNITUDES];
} features;

/* A request whose reply lists all children of a znode. */
struct list_request {
    int32_t xid;
    enum zk_op op;
};

struct connection {
    uint64_t id; /* 0 while the client is not connected. */
    unsigned server;
    bool has_session, paused;
    int32_t xid;
    size_t unread; /* The bytes sent since REPLICA_CLIENT_DRAINED. */
    uint64_t session_id;
    uint8_t password[PASSWORD_SIZE];
    zxid_t zxid;
    struct load_stream stream;
    struct list_request lists[LISTS_KEPT]; /* Indexed by the xid. */

    /* What the server is waiting for on behalf of this connection. */
    bool sasl_due, history_due;
    enum replica_sasl_outcome sasl_outcome;
    int32_t history_xid;
};

struct run {
    struct request_gen gen;
    struct load_requests load;
    struct replica_config config;
    struct ensemble *ensemble;
    struct connection conns[CONNS];
    uint64_t last_conn_id, work;
    struct arena *reply_arena;
    struct buf frame;
};

static unsigned choose(struct run *run, unsigned bound)
{
    return (unsigned)gen_below(&run->gen.source, bound);
}

static bool one_in(struct run *run, unsigned times)
{
    return gen_one_in(&run->gen.source, times);
}

static unsigned choose_server(struct run *run)
{
    return 1 + choose(run, ENSEMBLE_SIZE);
}

/* ---- The output of the servers */

/* Returns a number that grows by 2 whenever the value doubles. */
static size_t magnitude(uint64_t value)
{
    size_t bits = 0;

    for (; value >= 4; value >>= 1) {
        bits++;
    }
    return min_size(2 * bits + value, MAGNITUDES - 1);
}

static void on_step(void *context, const struct replica_input *input,
                    const struct cost_checker *cost)
{
    struct run *run = context;

    features.counted[input->type][magnitude(cost->counted)] = 1;
    features.measured[input->type][magnitude(cost->measured)] = 1;
    features.memory[magnitude(cost->meter.bytes)] = 1;
    run->work +=
        WORK_PER_STEP + cost->counted + cost->moved_bytes / BYTES_PER_UNIT;
}

static void on_reply(struct run *run, struct connection *conn,
                     struct slice frame)
{
    const struct list_request *list;
    struct zk_reply_header header;
    struct client_reply reply;

    CHECK(client_reply_header_decode(frame, &header) == 0);
    if (header.xid <= 0 || header.err != ZK_OK) {
        return;
    }
    conn->zxid = header.zxid;
    list = &conn->lists[header.xid % LISTS_KEPT];
    if (list->xid == header.xid) {
        arena_reset(run->reply_arena);
        CHECK(client_reply_decode(frame, list->op, run->reply_arena, &reply) ==
              0);
        CHECK(load_list_matches_stat(&reply));
    }
}

static void on_frame(struct run *run, struct connection *conn,
                     struct slice frame)
{
    struct zk_connect_response response;
    bool read_only;

    if (conn->has_session) {
        on_reply(run, conn, frame);
        return;
    }
    CHECK(client_connect_decode_reply(frame, &response, &read_only) == 0);
    CHECK(response.password.len == PASSWORD_SIZE);
    conn->has_session = true;
    conn->session_id = response.session_id;
    memcpy(conn->password, response.password.ptr, PASSWORD_SIZE);
}

static enum replica_sasl_outcome verify_token(struct slice token)
{
    if (token.len == 0) {
        return REPLICA_SASL_CONTINUE;
    }
    return slice_equal_text(token, GEN_SASL_PASSWORD) ? REPLICA_SASL_DONE
                                                      : REPLICA_SASL_FAILED;
}

static void on_client_effect(void *context, const struct replica_effect *effect)
{
    struct run *run = context;
    struct connection *conn = &run->conns[effect->conn_id % CONNS];

    if (conn->id != effect->conn_id) {
        return;
    }
    if (effect->type == REPLICA_SEND_CLIENT) {
        conn->unread += effect->frame.len;
        on_frame(run, conn, slice_after(effect->frame, LENGTH_PREFIX));
    } else if (effect->type == REPLICA_CLOSE_CLIENT) {
        conn->id = 0;
    } else if (effect->type == REPLICA_AUTHENTICATE) {
        conn->sasl_due = !slice_is_absent(effect->token);
        conn->sasl_outcome = verify_token(effect->token);
    } else if (effect->type == REPLICA_QUERY_HISTORY) {
        conn->history_due = true;
        conn->history_xid = (int32_t)bytes_load32(effect->question->frame.ptr);
    } else {
        conn->paused = effect->type == REPLICA_PAUSE_CLIENT;
    }
}

/* ---- Clients */

static void conn_input(struct run *run, const struct connection *conn,
                       struct replica_input input)
{
    if (conn->id != 0) {
        input.conn_id = conn->id;
        ensemble_input(run->ensemble, conn->server, input);
    }
}

/* Sends run->frame from memory that is freed afterward, so that the sanitizer
 * notices if the server keeps a pointer to it. */
static void send_frame(struct run *run, const struct connection *conn)
{
    struct blob *frame =
        blob_copy(slice_after(buf_bytes(&run->frame), LENGTH_PREFIX));

    run->work += run->frame.len / BYTES_PER_UNIT;
    conn_input(run, conn,
               (struct replica_input){.type = REPLICA_CLIENT_FRAME,
                                      .frame = blob_bytes(frame)});
    blob_unref(frame);
}

/* Reduces an oversized frame to its header, as server/ does. */
static void limit_frame_size(struct run *run, enum zk_op op)
{
    size_t max = run->config.frame_size_max;
    int32_t type = op == ZK_OP_MULTI ? REPLICA_MULTI_TOO_BIG : REPLICA_TOO_BIG;

    if (op == ZK_OP_MULTI_READ) {
        max = max_size(max, run->config.reply_size_max);
        type = REPLICA_MULTI_READ_TOO_BIG;
    }
    if (run->frame.len - LENGTH_PREFIX > max) {
        run->frame.len = LENGTH_PREFIX + 8;
        bytes_store32(run->frame.data + LENGTH_PREFIX + 4, (uint32_t)type);
    }
}

static void send_request(struct run *run, struct connection *conn,
                         struct client_request *request, bool may_truncate)
{
    request->xid = ++conn->xid;
    if (!may_truncate && load_request_lists_all(request)) {
        conn->lists[conn->xid % LISTS_KEPT] =
            (struct list_request){conn->xid, request->op};
    }
    buf_clear(&run->frame);
    if (may_truncate) {
        request_gen_encode(&run->gen, request, &run->frame);
    } else {
        client_request_encode(request, &run->frame);
    }
    limit_frame_size(run, request->op);
    send_frame(run, conn);
    arena_reset(run->gen.arena);
}

static bool can_send(const struct run *run, const struct connection *conn)
{
    return conn->id != 0 && !conn->paused && run->work < WORK_MAX;
}

static void send_any_request(struct run *run, struct connection *conn)
{
    struct client_request request;

    if (can_send(run, conn)) {
        run->gen.session_id = conn->session_id;
        run->gen.zxid = conn->zxid;
        request_gen_draw(&run->gen, &request);
        send_request(run, conn, &request, true);
    }
}

static void send_heavy_requests(struct run *run, struct connection *conn)
{
    for (unsigned n = 1 + choose(run, 8); n > 0 && can_send(run, conn); n--) {
        struct client_request request;

        (void)load_stream_next(&run->load, &conn->stream, run->gen.arena,
                               &request);
        send_request(run, conn, &request, false);
    }
}

/* Reads a virtual znode, as a client of ClickHouse Keeper does first. */
static void send_discovery(struct run *run, struct connection *conn,
                           const char *path)
{
    struct client_request request = {.op = ZK_OP_GET_DATA,
                                     .path_watch.path = slice_from_text(path)};

    if (can_send(run, conn)) {
        send_request(run, conn, &request, false);
    }
}

static void disconnect(struct run *run, struct connection *conn)
{
    conn_input(run, conn,
               (struct replica_input){.type = REPLICA_CLIENT_CLOSED});
    conn->id = 0;
}

/* Asks for the results and events of recent transactions, which the client may
 * or may not have missed. */
static void send_resumption(struct run *run, struct connection *conn,
                            zxid_t zxid)
{
    struct resume_request resume = {.flags = (int32_t)choose(run, 16),
                                    .position = {0, RESUME_ALL_EVENTS}};
    struct slice root = SLICE_LITERAL("/");
    struct client_request request = {.op = ZK_OP_SET_WATCHES2,
                                     .set_watches = {.data = &root,
                                                     .exist = &root,
                                                     .child = &root,
                                                     .child_count = 1,
                                                     .persistent = &root,
                                                     .recursive = &root,
                                                     .recursive_count = 1}};

    resume.position.zxid = zxid - choose(run, 8);
    resume.writes_after = zxid - choose(run, 8);
    resume.attempts = (int32_t)choose(run, 5) - 1;
    if (one_in(run, 2)) {
        resume.position.events = (int32_t)choose(run, 5) - 1;
    }
    buf_clear(&run->frame);
    resume_request_encode(&resume, &run->frame);
    send_frame(run, conn);
    if (can_send(run, conn)) {
        send_request(run, conn, &request, false);
    }
    if (one_in(run, 2)) {
        send_any_request(run, conn);
    }
    if (can_send(run, conn)) {
        send_request(run, conn, &(struct client_request){.op = ZK_OP_REPLAY},
                     false);
    }
}

/* Connects to a server, and resumes the session of `earlier` if it has one. */
static void connect_to(struct run *run, struct connection *conn,
                       unsigned server, struct connection earlier)
{
    static const char *const addresses[] = {"10.0.0.1", "10.0.0.2"};
    size_t index = (size_t)(conn - run->conns);
    struct replica_input opened = {.type = REPLICA_CLIENT_OPENED};
    struct client_connect connect = {
        .request = {.last_zxid_seen = earlier.zxid,
                    .timeout = index == 0 ? 200 : 10000,
                    .session_id = earlier.session_id,
                    .password = slice_make(earlier.password, PASSWORD_SIZE)},
        .has_read_only = true,
        .read_only = index == 1};

    disconnect(run, conn);
    if (!ensemble_accepts(run->ensemble, server)) {
        return;
    }
    run->last_conn_id += CONNS;
    *conn = (struct connection){
        .id = run->last_conn_id + index, .server = server, .stream.kinds = ~0U};
    opened.opened.address = slice_from_text(addresses[index % 2]);
    bytes_store64(opened.opened.random, conn->id);
    conn_input(run, conn, opened);
    buf_clear(&run->frame);
    client_connect_encode(&connect, &run->frame);
    send_frame(run, conn);
    if (one_in(run, 3)) {
        send_discovery(run, conn, GEN_KEEPER_FLAGS);
        send_discovery(run, conn, GEN_KEEPER_SIZE);
    } else if (one_in(run, 2) && can_send(run, conn)) {
        send_resumption(run, conn, earlier.zxid);
    }
}

/* Reads the connection's output, and answers for SASL and the history. */
static void serve_connection(struct run *run, struct connection *conn)
{
    if (conn->unread >= run->config.output_mark) {
        conn->unread = 0;
        conn_input(run, conn,
                   (struct replica_input){.type = REPLICA_CLIENT_DRAINED});
    }
    if (conn->sasl_due) {
        conn->sasl_due = false;
        conn_input(run, conn,
                   (struct replica_input){
                       .type = REPLICA_AUTHENTICATED,
                       .authenticated = {conn->sasl_outcome, SLICE_LITERAL(""),
                                         SLICE_LITERAL(GEN_SASL_ID), false}});
    }
    if (conn->history_due) {
        struct client_reply reply = {.xid = conn->history_xid,
                                     .op = ZK_OP_HISTORY};

        conn->history_due = false;
        buf_clear(&run->frame);
        client_reply_write(&reply,
                           buf_extend(&run->frame, client_reply_size(&reply)));
        conn_input(run, conn,
                   (struct replica_input){.type = REPLICA_HISTORY_ANSWER,
                                          .frame = buf_bytes(&run->frame)});
    }
}

/* ---- Actions */

static void run_rounds(struct run *run, unsigned count)
{
    do {
        for (size_t i = 0; i < CONNS; i++) {
            serve_connection(run, &run->conns[i]);
        }
    } while (count-- > 0 && run->work < WORK_MAX &&
             ensemble_run_round(run->ensemble));
}

static void pass_time(struct run *run, unsigned ticks)
{
    for (; ticks > 0 && run->work < WORK_MAX; ticks--) {
        ensemble_tick(run->ensemble, 1);
        run_rounds(run, ROUNDS_MAX);
    }
}

static void step_one_server(struct run *run)
{
    unsigned id = choose_server(run), what = choose(run, 4);

    for (unsigned n = 1 + choose(run, 8); n > 0; n--) {
        if (what == 0) {
            (void)ensemble_continue(run->ensemble, id);
        } else if (what == 1) {
            (void)ensemble_complete_disk_op(run->ensemble, id);
        } else {
            (void)ensemble_deliver(run->ensemble, id,
                                   (id + what) % ENSEMBLE_SIZE + 1);
        }
    }
}

static void crash(struct run *run, unsigned id)
{
    ensemble_crash(run->ensemble, id, choose(run, 8));
    for (size_t i = 0; i < CONNS; i++) {
        if (run->conns[i].server == id) {
            run->conns[i].id = 0;
        }
    }
}

static void inject_fault(struct run *run)
{
    unsigned id = choose_server(run);
    struct replica_input input = {.type = REPLICA_DISK_SPACE};

    switch (choose(run, 8)) {
        case 0:
            ensemble_start(run->ensemble, id);
            ensemble_isolate(run->ensemble, id, false);
            break;
        case 1:
            crash(run, id);
            break;
        case 2:
            crash(run, id);
            ensemble_start(run->ensemble, id);
            break;
        case 3:
        case 4:
            ensemble_isolate(run->ensemble, id, true);
            ensemble_isolate(run->ensemble, id, one_in(run, 2));
            break;
        case 5:
            ensemble_tick(run->ensemble, 1 + 4 * choose(run, 256));
            break;
        case 6:
            input.disk.low = one_in(run, 2);
            ensemble_input(run->ensemble, id, input);
            break;
        default:
            input.type = REPLICA_RESIGN;
            ensemble_input(run->ensemble, id, input);
            break;
    }
}

static void reconnect(struct run *run, struct connection *conn)
{
    unsigned server = choose_server(run), resumed = choose(run, 2 * CONNS);

    connect_to(run, conn, server,
               resumed < CONNS ? run->conns[resumed] : (struct connection){0});
    conn->stream.directory = choose(run, LOAD_DIRECTORIES);
}

static void run_action(struct run *run)
{
    unsigned byte = choose(run, 16 * CONNS), action = byte / CONNS;
    struct connection *conn = &run->conns[byte % CONNS];

    if (action < 4) {
        send_any_request(run, conn);
        run_rounds(run, action < 2 ? ROUNDS_MAX : 0);
    } else if (action < 8) {
        send_heavy_requests(run, conn);
        run_rounds(run, action < 5 ? ROUNDS_MAX : 0);
    } else if (action < 10) {
        run_rounds(run, 1 + choose(run, 16));
    } else if (action == 10) {
        step_one_server(run);
    } else if (action == 11) {
        ensemble_tick(run->ensemble, 1);
    } else if (action == 12) {
        pass_time(run, 1 + choose(run, 16));
    } else if (action == 13) {
        reconnect(run, conn);
    } else if (action == 14) {
        disconnect(run, conn);
    } else {
        inject_fault(run);
    }
}

/* ---- A run */

static void choose_config(struct run *run, unsigned scale)
{
    struct replica_config *config = &run->config;

    *config = (struct replica_config){
        .zab = {.ticks_init_max = 50,
                .ticks_sync_max = 20,
                .ticks_heartbeat = 4,
                .ticks_leader_timeout = 12},
        .tick_ms = 20,
        .session_timeout_ms_min = 40,
        .session_timeout_ms_max = 60000,
        .ttl_nodes = true,
        .hard_quotas = true,
        .digest_enabled = true,
        .sasl = true,
        .sasl_acls = true,
        .x509_acls = true,
        .local_upgrades = true,
        .super_digest = SLICE_LITERAL(GEN_SUPER_ID),
        .ensemble_name = SLICE_LITERAL(GEN_ENSEMBLE),
        .container_check_ms = 100,
        .container_never_used_ms = 200,
        .container_max_per_minute = 10000,
        .checkpoint_bytes = 4 * 1024 * 1024 / scale,
        .checkpoint_ms = 1000,
    };
    load_scale_config(scale, config);
    config->flight_bytes = 0; /* Keep deep pipelines of small writes. */
    config->zab.proposals_inflight_max = one_in(run, 4) ? 2 : 1000;
    config->zab.counter_max = one_in(run, 8) ? 16 : 0;
    config->zab.snap_missing_min = choose(run, 2);
    config->outstanding_max = one_in(run, 4) ? 4 : 1000;
    config->reads_held_max = one_in(run, 4) ? 2 : 64;
    config->output_mark = one_in(run, 4) ? 100 : 65536;
    config->checkpoint_records = one_in(run, 2) ? 8 : 10000;
    config->lazy_after_ms = config->commit_wait_ms = 20 * choose(run, 2);
    config->replay_bytes = one_in(run, 2) ? 2048 : 1024 * 1024;
    config->read_only = one_in(run, 2);
    config->local_sessions = one_in(run, 4);
    config->linearizable_reads = one_in(run, 4);
    if (one_in(run, 4)) {
        config->audit_user = SLICE_LITERAL("corral");
    }
}

static bool all_servers_accept(const struct run *run)
{
    for (unsigned id = 1; id <= ENSEMBLE_SIZE; id++) {
        if (!ensemble_accepts(run->ensemble, id)) {
            return false;
        }
    }
    return true;
}

/* Elects a leader, opens the sessions and creates the generator's root. */
static void boot(struct run *run)
{
    const struct zk_acl open = {
        ZK_PERM_ALL, {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    struct client_request create = {.op = ZK_OP_CREATE,
                                    .create = {.path = SLICE_LITERAL(GEN_ROOT),
                                               .data = SLICE_LITERAL(""),
                                               .acl = &open,
                                               .acl_count = 1}};
    unsigned first = choose(run, ENSEMBLE_SIZE);

    run->ensemble = ensemble_create(
        &run->config,
        (struct ensemble_listener){on_step, on_client_effect, run});
    for (int ticks = 0; !all_servers_accept(run); ticks++) {
        CHECK(ticks < BOOT_TICKS_MAX);
        pass_time(run, 1);
    }
    /* All connections but the last share a server, where they compete. */
    for (unsigned i = 0; i < CONNS; i++) {
        connect_to(run, &run->conns[i],
                   1 + (first + (i == CONNS - 1)) % ENSEMBLE_SIZE,
                   (struct connection){0});
    }
    run_rounds(run, ROUNDS_MAX);
    send_request(run, &run->conns[0], &create, false);
    run_rounds(run, ROUNDS_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    /* At the largest scale, a list of eleven children is a long read. */
    static const unsigned scales[] = {1000, 1000, 500, 250, 250, 64, 16, 4};
    struct run run = {.gen = {.source.bytes = slice_make(bytes, len),
                              .arena = arena_create(4096),
                              .fences = true,
                              .unrestricted = true},
                      .reply_arena = arena_create(4096)};
    unsigned scale = scales[choose(&run, ARRAY_SIZE(scales))];

    choose_config(&run, scale);
    load_requests_init(&run.load, scale, &run.gen.source);
    boot(&run);
    while (run.gen.source.bytes.len > 0 && run.work < WORK_MAX) {
        run_action(&run);
    }
    run_rounds(&run, ROUNDS_MAX);
    ensemble_destroy(run.ensemble);
    arena_destroy(run.gen.arena);
    arena_destroy(run.reply_arena);
    buf_deinit(&run.frame);
    return 0;
}

/* Every input is valid, so the seeds are random bytes. */
void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    uint8_t bytes[SEED_SIZE];
    struct prng prng;

    prng_init(&prng, 1);
    for (int seed = 0; seed < SEEDS; seed++) {
        for (size_t i = 0; i < sizeof(bytes); i++) {
            bytes[i] = (uint8_t)prng_next(&prng);
        }
        bytes[0] = (uint8_t)(2 * seed); /* A large scale keeps the seed fast. */
        give(arg, slice_make(bytes, sizeof(bytes)));
    }
}
