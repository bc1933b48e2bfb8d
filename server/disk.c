/* Runs the store's operations in batches, on a thread of its own. */
#include "server/disk.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/ring.h"
#include "io/thread.h"
#include "server/recent_stats.h"

/* A second thread runs slow operations of the checkpoint, one at a time and in
 * order, so that no sync of the log waits for one of them. Other operations of
 * that lane run on the disk thread, after this time at the latest. */
#define SLOW_WAIT_MS 50
/* store_idle() is called after this time without work. Under load the free
 * space is checked this often, and when store_space_is_old(). */
#define IDLE_MS 100

/* Free disk space counts as changed by this much, or when it falls below or
 * rises above the reserve. */
#define SPACE_STEP ((uint64_t)16 * 1024 * 1024)

/* Most appends that one result acknowledges. */
#define APPENDS_AT_ONCE 128

struct item {
    struct store_op op;
    uint64_t order;   /* as submitted */
    int64_t asked_ms; /* monotonic */
};

struct answer {
    struct store_result result;
    struct blob *payload; /* of the op: dropped on the loop thread */
};

struct answers {
    struct answer *items;
    size_t count, capacity;
};

/* The loop thread's part of a struct disk. */
struct loop_part {
    int64_t warn_ms;       /* 0: never */
    uint64_t slow_batches; /* logged */
    struct recent_syncs syncs;
    size_t queued;
    bool damaged;
    bool space_reported;
    struct store_space space; /* as last reported */
    struct answers taken;
    struct store_result *passed; /* for done */
    size_t passed_capacity;
};

/* The part that all threads use under the mutex. */
struct shared_part {
    pthread_mutex_t mutex;
    enum {
        CHECKPOINTER_IDLE,
        CHECKPOINTER_RUNS,
        CHECKPOINTER_DONE,
        CHECKPOINTER_ENDS
    } checkpointer_state;
    struct ring submitted; /* struct item */
    struct answers answered;
    struct store_space space;
    /* Slowest batch of the log since the last answers; -1: there was none. */
    int64_t slowest_ms;
    bool waiting; /* the disk thread sleeps on work */
    bool stopping;
    bool loop_sleeps; /* and must be woken for results */
    disk_appended_fn *appended;
    void *appended_arg;
};

/* The disk thread's own part. */
struct own_part {
    bool checkpointer_has; /* checkpointer_op has an op without an answer */
    struct ring log, slow, taking; /* struct item */
    struct store_op *ops;
    struct store_result *results;
    size_t ops_capacity, results_capacity;
    size_t fences; /* in both lanes */
    uint64_t next_order;
    int64_t looked_ms; /* at the free space */
    int64_t tidied_ms; /* last call of store_idle() or store_tidy() */
};

struct disk {
    struct store *store;
    struct event event; /* on the eventfd */
    int wake_fd;
    sem_t work, checkpointer_work; /* one post for each sleep */
    disk_done_fn *done;
    void *arg;
    pthread_t thread, checkpointer;
    struct {
        atomic_int tid;
        atomic_uint_fast64_t moves; /* odd: busy */
    } pulses[DISK_THREADS_COUNT];
    struct loop_part loop;
    struct shared_part shared;
    struct own_part own;

    /* The second thread's while it runs, else the disk thread's. */
    struct store_op checkpointer_op;
    struct store_result checkpointer_result;
};

static bool is_good_append(const struct store_result *result)
{
    return result->type == STORE_APPEND && result->err == 0;
}

/* A durable append means that those before it are, too: the last one of a batch
 * is enough. Gives how many results there are. */
static size_t drop_superseded(struct disk *disk, size_t count)
{
    const struct answer *taken = disk->loop.taken.items;
    size_t passed = 0;

    for (size_t i = 0; i < count; i++) {
        blob_unref(taken[i].payload);
        if ((i + 1) % APPENDS_AT_ONCE == 0 || i + 1 == count ||
            !is_good_append(&taken[i].result) ||
            !is_good_append(&taken[i + 1].result)) {
            disk->loop.passed[passed++] = taken[i].result;
        }
    }
    return passed;
}

/* The loop calls disk_take() after each sleep. Nobody reads the eventfd: each
 * write is an edge. */
static void wake_up(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    (void)arg;
}

bool disk_may_sleep(struct disk *disk, disk_appended_fn *appended, void *arg)
{
    bool may;

    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    may = disk->shared.answered.count == 0;
    disk->shared.loop_sleeps = may;
    disk->shared.appended = appended;
    disk->shared.appended_arg = arg;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    return may;
}

