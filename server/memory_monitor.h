/* Measures the memory of the process, to cover the usage that no limit counts,
 * such as heap fragmentation. As memory runs short, the server first returns
 * free heap pages to the kernel, then reduces the clients' share, and finally
 * stops the growth of the tree. */
#ifndef CORRAL_SERVER_MEMORY_MONITOR_H
#define CORRAL_SERVER_MEMORY_MONITOR_H

#include "replica/replica.h"
#include "server/config/memory.h"

struct memory_monitor {
    struct memory_budget budget;
    int fd; /* /proc/self/statm, or -1 if the file is not available. */
    int64_t measure_due_ms, trim_due_ms;
    uint64_t tree_peak; /* The largest size of the tree since the last trim. */
    uint64_t used_min;  /* The lowest value of `used` since the last trim. */

    /* The results of memory_monitor_update(). */
    uint64_t used; /* Excludes the page cache. */
    uint64_t clients_max, connections_max;
    enum memory_pressure pressure;
};

/* The usage that the server counts itself. */
struct memory_counts {
    uint64_t tree_bytes, client_bytes;
    size_t sockets;
};

void memory_monitor_init(struct memory_monitor *monitor,
                         const struct config *config);
void memory_monitor_deinit(struct memory_monitor *monitor);
/* Updates the results if a measurement is due. Call this function on every
 * tick. */
void memory_monitor_update(struct memory_monitor *monitor,
                           const struct memory_counts *counts, int64_t now_ms);

#endif
