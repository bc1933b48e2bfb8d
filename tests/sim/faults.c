/* Draws faults, and repairs them. A fault is drawn once, recorded, and then
 * executed from the record: so a run can be repeated without some of its
 * faults. */
#include "base/check.h"
#include "base/prng.h"
#include "replica/inspect.h"
#include "tests/sim/sim_internal.h"
#include "tests/support/peer_text.h"
#include "zab/zab_internal.h"
#include "znode/tree.h"

#define LAG_PURGE_US (400 * SIM_MS)
#define DAY_MS INT64_C(86400000)
/* Another fault often follows while one is being repaired. */
#define BURST 10
#define BURST_US (200 * SIM_MS)
#define OUTAGE_US (300 * SIM_MS)

/* ---- kinds of fault */

/* Draws a server; an elected one, whether or not it leads yet, more often than
 * others. */
static struct server *any(struct sim *sim, struct prng *prng, bool up)
{
    bool leads = prng_below(prng, 4) == 0;
    unsigned count = 0;
    uint64_t chosen;

    for (unsigned id = 1; id <= sim->servers_count && up && leads; id++) {
        const struct zab *zab = server_zab(&sim->servers[id]);

        if (zab != NULL && zab_leader_id(zab) == id) {
            return &sim->servers[id];
        }
    }

    for (unsigned id = 1; id <= sim->servers_count; id++) {
        count += sim->servers[id].up == up ? 1 : 0;
    }
    if (count == 0) {
        return NULL;
    }
    chosen = prng_below(prng, count);
    for (unsigned id = 1;; id++) {
        if (sim->servers[id].up == up && chosen-- == 0) {
            return &sim->servers[id];
        }
    }
}

/* Suspends a server, often the leader: long enough that another one leads when
 * it continues, and short enough that its clients still wait for it. */
static void stop(struct sim *sim, struct prng *prng)
{
    struct server *server = any(sim, prng, true);
    uint64_t for_ms = draw_spread(prng, 20, 10000);

    if (sim_leader(sim) != 0 && prng_below(prng, 2) == 0) {
        server = server_of(sim, sim_leader(sim));
        for_ms = draw_range(prng, 1000, 4000);
    }
    if (server != NULL) {
        server_pause(sim, server, for_ms * SIM_MS);
        sim->events++;
    }
}

static void trap(struct sim *sim, struct prng *prng)
{
    static const enum peer_msg_type types[] = {
        PEER_FOLLOWER_INFO,  PEER_NEW_EPOCH,  PEER_ACK_EPOCH,
        PEER_SYNC_DIFF,      PEER_SYNC_TRUNC, PEER_SYNC_SNAP,
        PEER_SNAP_CHUNK,     PEER_SNAP_ACK,   PEER_NEW_LEADER,
        PEER_ACK_NEW_LEADER, PEER_UP_TO_DATE, PEER_PROPOSE,
        PEER_COMMIT,         PEER_RESIGN,     PEER_VOTE,
    };

    sim->trap = types[prng_below(prng, sizeof(types) / sizeof(types[0]))];
    sim->trap_draw = prng_next(prng);
}

/* Two sets of servers lose each other; one server may reach both (a bridge). */
static void halves(struct sim *sim, struct prng *prng, bool bridge)
{
    uint64_t side = prng_next(prng);
    unsigned both = bridge ? draw_range(prng, 1, sim->servers_count) : 0;

    for (unsigned a = 1; a <= sim->servers_count; a++) {
        for (unsigned b = a + 1; b <= sim->servers_count; b++) {
            if ((side >> a & 1) != (side >> b & 1) && a != both && b != both) {
                sim_cut(sim, a, b);
            }
        }
    }
}

static void cut(struct sim *sim, struct prng *prng)
{
    unsigned a = draw_range(prng, 1, sim->servers_count);
    unsigned b = draw_range(prng, 1, sim->servers_count);
    unsigned leader = sim_leader(sim);

    sim->events++;
    switch (prng_below(prng, 10)) {
        case 0:
            sim_cut(sim, a, b);
            break;
        case 1:
            sim_cut_one_way(sim, a, b);
            break;
        case 2:
            sim_isolate(sim, a);
            break;
        /* No server receives its messages, but it receives all others. */
        case 3:
            for (unsigned id = 1; id <= sim->servers_count; id++) {
                sim_cut_one_way(sim, a, id);
            }
            break;
        case 4:
        case 5:
        case 6:
        case 7:
            if (leader != 0) {
                sim_isolate(sim, leader);
            }
            if (leader != 0 && prng_below(prng, 2) == 0) {
                wires_break_at_peers(sim, leader);
            }
            break;
        case 8:
            halves(sim, prng, false);
            break;
        default:
            halves(sim, prng, true);
            break;
    }
}

