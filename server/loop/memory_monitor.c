/* Compares the measured memory of the process with memoryMax. */
#include "server/loop/memory_monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "server/config/machine_memory.h"

/* The kernel's memory for an idle socket, which a cgroup also counts. */
#define SOCKET_BYTES 4096
/* The next measurement is due when growth at this rate could have used up the
 * free memory, so a server with ample memory rarely measures. */
#define GROWTH_BYTES_PER_MS (UINT64_C(4) << 20)
#define MEASURE_MS_MAX 1000
#define LIMIT_CHECK_MS 250
/* The heap is trimmed when the tree has shrunk by 1/TRIM_SHARE of its limit, or
 * by half plus TRIM_BYTES. */
#define TRIM_SHARE 8
#define TRIM_BYTES (UINT64_C(4) << 20)
/* While memory is short but steady, the pause between trims is TRIM_PAUSE_MS
 * plus TRIM_PAUSE_FACTOR times the duration of the last trim. */
#define TRIM_PAUSE_MS 100
#define TRIM_PAUSE_FACTOR 50
/* Under pressure, the limit is below the size of the tree by this fraction,
 * because the leader's count can be slightly lower than a learner's. */
#define SLACK_SHARE 64
/* The memory that a small server typically uses apart from its tree. */
#define BASELINE_BYTES (UINT64_C(28) << 20)

