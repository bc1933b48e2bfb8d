/* The simulated ensemble: time, events, and the state of servers. */
#include "tests/sim/sim.h"

#include <stdarg.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/tick.h"
#include "replica/inspect.h"
#include "tests/sim/sim_internal.h"
#include "zab/zab_internal.h"

#define ARENA_SIZE ((size_t)64 * 1024)

/* Like server/boot.c: otherwise a learner without contact would serve its
 * clients for longer than the leader keeps their sessions. Shorter sessions are
 * not checked (checker_linear.c), as their bound would be 0. */
static void bound_silence(struct sim *sim)
{
    uint32_t ticks = (uint32_t)(sim->options.session_timeout_ms / 2 / TICK_MS);

    if (sim->options.session_timeout_ms >= 3000 &&
        sim->config.zab.ticks_sync_max > ticks) {
        sim->config.zab.ticks_sync_max = ticks;
    }
}

/* In some runs limits are small. */
static void config_draw(struct sim *sim)
{
    static const uint32_t restart_waits[] = {0, 50, 100, 150,
                                             ZAB_WAIT_UNLIMITED};
    static const uint32_t ahead_sizes[] = {0, 1, 4000};
    struct replica_config *config = &sim->config;

    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->zab.proposals_inflight_max = (uint32_t)draw(
            sim, PRNG_SERVERS, 1, sim->options.faults.syncs > 0 ? 6 : 50);
    }
    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->outstanding_max = (uint32_t)draw(sim, PRNG_SERVERS, 1, 20);
    }
    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->reads_held_max = (uint32_t)draw(sim, PRNG_SERVERS, 1, 8);
    }
    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->output_mark = (uint32_t)draw(sim, PRNG_SERVERS, 100, 4000);
    }
    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->zab.ticks_init_max = (uint32_t)draw(sim, PRNG_SERVERS, 50, 200);
        config->zab.ticks_sync_max = (uint32_t)draw(sim, PRNG_SERVERS, 40, 100);
    }
    if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->zab.ticks_leader_timeout =
            (uint32_t)draw(sim, PRNG_SERVERS, 15, 60);
    }
    if (draw_chance(sim, PRNG_SERVERS, 2)) {
        config->zab.snap_missing_min = (uint32_t)draw(sim, PRNG_SERVERS, 1, 10);
        config->zab.snap_record_cost = (uint32_t)draw(sim, PRNG_SERVERS, 0, 1);
    }
    if (draw_chance(sim, PRNG_SERVERS, 4)) {
        sim->bytes_per_ms = (uint32_t)draw(sim, PRNG_SERVERS, 1000, 20000);
    }
    if (sim->options.faults.backup + sim->options.faults.restore > 0) {
        /* A backup waits for the next checkpoint. */
        config->checkpoint_ms = (uint32_t)draw(sim, PRNG_SERVERS, 500, 2500);
    } else if (draw_chance(sim, PRNG_SERVERS, 3)) {
        config->checkpoint_ms = (uint32_t)draw(sim, PRNG_SERVERS, 500, 5000);
    }
    if (!draw_chance(sim, PRNG_SERVERS, 4)) {
        config->lazy_after_ms = (uint32_t)draw(sim, PRNG_SERVERS, 1, 500);
        config->commit_wait_ms = (uint32_t)draw(sim, PRNG_SERVERS, 1, 40);
    }
    /* Use the seed, because a draw would change all later draws. */
    config->zab.ticks_restart_wait = restart_waits[sim->options.seed % 5];
    config->ahead_memory_max = ahead_sizes[sim->options.seed % 3];
}

