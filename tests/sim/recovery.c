/* Recovers from the permanent loss of a majority, as an operator does with
 * corrald --new-ensemble. The real code rewrites the data of one survivor. All
 * other machines rejoin with empty disks, because they either lose their data
 * or quarantine it in their first handshake with the survivor. */
#include "proto/recovery.h"
#include "base/err.h"
#include "proto/cluster_id.h"
#include "server/maintenance/new_ensemble_plan.h"
#include "tests/sim/members_model.h"
#include "tests/sim/sim_internal.h"

#define WRITES_BEFORE_CRASH_MAX 6U

struct recovery {
    struct sim *sim;
    struct server *survivor;
    struct prng *prng;
    size_t writes_left; /* The command is interrupted after these writes. */
};

static void run_store_ops(void *context, const struct store_op *ops,
                          size_t count, struct store_result *results)
{
    struct recovery *recovery = context;

    for (size_t i = 0; i < count; i++) {
        bool writes =
            ops[i].type == STORE_EPOCHS || ops[i].type == STORE_APPEND;

        if (writes && recovery->writes_left == 0) {
            results[i] = (struct store_result){.err = ERR_IO};
            continue;
        }
        disk_run_stopped(recovery->sim, recovery->survivor, &ops[i], 1,
                         &results[i]);
        if (writes && results[i].err == 0) {
            recovery->writes_left--;
            checker_recovery_wrote(recovery->sim->checker,
                                   recovery->survivor->id, &ops[i]);
        }
    }
}

/* Returns the argument of --min-zxid. The manual requires it if the ensemble
 * may have advanced by more epochs than a recovery skips. */
static zxid_t draw_min_zxid(const struct recovery *recovery, uint32_t accepted)
{
    uint32_t highest = checker_highest_epoch(recovery->sim->checker);

    return highest > accepted + RECOVERY_SKIPPED_EPOCHS ||
                   prng_below(recovery->prng, 4) == 0
               ? zxid_make(highest, 1)
               : 0;
}

/* Runs the command once. Returns false if it fails or is interrupted. */
static bool run_command(struct recovery *recovery, size_t writes_max)
{
    struct server *survivor = recovery->survivor;
    struct member_list files = {survivor->files, survivor->files_count};
    struct store_runner store = {run_store_ops, recovery};
    struct new_ensemble_plan plan = {.durable = *disk_durable(survivor->disk),
                                     .self_id = survivor->number,
                                     .ensemble = true,
                                     .arena = arena_create(4096)};
    struct buf text = {0};
    struct new_ensemble_result result;
    bool done;

    members_model_print_servers(&files, "\n", &text);
    plan.configured_members = buf_bytes(&text);
    plan.durable.data_id = survivor->data_id;
    plan.min_zxid = draw_min_zxid(recovery, plan.durable.epoch_accepted);
    recovery->writes_left = writes_max;
    done = new_ensemble_plan_prepare(&plan) == NULL &&
           new_ensemble_plan_write(
               &plan, &store, server_wall_ms(recovery->sim, survivor),
               (uint32_t)prng_next(recovery->prng), &result) == 0;
    buf_deinit(&text);
    arena_destroy(plan.arena);
    return done;
}

/* Requires that a server with old data would detect the new ensemble, and that
 * the survivor would not mistake that server's ensemble for a newer one. */
static void check_cluster_id(struct sim *sim, const struct server *survivor,
                             const uint8_t before[CLUSTER_ID_SIZE])
{
    const uint8_t *after = disk_durable(survivor->disk)->cluster_id;

    if (!cluster_id_is_successor(after, before) ||
        cluster_id_is_successor(before, after)) {
        sim_fail(sim,
                 "Recovery: the cluster ID of server %u does not succeed the "
                 "old one",
                 survivor->id);
    }
}

/* Returns a random machine with a complete copy of the data, or NULL. */
static struct server *draw_survivor(struct sim *sim, struct prng *prng)
{
    struct server *chosen = NULL;
    uint64_t candidates = 0;

    for (unsigned id = 1; id <= sim->servers_count; id++) {
        struct server *server = server_of(sim, id);

        if (change_machine(sim, server->number) == id &&
            disk_whole(server->disk) &&
            !disk_durable(server->disk)->recovering &&
            prng_below(prng, ++candidates) == 0) {
            chosen = server;
        }
    }
    return chosen;
}

void recovery_new_ensemble(struct sim *sim, struct prng *prng)
{
    struct recovery recovery = {.sim = sim, .prng = prng};
    uint8_t cluster_id[CLUSTER_ID_SIZE];
    struct server *survivor;

    if (sim->options.spares == 0 || sim->histories != NULL) {
        return;
    }
    sim->events++;
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        server_die(sim, server_of(sim, id), prng_below(prng, 2) == 0);
    }
    survivor = recovery.survivor = draw_survivor(sim, prng);
    if (survivor == NULL) {
        return;
    }
    sim_trace(sim, survivor->id, "! forms a new ensemble");
    sim_count(sim, "new ensembles");
    damage_reset(sim);
    memcpy(cluster_id, disk_durable(survivor->disk)->cluster_id,
           sizeof(cluster_id));
    checker_recovery_begin(sim->checker, survivor->id,
                           disk_durable(survivor->disk));
    if (prng_below(prng, 2) == 0) {
        (void)run_command(&recovery,
                          (size_t)prng_below(prng, WRITES_BEFORE_CRASH_MAX));
    }
    if (!run_command(&recovery, SIZE_MAX)) {
        sim_fail(sim, "Recovery: the command fails on server %u", survivor->id);
    }
    check_cluster_id(sim, survivor, cluster_id);
    checker_recovery_end(sim->checker, survivor->id);
    sim->uncommitted.leader = 0;
    clients_outlive(sim->clients, checker_model(sim->checker));
    operators_reset(sim->operators);
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        if (id != survivor->id) {
            sim_wipe(sim, id);
        }
        if (id == survivor->id || prng_below(prng, 2) == 0) {
            server_start(sim, server_of(sim, id));
        }
    }
}
