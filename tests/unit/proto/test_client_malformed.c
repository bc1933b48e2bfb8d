/* Tests the decoding of malformed client protocol packets. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/client.h"
#include "tests/support/client_samples.h"
#include "tests/support/client_vectors.h"

static struct arena *arena;
static struct buf out;

static void setup(void)
{
    arena = arena_create(4096);
    buf_init(&out);
}

static void teardown(void)
{
    buf_deinit(&out);
    arena_destroy(arena);
}

TestSuite(proto_client_malformed, .init = setup, .fini = teardown);

static int decode_hex(const char *hex, struct client_request *request)
{
    return client_request_decode(bytes_from_hex(arena, hex), arena, request);
}

/* Decodes a copy of the first len bytes from a tightly sized allocation, so
 * that the sanitizer detects a read past the end. */
static int decode_copy(struct slice frame, size_t len)
{
    struct arena *tight = arena_create(len + 1);
    struct slice copy = arena_copy(tight, slice_make(frame.ptr, len));
    struct client_request request;
    int err = client_request_decode(copy, arena, &request);

    arena_destroy(tight);
    return err;
}

Test(proto_client_malformed, truncated_request_is_malformed)
{
    for (size_t i = 0; i < client_sample_requests_count; i++) {
        struct slice frame;

        buf_clear(&out);
        client_request_encode(&client_sample_requests[i], &out);
        frame = slice_after(buf_bytes(&out), 4);
        cr_assert_eq(decode_copy(frame, frame.len), 0);
        for (size_t len = 0; len < frame.len; len++) {
            cr_assert_eq(decode_copy(frame, len), ERR_MALFORMED,
                         "sample %zu cut to %zu", i, len);
            arena_reset(arena);
        }
    }
}

Test(proto_client_malformed, truncated_reply_is_malformed)
{
    for (size_t i = 0; i < client_sample_replies_count; i++) {
        const struct client_reply *reply = &client_sample_replies[i];
        size_t size = client_reply_size(reply);
        struct client_reply back;

        buf_clear(&out);
        client_reply_write(reply, buf_extend(&out, size));
        if (reply->code != ZK_OK) {
            size = 4 + ZK_REPLY_HEADER_SIZE; /* The decoder needs no more. */
        }
        for (size_t len = 0; len < size - 4; len++) {
            cr_assert_eq(client_reply_decode(slice_make(out.data + 4, len),
                                             reply->op, arena, &back),
                         ERR_MALFORMED, "sample %zu cut to %zu", i, len);
            arena_reset(arena);
        }
    }
}

Test(proto_client_malformed, truncated_handshake_or_watch_event_is_malformed)
{
    struct slice frame = frame_from_hex(arena, VECTOR_CONNECT_OLD);
    struct slice reply = frame_from_hex(arena, VECTOR_CONNECT_REPLY);
    struct slice event =
        slice_after(frame_from_hex(arena, VECTOR_EVENT), ZK_REPLY_HEADER_SIZE);
    struct client_connect connect;
    struct zk_connect_response response;
    struct zk_watcher_event read_event;
    bool read_only;

    for (size_t len = 0; len < frame.len; len++) {
        cr_assert_eq(
            client_connect_decode(slice_make(frame.ptr, len), &connect),
            ERR_MALFORMED);
    }
    for (size_t len = 0; len < reply.len - 1; len++) {
        cr_assert_eq(client_connect_decode_reply(slice_make(reply.ptr, len),
                                                 &response, &read_only),
                     ERR_MALFORMED);
    }
    for (size_t len = 0; len < event.len; len++) {
        cr_assert_eq(
            client_event_decode(slice_make(event.ptr, len), &read_event),
            ERR_MALFORMED);
    }
}

Test(proto_client_malformed, a_header_needs_eight_bytes)
{
    struct zk_request_header header;
    struct slice frame = bytes_from_hex(arena, "000000070000000300");

    cr_assert_eq(client_header_decode(slice_make(frame.ptr, 7), &header),
                 ERR_MALFORMED);
    cr_assert_eq(client_header_decode(slice_make(frame.ptr, 8), &header), 0);
    cr_assert_eq(header.xid, 7);
    cr_assert_eq(header.type, ZK_OP_EXISTS);
    cr_assert_eq(client_header_decode(frame, &header), 0);
}

