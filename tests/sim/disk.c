/* The ops that are not durable yet. They run in two lanes, as proto/store_op.h
 * describes. After a crash any number of the waiting ops are durable, in a
 * possible order, and the others are lost. */
#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/sim_internal.h"
#include "tests/support/disk_model.h"
#include "tests/support/lanes.h"

#define SLOW_WAIT_US (50 * SIM_MS)

struct disk {
    struct disk_model *model;

    /* requested by the process */
    struct lanes lanes;
    /* Number of ops in the running batch, at the head of its lane. */
    size_t running;
    int running_lane;
    bool slow_next;
    uint64_t stamp;
    bool held, due; /* held: no op completes; due: one would have */
    bool low;
    uint64_t slow_until_us;
    struct store_result *results;
    size_t results_capacity;
};

struct disk *disk_create(struct sim *sim)
{
    static const size_t segments[] = {1, 8, 64, 512};
    struct disk *disk = MEM_NEW(struct disk);

    lanes_init(&disk->lanes);
    disk->model = disk_model_create(sim->options.log_segment != 0
                                        ? sim->options.log_segment
                                        : segments[draw(sim, PRNG_DISK, 0, 3)]);
    return disk;
}

void disk_destroy(struct disk *disk)
{
    if (disk == NULL) {
        return;
    }
    lanes_finish(&disk->lanes);
    disk_model_destroy(disk->model);
    mem_free(disk->results);
    mem_free(disk);
}

bool disk_idle(const struct disk *disk)
{
    return lanes_count(&disk->lanes) == 0;
}

void disk_wipe(struct disk *disk)
{
    CHECK(disk_idle(disk));
    disk_model_wipe(disk->model);
}

const struct durable_state *disk_durable(struct disk *disk)
{
    return disk_model_durable(disk->model);
}

bool disk_whole(const struct disk *disk)
{
    return disk_model_epoch(disk->model) > 0;
}

void disk_slow(struct disk *disk, uint64_t until_us)
{
    disk->slow_until_us = until_us;
}

void disk_set_low(struct disk *disk, bool low)
{
    disk->low = low;
}

bool disk_is_low(const struct disk *disk)
{
    return disk->low;
}

void disk_hold(struct sim *sim, struct server *server, bool hold)
{
    struct disk *disk = server->disk;

    disk->held = hold;
    if (!hold && disk->due) {
        disk->due = false;
        sim_schedule(sim, sim->now_us, EVENT_DISK, server->id, 0, disk->stamp);
    }
}

/* Like server/disk.c: runs all log ops that may form one batch; then one slow
 * op, when no log op waits or the slow op has waited long enough. */
static void start_next(struct sim *sim, struct server *server)
{
    struct disk *disk = server->disk;
    size_t log_ready = lanes_ready(&disk->lanes, LANE_LOG);
    size_t slow_ready = lanes_ready(&disk->lanes, LANE_SLOW);
    uint64_t us = draw(sim, PRNG_DISK, sim->options.disk_us_min,
                       sim->options.disk_us_max);
    bool slow_first = false;

    if (disk_idle(disk)) {
        return;
    }
    if (disk->slow_next && slow_ready > 0) {
        const struct waiting *slow = ring_at(&disk->lanes.lane[LANE_SLOW], 0);

        slow_first = slow->asked_us + SLOW_WAIT_US <= sim->now_us;
    }
    disk->slow_next = !slow_first && log_ready > 0;
    disk->running_lane =
        slow_first ? LANE_SLOW : lanes_next(&disk->lanes, true);
    disk->running = log_ready > 0 && !slow_first ? log_ready : 1;
    if (disk->slow_until_us > sim->now_us) {
        us += draw(sim, PRNG_DISK, 0, disk->slow_until_us - sim->now_us);
    }
    disk->stamp++;
    sim_schedule(sim, sim->now_us + us, EVENT_DISK, server->id, 0, disk->stamp);
}

void disk_submit(struct sim *sim, struct server *server,
                 const struct store_op *ops, size_t count)
{
    struct disk *disk = server->disk;

    for (size_t i = 0; i < count; i++) {
        lanes_push(&disk->lanes, &ops[i], sim->now_us);
    }
    if (count > 0 && disk->running == 0) {
        start_next(sim, server);
    }
}

