/* Encodes and decodes the frames between servers. */
#include "proto/peer.h"

#include "proto/peer.pb-c.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/pb.h"
#include "proto/pb_quick.h"
#include "proto/peer_body.h"
#include "proto/server_id.h"

#define LENGTH_SIZE 4U
#define CRC_SIZE 4U
/* The size of the CRC and the head length. A frame's length includes these
 * bytes, but PEER_FRAME_SIZE_MAX does not. */
#define PREFIX_SIZE (CRC_SIZE + 4U)
/* The number of payload sizes that can be encoded without a heap allocation. */
#define SIZES_FEW 64

/* The limits on the number and size of payloads for one message type. */
struct payload_limits {
    uint32_t count_min, count_max;
    /* The size of an entry, of which a payload's size must be a multiple. 0
     * allows any size. */
    uint32_t unit;
    uint32_t units_max; /* the maximum number of entries in a payload */
};

static struct payload_limits payload_limits_for_type(uint32_t type,
                                                     const struct peer_msg *msg)
{
    switch (type) {
        case PEER_PROPOSE:
        case PEER_INFORM:
            return (struct payload_limits){1, PEER_PAYLOADS_MAX, 0, 0};
        case PEER_SNAP_CHUNK:
        case PEER_REQUEST:
            return (struct payload_limits){1, 1, 0, 0};
        case PEER_RECLAIM:
            return (struct payload_limits){1, 1, PEER_RECLAIM_SIZE,
                                           PEER_RECLAIM_MAX};
        case PEER_STATUS:
            return (struct payload_limits){0, msg->status.owned ? 1 : 0,
                                           PEER_STATUS_OWNED_SIZE,
                                           PEER_STATUS_MAX};
        case PEER_CONFIRM:
            return (struct payload_limits){1, 1, PEER_STATUS_OWNED_SIZE,
                                           PEER_STATUS_MAX};
        case PEER_CONFIRM_REPLY:
            return (struct payload_limits){1, 1, 1, PEER_STATUS_MAX};
        default:
            return (struct payload_limits){0, 0, 0, 0};
    }
}

static bool is_txn_batch_type(uint32_t type)
{
    return type == PEER_PROPOSE || type == PEER_INFORM;
}

/* Validates the payload sizes against the message type and the frame, before
 * any payload is allocated. */
static int validate_payloads(const Peer__Head *head, const struct peer_msg *msg,
                             size_t bytes)
{
    struct payload_limits rule = payload_limits_for_type(head->type, msg);
    size_t count = head->n_payload_sizes, left = bytes;

    if (is_txn_batch_type(head->type) && count > rule.count_max) {
        return ERR_TOO_BIG;
    }
    if (count < rule.count_min || count > rule.count_max) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < count; i++) {
        uint32_t size = head->payload_sizes[i];

        if (size > left || (rule.unit > 0 && size % rule.unit != 0)) {
            return ERR_MALFORMED;
        }
        if (rule.unit > 0 && size / rule.unit > rule.units_max) {
            return ERR_TOO_BIG;
        }
        left -= size;
    }
    /* The zxids of a batch are consecutive and belong to one epoch, so the
     * counter must not overflow. */
    if (is_txn_batch_type(head->type) &&
        count - 1 > UINT32_MAX - zxid_counter(head->zxid)) {
        return ERR_MALFORMED;
    }
    return left == 0 ? 0 : ERR_MALFORMED;
}

static void copy_payloads(const Peer__Head *head, const uint8_t *bytes,
                          struct arena *arena, struct peer_msg *msg)
{
    size_t count = head->n_payload_sizes;

    if (count == 0) {
        return;
    }
    msg->payloads_count = (uint32_t)count;
    msg->payloads = ARENA_NEW(arena, struct blob *, count);
    for (size_t i = 0; i < count; i++) {
        msg->payloads[i] = blob_copy(slice_make(bytes, head->payload_sizes[i]));
        bytes += head->payload_sizes[i];
    }
}

int peer_msg_decode(struct slice frame, struct arena *arena,
                    struct peer_msg *msg)
{
    Peer__Head quick;
    const Peer__Head *head = &quick;
    struct peer_body body;
    uint32_t head_len;
    struct slice rest;
    int err;