Test(proto_client_malformed, handshake_with_a_null_password_is_accepted)
{
    struct client_connect connect;

    cr_assert_eq(client_connect_decode(bytes_from_hex(arena, "00000000"
                                                             "0000000000000000"
                                                             "00007530"
                                                             "0000000000000000"
                                                             "ffffffff"),
                                       &connect),
                 0);
    cr_assert(slice_is_absent(connect.request.password));
    cr_assert_not(connect.has_read_only);
}

Test(proto_client_malformed, trailing_bytes_after_a_request_are_ignored)
{
    struct client_request request;

    cr_assert_eq(decode_hex("0000000200000003"
                            "000000022f7801"
                            "abcdef",
                            &request),
                 0);
    cr_assert(slice_equal_text(request.path_watch.path, "/x"));
}

Test(proto_client_malformed, unknown_and_internal_opcodes_are_malformed)
{
    struct client_request request;

    cr_assert_eq(decode_hex("000000010000000a", &request), ERR_MALFORMED);
    cr_assert_eq(decode_hex("00000001fffffff6", &request), ERR_MALFORMED);
    cr_assert_eq(decode_hex("0000000100000014", &request), ERR_MALFORMED);
    cr_assert_eq(decode_hex("0000000100000000", &request), ERR_MALFORMED);
}

/* The request is a setACL of /a that declares 2^31 - 1 entries but has none. */
Test(proto_client_malformed, oversized_acl_count_fails_without_allocating)
{
    struct client_request request;
    size_t used;
    struct slice frame = bytes_from_hex(arena, "0000000100000007"
                                               "000000022f61"
                                               "7fffffff"
                                               "00000000");

    used = arena_used(arena);
    cr_assert_eq(client_request_decode(frame, arena, &request), ERR_MALFORMED);
    cr_assert_eq(arena_used(arena), used);
}

Test(proto_client_malformed, multi_rejects_invalid_ops_and_a_missing_end)
{
    struct client_request request;

    /* getData in a multi */
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000400ffffffff"
                            "000000022f6100"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
    /* delete in a multiRead */
    cr_assert_eq(decode_hex("0000000400000016"
                            "0000000200ffffffff"
                            "000000022f6100000000"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
    /* a multi in a multi */
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000e00ffffffff"
                            "ffffffff01ffffffff"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
    /* getACL in a multiRead */
    cr_assert_eq(decode_hex("0000000400000016"
                            "0000000600ffffffff"
                            "000000022f61"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
    /* a multi without its terminator */
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000200ffffffff"
                            "000000022f6100000000",
                            &request),
                 ERR_MALFORMED);
}

Test(proto_client_malformed, bad_create_flags_are_malformed_only_in_a_multi)
{
    struct client_request request;

    cr_assert_eq(decode_hex("0000000400000001"
                            "000000022f61"
                            "00000000"
                            "00000000"
                            "00000007",
                            &request),
                 0, "alone they are bad arguments, told later");
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000100ffffffff"
                            "000000022f61"
                            "00000000"
                            "00000000"
                            "00000004"
                            "ffffffff01ffffffff",
                            &request),
                 0);
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000100ffffffff"
                            "000000022f61"
                            "00000000"
                            "00000000"
                            "00000005"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED, "a time to live needs createTTL");
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000100ffffffff"
                            "000000022f61"
                            "00000000"
                            "00000000"
                            "00000007"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
    cr_assert_eq(decode_hex("000000040000000e"
                            "0000000f00ffffffff"
                            "000000022f61"
                            "00000000"
                            "00000000"
                            "ffffffff"
                            "ffffffff01ffffffff",
                            &request),
                 ERR_MALFORMED);
}

Test(proto_client_malformed, reads_in_a_multi_keep_their_watch_flags)
{
    struct client_request request;

    cr_assert_eq(decode_hex("0000000400000016"
                            "0000000400ffffffff"
                            "000000022f6101"
                            "0000000800ffffffff"
                            "000000022f6101"
                            "ffffffff01ffffffff",
                            &request),
                 0);
    cr_assert_eq(request.multi.count, 2);
    cr_assert(request.multi.ops[0].path_watch.watch);
    cr_assert(request.multi.ops[1].path_watch.watch);
}

