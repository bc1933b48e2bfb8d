/* Runs blocking work on a detached thread, and reports its completion to the
 * listener thread. */
#include "http/gateway/background.h"

#include <pthread.h>

#include "base/mem.h"
#include "http/gateway/gateway_internal.h"
#include "io/thread.h"

struct background {
    /* NULL if the work was abandoned. Protected by the lock. */
    struct http *http;
    /* the owner's pointer to this struct; accessed only on the listener
     * thread */
    struct background **slot;
    struct background_work work;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void free_background(struct background *background)
{
    background->work.free(background->work.arg);
    mem_free(background);
}

static void complete_work(void *arg)
{
    struct background *background = arg;

    if (background->http != NULL) {
        *background->slot = NULL;
        background->work.done(background->work.arg);
    }
    free_background(background);
}

static void *worker_thread_main(void *arg)
{
    struct background *background = arg;
    bool wanted;

    background->work.run(background->work.arg);
    (void)pthread_mutex_lock(&lock);
    wanted = background->http != NULL;
    if (wanted) {
        http_post(background->http, complete_work, background);
    }
    (void)pthread_mutex_unlock(&lock);
    if (!wanted) {
        free_background(background);
    }
    return NULL;
}

void background_start(struct background **slot, const struct gateway *gateway,
                      const struct background_work *work)
{
    struct background *background = MEM_NEW(struct background);
    pthread_t thread;

    *background = (struct background){gateway->http, slot, *work};
    *slot = background;
    if (!gateway->stopping &&
        thread_try_start(&thread, worker_thread_main, background)) {
        (void)pthread_detach(thread);
    } else {
        complete_work(background);
    }
}

void background_abandon(struct background **slot)
{
    struct background *background = *slot;

    if (background != NULL) {
        /* Clear the slot first, because it may be inside arg, which the worker
         * can free as soon as the work is abandoned. */
        *slot = NULL;
        (void)pthread_mutex_lock(&lock);
        background->http = NULL;
        (void)pthread_mutex_unlock(&lock);
    }
}
