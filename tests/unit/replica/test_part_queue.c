/* Tests the queue that holds the parts of a restore. */
#include <criterion/criterion.h>

#include "proto/record.h"
#include "replica/snapshot/part_queue.h"

/* Returns records that have two distinct ACLs, followed by a deletion. */
static struct buf make_records(void)
{
    static const char *const paths[] = {"/", "/ab", "/ab/c", "/a", "/a", "/b"};
    struct buf list = {0};

    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        struct zk_acl acl = {i % 2 == 0 ? ZK_PERM_READ : ZK_PERM_ALL,
                             {SLICE_LITERAL("ip"), SLICE_LITERAL("10.0.0.1")}};

        record_put_znode(
            &list, &(struct znode_record){.path = slice_from_text(paths[i]),
                                          .data = slice_from_text(paths[i]),
                                          .acl = &acl,
                                          .acl_count = 1});
    }
    record_delete_znode(&list, SLICE_LITERAL("/c"));
    return list;
}

Test(replica_part_queue, complete_and_truncated_parts_are_returned_unchanged)
{
    struct buf list = make_records();
    struct part_queue queue;

    part_queue_init(&queue, 1);
    part_queue_push(&queue, buf_bytes(&list));
    part_queue_clear(&queue);
    for (size_t len = 0; len <= list.len; len++) {
        part_queue_push(&queue, slice_make(list.data, len));
    }
    cr_assert_eq(map_count(&queue.acls), 2);
    for (size_t len = 0; len <= list.len; len++) {
        struct blob *part = part_queue_pop(&queue);

        cr_assert(slice_equal(blob_bytes(part), slice_make(list.data, len)));
        blob_unref(part);
    }
    cr_assert_eq(map_count(&queue.acls), 0);
    part_queue_deinit(&queue);
    buf_deinit(&list);
}
