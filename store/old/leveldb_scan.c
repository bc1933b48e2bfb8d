/* Verifies LevelDB's files before LevelDB opens them, and truncates torn
 * tails. */
#include "store/old/leveldb_scan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"

enum { NAME_SIZE = 64 };

/* Handles a missing CURRENT file. Reports corruption if dir contains tables.
 * Otherwise there never was a database. */
static int handle_missing_current_file(struct store_fs *fs, const char *dir,
                                       struct leveldb_scan *scan)
{
    const char *name;
    DIR *listing = opendir(dir);
    bool tables = false;

    if (listing == NULL) {
        return errno == ENOENT ? 0 : store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        size_t len = strlen(name);

        tables = tables || (len > 4 && strcmp(name + len - 4, ".ldb") == 0);
    }
    if (file_check_listing(fs, dir) != 0) {
        return ERR_IO;
    }
    if (tables) {
        store_fs_join_path(scan->manifest.path, dir, "CURRENT");
        return store_fs_report_corruption(fs, scan->manifest.path, 0,
                                          "LevelDB CURRENT file is missing");
    }
    return 0;
}

/* Writes the path of the current manifest to `manifest`. The CURRENT file
 * contains the manifest's name followed by a newline. */
static int find_current_manifest(struct store_fs *fs, const char *dir,
                                 char *manifest)
{
    char path[STORE_PATH_SIZE];
    char text[NAME_SIZE] = {0};
    char again[NAME_SIZE];
    unsigned long long number = 0;
    size_t len;
    int fd;
    int err;

    store_fs_join_path(path, dir, "CURRENT");
    err = file_open(fs, path, O_RDONLY, &fd);
    if (err != 0) {
        return err;
    }
    err = file_read(fs, fd, path, text, sizeof(text) - 1, 0, &len);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    if (err != 0) {
        return err;
    }
    if (strncmp(text, "MANIFEST-", 9) == 0) {
        number = strtoull(text + 9, NULL, 10);
    }
    (void)snprintf(again, sizeof(again), "MANIFEST-%06llu\n", number);
    if (strcmp(text, again) != 0) {
        return store_fs_report_corruption(
            fs, path, 0, "file does not name a LevelDB manifest");
    }
    again[strlen(again) - 1] = '\0';
    store_fs_join_path(manifest, dir, again);
    if (access(manifest, F_OK) != 0 && errno == ENOENT) {
        return store_fs_report_corruption(
            fs, path, 0, "file refers to a missing LevelDB manifest");
    }
    return 0;
}

static int scan_tables(struct store_fs *fs, const char *dir,
                       const struct leveldb_version *version)
{
    struct buf file = {0};
    int first_err = 0;

    for (struct map_link *link = map_first(&version->tables); link != NULL;
         link = map_next(&version->tables, link)) {
        struct leveldb_table *table =
            MAP_ENTRY(link, struct leveldb_table, link);
        char path[STORE_PATH_SIZE];
        char name[NAME_SIZE];
        int err;

        (void)snprintf(name, sizeof(name), "%06" PRIu64 ".ldb",
                       link->key.number);
        store_fs_join_path(path, dir, name);
        err = leveldb_table_scan(fs, path, table->size, &file);
        if (err != 0) {
            first_err = first_err == 0 ? err : first_err;
            if (err != ERR_CORRUPT || fs->found == NULL) {
                break;
            }
        }
    }
    buf_deinit(&file);
    return first_err;
}

static int compare_numbers(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    return left < right ? -1 : left > right;
}

static int list_logs(struct store_fs *fs, const char *dir, uint64_t from,
                     uint64_t prev, struct buf *numbers)
{
    const char *name;
    DIR *listing = opendir(dir);

    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char *end;
        uint64_t number = strtoull(name, &end, 10);

        if (end != name && strcmp(end, ".log") == 0 &&
            (number >= from || (prev != 0 && number == prev))) {
            buf_append(numbers, slice_make(&number, sizeof(number)));
        }
    }
    if (file_check_listing(fs, dir) != 0) {
        return ERR_IO;
    }
    if (numbers->len > 0) {
        qsort(numbers->data, numbers->len / sizeof(uint64_t), sizeof(uint64_t),
              compare_numbers);
    }
    return 0;
}

/* Verifies the log files that LevelDB needs for recovery, oldest first. Only
 * the last one may have a torn tail. */
static int scan_logs(struct store_fs *fs, const char *dir,
                     const struct leveldb_version *version,
                     struct leveldb_tail *tail)
{
    struct buf numbers = {0};
    int first_err = list_logs(fs, dir, version->log_number,
                              version->prev_log_number, &numbers);
    size_t count = numbers.len / sizeof(uint64_t);

    for (size_t i = 0; i < count && first_err != ERR_IO; i++) {
        struct leveldb_log log = {
            .fs = fs, .path = tail->path, .last = i + 1 == count};
        uint64_t number;
        char name[NAME_SIZE];
        int err;

        memcpy(&number, numbers.data + i * sizeof(number), sizeof(number));
        (void)snprintf(name, sizeof(name), "%06" PRIu64 ".log", number);
        store_fs_join_path(tail->path, dir, name);
        err = leveldb_log_scan(&log, tail);
        first_err = first_err == 0 ? err : first_err;
        if (err != 0 && fs->found == NULL) {
            break;
        }
    }
    buf_deinit(&numbers);
    return first_err;
}

int leveldb_scan(struct store_fs *fs, const char *dir,
                 struct leveldb_scan *scan)
{
    struct leveldb_version version;
    char current[STORE_PATH_SIZE];
    int err;

    *scan = (struct leveldb_scan){0};
    store_fs_join_path(current, dir, "CURRENT");
    if (access(current, F_OK) != 0) {
        return errno == ENOENT ? handle_missing_current_file(fs, dir, scan)
                               : store_fs_report_errno(fs, "open", current);
    }
    scan->exists = true;
    err = find_current_manifest(fs, dir, scan->manifest.path);
    if (err != 0) {
        return err;
    }
    err = leveldb_version_load(fs, scan->manifest.path, &version,
                               &scan->manifest);
    if (err == 0) {
        err = scan_tables(fs, dir, &version);
    }
    if (err == 0) {
        err = scan_logs(fs, dir, &version, &scan->log);
    }
    if (err == ERR_CORRUPT && scan->manifest.torn) {
        /* The manifest's last edit looked like a torn write, but the other
         * files do not match the manifest without that edit. The edit must
         * therefore have been durable, so report the manifest as corrupt. */
        fs->err = 0;
        (void)store_fs_report_corruption(
            fs, scan->manifest.path, scan->manifest.offset,
            "LevelDB manifest ends with an invalid record");
    }
    leveldb_version_deinit(&version);
    return err;
}

static int truncate_torn_tail(struct store_fs *fs,
                              const struct leveldb_tail *tail)
{
    int fd;
    int err;

    if (!tail->torn) {
        return 0;
    }
    err = file_open(fs, tail->path, O_WRONLY, &fd);
    if (err != 0) {
        return err;
    }
    if (ftruncate(fd, (off_t)tail->offset) != 0) {
        err = store_fs_report_errno(fs, "truncate", tail->path);
    }
    if (err == 0) {
        err = file_sync_all(fs, fd, tail->path);
    }
    /* Ignore errors, because the file has been synced or an error has already
     * been recorded. */
    (void)close(fd);
    return err;
}

int leveldb_truncate_torn_tails(struct store_fs *fs,
                                const struct leveldb_scan *scan)
{
    int err = truncate_torn_tail(fs, &scan->manifest);

    return err != 0 ? err : truncate_torn_tail(fs, &scan->log);
}
