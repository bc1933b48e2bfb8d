/* Recognizes the request with which a consumer takes an item from a queue.
 *
 * The queue recipes of Corral and kazoo take the item QUEUE/entries/NAME by
 * creating the ephemeral znode QUEUE/taken/NAME, which is called the item's
 * mark. If a hard quota or a full disk prevented the creation of marks, no
 * consumer could ever free space.
 *
 * On a full disk, the extra space is limited to one small mark per item. That
 * limit does not hold under a quota, because a multi can replace a mark with
 * another znode. Marks are therefore subject to a separate, higher ceiling. */
#ifndef CORRAL_ZNODE_QUEUE_MARK_H
#define CORRAL_ZNODE_QUEUE_MARK_H

#include "base/arena.h"
#include "proto/client.h"
#include "znode/tree.h"

/* Returns the path of the item if the request only marks an existing item,
 * alone or in a multi after one check, and no quota has reached the ceiling for
 * marks. Otherwise returns an absent slice. The path is in the arena. */
struct slice queue_marked_item(const struct tree *tree,
                               const struct client_request *request,
                               struct arena *arena);

#endif
