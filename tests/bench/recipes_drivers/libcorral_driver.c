/* Runs the workloads of tests/bench/recipes.py and recipes_against.py with
 * libcorral. Those scripts describe the workloads, and recipes.py describes the
 * commands on the standard input.
 *
 * Usage: recipes-driver HOST:PORT... */
#include "libcorral_driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static void say(const char *line)
{
    puts(line);
    fflush(stdout);
}

void must(int code, const char *operation)
{
    if (code != CORRAL_OK) {
        printf("error %s: %s %s\n", operation, corral_code_text(code),
               corral_reason());
        fflush(stdout);
        _exit(1);
    }
}

void must_have(bool success, const char *resource)
{
    must(success ? CORRAL_OK : CORRAL_SYSTEM_ERROR, resource);
}

void verify(bool condition, const char *violation)
{
    if (!condition) {
        printf("violation %s\n", violation);
        fflush(stdout);
        _exit(1);
    }
}

static double now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void wait_for_line(void)
{
    char line[16];

    if (fgets(line, sizeof(line), stdin) == NULL) {
        _exit(1);
    }
}

void wait_for_go(void)
{
    say("ready");
    wait_for_line();
}

/* Counts a completed operation, and starts or stops the measurement. */
void count_operation(struct run *run)
{
    double now = now_s();

    if (++run->total == 1) {
        run->warm_at = now + run->warmup_s;
        say("first");
    }
    if (run->total_at_start == 0) {
        if (now >= run->warm_at && run->total >= run->phase_min) {
            run->total_at_start = run->total;
            run->started_at = now;
            say("start");
        }
    } else if (now - run->started_at >= run->measure_s &&
               run->total - run->total_at_start >= run->phase_min) {
        run->stopped = true;
        printf("stop %ld %f\n", run->total - run->total_at_start,
               now - run->started_at);
        fflush(stdout);
    }
}

struct worker *start_workers(struct run *run, void *(*work)(void *))
{
    struct worker *workers = calloc((size_t)run->size, sizeof(*workers));

    must_have(workers != NULL, "allocate the workers");
    for (int i = 0; i < run->size; i++) {
        struct worker *worker = &workers[i];

        worker->run = run;
        worker->session = run->sessions[i % run->sessions_count];
        worker->index = i;
        must_have(pthread_create(&worker->thread, NULL, work, worker) == 0,
                  "create a thread");
    }
    return workers;
}

void join_workers(const struct run *run, struct worker *workers)
{
    for (int i = 0; i < run->size; i++) {
        pthread_join(workers[i].thread, NULL);
    }
    free(workers);
}

static void wait_for_children(struct corral *session, const char *path,
                              int wanted)
{
    for (;;) {
        struct corral_result *result;
        int count;

        must(corral_exists_wait(session, path, NULL, &result), "exists");
        count = result->stat->children_count;
        corral_result_free(result);
        if (count == wanted) {
            return;
        }
        usleep(10000);
    }
}

static void *contend(void *arg)
{
    const struct worker *worker = arg;
    struct run *run = worker->run;
    struct corral_claim *lock;

    must(corral_claim_create(worker->session, run->path, NULL, &lock),
         "create a lock");
    while (!run->stopped) {
        must(corral_claim_acquire_wait(lock, CORRAL_WAIT_FOREVER), "acquire");
        verify(++run->holders == 1, "two contenders hold the lock");
        if (!run->stopped) {
            count_operation(run);
        }
        sched_yield(); /* Give a second holder a chance to be detected. */
        run->holders--;
        must(corral_claim_release_wait(lock), "release");
    }
    corral_claim_destroy(lock);
    return NULL;
}

static void run_lock(struct run *run)
{
    struct corral_claim *gate;
    struct worker *workers;

    must(corral_lock(run->sessions[0], run->path, &gate), "acquire");
    run->holders = 1;
    workers = start_workers(run, contend);
    /* Each contender has two znodes. */
    wait_for_children(run->sessions[0], run->path, 2 * (run->size + 1));
    wait_for_go();
    run->holders--;
    must(corral_unlock(gate), "release");
    join_workers(run, workers);
}