static void config_make(struct sim *sim)
{
    const struct sim_options *options = &sim->options;
    struct replica_config *config = &sim->config;

    for (unsigned id = 1; id <= options->voters + options->observers; id++) {
        sim->members[id - 1] =
            (struct member){.id = id, .weight = id <= options->voters};
    }
    *config = (struct replica_config){
        .zab =
            {
                .members = sim->members,
                .members_count = options->voters + options->observers,
                .ticks_init_max = 500,
                .ticks_sync_max = 100,
                .ticks_heartbeat = 5,
                .ticks_leader_timeout = 35,
                .proposals_inflight_max = 1000,
                .history_bytes_max = options->history_bytes_max,
                .counter_max = options->counter_max,
                .members_change = options->records,
            },
        .tick_ms = 20,
        .session_timeout_ms_min = 40,
        .session_timeout_ms_max = 60000,
        .frame_size_max = FEATURES_FRAME_SIZE_MAX,
        .outstanding_max = 1000,
        .reads_held_max = 64,
        .output_mark = 64 * 1024,
        .read_only = options->read_only,
        .local_sessions = options->local_sessions,
        .local_upgrades = options->local_upgrades,
        .linearizable_reads = options->linear_reads,
        .sasl = options->sasl,
        .hard_quotas = true,
        .digest_enabled = true,
        .container_check_ms = 1000,
        .container_max_per_minute = 10000,
        .slice_units = options->slice_units,
        .digest_interval = options->faults.lie != 0 ? 8 : 0,
        .checkpoint_records = options->checkpoint_records == 0
                                  ? 10000
                                  : options->checkpoint_records,
        .checkpoint_bytes = 4 * 1024 * 1024,
        .checkpoint_ms = 60000,
    };
    if (!options->clients_idle) {
        config->operator_password = SLICE_LITERAL(OPERATOR_PASSWORD);
        config->reconfig = options->reconfig && options->spares > 0;
        config->standalone_enabled = options->standalone_enabled;
    }
    features_apply(&sim->options, config);
    /* Real observers that the voters do not list need reconfigEnabled. */
    config->zab.members_only = options->members_only && !options->unnamed;
    sim->pipe_bytes_max = (size_t)16 * 1024 * 1024;
    sim->bytes_per_ms = 100000;
    if (options->slow) {
        slow_adjust_config(config);
    } else if (!options->clients_idle) {
        config_draw(sim);
    }
    bound_silence(sim);
}

struct sim *sim_create_scripted(const struct sim_options *options,
                                struct script *script)
{
    struct sim *sim = MEM_NEW(struct sim);
    struct prng seeds;

    CHECK(options->voters >= 1);
    CHECK(options->voters + options->observers + options->spares <=
          SIM_SERVERS_MAX);
    CHECK(options->clients <= CLIENTS_MAX);
    sim->options = *options;
    sim->options.records |= options->spares > 0;
    sim->options.load = options->load && options->history_dir == NULL;
    if (sim->options.load) {
        load_adjust_options(&sim->options);
    }
    sim->options.slow = options->slow && options->history_dir == NULL;
    if (sim->options.slow) {
        slow_adjust_options(&sim->options);
    }
    options = &sim->options;
    sim->script = script;
    sim->servers_count = options->voters + options->observers + options->spares;
    prng_init(&seeds, options->seed);
    prng_init(&sim->changes, ~options->seed);
    prng_init(&sim->inspections.prng, options->seed + 3);
    for (int i = 0; i < PRNGS_COUNT; i++) {
        prng_init(&sim->prngs[i], prng_next(&seeds));
    }
    sim->arena = arena_create(ARENA_SIZE);
    config_make(sim);
    if (options->load) {
        sim->load = load_create(sim, &sim->config);
    }
    sim->checker = checker_create(sim, sim->servers_count);
    checker_founded(sim->checker, sim->members,
                    options->voters +
                        (options->unnamed ? 0 : options->observers));
    sim->clients = clients_create(sim, &sim->options, prng_next(&seeds));
    clients_attach(sim->clients, checker_model(sim->checker));
    change_init(sim);
    sim->operators = operators_create(sim);
    if (options->history_dir != NULL) {
        sim->histories = histories_create(sim);
    }
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_init(sim, id);
    }
    sim_schedule(sim, TICK_US, EVENT_FAULTS, 0, 0, 0);
    return sim;
}

