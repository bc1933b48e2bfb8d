/* Tests one client that many threads share, against an in-process server. This
 * is a plain program, because Criterion cannot run under TSan.
 *
 * The callback of every request must run exactly once, whichever thread sent
 * the request, even while connections break or the client closes. Watches must
 * be released exactly once, and closing must never hang. */
#include <corral/corral.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "tests/support/fake_server.h"

#define THREADS 4
#define EACH 2000

struct job {
    struct corral *client;
    struct fake *fake;
    _Atomic int *told; /* one for each request */
    _Atomic int asked, answered, released;
    _Atomic int ok, lost, closing;
};

struct mark {
    struct job *job;
    int number;
};

static void on_answer(void *arg, const struct corral_result *result)
{
    struct mark *mark = arg;
    struct job *job = mark->job;

    CHECK(atomic_fetch_add(&job->told[mark->number], 1) == 0);
    switch (result->code) {
        case CORRAL_OK:
            job->ok++;
            break;
        case CORRAL_CONNECTION_LOSS:
            job->lost++;
            break;
        case CORRAL_CLOSING:
            job->closing++;
            break;
        default:
            CHECK(false);
    }
    job->answered++;
    mem_free(mark);
}

static void on_change(void *arg, const struct corral_event *event)
{
    (void)arg;
    (void)event;
}

static void on_release(void *arg)
{
    struct mark *mark = arg;

    mark->job->released++;
    mem_free(mark);
}

static struct mark *mark_of(struct job *job, int number)
{
    struct mark *mark = MEM_NEW(struct mark);

    mark->job = job;
    mark->number = number;
    return mark;
}

/* Sends one of several kinds of request. Returns false if the client is
 * closing. */
static bool ask(struct job *job, int number)
{
    struct mark *mark = mark_of(job, number);
    int code;

    switch (number % 4) {
        case 0:
            code = corral_set(job->client, "/a", "x", 1, -1, on_answer, mark);
            break;
        case 1:
            code = corral_create(job->client, "/b", NULL, 0, NULL, on_answer,
                                 mark);
            break;
        case 2: {
            struct corral_watch watch = {.fn = on_change,
                                         .arg = mark_of(job, -1),
                                         .release = on_release};

            code = corral_get(job->client, "/c", &watch, on_answer, mark);
            if (code == CORRAL_OK) {
                break;
            }
            mem_free(watch.arg);
            break;
        }
        default:
            code = corral_get(job->client, "/d", NULL, on_answer, mark);
            break;
    }
    if (code != CORRAL_OK) {
        CHECK(code == CORRAL_CLOSING);
        mem_free(mark);
        return false;
    }
    job->asked++;
    return true;
}

struct share {
    struct job *job;
    int from;
};

static void *ask_share(void *arg)
{
    struct share *share = arg;

    for (int i = 0; i < EACH && ask(share->job, share->from + i); i++) {
    }
    return NULL;
}

static void begin(struct job *job, const struct fake_hooks *hooks)
{
    struct corral_options options = {.timeout_ms = 5000,
                                     .log_level = CORRAL_LOG_ERROR};

    memset(job, 0, sizeof(*job));
    job->told = MEM_ARRAY(_Atomic int, THREADS *EACH);
    job->fake = fake_start(hooks);
    options.hosts = fake_hosts(job->fake);
    CHECK(corral_open(&options, &job->client) == CORRAL_OK);
}

static void ask_from_threads(struct job *job)
{
    struct share shares[THREADS];
    pthread_t threads[THREADS];

    for (int i = 0; i < THREADS; i++) {
        shares[i] = (struct share){job, i * EACH};
        CHECK(pthread_create(&threads[i], NULL, ask_share, &shares[i]) == 0);
    }
    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    CHECK(job->asked == THREADS * EACH);
}

/* Waits until *count reaches wanted. */
static void wait_for(const _Atomic int *count, int wanted)
{
    int64_t until_ms = clock_monotonic_ms() + 30000;
    struct timespec some = {0, 1000000};

    while (atomic_load(count) < wanted) {
        CHECK(clock_monotonic_ms() < until_ms);
        (void)nanosleep(&some, NULL);
    }
}

static void end(struct job *job)
{
    int64_t begun_ms = clock_monotonic_ms();

    corral_close(job->client);
    CHECK(clock_monotonic_ms() - begun_ms < 5000);
    CHECK(job->answered == job->asked);
    CHECK(job->released == job->asked / 4);
    fake_stop(job->fake);
    mem_free((void *)job->told);
}

static void each_request_completes_once(void)
{
    struct job job;

    begin(&job, NULL);
    ask_from_threads(&job);
    wait_for(&job.answered, job.asked);
    CHECK(job.ok == job.asked);
    end(&job);
}

static enum fake_does drop_sometimes(void *arg,
                                     const struct client_request *request)
{
    int *count = arg; /* used only by the fake server's thread */

    (void)request;
    return ++*count % 997 == 0 ? FAKE_HANGS_UP : FAKE_ANSWERS;
}

static void each_request_completes_once_despite_disconnects(void)
{
    int count = 0;
    struct fake_hooks hooks = {.asked = drop_sometimes, .arg = &count};
    struct job job;

    begin(&job, &hooks);
    ask_from_threads(&job);
    wait_for(&job.answered, job.asked);
    CHECK(job.lost > 0);
    CHECK(job.ok > 0);
    end(&job);
}

