/* Determines how much memory this process may use, which is the minimum of the
 * physical memory, the cgroup limits and the resource limits. */
#ifndef CORRAL_SERVER_CONFIG_MACHINE_MEMORY_H
#define CORRAL_SERVER_CONFIG_MACHINE_MEMORY_H

#include <stdint.h>

/* The limits on mapped memory in bytes, or UINT64_MAX where there is none. */
struct mapping_limits {
    uint64_t all;  /* RLIMIT_AS */
    uint64_t data; /* RLIMIT_DATA, which counts private writable mappings */
};

struct mapping_limits memory_mapping_limits(void);
uint64_t memory_usable(void); /* Returns the usable memory in bytes. */
/* Returns the cgroup memory limit, UINT64_MAX if there is none, or 0 if it
 * cannot be read at the moment. root is the prefix for /proc and /sys, which is
 * "" except in tests. */
uint64_t memory_cgroup_max(const char *root);

#endif