Test(proto_client_malformed,
     multi_read_error_is_decoded_under_the_read_or_the_error_opcode)
{
    struct client_reply reply;
    struct slice frame =
        bytes_from_hex(arena, "00000001000000000000000200000000"
                              "0000000400ffffff9b"
                              "ffffffff00ffffff9affffff9a"
                              "ffffffff01ffffffff");

    cr_assert_eq(client_reply_decode(frame, ZK_OP_MULTI_READ, arena, &reply),
                 0);
    cr_assert_eq(reply.multi.count, 2);
    cr_assert_eq(reply.multi.parts[0].op, ZK_OP_GET_DATA);
    cr_assert_eq(reply.multi.parts[0].code, ZK_NO_NODE);
    cr_assert_eq(reply.multi.parts[1].op, ZK_OP_ERROR);
    cr_assert_eq(reply.multi.parts[1].code, ZK_NO_AUTH);
}

/* Fills `out` with a multi or multiRead that repeats one operation. */
static void put_ops(const char *header_hex, const char *op_hex, size_t count)
{
    struct slice op = bytes_from_hex(arena, op_hex);

    buf_clear(&out);
    buf_append(&out, bytes_from_hex(arena, header_hex));
    for (size_t i = 0; i < count; i++) {
        buf_append(&out, op);
    }
    buf_append(&out, bytes_from_hex(arena, "ffffffff01ffffffff"));
}

Test(proto_client_malformed, a_multi_of_any_length_uses_linear_memory)
{
    struct client_request request;
    size_t count = 70000;

    put_ops("000000040000000e", "0000000d00ffffffffffffffff00000000", count);
    cr_assert_eq(client_request_decode(buf_bytes(&out), arena, &request), 0);
    cr_assert_eq(request.multi.count, count);
    cr_assert_eq(request.multi.ops[count - 1].op, ZK_OP_CHECK);
    cr_assert_lt(arena_used(arena), 4 * count * sizeof(request));
}

/* The worst case is a multi of the shortest operations that just exceeds a
 * power of two. */
Test(proto_client_malformed, a_multi_uses_at_most_32_times_its_size_in_memory)
{
    struct client_request request;

    for (size_t full = 8; full < ZK_MULTI_READ_PARTS_MAX; full *= 2) {
        size_t before;

        put_ops("0000000400000016", "0000000400ffffffff0000000000", full + 1);
        before = arena_used(arena);
        cr_assert_eq(client_request_decode(buf_bytes(&out), arena, &request),
                     0);
        cr_assert_eq(request.multi.count, full + 1);
        cr_assert_leq(arena_used(arena) - before, 32 * out.len,
                      "%zu operations", full + 1);
    }
}

Test(proto_client_malformed, the_operations_of_a_multi_read_are_limited)
{
    struct client_request request;

    for (size_t over = 0; over < 2; over++) {
        put_ops("0000000400000016", "0000000400ffffffff000000012f00",
                ZK_MULTI_READ_PARTS_MAX + over);
        cr_assert_eq(client_request_decode(buf_bytes(&out), arena, &request),
                     over == 0 ? 0 : ERR_MALFORMED);
    }
}

Test(proto_client_malformed,
     decoding_a_long_multi_has_less_than_50_percent_memory_overhead)
{
    const size_t count = 33000;
    struct client_request request;
    size_t before;

    put_ops("000000040000000e", "0000000d00ffffffff000000012fffffffff", count);
    before = arena_used(arena);
    cr_assert_eq(client_request_decode(buf_bytes(&out), arena, &request), 0);
    cr_assert_eq(request.multi.count, count);
    cr_assert_lt(arena_used(arena) - before, count * sizeof(request) * 3 / 2);
}

/* Other servers may accept longer multis than Corral does, but the size of a
 * reply must still be bounded. */
Test(proto_client_malformed, the_results_of_a_multi_reply_are_limited)
{
    struct client_reply reply;
    struct slice part = bytes_from_hex(arena, "0000000200ffffffff");
    size_t count = ZK_MULTI_REPLY_PARTS_MAX;

    for (size_t over = 0; over < 2; over++) {
        buf_clear(&out);
        memset(buf_extend(&out, ZK_REPLY_HEADER_SIZE), 0, ZK_REPLY_HEADER_SIZE);
        for (size_t i = 0; i < count + over; i++) {
            buf_append(&out, part);
        }
        buf_append(&out, bytes_from_hex(arena, "ffffffff01ffffffff"));
        cr_assert_eq(
            client_reply_decode(buf_bytes(&out), ZK_OP_MULTI, arena, &reply),
            over == 0 ? 0 : ERR_MALFORMED);
    }
}
