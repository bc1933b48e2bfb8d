/* A process: a replica and its event loop. Several inputs may be stepped before
 * their effects are executed, as in a real wake-up, and the process may end
 * before, after or between any two effects. */
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "proto/history.h"
#include "replica/inspect.h"
#include "replica/replica_internal.h"
#include "tests/sim/members_model.h"
#include "tests/sim/request_gen.h"
#include "tests/sim/sim_internal.h"
#include "zab/zab_internal.h"

#define WALL_BASE_MS INT64_C(1700000000000)
#define WAKE_US_MAX 300
#define WORK_US_MAX 200
#define DUE_US_MAX 3000
#define SASL_US_MAX (5 * SIM_MS)
#define HISTORY_US_MAX (5 * SIM_MS)

void server_init(struct sim *sim, unsigned id)
{
    struct server *server = server_of(sim, id);
    uint64_t spread_us = sim->options.clients_idle ? 20 * SIM_MS : SIM_SECOND;

    server->id = id;
    server->disk = disk_create(sim);
    replica_effects_init(&server->effects);
    server->crash_at = SIZE_MAX;
    prng_init(&server->prng, prng_next(&sim->prngs[PRNG_SERVERS]));
    server->monotonic_base_ms = (int64_t)prng_below(&server->prng, 1000000000);
    if (sim->options.faults.skew != 0) {
        server->skew_ppm = (int64_t)prng_below(&server->prng, 100001) - 50000;
    }
    if (!server->spare) {
        sim_schedule(sim, prng_below(&server->prng, spread_us), EVENT_START, id,
                     0, 0);
    }
}

void server_finish(struct sim *sim, struct server *server)
{
    (void)sim;
    cost_destroy_replica(&server->cost, server->replica);
    replica_effects_deinit(&server->effects);
    disk_destroy(server->disk);
    disk_destroy(server->rollback.copy);
    mem_free(server->ops);
    mem_free(server->held);
    startup_destroy(server->startup);
}

const struct zab *server_zab(const struct server *server)
{
    return server->replica == NULL ? NULL : inspect_zab(server->replica);
}

bool server_is_fed(const struct server *server)
{
    const struct zab *zab = server_zab(server);

    return server->fed &&
           (zab == NULL ||
            !zab_member_is_voter(zab, zab_member_index(zab, server->number)));
}

bool server_lists_other_voter(const struct server *server)
{
    for (size_t i = 0; i < server->files_count; i++) {
        if (server->files[i].id != server->number &&
            server->files[i].weight > 0) {
            return true;
        }
    }
    return false;
}

size_t server_members(const struct server *server)
{
    return zab_slots_count(server_zab(server));
}

unsigned server_member(const struct server *server, size_t index)
{
    return (unsigned)zab_member_id(server_zab(server), index);
}

void server_add_marks(const struct server *server, uint64_t *marks)
{
    if (server->replica != NULL) {
        const uint64_t *own = zab_coverage_marks(server_zab(server));

        for (int i = 0; i < ZAB_MARKS_COUNT; i++) {
            marks[i] += own[i];
        }
        for (int i = 0; i < RESEND_MARKS_COUNT; i++) {
            marks[ZAB_MARKS_COUNT + i] += server->replica->resend.marks[i];
        }
        marks += (int)ZAB_MARKS_COUNT + (int)RESEND_MARKS_COUNT;
        for (int i = 0; i < RESUME_MARKS_COUNT; i++) {
            marks[i] += server->replica->resume.marks[i];
        }
    }
}

/* ---- time */

static uint64_t monotonic_us(const struct sim *sim, const struct server *server)
{
    int64_t now = (int64_t)sim->now_us;

    return (uint64_t)(server->monotonic_base_ms * 1000 + now +
                      now / MILLION * server->skew_ppm +
                      now % MILLION * server->skew_ppm / MILLION);
}

int64_t server_wall_ms(const struct sim *sim, const struct server *server)
{
    return WALL_BASE_MS + (int64_t)(sim->now_us / 1000) +
           server->wall_offset_ms;
}

