/* Implements the fallbacks for functions that configure did not find. */
#include "base/portable.h"

#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <malloc.h>
#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifdef HAVE_BACKTRACE
#include <execinfo.h>
#endif

/* Define the system call numbers that old kernel headers lack. The numbers are
 * the same on all architectures except Alpha, IA-64 and MIPS. */
#if !defined(__alpha__) && !defined(__ia64__) && !defined(__mips__)
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef SYS_close_range
#define SYS_close_range 436
#endif
#endif

#define STACK_SIZE_MIN ((size_t)1024 * 1024)
#define FRAMES_MAX 64
#define NS_PER_SECOND INT64_C(1000000000)

const char *errno_text(int error)
{
#ifdef HAVE_STRERRORDESC_NP
    const char *text = strerrordesc_np(error);

    return text != NULL ? text : "unknown error";
#else
    /* glibc and musl both return a static object for the C locale, so the call
     * cannot fail and the object need not be freed. */
    int saved = errno;
    const char *text = strerror_l(error, newlocale(LC_ALL_MASK, "C", 0));

    errno = saved;
    return text;
#endif
}

pid_t portable_gettid(void)
{
    return (pid_t)syscall(SYS_gettid);
}

int portable_tgkill(pid_t process, pid_t thread, int signal_number)
{
    return (int)syscall(SYS_tgkill, process, thread, signal_number);
}

int portable_close_range(unsigned first, unsigned last)
{
    return (int)syscall(SYS_close_range, first, last, 0);
}

int portable_pidfd_open(pid_t process)
{
    return (int)syscall(SYS_pidfd_open, process, 0);
}

/* Makes the child inherit fd by means of a dup2() file action. The action
 * duplicates a copy of fd, because before glibc 2.29, duplicating a descriptor
 * onto itself did not clear FD_CLOEXEC. */
int portable_spawn_inherit(posix_spawn_file_actions_t *actions, int fd,
                           int *copy)
{
    *copy = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    return *copy < 0 ? errno
                     : posix_spawn_file_actions_adddup2(actions, *copy, fd);
}

int portable_thread_create(pthread_t *thread, void *(*run)(void *arg),
                           void *arg)
{
    pthread_attr_t attributes;
    size_t size = 0;
    int err = pthread_attr_init(&attributes);

    if (err != 0) {
        return err;
    }
    err = pthread_attr_getstacksize(&attributes, &size);
    if (err == 0 && size < STACK_SIZE_MIN) {
        err = pthread_attr_setstacksize(&attributes, STACK_SIZE_MIN);
    }
    if (err == 0) {
        err = pthread_create(thread, &attributes, run, arg);
    }
    (void)pthread_attr_destroy(&attributes);
    return err;
}

void portable_use_small_stacks(void)
{
#ifdef __GLIBC__
    pthread_attr_t attributes;

    /* After an error, threads merely keep the default size. */
    if (pthread_attr_init(&attributes) == 0) {
        if (pthread_attr_setstacksize(&attributes, STACK_SIZE_MIN) == 0) {
            (void)pthread_setattr_default_np(&attributes);
        }
        (void)pthread_attr_destroy(&attributes);
    }
#endif
}

int portable_cond_init_monotonic(pthread_cond_t *cond)
{
    pthread_condattr_t attributes;
    int err = pthread_condattr_init(&attributes);

    if (err != 0) {
        return err;
    }
    err = pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    if (err == 0) {
        err = pthread_cond_init(cond, &attributes);
    }
    (void)pthread_condattr_destroy(&attributes);
    return err;
}

int portable_rwlock_init_writers_first(pthread_rwlock_t *lock)
{
#ifdef PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP
    *lock = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
    return 0;
#else
    return pthread_rwlock_init(lock, NULL);
#endif
}

#ifdef HAVE_SEM_CLOCKWAIT
int portable_sem_wait_until(sem_t *semaphore, const struct timespec *deadline)
{
    return sem_clockwait(semaphore, CLOCK_MONOTONIC, deadline);
}
#else
static int64_t now_ns(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

/* Emulates a monotonic deadline with sem_timedwait(). Repeats the wait if the
 * system time was set forward, because that ends sem_timedwait() early. */
int portable_sem_wait_until(sem_t *semaphore, const struct timespec *deadline)
{
    int64_t deadline_ns = deadline->tv_sec * NS_PER_SECOND + deadline->tv_nsec;
    int result;

    do {
        int64_t left_ns = deadline_ns - now_ns(CLOCK_MONOTONIC);
        int64_t wall_ns = now_ns(CLOCK_REALTIME) + (left_ns > 0 ? left_ns : 0);
        struct timespec wall = {.tv_sec = (time_t)(wall_ns / NS_PER_SECOND),
                                .tv_nsec = (long)(wall_ns % NS_PER_SECOND)};

        result = sem_timedwait(semaphore, &wall);
    } while (result != 0 && errno == ETIMEDOUT &&
             now_ns(CLOCK_MONOTONIC) < deadline_ns);
    return result;
}
#endif

/* Captures the output of backtrace_symbols_fd() through a pipe. That function
 * is used because it does not need the heap, which may be corrupt. The whole
 * backtrace fits into the pipe's buffer. */
size_t portable_backtrace(char *text, size_t size)
{
#ifdef HAVE_BACKTRACE
    void *frames[FRAMES_MAX];
    int count = backtrace(frames, FRAMES_MAX);
    int ends[2];
    ssize_t len;

    if (pipe2(ends, O_NONBLOCK | O_CLOEXEC) != 0) {
        return 0;
    }
    backtrace_symbols_fd(frames, count, ends[1]);
    len = read(ends[0], text, size);
    (void)close(ends[0]);
    (void)close(ends[1]);
    return len > 0 ? (size_t)len : 0;
#else
    if (size > 0) {
        text[0] = '\0';
    }
    return 0;
#endif
}

void portable_tune_heap(int arenas, int mmap_threshold, int trim_threshold)
{
#ifdef HAVE_MALLOPT
    /* NOLINTBEGIN(concurrency-mt-unsafe): no other thread exists yet */
    (void)mallopt(M_ARENA_MAX, arenas);
    (void)mallopt(M_MMAP_THRESHOLD, mmap_threshold);
    (void)mallopt(M_TRIM_THRESHOLD, trim_threshold);
    /* NOLINTEND(concurrency-mt-unsafe) */
#else
    (void)arenas;
    (void)mmap_threshold;
    (void)trim_threshold;
#endif
}

void portable_trim_heap(void)
{
#ifdef HAVE_MALLOC_TRIM
    (void)malloc_trim(0);
#endif
}
