/* Each session's ephemeral nodes, oldest first. The list links the nodes
 * themselves; each session that owns any has one small record. */
#ifndef CORRAL_ZNODE_EPHEMERAL_H
#define CORRAL_ZNODE_EPHEMERAL_H

#include "base/map.h"

struct znode;

struct ephemerals {
    struct map by_session;
    size_t count;
};

void ephemerals_init(struct ephemerals *ephemerals, uint64_t hash_seed);
void ephemerals_finish(struct ephemerals *ephemerals); /* the nodes stay */
void ephemerals_add(struct ephemerals *ephemerals, struct znode *node,
                    size_t path_len);
void ephemerals_remove(struct ephemerals *ephemerals, struct znode *node,
                       size_t path_len);
struct znode *ephemerals_first(const struct ephemerals *ephemerals,
                               uint64_t session_id); /* NULL: none */
/* Called after a load, in which nodes are sorted by path. */
void ephemerals_sort(struct ephemerals *ephemerals);

#endif
