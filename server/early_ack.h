/* Lets the disk thread handle durable appends while the event loop sleeps, so
 * that the loop wakes less often. The disk thread either sends the ACK to the
 * leader itself or leaves the result for the loop's next wake-up. */
#ifndef CORRAL_SERVER_EARLY_ACK_H
#define CORRAL_SERVER_EARLY_ACK_H

#include <stdbool.h>

struct disk;
struct net_peer;
struct replica;

/* Chooses how the disk thread handles appends until the next
 * disk_collect_results(). Call this function before the event loop sleeps.
 * peers may be NULL. Returns false if results are waiting, in which case the
 * loop must not sleep. */
bool early_ack_prepare_sleep(struct disk *disk, const struct replica *replica,
                             struct net_peer *peers);

#endif
