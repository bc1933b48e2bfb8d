/* Implements the recipe workloads that only tests/bench/interfaces.py uses. */
#include "libcorral_driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LEASES = 3, NAME_SIZE = 16, SHARES_PER_MEMBER = 8 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static sem_t events; /* The callbacks post this semaphore. */

#define ALLOCATE(count, type) ((type *)allocate((size_t)(count), sizeof(type)))

static void *allocate(size_t count, size_t size)
{
    void *memory = calloc(count, size);

    must_have(memory != NULL, "allocate memory");
    return memory;
}

static void count_concurrently(struct run *run)
{
    pthread_mutex_lock(&mutex);
    if (!run->stopped) {
        count_operation(run);
    }
    pthread_mutex_unlock(&mutex);
}

static void post_event(void *arg, int code)
{
    (void)arg;
    must(code, "an asynchronous call");
    sem_post(&events);
}

static void wait_for_events(int count)
{
    for (int i = 0; i < count; i++) {
        sem_wait(&events);
    }
}

static struct corral *session_of(const struct run *run, int participant)
{
    return run->sessions[participant % run->sessions_count];
}

/* Runs SIZE threads. The warm-up lasts until all of them are under way. */
static void run_threads(struct run *run, void *(*work)(void *))
{
    run->phase_min = 2L * run->size;
    wait_for_go();
    join_workers(run, start_workers(run, work));
}

/* ---- locks --------------------------------------------------------------- */

/* Acquires and releases a lock, of which it occupies `weight` out of `capacity`
 * units while it is the holder. */
static void *contend(const struct worker *worker, enum corral_claim_kind kind,
                     int weight, int capacity)
{
    struct run *run = worker->run;
    const struct corral_claim_options options = {.kind = kind,
                                                 .leases = LEASES};
    struct corral_claim *claim;

    must(corral_claim_create(worker->session, run->path, &options, &claim),
         "create a lock");
    while (!run->stopped) {
        must(corral_claim_acquire_wait(claim, CORRAL_WAIT_FOREVER), "acquire");
        verify(atomic_fetch_add(&run->holders, weight) + weight <= capacity,
               "too many holders");
        count_concurrently(run);
        run->holders -= weight;
        must(corral_claim_release_wait(claim), "release");
    }
    corral_claim_destroy(claim);
    return NULL;
}

static void *lease(void *worker)
{
    return contend(worker, CORRAL_SEMAPHORE, 1, LEASES);
}

static void *read_or_write(void *arg)
{
    const struct worker *worker = arg;
    int all = worker->run->size;

    return worker->index % 4 == 0 ? contend(worker, CORRAL_WRITE_LOCK, all, all)
                                  : contend(worker, CORRAL_READ_LOCK, 1, all);
}

static void *campaign(void *worker)
{
    return contend(worker, CORRAL_LEADER, 1, 1);
}

static void run_semaphore(struct run *run)
{
    run_threads(run, lease);
}

static void run_read_write(struct run *run)
{
    run_threads(run, read_or_write);
}

static void run_election(struct run *run)
{
    run_threads(run, campaign);
}

static void leader_changed(void *arg, const struct corral_result *result)
{
    if (result->code != CORRAL_NO_NODE) {
        post_event(arg, result->code);
    }
}

static void run_leader_watch(struct run *run)
{
    struct corral_leader_watch *watch;

    must(corral_leader_watch_create(run->sessions[0], run->path, leader_changed,
                                    NULL, &watch),
         "watch the leader");
    run_election(run);
    corral_leader_watch_destroy(watch);
    verify(sem_trywait(&events) == 0, "no leader was reported");
}

/* Applies multis of SIZE writes under a lock. */
static void run_guarded(struct run *run)
{
    struct corral_op *ops = ALLOCATE(run->size, struct corral_op);
    struct corral_claim *lock;
    char path[PATH_SIZE + 8];

    snprintf(path, sizeof(path), "%s/lock", run->path);
    must(corral_lock(run->sessions[0], path, &lock), "acquire");
    for (int i = 0; i < run->size; i++) {
        ops[i] = (struct corral_op){.type = CORRAL_OP_SET,
                                    .path = run->path,
                                    .data = path,
                                    .len = strlen(path),
                                    .version = -1};
    }
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        struct corral_result *result;

        must(corral_guarded_multi_wait(lock, NULL, ops, (size_t)run->size,
                                       &result),
             "multi");
        verify(result->parts[run->size - 1].stat->version ==
                   (run->total + 1) * run->size,
               "a write is missing");
        corral_result_free(result);
    }
    must(corral_unlock(lock), "release");
    free(ops);
}

/* ---- queues, barriers and counters --------------------------------------- */

