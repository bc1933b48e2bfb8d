/* Measures the disk usage of the history, and frees the space of log segments
 * that no chapter needs. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/history/retention.h"
#include "store/log.h"

/* Returns true if the segment probably ends with at least 1 MiB of unused
 * space. The zeros that the store writes ahead of the log are shorter than
 * that, so a segment that has already been truncated does not qualify. */
static bool has_long_unused_tail(int fd, off_t size)
{
    off_t at = size - ((off_t)1 << 20);
    uint8_t page[4096];

    return at > 0 &&
           pread(fd, page, sizeof(page), at) == (ssize_t)sizeof(page) &&
           slice_is_zero((struct slice){page, sizeof(page)});
}

/* Truncates the unused preallocated space of a segment that was finished before
 * it was full. Returns the size of the file. */
static uint64_t trim_segment(const char *path)
{
    struct stat st = {0};
    int fd = open(path, O_RDWR | O_CLOEXEC);
    off_t end;

    if (fd < 0) {
        return 0;
    }
    if (fstat(fd, &st) == 0 && st.st_nlink == 1 &&
        st.st_blocks * 512 >= st.st_size) {
        /* SEEK_HOLE reports unwritten space as data while it is in the page
         * cache, which is the case after the archiver has read the segment. */
        if (has_long_unused_tail(fd, st.st_size)) {
            (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        }
        end = lseek(fd, 0, SEEK_HOLE);
        if (end >= 0 && end < st.st_size && lseek(fd, end, SEEK_DATA) < 0 &&
            errno == ENXIO && ftruncate(fd, end) == 0) {
            st.st_size = end;
        }
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return (uint64_t)st.st_size;
}

/* Returns the oldest chapter that needs the segment at index `at`, or NULL if
 * no chapter needs it. */
static struct chapter *
oldest_chapter_using_segment(const struct retention *retention, size_t at)
{
    const struct known_segment *segment = &retention->segments.items[at];
    const struct known_segment *next = segment + 1;
    bool is_last = at + 1 == retention->segments.count ||
                   next->generation != segment->generation;

    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        if (c->head.generation == segment->generation &&
            (is_last || next->first > c->head.base + 1) &&
            chapter_may_reach_segment(c, segment->first)) {
            return c;
        }
    }
    return NULL;
}

/* Measures a chapter whose log_bytes is up to date. */
static void measure_chapter(struct chapter *chapter)
{
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, chapter->dir, CHAPTER_INDEX);
    chapter->index_bytes = file_dir_bytes(path, NULL);
    store_fs_join_path(path, chapter->dir, CHAPTER_SCRATCH);
    chapter->index_bytes += file_dir_bytes(path, NULL);
    chapter->bytes = chapter->log_bytes + file_dir_bytes(chapter->dir, NULL) +
                     chapter->index_bytes;
}

void retention_measure(struct retention *retention)
{
    const struct segments *segments = &retention->segments;
    char path[STORE_PATH_SIZE];

    retention->bytes = retention->index_bytes = retention->reserved_bytes = 0;
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        c->log_bytes = 0;
    }
    for (size_t i = 0; i < segments->count; i++) {
        struct chapter *user = oldest_chapter_using_segment(retention, i);

        log_segment_path_in_dir(segments->retained_dir,
                                segments->items[i].generation,
                                segments->items[i].first, path);
        if (segments->items[i].retained && user != NULL) {
            user->log_bytes += trim_segment(path);
        } else if (segments->items[i].retained &&
                   retention->keeps_unused_segments) {
            retention->bytes += trim_segment(path);
        } else if (segments->items[i].retained && retention->list_complete) {
            /* After a failure, the next call tries again. */
            (void)chapters_remove_segment(path, segments->items[i].generation);
        }
    }
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        measure_chapter(c);
        retention->reserved_bytes += summary_index_bytes(&c->reserved);
        retention->index_bytes += c->index_bytes;
        retention->bytes += c->bytes;
    }
    retention->changed = false;
    retention->measured_ms = retention->now.monotonic_ms;
}
