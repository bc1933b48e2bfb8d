/* Implements clocks that exclude pauses. The time cannot pass a limit, which a
 * background thread keeps moving forward while the process runs. Readers take
 * no lock, because a lock would hide data races from TSan. */
#include "tests/support/test_clock.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"

enum { TICK_US = 10000, VISIBLE_PAUSE_US = 20000 };

static _Atomic int64_t limit_us = INT64_MAX;
static _Atomic int64_t hidden_us, advanced_us;
static _Atomic int64_t suspended_us; /* CLOCK_BOOTTIME minus CLOCK_MONOTONIC */
static _Atomic int64_t frozen_at_us; /* 0 unless CLOCK_BOOTTIME is frozen */
static atomic_bool started;

static int64_t kernel_us(clockid_t id)
{
    struct timespec now;

    CHECK(syscall(SYS_clock_gettime, id, &now) == 0);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int64_t running_us(void)
{
    /* Read in the opposite order of the writes, so that time never goes
     * backward. */
    int64_t limit = limit_us;
    int64_t hidden = hidden_us;
    int64_t now = kernel_us(CLOCK_MONOTONIC) - hidden;

    return now < limit ? now : limit;
}

static void move_limit(void)
{
    int64_t now = kernel_us(CLOCK_MONOTONIC) - hidden_us;

    if (now > limit_us) {
        hidden_us += now - limit_us;
        now = limit_us;
    }
    limit_us = now + VISIBLE_PAUSE_US;
}

static void *keep_moving_limit(void *arg)
{
    while (started) {
        (void)usleep(TICK_US);
        move_limit();
    }
    return arg;
}

int clock_gettime(clockid_t id, struct timespec *time)
{
    int64_t us;

    if (!started || (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE &&
                     id != CLOCK_BOOTTIME)) {
        return (int)syscall(SYS_clock_gettime, id, time);
    }
    us =
        id == CLOCK_BOOTTIME && frozen_at_us != 0 ? frozen_at_us : running_us();
    us += advanced_us + (id == CLOCK_BOOTTIME ? suspended_us : 0);
    *time = (struct timespec){us / 1000000, us % 1000000 * 1000};
    return 0;
}

void test_clock_start(void)
{
    pthread_t thread;

    if (started) {
        return;
    }
    suspended_us = -kernel_us(CLOCK_MONOTONIC);
    suspended_us += kernel_us(CLOCK_BOOTTIME);
    move_limit();
    started = true;
    CHECK(pthread_create(&thread, NULL, keep_moving_limit, NULL) == 0);
    CHECK(pthread_detach(thread) == 0);
}

void test_clock_advance(int64_t ms)
{
    CHECK(started);
    advanced_us += ms * 1000;
}

void test_clock_suspend(int64_t ms)
{
    CHECK(started);
    suspended_us += ms * 1000;
}

void test_clock_freeze_boottime(bool frozen)
{
    CHECK(started);
    frozen_at_us = frozen ? running_us() : 0;
}
