/* Deletes files of the history. The directory may be shared with other
 * programs, so a file is deleted only if the history could have written it. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/chapters.h"
#include "store/log.h"
#include "store/run_format.h"

/* How long a write on a full disk waits for the history thread to close deleted
 * files and thereby free their space. */
enum { CLOSE_WAIT_MS = 1000 };

static bool has_file_type(const char *path, mode_t type)
{
    struct stat st;

    return lstat(path, &st) == 0 && (st.st_mode & S_IFMT) == type;
}

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(name, *names) != 0) {
        names++;
    }
    return *names != NULL;
}

static bool is_leveldb_name(const char *name)
{
    static const char *const names[] = {"CURRENT", "LOCK", "LOG", "LOG.old",
                                        NULL};
    static const char *const suffixes[] = {".log", ".ldb", ".dbtmp", NULL};
    size_t digits = strspn(name, "0123456789");

    return strlen(name) < CHAPTERS_NAME_MAX &&
           (is_one_of(name, names) || strncmp(name, "MANIFEST-", 9) == 0 ||
            (digits >= 6 && is_one_of(name + digits, suffixes)));
}

static bool is_run_name(const char *name)
{
    size_t len = strlen(name), suffix = strlen(RUN_UNFINISHED);
    char finished[CHAPTERS_NAME_MAX];
    enum run_kind kind;
    uint64_t number;

    if (len > suffix && strcmp(name + len - suffix, RUN_UNFINISHED) == 0) {
        len -= suffix;
    }
    (void)snprintf(finished, sizeof(finished), "%.*s", (int)len, name);
    return strlen(name) < sizeof(finished) &&
           run_parse_name(finished, &kind, &number);
}

/* Deletes the regular files whose names satisfy accepts(), and then the
 * directory if it is empty. Errors are ignored, because a leftover file only
 * wastes disk space. */
static void remove_files(const char *dir, bool (*accepts)(const char *name))
{
    DIR *listing = has_file_type(dir, S_IFDIR) ? opendir(dir) : NULL;
    char path[STORE_PATH_SIZE];
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (accepts(name)) {
            store_fs_join_path(path, dir, name);
            (void)(has_file_type(path, S_IFREG) && file_delete(path));
        }
    }
    (void)rmdir(dir);
}

void chapter_remove_database(const char *dir)
{
    remove_files(dir, is_leveldb_name);
}

void chapter_remove(const char *dir)
{
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, dir, "head");
    (void)unlink(path);
    store_fs_join_path(path, dir, CHAPTER_INDEX);
    chapter_remove_database(path);
    store_fs_join_path(path, dir, CHAPTER_SCRATCH);
    chapter_remove_database(path);
    remove_files(dir, is_run_name);
}

/* Returns true if the directory entry could belong to a chapter. Also accepts a
 * head file that is empty after a crash, or corrupted but recognizable. */
static bool is_chapter_entry(const char *dir, const char *name)
{
    char path[STORE_PATH_SIZE];
    struct stat st;

    if (strcmp(name, "head") != 0 && strcmp(name, CHAPTER_INDEX) != 0 &&
        strcmp(name, CHAPTER_SCRATCH) != 0) {
        return is_run_name(name);
    }
    store_fs_join_path(path, dir, name);
    if (strcmp(name, "head") != 0) {
        return has_file_type(path, S_IFDIR);
    }
    return lstat(path, &st) == 0 && S_ISREG(st.st_mode) &&
           (st.st_size == 0 || chapter_is_head_file(path));
}

void chapter_remove_leftovers(const char *dir)
{
    DIR *listing = has_file_type(dir, S_IFDIR) ? opendir(dir) : NULL;
    size_t ours = 0, others = 0;
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            ++*(is_chapter_entry(dir, name) ? &ours : &others);
        }
    }
    if (ours > 0 && others == 0 && file_listing_is_complete()) {
        chapter_remove(dir);
    }
}

/* Deletes the file if it is a log segment. A segment is recognized by either
 * the magic number or the generation in its first batch header, so that one
 * corrupted byte does not prevent the deletion. */
bool chapters_remove_segment(const char *path, uint32_t generation)
{
    uint8_t header[LOG_HEADER_SIZE];
    int fd =
        has_file_type(path, S_IFREG) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    bool ours = fd >= 0 && read(fd, header, sizeof(header)) == sizeof(header) &&
                (bytes_load32(header + 4) == LOG_MAGIC ||
                 (generation != 0 && bytes_load32(header + 40) == generation));

    if (fd >= 0) {
        (void)close(fd); /* Ignore errors because nothing was written. */
    }
    return ours && file_delete(path) == 0;
}

/* Returns the first zxid of the segment in which the chapter's log begins. */
static zxid_t first_needed_segment(const char *dir,
                                   const struct chapter_head *head)
{
    DIR *listing = opendir(dir);
    zxid_t needed = 0, first;
    uint32_t generation;
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (log_parse_name(name, &generation, &first) &&
            generation == head->generation && first <= head->base + 1 &&
            first > needed) {
            needed = first;
        }
    }
    return needed;
}

/* Deletes the segments before the oldest chapter, or all of them if oldest is
 * NULL. Returns true if it deleted any. */
