/* Tests of archiving the segments that the log no longer needs. */
#include "store_test.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "proto/backup.h"
#include "proto/cluster_id.h"
#include "store/archive.h"

static struct bench bench;
static char dir[300];
static struct archive archive;

static void start(void)
{
    bench_init(&bench);
    bench.options.archive = true;
    (void)snprintf(dir, sizeof(dir), "%s/archive", bench.dir);
    archive = (struct archive){
        .data_dir = bench.dir, .log_dir = bench.dir, .dir = dir};
}

static void stop(void)
{
    bench_finish(&bench);
}

TestSuite(store_archive, .init = start, .fini = stop);

#define E1 (UINT64_C(1) << 32)

/* Writes three segments and purges the first two. */
static void fill(void)
{
    bench_open(&bench);
    put(&bench, E1 + 1);
    for (zxid_t zxid = E1 + 2; zxid < E1 + 10; zxid++) {
        put_sized(&bench, zxid, (size_t)bench.options.segment_size / 3);
    }
    cr_assert_eq(checkpoint(&bench, E1 + 9, 1), 0);
    cr_assert_eq(run_zxid(&bench, STORE_PURGE, E1 + 9), 0);
}

/* Reads an archive file, and returns the zxid that precedes it and its first
 * and last zxids. */
static void read_file(const char *name, zxid_t *before, zxid_t *first,
                      zxid_t *last)
{
    struct backup_chain chain;
    struct backup_head head;
    struct slice file, records, payload;
    char path[600];
    uint8_t *bytes = NULL;
    struct stat stat_;
    zxid_t zxid;
    FILE *from;

    (void)snprintf(path, sizeof(path), "%s/%s", bench.dir, name);
    cr_assert_eq(stat(path, &stat_), 0);
    bytes = malloc((size_t)stat_.st_size);
    from = fopen(path, "re");
    cr_assert_eq(fread(bytes, 1, (size_t)stat_.st_size, from),
                 (size_t)stat_.st_size);
    (void)fclose(from);
    file = slice_make(bytes, (size_t)stat_.st_size);
    cr_assert_eq(backup_get_head(file, &chain, &head), 0);
    *before = head.zxid;
    *first = 0;
    file = slice_after(file, BACKUP_HEAD_SIZE);
    do {
        records = slice_make(file.ptr + BACKUP_BLOCK_HEAD_SIZE,
                             (size_t)backup_get_block_length(file));
        cr_assert_eq(backup_check_block(&chain, file, records), 0);
        file = slice_after(file, BACKUP_BLOCK_HEAD_SIZE + records.len);
        for (struct slice list = records;
             record_next_log(&list, &zxid, &payload) == 0;) {
            *first = *first == 0 ? zxid : *first;
            *last = zxid;
        }
    } while (records.len > 0);
    cr_assert_eq(file.len, 0);
    free(bytes);
}

Test(store_archive, purged_segments_are_archived_without_gaps)
{
    zxid_t before, first, last = 0, next = E1 + 1;
    char name[256];

    fill();
    cr_assert(find_file(&bench, "", "kept.", "", name));
    cr_assert_eq(mkdir(dir, 0700), 0);
    while (archive_next_segment(&archive) > 0) {
        char archived[300];

        (void)snprintf(name, sizeof(name), "log.%016llx-",
                       (unsigned long long)next);
        cr_assert(find_file(&bench, "archive", name, "", archived), "%s", name);
        read_file(archived, &before, &first, &last);
        cr_assert_eq(before, next == E1 + 1 ? 0 : next - 1);
        cr_assert_eq(first, next);
        next = last + 1;
    }
    cr_assert_geq(last, E1 + 3);
    cr_assert_eq(archive.waiting, 0);
    cr_assert_not(find_file(&bench, "", "kept.", "", name));
    bench_close(&bench);
    bench_open(&bench); /* the remaining log is valid */
}

static void change_cluster_id(const uint8_t *id)
{
    struct store_op op = {.type = STORE_EPOCHS};
    struct store_result result = {0};

    memcpy(op.cluster_id, id, sizeof(op.cluster_id));
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
}

/* Another server has archived a segment that is still pending on this
 * server. */
