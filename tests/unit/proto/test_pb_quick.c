/* Compares our own protobuf code with the library's. */
#include <criterion/criterion.h>

#include "proto/peer.pb-c.h"

#include "proto/pb_quick.h"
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

TestSuite(proto_pb_quick, .init = set_up, .fini = tear_down);

static void expect_packed(const ProtobufCMessage *message, struct slice wanted)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = arena_alloc(arena, size + 1, 1);

    cr_assert_eq(protobuf_c_message_pack(message, packed), size);
    cr_assert(slice_equal(slice_make(packed, size), wanted));
}

Test(proto_pb_quick, transactions_are_the_librarys_bytes)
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

Test(proto_pb_quick, nodes_are_the_librarys_bytes)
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

/* Gives whether it was read quickly. A field that nobody knows, at the end,
 * leaves the same bytes to the library. */
static bool expect_same_reading(struct slice from)
{
    static const uint8_t unknown[] = {15 << 3, 0};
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
    return true;
}

Test(proto_pb_quick, what_it_reads_the_library_reads_the_same)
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

/* Returns true if the fast path accepts the bytes, in which case the library
 * must decode the same head. */
static bool expect_same_head(struct slice from)
{
    Peer__Head quick, *slow;

    if (!pb_quick_get_head(from, arena, &quick)) {
        return false;
    }
    slow = peer__head__unpack(NULL, from.len, from.ptr);
    cr_assert_not_null(slow);
    cr_assert_eq(quick.type, slow->type);
    cr_assert_eq(quick.epoch, slow->epoch);
    cr_assert_eq(quick.zxid, slow->zxid);
    cr_assert_eq(quick.observer, slow->observer);
    cr_assert_eq(quick.body_case, slow->body_case);
    cr_assert_eq(quick.n_payload_sizes, slow->n_payload_sizes);
    for (size_t i = 0; i < quick.n_payload_sizes; i++) {
        cr_assert_eq(quick.payload_sizes[i], slow->payload_sizes[i]);
    }
    peer__head__free_unpacked(slow, NULL);
    return true;
}

/* Compares the decoders on every prefix and single-bit error of the bytes. */
static void expect_same_head_after_corruption(void)
{
    for (size_t at = 0; at < bytes.len; at++) {
        (void)expect_same_head(slice_make(bytes.data, at));
        for (unsigned bit = 0; bit < 8; bit++) {
            bytes.data[at] ^= (uint8_t)(1U << bit);
            (void)expect_same_head(buf_bytes(&bytes));
            bytes.data[at] ^= (uint8_t)(1U << bit);
        }
        arena_reset(arena);
    }
}

Test(proto_pb_quick, peer_heads_match_the_library)
{
    static const uint32_t values[] = {0, 1, 127, 128, 16384, UINT32_MAX};
    /* The length prefix of the longest list needs two bytes. */
    static const size_t counts[] = {0, 1, 2, 6, 7, 70};
    uint32_t sizes[70];

    for (size_t i = 0; i < 70; i++) {
        sizes[i] = values[(i + 3) % 6];
    }
    for (size_t i = 0; i < 6; i++) {
        Peer__Head head = PEER__HEAD__INIT;
        size_t size;

        head.type = values[i];
        head.epoch = values[5 - i];
        head.zxid = UINT64_MAX / (i + 1);
        head.n_payload_sizes = counts[i];
        head.payload_sizes = sizes;
        buf_clear(&bytes);
        size = pb_quick_put_head(&head, &bytes);
        cr_assert_eq(size, bytes.len);
        expect_packed(&head.base, buf_bytes(&bytes));
        cr_assert(expect_same_head(buf_bytes(&bytes)));
        expect_same_head_after_corruption();
    }
}

Test(proto_pb_quick, heads_with_an_observer_or_a_body_are_left_to_the_library)
{
    Peer__Head heads[] = {PEER__HEAD__INIT, PEER__HEAD__INIT};
    Peer__Ping ping = PEER__PING__INIT;

    heads[0].has_observer = 1;
    heads[0].observer = 4;
    heads[1].body_case = PEER__HEAD__BODY_PING;
    heads[1].ping = &ping;
    for (size_t i = 0; i < 2; i++) {
        uint8_t packed[64];
        size_t size = peer__head__pack(&heads[i], packed);

        cr_assert_eq(pb_quick_put_head(&heads[i], &bytes), 0);
        cr_assert_eq(bytes.len, 0);
        cr_assert_not(expect_same_head(slice_make(packed, size)));
    }
}
