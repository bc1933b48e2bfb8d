/* What fences let clients read, and whom they have refused on this server. */
#ifndef CORRAL_REPLICA_TENANTS_FENCES_H
#define CORRAL_REPLICA_TENANTS_FENCES_H

#include "replica/clients/conns.h"
#include "znode/fence.h"

struct replica_fences {
    const struct fences *table; /* the tree's */
    uint64_t changes_seen;
    struct map refusals;
    int64_t log_period_end_ms;
    unsigned log_lines; /* in that period */
};

void fences_begin(struct replica *r, uint64_t hash_seed);
void fences_end(struct replica *r);
void fences_tick(struct replica *r);

/* For a read that the client has asked for, or an event: a refusal is counted.
 * Callers use fence_admits_read(), which mostly needs no look-up. */
bool fence_check_read(struct replica *r, struct conn *conn, struct slice path);
/* Counts and logs a request that a fence or a trial has refused. */
void fences_count(struct replica *r, const struct fence_request *request);

/* For what is left out of an answer: these count nothing. */
bool fence_lets(const struct replica *r, const struct conn *conn,
                struct slice path, enum zk_perm perm);
/* In a walk down the tree: the client may read the node's parent. */
bool fence_lets_into(const struct replica *r, const struct conn *conn,
                     const struct znode *node);

#endif
