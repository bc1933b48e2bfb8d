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

void space_set_memory(struct replica *r, const struct replica_memory *memory)
{
    struct replica_config *config = &r->config;

    config->tree_memory_max = memory->tree;
    config->restore_memory_max = memory->restore;
    config->writes_memory_max = memory->writes;
    config->backlog_max = memory->backlog;
    config->ahead_memory_max = memory->ahead;
    config->checkpoint_memory_max = memory->checkpoint;
    config->replay_bytes = (uint32_t)memory->replay;
    config->missed_events_memory_max = memory->missed_events;
    config->child_names_memory_max = memory->child_names;
    tree_trim_cached_names(r->tree, memory->child_names);
    /* Keep request_max, which has been advertised to clients. */
    config->multi_read.reply_max = memory->multi_read.reply_max;
    config->multi_read.keeper_reply_max = memory->multi_read.keeper_reply_max;
    r->status.urgent = true;
}

void space_set_pressure(struct replica *r, uint64_t limit)
{
    r->status.urgent |= limit != r->space.pressure_limit;
    r->space.pressure_limit = limit;
}

uint64_t space_local_restore_limit(const struct replica *r)
{
    uint64_t max = r->config.restore_memory_max;

    if (r->space.pressure_limit != 0) {
        return 1;
    }
    return max != 0 ? max : UINT64_MAX;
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
    space->any_pressure = space->pressure_limit != 0;
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        uint64_t limit = space->reported[i];

        if ((synced >> i & 1) == 0 || !zab_member_is_voter(r->zab, i)) {
            continue;
        }
        /* See space_local_restore_limit(). */
        space->any_pressure |= space->reported_restore[i] == 1;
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

static bool restore_fits_in_learner(const struct replica *r, size_t index,
                                    uint64_t tree_bytes, uint64_t records_bytes)
{
    uint64_t max = r->space.reported_restore[index];
    uint64_t limit = r->space.reported[index], staged = records_bytes;

    if (!zab_member_is_voter(r->zab, index)) {
        /* An observer must have at least as much memory as the voters. */
        return max != 0 ||
               tree_memory(r->tree) + staged <= space_local_restore_limit(r);
    }
    if (max == 0) {
        /* The voter has not reported this limit. Assume that a lower limit
         * than the leader's is the default, which is half of the memory. */
        max = limit != 0 && limit < r->config.tree_memory_max
                  ? limit + limit / 2
                  : space_local_restore_limit(r);
    } else if (tree_bytes < staged) {
        staged = tree_bytes;
    }
    return tree_memory(r->tree) + staged <= max;
}

/* Every server holds the current tree and the backup, which is gradually
 * converted between znodes and smaller, packed records. The restored tree may
 * exceed the ceiling, because the writes in flight can take a tree that far. */
bool space_restore_fits(const struct replica *r, uint64_t tree_bytes,
                        uint64_t records_bytes)
{
    uint64_t synced = zab_synced_learners(r->zab);

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if ((synced >> i & 1) != 0 &&
            !restore_fits_in_learner(r, i, tree_bytes, records_bytes)) {
            return false;
        }
    }
    return tree_bytes - tree_bytes / CEILING_SHARE <
               ceiling_of(r->space.limit) &&
           tree_memory(r->tree) + tree_bytes <= space_local_restore_limit(r);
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