struct sim *sim_create(const struct sim_options *options)
{
    return sim_create_scripted(options, NULL);
}

void sim_destroy(struct sim *sim)
{
    if (sim == NULL) {
        return;
    }
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_finish(sim, server_of(sim, id));
    }
    if (sim->histories != NULL) {
        histories_destroy(sim->histories);
    }
    clients_destroy(sim->clients);
    load_destroy(sim->load);
    operators_destroy(sim->operators);
    checker_destroy(sim->checker);
    wires_finish(sim);
    packets_finish(sim);
    trace_finish(sim);
    arena_destroy(sim->arena);
    buf_deinit(&sim->scratch);
    mem_free(sim->heap);
    mem_free(sim);
}

static void dispatch(struct sim *sim, const struct event *event)
{
    switch (event->kind) {
        case EVENT_TICK:
        case EVENT_WAKE:
        case EVENT_DUE:
        case EVENT_START:
        case EVENT_DIE:
        case EVENT_RESUME:
        case EVENT_DISK:
        case EVENT_DISK_END:
        case EVENT_HANG_END:
        case EVENT_SASL:
        case EVENT_HISTORY:
            server_event(sim, event);
            break;
        case EVENT_PIPE:
        case EVENT_UP:
        case EVENT_BREAK:
        case EVENT_DIAL:
        case EVENT_DRAINED:
            wire_event(sim, event);
            break;
        case EVENT_MESH:
            sim_peer_mesh_due(sim, event);
            break;
        case EVENT_CLIENT:
            if (event->stamp == sim->client_stamps[event->index]) {
                trace_mix(sim, EVENT_CLIENT, event->index);
                if (event->index >= CLIENTS_MAX) {
                    operator_wake(sim->operators, event->index - CLIENTS_MAX);
                } else if (sim->load != NULL) {
                    load_wake(sim->load, event->index);
                } else {
                    client_wake(sim->clients, event->index);
                }
            }
            break;
        case EVENT_FAULT:
            faults_event(sim, event);
            break;
        case EVENT_FAULTS:
            faults_tick(sim);
            inspections_tick(sim);
            if (sim->histories != NULL) {
                histories_tick(sim->histories);
            }
            break;
    }
}

static bool earlier(const struct event *a, const struct event *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->tie < b->tie;
}

static struct event heap_pop(struct sim *sim)
{
    struct event first = sim->heap[0];
    struct event moved = sim->heap[--sim->heap_count];
    size_t at = 0;

    for (;;) {
        size_t child = 2 * at + 1;

        if (child >= sim->heap_count) {
            break;
        }
        if (child + 1 < sim->heap_count &&
            earlier(&sim->heap[child + 1], &sim->heap[child])) {
            child++;
        }
        if (!earlier(&sim->heap[child], &moved)) {
            break;
        }
        sim->heap[at] = sim->heap[child];
        at = child;
    }
    if (sim->heap_count > 0) {
        sim->heap[at] = moved;
    }
    return first;
}

bool sim_step(struct sim *sim)
{
    struct event event;

    if (sim->failed || sim->heap_count == 0) {
        return false;
    }
    event = heap_pop(sim);
    CHECK(event.at_us >= sim->now_us);
    sim->now_us = event.at_us;
    dispatch(sim, &event);
    return !sim->failed;
}

static bool step_until(struct sim *sim, uint64_t end_us)
{
    if (sim->failed || sim->heap_count == 0 || sim->heap[0].at_us > end_us) {
        return false;
    }
    return sim_step(sim);
}

bool sim_run(struct sim *sim, uint64_t for_us)
{
    uint64_t end_us = sim->now_us + for_us;

    while (step_until(sim, end_us)) {
    }
    if (!sim->failed) {
        sim->now_us = end_us;
    }
    return !sim->failed;
}