static void join(struct sim *sim, struct prng *prng)
{
    bool all = prng_below(prng, 2) == 0;
    unsigned first = draw_range(prng, 1, sim->servers_count);

    for (unsigned i = 0; i < sim->servers_count; i++) {
        unsigned a = (first + i - 1) % sim->servers_count + 1;

        for (unsigned b = 1; b <= sim->servers_count; b++) {
            if (!sim->blocked[a][b] && !sim->blocked[b][a]) {
                continue;
            }
            sim_join(sim, a, b);
            sim->events++;
            if (!all) {
                return;
            }
        }
    }
}

static void black_hole(struct sim *sim, struct prng *prng)
{
    struct wire *wire = wire_any(sim, prng_next(prng));

    if (wire == NULL || wire->black_hole) {
        return;
    }
    sim_trace(sim, wire->parts[1], "! black hole to %u", wire->parts[0]);
    wire->black_hole = true;
    wire_silenced(sim, wire, 0);
    wire_silenced(sim, wire, 1);
    sim->events++;
}

/* The crash happens between two wake-ups, or between two outputs of the next
 * one. */
static void crash(struct sim *sim, struct prng *prng)
{
    struct server *server = any(sim, prng, true);

    if (server == NULL) {
        return;
    }
    sim_count(sim, "crashes");
    sim->events++;
    switch (prng_below(prng, 3)) {
        case 0:
            server_die(sim, server, true);
            break;
        case 1: /* the machine fails, too */
            server_die(sim, server, false);
            break;
        default:
            server->crash_at = (size_t)prng_below(prng, 1000);
            break;
    }
}

/* Sends SIGTERM, usually to the leader. */
static void terminate(struct sim *sim, struct prng *prng)
{
    struct server *server = sim_leader(sim) != 0 && prng_below(prng, 3) != 0
                                ? server_of(sim, sim_leader(sim))
                                : any(sim, prng, true);

    if (server != NULL) {
        shutdown_begin(sim, server);
        sim->events++;
    }
}

/* Returns true if a quorum decides every divergence in this run, no server can
 * become a quorum by itself, and no follower forwards digests. */
static bool quorum_decides(const struct sim *sim)
{
    return sim->options.spares == 0 && !sim->options.oracle &&
           !sim->options.fed;
}

/* Gives one server, often the leader, wrong digests from now on. */
static void corrupt_digests(struct sim *sim, struct prng *prng)
{
    struct server *server = sim_leader(sim) != 0 && prng_below(prng, 2) == 0
                                ? server_of(sim, sim_leader(sim))
                                : any(sim, prng, true);
    struct inspect_point point;

    sim->lie_due = !quorum_decides(sim);
    if (sim->lie_due || sim->differing != 0 || server == NULL ||
        !damage_quorum_is_intact(sim, server->id)) {
        return;
    }
    inspect_point(server->replica, &point);
    sim->differing = server->id;
    /* Digests that the server sent before a restart may still be in transit. */
    sim->differs_after =
        point.zxid > server->digest_sent ? point.zxid : server->digest_sent;
    sim->events++;
    sim_trace(sim, server->id, "! its digests differ from now on");
}

static void restart(struct sim *sim, struct prng *prng)
{
    struct server *server = any(sim, prng, false);

    if (server != NULL) {
        server_start(sim, server);
        sim->events++;
    }
}

static void wipe(struct sim *sim, struct prng *prng)
{
    struct server *server =
        server_of(sim, draw_range(prng, 1, sim->servers_count));

    if (server->spare || !damage_choose(sim, server->id)) {
        return;
    }
    sim_count(sim, "disks replaced");
    sim->events++;
    server_die(sim, server, prng_below(prng, 2) == 0);
    sim_wipe(sim, server->id);
    server_start(sim, server);
}