/* Like server/loop/loop.c: ticks are late by the server's own clock. */
static void tick(struct sim *sim, struct server *server)
{
    struct replica_input input = {.type = REPLICA_TICK,
                                  .round_trip_ms = slow_round_trip_ms(sim)};
    struct replica_input space = {.type = REPLICA_DISK_SPACE};
    uint64_t now_us = monotonic_us(sim, server);
    uint64_t incarnation = server->incarnation;
    bool low = disk_is_low(server->disk);

    if (server->tick_due_us == 0) {
        server->tick_due_us = now_us;
    }
    if (now_us >= server->tick_due_us + TICK_US) {
        input.ticks_late = (uint32_t)((now_us - server->tick_due_us) / TICK_US);
        server->tick_due_us += input.ticks_late * TICK_US;
    }
    /* The oracle always favors the same voter, so all quorums overlap. */
    input.oracle = sim->options.oracle && sim->options.voters == 2 &&
                   sim->options.spares == 0 &&
                   server->id == 1 + sim->options.seed % 2;
    server->tick_due_us += TICK_US;
    sim_schedule(sim,
                 sim->now_us + (server->tick_due_us - now_us) * MILLION /
                                   (uint64_t)(MILLION + server->skew_ppm),
                 EVENT_TICK, server->id, 0, incarnation);
    server_input(sim, server, &input);
    if (incarnation == server->incarnation &&
        (!server->space_told || server->space_low_told != low)) {
        server->space_told = true;
        server->space_low_told = low;
        space.disk.low = low;
        space.disk.free_bytes = low ? 1000000 : UINT64_C(1) << 40;
        server_input(sim, server, &space);
    }
}

/* ---- effects */

static bool is_read_only(const struct server *server)
{
    struct inspect_server seen;

    inspect_server(server->replica, &seen);
    return seen.read_only;
}

static enum replica_sasl_outcome verify_token(struct slice token)
{
    if (token.len == 0) {
        return REPLICA_SASL_CONTINUE;
    }
    return slice_equal_text(token, GEN_SASL_PASSWORD) ? REPLICA_SASL_DONE
                                                      : REPLICA_SASL_FAILED;
}

/* Executes one effect. False: the process ends. */
static bool carry_out_one(struct sim *sim, struct server *server, size_t index)
{
    struct replica_effect *e = &server->effects.items[index];

    trace_effect(sim, server, e);
    switch (e->type) {
        case REPLICA_SEND_CLIENT:
            sim_conn_send_effect(sim, e);
            break;
        case REPLICA_CLOSE_CLIENT:
            sim_conn_close_effect(sim, e);
            break;
        case REPLICA_PAUSE_CLIENT: /* look_ahead() has done it */
        case REPLICA_RESUME_CLIENT:
            break;
        case REPLICA_LOG:
            inspections_check_line(sim, e->log.text);
            if (strcmp(e->log.event, "diverged") == 0) {
                faults_diverged(sim, server);
            } else if (strcmp(e->log.event, "loaded") == 0) {
                clients_note_load(sim->clients, server->id);
            } else if (strcmp(e->log.event, "diverged_hand_over") == 0) {
                sim_count(sim, "leaders that were outvoted on their data");
            }
            break;
        case REPLICA_AUDIT:
            inspections_check_line(sim, e->frame);
            break;
        case REPLICA_SEND_PEER:
            if (e->feeds && e->message.type == PEER_UP_TO_DATE) {
                sim_count(sim, "observers synchronized by a follower");
            }
            if (!e->feeds && e->message.observer != 0) {
                sim_count(sim, "messages of observers through followers");
            }
            if (e->message.type == PEER_REQUEST && e->message.observer == 0) {
                clients_note_forwarded(sim->clients, server->id,
                                       e->message.request.session_id,
                                       blob_bytes(e->message.payloads[0]));
            }
            if (e->message.type == PEER_DIGEST &&
                e->message.zxid > server->digest_sent) {
                server->digest_sent = e->message.zxid;
            }
            damage_on_message(sim, server, &e->message);
            checker_sent(sim->checker, server->id, e);
            sim_peer_send_effect(sim, server, e, index);
            break;
        case REPLICA_CONNECT_PEER:
            sim_peer_connect_effect(sim, server, e);
            break;
        case REPLICA_DROP_PEER:
            sim_peer_drop_effect(sim, server, e, index);
            break;
        case REPLICA_MEMBERS:
            startup_check_addresses(sim, server);
            break;
        case REPLICA_STORE:
            if (e->store.type == STORE_PURGE) {
                faults_purge(sim, server);
            }
            operators_on_store_op(sim->operators, server->id, &e->store);
            server->ops = mem_grow(server->ops, &server->ops_capacity,
                                   server->ops_count + 1, sizeof(*server->ops));
            server->ops[server->ops_count++] = e->store;
            e->store.payload = NULL; /* owned by the disk now */
            break;
        case REPLICA_SERVING:
            server->accepting = e->serving;
            server->serving = e->serving && !is_read_only(server);
            damage_on_serving(sim, server);
            sim_conns_serving(sim, server);
            break;
        case REPLICA_AUTHENTICATE: /* an exchange takes two tokens */
            if (!slice_is_absent(e->token)) {
                sim_schedule(
                    sim, sim->now_us + prng_below(&server->prng, SASL_US_MAX),
                    EVENT_SASL, server->id, verify_token(e->token), e->conn_id);
            }
            break;
        case REPLICA_QUERY_HISTORY:
            sim_schedule(
                sim, sim->now_us + prng_below(&server->prng, HISTORY_US_MAX),
                EVENT_HISTORY, server->id, bytes_load32(e->question->frame.ptr),
                e->question->conn_id);
            break;
        case REPLICA_FATAL:
            return false;
    }
    return true;
}