void disk_take(struct disk *disk)
{
    struct answers swap;
    int64_t slowest_ms;
    size_t count;

    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    disk->shared.loop_sleeps = false;
    swap = disk->shared.answered;
    disk->shared.answered = disk->loop.taken;
    disk->loop.taken = swap;
    slowest_ms = disk->shared.slowest_ms;
    disk->shared.slowest_ms = -1;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);

    if (slowest_ms >= 0) {
        recent_syncs_add(&disk->loop.syncs, slowest_ms, clock_monotonic_ms());
    }
    if (disk->loop.warn_ms > 0 && slowest_ms > disk->loop.warn_ms) {
        disk->loop.slow_batches++;
        log_event(LOG_WARN, "disk_slow",
                  "what=\"write and sync of the log\" "
                  "ms=%lld",
                  (long long)slowest_ms);
    }
    if (disk->loop.taken.count == 0) {
        return;
    }
    disk->loop.passed =
        mem_grow(disk->loop.passed, &disk->loop.passed_capacity,
                 disk->loop.taken.count, sizeof(*disk->loop.passed));
    CHECK(disk->loop.queued >= disk->loop.taken.count);
    disk->loop.queued -= disk->loop.taken.count;
    count = disk->loop.taken.count;
    disk->loop.taken.count = 0;
    disk->done(disk->arg, disk->loop.passed, drop_superseded(disk, count));
}

/* Unlocks the mutex, and wakes the disk thread if it sleeps. */
static void unlock_with_news(struct disk *disk)
{
    bool waiting = disk->shared.waiting;

    disk->shared.waiting = false;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    if (waiting) {
        CHECK(sem_post(&disk->work) == 0);
    }
}

/* False: there is no more work. */
static bool checkpointer_waits(struct disk *disk)
{
    bool runs;

    while (sem_wait(&disk->checkpointer_work) != 0) {
        CHECK(errno == EINTR);
    }
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    runs = disk->shared.checkpointer_state == CHECKPOINTER_RUNS;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    return runs;
}

static void *run_checkpointer(void *arg)
{
    struct disk *disk = arg;

    atomic_store(&disk->pulses[DISK_CHECKPOINT].tid, portable_gettid());
    while (checkpointer_waits(disk)) {
        atomic_fetch_add(&disk->pulses[DISK_CHECKPOINT].moves, 1);
        store_run_checkpoint(disk->store, &disk->checkpointer_op,
                             &disk->checkpointer_result);
        atomic_fetch_add(&disk->pulses[DISK_CHECKPOINT].moves, 1);
        CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
        disk->shared.checkpointer_state = CHECKPOINTER_DONE;
        unlock_with_news(disk);
    }
    return NULL;
}

static void log_failure(const struct disk *disk)
{
    struct log_line line;

    log_begin(&line, LOG_ERROR, "disk_failed");
    log_text(&line, "reason", store_failure(disk->store));
    log_end(&line);
}

/* A failed disk ends the process. What the loop thread still sends was durable
 * before. */
static void end_if(const struct disk *disk, bool failed)
{
    if (failed) {
        log_failure(disk);
        log_flush();
        _exit(EXIT_FAILURE);
    }
}

/* Passes results to the loop thread. log_ms: what the log took, or -1. */
static void answer(struct disk *disk, const struct store_op *ops,
                   const struct store_result *results, size_t count,
                   int64_t log_ms)
{
    struct answers *answered = &disk->shared.answered;
    uint64_t one = 1;
    bool only_appends = true;
    bool wakes;

    for (size_t i = 0; i < count; i++) {
        end_if(disk, results[i].err == ERR_IO);
        only_appends = only_appends && is_good_append(&results[i]);
    }
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    if (log_ms > disk->shared.slowest_ms) {
        disk->shared.slowest_ms = log_ms;
    }
    answered->items =
        mem_grow(answered->items, &answered->capacity, answered->count + count,
                 sizeof(*answered->items));
    for (size_t i = 0; i < count; i++) {
        answered->items[answered->count++] =
            (struct answer){results[i], ops[i].payload};
    }
    wakes = disk->shared.loop_sleeps &&
            !(only_appends && disk->shared.appended != NULL &&
              disk->shared.appended(disk->shared.appended_arg,
                                    ops[count - 1].zxid));
    disk->shared.loop_sleeps = disk->shared.loop_sleeps && !wakes;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    if (wakes) {
        CHECK(write(disk->wake_fd, &one, sizeof(one)) == sizeof(one));
    }
}