bool sim_run_until(struct sim *sim, bool (*done)(struct sim *), uint64_t for_us)
{
    uint64_t end_us = sim->now_us + for_us;

    while (!done(sim)) {
        if (!step_until(sim, end_us)) {
            return !sim->failed && done(sim);
        }
    }
    return !sim->failed;
}

uint64_t sim_now_us(const struct sim *sim)
{
    return sim->now_us;
}

uint64_t sim_events(const struct sim *sim)
{
    return sim->events;
}

uint64_t sim_hash(const struct sim *sim)
{
    return sim->hash;
}

void sim_end(struct sim *sim, const char *reason)
{
    if (!sim->failed) {
        sim_trace(sim, 0, "! %s", reason);
        sim_count(sim, reason);
        sim->failed = true;
    }
}

void sim_fail(struct sim *sim, const char *format, ...)
{
    char finding[sizeof(sim->finding)];
    va_list args;

    if (sim->failed) {
        return;
    }
    va_start(args, format);
    (void)vsnprintf(finding, sizeof(finding), format, args);
    va_end(args);
    if (trace_on(sim)) {
        sim_trace(sim, 0, "! %s", finding);
    }
    damage_on_finding(sim, finding);
    if (!sim->failed) {
        sim->failed = true;
        memcpy(sim->finding, finding, strlen(finding) + 1);
    }
}

const char *sim_finding(const struct sim *sim)
{
    return sim->finding[0] != '\0' ? sim->finding : NULL;
}

/* ---- faults by scenarios */

void sim_crash(struct sim *sim, unsigned server)
{
    server_die(sim, server_of(sim, server), true);
}

void sim_restart(struct sim *sim, unsigned server)
{
    server_start(sim, server_of(sim, server));
}

void sim_wipe(struct sim *sim, unsigned server)
{
    CHECK(!server_of(sim, server)->up);
    sim_trace(sim, server, "! wiped");
    disk_wipe(server_of(sim, server)->disk);
    checker_wiped(sim->checker, server);
    if (sim->histories != NULL) {
        histories_wiped(sim->histories, server);
    }
    change_wiped(sim, server_of(sim, server));
}

void sim_pause(struct sim *sim, unsigned server, uint64_t for_us)
{
    server_pause(sim, server_of(sim, server), for_us);
}

void sim_cut_one_way(struct sim *sim, unsigned from, unsigned to)
{
    if (from != to && !sim->blocked[from][to]) {
        sim_trace(sim, from, "! cut to %u", to);
        sim->blocked[from][to] = true;
        wires_silenced(sim, from, to);
    }
}

void sim_cut(struct sim *sim, unsigned a, unsigned b)
{
    sim_cut_one_way(sim, a, b);
    sim_cut_one_way(sim, b, a);
}

void sim_isolate(struct sim *sim, unsigned server)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        sim_cut(sim, server, id);
    }
}

void sim_join(struct sim *sim, unsigned a, unsigned b)
{
    if (sim->blocked[a][b] || sim->blocked[b][a]) {
        sim_trace(sim, a, "! joined with %u", b);
    }
    sim->blocked[a][b] = false;
    sim->blocked[b][a] = false;
    wires_kick_all(sim);
}

void sim_disk_hold(struct sim *sim, unsigned server, bool hold)
{
    disk_hold(sim, server_of(sim, server), hold);
}

void sim_resign(struct sim *sim, unsigned server)
{
    shutdown_begin(sim, server_of(sim, server));
}

void sim_heal_all(struct sim *sim)
{
    faults_heal(sim);
}

/* ---- state for tests */

unsigned sim_servers(const struct sim *sim)
{
    return sim->servers_count;
}

bool sim_paused(const struct sim *sim, unsigned server)
{
    return sim->servers[server].paused;
}

bool sim_up(const struct sim *sim, unsigned server)
{
    return sim->servers[server].up;
}

const struct replica *sim_replica(const struct sim *sim, unsigned server)
{
    return sim->servers[server].replica;
}

