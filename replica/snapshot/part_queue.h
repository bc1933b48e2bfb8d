/* A FIFO queue for the parts of a restore, which are lists of checkpoint
 * records.
 *
 * Every record repeats the full path and the ACL of its znode, so a backup can
 * be many times larger than its tree. The queue stores each distinct ACL once,
 * and omits the prefix that a key shares with the previous key. For records in
 * depth-first or key order, the queue is therefore smaller than the tree. */
#ifndef CORRAL_REPLICA_SNAPSHOT_PART_QUEUE_H
#define CORRAL_REPLICA_SNAPSHOT_PART_QUEUE_H

#include "base/blob.h"
#include "base/buf.h"
#include "base/map.h"
#include "base/ring.h"

struct part_queue {
    struct ring parts;
    struct map acls;
    /* The keys of the records that were last pushed and last popped. */
    struct buf pushed_key, popped_key;
};

void part_queue_init(struct part_queue *queue, uint64_t hash_seed);
void part_queue_deinit(struct part_queue *queue);
void part_queue_clear(struct part_queue *queue);
/* Appends a copy of a part. The records do not have to be valid. */
void part_queue_push(struct part_queue *queue, struct slice records);
/* Removes the oldest part, and returns exactly the bytes that were pushed. The
 * caller must release the blob. */
struct blob *part_queue_pop(struct part_queue *queue);

static inline size_t part_queue_count(const struct part_queue *queue)
{
    return queue->parts.count;
}

#endif