static void format_item(char item[ITEM_SIZE + 1], long number)
{
    snprintf(item, ITEM_SIZE + 1, "%0*ld", ITEM_SIZE, number);
}

static void run_queue(struct run *run)
{
    struct corral_queue *queue;

    must(corral_queue_create(run->sessions[0], run->path, &queue),
         "create a queue");
    wait_for_go();
    while (!run->stopped) {
        char text[ITEM_SIZE + 1];
        struct corral_item *item;
        const void *data;
        size_t len;

        format_item(text, run->first_item + run->total + run->size);
        must(corral_queue_put_wait(queue, text, ITEM_SIZE, PRIORITY), "put");
        must(corral_queue_take_wait(queue, CORRAL_WAIT_FOREVER, &item), "take");
        data = corral_item_data(item, &len);
        format_item(text, run->first_item + run->total);
        verify(len == ITEM_SIZE && memcmp(data, text, len) == 0,
               "an item was skipped or taken twice");
        must(corral_item_finish_wait(item), "finish");
        count_operation(run);
    }
    corral_queue_destroy(queue);
}

static void put_next_item(struct run *run, struct corral_queue *queue)
{
    char text[ITEM_SIZE + 1];

    format_item(text, run->next_item++);
    must(corral_queue_put_wait(queue, text, ITEM_SIZE, PRIORITY), "put");
}

/* Records an item that the caller is about to finish. */
static void record_item(struct run *run, const struct corral_item *item)
{
    char text[ITEM_SIZE + 1] = "";
    long number;

    memcpy(text, corral_item_data(item, NULL), ITEM_SIZE);
    number = atol(text);
    must_have(number < ITEMS_MAX, "record an item");
    verify(!atomic_exchange(&run->finished[number], true),
           "an item was finished twice");
}

static void finish_item(struct run *run, struct corral_item *item)
{
    record_item(run, item);
    must(corral_item_finish_wait(item), "finish");
    pthread_mutex_lock(&run->mutex);
    if (!run->stopped) {
        count_operation(run);
    }
    pthread_mutex_unlock(&run->mutex);
}

static void *process_items(void *arg)
{
    const struct worker *worker = arg;
    struct run *run = worker->run;
    struct corral_queue *queue = run->queues[worker->index];

    while (!run->dismissed) {
        struct corral_item *item;
        double job_end, left;

        /* A timeout is an error, because the queue is never empty. */
        must(corral_queue_take_wait(queue, 2000, &item), "take");
        job_end = now_s() + run->job_ms / 1e3;
        put_next_item(run, queue);
        left = job_end - now_s();
        if (left > 0) {
            usleep((useconds_t)(left * 1e6));
        }
        finish_item(run, item);
    }
    return NULL;
}

/* Creates a handle and makes its first two takes. */
static struct corral_queue *open_queue(struct corral *session, const char *path)
{
    struct corral_queue *queue;

    must(corral_queue_create(session, path, &queue), "create a queue");
    for (int i = 0; i < 2; i++) {
        struct corral_item *item;

        must(corral_queue_take_wait(queue, 0, &item), "take");
        must(corral_item_return_wait(item), "return");
    }
    return queue;
}

static void open_queues(struct run *run)
{
    run->finished = calloc(ITEMS_MAX, sizeof(atomic_bool));
    run->queues =
        calloc((size_t)run->sessions_count, sizeof(struct corral_queue *));
    must_have(run->finished != NULL && run->queues != NULL,
              "allocate the workers' state");
    pthread_mutex_init(&run->mutex, NULL);
    for (int i = 0; i < run->sessions_count; i++) {
        run->queues[i] = open_queue(run->sessions[i], run->path);
    }
}

static void close_queues(struct run *run)
{
    for (int i = 0; i < run->sessions_count; i++) {
        corral_queue_destroy(run->queues[i]);
    }
    pthread_mutex_destroy(&run->mutex);
    free(run->queues);
    free(run->finished);
}

static void run_workers(struct run *run, void *(*work)(void *))
{
    struct worker *workers;

    run->phase_min = 2L * run->size;
    run->next_item = run->first_item;
    open_queues(run);
    wait_for_go();
    workers = start_workers(run, work);
    wait_for_line();
    run->dismissed = true;
    join_workers(run, workers);
    close_queues(run);
}

