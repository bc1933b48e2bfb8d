/* Recognizes the request with which a consumer locks an item of a queue.
 *
 * The queue recipes of Corral and kazoo take the item QUEUE/entries/NAME by
 * creating the ephemeral znode QUEUE/taken/NAME, which is called the item's
 * lock znode. If a hard quota or a full disk prevented the creation of lock
 * znodes, no consumer could ever free space.
 *
 * On a full disk, the extra space is limited to one small lock znode per item.
 * That limit does not hold under a quota, because a multi can replace a lock
 * znode with another znode. Lock znodes are therefore subject to a separate,
 * higher ceiling. */
#ifndef CORRAL_ZNODE_QUEUE_LOCK_H
#define CORRAL_ZNODE_QUEUE_LOCK_H

#include "base/arena.h"
#include "proto/client.h"
#include "znode/tree.h"

/* Returns the path of the queue item if the request only creates the lock znode
 * of an existing item, alone or in a multi after one check, and no quota has
 * reached the ceiling for lock znodes. Otherwise returns an absent slice. The
 * path is allocated in the arena. */
struct slice queue_item_being_locked(const struct tree *tree,
                                     const struct client_request *request,
                                     struct arena *arena);

#endif
