/* Tests the backup file format. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/backup.h"

static const struct backup_head head = {.kind = BACKUP_TREE,
                                        .cluster_id = {1, 2, 3},
                                        .zxid = UINT64_C(0x500000007),
                                        .time_ms = INT64_C(1700000000123)};

/* Writes a header, two blocks of records and the empty final block. */
static void write_file(struct buf *file)
{
    struct backup_chain chain = {0};

    backup_put_head(file, &chain, &head);
    backup_put_block(file, &chain, SLICE_LITERAL("first"));
    backup_put_block(file, &chain, SLICE_LITERAL("second one"));
    backup_put_block(file, &chain, (struct slice){0});
}

/* Returns the total size of the records, or an error if the file is invalid or
 * truncated. */
static int read_file(struct slice file, struct backup_head *found)
{
    struct backup_chain chain;
    int err = backup_get_head(file, &chain, found);
    int count = 0;

    if (err != 0) {
        return err;
    }
    file = slice_after(file, BACKUP_HEAD_SIZE);
    for (;;) {
        int64_t len;

        if (file.len < BACKUP_BLOCK_HEAD_SIZE) {
            return ERR_CORRUPT;
        }
        len = backup_get_block_length(file);
        if (len < 0 ||
            (size_t)len > file.len - (size_t)BACKUP_BLOCK_HEAD_SIZE) {
            return ERR_CORRUPT;
        }
        err = backup_check_block(
            &chain, file,
            slice_make(file.ptr + BACKUP_BLOCK_HEAD_SIZE, (size_t)len));
        if (err != 0) {
            return err;
        }
        if (len == 0) {
            return count;
        }
        count += (int)len;
        file = slice_after(file, BACKUP_BLOCK_HEAD_SIZE + (size_t)len);
    }
}

Test(proto_backup, file_round_trips)
{
    struct buf file = {0};
    struct backup_head found;

    write_file(&file);
    cr_assert_eq(read_file(buf_bytes(&file), &found), 15);
    cr_assert_eq(found.kind, head.kind);
    cr_assert_eq(found.zxid, head.zxid);
    cr_assert_eq(found.time_ms, head.time_ms);
    cr_assert_arr_eq(found.cluster_id, head.cluster_id, 16);
    buf_deinit(&file);
}

Test(proto_backup, every_bit_flip_and_truncation_is_detected)
{
    struct buf file = {0};
    struct backup_head found;

    write_file(&file);
    for (size_t bit = 0; bit < file.len * 8; bit++) {
        file.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        cr_assert_lt(read_file(buf_bytes(&file), &found), 0, "bit %zu", bit);
        file.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    for (size_t len = 0; len < file.len; len++) {
        cr_assert_lt(read_file(slice_make(file.data, len), &found), 0);
    }
    buf_deinit(&file);
}

Test(proto_backup, a_missing_block_is_detected)
{
    struct buf file = {0};
    size_t at = BACKUP_HEAD_SIZE;
    size_t len = BACKUP_BLOCK_HEAD_SIZE + 5;
    struct backup_head found;

    write_file(&file);
    memmove(file.data + at, file.data + at + len, file.len - at - len);
    cr_assert_eq(read_file(slice_make(file.data, file.len - len), &found),
                 ERR_CORRUPT);
    buf_deinit(&file);
}

Test(proto_backup, newer_format_is_distinguished_from_a_malformed_file)
{
    struct buf file = {0};
    struct backup_chain chain = {0};
    struct backup_head later = head, found;

    later.kind = (enum backup_kind)3;
    backup_put_head(&file, &chain, &later);
    cr_assert_eq(backup_get_head(buf_bytes(&file), &chain, &found),
                 ERR_INVALID);
    cr_assert_eq(backup_get_head(SLICE_LITERAL("x"), &chain, &found),
                 ERR_MALFORMED);
    buf_deinit(&file);
}