unsigned sim_leader(const struct sim *sim)
{
    unsigned leader = 0;
    uint32_t epoch = 0;

    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct zab *zab = server_zab(&sim->servers[id]);

        if (zab != NULL && sim->servers[id].serving &&
            zab_role(zab) == ZAB_LEADING && zab_epoch(zab) > epoch) {
            leader = id;
            epoch = zab_epoch(zab);
        }
    }
    return leader;
}

struct sim_traffic sim_sent(const struct sim *sim, unsigned server)
{
    return sim->servers[server].sent;
}

bool sim_serving(const struct sim *sim, unsigned server)
{
    return sim->servers[server].up && sim->servers[server].serving;
}

zxid_t sim_zxid(const struct sim *sim, unsigned server)
{
    struct inspect_server seen;

    if (sim->servers[server].replica == NULL) {
        return 0;
    }
    inspect_server(sim->servers[server].replica, &seen);
    return seen.zxid;
}

const char *sim_mark(const struct sim *sim, size_t index, uint64_t *count)
{
    static const char *const texts[] = {
#define X(name, text) text,
        SIM_MARK_MAP(X)
#undef X
    };
    uint64_t marks[SIM_MARKS_COUNT];

    if (index >= SIM_MARKS_COUNT) {
        return NULL;
    }
    memcpy(marks, sim->marks, sizeof(marks));
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_add_marks(&sim->servers[id], marks);
    }
    *count = marks[index];
    return texts[index];
}

const char *sim_counter(const struct sim *sim, size_t index, uint64_t *count)
{
    if (index >= sim->counters_count) {
        return clients_reply_counter(sim->clients, index - sim->counters_count,
                                     count);
    }
    *count = sim->counters[index].count;
    return sim->counters[index].name;
}

void sim_count(struct sim *sim, const char *name)
{
    for (size_t i = 0; i < sim->counters_count; i++) {
        if (sim->counters[i].name == name ||
            strcmp(sim->counters[i].name, name) == 0) {
            sim->counters[i].count++;
            return;
        }
    }
    CHECK(sim->counters_count + CLIENT_OPS_COUNT < COUNTERS_MAX);
    sim->counters[sim->counters_count++] = (struct counter){name, 1};
}

void sim_client_at(struct sim *sim, unsigned client, uint64_t at_us)
{
    sim->client_stamps[client]++;
    sim_schedule(sim, at_us, EVENT_CLIENT, client, 0,
                 sim->client_stamps[client]);
}

/* ---- random numbers */

uint64_t draw(struct sim *sim, enum prng_of of, uint64_t min, uint64_t max)
{
    CHECK(min <= max);
    return min + prng_below(&sim->prngs[of], max - min + 1);
}

bool draw_chance(struct sim *sim, enum prng_of of, uint64_t one_in)
{
    return prng_below(&sim->prngs[of], one_in) == 0;
}

/* ---- events */

static void heap_push(struct sim *sim, const struct event *event)
{
    size_t at = sim->heap_count;

    sim->heap = mem_grow(sim->heap, &sim->heap_capacity, sim->heap_count + 1,
                         sizeof(*sim->heap));
    sim->heap_count++;
    while (at > 0 && earlier(event, &sim->heap[(at - 1) / 2])) {
        sim->heap[at] = sim->heap[(at - 1) / 2];
        at = (at - 1) / 2;
    }
    sim->heap[at] = *event;
}

void sim_schedule(struct sim *sim, uint64_t at_us, enum event_kind kind,
                  uint32_t index, uint32_t part, uint64_t stamp)
{
    struct event event = {
        .at_us = at_us < sim->now_us ? sim->now_us : at_us,
        .tie = prng_next(&sim->prngs[PRNG_SCHEDULE]),
        .stamp = stamp,
        .kind = kind,
        .index = index,
        .part = part,
    };

    heap_push(sim, &event);
}

void sim_schedule_again(struct sim *sim, const struct event *event)
{
    sim_schedule(sim, sim->now_us, event->kind, event->index, event->part,
                 event->stamp);
}
