/* Implements the observer master, through which a follower replicates to
 * observers (docs/zab.md#observers-behind-followers). The observer master is a
 * second struct zab that is always LEADING and forms a quorum by itself. Its
 * proposals are the transactions that the follower has delivered. It reads the
 * follower's log and checkpoint, but never writes to disk. */
#include "base/check.h"
#include "zab/zab_internal.h"

/* Creates the state machine with the follower as its only member. Observers
 * connect to it as non-members. */
static struct zab *create(const struct zab *zab, zxid_t delivered)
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
    return zab_create(&config, &durable);
}

static void set_last(struct zab *feed, zxid_t zxid)
{
    feed->logged = zxid;
    feed->stored = zxid;
    feed->committed = zxid;
    feed->delivered = zxid;
    feed->leader.acked[feed->self] = zxid;
}

struct zab *zab_feed_create(const struct zab *zab, zxid_t delivered,
                            uint64_t seq)
{
    struct zab *feed = create(zab, delivered);

    CHECK(zab->role == ZAB_FOLLOWING && delivered <= zab->delivered);
    zab_copy_history(feed, zab, delivered);
    feed->disk.seq = seq;
    feed->phase = ZAB_PHASE_LEADING;
    feed->role = ZAB_LEADING;
    feed->leader_id = feed->config.self_id;
    feed->tree = ZAB_TREE_WHOLE;
    feed->epoch = feed->epochs.current;
    feed->leader.initial = delivered;
    feed->leader.announced = delivered;
    feed->leader.epoch_acks = zab_bit(feed->self);
    set_last(feed, delivered);
    zab_check_invariants(feed);
    return feed;
}

bool zab_feed(struct zab *feed, zxid_t zxid, struct blob *payload,
              struct zab_effects *effects)
{
    if (zxid_epoch(zxid) != feed->epoch) {
        return false;
    }
    arena_reset(feed->arena);
    history_append(&feed->history, zxid, blob_ref(payload));
    zab_record_epoch_end(feed, zxid);
    set_last(feed, zxid);
    leader_announce_committed(feed, zxid, effects);
    history_trim(&feed->history, zxid, feed->config.history_bytes_max);
    zab_check_invariants(feed);
    return true;
}

void zab_feed_end(struct zab *feed, const char *why,
                  struct zab_effects *effects)
{
    arena_reset(feed->arena);
    leader_end(feed, why, effects);
}

uint64_t zab_feed_seq(const struct zab *feed)
{
    return feed->disk.seq;
}
