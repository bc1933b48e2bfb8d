/* Keeps pending disk operations in the two queues (lanes) that proto/store_op.h
 * defines, and determines which operation may run next. */
#ifndef CORRAL_TESTS_LANES_H
#define CORRAL_TESTS_LANES_H

#include <stdbool.h>

#include "base/ring.h"
#include "proto/store_op.h"

enum { LANE_LOG, LANE_SLOW, LANES_COUNT };

struct waiting {
    struct store_op op;
    uint64_t order; /* submission order across both queues */
    uint64_t asked_us;
};

struct lanes {
    struct ring lane[LANES_COUNT]; /* struct waiting */
    uint64_t next_order;
};

void lanes_init(struct lanes *lanes);
void lanes_finish(struct lanes *lanes);
/* Queues an operation, and takes ownership of its payload reference. */
void lanes_push(struct lanes *lanes, const struct store_op *op,
                uint64_t asked_us);
/* Lets the urgent read that was just queued overtake the other background
 * operations, unless a barrier is pending. */
void lanes_advance_urgent_read(struct lanes *lanes);
size_t lanes_count(const struct lanes *lanes);
/* Returns the number of operations in this queue that precede the first
 * barrier, which is an operation that waits for both queues. */
size_t lanes_ready(const struct lanes *lanes, int lane);
/* Returns the queue whose first operation may run next. At least one operation
 * must be pending. If both queues are ready, returns the log queue if log_first
 * is true, and otherwise the queue with the older operation. */
int lanes_next(const struct lanes *lanes, bool log_first);
/* Removes the first operation of a queue. */
void lanes_pop(struct lanes *lanes, int lane);
void lanes_clear(struct lanes *lanes);

#endif
