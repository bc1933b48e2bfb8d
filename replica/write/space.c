/* Decides on the leader whether the tree has reached its memory limit.
 *
 * The limit applies to the tree's own count of its memory, and not to the size
 * of the process. That count is nearly the same on every server, and decreases
 * as soon as znodes are deleted, even if the allocator keeps the memory. */
#include "replica/replica_internal.h"

#define MEMORY_LOG_MS 10000
/* Exempt writes may exceed the limit by 1/CEILING_SHARE of the limit, plus
 * CEILING_EXTRA_BYTES. */
#define CEILING_SHARE 8
#define CEILING_EXTRA_BYTES ((uint64_t)1024 * 1024)

/* A server that runs out of memory is killed and cannot load the tree again, so
 * the lowest limit among the connected voters takes effect. An observer must
 * not be able to block writes, and therefore does not count. */
void space_update_limit(struct replica *r)
{
    struct space *space = &r->space;
    uint64_t synced = r->role.leading ? zab_synced_learners(r->zab) : 0;

    space->limit = r->config.tree_memory_max;
    space->limited_by = r->self_id;
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        uint64_t limit = space->reported[i];

        if ((synced >> i & 1) != 0 && zab_member_is_voter(r->zab, i) &&
            limit != 0 && (space->limit == 0 || limit < space->limit)) {
            space->limit = limit;
            space->limited_by = zab_member_id(r->zab, i);
        }
    }
}

bool space_tree_is_full(const struct replica *r, const struct tree *tree)
{
    return r->space.limit != 0 && tree_memory(tree) >= r->space.limit;
}

bool space_ceiling_is_reached(const struct replica *r)
{
    uint64_t limit = r->space.limit;

    return limit != 0 && tree_memory(r->tree) >= limit + limit / CEILING_SHARE +
                                                     CEILING_EXTRA_BYTES;
}

/* Every server holds the current tree and the records, and the leader also
 * holds the restored tree. The leader does not know how much memory another
 * voter has, and assumes that a lower limit is half of that memory, as it is by
 * default. */
bool space_restore_fits(const struct replica *r, const struct tree *restored,
                        uint64_t records_bytes)
{
    const struct space *space = &r->space;
    uint64_t max = r->config.restore_memory_max;
    uint64_t on_learner = tree_memory(r->tree) + records_bytes;

    return !space_tree_is_full(r, restored) &&
           (max == 0 || on_learner + tree_memory(restored) <= max) &&
           (space->limit == r->config.tree_memory_max ||
            on_learner <= space->limit + space->limit / 2);
}

void space_log_rejection(struct replica *r)
{
    struct space *space = &r->space;

    if (!space_tree_is_full(r, r->tree) ||
        (space->logged_ms != 0 &&
         r->now_ms - space->logged_ms < MEMORY_LOG_MS)) {
        return;
    }
    space->logged_ms = r->now_ms;
    replica_log(r, REPLICA_WARN, "memory_low",
                "tree_bytes=%llu treeMemoryMax=%llu server=%llu",
                (unsigned long long)tree_memory(r->tree),
                (unsigned long long)space->limit,
                (unsigned long long)server_number(space->limited_by));
}