static void take_from_checkpointer(struct disk *disk)
{
    CHECK(disk->own.checkpointer_has);
    disk->own.checkpointer_has = false;
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    store_finish_checkpoint(disk->store, &disk->checkpointer_op,
                            &disk->checkpointer_result);
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    answer(disk, &disk->checkpointer_op, &disk->checkpointer_result, 1, -1);
}

/* Runs the next count items of the lane in one call. */
static void run_some(struct disk *disk, struct ring *lane, size_t count)
{
    bool is_log = lane == &disk->own.log;
    int64_t began_ms = clock_monotonic_ms();

    disk->own.ops = mem_grow(disk->own.ops, &disk->own.ops_capacity, count,
                             sizeof(*disk->own.ops));
    disk->own.results = mem_grow(disk->own.results, &disk->own.results_capacity,
                                 count, sizeof(*disk->own.results));
    for (size_t i = 0; i < count; i++) {
        disk->own.ops[i] = ((struct item *)ring_at(lane, 0))->op;
        ring_pop(lane);
    }
    memset(disk->own.results, 0, count * sizeof(*disk->own.results));
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    store_run(disk->store, disk->own.ops, count, disk->own.results);
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    answer(disk, disk->own.ops, disk->own.results, count,
           is_log ? clock_monotonic_ms() - began_ms : -1);
}

/* How many of the lane's next items may run now: those before the next
 * fence. */
static size_t lane_ready(const struct ring *lane, uint64_t fence)
{
    size_t n = 0;

    if (fence == UINT64_MAX) {
        return lane->count;
    }
    while (n < lane->count &&
           ((struct item *)ring_at(lane, n))->order < fence) {
        n++;
    }
    return n;
}

/* The order of the oldest waiting fence; UINT64_MAX: there is none. */
static uint64_t next_fence(const struct disk *disk)
{
    const struct ring *lanes[] = {&disk->own.log, &disk->own.slow};
    uint64_t fence = UINT64_MAX;

    for (size_t i = 0; i < 2 && disk->own.fences > 0; i++) {
        for (size_t n = 0; n < lanes[i]->count; n++) {
            const struct item *item = ring_at(lanes[i], n);

            if (store_op_is_fence(item->op.type)) {
                fence = item->order < fence ? item->order : fence;
                break;
            }
        }
    }
    return fence;
}

/* Gives the next slow op to the second thread. */
static void give_to_checkpointer(struct disk *disk)
{
    CHECK(!disk->own.checkpointer_has);
    disk->own.checkpointer_has = true;
    disk->checkpointer_op = ((struct item *)ring_at(&disk->own.slow, 0))->op;
    ring_pop(&disk->own.slow);
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    CHECK(disk->shared.checkpointer_state == CHECKPOINTER_IDLE);
    disk->shared.checkpointer_state = CHECKPOINTER_RUNS;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    CHECK(sem_post(&disk->checkpointer_work) == 0);
}

/* Runs the next slow op, if it may run now. */
static bool run_slow(struct disk *disk, bool log_ran)
{
    const struct item *oldest = ring_at(&disk->own.slow, 0);

    if (disk->own.checkpointer_has) {
        return false; /* the second thread runs one at a time */
    }
    if (store_is_checkpoint_op(oldest->op.type)) {
        give_to_checkpointer(disk);
    } else if (!log_ran ||
               clock_monotonic_ms() - oldest->asked_ms >= SLOW_WAIT_MS) {
        run_some(disk, &disk->own.slow, 1);
    }
    return true;
}

/* One round: all log ops that may run, as one batch; then one slow op, when no
 * log op waits or it has waited long enough. False: nothing to do, or the rest
 * waits for the second thread. */
static bool run_round(struct disk *disk)
{
    uint64_t fence = next_fence(disk);
    size_t log_ready = lane_ready(&disk->own.log, fence);
    size_t slow_ready = lane_ready(&disk->own.slow, fence);
    const struct item *first;

    if (log_ready > 0) {
        run_some(disk, &disk->own.log, log_ready);
    }
    if (slow_ready > 0) {
        return run_slow(disk, log_ready > 0) || log_ready > 0;
    }
    if (log_ready > 0) {
        return true;
    }
    if (fence == UINT64_MAX || disk->own.checkpointer_has) {
        return false;
    }
    disk->own.fences--;
    first = ring_first(&disk->own.log);
    run_some(disk,
             first != NULL && first->order == fence ? &disk->own.log
                                                    : &disk->own.slow,
             1);
    return true;
}

