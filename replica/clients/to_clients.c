/* Encodes replies and watch events, and sends them to clients. */
#include "base/bytes.h"
#include "replica/replica_internal.h"

/* The offset of the zxid in a reply packet, after the length and the xid. */
#define ZXID_AT 8

uint8_t *packet_alloc(struct replica *r, size_t size)
{
    return arena_alloc(r->out->bytes, size, 1);
}

void packet_send(struct replica *r, struct conn *conn, struct slice packet)
{
    struct replica_effect *effect = effect_push(r, REPLICA_SEND_CLIENT);

    effect->conn_id = conn_id(conn);
    effect->frame = packet;
    conn->output += packet.len;
    budget_charge_bytes(&r->budget, packet.len);
    conn->counts.sent++;
    r->counts.sent++;
}

void packet_send_copy(struct replica *r, struct conn *conn, struct slice packet)
{
    packet_send(r, conn, arena_copy(r->out->bytes, packet));
}

/* Returns the log field that explains the size limit of a reply. */
static const char *cause_of_reply_limit(const struct replica *r, size_t limit)
{
    const uint32_t fixed = ZK_MULTI_READ_REPLY_MAX;

    if (limit == r->config.reply_size_max) {
        return "key=replySizeMax";
    }
    return limit < fixed
               ? "key=clientMemoryMax"
               : "reason=\"reply exceeds the fixed limit of a multiRead\"";
}

/* Turns an oversized reply to a read into an error. Replies to writes are never
 * rejected, because the write has already been applied and the size of the
 * request bounds the size of the reply. Nor are the parts of a backup, whose
 * size the server chooses. */
void reply_reject_oversized(struct replica *r, struct conn *conn, size_t size,
                            struct client_reply *reply)
{
    const struct client_op *op = client_op_find(reply->op);
    size_t limit = r->config.reply_size_max;

    if (op != NULL && (op->kind == ZK_OP_WRITE || op->op == ZK_OP_BACKUP)) {
        return;
    }
    reply->code = oversized_reply_error(conn, reply->op);
    if (reply->op == ZK_OP_MULTI_READ) {
        limit = multi_read_reply_max(r, conn);
    }
    replica_log(
        r, REPLICA_WARN, "reply_too_big",
        "session=0x%llx op=%s bytes=%zu limit=%zu path=%s %s%s",
        (unsigned long long)conn->session_id, op == NULL ? "?" : op->name, size,
        limit, quote_for_log(r, r->reading), cause_of_reply_limit(r, limit),
        conn->keeper_mode && reply->op == ZK_OP_MULTI_READ ? KEEPER_BATCH_HINT
                                                           : "");
}

/* Returns the zxid to put in a reply header, which is never lower than one sent
 * before. An event can overtake a reply with a lower zxid, and clients
 * overwrite their last seen zxid with every positive one. Returns 0 between the
 * events of a transaction, when only pings are answered, and until a replay has
 * sent the earlier events. */
static zxid_t monotonic_reply_zxid(const struct replica *r, struct conn *conn,
                                   zxid_t zxid)
{
    if (conn_awaits_events(r, conn) || conn->replay != NULL) {
        return 0;
    }
    if (zxid > conn->zxid_sent) {
        conn->zxid_sent = zxid;
    }
    return conn->zxid_sent;
}

void reply_send(struct replica *r, struct conn *conn,
                struct client_reply *reply)
{
    size_t size = client_reply_size(reply);
    uint8_t *packet;

    if (size > r->config.reply_size_max) {
        reply_reject_oversized(r, conn, size, reply);
        size = client_reply_size(reply);
    }
    reply->zxid = monotonic_reply_zxid(r, conn, reply->zxid);
    packet = packet_alloc(r, size);
    client_reply_write(reply, packet);
    packet_send(r, conn, slice_make(packet, size));
}

struct blob *reply_encode_blob(struct replica *r, struct conn *conn,
                               struct client_reply *reply)
{
    size_t size = client_reply_size(reply);
    struct blob *blob;
    uint8_t *packet;

    if (size > r->config.reply_size_max) {
        reply_reject_oversized(r, conn, size, reply);
        size = client_reply_size(reply);
    }
    blob = blob_create(size, &packet);
    client_reply_write(reply, packet);
    return blob;
}

static void send_with_monotonic_zxid(struct replica *r, struct conn *conn,
                                     uint8_t *packet, size_t size)
{
    bytes_store64(
        packet + ZXID_AT,
        monotonic_reply_zxid(r, conn, bytes_load64(packet + ZXID_AT)));
    packet_send(r, conn, slice_make(packet, size));
}

void reply_send_packet(struct replica *r, struct conn *conn,
                       struct slice packet)
{
    uint8_t *copy = packet_alloc(r, packet.len);

    memcpy(copy, packet.ptr, packet.len);
    send_with_monotonic_zxid(r, conn, copy, packet.len);
}

void reply_send_owned_packet(struct replica *r, struct conn *conn,
                             struct buf *packet)
{
    arena_take(r->out->bytes, packet->data, packet->capacity);
    send_with_monotonic_zxid(r, conn, packet->data, packet->len);
    *packet = (struct buf){0};
}

void event_send(struct replica *r, struct conn *conn, enum zk_event_type type,
                zxid_t zxid, struct slice path)
{
    size_t size = client_event_size(path);
    uint8_t *packet = packet_alloc(r, size);

    client_event_write(type, zxid, path, packet);
    packet_send(r, conn, slice_make(packet, size));
    budget_charge(&r->budget, COST_EVENT);
}
