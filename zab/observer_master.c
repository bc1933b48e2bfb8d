/* Implements the observer master, through which a follower replicates to
 * observers (docs/internals/zab.md#observer-masters). The observer master is a
 * second struct zab that is always LEADING and forms a quorum by itself. Its
 * proposals are the transactions that the follower has delivered. It reads the
 * follower's log and checkpoint, but never writes to disk. */
#include "base/check.h"
#include "zab/zab_internal.h"

/* Creates the state machine with the follower as its only member. Observers
 * connect to it as non-members. */
static struct zab *create_single_member_zab(const struct zab *zab,
                                            zxid_t delivered)
{
    struct zab_config config = zab->config;
    const struct member self = {.id = zab->config.self_id, .weight = 1};
    struct durable_state durable = {
        .epoch_accepted = zab->epochs.current,
        .epoch_current = zab->epochs.current,
        .zxid_checkpoint = delivered,
        .zxid_committed = delivered,
    };

    memcpy(durable.cluster_id, zab->cluster_id, sizeof(durable.cluster_id));
    config.members = &self;
    config.members_count = 1;
    config.members_of_record = false;
    config.members_only = false; /* The follower checks the observers. */
    return zab_create(&config, &durable);
}

static void set_last_zxid(struct zab *master, zxid_t zxid)
{
    master->logged = zxid;
    master->stored = zxid;
    master->committed = zxid;
    master->delivered = zxid;
    master->leader.acked[master->self] = zxid;
}

bool zab_observer_master_can_start(const struct zab *zab, zxid_t delivered)
{
    for (size_t i = zab->log.epoch_ends_count;
         i > 0 && zab->log.epoch_ends[i - 1] > delivered; i--) {
        if (zxid_epoch(zab->log.epoch_ends[i - 1]) < zab->epochs.current) {
            return false;
        }
    }
    return zxid_epoch(delivered) <= zab->epochs.current;
}

struct zab *zab_observer_master_create(const struct zab *zab, zxid_t delivered,
                                       uint64_t seq)
{
    struct zab *master = create_single_member_zab(zab, delivered);

    CHECK(zab->role == ZAB_FOLLOWING && delivered <= zab->delivered);
    zab_copy_log_metadata(master, zab, delivered);
    master->is_observer_master = true;
    master->disk.seq = seq;
    master->phase = ZAB_PHASE_LEADING;
    master->role = ZAB_LEADING;
    master->leader_id = master->config.self_id;
    master->tree = ZAB_TREE_LOADED;
    master->epoch = master->epochs.current;
    master->leader.initial = delivered;
    master->leader.announced = delivered;
    master->leader.epoch_acks = zab_bit(master->self);
    set_last_zxid(master, delivered);
    zab_check_invariants(master);
    return master;
}

bool zab_observer_master_forward(struct zab *master, zxid_t zxid,
                                 struct blob *payload,
                                 struct zab_effects *effects)
{
    if (zxid_epoch(zxid) != master->epoch) {
        return false;
    }
    arena_reset(master->arena);
    proposal_cache_append(&master->proposal_cache, zxid, blob_ref(payload));
    zab_record_epoch_end(master, zxid);
    set_last_zxid(master, zxid);
    leader_announce_committed(master, zxid, effects);
    proposal_cache_trim(&master->proposal_cache, zxid,
                        master->config.history_bytes_max);
    zab_check_invariants(master);
    return true;
}

void zab_observer_master_exclude(struct zab *master, uint64_t observer_id)
{
    size_t index = zab_member_index(master, observer_id);

    if (index != SIZE_MAX) {
        master->peers[index].sync.excluded = true;
    }
}

void zab_observer_master_stop(struct zab *master, const char *why,
                              struct zab_effects *effects)
{
    arena_reset(master->arena);
    leader_end(master, why, effects);
}

uint64_t zab_observer_master_store_seq(const struct zab *master)
{
    return master->disk.seq;
}