/* Stops a disk, often the leader's, for seconds. The server may then crash
 * while it is far ahead of that disk. */
static void hang_disk(struct sim *sim, struct prng *prng, struct server *server)
{
    uint64_t for_us = draw_spread(prng, 500, 12000) * SIM_MS;
    bool crashes = sim->options.faults.crash > 0 && prng_below(prng, 2) == 0;

    if (sim_leader(sim) != 0 && prng_below(prng, 2) == 0) {
        server = server_of(sim, sim_leader(sim));
    }
    sim_trace(sim, server->id, "! disk hangs");
    sim_count(sim, "disk hangs");
    disk_hold(sim, server, true);
    sim_schedule(sim, sim->now_us + for_us, EVENT_HANG_END, server->id, crashes,
                 0);
}

static void disk_fault(struct sim *sim, struct prng *prng, bool full)
{
    struct server *server =
        server_of(sim, draw_range(prng, 1, sim->servers_count));
    uint64_t for_us = draw_spread(prng, 50, 5000) * SIM_MS;

    sim->events++;
    if (full) {
        sim_trace(sim, server->id, "! disk full");
        disk_set_low(server->disk, true);
        sim_schedule(sim, sim->now_us + for_us, EVENT_DISK_END, server->id, 0,
                     0);
    } else if (prng_below(prng, 3) == 0) {
        hang_disk(sim, prng, server);
    } else {
        sim_trace(sim, server->id, "! disk slow");
        disk_slow(server->disk, sim->now_us + for_us);
    }
}

static void lag(struct sim *sim, struct prng *prng)
{
    struct server *server = any(sim, prng, true);

    if (server != NULL && server->id != sim_leader(sim)) {
        server_die(sim, server, true);
        sim->lagging = server->id;
        sim->events++;
    }
}

/* Slows the leader's purge and restarts the lagging server, so that the leader
 * chooses a DIFF of records that the purge then deletes. */
void faults_purge(struct sim *sim, struct server *server)
{
    if (sim->lagging != 0 && !sim->calm && server->id == sim_leader(sim)) {
        disk_slow(server->disk, sim->now_us + LAG_PURGE_US);
        sim_schedule(sim, sim->now_us, EVENT_START, sim->lagging, 0, 0);
        sim->lagging = 0;
    }
}

static void fault_do(struct sim *sim, const struct fault *fault)
{
    struct prng prng;
    struct wire *wire;

    prng_init(&prng, fault->draw);
    switch (fault->kind) {
        case FAULT_CUT:
            cut(sim, &prng);
            break;
        case FAULT_JOIN:
            join(sim, &prng);
            break;
        case FAULT_RESET:
            wire = wire_any(sim, prng_next(&prng));
            if (wire != NULL) {
                sim_trace(sim, wire->parts[1], "! reset %u", wire->parts[0]);
                wire_reset(sim, wire, &prng);
                sim->events++;
            }
            break;
        case FAULT_BLACK_HOLE:
            black_hole(sim, &prng);
            break;
        case FAULT_CRASH:
            crash(sim, &prng);
            break;
        case FAULT_RESTART:
            restart(sim, &prng);
            break;
        case FAULT_WIPE:
            wipe(sim, &prng);
            break;
        case FAULT_PAUSE:
            stop(sim, &prng);
            break;
        case FAULT_DISK_SLOW:
        case FAULT_DISK_FULL:
            disk_fault(sim, &prng, fault->kind == FAULT_DISK_FULL);
            break;
        case FAULT_WALL_JUMP:
            server_of(sim, draw_range(&prng, 1, sim->servers_count))
                ->wall_offset_ms =
                (int64_t)prng_below(&prng, 20 * DAY_MS) - 10 * DAY_MS;
            sim->events++;
            break;
        case FAULT_RESIGN:
            terminate(sim, &prng);
            break;
        case FAULT_TRAP:
            trap(sim, &prng);
            break;
        case FAULT_LIE:
            corrupt_digests(sim, &prng);
            break;
        case FAULT_ARRIVE:
            change_arrive(sim, &prng);
            break;
        case FAULT_CHANGE:
            operators_start(sim->operators, TASK_CHANGE, &prng);
            break;
        case FAULT_RESTORE:
            operators_start(sim->operators, TASK_RESTORE, &prng);
            break;
        case FAULT_BACKUP:
            operators_start(sim->operators, TASK_BACKUP, &prng);
            break;
        case FAULT_END_SESSION:
            operators_start(sim->operators, TASK_END_SESSION, &prng);
            break;
        case FAULT_SYNCS:
            operators_start(sim->operators, TASK_SYNCS, &prng);
            break;
        case FAULT_LAG:
            lag(sim, &prng);
            break;
        case FAULT_NEW_ENSEMBLE:
            recovery_new_ensemble(sim, &prng);
            break;
        case FAULT_STORAGE:
            disk_inject_fault(sim, &prng);
            break;
        case FAULT_EDIT:
            edit_continue(sim, &prng);
            break;
        case FAULT_OUTDATED:
            edit_restart_outdated(sim, &prng);
            break;
        case FAULT_ROLLBACK:
            damage_roll_back(sim, &prng);
            break;
        case FAULT_KINDS_COUNT:
            UNREACHABLE();
    }
}

