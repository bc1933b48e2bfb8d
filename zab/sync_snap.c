/* Sends the leader's checkpoint to a learner in chunks (SNAP
 * synchronization). */
#include "base/check.h"
#include "base/err.h"
#include "zab/zab_internal.h"

void snap_read_next_chunk(struct zab *zab, size_t peer,
                          struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    /* After a very large record, allow only one unacknowledged chunk, because
     * several such chunks could exhaust memory. */
    uint32_t ahead = learner->snap.has_large_record ? 1 : SNAP_CHUNKS_AHEAD;
    struct store_op *op;

    if (learner->sync.read_seq != 0 ||
        learner->snap.sent - learner->snap.acked >= ahead) {
        return;
    }
    op = zab_emit_store_op(zab, STORE_READ_SNAP, effects);
    op->reader_id = learner->id;
    op->size_max = SNAP_CHUNK_SIZE;
    learner->sync.read_seq = op->seq;
}

void sync_on_snap_ack(struct zab *zab, size_t peer, const struct peer_msg *msg,
                      struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];

    if (learner->sync.stage != LEARNER_SNAP ||
        msg->epoch != learner->sync.epoch ||
        msg->snap.number <= learner->snap.acked ||
        msg->snap.number > learner->snap.sent) {
        zab_drop_peer(zab, PEER_LINK_LEARNER, peer,
                      "SNAP_ACK refers to a chunk that was not sent", effects);
        return;
    }
    learner->snap.acked = msg->snap.number;
    learner->sync.progressed = zab->ticks;
    zab->leader.began = zab->ticks;
    if (!learner->snap.last) {
        snap_read_next_chunk(zab, peer, effects);
    } else if (learner->snap.acked == learner->snap.sent) {
        learner->sync.stage = LEARNER_STREAM;
        sync_send_pending(zab, peer, effects);
    }
}

static void send_chunk(struct zab *zab, size_t peer,
                       const struct store_result *read,
                       struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    struct peer_msg *msg = zab_send(zab, PEER_LINK_LEARNER, zab_bit(peer),
                                    PEER_SNAP_CHUNK, effects);

    learner->snap.sent++;
    msg->epoch = zab->epoch;
    msg->zxid = learner->snap.zxid;
    msg->snap.number = learner->snap.sent;
    msg->snap.last = learner->snap.last;
    learner->snap.has_large_record = false;
    if (read->payload != NULL) {
        learner->snap.has_large_record =
            blob_bytes(read->payload).len >
            (size_t)SNAP_CHUNK_SIZE * SNAP_CHUNKS_AHEAD;
        msg->payloads = zab_alloc_payloads(zab, 1);
        msg->payloads[0] = blob_ref(read->payload);
        msg->payloads_count = 1;
    }
}

void snap_on_read(struct zab *zab, size_t peer, const struct store_result *read,
                  struct zab_effects *effects)
{
    struct zab_peer *learner = &zab->peers[peer];
    /* If no checkpoint exists yet, send an empty snapshot. The log then
     * contains the entire history. */
    bool none = read->err == ERR_NOT_FOUND && learner->snap.sent == 0;
    zxid_t zxid = none ? 0 : read->zxid;
    struct peer_msg *msg;

    if (read->err != 0 && !none) {
        zab_fatal(zab, "cannot read the checkpoint", effects);
        return;
    }
    if (learner->snap.sent == 0) {
        ZAB_MARK(zab, SYNC_SNAP);
        zab->counts.snaps++;
        msg = zab_send(zab, PEER_LINK_LEARNER, zab_bit(peer), PEER_SYNC_SNAP,
                       effects);
        msg->epoch = zab->epoch;
        msg->zxid = zxid;
        learner->snap.zxid = zxid;
        learner->sync.sent = learner->sync.acked = learner->sync.batch_start =
            zxid;
    } else if (zxid != learner->snap.zxid) {
        learner->snap.last = none || read->last;
        zab_drop_peer(zab, PEER_LINK_LEARNER, peer,
                      "the checkpoint changed during the snapshot transfer",
                      effects);
        return;
    }
    learner->snap.last = none || read->last;
    send_chunk(zab, peer, read, effects);
    if (!learner->snap.last) {
        snap_read_next_chunk(zab, peer, effects);
    }
}
