/* Lists the retained and the active log segments, and reads records across
 * segment boundaries. */
#include "server/history/segments.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/log.h"

static int compare_segments(const void *a, const void *b)
{
    const struct known_segment *left = a;
    const struct known_segment *right = b;

    if (left->generation != right->generation) {
        return left->generation < right->generation ? -1 : 1;
    }
    if (left->first != right->first) {
        return left->first < right->first ? -1 : 1;
    }
    return (int)right->retained - (int)left->retained;
}

/* Returns false if an error may have hidden some segments. */
static bool list_segments_in_dir(struct segments *segments, bool retained)
{
    DIR *listing =
        opendir(retained ? segments->retained_dir : segments->live_dir);
    struct known_segment found = {.retained = retained};
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (log_parse_name(name, &found.generation, &found.first)) {
            segments->items = mem_grow(segments->items, &segments->capacity,
                                       segments->count + 1, sizeof(found));
            segments->items[segments->count++] = found;
        }
    }
    return errno == 0 || errno == ENOENT;
}

/* Lists the segments in both directories, and removes duplicates. The active
 * log is listed first, so that a segment that is purged concurrently appears in
 * at least one listing. */
static int list_all_segments(struct segments *segments)
{
    size_t count = 1;

    if (!list_segments_in_dir(segments, false) ||
        !list_segments_in_dir(segments, true)) {
        segments->count = 0;
        return ERR_IO;
    }
    if (segments->count == 0) {
        return 0;
    }
    qsort(segments->items, segments->count, sizeof(*segments->items),
          compare_segments);
    for (size_t i = 1; i < segments->count; i++) {
        const struct known_segment *last = &segments->items[count - 1];

        if (segments->items[i].generation != last->generation ||
            segments->items[i].first != last->first) {
            segments->items[count++] = segments->items[i];
        }
    }
    segments->count = count;
    return 0;
}

int segments_list(struct segments *segments)
{
    struct known_segment *old = segments->items;
    size_t old_count = segments->count;
    int err;

    segments->items = NULL;
    segments->count = segments->capacity = 0;
    err = list_all_segments(segments);
    for (size_t i = 0; i < segments->count && old_count > 0; i++) {
        const struct known_segment *same =
            bsearch(&segments->items[i], old, old_count, sizeof(*old),
                    compare_segments);

        segments->items[i].erased = same != NULL ? same->erased : 0;
    }
    mem_free(old);
    return err;
}

void segments_deinit(struct segments *segments)
{
    mem_free(segments->items);
}

size_t segments_count_after(const struct segments *segments,
                            const struct chapter_head *head, zxid_t zxid)
{
    size_t count = 0;

    for (size_t i = 0; i < segments->count; i++) {
        if (segments->items[i].generation == head->generation) {
            count = segments->items[i].first <= zxid + 1 ? 1 : count + 1;
        }
    }
    return count;
}

/* Tries the history's directory first, because a retained segment may have been
 * rewritten to erase redacted values. */
int segments_open(const struct segments *segments, uint32_t generation,
                  zxid_t first, char *path)
{
    const char *dirs[] = {segments->retained_dir, segments->live_dir,
                          segments->retained_dir};
    int fd = -1;

    errno = ENOENT;
    for (size_t i = 0; i < 3 && fd < 0 && errno == ENOENT; i++) {
        log_segment_path_in_dir(dirs[i], generation, first, path);
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    /* Disable readahead, which would create large folios for pages that the log
     * is about to write. See prewrite_zeros() in store/log.c. */
    if (fd >= 0) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    }
    return fd;
}

void segment_reader_init(struct segment_reader *reader,
                         struct segments *segments,
                         const struct chapter_head *head, zxid_t zxid)
{
    *reader = (struct segment_reader){
        .segments = segments, .head = head, .walk.fd = -1, .last = zxid};
}

void segment_reader_deinit(struct segment_reader *reader)
{
    log_walk_close(&reader->walk);
}