void faults_power_cut(struct sim *sim)
{
    static const enum peer_msg_type types[] = {PEER_PROPOSE, PEER_ACK,
                                               PEER_COMMIT};

    sim->power_cut_due = true;
    sim->trap = types[draw(sim, PRNG_FAULTS, 0, 2)];
}

/* Records that faults have begun. A short run reaches its final power cut or
 * data loss before the time at which faults were scheduled to begin. */
static void note_faults_begun(struct sim *sim)
{
    if (sim->options.faults.from_us > sim->now_us) {
        sim->options.faults.from_us = sim->now_us;
    }
}

static void everybody_dies(struct sim *sim)
{
    note_faults_begun(sim);
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        if (sim->servers[id].up) {
            server_die(sim, &sim->servers[id], false);
        }
    }
}

void faults_message(struct sim *sim, struct wire *wire, unsigned part,
                    enum peer_msg_type type)
{
    struct server *reader = server_of(sim, wire->parts[part]);
    struct server *sender = server_of(sim, wire->parts[1 - part]);
    struct prng prng;

    if (sim->calm && !sim->power_cut_due) {
        return;
    }
    prng_init(&prng, sim->trap_draw);
    sim->trap = 0;
    sim->events++;
    sim_trace(sim, reader->id, "! trap: %s", peer_msg_name(type));
    sim_count(sim, "traps");
    if (sim->power_cut_due) {
        sim->power_cut_due = false;
        everybody_dies(sim);
        return;
    }
    switch (prng_below(&prng, 5)) {
        case 0: /* dies after some of the effects of this message */
            reader->crash_at = (size_t)prng_below(&prng, 6);
            break;
        case 1:
            server_die(sim, sender, prng_below(&prng, 2) == 0);
            break;
        case 2:
            sender->crash_at = (size_t)prng_below(&prng, 6);
            break;
        case 3:
            wire_reset(sim, wire, &prng);
            break;
        default:
            sim_isolate(sim,
                        prng_below(&prng, 2) == 0 ? reader->id : sender->id);
            break;
    }
}

/* The outcome of unacknowledged writes depends on the servers that return: no
 * client may write any more. */
void faults_break_links(struct sim *sim, unsigned leader)
{
    sim->breaks_due--;
    sim->calm_since_us = sim->now_us;
    sim_trace(sim, leader, "! its links break");
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        if (wire->stamp != 0 && wire->kind != WIRE_CLIENT &&
            (wire->parts[0] == leader || wire->parts[1] == leader)) {
            wire_reset(sim, wire, &sim->prngs[PRNG_FAULTS]);
            sim->events++;
        }
    }
}

/* Applies corrupt_digests(), or sends one wrong digest if a quorum may be
 * unable to decide. Both faults change only the digests in messages, so the
 * trees remain correct for the checkers. */