static void run_on_model(struct sim *sim, struct server *server,
                         const struct store_op *op, struct store_result *result)
{
    const char *why;

    *result = (struct store_result){.type = op->type,
                                    .owner = op->owner,
                                    .seq = op->seq,
                                    .reader_id = op->reader_id,
                                    .zxid = op->zxid};
    why = disk_model_do(server->disk->model, op, result);
    if (why != NULL) {
        sim_fail(sim, "Disk: server %u: %s (0x%llx)", server->id, why,
                 (unsigned long long)op->zxid);
    }
}

void disk_run_stopped(struct sim *sim, struct server *server,
                      const struct store_op *ops, size_t count,
                      struct store_result *results)
{
    CHECK(!server->up);
    for (size_t i = 0; i < count; i++) {
        run_on_model(sim, server, &ops[i], &results[i]);
    }
}

/* Removes count ops from the head of the lane, which form one batch. */
static void run(struct sim *sim, struct server *server, int lane, size_t count,
                struct store_result *results)
{
    struct disk *disk = server->disk;
    const struct ring *waiting = &disk->lanes.lane[lane];
    zxid_t committed = 0;

    for (size_t i = 0; i < count; i++) {
        const struct waiting *each = ring_at(waiting, i);
        const struct store_op *op = &each->op;

        if (op->type == STORE_APPEND && op->zxid_committed > committed) {
            committed = op->zxid_committed; /* stored in the batch's header */
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct waiting *each = ring_at(waiting, i);
        struct store_op *op = &each->op;
        bool read = op->type == STORE_READ_LOG || op->type == STORE_READ_SNAP ||
                    op->type == STORE_READ_CLOSE;

        if (op->type == STORE_APPEND) {
            op->zxid_committed = committed;
        }
        run_on_model(sim, server, op, &results[i]);
        if (!read && results[i].err == 0) {
            checker_durable(sim->checker, server->id, op);
        }
        if (sim->histories != NULL && results[i].err == 0) {
            histories_durable(sim->histories, server->id, op,
                              disk_model_checkpoint(disk->model));
        }
    }
    for (size_t i = 0; i < count; i++) {
        lanes_pop(&disk->lanes, lane);
    }
}

void disk_event(struct sim *sim, struct server *server, uint64_t stamp)
{
    struct disk *disk = server->disk;
    uint64_t incarnation = server->incarnation;
    size_t count = disk->running;

    if (stamp != disk->stamp || count == 0) {
        return;
    }
    if (disk->held) {
        disk->due = true;
        return;
    }
    disk->results = mem_grow(disk->results, &disk->results_capacity, count,
                             sizeof(*disk->results));
    run(sim, server, disk->running_lane, count, disk->results);
    disk->running = 0;
    start_next(sim, server);
    for (size_t i = 0; i < count; i++) {
        struct replica_input input = {.type = REPLICA_STORE_RESULT,
                                      .result = &disk->results[i]};

        sim->events++;
        if (incarnation == server->incarnation) {
            server_input(sim, server, &input);
        }
        blob_unref(disk->results[i].payload);
        blob_unref(disk->results[i].members.payload);
    }
}

/* Any number of the waiting ops are durable, in the order of the requests or
 * log ops first. */
void disk_crash(struct sim *sim, struct server *server)
{
    struct disk *disk = server->disk;
    size_t waiting = lanes_count(&disk->lanes);
    bool log_first = draw_chance(sim, PRNG_DISK, 2);
    uint64_t kept = draw(sim, PRNG_DISK, 0, 2);
    struct store_result result;

    kept = kept == 0   ? 0
           : kept == 1 ? waiting
                       : draw(sim, PRNG_DISK, 0, waiting);
    for (; kept > 0; kept--) {
        run(sim, server, lanes_next(&disk->lanes, log_first), 1, &result);
        blob_unref(result.payload);
        blob_unref(result.members.payload);
    }
    lanes_clear(&disk->lanes);
    disk->running = 0;
    disk->due = false;
    disk->stamp++;
    disk_model_process_ends(disk->model);
}
