/* Tests the encoding of membership records. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/members.h"
#include "proto/record.h"
#include "proto/txn.h"

static struct arena *arena;
static struct buf bytes;

static const struct member three[] = {
    {.id = 1, .weight = 1, .address = {(const uint8_t *)"a:1:2;3", 7}},
    {.id = 2, .weight = 4, .group = 2, .data = UINT64_MAX},
    {.id = 256, .data = 7},
};
static const struct member one[] = {{.id = 2, .weight = 1}};

static void set_up(void)
{
    arena = arena_create(4096);
}

static void tear_down(void)
{
    arena_destroy(arena);
    buf_deinit(&bytes);
}

TestSuite(proto_members, .init = set_up, .fini = tear_down);

static void check_equal(const struct member_list *a,
                        const struct member_list *b)
{
    cr_assert_eq(a->count, b->count);
    for (size_t i = 0; i < a->count; i++) {
        cr_assert_eq(a->items[i].id, b->items[i].id);
        cr_assert_eq(a->items[i].weight, b->items[i].weight);
        cr_assert_eq(a->items[i].group, b->items[i].group);
        cr_assert_eq(a->items[i].data, b->items[i].data);
        cr_assert(slice_equal(a->items[i].address, b->items[i].address));
    }
}

Test(proto_members, joint_record_round_trips_as_a_transaction_prefix)
{
    struct members joint = {.old = {three, 3}, .now = {one, 1}}, again;
    struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI}, txn_again;

    txn_encode(&txn, &bytes);
    cr_assert_not(members_payload_has_record(buf_bytes(&bytes)));
    buf_clear(&bytes);
    members_encode(&joint, &bytes);
    txn_encode(&txn, &bytes);
    cr_assert(members_payload_has_record(buf_bytes(&bytes)));
    cr_assert_eq(members_decode(buf_bytes(&bytes), arena, &again), 0);
    cr_assert(members_are_joint(&again));
    check_equal(&joint.old, &again.old);
    check_equal(&joint.now, &again.now);
    cr_assert_eq(txn_decode(buf_bytes(&bytes), arena, &txn_again), 0);
    cr_assert_eq(txn_again.op, ZK_OP_MULTI);
    cr_assert_eq(txn_again.multi.count, 0);
}

Test(proto_members, final_record_round_trips_and_is_not_joint)
{
    struct members final = {.now = {three, 3}}, again;

    members_encode(&final, &bytes);
    cr_assert_eq(members_decode(buf_bytes(&bytes), arena, &again), 0);
    cr_assert_not(members_are_joint(&again));
    check_equal(&final.now, &again.now);
    cr_assert_eq(members_find(&again.now, 256)->data, 7);
    cr_assert_null(members_find(&again.now, 3));
}

/* Returns a record that lists a server with this ID and weight once or
 * twice. */
static struct slice with(uint8_t id, uint8_t weight, bool twice)
{
    const uint8_t member[] = {2 << 3 | 2, 4, 1 << 3, id, 2 << 3, weight};
    uint8_t *to;

    buf_clear(&bytes);
    to = buf_extend(&bytes, 2);
    to[0] = 8 << 3 | 2;
    to[1] = (uint8_t)(sizeof(member) * (twice ? 2 : 1));
    for (int i = 0; i <= twice; i++) {
        buf_append(&bytes, slice_make(member, sizeof(member)));
    }
    return buf_bytes(&bytes);
}

Test(proto_members, invalid_records_are_rejected)
{
    struct members members;

    cr_assert_eq(members_decode(with(1, 1, false), arena, &members), 0);
    cr_assert_eq(members_decode(with(0, 1, false), arena, &members),
                 ERR_MALFORMED);
    cr_assert_eq(members_decode(with(1, 1, true), arena, &members),
                 ERR_MALFORMED);
    cr_assert_eq(members_decode(with(1, 0, false), arena, &members),
                 ERR_MALFORMED);
    cr_assert_eq(members_decode(SLICE_LITERAL("\x42\x00"), arena, &members),
                 ERR_MALFORMED);
    cr_assert_eq(members_decode(SLICE_LITERAL("\x42\x7f"), arena, &members),
                 ERR_MALFORMED);
    cr_assert_eq(members_decode(SLICE_LITERAL(""), arena, &members),
                 ERR_MALFORMED);
}

Test(proto_members, membership_round_trips_through_a_checkpoint_record)
{
    struct kept_members kept = {UINT64_C(0x500000007), SLICE_LITERAL("\x42x")};
    struct kept_members again;
    struct record_entry entry;
    struct slice left;

    record_put_members(&bytes, &kept);
    left = buf_bytes(&bytes);
    cr_assert_eq(record_next(&left, &entry), 0);
    cr_assert(slice_equal_text(entry.key, "c"));
    cr_assert_eq(record_get_members(&entry, arena, &again), 0);
    cr_assert_eq(again.zxid, kept.zxid);
    cr_assert(slice_equal(again.payload, kept.payload));
}

/* Release 0.4.0 recognizes only the tag of a dynamic record. */
Test(proto_members, static_record_is_an_ordinary_transaction_to_older_releases)
{
    struct members final = {.now = {three, 3}, .is_static = true}, again;
    struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};

    members_encode(&final, &bytes);
    txn_encode(&txn, &bytes);
    cr_assert_not(members_payload_is_dynamic(buf_bytes(&bytes)));
    cr_assert_eq(txn_decode(buf_bytes(&bytes), arena, &txn), 0);
    cr_assert_eq(members_decode(buf_bytes(&bytes), arena, &again), 0);
    cr_assert(again.is_static);
    check_equal(&final.now, &again.now);
}

Test(proto_members, static_record_is_stored_in_the_checkpoint_marker)
{
    const struct kept_members kept = {7, SLICE_LITERAL("\x52x")};
    struct kept_members again;
    struct record_entry entry;
    struct slice left;

    record_put_marker(&bytes, &(struct marker_record){.zxid = 9});
    record_put_marker(
        &bytes, &(struct marker_record){.zxid = 9, .static_members = kept});
    left = buf_bytes(&bytes);
    cr_assert_eq(record_next(&left, &entry), 0);
    cr_assert_eq(record_get_members(&entry, arena, &again), ERR_NOT_FOUND);
    cr_assert_eq(record_next(&left, &entry), 0);
    cr_assert_eq(record_get_members(&entry, arena, &again), 0);
    cr_assert_eq(again.zxid, kept.zxid);
    cr_assert(slice_equal(again.payload, kept.payload));
}