static bool remove_segments(const struct chapters *chapters,
                            const struct chapter_head *oldest)
{
    zxid_t needed = 0, first;
    char path[STORE_PATH_SIZE];
    bool removed = false;
    uint32_t generation;
    const char *name;
    DIR *listing;

    if (oldest != NULL) {
        zxid_t live = first_needed_segment(chapters->live_log_dir, oldest);

        needed = first_needed_segment(chapters->log_dir, oldest);
        needed = live > needed ? live : needed;
    }
    listing = opendir(chapters->log_dir);
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (log_parse_name(name, &generation, &first) &&
            (oldest == NULL || generation < oldest->generation ||
             (generation == oldest->generation && first < needed))) {
            store_fs_join_path(path, chapters->log_dir, name);
            removed = chapters_remove_segment(path, generation) || removed;
        }
    }
    return removed;
}

void chapter_log_deletion(enum log_level level, const char *dir, zxid_t first,
                          zxid_t last, const char *reason)
{
    struct log_line line;
    char zxid[24];

    log_begin(&line, level, "history_dropped");
    log_text(&line, "chapter", dir);
    (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, first);
    log_text(&line, "first", zxid);
    if (last != 0) {
        (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, last);
        log_text(&line, "last", zxid);
    }
    log_text(&line, "reason", reason);
    log_end(&line);
}

/* Deletes heads[0], which is followed by count - 1 newer chapters. */
static void delete_first_chapter(const struct chapters *chapters,
                                 const struct chapter_head *heads, size_t count,
                                 const char *reason)
{
    char path[STORE_PATH_SIZE];

    chapter_path(chapters->data_dir, heads[0].number, path);
    chapter_log_deletion(LOG_WARN, path, heads[0].base,
                         count > 1 ? heads[1].base : 0, reason);
    chapter_remove(path);
}

/* Returns true if the file begins with the CRC of its remaining bytes. */
static bool has_valid_checksum(const char *path)
{
    int fd =
        has_file_type(path, S_IFREG) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    uint8_t stored[4], bytes[4096];
    uint32_t crc = 0;
    ssize_t len;
    bool valid;

    if (fd < 0) {
        return false;
    }
    valid = read(fd, stored, sizeof(stored)) == sizeof(stored);
    while (valid && (len = read(fd, bytes, sizeof(bytes))) > 0) {
        crc = crc32c(crc, slice_make(bytes, (size_t)len));
    }
    (void)close(fd); /* Ignore errors because nothing was written. */
    return valid && bytes_load32(stored) == crc;
}

void chapters_remove_all(const struct chapters *chapters, const char *reason)
{
    char path[STORE_PATH_SIZE];
    struct chapter_head *heads;
    size_t count;

    (void)chapters_list(chapters->data_dir, &heads, &count);
    for (size_t i = 0; i < count; i++) {
        delete_first_chapter(chapters, heads + i, count - i, reason);
    }
    mem_free(heads);
    (void)remove_segments(chapters, NULL);
    store_fs_join_path(path, chapters->data_dir, CHAPTERS_UNFINISHED);
    chapter_remove(path);
    store_fs_join_path(path, chapters->data_dir, CHAPTERS_REDACTIONS);
    if (has_valid_checksum(path)) {
        (void)unlink(path);
    }
    store_fs_join_path(path, chapters->data_dir, CHAPTERS_REPLICATED);
    (void)unlink(path);
    for (int i = 0; i < 2; i++) {
        const char *dir = i == 0 ? chapters->data_dir : chapters->log_dir;

        store_fs_join_path(path, dir, CHAPTERS_TEMPORARY);
        (void)unlink(path);
        (void)rmdir(dir); /* This fails if other files remain. */
    }
}

/* Implements chapters_drop_oldest(). After an incomplete listing, the first
 * listed chapter may not be the oldest, and the segments of an unlisted chapter
 * may be deleted. That is acceptable only if the store cannot write
 * otherwise. */
static bool drop_first_listed(struct chapters *chapters, bool disk_is_full,
                              const char *reason)
{
    struct chapter_head *heads;
    bool removed = false;
    size_t count;
    bool complete = chapters_list(chapters->data_dir, &heads, &count) == 0;

    if (complete && count == 0) {
        removed = remove_segments(chapters, NULL);
    } else if (count > 0 && (complete || disk_is_full)) {
        char path[STORE_PATH_SIZE];

        /* Increment the counter twice. The first increment invalidates queries
         * that are reading the files, and the second tells the history thread
         * that the files have been deleted. */
        atomic_fetch_add(&chapters->removals, 1);
        delete_first_chapter(chapters, heads, count, reason);
        chapter_path(chapters->data_dir, heads[0].number, path);
        removed = !chapter_has_head(path);
        (void)remove_segments(chapters, count > 1 ? &heads[1] : NULL);
        atomic_fetch_add(&chapters->removals, 1);
    }
    mem_free(heads);
    return removed;
}

bool chapters_drop_oldest(struct chapters *chapters)
{
    return drop_first_listed(chapters, false, CHAPTERS_NO_SPACE);
}

void chapters_drop_all(struct chapters *chapters, const char *reason)
{
    while (drop_first_listed(chapters, false, reason)) {
    }
}

/* Frees disk space by deleting a chapter, or by waiting for the history thread
 * to close an already deleted chapter. Waiting is necessary because a deleted
 * file occupies disk space for as long as it is open or mapped. */
bool chapters_reclaim_space(void *arg)
{
    struct chapters *chapters = arg;
    uint64_t removals = atomic_load(&chapters->removals);

    if (atomic_exchange(&chapters->removals_awaited, removals) == removals) {
        return drop_first_listed(chapters, true, CHAPTERS_NO_SPACE);
    }
    for (int ms = 0; ms < CLOSE_WAIT_MS && atomic_load(&chapters->files_open) &&
                     atomic_load(&chapters->removals_seen) < removals;
         ms++) {
        (void)usleep(1000);
    }
    return true;
}
