/* Measures the work and the memory of a server without relying on the server's
 * own accounting.
 *
 * The linker redirects the allocator and the functions that copy, compare and
 * hash bytes to meter_wrap.c (meter_ldflags in local.mk), which reports each
 * call to the running meter. In a program that is linked without those flags,
 * meters measure no calls and no allocations.
 *
 * The compiler decides which calls it inlines, so measurements differ between
 * builds. They may decide whether a run fails, but must not affect its
 * events. */
#ifndef CORRAL_TESTS_SIM_METER_H
#define CORRAL_TESTS_SIM_METER_H

#include <stddef.h>
#include <stdint.h>

/* A zeroed meter is valid. */
struct meter {
    /* The estimated duration of the work since meter_start(), in units of
     * METER_TICKS_PER_UNIT. */
    uint64_t ticks;
    size_t bytes; /* The memory that is currently allocated. */
};

/* The ticks in one unit of base/budget.h. A tick is the time in which a CPU
 * copies about one byte. */
#define METER_TICKS_PER_UNIT 2048

/* The meter that is running in this thread, or NULL. */
extern _Thread_local struct meter *meter_running;

void meter_start(struct meter *meter);
/* Stops the running meter, and returns its work in budget units. */
uint64_t meter_stop(void);
/* Counts a block from mem_alloc() toward the meter until the block is freed. */
void meter_add_block(struct meter *meter, const void *block, size_t size);
/* Stops counting a block. Returns the meter that counted it, or NULL. */
struct meter *meter_remove_block(const void *block);
/* Stops counting all blocks of the meter. Call it before the meter is freed. */
void meter_reset(struct meter *meter);

#endif
