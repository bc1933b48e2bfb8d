/* Tests the disk thread under TSan, with a store that only records its calls.
 * This is a plain program, because Criterion cannot run under TSan.
 *
 * Results arrive in order and exactly once. All queued appends form one batch.
 * The log queue has priority, but a slow operation waits at most 50 ms. A
 * checkpoint operation runs concurrently with the log and does not delay it.
 * A checkpoint or a read that is not urgent waits for the earlier appends. A
 * barrier waits for both queues and blocks both. Idle tasks run when the disk
 * is idle. Corruption is marked after all other operations. A failed write
 * terminates the process before any other result is delivered. A deferred
 * append does not wake the event loop. A slow inline sync does not block the
 * event loop. */
#include <event2/event.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "server/disk/disk.h"

/* ---- the store ---- */

struct call {
    enum store_op_type type;
    uint64_t seq;
    size_t batch; /* the size of the call's batch */
};

struct store {
    pthread_mutex_t mutex;
    pthread_cond_t go;
    bool held;        /* store_run() must block */
    bool inside;      /* store_run() is running */
    bool beside_held; /* store_run_checkpoint() must block */
    bool beside;      /* a checkpoint operation is running */
    int append_ms;    /* the duration of a batch of appends */
    uint64_t fail_seq;
    struct call calls[100000];
    size_t count;
    size_t idles, tidied;
    size_t marked_behind; /* calls before the corruption mark; 0: no mark */
};

static void write_down(struct store *store, const struct store_op *ops,
                       size_t count, struct store_result *results)
{
    for (size_t i = 0; i < count; i++) {
        CHECK(store->count < 100000);
        store->calls[store->count++] =
            (struct call){ops[i].type, ops[i].seq, count};
        results[i] = (struct store_result){
            .type = ops[i].type, .owner = ops[i].owner, .seq = ops[i].seq};
        if (ops[i].seq != 0 && ops[i].seq == store->fail_seq) {
            results[i].err = ERR_IO;
        }
        if (ops[i].type == STORE_READ_SNAP) {
            results[i].payload = blob_copy(SLICE_LITERAL("chunk"));
        }
        if (ops[i].payload != NULL) { /* This thread may read the payload. */
            CHECK(blob_bytes(ops[i].payload).len == 3);
        }
    }
}

void store_run(struct store *store, const struct store_op *ops, size_t count,
               struct store_result *results)
{
    if (store->append_ms > 0 && ops[0].type == STORE_APPEND) {
        (void)poll(NULL, 0, store->append_ms);
    }
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->inside = true;
    CHECK(pthread_cond_broadcast(&store->go) == 0);
    while (store->held) {
        CHECK(pthread_cond_wait(&store->go, &store->mutex) == 0);
    }
    store->inside = false;
    write_down(store, ops, count, results);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

bool store_is_checkpoint_op(enum store_op_type type)
{
    return type == STORE_CHECKPOINT || type == STORE_READ_SNAP ||
           type == STORE_SNAP_CHUNK;
}

void store_run_checkpoint(struct store *store, const struct store_op *op,
                          struct store_result *result)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->beside = true;
    CHECK(pthread_cond_broadcast(&store->go) == 0);
    while (store->beside_held) {
        CHECK(pthread_cond_wait(&store->go, &store->mutex) == 0);
    }
    write_down(store, op, 1, result);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

void store_finish_checkpoint(struct store *store, const struct store_op *op,
                             struct store_result *result)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    CHECK(result->seq == op->seq);
    store->beside = false;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

int store_run_idle_tasks(struct store *store)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->idles++;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    return 0;
}

/* Runs even under load, but never during a checkpoint operation. */
int store_do_maintenance(struct store *store)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    CHECK(!store->beside);
    store->tidied++;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    return 0;
}

void store_space(struct store *store, struct store_space *space)
{
    (void)store;
    *space = (struct store_space){.free_bytes = 7, .low = true};
}

bool store_space_is_stale(const struct store *store)
{
    (void)store;
    return false;
}

