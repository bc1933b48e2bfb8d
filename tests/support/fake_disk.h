/* An in-memory disk that implements proto/store_op.h. Operations stay queued
 * until the test lets them run, and a crash loses the queued operations. Like
 * the real store, the disk has two queues (lanes). It is not thread-safe. */
#ifndef CORRAL_TESTS_FAKE_DISK_H
#define CORRAL_TESTS_FAKE_DISK_H

#include "proto/store_op.h"
#include "tests/support/disk_model.h"

struct fake_disk;

struct fake_disk *fake_disk_create(void);
void fake_disk_destroy(struct fake_disk *disk); /* accepts NULL */

/* Returns the state that a starting server would find. The result remains valid
 * until the next call. */
const struct durable_state *fake_disk_durable(struct fake_disk *disk);

/* Queues an operation, and takes ownership of its payload reference. */
void fake_disk_submit(struct fake_disk *disk, const struct store_op *op);
/* Performs the next operation, preferring the log queue. Returns false if no
 * operation is queued. The caller must release the result's payload. */
bool fake_disk_next(struct fake_disk *disk, struct store_result *result);
size_t fake_disk_waiting(const struct fake_disk *disk);

/* Simulates a crash. Performs the first `kept` queued operations, discards the
 * rest, and closes all readers. */
void fake_disk_crash(struct fake_disk *disk, size_t kept);

/* Functions for inspection and fault injection. */
struct disk_model *fake_disk_model(struct fake_disk *disk);
uint64_t fake_disk_checkpoints(const struct fake_disk *disk);
/* Makes only the next operation fail with this error. */
void fake_disk_fail_next(struct fake_disk *disk, int err);

#endif
