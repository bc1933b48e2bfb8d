/* Tests the decoding of complete, partial and malformed packets of ZooKeeper's
 * quorum protocol. */
#include <criterion/criterion.h>

#include "base/bytes.h"
#include "base/err.h"
#include "proto/apache/quorum.h"

#define DATA_MAX 100

static const struct quorum_packet samples[] = {
    {QUORUM_PING, 0x100000002, {(const uint8_t *)"", 0}},
    {QUORUM_UP_TO_DATE, UINT64_MAX, {NULL, 0}},
    {QUORUM_INFORM, 0x100000003, {(const uint8_t *)"some data", 9}},
};
#define SAMPLES (sizeof(samples) / sizeof(samples[0]))

static void is_same(const struct quorum_packet *got,
                    const struct quorum_packet *wanted)
{
    cr_assert_eq(got->type, wanted->type);
    cr_assert_eq(got->zxid, wanted->zxid);
    cr_assert(slice_equal(got->data, wanted->data));
    cr_assert_eq(slice_is_absent(got->data), slice_is_absent(wanted->data));
}

Test(apache_quorum_protocol, consecutive_packets_round_trip)
{
    struct buf bytes = {0};
    struct slice left;
    struct quorum_packet packet;

    for (size_t i = 0; i < SAMPLES; i++) {
        quorum_packet_encode(&samples[i], &bytes);
    }
    left = buf_bytes(&bytes);
    for (size_t i = 0; i < SAMPLES; i++) {
        cr_assert_eq(quorum_packet_decode(&left, DATA_MAX, &packet), 0);
        is_same(&packet, &samples[i]);
    }
    cr_assert_eq(left.len, 0);
    buf_deinit(&bytes);
}

Test(apache_quorum_protocol, incomplete_packet_is_not_consumed)
{
    struct buf bytes = {0};
    struct quorum_packet packet;

    quorum_packet_encode(&samples[2], &bytes);
    for (size_t len = 0; len < bytes.len; len++) {
        struct slice part = slice_make(bytes.data, len);

        cr_assert_eq(quorum_packet_decode(&part, DATA_MAX, &packet),
                     ERR_NOT_FOUND, "%zu bytes", len);
        cr_assert_eq(part.len, len);
    }
    buf_deinit(&bytes);
}

/* Only client requests carry auth IDs, and an observer never receives those. */
Test(apache_quorum_protocol, auth_ids_in_a_packet_are_skipped)
{
    static const uint8_t ids[] = {0, 0, 0, 1, 0,   0,   0,   2,   'i', 'p',
                                  0, 0, 0, 3, ':', ':', '1', 'x', 'x'};
    struct buf bytes = {0};
    struct quorum_packet packet;
    struct slice left;

    quorum_packet_encode(&samples[0], &bytes);
    bytes.len -= 4;
    buf_append(&bytes, slice_make(ids, sizeof(ids)));
    left = buf_bytes(&bytes);
    cr_assert_eq(quorum_packet_decode(&left, DATA_MAX, &packet), 0);
    cr_assert(slice_equal_text(left, "xx"));
    buf_deinit(&bytes);
}

static int with_number(size_t at, uint32_t number)
{
    struct buf bytes = {0};
    struct quorum_packet packet;
    struct slice left;
    int err;

    quorum_packet_encode(&samples[0], &bytes);
    bytes_store32(bytes.data + at, number);
    left = buf_bytes(&bytes);
    err = quorum_packet_decode(&left, DATA_MAX, &packet);
    buf_deinit(&bytes);
    return err;
}

Test(apache_quorum_protocol, impossible_lengths_are_refused)
{
    enum { LENGTH_AT = 12, COUNT_AT = 16 };

    cr_assert_eq(with_number(LENGTH_AT, UINT32_MAX - 1), ERR_MALFORMED);
    cr_assert_eq(with_number(LENGTH_AT, DATA_MAX + 1), ERR_TOO_BIG);
    cr_assert_eq(with_number(COUNT_AT, UINT32_MAX - 1), ERR_MALFORMED);
    cr_assert_eq(with_number(COUNT_AT, 1U << 20), ERR_MALFORMED);
}

Test(apache_quorum_protocol, learner_info_has_config_version_zero)
{
    struct buf info = {0};

    quorum_learner_info_encode(7, &info);
    cr_assert_eq(info.len, 20);
    cr_assert_eq(bytes_load64(info.data), 7);
    cr_assert_eq(bytes_load32(info.data + 8), 0x10000);
    cr_assert_eq(bytes_load64(info.data + 12), 0);
    buf_deinit(&info);
}

Test(apache_quorum_protocol, sasl_token_is_decoded_only_if_complete_and_valid)
{
    struct buf bytes = {0};
    struct slice part, token;
    int32_t status;

    quorum_auth_encode(QUORUM_AUTH_DONE, SLICE_LITERAL("a token"), &bytes);
    for (size_t len = 0; len < bytes.len; len++) {
        part = slice_make(bytes.data, len);
        cr_assert_eq(quorum_auth_decode(&part, &status, &token), ERR_NOT_FOUND);
        cr_assert_eq(part.len, len);
    }
    part = buf_bytes(&bytes);
    cr_assert_eq(quorum_auth_decode(&part, &status, &token), 0);
    cr_assert_eq(status, QUORUM_AUTH_DONE);
    cr_assert(slice_equal_text(token, "a token"));
    cr_assert_eq(part.len, 0);
    bytes.data[0]++; /* as if the server did not use SASL */
    part = buf_bytes(&bytes);
    cr_assert_eq(quorum_auth_decode(&part, &status, &token), ERR_MALFORMED);
    buf_deinit(&bytes);
}
