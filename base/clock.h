/* Clocks, for server/, client-lib/ and tools/ only: the pure folders get time
 * as an argument. */
#ifndef CORRAL_BASE_CLOCK_H
#define CORRAL_BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

int64_t clock_monotonic_ms(void);
/* Like the monotonic clock, but it also runs while the machine is suspended:
 * for time-outs that others count meanwhile. */
int64_t clock_boot_ms(void);
int64_t clock_monotonic_us(void);
int64_t clock_wall_ms(void);       /* since 1970 */
int64_t clock_thread_cpu_us(void); /* CPU time of the calling thread */
/* When ms have passed, for a wait on CLOCK_MONOTONIC; less than 0 counts as
 * 0. */
struct timespec clock_after(int64_t ms);

#endif