const char *store_failure(const struct store *store)
{
    (void)store;
    return "the disk is made of cheese";
}

int store_mark_corrupt(struct store *store)
{
    store->marked_behind = store->count;
    return 0;
}

int store_mark_replaced(struct store *store)
{
    return store_mark_corrupt(store);
}

void store_close(struct store *store)
{
    CHECK(pthread_cond_destroy(&store->go) == 0);
    CHECK(pthread_mutex_destroy(&store->mutex) == 0);
}

static struct store *store_new(void)
{
    struct store *store = MEM_NEW(struct store);

    CHECK(pthread_mutex_init(&store->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&store->go, NULL) == 0);
    return store;
}

/* Keeps the disk thread inside store_run(), so that more can queue up. */
static void hold(struct store *store)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->held = true;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

static void hold_checkpoints(struct store *store, bool held)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->beside_held = held;
    CHECK(pthread_cond_broadcast(&store->go) == 0);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

static void wait_inside(struct store *store)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    while (!store->inside) {
        CHECK(pthread_cond_wait(&store->go, &store->mutex) == 0);
    }
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

static void let_go(struct store *store)
{
    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    store->held = false;
    CHECK(pthread_cond_broadcast(&store->go) == 0);
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
}

static void wait_for_calls(struct store *store, size_t count)
{
    size_t now = 0;

    while (now < count) {
        CHECK(pthread_mutex_lock(&store->mutex) == 0);
        now = store->count;
        CHECK(pthread_mutex_unlock(&store->mutex) == 0);
        (void)sched_yield();
    }
}

/* ---- the loop ---- */

/* This owner identifies the results of urgent reads. */
#define URGENT_OWNER STORE_FOR_OBSERVER_MASTER

struct rig {
    struct event_base *base;
    struct store *store;
    struct disk *disk;
    size_t answers;
    unsigned stand_in_runs, adoptions;
    bool stand_in_stops; /* The loop stops while the stand-in runs it. */
    /* the sequence number of the last result from each queue */
    uint64_t log_seq, slow_seq, urgent_seq;
};

static bool is_log(enum store_op_type type)
{
    return type == STORE_APPEND || type == STORE_EPOCHS ||
           type == STORE_TRUNCATE;
}

static void on_done(void *arg, struct store_result *results, size_t count)
{
    struct rig *rig = arg;

    for (size_t i = 0; i < count; i++) {
        uint64_t *last =
            is_log(results[i].type) ? &rig->log_seq : &rig->slow_seq;

        if (results[i].owner == URGENT_OWNER) {
            last = &rig->urgent_seq;
        }
        /* The result of an append also covers the earlier appends. */
        CHECK(results[i].seq == *last + 1 ||
              (results[i].type == STORE_APPEND && results[i].seq > *last));
        rig->answers += results[i].seq - *last;
        *last = results[i].seq;
        blob_unref(results[i].payload);
    }
}

static void rig_init(struct rig *rig)
{
    *rig = (struct rig){.base = event_base_new(), .store = store_new()};
    rig->disk = disk_start(rig->base, rig->store, on_done, rig);
}

static void rig_finish(struct rig *rig)
{
    disk_stop(rig->disk);
    event_base_free(rig->base);
    mem_free(rig->store);
}

static void submit(struct rig *rig, enum store_op_type type, uint64_t seq)
{
    struct store_op op = {.type = type, .seq = seq};

    if (type == STORE_APPEND) {
        op.payload = blob_copy(SLICE_LITERAL("abc"));
    }
    disk_submit(rig->disk, &op, 1);
}

/* Runs one iteration of the event loop. */
static void run_round(struct rig *rig)
{
    bool sleeps = disk_prepare_loop_sleep(rig->disk, false);

    CHECK(event_base_loop(rig->base,
                          EVLOOP_ONCE | (sleeps ? 0 : EVLOOP_NONBLOCK)) == 0);
    disk_collect_results(rig->disk);
}

