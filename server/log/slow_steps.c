/* Measures the steps of the event loop and logs those that use too much CPU
 * time. */
#include "server/log/slow_steps.h"

#include "base/clock.h"
#include "base/log.h"

/* Sanitized builds are much slower, so they need a higher threshold. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED
#endif
#endif
#if defined(SANITIZED) || defined(__SANITIZE_ADDRESS__) || \
    defined(__SANITIZE_THREAD__)
#define SLOW_US 400000
#else
#define SLOW_US 20000
#endif
/* The thread's CPU time is sampled again after CPU_BASE_WORK_US of measured
 * work or CPU_BASE_MAX_US of elapsed time. It is not sampled for every timed
 * section, because that costs a system call. */
#define CPU_BASE_WORK_US 1000
#define CPU_BASE_MAX_US 100000

void slow_steps_begin_section(struct step_timer *steps, const char *what,
                              int64_t now_us)
{
    steps->what = what;
    steps->began_us = now_us;
    if (steps->since_us > CPU_BASE_WORK_US ||
        now_us - steps->base_us > CPU_BASE_MAX_US) {
        steps->base_cpu_us = clock_thread_cpu_us();
        steps->base_us = now_us;
        steps->since_us = 0;
    }
}

/* Reads the CPU time only after a section that was slow in wall time, because
 * CPU time cannot exceed wall time. The baseline predates the section, so the
 * wall time of the intervening sections is subtracted as an upper bound on
 * their CPU time. */
int64_t slow_steps_next_section(struct step_timer *steps)
{
    int64_t now_us = clock_monotonic_us();

    if (now_us - steps->began_us > SLOW_US) {
        int64_t cpu_us =
            clock_thread_cpu_us() - steps->base_cpu_us - steps->since_us;

        if (cpu_us > SLOW_US) {
            steps->slow++;
            log_event(LOG_WARN, "slow_step", "what=%s cpu_ms=%lld op=%d",
                      steps->what, (long long)(cpu_us / 1000),
                      (int)steps->last_op);
        }
    }
    steps->since_us += now_us - steps->began_us;
    slow_steps_begin_section(steps, steps->what, now_us);
    return now_us;
}
