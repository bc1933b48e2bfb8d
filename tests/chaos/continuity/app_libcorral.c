/* The libcorral applications of the continuity test. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <corral/recipes.h>

#include "app.h"

static struct corral *client;
static struct corral_queue *queue;
static struct corral_item *_Atomic taken;
static atomic_bool joined, stale = true;
static atomic_int barrier_code;
static sem_t barrier_done;

bool session_expired(void)
{
    return corral_state(client) == CORRAL_STATE_EXPIRED;
}

static void work_until_busy(void)
{
    report("ready", 0);
    while (!busy && next_step()) {
    }
}

static bool read_if_busy(void)
{
    return !busy || succeeded(corral_exists_wait(client, cell, NULL, NULL));
}

static void on_ownership(void *arg, int code)
{
    (void)arg;
    joined = code == CORRAL_OK;
    if (code == CORRAL_LOST) {
        report("lost", 1);
    }
}

static void run_holder(const char *path, enum corral_claim_kind kind)
{
    struct corral_claim_options options = {.kind = kind,
                                           .changed = on_ownership};
    struct corral_claim *claim;

    corral_claim_create(client, path, &options, &claim);
    do {
        if (!corral_claim_held(claim)) {
            succeeded(corral_claim_acquire_wait(claim, CORRAL_WAIT_FOREVER));
        }
        if (read_if_busy() && corral_claim_held(claim)) {
            report("ok", 0);
        }
    } while (next_step());
    corral_claim_destroy(claim);
}

static void run_member(const char *path)
{
    struct corral_member *member;

    corral_member_join(client, path, "member", "", 0, on_ownership, NULL,
                       &member);
    while (next_step()) {
        if (read_if_busy() && joined) {
            report("ok", 0);
        }
    }
    corral_member_leave(member);
}

/* Repeats a failed take from its callback, as the API permits. */
static void on_item(void *arg, int code, struct corral_item *item)
{
    if (succeeded(code)) {
        taken = item;
        sem_post(&wakeup);
    } else if (code == CORRAL_LOST || code == CORRAL_CONNECTION_LOSS) {
        corral_queue_take(queue, CORRAL_WAIT_FOREVER, on_item, arg);
    }
}

static void run_worker(bool long_job)
{
    corral_queue_create(client, cell, &queue);
    corral_queue_take(queue, CORRAL_WAIT_FOREVER, on_item, NULL);
    while (next_step()) {
        struct corral_item *item = atomic_exchange(&taken, NULL);

        if (item == NULL) {
            continue;
        }
        /* The number of a job is followed by a newline. */
        report("job", atoi(corral_item_data(item, NULL)));
        if (long_job) {
            work_until_busy();
        }
        if (succeeded(corral_item_finish_wait(item))) {
            report("ok", 0);
        }
        corral_queue_take(queue, CORRAL_WAIT_FOREVER, on_item, NULL);
    }
    corral_queue_destroy(queue);
}

static void on_passed(void *arg, int code)
{
    (void)arg;
    if (!succeeded(code)) {
        barrier_code = code;
    }
    sem_post(&barrier_done);
}

/* Lets both members enter or leave. Returns true if both have succeeded. */
static bool pass_barrier(struct corral_double_barrier *members[2],
                         int (*call)(struct corral_double_barrier *, int,
                                     corral_code_fn *, void *))
{
    barrier_code = CORRAL_OK;
    for (int i = 0; i < 2; i++) {
        int code =
            call(members[i], 2 * corral_timeout_ms(client), on_passed, NULL);

        if (code != CORRAL_OK) {
            on_passed(NULL, code);
        }
    }
    for (int done = 0; done < 2;) {
        done += sem_wait(&barrier_done) == 0;
    }
    return barrier_code == CORRAL_OK;
}

static void run_barrier(const char *path)
{
    while (next_step()) {
        struct corral_double_barrier *members[2];

        corral_double_barrier_create(client, path, 2, &members[0]);
        corral_double_barrier_create(client, path, 2, &members[1]);
        if (pass_barrier(members, corral_double_barrier_enter)) {
            report("ok", 0);
            next_step();
            work_until_busy();
            if (pass_barrier(members, corral_double_barrier_leave)) {
                report("ok", 0);
            }
        }
        corral_double_barrier_destroy(members[0]);
        corral_double_barrier_destroy(members[1]);
    }
}

static void on_event(void *arg, const struct corral_event *event)
{
    (void)arg;
    if (event->type == CORRAL_EVENT_DATA) {
        report("event", 1);
    }
    if (event->state == CORRAL_STATE_CONNECTED) {
        stale = true;
        sem_post(&wakeup);
    }
}

/* Frees the result of a call. Returns the znode's version, or -1 on error. */
static int take_version(int code, struct corral_result **result)
{
    int version = succeeded(code) ? (*result)->stat->version : -1;

    corral_result_free(*result);
    return version;
}

static void run_watcher(void)
{
    struct corral_watch watch = {.fn = on_event, .session_events = true};
    int seen = -1;

    if (!succeeded(corral_add_watch_wait(client, cell, CORRAL_WATCH_PERSISTENT,
                                         &watch))) {
        return;
    }
    while (next_step()) {
        if (atomic_exchange(&stale, false)) {
            struct corral_result *result = NULL;
            int version = take_version(
                corral_get_wait(client, cell, NULL, &result), &result);

            if (version > seen) {
                seen = version;
                report("ok", version);
            }
        }
    }
}

static int write_cell(void)
{
    struct corral_result *result = NULL;

    return take_version(corral_set_wait(client, cell, "x", 1, -1, &result),
                        &result);
}

static void run_application(void)
{
    char path[PATH_SIZE];

    snprintf(path, sizeof(path), "%s/%d", cell,
             strstr(cell, ".lock.") ? life : 0);
    if (strstr(cell, ".lock.")) {
        run_holder(path, CORRAL_LOCK);
    } else if (strstr(cell, ".leader.")) {
        run_holder(path, CORRAL_LEADER);
    } else if (strstr(cell, ".member.")) {
        run_member(path);
    } else if (strstr(cell, ".barrier.")) {
        run_barrier(path);
    } else if (strstr(cell, ".watcher.")) {
        run_watcher();
    } else if (strstr(cell, ".writer.")) {
        run_writer(write_cell);
    } else {
        run_worker(strstr(cell, ".job.") != NULL);
    }
}

void run_session(const char *hosts, int timeout_ms, const char *tls_ca)
{
    struct corral_options options = {
        .hosts = hosts,
        .timeout_ms = timeout_ms,
        .tls = tls_ca != NULL ? CORRAL_TLS_ON : CORRAL_TLS_OFF,
        .tls_ca = tls_ca,
    };

    options.renew_session = true;
    sem_init(&barrier_done, 0, 0);
    if (corral_open(&options, &client) != CORRAL_OK ||
        corral_connect_wait(client, timeout_ms) != CORRAL_OK) {
        _exit(1);
    }
    run_application();
    corral_close(client);
}