/* Moves submitted ops into the two lanes. */
static void sort_into_lanes(struct disk *disk)
{
    const struct item *taken;

    while ((taken = ring_first(&disk->own.taking)) != NULL) {
        bool is_log = store_op_is_log(taken->op.type);
        struct item *item =
            ring_push(is_log ? &disk->own.log : &disk->own.slow);

        *item = *taken;
        item->order = disk->own.next_order++;
        disk->own.fences += store_op_is_fence(taken->op.type) ? 1 : 0;
        ring_pop(&disk->own.taking);
    }
}

static void check_space(struct disk *disk, bool idle)
{
    int64_t now_ms = clock_monotonic_ms();
    struct store_space space;
    int err = 0;

    disk->own.looked_ms = now_ms;
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    if (idle || (!disk->own.checkpointer_has &&
                 now_ms - disk->own.tidied_ms >= IDLE_MS)) {
        err = idle ? store_idle(disk->store) : store_tidy(disk->store);
        disk->own.tidied_ms = now_ms;
    }
    end_if(disk, err != 0);
    store_space(disk->store, &space);
    atomic_fetch_add(&disk->pulses[DISK_LOG].moves, 1);
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    disk->shared.space = space;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
}

static bool has_news(const struct disk *disk)
{
    return disk->shared.submitted.count > 0 ||
           disk->shared.checkpointer_state == CHECKPOINTER_DONE ||
           (disk->shared.stopping && !disk->own.checkpointer_has);
}

/* Called with the mutex held, which it releases meanwhile. True: IDLE_MS passed
 * without work. */
static bool wait_for_work(struct disk *disk)
{
    struct timespec until = clock_after(IDLE_MS);
    bool late = false;

    while (!has_news(disk) && !late) {
        disk->shared.waiting = true;
        CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
        if (portable_sem_wait_until(&disk->work, &until) != 0) {
            CHECK(errno == ETIMEDOUT || errno == EINTR);
            late = errno == ETIMEDOUT;
        }
        CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    }
    disk->shared.waiting = false;
    return !has_news(disk) && !disk->own.checkpointer_has;
}

static void end_checkpointer(struct disk *disk)
{
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    disk->shared.checkpointer_state = CHECKPOINTER_ENDS;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
    CHECK(sem_post(&disk->checkpointer_work) == 0);
}

static void *run(void *arg)
{
    struct disk *disk = arg;
    bool busy = false;

    atomic_store(&disk->pulses[DISK_LOG].tid, portable_gettid());
    for (;;) {
        struct ring swap;
        bool idle = false;
        bool checkpointer_done;
        bool stopping;

        CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
        if (!busy) {
            idle = wait_for_work(disk);
        }
        swap = disk->shared.submitted;
        disk->shared.submitted = disk->own.taking;
        disk->own.taking = swap;
        checkpointer_done =
            disk->shared.checkpointer_state == CHECKPOINTER_DONE;
        if (checkpointer_done) {
            disk->shared.checkpointer_state = CHECKPOINTER_IDLE;
        }
        stopping = disk->shared.stopping;
        CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);

        if (checkpointer_done) {
            take_from_checkpointer(disk);
        }
        sort_into_lanes(disk);
        busy = run_round(disk);
        if (!busy && stopping && !disk->own.checkpointer_has) {
            end_checkpointer(disk);
            return NULL;
        }
        if (idle || clock_monotonic_ms() - disk->own.looked_ms >= IDLE_MS ||
            store_space_is_old(disk->store)) {
            check_space(disk, idle);
        }
    }
}