static void carry_out(struct sim *sim, struct server *server)
{
    bool die = server->crash_at != SIZE_MAX;
    bool lose_ops = die && draw_chance(sim, PRNG_SCHEDULE, 2);
    size_t count = server->effects.count;

    if (die && server->crash_at > count) {
        server->crash_at = count == 0 ? 0 : server->crash_at % (count + 1);
    }
    server->ops_count = 0;
    for (size_t i = 0; i < count && i < server->crash_at; i++) {
        if (!carry_out_one(sim, server, i)) {
            die = true;
            break;
        }
    }
    if (lose_ops) {
        for (size_t i = 0; i < server->ops_count; i++) {
            blob_unref(server->ops[i].payload);
        }
    } else {
        disk_submit(sim, server, server->ops, server->ops_count);
    }
    if (die) {
        server_die(sim, server, true);
        return;
    }
    replica_effects_clear(&server->effects);
    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        for (unsigned id = 1; id <= sim->servers_count; id++) {
            server->slots[link][id].changed_at = 0;
        }
    }
}

/* ---- inputs */

/* Handles effects that may not wait for the others. */
static void look_ahead(struct sim *sim, struct server *server, size_t from)
{
    for (size_t i = from; i < server->effects.count; i++) {
        const struct replica_effect *e = &server->effects.items[i];

        if (e->type == REPLICA_PAUSE_CLIENT ||
            e->type == REPLICA_RESUME_CLIENT ||
            e->type == REPLICA_CLOSE_CLIENT) {
            sim_conn_look_ahead(sim, e);
        } else if (e->type == REPLICA_FATAL && !server->fatal) {
            server->fatal = true;
            damage_on_fatal(sim, server);
            sim_fail(sim, "Fatal: server %u: %s %.*s", server->id, e->log.event,
                     (int)e->log.text.len, (const char *)e->log.text.ptr);
        }
    }
}

static void wake_later(struct sim *sim, struct server *server)
{
    uint64_t delay_us = 0;

    if (draw_chance(sim, PRNG_SCHEDULE, 2)) {
        delay_us = draw(sim, PRNG_SCHEDULE, 0, WAKE_US_MAX);
        if (draw_chance(sim, PRNG_SCHEDULE, 64)) {
            delay_us *= 20;
        }
    }
    delay_us += load_busy_us(sim->load, server->id);
    server->wake_scheduled = true;
    sim_schedule(sim, sim->now_us + delay_us, EVENT_WAKE, server->id, 0,
                 server->incarnation);
}

static void wake_when_due(struct sim *sim, struct server *server)
{
    int64_t due_ms = replica_next_deadline_ms(server->replica);
    uint64_t now_us = monotonic_us(sim, server), left_us = 0;

    if (due_ms == 0 || due_ms == server->due_ms) {
        return;
    }
    server->due_ms = due_ms;
    if ((uint64_t)due_ms * 1000 > now_us) {
        left_us = (uint64_t)due_ms * 1000 - now_us;
    }
    sim_schedule(
        sim, sim->now_us + left_us + draw(sim, PRNG_SCHEDULE, 0, DUE_US_MAX),
        EVENT_DUE, server->id, 0, server->incarnation);
}

