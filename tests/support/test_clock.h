/* Hides pauses of the process from tests that check short timeouts.
 *
 * This module replaces clock_gettime(), so that the test, the code under test
 * and libevent all use monotonic clocks that stand still while the whole
 * process cannot run. The clocks keep running while a thread sleeps, blocks or
 * computes, so tests still detect code that takes too long.
 *
 * The kernel does not use these clocks. After a pause, an absolute deadline,
 * such as that of pthread_cond_timedwait(), therefore expires early. */
#ifndef CORRAL_TESTS_TEST_CLOCK_H
#define CORRAL_TESTS_TEST_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

/* Starts hiding pauses. Further calls have no effect. */
void test_clock_start(void);

/* Simulates a pause that the code under test can observe. */
void test_clock_advance(int64_t ms);

/* Simulates a system suspend, which advances only CLOCK_BOOTTIME. */
void test_clock_suspend(int64_t ms);

/* While CLOCK_BOOTTIME is frozen, only the functions above advance it. */
void test_clock_freeze_boottime(bool frozen);

#endif