int segment_reader_open(struct segment_reader *reader, zxid_t first)
{
    struct log_walk *walk = &reader->walk;

    log_walk_close(walk);
    *walk = (struct log_walk){.fs = &reader->fs,
                              .path = reader->path,
                              .salt = reader->head->salt,
                              .generation = reader->head->generation};
    walk->fd =
        segments_open(reader->segments, walk->generation, first, reader->path);
    reader->segment = first;
    if (walk->fd >= 0) {
        return file_size(walk->fs, walk->fd, walk->path, &walk->end);
    }
    return errno == ENOENT
               ? store_fs_report_corruption(walk->fs, walk->path, 0,
                                            "log segment is missing")
               : store_fs_report_errno(walk->fs, "open", walk->path);
}

int segment_reader_resume(struct segment_reader *reader,
                          const struct log_resume_point *location)
{
    struct log_walk *walk = &reader->walk;
    uint8_t crc[4] = {0};
    size_t len;
    int err = segment_reader_open(reader, location->segment);

    if (err == 0) {
        err = file_read(walk->fs, walk->fd, walk->path, crc, sizeof(crc),
                        location->record_offset, &len);
    }
    if (err == 0 && (location->offset > walk->end ||
                     bytes_load32(crc) != location->chain)) {
        err = ERR_CORRUPT;
    }
    walk->offset = location->offset;
    walk->linked = true;
    walk->chain = (uint32_t)location->chain;
    walk->number = location->batch;
    walk->last = reader->last;
    return err;
}

/* Opens the last segment that starts at or before the wanted record. If there
 * is no such segment after the current one, opens the next segment. */
static int open_next_segment(struct segment_reader *reader)
{
    const struct segments *segments = reader->segments;
    zxid_t best = 0;

    if (segments_list(reader->segments) != 0) {
        return store_fs_report_errno(&reader->fs, "open", segments->live_dir);
    }
    for (size_t i = 0; i < segments->count; i++) {
        const struct known_segment *segment = &segments->items[i];

        if (segment->generation == reader->head->generation &&
            segment->first > reader->segment &&
            (best == 0 || segment->first <= reader->last + 1)) {
            best = segment->first;
        }
    }
    return best != 0
               ? segment_reader_open(reader, best)
               : store_fs_report_corruption(&reader->fs, segments->retained_dir,
                                            0, "the end of the log is missing");
}

int segment_reader_next(struct segment_reader *reader)
{
    struct log_walk *walk = &reader->walk;
    int err = reader->segment == 0 ? open_next_segment(reader) : 0;

    while (err == 0) {
        zxid_t before = walk->last;
        enum log_item item = log_walk_next(walk);
        bool dirty;

        if (item == LOG_RECORD && walk->zxid > reader->last) {
            if (before != reader->last) {
                return store_fs_report_corruption(
                    walk->fs, walk->path, walk->item,
                    "preceding log records are missing");
            }
            reader->last = walk->zxid;
            return 0;
        }
        /* Skip corruption, which is harmless if it precedes the wanted
         * record. */
        if (item == LOG_BAD) {
            err = log_walk_skip_to_next_batch(walk, &dirty);
        }
        if (item == LOG_END || err == ERR_NOT_FOUND) {
            err = open_next_segment(reader);
        } else if (item == LOG_FAILED) {
            err = ERR_IO;
        }
    }
    return err;
}

struct log_resume_point
segment_reader_position(const struct segment_reader *reader)
{
    return (struct log_resume_point){.segment = reader->segment,
                                     .record_offset = reader->walk.item,
                                     .offset = reader->walk.offset,
                                     .batch = reader->walk.number,
                                     .chain = reader->walk.chain};
}

int segment_reader_last_committed(struct segment_reader *reader,
                                  zxid_t *committed)
{
    const struct segments *segments = reader->segments;
    bool failed = segments_list(reader->segments) != 0;

    *committed = 0;
    for (size_t i = segments->count; i-- > 0 && *committed == 0;) {
        enum log_item item;
        int err;

        if (segments->items[i].generation != reader->head->generation) {
            continue;
        }
        err = segment_reader_open(reader, segments->items[i].first);
        if (err != 0) {
            failed |= err == ERR_IO;
            continue;
        }
        while ((item = log_walk_next(&reader->walk)) == LOG_BATCH ||
               item == LOG_RECORD) {
            if (reader->walk.header.committed > *committed) {
                *committed = reader->walk.header.committed;
            }
        }
        failed |= item == LOG_FAILED;
    }
    return failed ? ERR_IO : 0;
}
