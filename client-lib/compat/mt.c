/* The adaptor for libzookeeper_mt. The client performs I/O on its own thread.
 * Application callbacks run on a separate completion thread, so that they can
 * make synchronous calls. */
#include <pthread.h>
#include <semaphore.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/client.h"
#include "client-lib/compat/adaptor.h"
#include "client-lib/result.h"
#include "io/tls/tls.h"

struct adaptor {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t some;
    struct list deliveries; /* queued callbacks; protected by lock */
    bool closing; /* no more callbacks will be queued; protected by lock */
    /* True if a callback closed the handle, in which case the completion thread
     * frees the handle when it exits. */
    bool orphan;
    pthread_rwlock_t calls; /* read-locked during each API call */
    bool stopping; /* the client's thread is stopping; protected by calls */
};

/* Waits until a callback is queued, and then moves the whole queue to
 * deliveries. Returns false if the queue is empty and the handle is closing. */
static bool dequeue_deliveries(struct adaptor *adaptor, struct list *deliveries)
{
    bool some;

    list_init(deliveries);
    (void)pthread_mutex_lock(&adaptor->lock);
    while (list_empty(&adaptor->deliveries) && !adaptor->closing) {
        (void)pthread_cond_wait(&adaptor->some, &adaptor->lock);
    }
    some = !list_empty(&adaptor->deliveries);
    if (some) {
        list_push_front(&adaptor->deliveries, deliveries);
        list_remove(&adaptor->deliveries);
    }
    (void)pthread_mutex_unlock(&adaptor->lock);
    return some;
}

static void run_deliveries(struct list *deliveries)
{
    while (!list_empty(deliveries)) {
        struct list *first = deliveries->next;
        struct delivery *delivery = LIST_ENTRY(first, struct delivery, link);
        const struct corral_result *result = delivery->result;

        list_remove(first);
        delivery->run(delivery);
        corral_result_free((struct corral_result *)(uintptr_t)result);
    }
}

static void destroy_adaptor(zhandle_t *zh)
{
    struct adaptor *adaptor = zh->adaptor;

    (void)pthread_rwlock_destroy(&adaptor->calls);
    (void)pthread_cond_destroy(&adaptor->some);
    (void)pthread_mutex_destroy(&adaptor->lock);
    mem_free(adaptor);
    zh->adaptor = NULL;
}

static void *completion_thread_main(void *arg)
{
    zhandle_t *zh = arg;
    struct adaptor *adaptor = zh->adaptor;
    struct list deliveries;

    while (dequeue_deliveries(adaptor, &deliveries)) {
        run_deliveries(&deliveries);
    }
    if (adaptor->orphan) {
        client_destroy(zh->client);
        destroy_adaptor(zh);
        handle_free(zh);
    }
    tls_thread_cleanup();
    return NULL;
}

int adaptor_open(zhandle_t *zh, const struct corral_options *options)
{
    struct adaptor *adaptor = MEM_NEW(struct adaptor);
    int code;

    zh->adaptor = adaptor;
    zh->stamp = process_stamp();
    list_init(&adaptor->deliveries);
    (void)pthread_mutex_init(&adaptor->lock, NULL);
    (void)pthread_cond_init(&adaptor->some, NULL);
    (void)pthread_rwlock_init(&adaptor->calls, NULL);
    if (portable_thread_create(&adaptor->thread, completion_thread_main, zh) !=
        0) {
        destroy_adaptor(zh);
        return CORRAL_SYSTEM_ERROR;
    }
    code = corral_open(options, &zh->client);
    if (code != CORRAL_OK) {
        (void)pthread_mutex_lock(&adaptor->lock);
        adaptor->closing = true;
        (void)pthread_cond_signal(&adaptor->some);
        (void)pthread_mutex_unlock(&adaptor->lock);
        (void)pthread_join(adaptor->thread, NULL);
        destroy_adaptor(zh);
    }
    return code;
}

void adaptor_deliver(struct delivery *delivery,
                     const struct corral_result *result)
{
    struct adaptor *adaptor = delivery->zh->adaptor;
    bool first;

    delivery->result = result == NULL ? NULL : result_copy(result);
    (void)pthread_mutex_lock(&adaptor->lock);
    first = list_empty(&adaptor->deliveries);
    list_push_back(&adaptor->deliveries, &delivery->link);
    (void)pthread_mutex_unlock(&adaptor->lock);
    if (first) {
        (void)pthread_cond_broadcast(&adaptor->some);
    }
}

struct call {
    void (*fn)(void *arg);
    void *arg;
    sem_t done;
};

static void run_posted_call(void *arg)
{
    struct call *call = arg;

    call->fn(call->arg);
    (void)sem_post(&call->done);
}

bool adaptor_is_owner_process(const zhandle_t *zh)
{
    return !stamp_predates_fork(zh->stamp);
}

void adaptor_enter(zhandle_t *zh)
{
    thread_cancel_disable();
    if (zh != NULL && adaptor_is_owner_process(zh)) {
        (void)pthread_rwlock_rdlock(&zh->adaptor->calls);
    }
}

void adaptor_leave(zhandle_t *zh)
{
    if (zh != NULL && adaptor_is_owner_process(zh)) {
        (void)pthread_rwlock_unlock(&zh->adaptor->calls);
    }
    thread_cancel_restore();
}

bool adaptor_run_on_client(zhandle_t *zh, void (*fn)(void *arg), void *arg)
{
    struct call call = {.fn = fn, .arg = arg};

    /* A log callback can call the API from the client's thread. */
    if (corral_on_thread(zh->client)) {
        fn(arg);
        return true;
    }
    if (zh->adaptor->stopping || !adaptor_is_owner_process(zh)) {
        return false;
    }
    (void)sem_init(&call.done, 0, 0);
    corral_post(zh->client, 0, run_posted_call, &call);
    /* Retry if a signal interrupted the wait. */
    while (sem_wait(&call.done) != 0) {
    }
    (void)sem_destroy(&call.done);
    return true;
}

static void run_deferred_close(struct delivery *delivery)
{
    adaptor_close(delivery->zh);
    mem_free(delivery);
}

/* Runs all remaining callbacks, and then frees the handle and its client. If a
 * callback closes its own handle, this happens after that callback returns. API
 * calls made by the remaining callbacks are rejected. */
void adaptor_close(zhandle_t *zh)
{
    struct adaptor *adaptor = zh->adaptor;
    bool orphan = pthread_equal(pthread_self(), adaptor->thread) != 0;

    /* The completion of zoo_add_auth() runs on the client's thread, which
     * cannot stop itself. Defer the close to the completion thread. */
    if (corral_on_thread(zh->client)) {
        struct delivery *delivery = MEM_NEW(struct delivery);

        *delivery = (struct delivery){.zh = zh, .run = run_deferred_close};
        adaptor_deliver(delivery, NULL);
        return;
    }
    (void)pthread_rwlock_wrlock(&adaptor->calls);
    adaptor->stopping = true;
    (void)pthread_rwlock_unlock(&adaptor->calls);
    client_stop(zh->client);
    (void)pthread_mutex_lock(&adaptor->lock);
    adaptor->closing = true;
    adaptor->orphan = orphan;
    (void)pthread_cond_broadcast(&adaptor->some);
    (void)pthread_mutex_unlock(&adaptor->lock);
    if (orphan) {
        (void)pthread_detach(pthread_self());
        return;
    }
    (void)pthread_join(adaptor->thread, NULL);
    client_destroy(zh->client);
    destroy_adaptor(zh);
    handle_free(zh);
}
