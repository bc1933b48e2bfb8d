/* Measures the memory of the process, to cover the usage that no limit counts,
 * such as heap fragmentation. As memory runs short, the server first returns
 * free heap pages to the kernel, then reduces the clients' share, and finally
 * stops the growth of the tree. */
#ifndef CORRAL_SERVER_LOOP_MEMORY_MONITOR_H
#define CORRAL_SERVER_LOOP_MEMORY_MONITOR_H

#include <stdbool.h>
#include <stddef.h>

#include "server/config/memory.h"
#include "server/loop/heap.h"

/* How close the measured memory of the process is to memoryMax. */
enum memory_pressure {
    MEMORY_PRESSURE_NONE,
    MEMORY_PRESSURE_HIGH,     /* New data may only replace deleted data. */
    MEMORY_PRESSURE_CRITICAL, /* No data may be added. */
};

struct memory_monitor {
    struct memory_budget budget;
    int fd; /* /proc/self/statm, or -1 if the file is not available. */
    int64_t measure_due_ms, trim_due_ms, limit_due_ms;
    uint64_t checkpoint_max; /* The size for which the store was opened. */
    struct heap_trim trim;
    int64_t trim_us;    /* The time that the current trim has used. */
    uint64_t tree_peak; /* The largest size of the tree since the last trim. */
    uint64_t used_min;  /* The lowest value of `used` since the last trim. */
    /* Under pressure, the size up to which the tree may grow again. */
    uint64_t tree_held;
    /* The smallest size of the tree since tree_held was last set, and the
     * memory that was available at that size. */
    uint64_t tree_low, available_at_low;
    uint64_t connections_peak; /* The highest connection_bytes so far. */

    /* The results of memory_monitor_update(). */
    uint64_t used; /* Excludes the page cache. */
    uint64_t clients_max, connections_max;
    uint64_t tree_max; /* 0 if there is no pressure. */
    enum memory_pressure pressure;
};

/* The usage that the server counts itself. */
struct memory_counts {
    uint64_t tree_bytes, client_bytes;
    uint64_t kernel_bytes;     /* The socket buffers of clients and peers. */
    uint64_t connection_bytes; /* Excludes pending TLS handshakes. */
    size_t sockets;
    bool catching_up; /* True if the tree may be incomplete. */
};

void memory_monitor_init(struct memory_monitor *monitor,
                         const struct config *config);
void memory_monitor_deinit(struct memory_monitor *monitor);
/* Reads the available memory again if that is due. Returns true if the budget
 * has changed, in which case the caller must apply the new shares. */
bool memory_monitor_follow_limit(struct memory_monitor *monitor,
                                 const struct config *config, int64_t now_ms);
/* Computes the other results from monitor->used. */
void memory_monitor_derive_limits(struct memory_monitor *monitor,
                                  const struct memory_counts *counts);
/* Updates the results if a measurement is due. Call this function on every
 * tick. */
void memory_monitor_update(struct memory_monitor *monitor,
                           const struct memory_counts *counts, int64_t now_ms);

#endif
