/* Determines how much memory this process may use, which is the minimum of the
 * physical memory, the cgroup limits and the resource limits. */
#ifndef CORRAL_SERVER_CLIENTS_MACHINE_MEMORY_H
#define CORRAL_SERVER_CLIENTS_MACHINE_MEMORY_H

#include <stdint.h>

uint64_t memory_usable(void); /* Returns the usable memory in bytes. */
/* Returns the configured limit, `given`, unless it is 0. Otherwise returns the
 * usable memory divided by `share`, but at least enough for one reply of
 * reply_max bytes. */
uint64_t memory_limit(uint64_t given, uint64_t share, uint64_t reply_max);
/* Returns the cgroup memory limit, or UINT64_MAX if there is none. root is the
 * prefix for /proc and /sys, which is "" except in tests. */
uint64_t memory_cgroup_max(const char *root);

#endif