static void *produce_or_consume(void *arg)
{
    const struct worker *worker = arg;
    struct run *run = worker->run;
    struct corral_queue *queue =
        run->queues[worker->index % run->sessions_count];
    bool produces = worker->index % 2 == 0;

    while (!run->dismissed) {
        struct corral_item *item;
        int code;

        if (produces) {
            sem_wait(&run->capacity);
            put_next_item(run, queue);
            continue;
        }
        code = corral_queue_take_wait(queue, 2000, &item);
        if (code != CORRAL_OPERATION_TIMEOUT) {
            must(code, "take");
            finish_item(run, item);
            sem_post(&run->capacity);
        }
    }
    sem_post(&run->capacity); /* Wake a producer, so that it also stops. */
    return NULL;
}

static void run_flow(struct run *run)
{
    run->size *= 2;
    sem_init(&run->capacity, 0, (unsigned)run->size);
    run_workers(run, produce_or_consume);
}

/* One handle of the drain workload. */
struct drain {
    struct run *run;
    struct corral_queue *queue;
};

static void take_next(struct drain *drain);

static void on_finished(void *arg, int code)
{
    struct drain *drain = arg;
    struct run *run = drain->run;

    must(code, "finish");
    take_next(drain);
    pthread_mutex_lock(&run->mutex);
    if (++run->total == run->first_item) {
        sem_post(&run->drained);
    }
    pthread_mutex_unlock(&run->mutex);
}

static void on_taken(void *arg, int code, struct corral_item *item)
{
    struct drain *drain = arg;

    must(code, "take");
    record_item(drain->run, item);
    must(corral_item_finish(item, on_finished, drain), "finish");
}

static void take_next(struct drain *drain)
{
    if (drain->run->next_item++ < drain->run->first_item) {
        must(corral_queue_take(drain->queue, CORRAL_WAIT_FOREVER, on_taken,
                               drain),
             "take");
    }
}

static void run_drain(struct run *run)
{
    struct drain *drains = calloc((size_t)run->sessions_count, sizeof(*drains));

    must_have(drains != NULL, "allocate the consumers");
    sem_init(&run->drained, 0, 0);
    open_queues(run);
    for (int i = 0; i < run->sessions_count; i++) {
        drains[i] = (struct drain){run, run->queues[i]};
    }
    wait_for_go();
    say("first\nstart");
    run->started_at = now_s();
    for (int i = 0; i < run->size; i++) {
        take_next(&drains[i % run->sessions_count]);
    }
    sem_wait(&run->drained);
    printf("stop %ld %f\n", run->total, now_s() - run->started_at);
    fflush(stdout);
    wait_for_line();
    close_queues(run);
    free(drains);
}

static void observe(void *arg, enum corral_member_change change,
                    const char *name, const void *data, size_t len)
{
    struct run *run = arg;

    (void)data;
    (void)len;
    if (change == CORRAL_MEMBERS_KNOWN) {
        sem_post(&run->seen_all);
    } else if (strcmp(name, "visitor") == 0) {
        verify(change != CORRAL_MEMBER_CHANGED, "a member changed");
        sem_post(change == CORRAL_MEMBER_JOINED ? &run->seen_joined
                                                : &run->seen_left);
    } else {
        verify(change == CORRAL_MEMBER_JOINED, "a resident member left");
    }
}

static void observation_failed(void *arg, int code)
{
    (void)arg;
    must(code, "watch the group");
}

struct corral_member *join(struct corral *session, const char *path,
                           const char *name)
{
    struct corral_member *member;

    must(corral_member_join(session, path, name, name, strlen(name), NULL, NULL,
                            &member),
         "join");
    must(corral_member_wait(member, CORRAL_WAIT_FOREVER), "join");
    return member;
}

