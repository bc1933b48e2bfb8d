/* Tests that ZooKeeper snapshots written by Corral can be read back, in chunks
 * of any size. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/apache/snapshot.h"
#include "tests/support/apache_samples.h"

static const struct zk_acl acls[] = {
    {ZK_PERM_READ,
     {{(const uint8_t *)"digest", 6}, {(const uint8_t *)"u:x", 3}}},
    {ZK_PERM_ALL, {{(const uint8_t *)"ip", 2}, {(const uint8_t *)"::1", 3}}},
};
static const struct zk_acl open_acl[] = {
    {ZK_PERM_ALL,
     {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}},
};

enum { NODES = 4, SESSIONS = 2 };

static const struct session_record sessions[SESSIONS] = {
    {.id = 7, .timeout_ms = 4000}, {.id = 9, .timeout_ms = 30000}};

static struct znode_record node(size_t i)
{
    static const char *const paths[NODES] = {"/", "/a", "/a/b", "/c"};
    struct znode_record record = {
        .path = slice_from_text(paths[i]),
        .data = i == 0 ? (struct slice){0} : slice_from_text(paths[i]),
        .czxid = i,
        .mzxid = i + 1,
        .pzxid = i + 2,
        .ctime_ms = 1000,
        .mtime_ms = 2000,
        .version = (int32_t)i,
        .aversion = 5,
        .sequence = i == 3 ? UINT32_MAX : i,
        .ephemeral_owner = i == 3 ? 7 : 0,
        .acl = i == 1 ? acls : open_acl,
        .acl_count = i == 1 ? 2 : 1,
    };

    return record;
}

static void write_sample(struct buf *out)
{
    struct apache_writer *writer = apache_writer_create();

    for (size_t i = 0; i < NODES; i++) {
        struct znode_record record = node(i);

        apache_writer_add_acl(writer, record.acl, record.acl_count);
    }
    apache_writer_begin(writer, sessions, SESSIONS, out);
    for (size_t i = 0; i < NODES; i++) {
        struct znode_record record = node(i);

        apache_writer_add_znode(writer, &record, out);
    }
    apache_writer_end(writer, out);
    apache_writer_destroy(writer);
}

static void check_item(const struct apache_item *item, size_t i)
{
    struct znode_record record;

    if (i < SESSIONS) {
        cr_assert_eq(item->type, APACHE_ITEM_SESSION);
        cr_assert_eq(item->session.id, sessions[i].id);
        cr_assert_eq(item->session.timeout_ms, sessions[i].timeout_ms);
        return;
    }
    record = node(i - SESSIONS);
    cr_assert_eq(item->type, APACHE_ITEM_NODE);
    cr_assert(slice_equal(item->node.path, record.path));
    cr_assert(slice_equal(item->node.data, record.data));
    cr_assert_eq(slice_is_absent(item->node.data),
                 slice_is_absent(record.data));
    cr_assert_eq(item->node.czxid, record.czxid);
    cr_assert_eq(item->node.mzxid, record.mzxid);
    cr_assert_eq(item->node.pzxid, record.pzxid);
    cr_assert_eq(item->node.ctime_ms, record.ctime_ms);
    cr_assert_eq(item->node.mtime_ms, record.mtime_ms);
    cr_assert_eq(item->node.version, record.version);
    cr_assert_eq(item->node.aversion, record.aversion);
    cr_assert_eq(item->node.sequence, record.sequence);
    cr_assert_eq(item->node.ephemeral_owner, record.ephemeral_owner);
    cr_assert_eq(item->node.acl_count, record.acl_count);
    cr_assert(slice_equal(item->node.acl->id.id, record.acl->id.id));
}

/* Feeds the bytes in chunks of the given size. Returns the number of items
 * before the end, or the error. */
static int read_all(struct apache_snapshot *snapshot, struct slice bytes,
                    size_t piece, struct apache_item *last,
                    struct apache_error *error)
{
    int items = 0;

    for (;;) {
        int err = apache_snapshot_next(snapshot, last, error);

        if (err == ERR_NOT_FOUND) {
            size_t len = bytes.len < piece ? bytes.len : piece;

            if (len == 0) {
                apache_snapshot_feed_end(snapshot);
            } else {
                apache_snapshot_feed(snapshot, slice_make(bytes.ptr, len));
                bytes = slice_after(bytes, len);
            }
        } else if (err != 0) {
            return err;
        } else if (last->type == APACHE_ITEM_END) {
            return items;
        } else {
            check_item(last, (size_t)items++);
        }
    }
}

