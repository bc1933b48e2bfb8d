/* Access to the system clocks, for server/, client-lib/ and tools/ only. The
 * deterministic libraries receive the time as an argument instead. */
#ifndef CORRAL_BASE_CLOCK_H
#define CORRAL_BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

int64_t clock_monotonic_ms(void);
/* Returns a monotonic time that keeps advancing while the machine is suspended.
 * Use it for timeouts that another machine also measures. */
int64_t clock_boot_ms(void);
int64_t clock_monotonic_us(void);
/* Returns the milliseconds since the Unix epoch. */
int64_t clock_wall_ms(void);
/* Returns the CPU time used by the calling thread. */
int64_t clock_thread_cpu_us(void);
/* Returns the CLOCK_MONOTONIC deadline that is ms milliseconds from now, for
 * use in a timed wait. A negative value is treated as 0. */
struct timespec clock_deadline_after(int64_t ms);

#endif