static void run_membership(struct run *run)
{
    struct corral_member **residents =
        calloc((size_t)run->size, sizeof(struct corral_member *));
    struct corral_group *group;

    must_have(residents != NULL, "allocate the members");
    sem_init(&run->seen_joined, 0, 0);
    sem_init(&run->seen_left, 0, 0);
    sem_init(&run->seen_all, 0, 0);
    for (int i = 0; i < run->size; i++) {
        char name[32];

        snprintf(name, sizeof(name), "resident-%d", i);
        residents[i] = join(run->sessions[2], run->path, name);
    }
    must(corral_group_subscribe(run->sessions[1], run->path, observe,
                                observation_failed, run, &group),
         "watch the group");
    sem_wait(&run->seen_all);
    wait_for_go();
    while (!run->stopped) {
        struct corral_member *visitor =
            join(run->sessions[0], run->path, "visitor");

        sem_wait(&run->seen_joined);
        verify(sem_trywait(&run->seen_left) != 0, "a member left too early");
        corral_member_leave(visitor);
        sem_wait(&run->seen_left);
        verify(sem_trywait(&run->seen_joined) != 0, "a member joined twice");
        count_operation(run);
    }
    corral_group_destroy(group);
    for (int i = 0; i < run->size; i++) {
        corral_member_leave(residents[i]);
    }
    free(residents);
}

static void *pass_barriers(void *arg)
{
    const struct worker *worker = arg;
    struct run *run = worker->run;

    for (long round = 1; !run->stopped; round++) {
        struct corral_double_barrier *barrier;
        char path[PATH_SIZE + 32];

        snprintf(path, sizeof(path), "%s/%ld", run->path, round);
        must(corral_double_barrier_create(worker->session, path, run->size,
                                          &barrier),
             "create a barrier");
        run->entering++;
        must(corral_double_barrier_enter_wait(barrier, CORRAL_WAIT_FOREVER),
             "enter");
        verify(run->entering >= round * run->size, "a member entered early");
        if (worker->index == 0) {
            count_operation(run);
        }
        pthread_barrier_wait(&run->all_inside);
        run->leaving++;
        must(corral_double_barrier_leave_wait(barrier, CORRAL_WAIT_FOREVER),
             "leave");
        verify(run->leaving >= round * run->size, "a member left early");
        corral_double_barrier_destroy(barrier);
    }
    return NULL;
}

static void run_barrier(struct run *run)
{
    pthread_barrier_init(&run->all_inside, NULL, (unsigned)run->size);
    wait_for_go();
    join_workers(run, start_workers(run, pass_barriers));
    pthread_barrier_destroy(&run->all_inside);
}

static void run_command(struct run *run, char **hosts, int hosts_count)
{
    run->sessions =
        calloc((size_t)run->sessions_count, sizeof(struct corral *));
    must_have(run->sessions != NULL, "allocate the sessions");
    for (int i = 0; i < run->sessions_count; i++) {
        must(corral_connect(hosts[i % hosts_count], SESSION_TIMEOUT_MS,
                            &run->sessions[i]),
             "connect");
    }
    if (strcmp(run->recipe, "lock") == 0) {
        run_lock(run);
    } else if (strcmp(run->recipe, "queue") == 0) {
        run_queue(run);
    } else if (strcmp(run->recipe, "workers") == 0) {
        run_workers(run, process_items);
    } else if (strcmp(run->recipe, "flow") == 0) {
        run_flow(run);
    } else if (strcmp(run->recipe, "drain") == 0) {
        run_drain(run);
    } else if (strcmp(run->recipe, "membership") == 0) {
        run_membership(run);
    } else if (strcmp(run->recipe, "barrier") == 0) {
        run_barrier(run);
    } else {
        run_other_workload(run);
    }
    for (int i = 0; i < run->sessions_count; i++) {
        corral_close(run->sessions[i]);
    }
    free(run->sessions);
    printf("done %ld\n", run->total);
    fflush(stdout);
}

int main(int argc, char **argv)
{
    char line[256];

    if (argc < 2) {
        fputs("usage: recipes-driver HOST:PORT...\n", stderr);
        return 2;
    }
    while (fgets(line, sizeof(line), stdin) != NULL) {
        struct run run = {0};

        if (sscanf(line, "%15s %127s %d %d %ld %lf %lf %d", run.recipe,
                   run.path, &run.size, &run.sessions_count, &run.first_item,
                   &run.warmup_s, &run.measure_s, &run.job_ms) != 8) {
            must(CORRAL_BAD_ARGUMENTS, "parse the command");
        }
        run_command(&run, argv + 1, argc - 1);
    }
    return 0;
}