static int read_file(struct slice bytes, size_t piece, struct apache_item *last,
                     struct apache_error *error)
{
    struct apache_snapshot *snapshot =
        apache_snapshot_create(APACHE_SNAPSHOT_FILE);
    int items = read_all(snapshot, bytes, piece, last, error);

    apache_snapshot_destroy(snapshot);
    return items;
}

Test(apache_snapshot, snapshot_round_trips_in_chunks_of_any_size)
{
    struct apache_error error = {0};
    struct apache_item last;
    struct buf file = {0};

    write_sample(&file);
    for (size_t piece = 1; piece <= file.len; piece++) {
        cr_assert_eq(read_file(buf_bytes(&file), piece, &last, &error),
                     NODES + SESSIONS, "%s", error.text);
        cr_assert_eq(last.end.digest_version, 0);
    }
    buf_deinit(&file);
}

Test(apache_snapshot, any_bit_flip_or_truncation_is_detected)
{
    struct apache_error error = {0};
    struct apache_snapshot *snapshot;
    struct apache_item item;
    struct buf file = {0};

    write_sample(&file);
    for (size_t i = 0; i < file.len; i++) {
        int err;

        file.data[i] ^= 4;
        snapshot = apache_snapshot_create(APACHE_SNAPSHOT_FILE);
        apache_snapshot_feed(snapshot, buf_bytes(&file));
        apache_snapshot_feed_end(snapshot);
        do {
            err = apache_snapshot_next(snapshot, &item, &error);
        } while (err == 0 && item.type != APACHE_ITEM_END);
        cr_assert_eq(err, ERR_MALFORMED, "byte %zu", i);
        apache_snapshot_destroy(snapshot);
        file.data[i] ^= 4;
        cr_assert_eq(read_file(slice_make(file.data, i), 1000, &item, &error),
                     ERR_MALFORMED, "%zu bytes", i);
    }
    buf_deinit(&file);
}

/* Appends a record and the seal that ZooKeeper writes after it. */
static void put_sealed(struct buf *file, struct slice bytes)
{
    struct buf record = {0};

    buf_append(file, bytes);
    apache_put_log_record(&record, buf_bytes(file)); /* for its checksum */
    buf_append(file, slice_make(record.data, 8));
    apache_put(file, "s", "/");
    buf_deinit(&record);
}

Test(apache_snapshot, optional_digest_and_zxid_trailers_are_read)
{
    struct apache_error error = {0};
    struct apache_item last;
    struct buf file = {0}, digest = {0}, zxid = {0};

    apache_put(&digest, "lil", INT64_C(12), 2, INT64_C(77));
    apache_put(&zxid, "l", INT64_C(12));
    write_sample(&file);
    put_sealed(&file, buf_bytes(&zxid));
    cr_assert_gt(read_file(buf_bytes(&file), 64, &last, &error), 0);
    cr_assert_eq(last.end.digest_version, 0);
    buf_clear(&file);
    write_sample(&file);
    put_sealed(&file, buf_bytes(&digest));
    put_sealed(&file, buf_bytes(&zxid));
    cr_assert_gt(read_file(buf_bytes(&file), 64, &last, &error), 0);
    cr_assert_eq(last.end.digest_version, 2);
    cr_assert_eq(last.end.digest_zxid, 12);
    cr_assert_eq(last.end.digest, 77);
    buf_deinit(&file);
    buf_deinit(&digest);
    buf_deinit(&zxid);
}

Test(apache_snapshot, snapshot_from_a_leader_ends_at_its_signature)
{
    enum { HEADER = 16, SEAL = 13 };
    struct apache_error error = {0};
    struct apache_snapshot *snapshot =
        apache_snapshot_create(APACHE_SNAPSHOT_SYNC);
    struct apache_item last;
    struct buf file = {0};

    write_sample(&file);
    file.len -= SEAL;
    apache_put(&file, "si", "BenWasHere", 10);
    cr_assert_eq(read_all(snapshot, slice_after(buf_bytes(&file), HEADER),
                          file.len, &last, &error),
                 NODES + SESSIONS);
    cr_assert_eq(apache_snapshot_unconsumed(snapshot).len, 4);
    apache_snapshot_destroy(snapshot);
    buf_deinit(&file);
}
