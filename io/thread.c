/* Starts threads with asynchronous signals blocked. */
#include "io/thread.h"

#include <signal.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/portable.h"

bool thread_try_start(pthread_t *thread, void *(*run)(void *arg), void *arg)
{
    /* Leave fault signals unblocked. A fault whose signal is blocked kills the
     * process without running its handler or logging anything. */
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP};
    sigset_t most, before;
    int err;

    CHECK(sigfillset(&most) == 0);
    for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
        CHECK(sigdelset(&most, faults[i]) == 0);
    }
    CHECK(pthread_sigmask(SIG_SETMASK, &most, &before) == 0);
    err = portable_thread_create(thread, run, arg);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return err == 0;
}

void thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg)
{
    CHECK(thread_try_start(thread, run, arg));
}

void thread_accept_pending_signals(void)
{
    sigset_t none, before;

    CHECK(sigemptyset(&none) == 0);
    CHECK(pthread_sigmask(SIG_SETMASK, &none, &before) == 0);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
}

void thread_run_parallel(void *(*run)(void *item), void *items, size_t count,
                         size_t size)
{
    pthread_t *threads = MEM_ARRAY(pthread_t, count + 1);
    size_t started = 0;

    while (started < count &&
           thread_try_start(&threads[started], run,
                            (char *)items + started * size)) {
        started++;
    }
    for (size_t i = started; i < count; i++) {
        (void)run((char *)items + i * size);
    }
    for (size_t i = 0; i < started; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    mem_free(threads);
}