Test(store_archive, new_ensemble_does_not_overwrite_the_old_ensembles_archive)
{
    char name[256], kept[600], second[600], archived[600];
    uint8_t id[CLUSTER_ID_SIZE] = {1};
    struct stat before, after;

    fill();
    change_cluster_id(id);
    cr_assert(find_file(&bench, "", "kept.", "100000001", name));
    (void)snprintf(kept, sizeof(kept), "%s/%s", bench.dir, name);
    (void)snprintf(second, sizeof(second), "%s/second", bench.dir);
    cr_assert_eq(link(kept, second), 0);
    cr_assert_eq(mkdir(dir, 0700), 0);
    cr_assert_eq(archive_next_segment(&archive), 1);
    cr_assert(find_file(&bench, "archive", "log.", "", name));
    (void)snprintf(archived, sizeof(archived), "%s/%s", bench.dir, name);
    cr_assert_eq(stat(archived, &before), 0);

    cr_assert_eq(rename(second, kept), 0);
    cluster_id_advance(id, 0);
    change_cluster_id(id);
    cr_assert_eq(archive_next_segment(&archive), 1);
    cr_assert_eq(stat(archived, &after), 0);
    cr_expect_eq(after.st_ino, before.st_ino);
    cr_expect_neq(access(kept, F_OK), 0);
}

Test(store_archive,
     segments_that_fail_to_archive_are_kept_until_retried_or_discarded)
{
    size_t waiting;

    fill();
    cr_assert_eq(archive_next_segment(&archive), ERR_IO);
    cr_assert(strstr(archive.error, "archive") != NULL, "%s", archive.error);
    waiting = archive.waiting;
    cr_assert_gt(waiting, 0);
    cr_assert_eq(archive_discard_oldest(&archive), 0);
    cr_assert_eq(mkdir(dir, 0700), 0);
    for (; waiting > 1; waiting--) {
        cr_assert_eq(archive_next_segment(&archive), 1);
    }
    cr_assert_eq(archive_next_segment(&archive), 0);
}

Test(store_archive, cleanup_releases_the_last_segment_without_another_write)
{
    struct store_op purge = {
        .type = STORE_PURGE, .zxid = E1 + 2, .cleanup.log = E1 + 2};
    struct store_result result;

    bench.options.archive = true;
    bench_open(&bench);
    put(&bench, E1 + 1);
    put(&bench, E1 + 2);
    store_run(bench.store, &purge, 1, &result);
    cr_assert_eq(result.zxid, 0, "no checkpoint covers the segment");
    cr_assert_eq(checkpoint(&bench, E1 + 2, 1), 0);
    store_run(bench.store, &purge, 1, &result);
    cr_assert_eq(result.zxid, E1 + 2);
    cr_assert(has_file(&bench, "kept.1.100000001"));
    put(&bench, E1 + 3);
    expect_log(&bench, E1 + 2, E1 + 3, E1 + 3);
}

Test(store_archive, archive_expiry_deletes_only_archive_files)
{
    fill();
    cr_assert_eq(mkdir(dir, 0700), 0);
    cr_assert_eq(archive_next_segment(&archive), 1);
    cr_assert_eq(archive_expire(&archive, INT64_MAX / 1000), 1);
    /* The live log survives even if the archive is in the log directory. */
    archive.dir = bench.dir;
    while (archive_next_segment(&archive) > 0) {
    }
    cr_assert_gt(archive_expire(&archive, INT64_MAX / 1000), 0);
    bench_close(&bench);
    bench_open(&bench);
    expect_log(&bench, E1 + 8, E1 + 9, E1 + 9);
}

Test(store_archive, corrupt_segment_is_reported_and_archived_up_to_the_error)
{
    zxid_t before, first, last;
    char name[256];

    fill();
    cr_assert_eq(mkdir(dir, 0700), 0);
    cr_assert(find_file(&bench, "", "kept.1.100000001", "", name));
    file_flip(&bench, name, (uint64_t)bench.options.segment_size / 2);
    cr_assert_eq(archive_next_segment(&archive), ERR_CORRUPT);
    cr_assert(strstr(archive.error, name) != NULL, "%s", archive.error);
    cr_assert(find_file(&bench, "archive", "log.0000000100000001-", "", name));
    read_file(name, &before, &first, &last);
    cr_assert_eq(first, E1 + 1);
    cr_assert_eq(last, E1 + 2);
    cr_assert_eq(archive_next_segment(&archive), 1); /* archiving continues */
}