void faults_digest(struct sim *sim, const struct server *server,
                   unsigned sender, struct peer_msg *msg)
{
    struct inspect_point point;

    if (quorum_decides(sim)) {
        if ((sim->differing == server->id || sim->differing == sender) &&
            msg->zxid > sim->differs_after) {
            msg->digest.tree ^= 1;
        }
        return;
    }
    inspect_point(server->replica, &point);
    if (!sim->lie_due || sim->calm || !point.whole || point.zxid < msg->zxid ||
        !damage_choose(sim, server->id)) {
        return;
    }
    sim->lie_due = false;
    sim->events++;
    sim_trace(sim, server->id, "! its tree differs");
    sim_count(sim, "trees that differ");
    msg->digest.tree ^= 1;
}

void sim_corrupt_znode(struct sim *sim, unsigned server, const char *path)
{
    const struct replica *replica = sim_replica(sim, server);
    struct slice data =
        znode_data(tree_find(inspect_tree(replica), slice_from_text(path)));
    struct inspect_point point;

    CHECK(data.len > 0 && quorum_decides(sim));
    *(uint8_t *)(uintptr_t)data.ptr ^= 1;
    inspect_point(replica, &point);
    sim->corrupt = server;
    sim->corrupt_loads = point.loads;
    sim_trace(sim, server, "! a bit of %s changes", path);
}

bool sim_tree_is_corrupt(const struct sim *sim, unsigned server)
{
    struct inspect_point point;

    if (server != sim->corrupt || !sim_up(sim, server)) {
        return false;
    }
    inspect_point(sim_replica(sim, server), &point);
    return point.loads == sim->corrupt_loads;
}

void faults_diverged(struct sim *sim, const struct server *server)
{
    if (quorum_decides(sim) && server->id != sim->differing &&
        !sim_tree_is_corrupt(sim, server->id)) {
        sim_fail(sim, "Majority: server %u gives up correct data", server->id);
    }
    sim->differing = 0;
    clients_note_divergence(sim->clients, server->id);
}

void sim_lose_all(struct sim *sim)
{
    sim_trace(sim, 0, "! all data are lost");
    sim_count(sim, "times that all data were lost");
    note_faults_begun(sim);
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_die(sim, server_of(sim, id), true);
        disk_wipe(server_of(sim, id)->disk);
    }
    damage_reset(sim);
    checker_destroy(sim->checker);
    sim->checker = checker_create(sim, sim->servers_count);
    checker_founded(sim->checker, sim->members,
                    sim->options.voters + sim->options.observers);
    sim->uncommitted.leader = 0;
    clients_outlive(sim->clients, checker_model(sim->checker));
    operators_reset(sim->operators);
    if (sim->histories != NULL) {
        histories_lost(sim->histories);
    }
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_start(sim, server_of(sim, id));
    }
}

/* ---- rates */

static uint32_t rate_of(const struct sim_faults *faults, enum fault_kind kind)
{
    const uint32_t rates[FAULT_KINDS_COUNT] = {
        [FAULT_CUT] = faults->cut,
        [FAULT_JOIN] = faults->join,
        [FAULT_RESET] = faults->reset,
        [FAULT_BLACK_HOLE] = faults->black_hole,
        [FAULT_CRASH] = faults->crash,
        [FAULT_RESTART] = faults->restart,
        [FAULT_WIPE] = faults->wipe,
        [FAULT_PAUSE] = faults->pause,
        [FAULT_DISK_SLOW] = faults->disk_slow,
        [FAULT_DISK_FULL] = faults->disk_full,
        [FAULT_WALL_JUMP] = faults->wall_jump,
        [FAULT_RESIGN] = faults->resign,
        [FAULT_TRAP] = faults->trap,
        [FAULT_LIE] = faults->lie,
        [FAULT_ARRIVE] = faults->arrive,
        [FAULT_CHANGE] = faults->change,
        [FAULT_RESTORE] = faults->restore,
        [FAULT_BACKUP] = faults->backup,
        [FAULT_END_SESSION] = faults->end_session,
        [FAULT_SYNCS] = faults->syncs,
        [FAULT_LAG] = faults->lag,
        [FAULT_NEW_ENSEMBLE] = faults->new_ensemble,
        [FAULT_STORAGE] = faults->storage,
        [FAULT_EDIT] = faults->edit,
        [FAULT_OUTDATED] = faults->outdated,
        [FAULT_ROLLBACK] = faults->rollback,
    };

    return rates[kind];
}

/* Delays a fault by up to the duration of two writes, so that the fault meets
 * requests in every stage. */