struct disk *disk_start(struct event_base *base, struct store *store,
                        disk_done_fn *done, void *arg)
{
    struct disk *disk = MEM_NEW(struct disk);

    ring_init(&disk->shared.submitted, sizeof(struct item));
    ring_init(&disk->own.taking, sizeof(struct item));
    ring_init(&disk->own.log, sizeof(struct item));
    ring_init(&disk->own.slow, sizeof(struct item));
    disk->store = store;
    disk->done = done;
    disk->arg = arg;
    store_space(store, &disk->shared.space);
    disk->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(disk->wake_fd >= 0);
    CHECK(event_assign(&disk->event, base, disk->wake_fd,
                       EV_READ | EV_PERSIST | EV_ET, wake_up, disk) == 0);
    CHECK(event_add(&disk->event, NULL) == 0);
    CHECK(pthread_mutex_init(&disk->shared.mutex, NULL) == 0);
    CHECK(sem_init(&disk->work, 0, 0) == 0);
    CHECK(sem_init(&disk->checkpointer_work, 0, 0) == 0);
    thread_start(&disk->thread, run, disk);
    thread_start(&disk->checkpointer, run_checkpointer, disk);
    return disk;
}

static void drop_answers(struct answers *answers)
{
    for (size_t i = 0; i < answers->count; i++) {
        blob_unref(answers->items[i].payload);
        store_result_finish(&answers->items[i].result);
    }
    mem_free(answers->items);
}

struct store *disk_end(struct disk *disk)
{
    struct store *store = disk->store;

    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    disk->shared.stopping = true;
    unlock_with_news(disk);
    CHECK(pthread_join(disk->thread, NULL) == 0);
    CHECK(pthread_join(disk->checkpointer, NULL) == 0);
    (void)event_del(&disk->event);
    (void)close(disk->wake_fd); /* nothing was written through it */
    if (disk->loop.damaged && store_mark_damaged(disk->store) != 0) {
        log_failure(disk);
    }
    CHECK(disk->shared.submitted.count + disk->own.taking.count == 0);
    CHECK(disk->own.log.count + disk->own.slow.count == 0);
    ring_finish(&disk->shared.submitted);
    ring_finish(&disk->own.taking);
    ring_finish(&disk->own.log);
    ring_finish(&disk->own.slow);
    drop_answers(&disk->shared.answered);
    drop_answers(&disk->loop.taken);
    mem_free(disk->loop.passed);
    mem_free(disk->own.ops);
    mem_free(disk->own.results);
    CHECK(sem_destroy(&disk->work) == 0);
    CHECK(sem_destroy(&disk->checkpointer_work) == 0);
    CHECK(pthread_mutex_destroy(&disk->shared.mutex) == 0);
    mem_free(disk);
    return store;
}

void disk_stop(struct disk *disk)
{
    if (disk != NULL) {
        store_close(disk_end(disk));
    }
}

void disk_damaged(struct disk *disk)
{
    disk->loop.damaged = true;
}

void disk_submit(struct disk *disk, const struct store_op *ops, size_t count)
{
    int64_t now_ms;

    if (count == 0) {
        return;
    }
    now_ms = clock_monotonic_ms();
    disk->loop.queued += count;
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    for (size_t i = 0; i < count; i++) {
        struct item *item = ring_push(&disk->shared.submitted);

        *item = (struct item){.op = ops[i], .asked_ms = now_ms};
    }
    unlock_with_news(disk);
}

void disk_warn_above(struct disk *disk, int64_t ms)
{
    disk->loop.warn_ms = ms;
}

uint64_t disk_slow_batches(const struct disk *disk)
{
    return disk->loop.slow_batches;
}

int64_t disk_sync_ms(const struct disk *disk)
{
    return recent_syncs_ms(&disk->loop.syncs, clock_monotonic_ms());
}

size_t disk_queued(struct disk *disk)
{
    return disk->loop.queued;
}

void disk_pulse(struct disk *disk, enum disk_thread thread,
                struct disk_pulse *pulse)
{
    pulse->tid = atomic_load(&disk->pulses[thread].tid);
    pulse->moves = atomic_load(&disk->pulses[thread].moves);
    pulse->busy = pulse->moves % 2 == 1;
}

struct store *disk_store(struct disk *disk)
{
    return disk->store;
}

void disk_space(struct disk *disk, struct store_space *space)
{
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
    *space = disk->shared.space;
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
}

bool disk_space_changed(struct disk *disk, struct store_space *space)
{
    struct store_space *last = &disk->loop.space;
    uint64_t change;

    disk_space(disk, space);
    change = space->free_bytes > last->free_bytes
                 ? space->free_bytes - last->free_bytes
                 : last->free_bytes - space->free_bytes;
    if (disk->loop.space_reported && space->low == last->low &&
        change < SPACE_STEP) {
        return false;
    }
    disk->loop.space_reported = true;
    *last = *space;
    return true;
}
