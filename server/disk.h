/* The disk thread: takes batches of store operations, gives back their
 * results. */
#ifndef CORRAL_SERVER_DISK_H
#define CORRAL_SERVER_DISK_H

#include "proto/store_op.h"
#include "store/store.h"

struct disk;
struct event_base;

/* Results in order, of appends made together only the last one's. The callee
 * drops the payloads of reads. */
typedef void disk_done_fn(void *arg, struct store_result *results,
                          size_t count);

/* done is called by disk_take(). Takes over store. */
struct disk *disk_start(struct event_base *base, struct store *store,
                        disk_done_fn *done, void *arg);
/* Runs what was submitted, joins the threads, and gives the store back. */
struct store *disk_end(struct disk *disk);
void disk_stop(struct disk *disk); /* closes it; NULL is fine */
/* Only the replica could see that the data is damaged. The store is marked when
 * it stops, so that a member of an ensemble sets the data aside at its next
 * start. */
void disk_damaged(struct disk *disk);
/* Copies the ops and takes over their payload references, which are dropped on
 * the loop thread. */
void disk_submit(struct disk *disk, const struct store_op *ops, size_t count);
/* Called on the disk thread while the loop sleeps, with the last append that is
 * durable. True: the loop need not wake for it, and takes the result when it
 * wakes for something else. */
typedef bool disk_appended_fn(void *arg, zxid_t zxid);
/* Before the loop sleeps. False: there are results to take. appended may be
 * called until disk_take(); NULL: the loop wakes for each result. */
bool disk_may_sleep(struct disk *disk, disk_appended_fn *appended, void *arg);
/* After each sleep: passes the results on. */
void disk_take(struct disk *disk);
/* Logs each batch of the log that takes longer; 0: never. */
void disk_warn_above(struct disk *disk, int64_t ms);
uint64_t disk_slow_batches(const struct disk *disk); /* logged so far */
/* What a write and sync of the log takes of late. */
int64_t disk_sync_ms(const struct disk *disk);
/* For the watchdog, on any thread: what the thread that writes the log does, or
 * the one that writes the checkpoint. */
enum disk_thread { DISK_LOG, DISK_CHECKPOINT, DISK_THREADS_COUNT };
struct disk_pulse {
    int tid;        /* 0: not started yet */
    bool busy;      /* runs an operation */
    uint64_t moves; /* changes at each begin and end */
};
void disk_pulse(struct disk *disk, enum disk_thread thread,
                struct disk_pulse *pulse);
size_t disk_queued(struct disk *disk);       /* ops not yet answered */
struct store *disk_store(struct disk *disk); /* for store_stats() only */
/* As last checked. */
void disk_space(struct disk *disk, struct store_space *space);
/* The same. False: it is nearly what this function has last given with true. */
bool disk_space_changed(struct disk *disk, struct store_space *space);

#endif
