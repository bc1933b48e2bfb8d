/* Starts the background threads that run alongside the event loop. */
#ifndef CORRAL_IO_THREAD_H
#define CORRAL_IO_THREAD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* A counter that a thread increments to show the watchdog that it is making
 * progress. */
struct thread_pulse {
    atomic_uint_fast64_t moves;
    atomic_int tid; /* the kernel's thread ID, or 0 until the thread runs */
};

/* Starts a thread, and aborts on failure. The thread blocks all signals except
 * those caused by its own faults, so that other signals are delivered to the
 * event loop's thread. */
void thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);
/* Works like thread_start(), but returns false if the thread cannot be
 * created. */
bool thread_try_start(pthread_t *thread, void *(*run)(void *arg), void *arg);
/* Calls run for each of count array items of the given size, each on its own
 * thread, and waits for all calls. If no more threads can be created, the
 * calling thread processes the remaining items. */
void thread_run_parallel(void *(*run)(void *item), void *items, size_t count,
                         size_t size);
/* Runs the handlers of the process's pending signals on the calling thread,
 * because the main thread cannot do so while it is waiting for a disk. */
void thread_accept_pending_signals(void);

#endif
