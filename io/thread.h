/* Threads next to the loop's. */
#ifndef CORRAL_IO_THREAD_H
#define CORRAL_IO_THREAD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* Shows the watchdog that a thread is alive. */
struct thread_pulse {
    atomic_uint_fast64_t moves;
};

/* Signals go to the loop's thread; the new thread gets only those of its own
 * faults. */
void thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);
/* False: the machine has no more. */
bool thread_try(pthread_t *thread, void *(*run)(void *arg), void *arg);
/* Calls run with each item of an array, all at once on threads of their own,
 * and waits for them. size: of an item. Without a thread left, the caller's
 * does the work. */
void thread_each(void *(*run)(void *item), void *items, size_t count,
                 size_t size);

#endif