    if (frame.len < PREFIX_SIZE) {
        return ERR_MALFORMED;
    }
    if (frame.len - PREFIX_SIZE > PEER_FRAME_SIZE_MAX) {
        return ERR_TOO_BIG;
    }
    rest = slice_after(frame, CRC_SIZE);
    if (crc32c(0, rest) != bytes_load32(frame.ptr)) {
        return ERR_CORRUPT;
    }
    head_len = bytes_load32(rest.ptr);
    rest = slice_after(frame, PREFIX_SIZE);
    if (head_len > rest.len) {
        return ERR_MALFORMED;
    }
    if (!pb_quick_get_request(slice_make(rest.ptr, head_len), arena, &body,
                              &quick)) {
        head = pb_unpack(&peer__head__descriptor, arena,
                         slice_make(rest.ptr, head_len));
    }
    if (head == NULL || head->observer > SERVER_ID_MAX) {
        return ERR_MALFORMED;
    }
    rest = slice_after(rest, head_len);
    memset(msg, 0, sizeof(*msg));
    err = peer_body_from_protobuf(head, arena, msg);
    if (err == 0) {
        err = validate_payloads(head, msg, rest.len);
    }
    if (err != 0) {
        return err;
    }
    msg->type = (enum peer_msg_type)head->type;
    msg->epoch = head->epoch;
    msg->zxid = head->zxid;
    msg->observer = head->observer;
    copy_payloads(head, rest.ptr, arena, msg);
    return 0;
}

/* Stores the size of each payload in sizes. Asserts that the payloads are
 * valid, because sending a message that the receiver would reject is a bug. */
static void fill_payload_sizes(const struct peer_msg *msg, uint32_t *sizes)
{
    struct payload_limits rule = payload_limits_for_type(msg->type, msg);

    CHECK(msg->payloads_count >= rule.count_min);
    CHECK(msg->payloads_count <= rule.count_max);
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        size_t len = blob_bytes(msg->payloads[i]).len;

        CHECK(len <= UINT32_MAX);
        CHECK(rule.unit == 0 ||
              (len % rule.unit == 0 && len / rule.unit <= rule.units_max));
        sizes[i] = (uint32_t)len;
    }
}

/* Fills in the three fields that precede the frame's protobuf header (the
 * head): the frame length, the CRC and the length of the head. */
static void write_frame_prefix(const struct peer_msg *msg, uint8_t *frame,
                               size_t head_len)
{
    uint8_t *summed = frame + LENGTH_SIZE + CRC_SIZE;
    size_t total = PREFIX_SIZE + head_len;
    uint32_t crc;

    bytes_store32(summed, (uint32_t)head_len);
    crc = crc32c(0, slice_make(summed, PREFIX_SIZE - CRC_SIZE + head_len));
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        struct slice bytes = blob_bytes(msg->payloads[i]);

        crc = crc32c(crc, bytes);
        total += bytes.len;
    }
    CHECK(total <= UINT32_MAX);
    bytes_store32(frame, (uint32_t)total);
    bytes_store32(frame + LENGTH_SIZE, crc);
}

void peer_msg_encode_head(const struct peer_msg *msg, struct buf *out)
{
    size_t begin = out->len;
    uint32_t few[SIZES_FEW], *many = NULL;
    struct peer_body body;
    Peer__Head head;

    if (msg->payloads_count > SIZES_FEW) {
        many = MEM_ARRAY(uint32_t, msg->payloads_count);
    }
    peer__head__init(&head);
    head.type = msg->type;
    head.epoch = msg->epoch;
    head.zxid = msg->zxid;
    head.has_observer = msg->observer != 0;
    head.observer = (uint32_t)msg->observer;
    head.n_payload_sizes = msg->payloads_count;
    head.payload_sizes = many != NULL ? many : few;
    fill_payload_sizes(msg, head.payload_sizes);
    peer_body_to_protobuf(&body, msg, &head);
    (void)buf_extend(out, LENGTH_SIZE + PREFIX_SIZE);
    if (pb_quick_put_request(&head, out) == 0) {
        pb_pack(&head.base, out);
    }
    peer_body_deinit(&body);
    mem_free(many);
    write_frame_prefix(msg, out->data + begin,
                       out->len - begin - LENGTH_SIZE - PREFIX_SIZE);
}

void peer_msg_release_payloads(struct peer_msg *msg)
{
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        blob_unref(msg->payloads[i]);
    }
    msg->payloads_count = 0;
}
