/* Counts how long a server's event loop works between two waits for events, as
 * a preload library: a request that comes meanwhile has to wait. It counts CPU
 * time, so that the figures hold on a machine that others keep busy.
 *
 * LOOP_TIME is a directory: the counts are in a file there that is named after
 * the process, an uint64_t for each STEP_NS. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { STEP_NS = 10000, STEPS = 4096 };

static uint64_t *counts;
static int64_t woke_ns;

static int64_t cpu_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now); /* it cannot fail */
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

static void open_counts(void)
{
    char path[4096];
    int fd;

    (void)snprintf(path, sizeof(path), "%s/%d", getenv("LOOP_TIME"), getpid());
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0 || ftruncate(fd, STEPS * sizeof(*counts)) != 0) {
        perror(path);
        abort();
    }
    counts = mmap(NULL, STEPS * sizeof(*counts), PROT_READ | PROT_WRITE,
                  MAP_SHARED, fd, 0);
    if (counts == MAP_FAILED) {
        perror(path);
        abort();
    }
    (void)close(fd);
}

/* libevent waits with it, for other threads too. */
int epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
    bool is_loop = gettid() == getpid();
    int ready;

    if (is_loop && counts == NULL) {
        open_counts();
    } else if (is_loop) {
        int64_t steps = (cpu_ns() - woke_ns) / STEP_NS;

        counts[steps < STEPS ? steps : STEPS - 1]++;
    }
    ready = epoll_pwait(fd, events, max, timeout_ms, NULL);
    if (is_loop) {
        woke_ns = cpu_ns();
    }
    return ready;
}
