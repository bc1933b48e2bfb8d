/* Tests the hello message, which is the handshake between servers. */
#include <criterion/criterion.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "proto/hello.h"
#include "proto/server_id.h"

static struct arena *arena;
static struct buf bytes;

static void set_up(void)
{
    arena = arena_create(1024);
}

static void tear_down(void)
{
    arena_destroy(arena);
    buf_deinit(&bytes);
}

TestSuite(proto_peer_handshake, .init = set_up, .fini = tear_down);

static struct hello sample(void)
{
    struct hello hello = {.version_min = 1,
                          .version_max = 2,
                          .link = HELLO_QUORUM,
                          .sender = 255,
                          .receiver = 1,
                          .has_cluster = true};

    memset(hello.cluster_id, 0xa5, sizeof(hello.cluster_id));
    return hello;
}

static int decode(struct hello *hello)
{
    return hello_decode(slice_after(buf_bytes(&bytes), 4), arena, hello);
}

static void encode(const struct hello *hello)
{
    buf_clear(&bytes);
    hello_encode(hello, &bytes);
    cr_assert_eq(bytes_load32(bytes.data), bytes.len - 4);
}

/* Wraps a manually encoded body in a hello frame and decodes the frame. */
static int decode_body(struct slice body)
{
    static const uint8_t prefix[12] = {0, 0, 0,   0,   0,   0,
                                       0, 0, 'C', 'R', 'L', 'p'};
    struct hello hello;

    buf_clear(&bytes);
    buf_append(&bytes, slice_make(prefix, sizeof(prefix)));
    buf_append(&bytes, body);
    bytes_store32(bytes.data + 4,
                  crc32c(0, slice_make(bytes.data + 8, bytes.len - 8)));
    return decode(&hello);
}

Test(proto_peer_handshake, message_round_trips)
{
    struct hello in = sample(), out;

    encode(&in);
    cr_assert_eq(decode(&out), 0);
    cr_assert_eq(out.version_min, 1);
    cr_assert_eq(out.version_max, 2);
    cr_assert_eq(out.link, HELLO_QUORUM);
    cr_assert_eq(out.sender, 255);
    cr_assert_eq(out.receiver, 1);
    cr_assert(out.has_cluster);
    cr_assert_arr_eq(out.cluster_id, in.cluster_id, HELLO_CLUSTER_ID_SIZE);
    cr_assert(slice_is_absent(out.refused));
}

Test(proto_peer_handshake, refusal_reason_round_trips)
{
    struct hello in = sample(), out;
    char text[HELLO_REFUSED_MAX];

    memset(text, 'n', sizeof(text));
    in.has_cluster = false;
    in.refused = slice_make(text, sizeof(text));
    encode(&in);
    cr_assert_eq(decode(&out), 0);
    cr_assert_not(out.has_cluster);
    cr_assert(slice_equal(out.refused, in.refused));
    in.refused = SLICE_LITERAL("");
    encode(&in);
    cr_assert_eq(decode(&out), 0);
    cr_assert_not(slice_is_absent(out.refused));
}

Test(proto_peer_handshake, nonce_and_authentication_proofs_round_trip)
{
    struct hello in = sample(), out;
    uint8_t random[HELLO_PROOFS_MAX * HELLO_PROOF_SIZE];
    char text[HELLO_REFUSED_MAX];

    memset(random, 0x5a, sizeof(random));
    memset(text, 'n', sizeof(text));
    in.sender = SERVER_ID_MAX; /* the longest possible hello */
    in.receiver = UINT64_MAX;
    in.version_min = UINT32_MAX;
    in.version_max = UINT32_MAX;
    in.refused = slice_make(text, sizeof(text));
    in.nonce = slice_make(random, HELLO_NONCE_SIZE);
    in.proofs = slice_make(random, sizeof(random));
    encode(&in);
    cr_assert_eq(decode(&out), 0);
    cr_assert(slice_equal(out.nonce, in.nonce));
    cr_assert(slice_equal(out.proofs, in.proofs));
}

Test(proto_peer_handshake, host_names_round_trip_if_they_fit)
{
    char host[HELLO_CALLED_MAX];
    uint8_t proofs[HELLO_PROOFS_MAX * HELLO_PROOF_SIZE] = {0};

    memset(host, 'h', sizeof(host));
    for (size_t len = 100; len <= sizeof(host); len += 5) {
        struct hello in = sample(), out;
        bool fits = 2 * len <= HELLO_ADDRESS_MAX;

        in.sender = SERVER_ID_MAX;
        in.receiver = UINT64_MAX;
        in.version_max = UINT32_MAX;
        in.nonce = slice_make(proofs, HELLO_NONCE_SIZE);
        in.proofs = slice_make(proofs, sizeof(proofs));
        in.address = slice_make(host, len);
        in.called = slice_make(host, len);
        in.operator_digest = slice_make(host, HELLO_OPERATOR_SIZE);
        in.lineage =
            (struct lineage){.known = true, .znodes_count = LINEAGE_ZNODES_MAX};
        encode(&in);
        cr_assert_eq(decode(&out), 0);
        cr_expect(slice_equal(out.address, in.address));
        cr_expect_eq(slice_is_absent(out.called), !fits);
        cr_expect(!fits || slice_equal(out.called, in.called));
        cr_expect(len > 100 ||
                  slice_equal(out.operator_digest, in.operator_digest));
    }
}

