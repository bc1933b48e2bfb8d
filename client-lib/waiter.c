/* Passes the outcome of an asynchronous call to a thread that waits for it. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/check.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"

/* The duration of a call that is rejected because a lock was lost. */
enum { LOST_LOCK_PAUSE_MS = 100 };

struct waiter {
    sem_t done;
    atomic_int refs; /* held by the caller and by the callback */
    bool wants_result;
    /* Atomic because ThreadSanitizer does not intercept the timed wait. */
    atomic_int code;
    void *value;
    void (*discard)(void *value);
    struct reason reason; /* the error message, if code is not OK */
};

static void release_waiter(void *arg)
{
    struct waiter *waiter = arg;

    if (atomic_fetch_sub(&waiter->refs, 1) == 1) {
        if (waiter->value != NULL) {
            waiter->discard(waiter->value);
        }
        (void)sem_destroy(&waiter->done);
        mem_free(waiter);
    }
}

int client_may_wait(const struct corral *client)
{
    int code = client_check_usable(client);

    if (code != CORRAL_OK) {
        return code;
    }
    reason_set("");
    return client->driver != DRIVER_THREAD || corral_on_thread(client)
               ? CORRAL_WOULD_DEADLOCK
               : CORRAL_OK;
}

struct waiter *waiter_create(void)
{
    struct waiter *waiter = MEM_NEW(struct waiter);

    atomic_init(&waiter->refs, 2);
    CHECK(sem_init(&waiter->done, 0, 0) == 0);
    return waiter;
}

int waiter_begin(struct waiter **waiter, const struct corral *client,
                 bool wants_result)
{
    *waiter = waiter_create();
    (*waiter)->wants_result = wants_result;
    return client_may_wait(client);
}

void waiter_complete_with_value(void *arg, int code, void *value,
                                void (*discard)(void *value))
{
    struct waiter *waiter = arg;

    waiter->code = code;
    waiter->value = value;
    waiter->discard = discard;
    /* Copy the corral_reason() message for the waiting thread, because the
     * message is thread-local. */
    if (code != CORRAL_OK) {
        waiter->reason = reason_save();
    }
    (void)sem_post(&waiter->done);
    release_waiter(waiter);
}

static void discard_result(void *result)
{
    corral_result_free(result);
}

void waiter_complete_with_result(void *arg, const struct corral_result *result)
{
    const struct waiter *waiter = arg;

    waiter_complete_with_value(
        arg, result->code, waiter->wants_result ? result_copy(result) : NULL,
        discard_result);
}

void waiter_complete_with_code(void *arg, int code)
{
    waiter_complete_with_result(arg, &(struct corral_result){.code = code});
}

static void wait_for_completion(struct waiter *waiter)
{
    pthread_cleanup_push(release_waiter, waiter);
    while (sem_wait(&waiter->done) != 0) {
        CHECK(errno == EINTR);
    }
    pthread_cleanup_pop(0);
}

int waiter_wait_and_release(struct waiter *waiter, int code, void **value)
{
    if (code != CORRAL_OK) {
        /* The call failed to start, so drop the reference of its callback,
         * which will never run. */
        atomic_store(&waiter->refs, 1);
    } else {
        wait_for_completion(waiter);
        code = waiter->code;
        if (code != CORRAL_OK) {
            reason_restore(&waiter->reason);
        }
    }
    if (value != NULL) {
        *value = waiter->value;
        waiter->value = NULL;
    }
    release_waiter(waiter);
    if (code == CORRAL_LOST && reason_cause() == REASON_LOST_LOCK) {
        /* Pause, because a caller that repeats the write would spin. */
        (void)poll(NULL, 0, LOST_LOCK_PAUSE_MS);
    }
    return code;
}

int waiter_wait_for_result(struct waiter *waiter, int code,
                           struct corral_result **result)
{
    void *value;

    if (result == NULL) {
        return waiter_wait_and_release(waiter, code, NULL);
    }
    *result = NULL; /* The caller's cancellation handler may read *result. */
    code = waiter_wait_and_release(waiter, code, &value);
    *result = value;
    return code;
}
