/* What the disk thread does with appends while the loop sleeps, so that the
 * loop wakes less often. */
#ifndef CORRAL_SERVER_EARLY_ACK_H
#define CORRAL_SERVER_EARLY_ACK_H

#include <stdbool.h>

struct disk;
struct net_peer;
struct replica;

/* Before the loop sleeps; disk_take() ends it. peers may be NULL. False: there
 * are results to take first. */
bool asleep_begin(struct disk *disk, const struct replica *replica,
                  struct net_peer *peers);

#endif