Test(proto_peer_handshake, lineage_round_trips)
{
    struct hello in = sample(), out;
    uint8_t sent[LINEAGE_SIZE_MAX], received[LINEAGE_SIZE_MAX];
    struct slice bytes;

    in.lineage = (struct lineage){.known = true,
                                  .loaded = true,
                                  .fresh = true,
                                  .epoch = 3,
                                  .first_epoch = 4,
                                  .zxid = 5,
                                  .deleted = 6,
                                  .znodes = {{7, 8}, {9, -10}},
                                  .znodes_count = 2};
    in.zookeeper_committed = zxid_make(11, 12);
    encode(&in);
    cr_assert_eq(decode(&out), 0);
    cr_assert_eq(out.zookeeper_committed, zxid_make(11, 12));
    cr_assert_eq(out.lineage.znodes_count, 2);
    cr_assert_eq(out.lineage.znodes[1].ctime_ms, -10);
    bytes = lineage_encode(&in.lineage, sent);
    cr_assert(slice_equal(lineage_encode(&out.lineage, received), bytes));
    bytes.len--;
    cr_assert_not(lineage_decode(bytes).known);
}

Test(proto_peer_handshake, wire_encoding_is_stable)
{
    /* Every protocol version reads these bytes, so they must never change. */
    static const uint8_t wanted[] = {'C', 'R',  'L', 'p',  0x08, 1,    0x10,
                                     2,   0x18, 1,   0x20, 3,    0x28, 1};
    struct hello in = sample();

    in.link = HELLO_ELECTION;
    in.sender = 3;
    in.has_cluster = false;
    encode(&in);
    cr_assert_eq(bytes.len, 8 + sizeof(wanted));
    cr_assert_arr_eq(bytes.data + 8, wanted, sizeof(wanted));
    cr_assert_eq(bytes_load32(bytes.data + 4),
                 crc32c(0, slice_make(wanted, sizeof(wanted))));
}

Test(proto_peer_handshake, every_bit_flip_is_detected)
{
    struct hello in = sample(), out;

    encode(&in);
    for (size_t bit = 4 * 8; bit < bytes.len * 8; bit++) {
        bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        cr_assert_neq(decode(&out), 0, "bit %zu", bit);
        bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    cr_assert_eq(decode(&out), 0);
}

Test(proto_peer_handshake, truncated_message_is_rejected)
{
    struct hello in = sample(), out;

    encode(&in);
    for (size_t len = 0; len < bytes.len - 4; len++) {
        cr_assert_neq(
            hello_decode(slice_make(bytes.data + 4, len), arena, &out), 0);
    }
}

Test(proto_peer_handshake, invalid_field_values_are_rejected)
{
    static const char cluster[] = "\x08\1\x10\2\x18\1\x20\3\x28\1\x32\2xy";
    static const char text[] = "\x08\1\x10\2\x18\1\x20\3\x28\1\x3a\x81\1";
    uint8_t long_text[200] = {0};
    static uint8_t much[HELLO_SIZE_MAX];

    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\3\x28\1")),
                 0);
    /* The minimum version is 0, or exceeds the maximum. */
    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\0\x10\2\x18\1\x20\3\x28\1")),
                 ERR_MALFORMED);
    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\3\x10\2\x18\1\x20\3\x28\1")),
                 ERR_MALFORMED);
    /* The link type is unknown or missing. */
    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\3\x20\3\x28\1")),
                 ERR_MALFORMED);
    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\1\x10\2\x20\3\x28\1")),
                 ERR_MALFORMED);
    cr_assert_eq(decode_body(slice_make(cluster, sizeof(cluster) - 1)),
                 ERR_MALFORMED);
    memcpy(long_text, text, sizeof(text) - 1);
    cr_assert_eq(decode_body(slice_make(long_text, sizeof(text) - 1 +
                                                       HELLO_REFUSED_MAX + 1)),
                 ERR_TOO_BIG);
    cr_assert_eq(decode_body(slice_make(much, sizeof(much))), ERR_TOO_BIG);
    /* The nonce has only two bytes, or the proofs field holds no proof, a
     * partial proof or five proofs. */
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\3\x28\1\x42\2xy")),
        ERR_MALFORMED);
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\3\x28\1\x4a\0")),
        ERR_MALFORMED);
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\3\x28\1\x4a\2xy")),
        ERR_MALFORMED);
    memset(long_text, 0, sizeof(long_text));
    memcpy(long_text, "\x08\1\x10\2\x18\1\x20\3\x28\1\x4a\xa0\1", 13);
    cr_assert_eq(decode_body(slice_make(long_text, 13 + 160)), ERR_MALFORMED);
    /* An unknown field is skipped. */
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\3\x28\1\xf8\x01\1")),
        0);
}

/* Receivers use the sender's ID as an index into tables. */
Test(proto_peer_handshake, sender_must_be_a_valid_server_id)
{
    cr_assert_eq(decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\0\x28\1")),
                 ERR_MALFORMED);
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\x80\2\x28\1")), 0);
    cr_assert_eq(
        decode_body(SLICE_LITERAL("\x08\1\x10\2\x18\1\x20\x81\2\x28\1")),
        ERR_MALFORMED);
}

Test(proto_peer_handshake, highest_common_version_is_negotiated)
{
    struct hello a = sample(), b = sample();

    cr_assert_eq(hello_common_version(&a, &b), 2);
    b.version_max = 1;
    cr_assert_eq(hello_common_version(&a, &b), 1);
    cr_assert_eq(hello_common_version(&b, &a), 1);
    b.version_min = 2;
    b.version_max = 3;
    cr_assert_eq(hello_common_version(&a, &b), 2);
    b.version_min = 3;
    cr_assert_eq(hello_common_version(&a, &b), 0);
    cr_assert_eq(hello_common_version(&b, &a), 0);
}
