/* Recognizes the request by which a consumer takes an item of a queue.
 *
 * The queue recipes of Corral and kazoo take the item QUEUE/entries/NAME by
 * creating the ephemeral znode QUEUE/taken/NAME, its mark. If a hard quota or a
 * full disk refused the mark, no consumer could ever make room. There is at
 * most one small mark for each item, so exempting marks keeps the usage
 * bounded. */
#ifndef CORRAL_ZNODE_QUEUE_MARK_H
#define CORRAL_ZNODE_QUEUE_MARK_H

#include "base/arena.h"
#include "proto/client.h"
#include "znode/tree.h"

/* Returns the path of the mark if the request only marks an existing item,
 * alone or in a multi after one check. Otherwise returns an absent slice. The
 * arena is used for a temporary path. */
struct slice queue_mark_path(const struct tree *tree,
                             const struct client_request *request,
                             struct arena *arena);

#endif
