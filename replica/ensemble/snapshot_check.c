/* Runs the self-check while this server sends a snapshot. A memory error that
 * has reached the checkpoint makes the snapshot fail the digest check, which
 * the receiver would notice only after it has replaced its own data. The leader
 * or observer master therefore delays the last chunk until the check is
 * complete, and sends nothing once the check has failed. */
#include "replica/replica_internal.h"

/* A chunk after a pause of this length is taken to begin a new transfer. */
#define TRANSFER_PAUSE_MS 60000

struct delayed_chunk {
    struct store_result read;
    int64_t due_ms;
};

void snapshot_check_init(struct replica *r)
{
    ring_init(&r->snapshot_check.delayed, sizeof(struct delayed_chunk));
}

void snapshot_check_deinit(struct replica *r)
{
    struct ring *delayed = &r->snapshot_check.delayed;

    for (; delayed->count > 0; ring_pop(delayed)) {
        blob_unref(((struct delayed_chunk *)ring_first(delayed))->read.payload);
    }
    ring_deinit(delayed);
}

static void send_chunk(struct replica *r, const struct store_result *read)
{
    const struct zab_input input = {.type = ZAB_IN_RESULT, .result = read};
    const char *why = "this server's data is corrupt";
    bool for_master = read->owner == STORE_FOR_OBSERVER_MASTER;

    if (tree_is_corrupt(r) && for_master) {
        observer_master_drop(r, read->reader_id, why);
    } else if (tree_is_corrupt(r)) {
        peer_drop_link(r, PEER_LINK_LEARNER, read->reader_id, why);
    } else if (for_master) {
        observer_master_on_disk_event(r, &input);
    } else {
        replica_step_zab(r, &input);
    }
}

/* Returns false for the synchronization that ends an outage, which the check
 * must not slow down. */
static bool may_check(const struct replica *r)
{
    return r->service.serving && r->route.ends_queued == 0;
}

static void start_check(struct replica *r, const struct store_result *read)
{
    if (!may_check(r)) {
        return;
    }
    if (r->now_ms >= r->snapshot_check.transfer_until_ms) {
        digest_check_request(r);
    }
    r->snapshot_check.transfer_until_ms =
        read->last ? 0 : r->now_ms + TRANSFER_PAUSE_MS;
}

void snapshot_check_on_chunk(struct replica *r, const struct store_result *read)
{
    struct delayed_chunk *chunk;

    start_check(r, read);
    if (!read->last || read->payload == NULL ||
        r->digests.check != SELF_CHECK_DUE || !may_check(r)) {
        send_chunk(r, read);
        return;
    }
    chunk = ring_push(&r->snapshot_check.delayed);
    chunk->read = *read;
    chunk->read.payload = blob_ref(read->payload);
    /* The learner would start over after ticks_init_max without a chunk. */
    chunk->due_ms =
        r->now_ms + (int64_t)r->config.zab.ticks_init_max * TICK_MS / 2;
}

void snapshot_check_release(struct replica *r)
{
    struct ring *delayed = &r->snapshot_check.delayed;
    const struct delayed_chunk *chunk;

    while ((chunk = ring_first(delayed)) != NULL &&
           (r->digests.check != SELF_CHECK_DUE || r->now_ms >= chunk->due_ms ||
            !may_check(r))) {
        send_chunk(r, &chunk->read);
        blob_unref(chunk->read.payload);
        ring_pop(delayed);
    }
}