static void stepped(struct sim *sim, struct server *server,
                    const struct replica_input *input, size_t from)
{
    size_t count = server->effects.count - from;

    checker_step(sim->checker, server->id, server->replica, input,
                 count == 0 ? NULL : server->effects.items + from, count);
    trace_role(sim, server);
    look_ahead(sim, server, from);
    wake_when_due(sim, server);
    if (server->wake_scheduled) {
        return;
    }
    if (server->effects.count > 0 || replica_has_work(server->replica)) {
        wake_later(sim, server);
    }
}

static void step(struct sim *sim, struct server *server,
                 const struct replica_input *input)
{
    const char *finding =
        cost_step(&server->cost, server->replica, input, &server->effects);

    if (finding != NULL) {
        sim_fail(sim, "%s", finding);
    }
    if (sim->load != NULL) {
        load_note_step(sim->load, server->id, server->cost.counted,
                       server->cost.moved_bytes);
    }
}

/* Returns true if the input is a store result for which corrald would not wake
 * the event loop (see disk_prepare_loop_sleep()). */
static bool sleeps_through(const struct replica *replica,
                           const struct replica_input *input)
{
    int64_t due_ms = replica_next_deadline_ms(replica);

    return input->type == REPLICA_STORE_RESULT &&
           input->result->type == STORE_APPEND && input->result->err == 0 &&
           !replica_has_work(replica) &&
           (due_ms == 0 || input->now_ms < due_ms) &&
           replica_can_defer_append_results(replica);
}

/* Runs a step for such a result and checks the invariant Asleep: the step must
 * not commit, deliver or acknowledge anything. Other effects are allowed,
 * because any step can perform periodic work. */
static void step_asleep(struct sim *sim, struct server *server,
                        const struct replica_input *input)
{
    const struct zab *zab = server->replica->zab;
    zxid_t committed = zab->committed, delivered = zab->delivered;
    zxid_t zxid = input->result->zxid;
    size_t from = server->effects.count;
    bool wrong;

    step(sim, server, input);
    wrong = zab->committed != committed || zab->delivered != delivered;
    for (size_t i = from; i < server->effects.count; i++) {
        const struct replica_effect *e = &server->effects.items[i];

        if (e->type == REPLICA_SEND_PEER && e->message.type == PEER_ACK) {
            wrong = true;
        }
    }
    if (wrong) {
        sim_fail(sim, "Asleep: server %u: nothing wakes it for 0x%llx",
                 server->id, (unsigned long long)zxid);
    }
}

void server_input(struct sim *sim, struct server *server,
                  struct replica_input *input)
{
    size_t from = server->effects.count;
    uint64_t us = monotonic_us(sim, server);

    CHECK(server->up);
    CHECK(!server->paused);
    if (server->fatal) {
        return;
    }
    input->now_ms = (int64_t)(us / 1000);
    input->wall_ms = server_wall_ms(sim, server);
    trace_input(sim, server, input);
    if (input->type == REPLICA_DISK_SPACE && input->disk.low) {
        clients_note_low_disk(sim->clients);
    }
    if (sleeps_through(server->replica, input)) {
        step_asleep(sim, server, input);
    } else {
        step(sim, server, input);
    }
    stepped(sim, server, input, from);
}

void server_call(struct sim *sim, struct server *server,
                 void (*call)(struct replica *r, void *context), void *context)
{
    struct replica_input input = {.type = REPLICA_CONTINUE};
    struct replica *r = server->replica;
    size_t from = server->effects.count;

    input.now_ms = (int64_t)(monotonic_us(sim, server) / 1000);
    r->out = &server->effects;
    call(r, context);
    r->out = NULL;
    stepped(sim, server, &input, from);
}

static void begin_change(struct replica *r, void *members)
{
    members_begin_change(r, &(struct origin){.id = r->self_id}, members);
}

void server_change(struct sim *sim, struct server *server,
                   const struct members *members)
{
    struct members copy = *members;

    server_call(sim, server, begin_change, &copy);
}

static void wake_server(struct sim *sim, struct server *server)
{
    uint64_t incarnation = server->incarnation;

    if (replica_has_work(server->replica)) {
        struct replica_input input = {.type = REPLICA_CONTINUE};

        server->wake_scheduled = true; /* the current wake-up */
        server_input(sim, server, &input);
        server->wake_scheduled = false;
    }
    if (incarnation != server->incarnation ||
        !replica_can_defer_effects(server->replica)) {
        carry_out(sim, server);
    }
    if (incarnation == server->incarnation &&
        replica_has_work(server->replica)) {
        server->wake_scheduled = true;
        sim_schedule(sim,
                     sim->now_us + load_busy_us(sim->load, server->id) +
                         draw(sim, PRNG_SCHEDULE, 0, WORK_US_MAX),
                     EVENT_WAKE, server->id, 0, incarnation);
    }
}

