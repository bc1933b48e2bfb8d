/* Recognizes the request by which a consumer takes an item of a queue.
 *
 * The queue recipes of Corral and kazoo take the item QUEUE/entries/NAME by
 * creating the ephemeral znode QUEUE/taken/NAME, its mark. If a hard quota or a
 * full disk refused the mark, no consumer could ever make room.
 *
 * On a full disk, there is at most one small mark for each item. Under a quota
 * that is no bound, because a multi can replace a mark with another znode, so
 * marks have a ceiling of their own. */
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