static uint64_t subtract_or_zero(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void memory_monitor_init(struct memory_monitor *monitor,
                         const struct config *config)
{
    *monitor = (struct memory_monitor){.budget = memory_budget_get(config)};
    monitor->checkpoint_max = monitor->budget.checkpoint;
    mem_cache_set_size((size_t)monitor->budget.free_blocks);
    monitor->fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (monitor->fd < 0) {
        log_event(LOG_WARN, "memory_not_measured",
                  "reason=\"cannot open /proc/self/statm: %s\"",
                  errno_text(errno));
    }
}

void memory_monitor_deinit(struct memory_monitor *monitor)
{
    heap_trim_cancel(&monitor->trim);
    mem_cache_set_size(0);
    if (monitor->fd >= 0) {
        (void)close(monitor->fd); /* The file was only read. */
        monitor->fd = -1;
    }
}

bool memory_monitor_follow_limit(struct memory_monitor *monitor,
                                 const struct config *config, int64_t now_ms)
{
    /* The limit may have changed while the server was starting. */
    bool first = monitor->limit_due_ms == 0;
    struct memory_budget budget;

    if (now_ms < monitor->limit_due_ms) {
        return false;
    }
    monitor->limit_due_ms = now_ms + LIMIT_CHECK_MS;
    budget = memory_budget_get(config);
    if (budget.total == monitor->budget.total) {
        return first;
    }
    log_event(LOG_INFO, "memory_limit_changed",
              "from=%" PRIu64 " to=%" PRIu64 " treeMemoryMax=%" PRIu64,
              monitor->budget.total, budget.total, budget.tree);
    /* These buffers are sized only at startup. */
    budget.free_blocks = monitor->budget.free_blocks;
    budget.checkpoint = lesser(budget.checkpoint, monitor->checkpoint_max);
    budget.history_index = monitor->budget.history_index;
    budget.history_queries = monitor->budget.history_queries;
    monitor->budget = budget;
    monitor->measure_due_ms = monitor->trim_due_ms = now_ms;
    return true;
}

/* Returns the part of memoryMax that is unavailable because of a limit on
 * mapped memory. Whatever the limit allows beyond memoryMax is used first. */
static uint64_t mapped_usage(const struct memory_budget *budget,
                             uint64_t mapped, uint64_t limit)
{
    return subtract_or_zero(mapped, subtract_or_zero(limit, budget->total));
}

/* Returns the memory that the kernel cannot reclaim, or the mapped memory if
 * that is closer to its limit. Returns 0 if the usage is unknown. */
static uint64_t measure(const struct memory_monitor *monitor,
                        const struct memory_counts *counts)
{
    enum { VIRTUAL, RESIDENT, FILE_BACKED, CODE, UNUSED, DATA, FIELDS };
    const struct memory_budget *budget = &monitor->budget;
    struct mapping_limits limits = memory_mapping_limits();
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t bytes[FIELDS], resident, mapped;
    char text[128] = "", *at = text;

    if (pread(monitor->fd, text, sizeof(text) - 1, 0) <= 0) {
        return 0;
    }
    for (int i = VIRTUAL; i < FIELDS; i++) {
        bytes[i] = strtoull(at, &at, 10) * page;
    }
    resident = subtract_or_zero(bytes[RESIDENT], bytes[FILE_BACKED]) +
               (uint64_t)counts->sockets * SOCKET_BYTES + counts->kernel_bytes;
    mapped = greater(mapped_usage(budget, bytes[VIRTUAL], limits.all),
                     mapped_usage(budget, bytes[DATA], limits.data));
    if (mapped > resident) {
        /* A trim cannot unmap the free blocks in the middle of the heap. Look
         * only for as many as it takes to lift every restriction. */
        mapped = subtract_or_zero(
            mapped,
            heap_reusable_bytes(subtract_or_zero(
                mapped + budget->margin + budget->clients, budget->total)));
    }
    return greater(resident, mapped);
}

static bool must_trim(const struct memory_monitor *monitor, uint64_t tree_bytes,
                      int64_t now_ms)
{
    const struct memory_budget *budget = &monitor->budget;

    if (monitor->tree_peak - tree_bytes >
        lesser(budget->tree / TRIM_SHARE,
               monitor->tree_peak / 2 + TRIM_BYTES)) {
        return true;
    }
    if (now_ms >= monitor->trim_due_ms) {
        return monitor->used > budget->total - budget->margin / 3 * 4;
    }
    /* Skip the pause if free pages could otherwise cause a rejection. */
    return monitor->used > budget->total - budget->margin &&
           monitor->used - monitor->used_min > budget->margin / TRIM_SHARE;
}

/* Under pressure, the limit does not follow a shrinking tree, because new
 * znodes can usually reuse the memory of deleted znodes, although that memory
 * stays resident. If the process grows along with the tree instead, the limit
 * falls to the current size, until more znodes are deleted. */
static void limit_tree(struct memory_monitor *monitor,
                       const struct memory_counts *counts, uint64_t available)
{
    uint64_t margin = monitor->budget.margin, tree = counts->tree_bytes, low;
    bool grew = tree > monitor->tree_low &&
                available + margin / 12 < monitor->available_at_low;

    /* Wait for the result of a trim, because free pages must not cause a
     * rejection. */
    if (available >= margin ||
        (monitor->trim.phase != HEAP_IDLE && available >= margin / 4 * 3 &&
         monitor->pressure == MEMORY_PRESSURE_NONE)) {
        monitor->pressure = MEMORY_PRESSURE_NONE;
        monitor->tree_max = 0;
        return;
    }
    if (monitor->pressure == MEMORY_PRESSURE_NONE) {
        monitor->tree_held = monitor->tree_low = tree;
    } else if (counts->catching_up) {
        monitor->tree_held = greater(monitor->tree_held, tree);
        monitor->tree_low = tree;
    } else if (grew) {
        monitor->tree_held = lesser(monitor->tree_held, tree);
        monitor->tree_low = tree;
    }
    if (tree <= monitor->tree_low) {
        monitor->tree_low = tree;
        monitor->available_at_low = available;
    }
    if (available >= margin / 2) {
        monitor->pressure = MEMORY_PRESSURE_HIGH;
        monitor->tree_max =
            monitor->tree_held - monitor->tree_held / SLACK_SHARE;
        return;
    }
    /* Exempt writes may reach 9/8 of the limit (replica/write/space.c), which
     * would be more than the margin of a large server. */
    low = lesser(monitor->tree_held, tree);
    monitor->pressure = MEMORY_PRESSURE_CRITICAL;
    monitor->tree_max =
        lesser(low - low / SLACK_SHARE, (low + margin / 4) / 9 * 8);
}

/* Connections may borrow the memory that the tree does not use, provided that
 * the measurement confirms that the memory is free. Additional connections must
 * not cause pressure, but closed ones can be replaced under mild pressure. */
static void limit_connections(struct memory_monitor *monitor,
                              const struct memory_counts *counts,
                              uint64_t available)
{
    const struct memory_budget *budget = &monitor->budget;
    uint64_t usable = counts->connection_bytes + available;
    uint64_t peak =
        greater(monitor->connections_peak, counts->connection_bytes);
    uint64_t counted = subtract_or_zero(budget->total - budget->margin,
                                        counts->tree_bytes + BASELINE_BYTES);
    uint64_t measured =
        greater(subtract_or_zero(usable, budget->margin / 4 * 5),
                lesser(peak, subtract_or_zero(usable, budget->margin / 4 * 3)));

    monitor->connections_peak = peak;
    monitor->connections_max =
        greater(budget->connections, lesser(counted, measured));
}

void memory_monitor_derive_limits(struct memory_monitor *monitor,
                                  const struct memory_counts *counts)
{
    const struct memory_budget *budget = &monitor->budget;
    /* Count the clients' memory as available, so that slow readers are
     * disconnected instead of causing writes to fail. */
    uint64_t available =
        subtract_or_zero(budget->total + counts->client_bytes, monitor->used);
    uint64_t clients =
        lesser(budget->clients, subtract_or_zero(available, budget->margin));

    monitor->clients_max = greater(clients, budget->clients_min);
    limit_connections(monitor, counts, available);
    limit_tree(monitor, counts, available);
}

static void trim_heap(struct memory_monitor *monitor,
                      const struct memory_counts *counts, int64_t now_ms)
{
    int64_t began_us = clock_monotonic_us();
    bool complete;

    if (monitor->trim.phase == HEAP_IDLE) {
        monitor->tree_peak = counts->tree_bytes;
        monitor->trim_us = 0;
    }
    complete = heap_trim_step(&monitor->trim);
    monitor->trim_us += clock_monotonic_us() - began_us;
    monitor->used = measure(monitor, counts);
    if (complete) {
        monitor->used_min = monitor->used;
        monitor->trim_due_ms = now_ms + TRIM_PAUSE_MS +
                               TRIM_PAUSE_FACTOR * monitor->trim_us / 1000;
    }
}

void memory_monitor_update(struct memory_monitor *monitor,
                           const struct memory_counts *counts, int64_t now_ms)
{
    uint64_t spare;

    if (counts->tree_bytes > monitor->tree_peak) {
        monitor->tree_peak = counts->tree_bytes;
    }
    if (now_ms < monitor->measure_due_ms) {
        return;
    }
    monitor->used = measure(monitor, counts);
    monitor->used_min = lesser(monitor->used_min, monitor->used);
    if (monitor->trim.phase != HEAP_IDLE ||
        must_trim(monitor, counts->tree_bytes, now_ms)) {
        trim_heap(monitor, counts, now_ms);
    }
    memory_monitor_derive_limits(monitor, counts);
    if (monitor->trim.phase != HEAP_IDLE) {
        return; /* Continue at the next tick. */
    }
    spare = subtract_or_zero(monitor->budget.total - monitor->budget.margin,
                             monitor->used);
    monitor->measure_due_ms =
        now_ms + (int64_t)lesser(spare / GROWTH_BYTES_PER_MS, MEASURE_MS_MAX);
}
