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
/* The limits of equal machines differ by less than this fraction. */
#define SAME_SIZE_SHARE 32

void space_set_pressure(struct replica *r, uint64_t limit)
{
    r->status.urgent |= limit != r->space.pressure_limit;
    r->space.pressure_limit = limit;
}

void space_record_limit(struct replica *r, uint64_t server_id, uint64_t limit)
{
    size_t index = (size_t)zab_member_index(r->zab, server_id);

    r->space.reported[index] = limit;
    if (limit > r->space.highest[index]) {
        r->space.highest[index] = limit;
    }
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
    space->under_pressure = space->pressure_limit != 0;
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        uint64_t limit = space->reported[i];

        if ((synced >> i & 1) == 0 || !zab_member_is_voter(r->zab, i)) {
            space->highest[i] = 0;
            continue;
        }
        space->under_pressure |= limit < space->highest[i];
        if (limit != 0 && (space->limit == 0 || limit < space->limit)) {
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

/* Returns true if a restore fits into the voter with the lowest limit. A voter
 * with a clearly lower limit than the leader may run release 0.5.0, which
 * stages the records unpacked, and whose default limit is half of its memory.
 */
static bool records_fit_in_voters(const struct replica *r, uint64_t bytes)
{
    uint64_t limit = r->space.limit, local = r->config.tree_memory_max;

    return limit == 0 ||
           (local != 0 && limit >= local - local / SAME_SIZE_SHARE) ||
           tree_memory(r->tree) + bytes <= limit + limit / 2;
}

/* Every server holds the current tree and the backup, which is gradually
 * converted between znodes and smaller, packed records. The restored tree may
 * exceed the ceiling, because the writes in flight can take a tree that far. */
bool space_restore_fits(const struct replica *r, uint64_t tree_bytes,
                        uint64_t records_bytes)
{
    uint64_t max = r->config.restore_memory_max;

    return !r->space.under_pressure &&
           tree_bytes - tree_bytes / CEILING_SHARE <
               ceiling_of(r->space.limit) &&
           (max == 0 || tree_memory(r->tree) + tree_bytes <= max) &&
           records_fit_in_voters(r, records_bytes);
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
