/* Syncs the log on the event loop's thread under light load, where handing each
 * write to the disk thread and back is a large part of the server's CPU time.
 *
 * A slow sync must not block reads and heartbeats. The disk thread has nothing
 * to do during an inline sync, so it polls, and runs the event loop itself if
 * the sync lasts too long. The two threads swap back when the sync completes.
 * The mutex orders every swap, so the loop's state needs no other locking. */
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/portable.h"
#include "server/disk/disk_internal.h"

/* The limits of a batch that is synced inline. */
#define APPENDS_MAX 4
#define BYTES_MAX 16384
/* A request that arrives during an inline sync has to wait for it, so the disk
 * must usually be this fast. */
#define AVERAGE_US_MAX 500
/* The disk thread takes over at its first poll after this time. */
#define SLOW_MS 3

static void lock(struct disk *disk)
{
    CHECK(pthread_mutex_lock(&disk->shared.mutex) == 0);
}

static void unlock(struct disk *disk)
{
    CHECK(pthread_mutex_unlock(&disk->shared.mutex) == 0);
}

void disk_set_stand_in(struct disk *disk, const struct disk_stand_in *stand_in)
{
    disk->loop.stand_in = *stand_in;
    disk->loop.tid = portable_gettid();
}

static bool is_small_batch(const struct store_op *ops, size_t count)
{
    size_t bytes = 0;

    if (count == 0 || count > APPENDS_MAX) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (ops[i].type != STORE_APPEND) {
            return false;
        }
        bytes += blob_bytes(ops[i].payload).len;
    }
    return bytes <= BYTES_MAX;
}

void disk_submit_or_hold(struct disk *disk, const struct store_op *ops,
                         size_t count)
{
    int64_t previous_ms = disk->loop.small_batch_ms;

    if (disk->loop.queued > 0 || !is_small_batch(ops, count)) {
        disk_submit(disk, ops, count);
        return;
    }
    disk->loop.small_batch_ms = clock_monotonic_ms();
    lock(disk);
    disk_enqueue(disk, ops, count);
    /* For rare writes, polling would cost more than it saves. */
    if (disk->loop.small_batch_ms - previous_ms > DISK_POLL_MS ||
        disk->shared.average_log_us > AVERAGE_US_MAX ||
        disk->shared.inline_state != INLINE_NONE) {
        disk_unlock_and_wake(disk);
        return;
    }
    disk->shared.light_load = true;
    disk->loop.holds_batch = true;
    unlock(disk);
}

/* Takes the loop back from the disk thread. The caller must hold the mutex. */
static void take_loop_back(struct disk *disk)
{
    uint64_t one = 1;

    disk->shared.inline_state = INLINE_RETURNING;
    CHECK(write(disk->wake_fd, &one, sizeof(one)) == sizeof(one));
    while (disk->shared.inline_state != INLINE_NONE) {
        CHECK(pthread_cond_wait(&disk->shared.returned, &disk->shared.mutex) ==
              0);
    }
    disk->loop.stand_in.adopt(disk->loop.stand_in.arg);
}

bool disk_sync_inline(struct disk *disk)
{
    struct shared_part *shared = &disk->shared;
    struct ring *batch = &disk->own.incoming;
    struct ring empty;

    if (!disk->loop.holds_batch) {
        return false;
    }
    disk->loop.holds_batch = false;
    lock(disk);
    if (!shared->waiting || !shared->polling || shared->submitted.count == 0 ||
        disk_space_check_is_due(disk)) {
        disk_unlock_and_wake(disk);
        return false;
    }
    empty = *batch;
    *batch = shared->submitted;
    shared->submitted = empty;
    shared->inline_state = INLINE_SYNCING;
    shared->inline_began_ms = clock_monotonic_ms();
    unlock(disk);

    disk_run_batch(disk, batch, batch->count);

    lock(disk);
    if (shared->inline_state == INLINE_STANDING_IN) {
        take_loop_back(disk);
    }
    shared->inline_state = INLINE_NONE;
    unlock(disk);
    return true;
}

/* Runs the event loop on the disk thread until the inline sync completes. */
static void stand_in(struct disk *disk)
{
    const struct disk_stand_in *loop = &disk->loop.stand_in;
    struct shared_part *shared = &disk->shared;
    atomic_int *log_tid = &disk->pulses[DISK_LOG].tid;

    shared->inline_state = INLINE_STANDING_IN;
    shared->waiting = false;
    atomic_store(log_tid, disk->loop.tid);
    loop->adopt(loop->arg);
    while (shared->inline_state == INLINE_STANDING_IN) {
        unlock(disk);
        if (!loop->run(loop->arg)) {
            (void)usleep(DISK_POLL_MS * 1000);
        }
        lock(disk);
    }
    atomic_store(log_tid, portable_gettid());
    shared->inline_state = INLINE_NONE;
    CHECK(pthread_cond_broadcast(&shared->returned) == 0);
}

bool disk_watch_inline_sync(struct disk *disk)
{
    struct shared_part *shared = &disk->shared;

    if (shared->inline_state == INLINE_SYNCING &&
        clock_monotonic_ms() - shared->inline_began_ms >= SLOW_MS) {
        stand_in(disk);
    }
    shared->polling = shared->light_load || shared->inline_state != INLINE_NONE;
    shared->light_load = false;
    return shared->polling;
}