/* ---- start and end of a process */

/* True if the server's files list it as an observer. */
static bool observes(const struct server *server)
{
    for (size_t i = 0; i < server->files_count; i++) {
        if (server->files[i].id == server->number) {
            return server->files[i].weight == 0;
        }
    }
    return false;
}

/* Returns the member list in the server's files. The version of the list
 * varies, so that new leaders often have to publish their list. */
static struct slice members_text(struct sim *sim, struct server *server)
{
    struct member_list files = {server->files, server->files_count};

    if (sim->options.clients_idle && !sim->options.records) {
        return (struct slice){NULL, 0};
    }
    buf_clear(&sim->scratch);
    members_model_print_servers(&files, "\n", &sim->scratch);
    buf_append_text(&sim->scratch, sim->options.clients_idle ||
                                           prng_below(&server->prng, 4) != 0
                                       ? "version=0"
                                       : "version=9");
    return buf_bytes(&sim->scratch);
}

void server_start(struct sim *sim, struct server *server)
{
    struct replica_config config = sim->config;
    struct durable_state durable;

    if (server->up || server->spare) {
        return;
    }
    server->incarnation++;
    server->up = true;
    server->started_us = sim->now_us;
    config.zab.self_id = server->number;
    config.zab.members = server->files;
    config.zab.members_count = server->files_count;
    config.zab.joins = server->files_of_record;
    server->fed = sim->options.fed && observes(server);
    config.zab.fed = server->fed;
    config.zab.seed = prng_next(&server->prng);
    for (size_t i = 0; i < sizeof(config.entropy); i += 8) {
        bytes_store64(config.entropy + i, prng_next(&server->prng));
    }
    for (size_t i = 0; i < sizeof(config.zab.entropy); i += 8) {
        bytes_store64(config.zab.entropy + i, prng_next(&server->prng));
    }
    config.members_text = members_text(sim, server);
    edit_note_start(sim, server);
    disk_open(sim, server);
    durable = *disk_durable(server->disk);
    durable.data_id = server->data_id;
    startup_decide(sim, server, &durable, &config);
    sim_trace(sim, server->id,
              "! start accepted=%u current=%u checkpoint=%u.%u last=%u.%u",
              durable.epoch_accepted, durable.epoch_current,
              zxid_epoch(durable.zxid_checkpoint),
              zxid_counter(durable.zxid_checkpoint),
              zxid_epoch(durable.zxid_last), zxid_counter(durable.zxid_last));
    server->replica = cost_create_replica(&server->cost, &config, &durable);
    server->role_traced = ZAB_LOOKING;
    checker_is(sim->checker, server->id, server->number, server->data_id);
    checker_started(sim->checker, server->id, &durable);
    damage_update(sim);
    if (sim->histories != NULL) {
        histories_started(sim->histories, server->id);
    }
    server->tick_due_us = 0;
    sim_schedule(sim, sim->now_us, EVENT_TICK, server->id, 0,
                 server->incarnation);
    sim_peer_server_started(sim, server);
}

static void close_wires(struct sim *sim, struct server *server, bool polite)
{
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        for (unsigned part = 0; part < 2 && wire->stamp != 0; part++) {
            if (wire_end_is_server(wire, part) &&
                wire->parts[part] == server->id) {
                wire_close(sim, wire, part,
                           polite ? CLOSE_RESET : CLOSE_SILENT);
            }
        }
    }
}

void server_die(struct sim *sim, struct server *server, bool polite)
{
    if (!server->up) {
        return;
    }
    sim_trace(sim, server->id, "! ends");
    disk_crash(sim, server);
    checker_died(sim->checker, server->id);
    if (sim->histories != NULL) {
        histories_ended(sim->histories, server->id);
    }
    server_add_marks(server, sim->marks);
    server->up = false;
    server->incarnation++;
    server->paused = false;
    server->accepting = server->serving = false;
    server->wake_scheduled = false;
    server->dying = false;
    server->space_told = false;
    server->due_ms = 0;
    server->crash_at = SIZE_MAX;
    server->held_count = 0;
    replica_effects_clear(&server->effects);
    cost_destroy_replica(&server->cost, server->replica);
    server->replica = NULL;
    close_wires(sim, server, polite);
    memset(server->slots, 0, sizeof(server->slots));
}

