/* Indexes ephemeral znodes by session. Each session that owns ephemeral znodes
 * has one small record, which heads an intrusive list of those znodes, oldest
 * first. */
#ifndef CORRAL_ZNODE_EPHEMERAL_H
#define CORRAL_ZNODE_EPHEMERAL_H

#include "base/map.h"

struct znode;

struct ephemerals {
    struct map by_session;
    size_t count;
};

void ephemerals_init(struct ephemerals *ephemerals, uint64_t hash_seed);
/* Frees the index, but not the znodes. */
void ephemerals_deinit(struct ephemerals *ephemerals);
void ephemerals_add(struct ephemerals *ephemerals, struct znode *node,
                    size_t path_len);
void ephemerals_remove(struct ephemerals *ephemerals, struct znode *node,
                       size_t path_len);
/* Returns the session's oldest ephemeral znode, or NULL if it has none. */
struct znode *ephemerals_first(const struct ephemerals *ephemerals,
                               uint64_t session_id);
/* Restores the oldest-first order of every list. Call this after loading a
 * checkpoint, which adds znodes in path order. */
void ephemerals_sort(struct ephemerals *ephemerals);

#endif