/* Puts, takes and finishes items of SIZE bytes. */
static void run_large_items(struct run *run)
{
    char *data = ALLOCATE(run->size, char);
    struct corral_queue *queue;

    must(corral_queue_create(run->sessions[0], run->path, &queue),
         "create a queue");
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        struct corral_item *item;
        size_t len;

        must(corral_queue_put_wait(queue, data, (size_t)run->size, PRIORITY),
             "put");
        must(corral_queue_take_wait(queue, CORRAL_WAIT_FOREVER, &item), "take");
        corral_item_data(item, &len);
        verify(len == (size_t)run->size, "the item is incomplete");
        must(corral_item_finish_wait(item), "finish");
    }
    corral_queue_destroy(queue);
    free(data);
}

/* Puts an item, and moves the oldest item to the queue of failed items. */
static void run_failures(struct run *run)
{
    const struct corral_queue_options options = {.max_attempts = 3};
    struct corral_queue *queue;

    must(corral_queue_open(run->sessions[0], run->path, &options, &queue),
         "create a queue");
    run->phase_min = 3;
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        struct corral_item *item;

        must(corral_queue_put_wait(queue, "job", 3, PRIORITY), "put");
        must(corral_queue_take_wait(queue, CORRAL_WAIT_FOREVER, &item), "take");
        must(corral_item_fail_wait(item), "fail");
    }
    verify(corral_queue_count_wait(queue) == run->size, "an item remained");
    corral_queue_destroy(queue);
}

/* Raises a barrier, and lifts it for SIZE waiters. */
static void run_gate(struct run *run)
{
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        must(corral_barrier_raise_wait(run->sessions[0], run->path), "raise");
        for (int i = 0; i < run->size; i++) {
            must(corral_sync_wait(session_of(run, i), run->path), "sync");
            must(corral_barrier_await(session_of(run, i), run->path,
                                      CORRAL_WAIT_FOREVER, post_event, NULL),
                 "wait");
        }
        verify(sem_trywait(&events) != 0, "a waiter passed early");
        must(corral_barrier_lift_wait(run->sessions[0], run->path), "lift");
        wait_for_events(run->size);
    }
}

static void *add(void *arg)
{
    const struct worker *worker = arg;
    struct run *run = worker->run;
    int64_t value;

    while (!run->stopped) {
        must(corral_counter_add_wait(worker->session, run->path,
                                     CORRAL_LAYOUT_KAZOO, 1, &value),
             "add");
        run->next_item++;
        count_concurrently(run);
    }
    return NULL;
}

static void run_counter(struct run *run)
{
    int64_t value;

    run_threads(run, add);
    must(corral_counter_add_wait(run->sessions[0], run->path,
                                 CORRAL_LAYOUT_KAZOO, 0, &value),
         "read the counter");
    verify(value == run->next_item, "the counter is wrong");
}

/* ---- groups and partitions ----------------------------------------------- */

static void member_changed(void *arg, enum corral_member_change change,
                           const char *name, const void *data, size_t len)
{
    (void)name;
    (void)data;
    (void)len;
    if (change == CORRAL_MEMBER_CHANGED || change == CORRAL_MEMBERS_KNOWN) {
        post_event(arg, CORRAL_OK);
    }
}

/* Changes the data of one of SIZE members, and waits for an observer. */
static void run_member_set(struct run *run)
{
    struct corral_member **members =
        ALLOCATE(run->size, struct corral_member *);
    struct corral_group *group;

    for (int i = 0; i < run->size; i++) {
        char name[NAME_SIZE];

        snprintf(name, sizeof(name), "m%d", i);
        members[i] = join(run->sessions[0], run->path, name);
    }
    must(corral_group_subscribe(run->sessions[1], run->path, member_changed,
                                post_event, NULL, &group),
         "watch the group");
    wait_for_events(1);
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        must(corral_member_set_wait(members[run->total % run->size],
                                    &run->total, sizeof(run->total)),
             "set");
        wait_for_events(1);
    }
    corral_group_destroy(group);
    for (int i = 0; i < run->size; i++) {
        corral_member_leave(members[i]);
    }
    free(members);
}

struct job_member {
    struct run *run;
    struct corral_partition *partition;
    int held;
};

static pthread_cond_t shares_changed = PTHREAD_COND_INITIALIZER;

static void share_changed(void *arg, enum corral_share_change change, int share)
{
    struct job_member *member = arg;
    int gained = change == CORRAL_SHARE_TAKEN ? 1 : -1;

    verify(change != CORRAL_SHARE_LOST, "a partition was lost");
    pthread_mutex_lock(&mutex);
    member->held += gained;
    member->run->holders += gained;
    if (change == CORRAL_SHARE_ASKED && member->partition != NULL) {
        must(corral_partition_give(member->partition, share, NULL, NULL),
             "give");
    }
    pthread_cond_signal(&shares_changed);
    pthread_mutex_unlock(&mutex);
}

/* Waits until all partitions are held, and each member has its fair number. */
static void wait_for_balance(struct run *run, const struct job_member *members,
                             int count, int shares)
{
    pthread_mutex_lock(&mutex);
    for (int i = 0; i < count; i++) {
        while (run->holders != shares || members[i].held < shares / count) {
            pthread_cond_wait(&shares_changed, &mutex);
        }
    }
    pthread_mutex_unlock(&mutex);
}