static void run_some(struct rig *rig, size_t answers)
{
    while (rig->answers < answers) {
        run_round(rig);
    }
    CHECK(rig->answers == answers);
}

static void run_until(struct rig *rig, size_t answers)
{
    run_some(rig, answers);
    CHECK(disk_queued(rig->disk) == 0);
}

/* ---- the tests ---- */

static void results_arrive_in_order_under_load(void)
{
    enum { ROUNDS = 2000, EACH = 8 };
    struct rig rig;
    uint64_t log = 0;
    uint64_t slow = 0;

    rig_init(&rig);
    for (int i = 0; i < ROUNDS; i++) {
        struct store_op ops[EACH] = {0};

        for (int n = 0; n < EACH; n++) {
            bool append = n % 4 != 3;

            ops[n].type = append ? STORE_APPEND : STORE_READ_SNAP;
            ops[n].seq = append ? ++log : ++slow;
            ops[n].payload = append ? blob_copy(SLICE_LITERAL("abc")) : NULL;
        }
        disk_submit(rig.disk, ops, EACH);
        disk_collect_results(rig.disk);
    }
    run_until(&rig, (size_t)ROUNDS * EACH);
    CHECK(rig.log_seq == log);
    CHECK(rig.slow_seq == slow);
    rig_finish(&rig);
}

static void queued_operations_run_as_one_batch(void)
{
    struct rig rig;

    rig_init(&rig);
    hold(rig.store);
    submit(&rig, STORE_APPEND, 1);
    wait_inside(rig.store);
    for (uint64_t seq = 2; seq <= 101; seq++) {
        submit(&rig, STORE_APPEND, seq);
    }
    let_go(rig.store);
    run_until(&rig, 101);
    for (size_t i = 1; i < 101; i++) {
        CHECK(rig.store->calls[i].batch == 100);
    }
    rig_finish(&rig);
}

static void log_writes_overtake_slow_operations(void)
{
    struct rig rig;

    rig_init(&rig);
    hold(rig.store);
    submit(&rig, STORE_APPEND, 1);
    wait_inside(rig.store);
    submit(&rig, STORE_READ_LOG, 1);
    submit(&rig, STORE_PURGE, 2);
    submit(&rig, STORE_APPEND, 2);
    submit(&rig, STORE_EPOCHS, 3);
    let_go(rig.store);
    run_until(&rig, 5);
    CHECK(rig.store->calls[1].type == STORE_APPEND);
    CHECK(rig.store->calls[2].type == STORE_EPOCHS);
    CHECK(rig.store->calls[2].batch == 2);
    CHECK(rig.store->calls[3].type == STORE_READ_LOG);
    CHECK(rig.store->calls[3].batch == 1);
    rig_finish(&rig);
}

/* A checkpoint may take arbitrarily long. Checkpoint operations run in order,
 * and a barrier waits for them. */
static void log_writes_do_not_wait_for_a_checkpoint(void)
{
    struct rig rig;

    rig_init(&rig);
    hold_checkpoints(rig.store, true);
    submit(&rig, STORE_CHECKPOINT, 1);
    submit(&rig, STORE_READ_SNAP, 2);
    submit(&rig, STORE_PURGE, 3);
    for (uint64_t seq = 1; seq <= 100; seq++) {
        submit(&rig, STORE_APPEND, seq);
        run_some(&rig, seq);
    }
    submit(&rig, STORE_TRUNCATE, 101);
    submit(&rig, STORE_APPEND, 102);
    CHECK(pthread_mutex_lock(&rig.store->mutex) == 0);
    CHECK(rig.store->count == 100);
    rig.store->beside_held = false;
    CHECK(pthread_cond_broadcast(&rig.store->go) == 0);
    CHECK(pthread_mutex_unlock(&rig.store->mutex) == 0);
    run_until(&rig, 105);
    CHECK(rig.store->calls[100].type == STORE_CHECKPOINT);
    CHECK(rig.store->calls[101].type == STORE_READ_SNAP);
    CHECK(rig.store->calls[102].type == STORE_PURGE);
    CHECK(rig.store->calls[103].type == STORE_TRUNCATE);
    CHECK(rig.store->calls[104].type == STORE_APPEND);
    rig_finish(&rig);
}

