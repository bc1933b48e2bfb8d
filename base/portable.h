/* Wrappers for the functions that some supported C libraries lack. Corral
 * builds with glibc 2.28 or later and with musl. Other files must call these
 * wrappers instead of the functions themselves. */
#ifndef CORRAL_BASE_PORTABLE_H
#define CORRAL_BASE_PORTABLE_H

#include <pthread.h>
#include <semaphore.h>
#include <spawn.h>
#include <stddef.h>
#include <sys/types.h>
#include <time.h>

/* The wait status of a process that a signal terminated, as Linux encodes it.
 */
#define WAIT_STATUS_SIGNALED(signal_number) (signal_number)

/* Returns the untranslated description of an errno value, which the caller must
 * not free. The function is thread-safe and does not change errno. */
const char *errno_text(int error);

/* These functions behave like the Linux system calls of the same names. They
 * fail with ENOSYS if the kernel lacks the call. */
pid_t portable_gettid(void);
int portable_tgkill(pid_t process, pid_t thread, int signal_number);
int portable_close_range(unsigned first, unsigned last);
int portable_pidfd_open(pid_t process);

/* Adds a file action that lets the new process inherit a close-on-exec
 * descriptor. Sets *copy to a descriptor that the caller must close after
 * posix_spawn(), or to -1. Returns 0 or an errno value. */
int portable_spawn_inherit(posix_spawn_file_actions_t *actions, int fd,
                           int *copy);

/* Behaves like pthread_create() with default attributes, except that the stack
 * is at least 1 MB. The default of musl is too small for Corral. */
int portable_thread_create(pthread_t *thread, void *(*run)(void *arg),
                           void *arg);

/* Initializes a condition variable for which pthread_cond_timedwait() accepts
 * deadlines on CLOCK_MONOTONIC. Returns 0 or an errno value. */
int portable_cond_init_monotonic(pthread_cond_t *cond);

/* Initializes a read-write lock that prefers writers, if the C library can do
 * that. Returns 0 or an errno value. */
int portable_rwlock_init_writers_first(pthread_rwlock_t *lock);

/* Behaves like sem_timedwait() with a deadline on CLOCK_MONOTONIC. Without
 * sem_clockwait(), setting the system time back during the wait delays the
 * timeout. The timeout never occurs early. */
int portable_sem_wait_until(sem_t *semaphore, const struct timespec *deadline);

/* Writes the calling thread's backtrace to text without allocating memory for
 * it. Returns the length, which is 0 if the C library has no backtraces. */
size_t portable_backtrace(char *text, size_t size);

/* Gives all future threads, including those of libraries, the smallest stack
 * that portable_thread_create() allows. Only glibc needs this. */
void portable_use_small_stacks(void);

/* Sets the options of glibc's allocator, and does nothing with other
 * allocators. Call this function before starting any thread. */
void portable_tune_heap(int arenas, int mmap_threshold, int trim_threshold);
/* Returns unused heap memory to the kernel, if the allocator supports that. */
void portable_trim_heap(void);

#endif