void server_pause(struct sim *sim, struct server *server, uint64_t for_us)
{
    if (!server->up || server->paused) {
        return;
    }
    sim_trace(sim, server->id, "! stopped for %llu ms",
              (unsigned long long)(for_us / SIM_MS));
    server->paused = true;
    sim_schedule(sim, sim->now_us + for_us, EVENT_RESUME, server->id, 0,
                 server->incarnation);
}

void server_hold(struct server *server, const struct event *event)
{
    server->held = mem_grow(server->held, &server->held_capacity,
                            server->held_count + 1, sizeof(*server->held));
    server->held[server->held_count++] = *event;
}

/* All held inputs arrive at once, in any order. */
static void resume(struct sim *sim, struct server *server)
{
    if (!server->paused) {
        return;
    }
    sim_trace(sim, server->id, "! goes on");
    server->paused = false;
    for (size_t i = 0; i < server->held_count; i++) {
        sim_schedule_again(sim, &server->held[i]);
    }
    server->held_count = 0;
}

/* The connection may have closed, or belong to an earlier process. */
static void authenticated(struct sim *sim, struct server *server,
                          const struct event *event)
{
    struct replica_input input = {.type = REPLICA_AUTHENTICATED,
                                  .conn_id = event->stamp};

    input.authenticated.outcome = (enum replica_sasl_outcome)event->part;
    input.authenticated.token = SLICE_LITERAL("token");
    input.authenticated.id = SLICE_LITERAL(GEN_SASL_ID);
    server_input(sim, server, &input);
}

/* Answers a client's query as a server without a history does. The checks in
 * history.c query the histories directly. */
static void answer_history_query(struct sim *sim, struct server *server,
                                 const struct event *event)
{
    struct client_reply reply = {.xid = (int32_t)event->part,
                                 .op = ZK_OP_HISTORY,
                                 .zxid = sim_zxid(sim, server->id),
                                 .history = {.outcome = ZK_HISTORY_OFF}};
    uint8_t packet[128];
    struct replica_input input = {
        .type = REPLICA_HISTORY_ANSWER,
        .conn_id = event->stamp,
        .frame = slice_make(packet, client_reply_size(&reply))};

    CHECK(input.frame.len <= sizeof(packet));
    client_reply_write(&reply, packet);
    server_input(sim, server, &input);
}

void server_event(struct sim *sim, const struct event *event)
{
    struct server *server = server_of(sim, event->index);
    bool for_conn = event->kind == EVENT_SASL || event->kind == EVENT_HISTORY;

    if (event->kind == EVENT_DISK_END) {
        disk_set_low(server->disk, false);
        return;
    }
    if (event->kind == EVENT_HANG_END) {
        if (event->part == 1 && !sim->calm) {
            server_die(sim, server, true);
        }
        disk_hold(sim, server, false);
        return;
    }
    if (event->kind == EVENT_START) {
        server_start(sim, server);
        return;
    }
    if (for_conn && !server->up) {
        return;
    }
    if (event->kind != EVENT_DISK && !for_conn &&
        event->stamp != server->incarnation) {
        return;
    }
    if (event->kind == EVENT_RESUME) {
        resume(sim, server);
        return;
    }
    if (server->paused) {
        server_hold(server, event);
        return;
    }
    if (event->kind == EVENT_TICK) {
        tick(sim, server);
    } else if (event->kind == EVENT_WAKE) {
        server->wake_scheduled = false;
        wake_server(sim, server);
    } else if (event->kind == EVENT_DUE) {
        server_input(sim, server,
                     &(struct replica_input){.type = REPLICA_CONTINUE});
    } else if (event->kind == EVENT_DIE) {
        server_die(sim, server, true);
    } else if (event->kind == EVENT_DISK) {
        disk_event(sim, server, event->stamp);
    } else if (event->kind == EVENT_SASL) {
        authenticated(sim, server, event);
    } else if (event->kind == EVENT_HISTORY) {
        answer_history_query(sim, server, event);
    }
    shutdown_advance(sim, server);
}