/* Submits a read that is as large as four appends. */
static void submit_urgent_read(struct rig *rig, uint64_t seq)
{
    struct store_op op = {.type = STORE_READ_LOG,
                          .owner = URGENT_OWNER,
                          .seq = seq,
                          .size_max = 12,
                          .urgent = true};

    disk_submit(rig->disk, &op, 1);
}

static void urgent_reads_overtake_everything_except_barriers(void)
{
    static const struct call expected[] = {
        {STORE_APPEND, 1, 1},  {STORE_READ_LOG, 1, 1},   {STORE_APPEND, 2, 2},
        {STORE_APPEND, 3, 2},  {STORE_APPEND, 4, 3},     {STORE_APPEND, 5, 3},
        {STORE_APPEND, 6, 3},  {STORE_CHECKPOINT, 1, 1}, {STORE_TRUNCATE, 7, 1},
        {STORE_READ_LOG, 2, 1}};
    struct rig rig;

    rig_init(&rig);
    hold_checkpoints(rig.store, true);
    hold(rig.store);
    submit(&rig, STORE_APPEND, 1);
    wait_inside(rig.store);
    submit(&rig, STORE_CHECKPOINT, 1);
    for (uint64_t seq = 2; seq <= 6; seq++) {
        submit(&rig, STORE_APPEND, seq);
    }
    submit_urgent_read(&rig, 1);
    submit(&rig, STORE_TRUNCATE, 7);
    submit_urgent_read(&rig, 2);
    let_go(rig.store);
    run_some(&rig, 7);
    hold_checkpoints(rig.store, false);
    run_until(&rig, 10);
    for (size_t i = 0; i < 10; i++) {
        CHECK(rig.store->calls[i].type == expected[i].type);
        CHECK(rig.store->calls[i].seq == expected[i].seq);
        CHECK(rig.store->calls[i].batch == expected[i].batch);
    }
    rig_finish(&rig);
}

/* The urgent read splits the five queued appends into two batches. The first
 * batch takes longer than the 50 ms for which a slow operation yields to the
 * log, so the operation would otherwise run between the two batches. */
static void a_slow_op_waits_for_all_earlier_appends(enum store_op_type type)
{
    struct rig rig;

    rig_init(&rig);
    rig.store->append_ms = 60;
    hold(rig.store);
    submit(&rig, STORE_APPEND, 1);
    wait_inside(rig.store);
    for (uint64_t seq = 2; seq <= 6; seq++) {
        submit(&rig, STORE_APPEND, seq);
    }
    submit(&rig, type, 1);
    submit_urgent_read(&rig, 1);
    let_go(rig.store);
    run_until(&rig, 8);
    /* Expect append 1, the urgent read, appends 2 and 3, appends 4 to 6, and
     * finally the slow operation. */
    CHECK(rig.store->calls[2].batch == 2);
    CHECK(rig.store->calls[7].type == type);
    rig_finish(&rig);
}

static bool was_tidied(struct store *store)
{
    bool tidied;

    CHECK(pthread_mutex_lock(&store->mutex) == 0);
    tidied = store->tidied > 0;
    CHECK(pthread_mutex_unlock(&store->mutex) == 0);
    return tidied;
}

/* Each result triggers the next append, so the log queue is never empty. */
static void a_slow_op_is_not_starved(void)
{
    struct rig rig;
    int64_t began_ms = clock_monotonic_ms();
    uint64_t seq = 1;

    rig_init(&rig);
    submit(&rig, STORE_PURGE, 1);
    submit(&rig, STORE_APPEND, seq);
    while (rig.slow_seq == 0 || !was_tidied(rig.store)) {
        if (disk_queued(rig.disk) < 2 && seq < 90000) {
            submit(&rig, STORE_APPEND, ++seq);
        }
        disk_collect_results(rig.disk);
        CHECK(clock_monotonic_ms() - began_ms < 20000);
    }
    run_until(&rig, seq + 1);
    rig_finish(&rig);
}

