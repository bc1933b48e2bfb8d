/* Compares Corral's fast protobuf codec with protobuf-c. */
#include <criterion/criterion.h>

#include "proto/pb.h"
#include "proto/pb_quick.h"
#include "proto/peer_body.h"
#include "proto/record.h"
#include "proto/record.pb-c.h"
#include "proto/txn.h"
#include "tests/support/disk_samples.h"

static struct arena *arena;
static struct buf bytes;

static void set_up(void)
{
    arena = arena_create(4096);
}

static void tear_down(void)
{
    arena_destroy(arena);
    buf_deinit(&bytes);
}

TestSuite(proto_fast_protobuf, .init = set_up, .fini = tear_down);

static void expect_packed(const ProtobufCMessage *message, struct slice wanted)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = arena_alloc(arena, size + 1, 1);

    cr_assert_eq(protobuf_c_message_pack(message, packed), size);
    cr_assert(slice_equal(slice_make(packed, size), wanted));
}

Test(proto_fast_protobuf, transaction_encoding_matches_protobuf_c)
{
    size_t count;
    const struct txn *samples = sample_txns(&count);

    for (size_t i = 0; i < count; i++) {
        Disk__Txn *message;

        buf_clear(&bytes);
        txn_encode(&samples[i], &bytes);
        message = disk__txn__unpack(NULL, bytes.len, bytes.data);
        cr_assert_not_null(message);
        expect_packed(&message->base, buf_bytes(&bytes));
        disk__txn__free_unpacked(message, NULL);
    }
}

Test(proto_fast_protobuf, znode_encoding_matches_protobuf_c)
{
    size_t count;
    const struct znode_record *samples = sample_znodes(&count);

    for (size_t i = 0; i < count; i++) {
        struct record_entry entry;
        struct slice list;
        Disk__Znode *message;

        buf_clear(&bytes);
        record_put_znode(&bytes, &samples[i]);
        list = buf_bytes(&bytes);
        cr_assert_eq(record_next(&list, &entry), 0);
        message = disk__znode__unpack(NULL, entry.value.len, entry.value.ptr);
        cr_assert_not_null(message);
        expect_packed(&message->base, entry.value);
        disk__znode__free_unpacked(message, NULL);
    }
}

/* Returns true if the fast decoder accepts the bytes, and then checks that
 * protobuf-c decodes the same transaction. Appending an unknown field forces
 * the fallback to protobuf-c. */
static bool expect_same_reading(struct slice from)
{
    static const uint8_t unknown[] = {15 << 3, 0};
    struct slice path = txn_guess_path(from);
    struct txn quick, slow;
    uint8_t *longer;

    if (!pb_quick_get_txn(from, arena, &quick)) {
        return false;
    }
    longer = arena_alloc(arena, from.len + sizeof(unknown), 1);
    memcpy(longer, from.ptr, from.len);
    memcpy(longer + from.len, unknown, sizeof(unknown));
    from = slice_make(longer, from.len + sizeof(unknown));
    cr_assert_not(pb_quick_get_txn(from, arena, &slow));
    cr_assert_eq(txn_decode(from, arena, &slow), 0);
    cr_assert(txn_is_equal(&quick, &slow));
    cr_assert(slice_equal(path, slow.op == ZK_OP_CREATE ? slow.create.path
                                                        : slow.set_data.path));
    return true;
}

Test(proto_fast_protobuf, fast_decoder_agrees_with_protobuf_c)
{
    size_t count, read = 0;
    const struct txn *samples = sample_txns(&count);

    for (size_t i = 0; i < count; i++) {
        buf_clear(&bytes);
        txn_encode(&samples[i], &bytes);
        if (bytes.len > 400) {
            continue;
        }
        read += expect_same_reading(buf_bytes(&bytes));
        for (size_t at = 0; at < bytes.len; at++) {
            uint8_t was = bytes.data[at];

            (void)expect_same_reading(slice_make(bytes.data, at));
            for (unsigned bit = 0; bit < 8; bit++) {
                bytes.data[at] = (uint8_t)(was ^ 1U << bit);
                (void)expect_same_reading(buf_bytes(&bytes));
            }
            bytes.data[at] = was;
        }
        arena_reset(arena);
    }
    cr_assert_gt(read, 3);
}

/* Packs the head of a forwarded request into `bytes` with protobuf-c. Returns
 * true if the fast encoder supports the request, and then compares them. */
static bool pack_request(size_t auth_count, size_t id_len, uint32_t size)
{
    static const uint8_t id[256] = "user:hash";
    struct zk_auth auth[PEER_AUTH_FEW + 1];
    struct peer_msg msg = {.type = PEER_REQUEST,
                           .request = {.session_id = UINT64_MAX,
                                       .attachment = 2,
                                       .origin_request = 3,
                                       .auth = auth,
                                       .auth_count = (uint32_t)auth_count}};
    Peer__Head head = PEER__HEAD__INIT;
    struct peer_body body;
    struct buf quick = {0};
    bool supported;

    for (size_t i = 0; i < auth_count; i++) {
        auth[i] = (struct zk_auth){.scheme = SLICE_LITERAL("digest"),
                                   .id = slice_make(id, id_len),
                                   .super = i % 2 == 1};
    }
    head.type = PEER_REQUEST;
    head.epoch = size;
    head.zxid = 4;
    head.n_payload_sizes = 1;
    head.payload_sizes = &size;
    peer_body_to_protobuf(&body, &msg, &head);
    buf_clear(&bytes);
    pb_pack(&head.base, &bytes);
    supported = pb_quick_put_request(&head, &quick) > 0;
    cr_assert(supported ? slice_equal(buf_bytes(&quick), buf_bytes(&bytes))
                        : quick.len == 0);
    peer_body_deinit(&body);
    buf_deinit(&quick);
    return supported;
}

/* Returns true if the fast decoder accepts the bytes, and then checks that
 * protobuf-c decodes the same request. */
static bool expect_same_request(struct slice from)
{
    const Peer__Head *slow = pb_unpack(&peer__head__descriptor, arena, from);
    struct peer_body body;
    struct buf packed = {0};
    Peer__Head quick;

    if (!pb_quick_get_request(from, arena, &body, &quick)) {
        return false;
    }
    cr_assert_not_null(slow);
    pb_pack(&slow->base, &packed);
    expect_packed(&quick.base, buf_bytes(&packed));
    buf_deinit(&packed);
    return true;
}

Test(proto_fast_protobuf, request_encoding_matches_protobuf_c)
{
    for (size_t count = 0; count <= PEER_AUTH_FEW + 1; count++) {
        for (size_t len = 0; len < 256; len++) {
            cr_assert_eq(pack_request(count, len, UINT32_MAX >> len % 32),
                         count == 0 || len <= 115);
            cr_assert_eq(expect_same_request(buf_bytes(&bytes)),
                         count <= PEER_AUTH_FEW);
        }
        arena_reset(arena);
    }
}

Test(proto_fast_protobuf, fast_request_decoder_agrees_with_protobuf_c)
{
    cr_assert(pack_request(2, 9, 300));
    for (size_t at = 0; at < bytes.len; at++) {
        uint8_t was = bytes.data[at];

        cr_assert_not(expect_same_request(slice_make(bytes.data, at)));
        for (unsigned value = 0; value <= UINT8_MAX; value++) {
            bytes.data[at] = (uint8_t)value;
            (void)expect_same_request(buf_bytes(&bytes));
        }
        bytes.data[at] = was;
        arena_reset(arena);
    }
}
