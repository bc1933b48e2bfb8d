/* Tests the conversion of an imported tree into checkpoint records. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/err.h"
#include "replica/snapshot/builder.h"

enum { NODES = 5000, SESSION = 77 };
#define ZXID 0x200000009

static const struct zk_acl open_acl[] = {
    {31, {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}}};

static void put_node(struct snapshot_builder *copy, const char *path,
                     uint64_t owner)
{
    struct znode_record record = {.path = slice_from_text(path),
                                  .data = SLICE_LITERAL("some data"),
                                  .czxid = 1,
                                  .mzxid = 2,
                                  .pzxid = 1,
                                  .ctime_ms = 3,
                                  .ephemeral_owner = owner,
                                  .acl = open_acl,
                                  .acl_count = 1};

    cr_assert_eq(snapshot_builder_add_znode(copy, &record), 0, "%s", path);
}

static struct snapshot_builder *make(void)
{
    struct snapshot_builder *copy = snapshot_builder_create(1);
    struct session_record session = {.id = SESSION, .timeout_ms = 4000};
    char path[32];

    cr_assert_eq(snapshot_builder_add_session(copy, &session), 0);
    cr_assert_eq(snapshot_builder_add_session(copy, &session), ERR_CORRUPT);
    put_node(copy, "/a", 0);
    for (int i = 0; i < NODES; i++) {
        (void)snprintf(path, sizeof(path), "/a/%d", i);
        put_node(copy, path, i == 0 ? SESSION : 0);
    }
    snapshot_builder_end_records(copy);
    return copy;
}

/* Loads the output of `copy` into a new builder, and counts the chunks. */
static struct snapshot_builder *pass_on(struct snapshot_builder *copy,
                                        struct marker_record *marker,
                                        int *chunks)
{
    struct snapshot_builder *other = snapshot_builder_create(2);
    struct arena *arena = arena_create(4096);
    struct buf list = {0};
    bool last = false;

    for (*chunks = 0; !last; ++*chunks) {
        struct record_entry entry;
        struct slice left;

        buf_clear(&list);
        last = snapshot_builder_next_chunk(copy, ZXID, &list);
        left = buf_bytes(&list);
        while (record_next(&left, &entry) == 0) {
            struct session_record session;
            struct znode_record znode;

            arena_reset(arena);
            if (entry.key.ptr[0] == 'm') {
                cr_assert_eq(record_get_marker(&entry, marker), 0);
            } else if (entry.key.ptr[0] == 's') {
                cr_assert_eq(record_get_session(&entry, &session), 0);
                cr_assert_eq(snapshot_builder_add_session(other, &session), 0);
            } else {
                cr_assert_eq(record_get_znode(&entry, arena, &znode), 0);
                cr_assert_eq(snapshot_builder_add_znode(other, &znode), 0);
            }
        }
    }
    snapshot_builder_end_records(other);
    buf_deinit(&list);
    arena_destroy(arena);
    return other;
}

Test(replica_tree_builder, chunked_snapshot_round_trips_with_the_same_digests)
{
    struct snapshot_builder *first = make(), *second, *third;
    struct marker_record marker = {0}, again = {0};
    int chunks;

    second = pass_on(first, &marker, &chunks);
    cr_assert_gt(chunks, 1);
    cr_assert_eq(marker.zxid, ZXID);
    cr_assert_eq(marker.session_count, 1);
    cr_assert_eq(marker.znode_count, NODES + 1 + 4);
    third = pass_on(second, &again, &chunks);
    cr_assert_eq(again.tree_digest, marker.tree_digest);
    cr_assert_eq(again.session_digest, marker.session_digest);
    snapshot_builder_destroy(first);
    snapshot_builder_destroy(second);
    snapshot_builder_destroy(third);
}

/* A fuzzy snapshot may already contain the effects of some transactions. */
Test(replica_tree_builder, replaying_already_applied_transactions_is_harmless)
{
    struct snapshot_builder *copy = make(), *other;
    struct marker_record marker = {0};
    struct txn create = {.session_id = SESSION + 1,
                         .op = ZK_OP_CREATE_SESSION,
                         .request_op = ZK_OP_CREATE_SESSION,
                         .create_session = {.timeout_ms = 4000}};
    struct txn end = {.session_id = SESSION,
                      .op = ZK_OP_CLOSE_SESSION,
                      .request_op = ZK_OP_CLOSE_SESSION};
    struct txn gone = {.op = ZK_OP_DELETE,
                       .request_op = ZK_OP_DELETE,
                       .remove.path = SLICE_LITERAL("/not/there")};
    int chunks;

    snapshot_builder_apply_txn(copy, 5, &create);
    snapshot_builder_apply_txn(copy, 5, &create);
    snapshot_builder_apply_txn(copy, 6, &gone);
    snapshot_builder_apply_txn(copy, 7, &end);
    snapshot_builder_apply_txn(copy, 7, &end);
    other = pass_on(copy, &marker, &chunks);
    cr_assert_eq(marker.session_count, 1);
    cr_assert_eq(marker.znode_count, NODES + 4); /* without the ephemeral */
    snapshot_builder_destroy(copy);
    snapshot_builder_destroy(other);
}