static void a_barrier_orders_the_operations_of_both_queues(void)
{
    static const enum store_op_type expected[] = {
        STORE_APPEND, /* held */
        STORE_APPEND, /* before the barrier: the log queue first */
        STORE_PURGE,  /* then the slow queue */
        STORE_TRUNCATE,   STORE_APPEND, STORE_PURGE,
        STORE_SNAP_BEGIN, STORE_APPEND, STORE_READ_LOG};
    struct rig rig;

    rig_init(&rig);
    hold(rig.store);
    submit(&rig, STORE_APPEND, 1);
    wait_inside(rig.store);
    submit(&rig, STORE_PURGE, 1);
    submit(&rig, STORE_APPEND, 2);
    submit(&rig, STORE_TRUNCATE, 3);
    submit(&rig, STORE_PURGE, 2);
    submit(&rig, STORE_APPEND, 4);
    submit(&rig, STORE_SNAP_BEGIN, 3);
    submit(&rig, STORE_READ_LOG, 4);
    submit(&rig, STORE_APPEND, 5);
    let_go(rig.store);
    run_until(&rig, 9);
    for (size_t i = 0; i < 9; i++) {
        CHECK(rig.store->calls[i].type == expected[i]);
        CHECK(rig.store->calls[i].batch == 1);
    }
    rig_finish(&rig);
}

static void the_store_is_notified_when_the_disk_thread_is_idle(void)
{
    struct rig rig;
    struct store_space space;
    size_t idles = 0;

    rig_init(&rig);
    disk_space(rig.disk, &space);
    CHECK(space.free_bytes == 7);
    CHECK(space.low);
    while (idles < 2) {
        CHECK(pthread_mutex_lock(&rig.store->mutex) == 0);
        idles = rig.store->idles;
        CHECK(pthread_mutex_unlock(&rig.store->mutex) == 0);
        (void)sched_yield();
    }
    rig_finish(&rig);
}

/* Runs the event loop once, and returns true if the disk thread woke it. */
static bool loop_is_woken(struct rig *rig, int flags)
{
    CHECK(event_base_loop(rig->base, EVLOOP_ONCE | flags) == 0);
    return event_base_get_max_events(rig->base, EVENT_BASE_COUNT_ACTIVE, 1) > 0;
}

static void deferred_appends_do_not_wake_the_loop(void)
{
    struct rig rig;

    rig_init(&rig);
    CHECK(disk_prepare_loop_sleep(rig.disk, true));
    for (uint64_t seq = 1; seq <= 3; seq++) {
        submit(&rig, STORE_APPEND, seq);
        wait_for_calls(rig.store, seq);
    }
    CHECK(!loop_is_woken(&rig, EVLOOP_NONBLOCK));
    submit(&rig, STORE_EPOCHS, 4);
    CHECK(loop_is_woken(&rig, 0));
    CHECK(rig.answers == 0);
    disk_collect_results(rig.disk);
    CHECK(rig.answers == 4);
    rig_finish(&rig);
}

static void stopping_completes_all_submitted_operations(void)
{
    struct rig rig;

    rig_init(&rig);
    for (uint64_t seq = 1; seq <= 1000; seq++) {
        submit(&rig, STORE_APPEND, seq);
    }
    submit(&rig, STORE_CHECKPOINT, 1);
    disk_stop(rig.disk);
    CHECK(rig.store->count == 1001);
    CHECK(rig.store->marked_behind == 0);
    event_base_free(rig.base);
    mem_free(rig.store);
}