static enum fake_does keep_silent(void *arg,
                                  const struct client_request *request)
{
    (void)arg;
    return request->op == ZK_OP_SET_DATA ? FAKE_KEEPS_SILENT : FAKE_ANSWERS;
}

/* Closes the client with answered, outstanding and unsent requests. */
static void each_request_completes_once_during_a_close(void)
{
    struct fake_hooks hooks = {.asked = keep_silent};
    struct job job;

    begin(&job, &hooks);
    ask_from_threads(&job);
    end(&job);
    begin(&job, NULL);
    ask_from_threads(&job);
    end(&job);
}

/* ---- closing ------------------------------------------------------------- */

static void close_here(void *arg, const struct corral_result *result)
{
    struct job *job = arg;

    CHECK(result->code == CORRAL_OK);
    corral_close(job->client);
    CHECK(corral_get(job->client, "/a", NULL, NULL, NULL) == CORRAL_CLOSING);
    job->answered++;
}

static void count_release(void *arg)
{
    struct job *job = arg;

    job->released++;
}

static void a_client_can_be_closed_in_a_callback(void)
{
    struct job job;
    struct corral_watch watch = {
        .fn = on_change, .arg = &job, .release = count_release};

    begin(&job, NULL);
    CHECK(corral_get(job.client, "/a", &watch, NULL, NULL) == CORRAL_OK);
    CHECK(corral_get(job.client, "/a", NULL, close_here, &job) == CORRAL_OK);
    wait_for(&job.released, 1);
    CHECK(job.answered == 1);
    fake_stop(job.fake);
    mem_free((void *)job.told);
}

static void tell_closed(void *arg)
{
    (void)sem_post(arg);
}

static void *open_and_close(void *arg)
{
    const char *hosts = arg;
    struct corral_options options = {
        .hosts = hosts, .timeout_ms = 5000, .log_level = CORRAL_LOG_ERROR};
    sem_t closed;

    CHECK(sem_init(&closed, 0, 0) == 0);
    for (int i = 0; i < 60; i++) {
        struct corral *client;

        CHECK(corral_open(&options, &client) == CORRAL_OK);
        if (i % 3 == 0) {
            CHECK(corral_connect_wait(client, 5000) == CORRAL_OK);
        }
        if (i % 4 == 0) {
            CHECK(corral_sync(client, "/", NULL, NULL) == CORRAL_OK);
        }
        if (i % 5 == 0) {
            corral_close_notify(client, tell_closed, &closed);
            CHECK(sem_wait(&closed) == 0);
        } else if (i % 5 == 1) {
            corral_leave(client);
        } else {
            corral_close(client);
        }
    }
    (void)sem_destroy(&closed);
    return NULL;
}

static void threads_can_open_and_close_clients_concurrently(void)
{
    struct fake *fake = fake_start(NULL);
    pthread_t threads[THREADS];

    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_create(&threads[i], NULL, open_and_close,
                             (void *)(uintptr_t)fake_hosts(fake)) == 0);
    }
    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    fake_stop(fake);
}

/* ---- listeners, waits, hosts --------------------------------------------- */

static void count_event(void *arg, const struct corral_event *event)
{
    int *count = arg;

    CHECK(event->type == CORRAL_EVENT_SESSION);
    ++*count;
}

static void *listen_and_wait(void *arg)
{
    struct job *job = arg;

    for (int i = 0; i < 100; i++) {
        int *count = mem_zalloc(sizeof(*count));
        struct corral_listener *listener =
            corral_listen(job->client, count_event, count);
        struct corral_result *result = NULL;
        int code = corral_get_wait(job->client, "/a", NULL, &result);

        CHECK(code == CORRAL_OK || code == CORRAL_CONNECTION_LOSS);
        CHECK(code != CORRAL_OK || result->data_len == 4);
        corral_result_free(result);
        CHECK(corral_time_left_ms(job->client) <= 5000);
        if (i % 25 == 0) {
            fake_drop_all(job->fake);
            CHECK(corral_set_hosts(job->client, fake_hosts(job->fake)) ==
                  CORRAL_OK);
        }
        corral_unlisten(job->client, listener);
        /* The listener can no longer write to the counter. */
        mem_free(count);
    }
    return NULL;
}

static void threads_can_wait_and_add_listeners_concurrently(void)
{
    pthread_t threads[THREADS];
    struct job job;

    begin(&job, NULL);
    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_create(&threads[i], NULL, listen_and_wait, &job) == 0);
    }
    for (int i = 0; i < THREADS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    end(&job);
}

static void beat(void *arg)
{
    struct job *job = arg;

    job->answered++;
    job->asked++;
    corral_post(job->client, 1, beat, job);
}

static void closing_the_client_stops_a_repeating_callback(void)
{
    struct job job;

    begin(&job, NULL);
    corral_post(job.client, 0, beat, &job);
    wait_for(&job.answered, 10);
    job.asked = job.answered = 0;
    corral_close(job.client);
    fake_stop(job.fake);
    mem_free((void *)job.told);
}

int main(void)
{
    each_request_completes_once();
    each_request_completes_once_despite_disconnects();
    each_request_completes_once_during_a_close();
    a_client_can_be_closed_in_a_callback();
    threads_can_open_and_close_clients_concurrently();
    threads_can_wait_and_add_listeners_concurrently();
    closing_the_client_stops_a_repeating_callback();
    (void)printf("client threads: ok\n");
    return 0;
}
