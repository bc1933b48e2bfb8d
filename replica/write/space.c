/* Decides on the leader whether the tree has reached its memory limit.
 *
 * The limit applies to the tree's own count of its memory, and not to the size
 * of the process. That count is nearly the same on every server, and decreases
 * as soon as znodes are deleted, even if the allocator keeps the memory. If
 * the process runs short of memory anyway, the server lowers its limit. */
#include "replica/replica_internal.h"

#define MEMORY_LOG_MS 10000
/* Exempt writes may exceed the limit by 1/CEILING_SHARE of the limit, plus
 * CEILING_EXTRA_BYTES. */
#define CEILING_SHARE 8
#define CEILING_EXTRA_BYTES ((uint64_t)1024 * 1024)
/* Under memory pressure, the limit is below the size of the tree by these
 * fractions, because the leader's count can be slightly lower than a learner's.
 */
#define HIGH_PRESSURE_SHARE 64
#define CRITICAL_PRESSURE_SHARE 16
/* Three quarters of FIXED_BYTES in server/config/memory.c. */
#define RESTORE_EXTRA_BYTES ((uint64_t)24 * 1024 * 1024)

/* Under high pressure, the limit does not follow a shrinking tree, because new
 * znodes can usually reuse the memory of deleted znodes. If they cannot, the
 * pressure becomes critical. */
void space_set_pressure(struct replica *r, enum memory_pressure pressure)
{
    uint64_t before = r->space.pressure_limit, limit = 0;
    uint64_t used = tree_memory(r->tree);

    if (pressure == MEMORY_PRESSURE_CRITICAL) {
        limit = used - used / CRITICAL_PRESSURE_SHARE;
    } else if (pressure == MEMORY_PRESSURE_HIGH) {
        limit = used - used / HIGH_PRESSURE_SHARE;
        limit = limit > before ? limit : before;
    }
    r->space.pressure_limit = limit;
    r->status.urgent |= limit != before;
}

uint64_t space_local_limit(const struct replica *r)
{
    uint64_t max = r->config.tree_memory_max, lowered = r->space.pressure_limit;

    return lowered != 0 && (max == 0 || lowered < max) ? lowered : max;
}

/* Divides the memory for writes among the servers, because the leader may have
 * to hold the requests of all servers at once. */
static size_t requests_share(const struct replica *r)
{
    uint64_t share =
        r->config.writes_memory_max / max_size(zab_slots_count(r->zab), 1);

    return share < WAITS_BYTES_MAX ? (size_t)share + 1 : WAITS_BYTES_MAX;
}

/* A server that runs out of memory is killed and cannot load the tree again, so
 * the lowest limit among the connected voters takes effect. An observer must
 * not be able to block writes, and therefore does not count. */
void space_update_limit(struct replica *r)
{
    struct space *space = &r->space;
    uint64_t synced = r->role.leading ? zab_synced_learners(r->zab) : 0;

    space->requests_max = requests_share(r);
    space->limit = space_local_limit(r);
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

bool space_tree_is_full(const struct replica *r)
{
    return r->space.limit != 0 && tree_memory(r->tree) >= r->space.limit;
}

static uint64_t ceiling_of(uint64_t limit)
{
    return limit == 0 ? UINT64_MAX
                      : limit + limit / CEILING_SHARE + CEILING_EXTRA_BYTES;
}

bool space_ceiling_is_reached(const struct replica *r)
{
    return tree_memory(r->tree) >= ceiling_of(r->space.limit);
}

/* Returns the memory that a voter with this limit has for a restore. The leader
 * does not know the voter's memory, and assumes that the limit is the default.
 */
static uint64_t restore_memory_of(uint64_t limit)
{
    uint64_t extra = limit / 8 + RESTORE_EXTRA_BYTES;

    return limit + (extra < limit / 2 ? extra : limit / 2);
}

/* Every server holds the current tree and the backup, which is gradually
 * converted between records and znodes. The restored tree may exceed the limit,
 * because a full tree does so too. */
bool space_restore_fits(const struct replica *r, uint64_t tree_bytes,
                        uint64_t records_bytes)
{
    uint64_t limit = r->space.limit, max = r->config.restore_memory_max;
    uint64_t needed = tree_memory(r->tree) +
                      (tree_bytes > records_bytes ? tree_bytes : records_bytes);

    return r->space.pressure_limit == 0 && tree_bytes < ceiling_of(limit) &&
           (max == 0 || needed <= max) &&
           (limit == r->config.tree_memory_max ||
            needed <= restore_memory_of(limit));
}

void space_log_rejection(struct replica *r)
{
    struct space *space = &r->space;

    if (!space_tree_is_full(r) ||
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