static void corruption_is_marked_after_all_other_operations(void)
{
    struct rig rig;

    rig_init(&rig);
    submit(&rig, STORE_APPEND, 1);
    submit(&rig, STORE_CHECKPOINT, 1);
    disk_mark_corrupt(rig.disk);
    submit(&rig, STORE_APPEND, 2);
    disk_stop(rig.disk);
    CHECK(rig.store->marked_behind == 3);
    event_base_free(rig.base);
    mem_free(rig.store);
}

static void a_failed_write_terminates_the_process(void)
{
    int status;
    pid_t child = fork();

    CHECK(child >= 0);
    if (child == 0) {
        struct rig rig;

        rig_init(&rig);
        rig.store->fail_seq = 2;
        submit(&rig, STORE_APPEND, 1);
        run_until(&rig, 1);
        submit(&rig, STORE_APPEND, 2);
        run_until(&rig, 2);
        _exit(77); /* The failed write returned a result. */
    }
    CHECK(waitpid(child, &status, 0) == child);
    CHECK(WIFEXITED(status));
    CHECK(WEXITSTATUS(status) == EXIT_FAILURE);
}

/* Runs on the disk thread while the inline sync is blocked. Submits another
 * append, and lets the sync complete. */
static bool stand_in(void *arg)
{
    struct rig *rig = arg;

    if (rig->stand_in_runs++ == 0) {
        CHECK(!disk_sync_inline(rig->disk));
        submit(rig, STORE_APPEND, rig->log_seq + 2);
        let_go(rig->store);
    }
    if (!rig->stand_in_stops) {
        run_round(rig);
    }
    return !rig->stand_in_stops;
}

static void count_adoption(void *arg)
{
    ((struct rig *)arg)->adoptions++;
}

/* Submits the next append, and returns true if it was synced inline. */
static bool append_lightly(struct rig *rig)
{
    struct store_op op = {.type = STORE_APPEND,
                          .seq = rig->log_seq + 1,
                          .payload = blob_copy(SLICE_LITERAL("abc"))};

    disk_submit_or_hold(rig->disk, &op, 1);
    return disk_sync_inline(rig->disk);
}

static void the_disk_thread_runs_the_loop_during_a_slow_inline_sync(bool stops)
{
    struct rig rig;
    uint64_t slow_before;

    rig_init(&rig);
    rig.stand_in_stops = stops;
    disk_set_slow_threshold(rig.disk, 1);
    disk_set_stand_in(rig.disk,
                      &(struct disk_stand_in){stand_in, count_adoption, &rig});
    /* An append is synced inline only after a few quick ones. */
    for (;;) {
        uint64_t seq = rig.log_seq + 1;

        CHECK(seq < 10000);
        slow_before = disk_slow_batches(rig.disk);
        hold(rig.store);
        if (append_lightly(&rig)) {
            run_until(&rig, seq + 1);
            break;
        }
        let_go(rig.store);
        run_until(&rig, seq);
    }
    CHECK(rig.stand_in_runs > 0);
    CHECK(rig.adoptions == 2);
    CHECK(disk_slow_batches(rig.disk) > slow_before);
    rig_finish(&rig);
}

int main(void)
{
    /* The fork comes before any thread. */
    a_failed_write_terminates_the_process();
    results_arrive_in_order_under_load();
    queued_operations_run_as_one_batch();
    log_writes_overtake_slow_operations();
    log_writes_do_not_wait_for_a_checkpoint();
    urgent_reads_overtake_everything_except_barriers();
    a_slow_op_waits_for_all_earlier_appends(STORE_CHECKPOINT);
    a_slow_op_waits_for_all_earlier_appends(STORE_READ_LOG);
    a_slow_op_is_not_starved();
    a_barrier_orders_the_operations_of_both_queues();
    the_store_is_notified_when_the_disk_thread_is_idle();
    deferred_appends_do_not_wake_the_loop();
    the_disk_thread_runs_the_loop_during_a_slow_inline_sync(false);
    the_disk_thread_runs_the_loop_during_a_slow_inline_sync(true);
    stopping_completes_all_submitted_operations();
    corruption_is_marked_after_all_other_operations();
    (void)puts("disk thread: ok");
    return 0;
}