static void fault_schedule(struct sim *sim, const struct fault *fault)
{
    uint64_t write_us = 2 * sim->options.link_us_max + sim->options.disk_us_max;

    clients_hurry(sim->clients);
    sim_schedule(sim, sim->now_us + fault->draw % (SIM_MS + 2 * write_us),
                 EVENT_FAULT, fault->kind, 0, fault->draw);
}

void faults_event(struct sim *sim, const struct event *event)
{
    if (!sim->calm) {
        fault_do(sim, &(struct fault){.kind = (enum fault_kind)event->index,
                                      .draw = event->stamp});
    }
}

/* Adapts the rate of a fault to the state of the ensemble. Further faults teach
 * little once the ensemble has been down for a while, so repairs dominate. */
static uint32_t current_rate(const struct sim *sim, enum fault_kind kind)
{
    uint32_t ppm = rate_of(&sim->options.faults, kind);

    if (sim->now_us > sim->led_us + OUTAGE_US) {
        return kind == FAULT_JOIN || kind == FAULT_RESTART ? ppm * BURST
                                                           : ppm / BURST;
    }
    return sim->now_us < sim->burst_until_us ? ppm * BURST : ppm;
}

void faults_tick(struct sim *sim)
{
    struct script *script = sim->script;

    if (sim->calm) {
        return;
    }
    damage_update(sim);
    sim->fault_tick++;
    if (sim_leader(sim) != 0) {
        sim->led_us = sim->now_us;
    }
    if (sim->fault_tick % 50 == 0) {
        sim_count(sim, sim_leader(sim) != 0 ? "seconds with a leader"
                                            : "seconds without a leader");
    }
    sim_schedule(sim, sim->now_us + TICK_US, EVENT_FAULTS, 0, 0, 0);
    if (sim->now_us < sim->options.faults.from_us) {
        return;
    }
    if (script != NULL && script->replay) {
        while (sim->script_at < script->count &&
               script->faults[sim->script_at].tick <= sim->fault_tick) {
            fault_schedule(sim, &script->faults[sim->script_at]);
            sim->script_at++;
        }
        return;
    }
    for (int kind = 0; kind < FAULT_KINDS_COUNT; kind++) {
        uint32_t ppm = current_rate(sim, (enum fault_kind)kind);
        struct fault fault = {.tick = sim->fault_tick,
                              .kind = (enum fault_kind)kind};

        if (ppm == 0 || draw(sim, PRNG_FAULTS, 0, MILLION - 1) >= ppm) {
            continue;
        }
        if (sim->now_us > sim->burst_until_us + BURST_US &&
            draw_chance(sim, PRNG_FAULTS, 16)) {
            sim->burst_until_us = sim->now_us + BURST_US;
        }
        fault.draw = prng_next(&sim->prngs[PRNG_FAULTS]);
        if (script != NULL && script->count < SCRIPT_MAX) {
            script->faults[script->count++] = fault;
        }
        fault_schedule(sim, &fault);
    }
}

/* ---- end of all faults */

void faults_heal(struct sim *sim)
{
    sim_trace(sim, 0, "! healed");
    sim->calm = true;
    sim->calm_since_us = sim->now_us;
    for (unsigned a = 1; a <= sim->servers_count; a++) {
        for (unsigned b = 1; b <= sim->servers_count; b++) {
            sim->blocked[a][b] = false;
        }
    }
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        if (wire->stamp != 0 && wire->black_hole) {
            wire->black_hole = false;
            wire_reset(sim, wire, &sim->prngs[PRNG_NET]);
        }
    }
    wires_kick_all(sim);
    change_heal(sim);
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        struct server *server = server_of(sim, id);

        server->crash_at = SIZE_MAX;
        disk_set_low(server->disk, false);
        disk_slow(server->disk, 0);
        disk_hold(sim, server, false);
        if (server->dying) {
            server_die(sim, server, true);
        }
        if (server->paused) {
            sim_schedule(sim, sim->now_us, EVENT_RESUME, id, 0,
                         server->incarnation);
        }
        if (!server->up) {
            sim_schedule(sim,
                         sim->now_us + draw(sim, PRNG_SERVERS, 0, SIM_SECOND),
                         EVENT_START, id, 0, 0);
        }
    }
}
