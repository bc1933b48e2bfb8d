/* Limits the memory of the tree (treeMemoryMax). At the limit, the leader
 * rejects writes that add data, as it does when disk space is low. */
#ifndef CORRAL_REPLICA_WRITE_SPACE_H
#define CORRAL_REPLICA_WRITE_SPACE_H

#include "proto/members.h"
#include "replica/replica.h"
#include "znode/tree.h"

/* The bytes that one request may overwrite under memory pressure. */
#define SPACE_PRESSURE_VALUES_MAX 4096

/* All limits are in bytes, and 0 means that there is no limit. */
struct space {
    /* On the leader, the limit in each learner's last STATUS, by member
     * index. */
    uint64_t reported[MEMBERS_MAX];
    uint64_t reported_restore[MEMBERS_MAX]; /* The same for restores. */
    /* The limit that is in effect, and the ID of the server that has set it. */
    uint64_t limit, limited_by;
    uint64_t pressure_limit; /* The limit that memory pressure has imposed. */
    bool any_pressure;       /* True if a connected voter is short of memory. */
    /* This server's share of the memory for uncommitted writes. Never 0. */
    size_t requests_max;
    int64_t logged_ms; /* The time at which a rejection was last logged. */
};

void space_set_memory(struct replica *r, const struct replica_memory *memory);
/* Lowers this server's limit because the process is short of memory. The value
 * 0 restores the configured limit. */
void space_set_pressure(struct replica *r, uint64_t limit);
/* Returns this server's limit, which learners report to the leader. */
uint64_t space_local_limit(const struct replica *r);
/* Returns this server's memory for the tree and a backup together. The result
 * is never 0, and is 1 under memory pressure. */
uint64_t space_local_restore_limit(const struct replica *r);
/* Recomputes the limits that are in effect. Call this function on every tick,
 * and when the server becomes the leader. */
void space_update_limit(struct replica *r);
/* Returns true if the tree has reached the limit that is in effect. */
bool space_tree_is_full(const struct replica *r);
/* Returns true if the tree is so far above the limit that the writes that are
 * normally exempt (small ACLs and locks of queue items) must fail too. */
bool space_ceiling_is_reached(const struct replica *r);
/* Returns true if the voters have enough memory for a restore that has produced
 * a tree of tree_bytes from records_bytes of records. */
bool space_restore_fits(const struct replica *r, uint64_t tree_bytes,
                        uint64_t records_bytes);
/* Logs that a write was rejected, if the cause is the memory limit. The message
 * is rate-limited. */
void space_log_rejection(struct replica *r);

#endif
