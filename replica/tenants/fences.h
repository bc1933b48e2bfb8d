/* Checks reads against subtree ACLs (fences), and keeps statistics about the
 * requests that they have denied on this server. */
#ifndef CORRAL_REPLICA_TENANTS_FENCES_H
#define CORRAL_REPLICA_TENANTS_FENCES_H

#include "replica/clients/conns.h"
#include "znode/fence.h"

struct replica_fences {
    const struct fences *table; /* The subtree ACLs, owned by the tree. */
    uint64_t changes_seen;
    struct map refusals;
    int64_t log_period_end_ms;
    unsigned log_lines; /* The number of lines logged in the current period. */
};

void fence_stats_init(struct replica *r, uint64_t hash_seed);
void fence_stats_deinit(struct replica *r);
void fences_tick(struct replica *r);

/* Returns true if the subtree ACLs allow a requested read or a watch event. A
 * denial is recorded in the statistics. Prefer fence_authorize_read(), which
 * can usually skip the lookup. */
bool fence_check_read(struct replica *r, struct conn *conn, struct slice path);
/* Counts and logs a request that a subtree ACL has denied, or would deny in
 * dry-run mode. */
void fences_record_refusal(struct replica *r,
                           const struct fence_request *request);

/* Returns true if the subtree ACLs grant perm on the path. Denials are not
 * counted, so use this function to filter the contents of a reply. */
bool fence_permits(const struct replica *r, const struct conn *conn,
                   struct slice path, enum zk_perm perm);
/* Returns true if the subtree ACLs allow reading a znode during a top-down
 * traversal. The caller must already have checked the znode's parent. Denials
 * are not counted. */
bool fence_permits_child_read(const struct replica *r, const struct conn *conn,
                              const struct znode *node);

#endif
