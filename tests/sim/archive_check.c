/* Parses archive files, and compares their records with those of the log. */
#include "tests/sim/archive_check.h"

#include <sys/stat.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "proto/backup.h"
#include "proto/record.h"
#include "store/store_fs.h"

struct expected {
    struct map_link link;
    zxid_t zxid;
    uint32_t crc;
    bool missing; /* True if the record has not been found. */
};

struct archive_check {
    struct arena *arena;
    struct map records; /* Maps zxids to struct expected. */
    size_t missing_count;
};

struct archive_check *archive_check_create(void)
{
    struct archive_check *check = MEM_NEW(struct archive_check);

    check->arena = arena_create(4096);
    map_init(&check->records, 1);
    return check;
}

struct archive_check *archive_check_copy(const struct archive_check *check)
{
    struct archive_check *copy;

    if (check == NULL) {
        return NULL;
    }
    copy = archive_check_create();
    copy->missing_count = check->missing_count;
    for (struct map_link *link = map_first(&check->records); link != NULL;
         link = map_next(&check->records, link)) {
        struct expected *record = ARENA_NEW(copy->arena, struct expected, 1);

        *record = *MAP_ENTRY(link, struct expected, link);
        map_add_number(&copy->records, &record->link, record->zxid);
    }
    return copy;
}

void archive_check_destroy(struct archive_check *check)
{
    if (check != NULL) {
        map_deinit(&check->records);
        arena_destroy(check->arena);
        mem_free(check);
    }
}

void archive_check_expect(struct archive_check *check, struct slice list,
                          zxid_t zxid)
{
    struct slice payload;
    zxid_t next;

    while (record_next_log(&list, &next, &payload) == 0 && next <= zxid) {
        struct expected *record;

        /* A server that resynchronizes can receive a record again. */
        if (map_find_number(&check->records, next) != NULL) {
            continue;
        }
        record = ARENA_NEW(check->arena, struct expected, 1);
        *record = (struct expected){
            .zxid = next, .crc = crc32c(0, payload), .missing = true};
        map_add_number(&check->records, &record->link, next);
        check->missing_count++;
    }
}

static const char *check_records(struct archive_check *check, struct slice list)
{
    struct slice payload;
    zxid_t zxid;

    while (record_next_log(&list, &zxid, &payload) == 0) {
        struct map_link *link = map_find_number(&check->records, zxid);
        struct expected *record;

        if (link == NULL) {
            return "the archive contains a record that has not left the log";
        }
        record = MAP_ENTRY(link, struct expected, link);
        if (record->crc != crc32c(0, payload)) {
            return "an archived record differs from the record in the log";
        }
        check->missing_count -= record->missing;
        record->missing = false;
    }
    return NULL;
}

static const char *check_blocks(struct archive_check *check, struct slice bytes)
{
    struct backup_chain chain = {0};
    struct backup_head head;
    const char *wrong = NULL;

    if (bytes.len < BACKUP_HEAD_SIZE ||
        backup_get_head(slice_make(bytes.ptr, BACKUP_HEAD_SIZE), &chain,
                        &head) != 0) {
        return "an archive file has an invalid header";
    }
    bytes = slice_after(bytes, BACKUP_HEAD_SIZE);
    while (wrong == NULL && bytes.len >= BACKUP_BLOCK_HEAD_SIZE) {
        struct slice block_head = slice_make(bytes.ptr, BACKUP_BLOCK_HEAD_SIZE);
        int64_t len = backup_get_block_length(block_head);

        bytes = slice_after(bytes, BACKUP_BLOCK_HEAD_SIZE);
        if (len < 0 || (uint64_t)len > bytes.len ||
            backup_check_block(&chain, block_head,
                               slice_make(bytes.ptr, (size_t)len)) != 0) {
            return "an archive file has an invalid block";
        }
        if (len == 0) {
            return NULL;
        }
        wrong = check_records(check, slice_make(bytes.ptr, (size_t)len));
        bytes = slice_after(bytes, (size_t)len);
    }
    return wrong != NULL ? wrong : "an archive file is incomplete";
}

static const char *check_file(struct archive_check *check, const char *path)
{
    struct buf bytes = {0};
    struct stat status;
    const char *wrong;

    CHECK(stat(path, &status) == 0);
    CHECK(text_file_read_raw(path, (size_t)status.st_size, &bytes) == 0);
    wrong = check_blocks(check, buf_bytes(&bytes));
    buf_deinit(&bytes);
    return wrong;
}

const char *archive_check_files(struct archive_check *check, const char *dir,
                                bool complete)
{
    DIR *listing = opendir(dir);
    const char *wrong = NULL;
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char path[STORE_PATH_SIZE];

        if (wrong == NULL && text_starts_with(name, "log.")) {
            store_fs_join_path(path, dir, name);
            wrong = check_file(check, path);
        }
    }
    return wrong == NULL && complete && check->missing_count > 0
               ? "a purged record is missing from the archive"
               : wrong;
}