static void join_job(struct run *run, struct job_member *members, int index,
                     int shares)
{
    struct job_member *member = &members[index];
    const struct corral_partition_options options = {
        .count = shares, .changed = share_changed, .arg = member};
    struct corral_partition *partition;

    *member = (struct job_member){.run = run};
    must(corral_partition_join(session_of(run, index), run->path, &options,
                               &partition),
         "join");
    pthread_mutex_lock(&mutex);
    member->partition = partition;
    pthread_mutex_unlock(&mutex);
    wait_for_balance(run, members, index + 1, shares);
}

static void leave_job(struct run *run, struct job_member *member)
{
    struct corral_partition *partition = member->partition;

    pthread_mutex_lock(&mutex);
    member->partition = NULL;
    pthread_mutex_unlock(&mutex);
    corral_partition_leave(partition);
    pthread_mutex_lock(&mutex);
    run->holders -= member->held;
    pthread_mutex_unlock(&mutex);
}

/* Lets the last of `count` members join and leave. */
static void rebalance(struct run *run, int count, int shares)
{
    struct job_member *members = ALLOCATE(count, struct job_member);

    for (int i = 0; i < count - 1; i++) {
        join_job(run, members, i, shares);
    }
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        join_job(run, members, count - 1, shares);
        leave_job(run, &members[count - 1]);
        wait_for_balance(run, members, count - 1, shares);
    }
    for (int i = 0; i < count - 1; i++) {
        leave_job(run, &members[i]);
    }
    free(members);
}

static void run_partitions(struct run *run)
{
    rebalance(run, 2, run->size);
}

static void run_job_members(struct run *run)
{
    rebalance(run, run->size, run->size * SHARES_PER_MEMBER);
}

/* ---- reads of SIZE znodes that the script has created -------------------- */

static void run_children_data(struct run *run)
{
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        struct corral_result *result;

        must(corral_children_data_wait(run->sessions[0], run->path, &result),
             "list");
        verify(result->parts_count == (size_t)run->size &&
                   result->parts[0].data_len > 0,
               "a child is missing");
        corral_result_free(result);
    }
}

static void cache_changed(void *arg, enum corral_cache_change change,
                          const char *path, const void *data, size_t len,
                          const struct corral_stat *stat)
{
    (void)data;
    (void)len;
    (void)stat;
    if (change != CORRAL_CACHE_STALE && path != NULL &&
        strstr(path, "/visitor") != NULL) {
        post_event(arg, CORRAL_OK);
    }
}

static struct corral_cache *load_cache(struct run *run)
{
    struct corral_cache *cache;

    must(corral_cache_create(run->sessions[0], run->path, cache_changed, NULL,
                             &cache),
         "create a cache");
    must(corral_cache_wait(cache, CORRAL_WAIT_FOREVER), "load");
    verify(corral_cache_count(cache) == (size_t)run->size + 1,
           "a znode is missing");
    return cache;
}

static void run_cache_load(struct run *run)
{
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        corral_cache_destroy(load_cache(run));
    }
}

/* Creates, reads from the cache and deletes a child of the cached znode. */
static void run_cache_update(struct run *run)
{
    struct corral_cache *cache = load_cache(run);
    char path[PATH_SIZE + NAME_SIZE];

    snprintf(path, sizeof(path), "%s/visitor", run->path);
    for (wait_for_go(); !run->stopped; count_operation(run)) {
        struct corral_result *result;

        must(corral_create_wait(run->sessions[1], path, "x", 1, NULL, NULL),
             "create");
        wait_for_events(1);
        must(corral_cache_get(cache, path, &result), "read the cache");
        corral_result_free(result);
        must(corral_delete_wait(run->sessions[1], path, -1), "delete");
        wait_for_events(1);
    }
    corral_cache_destroy(cache);
}

void run_other_workload(struct run *run)
{
    static const struct {
        const char *name;
        void (*run)(struct run *);
    } workloads[] = {
        {"semaphore", run_semaphore},
        {"read-write", run_read_write},
        {"election", run_election},
        {"leader-watch", run_leader_watch},
        {"guarded", run_guarded},
        {"large-items", run_large_items},
        {"failures", run_failures},
        {"gate", run_gate},
        {"counter", run_counter},
        {"member-set", run_member_set},
        {"partitions", run_partitions},
        {"job-members", run_job_members},
        {"children-data", run_children_data},
        {"cache-load", run_cache_load},
        {"cache-update", run_cache_update},
    };

    for (size_t i = 0; i < sizeof(workloads) / sizeof(*workloads); i++) {
        if (strcmp(run->recipe, workloads[i].name) == 0) {
            sem_init(&events, 0, 0);
            workloads[i].run(run);
            sem_destroy(&events);
            return;
        }
    }
    must(CORRAL_BAD_ARGUMENTS, run->recipe);
}
