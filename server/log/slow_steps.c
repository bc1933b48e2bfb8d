/* Logs steps of the loop that took too long. */
#include "server/log/slow_steps.h"

#include "base/clock.h"
#include "base/log.h"

/* Sanitizers make everything slower. */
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
/* CPU time is read again after so much time in sections, or in all, as it costs
 * a system call. */
#define CPU_BASE_WORK_US 1000
#define CPU_BASE_MAX_US 100000

void steps_begin(struct steps *steps, const char *what, int64_t now_us)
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

/* CPU time never exceeds wall time, so it is read only after a long section. It
 * is measured from an earlier moment; the wall time of the sections since then
 * is the most that they can have used. */
int64_t steps_next(struct steps *steps)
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
    steps_begin(steps, steps->what, now_us);
    return now_us;
}
