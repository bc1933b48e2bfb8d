/* Queues messages to other servers, from both zab and the replica, and merges
 * consecutive zab messages where possible. */
#include "replica/replica_internal.h"

/* The size limit of a merged message. It lets the receiver process early
 * proposals while later ones are in transit, and keeps heartbeats from being
 * delayed. */
#define MERGED_BYTES_MAX ((size_t)256 * 1024)

void peer_record_version(struct replica *r, uint64_t server_id,
                         uint32_t version)
{
    r->members.last_versions[server_id] =
        (uint8_t)max_size(version, PEER_VERSION_MIN);
}

bool peers_support_version(const struct replica *r, uint32_t version)
{
    uint8_t limit = r->config.peer_version_max;

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        uint8_t last = r->members.last_versions[zab_member_id(r->zab, i)];

        if (last != 0 && last < version) {
            return false;
        }
    }
    return version <= (limit == 0 ? PEER_VERSION_MAX : limit);
}

void submit_zab_store_op(struct replica *r, struct store_op *op)
{
    op->acl_records = op->type == STORE_READ_SNAP;
    /* A replay that outruns the checkpoints must wait for them, because the
     * transactions would otherwise accumulate in memory. An observer master's
     * read must not overtake the append of the record that it needs. */
    op->urgent = op->type == STORE_READ_LOG &&
                 op->zxid < zab_stored_zxid(r->zab) &&
                 (op->reader_id != r->self_id ||
                  r->route.queued_bytes <= r->config.backlog_max / 2);
    /* A copy of this server's data cannot confirm that data (dispute.c). */
    if (op->type == STORE_READ_SNAP && op->reader_id != r->self_id &&
        dispute_is_open(&r->dispute)) {
        server_set_put(&r->dispute.servers.copies, op->reader_id, true);
        r->dispute.answers[op->reader_id].answered = false;
    }
    effect_push(r, REPLICA_STORE)->store = *op;
}

struct peer_msg *peer_send(struct replica *r, uint64_t server_id,
                           enum peer_msg_type type)
{
    struct replica_effect *effect = effect_push(r, REPLICA_SEND_PEER);

    effect->link =
        zab_role(r->zab) == ZAB_LEADING ? PEER_LINK_LEARNER : PEER_LINK_LEADER;
    effect->peers = UINT64_C(1) << zab_member_index(r->zab, server_id);
    effect->message =
        (struct peer_msg){.type = type, .epoch = zab_epoch(r->zab)};
    r->out->merge_at = 0;
    return &effect->message;
}

struct peer_msg *peer_send_via(struct replica *r, uint64_t server_id,
                               uint64_t via, enum peer_msg_type type)
{
    struct peer_msg *msg = peer_send(r, via, type);

    msg->observer = via == server_id ? 0 : server_id;
    return msg;
}

void peer_attach_payload(struct replica *r, struct peer_msg *msg,
                         struct blob *payload)
{
    msg->payloads = ARENA_NEW(r->out->bytes, struct blob *, 1);
    msg->payloads[0] = payload;
    msg->payloads_count = 1;
}

/* Returns the capacity of a payload array with count entries. Capacities are
 * powers of two, so that the array is rarely copied. */
static size_t payloads_capacity(size_t count)
{
    size_t capacity = 1;

    while (capacity < count) {
        capacity *= 2;
    }
    return capacity;
}

static size_t payloads_bytes(const struct peer_msg *msg)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        bytes += blob_bytes(msg->payloads[i]).len;
    }
    return bytes;
}

static bool merge_payloads(struct replica *r, struct peer_msg *last,
                           const struct peer_msg *next)
{
    size_t bytes = r->out->merge_bytes + payloads_bytes(next);
    size_t count = last->payloads_count;
    size_t capacity = payloads_capacity(count + next->payloads_count);

    if (bytes > MERGED_BYTES_MAX || next->zxid != last->zxid + count ||
        zxid_epoch(next->zxid) != zxid_epoch(last->zxid)) {
        return false;
    }
    if (capacity > payloads_capacity(count)) {
        struct blob **payloads =
            ARENA_NEW(r->out->bytes, struct blob *, capacity);

        memcpy(payloads, last->payloads, count * sizeof(struct blob *));
        last->payloads = payloads;
    }
    memcpy(last->payloads + count, next->payloads,
           next->payloads_count * sizeof(struct blob *));
    last->payloads_count += next->payloads_count;
    r->out->merge_bytes = bytes;
    return true;
}

/* Merges a message into the previous one if possible, and returns true on
 * success. ACK and COMMIT are cumulative, and proposals with consecutive zxids
 * can share a message. */
static bool merge_with_previous_message(struct replica *r,
                                        const struct zab_effect *effect)
{
    const struct peer_msg *next = &effect->message;
    struct replica_effect *last;

    if (r->out->merge_at == 0) {
        return false;
    }
    last = &r->out->items[r->out->merge_at - 1];
    if (last->message.type != next->type || last->link != effect->link ||
        last->peers != effect->peers || last->message.epoch != next->epoch) {
        return false;
    }
    switch ((int)next->type) {
        case PEER_ACK:
        case PEER_COMMIT:
            last->message.zxid = next->zxid;
            return true;
        case PEER_PROPOSE:
        case PEER_INFORM:
            return merge_payloads(r, &last->message, next);
        default:
            return false;
    }
}

void peer_send_zab_message(struct replica *r, const struct zab_effect *effect)
{
    struct replica_effect *out;
    struct peer_msg *msg;

    if (merge_with_previous_message(r, effect)) {
        return;
    }
    out = effect_push(r, REPLICA_SEND_PEER);
    out->link = effect->link;
    out->peers = effect->peers;
    out->message = effect->message;
    msg = &out->message;
    /* Copy the array, because zab reuses it in its next step. */
    if (msg->payloads_count > 0) {
        msg->payloads = ARENA_NEW(r->out->bytes, struct blob *,
                                  payloads_capacity(msg->payloads_count));
        memcpy(msg->payloads, effect->message.payloads,
               msg->payloads_count * sizeof(struct blob *));
    }
    if (msg->type == PEER_ACK_EPOCH && msg->ack_epoch.epoch_ends_count > 0) {
        size_t size = msg->ack_epoch.epoch_ends_count * sizeof(zxid_t);
        zxid_t *ends = arena_alloc(r->out->bytes, size, _Alignof(zxid_t));

        memcpy(ends, msg->ack_epoch.epoch_ends, size);
        msg->ack_epoch.epoch_ends = ends;
    }
    if (msg->type == PEER_NEW_EPOCH) {
        struct epoch_table epochs = committed_epochs(r);

        if (epochs.size > 0) {
            msg->new_epoch.epochs =
                arena_copy(r->out->bytes, epoch_table_bytes(&epochs));
        }
    }
    r->out->merge_at = r->out->count;
    r->out->merge_bytes = payloads_bytes(msg);
}
