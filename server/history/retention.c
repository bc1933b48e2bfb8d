/* Implements history retention: discovers the chapters that the store creates,
 * measures their disk usage, and deletes them when a limit is exceeded.
 *
 * A chapter consists of a base checkpoint, the log segments that follow it, and
 * an index. The store starts a new log generation whenever a snapshot or a
 * restore replaces the data tree. */
#include "server/history/retention.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "store/log.h"
#include "store/reserve.h"

#define BYTES_DEFAULT (UINT64_C(1) << 30)
#define DISK_SHARE 10
/* Start a new chapter when the log of the current chapter reaches 1/LOG_SHARE
 * of the size limit, leaving about as much again for the index. If the tree is
 * larger than that, let the log grow to at most twice that size. */
#define LOG_SHARE 8
/* The maximum number of chapters per log segment. Smaller chapters would not
 * free disk space any sooner. */
#define SEGMENT_CHAPTERS 4
#define AGE_SHARE 4
#define DAY_MS INT64_C(86400000)
#define CHECK_MS 1000
#define MEASURE_MS 60000
#define ASK_AGAIN_MS 10000
/* An index is closed after this much idle time, to free its memory. */
#define INDEX_IDLE_MS 30000

#define TOO_LARGE "the tree needs more than half of historyBytes"

void shelf_init(struct shelf *shelf, const struct history_options *options)
{
    struct volume *volume = MEM_NEW(struct volume);
    char path[VOLUME_PATH_SIZE];

    (void)snprintf(volume->data_dir, VOLUME_PATH_SIZE, "%s", options->data_dir);
    (void)snprintf(volume->log_dir, VOLUME_PATH_SIZE, "%s", options->log_dir);
    *shelf =
        (struct shelf){.store = options->store,
                       .volume = volume,
                       .additions = UINT64_MAX,
                       .generation = atomic_load(&options->store->generation),
                       .bytes_max = options->bytes_max,
                       .age_ms_max = options->days_max * DAY_MS};
    memcpy(shelf->segments.live_dir, volume->log_dir, VOLUME_PATH_SIZE);
    memcpy(shelf->segments.kept_dir, shelf->store->log_dir, VOLUME_PATH_SIZE);
    if (shelf->bytes_max == HISTORY_BYTES_DEFAULT) {
        shelf->bytes_max = reserve_share(
            volume->log_dir,
            reserve_share(volume->data_dir, BYTES_DEFAULT, DISK_SHARE),
            DISK_SHARE);
    }
    shelf->tree_bytes_max = shelf->bytes_max / 2;
    /* Delete the temporary file that a crash during a redaction may have left,
     * because it is not counted toward any size limit. */
    volume_path(path, shelf->store->log_dir, CHAPTERS_TEMPORARY);
    (void)unlink(path);
}

static void take_out(struct shelf *shelf, struct chapter *chapter)
{
    *(chapter->older != NULL ? &chapter->older->newer : &shelf->oldest) =
        chapter->newer;
    *(chapter->newer != NULL ? &chapter->newer->older : &shelf->newest) =
        chapter->older;
    shelf->count--;
    chapter_destroy(chapter);
}

void shelf_finish(struct shelf *shelf)
{
    while (shelf->oldest != NULL) {
        take_out(shelf, shelf->oldest);
    }
    segments_finish(&shelf->segments);
    mem_free(shelf->volume);
}

/* Deletes a chapter, and logs the reason unless reason is NULL. The next call
 * to measure() deletes the chapter's log segments. If the preceding chapter
 * belongs to the same log generation, it now extends over the deleted chapter's
 * range, so its log is capped at the point where the deleted chapter's log
 * ended. */
static void drop(struct shelf *shelf, struct chapter *chapter,
                 enum log_level level, const char *reason)
{
    struct chapter *older = chapter->older;
    zxid_t base = chapter->head.base;
    zxid_t reach = chapter->reach > base ? chapter->reach : base;

    if (older != NULL && older->head.generation == chapter->head.generation &&
        older->reach > reach) {
        older->reach = reach;
    }
    if (reason != NULL) {
        chapter_log_drop(level, chapter->dir, base,
                         chapter_last(chapter, shelf->now.zxid), reason);
    }
    chapter_close_index(chapter);
    chapter_remove(chapter->dir);
    take_out(shelf, chapter);
    shelf->changed = true;
}

/* Appends a chapter to the list. First deletes any chapters whose base is at or
 * after the new base, which can happen because a snapshot may be older than the
 * data it replaced. Deletes the oldest chapter if there are too many. */
static void add(struct shelf *shelf, const struct chapter_head *head)
{
    struct chapter *chapter = chapter_create(shelf->store->data_dir, head);

    while (shelf->newest != NULL && shelf->newest->head.base >= head->base) {
        drop(shelf, shelf->newest, LOG_INFO,
             "a new chapter begins at the same or an earlier zxid");
    }
    chapter->older = shelf->newest;
    *(shelf->newest != NULL ? &shelf->newest->newer : &shelf->oldest) = chapter;
    shelf->newest = chapter;
    shelf->count++;
    shelf->last_number = head->number;
    shelf->last_base = head->base;
    if (shelf->count > HISTORY_CHAPTERS_MAX) {
        drop(shelf, shelf->oldest, LOG_INFO,
             "the history has the maximum number of chapters");
    }
}

/* Ends the last chapter of each replaced log generation at the last zxid known
 * to be committed, because the tail of a replaced log may never have been
 * committed. A zxid is known to be committed if it was applied while that
 * generation was current, or if a batch header says so. */
static void close_replaced(struct shelf *shelf, uint32_t generation)
{
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        struct reader *reader;

        if (c->head.generation == generation || c->reach != REACH_OPEN ||
            (c->newer != NULL &&
             c->newer->head.generation == c->head.generation)) {
            continue;
        }
        reader = MEM_NEW(struct reader);
        reader_init(reader, &shelf->segments, &c->head, 0);
        c->reach = reader_committed(reader);
        if (c->head.generation == shelf->generation &&
            shelf->now.zxid > c->reach) {
            c->reach = shelf->now.zxid;
        }
        reader_finish(reader);
        mem_free(reader);
    }
}

/* Trusts now.zxid only if the generation is unchanged. The caller read the zxid
 * earlier, so after a change it could belong to either generation. */
void shelf_advance(struct shelf *shelf, struct history_now now)
{
    uint64_t additions = atomic_load(&shelf->store->additions);
    uint32_t generation;

    if (additions != shelf->additions) {
        struct chapter_head *heads;
        size_t count;

        if (chapters_list(shelf->store->data_dir, &heads, &count) == 0) {
            shelf->additions = additions;
        }
        for (size_t i = 0; i < count && shelf->additions == additions; i++) {
            if (heads[i].number > shelf->last_number) {
                add(shelf, &heads[i]);
            }
        }
        mem_free(heads);
        shelf->changed = true;
        shelf->checked_ms = 0;
    }
    generation = atomic_load(&shelf->store->generation);
    if (generation != shelf->generation || shelf->checked_ms == 0) {
        /* If the listing fails, the chapters merely end earlier than
         * necessary. */
        (void)segments_list(&shelf->segments);
        close_replaced(shelf, generation);
    }
    if (generation != shelf->generation) {
        now.zxid = 0;
    } else if (now.zxid == 0) {
        now.zxid = shelf->now.zxid;
    }
    shelf->generation = generation;
    shelf->now = now;
}

struct chapter *shelf_live(const struct shelf *shelf)
{
    struct chapter *newest = shelf->newest;

    return newest != NULL && newest->reach == REACH_OPEN && !newest->useless &&
                   shelf->pause == NULL
               ? newest
               : NULL;
}

const char *shelf_trouble(const struct shelf *shelf)
{
    return shelf->pause != NULL ? shelf->pause
                                : atomic_load(&shelf->store->failure);
}

size_t shelf_describe(const struct shelf *shelf,
                      struct zk_history_chapter *chapters)
{
    size_t count = 0;

    for (const struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        enum zk_history_cause cause =
            c->head.replaces ? ZK_HISTORY_REPLACED : ZK_HISTORY_BEGAN;

        chapters[count++] = (struct zk_history_chapter){
            .first = c->head.base,
            .last = chapter_last(c, shelf->now.zxid),
            .began = c->head.began_ms,
            .cause =
                (int32_t)(chapter_continues(c) ? ZK_HISTORY_CONTINUED : cause),
            .bytes = (int64_t)c->bytes};
    }
    return count;
}

/* Truncates the unused preallocated space of a segment that was finished before
 * it was full. Returns the size of the file. */
static uint64_t trim_segment(const char *path)
{
    struct stat st = {0};
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    off_t end;

    if (fd < 0) {
        return 0;
    }
    if (fstat(fd, &st) == 0 && st.st_nlink == 1 &&
        st.st_blocks * 512 >= st.st_size) {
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
static struct chapter *user_of(const struct shelf *shelf, size_t at)
{
    const struct known_segment *segment = &shelf->segments.items[at];
    const struct known_segment *next = segment + 1;
    bool is_last = at + 1 == shelf->segments.count ||
                   next->generation != segment->generation;

    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        if (c->head.generation == segment->generation &&
            (is_last || next->first > c->head.base + 1) &&
            segment->first <= chapter_last(c, REACH_OPEN)) {
            return c;
        }
    }
    return NULL;
}

/* Measures the disk usage of each chapter, and deletes the retained segments
 * that no chapter needs. */
static void measure(struct shelf *shelf)
{
    const struct segments *segments = &shelf->segments;
    char path[VOLUME_PATH_SIZE];

    /* If the listing fails, no segments are deleted. */
    (void)segments_list(&shelf->segments);
    /* Add any new chapters first, because they may need some of the
     * segments. */
    if (atomic_load(&shelf->store->additions) != shelf->additions) {
        shelf_advance(shelf, shelf->now);
    }
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        c->log_bytes = 0;
    }
    for (size_t i = 0; i < segments->count; i++) {
        struct chapter *user = user_of(shelf, i);

        log_path_in(segments->kept_dir, segments->items[i].generation,
                    segments->items[i].first, path);
        if (segments->items[i].kept && user != NULL) {
            user->log_bytes += trim_segment(path);
        } else if (segments->items[i].kept) {
            /* After a failure, the next call tries again. */
            (void)chapters_remove_segment(path, segments->items[i].generation);
        }
    }
    shelf->bytes = 0;
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        volume_path(path, c->dir, CHAPTER_INDEX);
        c->bytes = c->log_bytes + file_dir_bytes(c->dir, NULL) +
                   file_dir_bytes(path, NULL);
        shelf->bytes += c->bytes;
    }
    shelf->changed = false;
    shelf->measured_ms = shelf->now.monotonic_ms;
}

/* Ends the chapters that need log segments which the store failed to retain. */
static void end_at_lost_segments(struct shelf *shelf)
{
    zxid_t first = atomic_exchange(&shelf->store->lost_first, 0);
    zxid_t last = atomic_load(&shelf->store->lost_last);
    const char *reason = atomic_load(&shelf->store->lost_reason);

    if (first == 0) {
        return;
    }
    shelf_advance(shelf, shelf->now); /* A new chapter may be affected too. */
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        if (c->head.base < last && chapter_last(c, REACH_OPEN) >= first) {
            chapter_end(c, first - 1,
                        reason != NULL ? reason : "the history was paused");
        }
    }
}

/* Returns the reason why the chapter must be deleted regardless of its size, or
 * NULL. A chapter that ended without any transaction is deleted because its
 * base may never have been committed. */
static const char *why_outdated(const struct shelf *shelf,
                                const struct chapter *chapter)
{
    if (chapter->useless) {
        return "the chapter's checkpoint is corrupted";
    }
    if (chapter->head.base < shelf->base_min) {
        return "this server has missed redactions that may cover the chapter";
    }
    if (chapter->reach <= chapter->head.base) {
        return "the chapter contains no transaction";
    }
    if (chapter->newer != NULL && shelf->age_ms_max > 0 &&
        shelf->now.wall_ms - chapter->newer->head.began_ms >
            shelf->age_ms_max) {
        return "the chapter is older than historyDays";
    }
    return NULL;
}

/* Returns true if the history is paused or the index is idle. Also returns true
 * as soon as a finished chapter is fully indexed, so that a query across all
 * chapters does not keep the write buffers of every index in memory. */
static bool should_close_index(const struct shelf *shelf,
                               const struct chapter *chapter)
{
    if (shelf->pause != NULL ||
        (chapter->grew && chapter->newer != NULL &&
         chapter_is_indexed(chapter, shelf->now.zxid))) {
        return true;
    }
    return chapter->loader == NULL &&
           shelf->now.monotonic_ms - chapter->used_ms > INDEX_IDLE_MS;
}

static void drop_outdated(struct shelf *shelf)
{
    bool files_open = false;

    for (struct chapter *c = shelf->oldest, *newer; c != NULL; c = newer) {
        const char *reason = why_outdated(shelf, c);

        newer = c->newer;
        if (reason != NULL) {
            drop(shelf, c, LOG_INFO, reason);
        } else if (c->index != NULL && should_close_index(shelf, c)) {
            chapter_close_index(c);
        } else {
            files_open = files_open || c->index != NULL;
        }
    }
    atomic_store(&shelf->store->files_open, files_open);
}

void shelf_drop_before(struct shelf *shelf, zxid_t zxid)
{
    shelf->base_min = zxid;
    drop_outdated(shelf);
}

bool shelf_is_outdated(const struct shelf *shelf)
{
    return atomic_load(&shelf->store->removals) != shelf->removals;
}

/* Removes chapters from the list if the store or an operator has deleted their
 * files. */
static void drop_removed(struct shelf *shelf)
{
    uint64_t removals = atomic_load(&shelf->store->removals);

    for (struct chapter *c = shelf->oldest, *newer; c != NULL; c = newer) {
        newer = c->newer;
        if (!chapter_has_head(c->dir)) {
            drop(shelf, c, LOG_WARN,
                 shelf_is_outdated(shelf) || removals % 2 != 0
                     ? NULL /* The store has logged the deletion. */
                     : "the chapter's files have been deleted");
        }
    }
    shelf->removals = removals;
    atomic_store(&shelf->store->removals_seen, removals);
}

/* Returns the free space that the history must leave on a disk: 1.5 times the
 * store's minimum. A paused history requires 25% more before it resumes. */
static uint64_t free_wanted(const struct shelf *shelf, uint64_t store_min)
{
    uint64_t least = store_min / 2 * 3;

    return least + (shelf->pause != NULL ? least / 4 : 0);
}

/* Returns the free space that the history could still use on the fuller of the
 * two disks. The result is negative if the history must shrink. */
static int64_t spare_bytes(const struct shelf *shelf)
{
    const struct chapters *store = shelf->store;
    const uint64_t most = INT64_MAX / 2;
    uint64_t free_bytes[] = {file_free_bytes(shelf->volume->log_dir),
                             file_free_bytes(shelf->volume->data_dir)};
    uint64_t wanted[] = {free_wanted(shelf, store->log_free_min),
                         free_wanted(shelf, store->data_free_min) +
                             atomic_load(&store->merge_bytes)};
    int64_t least = INT64_MAX;

    for (size_t i = 0; i < 2; i++) {
        int64_t spare = (int64_t)(free_bytes[i] < most ? free_bytes[i] : most) -
                        (int64_t)(wanted[i] < most ? wanted[i] : most);

        least = spare < least ? spare : least;
    }
    return least;
}

static void log_pause(struct shelf *shelf)
{
    const struct chapter *live = shelf_live(shelf);
    const char *why = live == NULL ? shelf_trouble(shelf) : NULL;

    if (why != NULL && why != shelf->logged) {
        log_one(LOG_WARN, "history_paused", "reason", why);
        shelf->logged = why;
    } else if (live != NULL && shelf->logged != NULL) {
        log_event(LOG_INFO, "history_resumed", "zxid=0x%llx",
                  (unsigned long long)shelf->now.zxid);
        shelf->logged = NULL;
    }
}

/* Returns true if the oldest chapter must be deleted to meet the size limit.
 * The live chapter is normally kept until a new chapter replaces it. */
static bool exceeds_bytes(const struct shelf *shelf)
{
    return shelf->bytes > shelf->bytes_max &&
           (shelf->oldest != shelf_live(shelf) ||
            atomic_load(&shelf->store->failure) != NULL);
}

/* Deletes the oldest chapters until the size and free space limits are met, and
 * pauses or resumes the history as necessary. */
static void keep_bytes(struct shelf *shelf)
{
    uint64_t tree_bytes = atomic_load(&shelf->store->tree_bytes);
    const struct chapter *live;

    while (shelf->oldest != NULL) {
        if (exceeds_bytes(shelf)) {
            drop(shelf, shelf->oldest, LOG_INFO,
                 "the history exceeds historyBytes");
        } else if (spare_bytes(shelf) < 0) {
            drop(shelf, shelf->oldest, LOG_WARN, CHAPTERS_NO_SPACE);
        } else {
            break;
        }
        measure(shelf);
    }
    live = shelf_live(shelf);
    if (live != NULL && live->bytes > shelf->bytes_max &&
        live->log_bytes == 0 && live->indexed <= live->head.base) {
        /* The base checkpoint and its index alone exceed the limit, so pause
         * until the tree has shrunk. */
        shelf->tree_bytes_max = tree_bytes / 4 * 3;
    }
    shelf->pause = tree_bytes > shelf->tree_bytes_max ? TOO_LARGE
                   : shelf->oldest == NULL && spare_bytes(shelf) < 0
                       ? CHAPTERS_NO_SPACE
                       : NULL;
    atomic_store(&shelf->store->on, shelf->pause == NULL);
}

/* Returns the target size of a chapter's log. Retention deletes whole chapters,
 * so each chapter must be a small fraction of the available space. */
static uint64_t chapter_bytes(const struct shelf *shelf)
{
    int64_t spare = spare_bytes(shelf);
    uint64_t capacity = shelf->bytes + (spare > 0 ? (uint64_t)spare : 0);
    uint64_t share =
        (capacity < shelf->bytes_max ? capacity : shelf->bytes_max) / LOG_SHARE;
    uint64_t bytes = atomic_load(&shelf->store->tree_bytes);
    uint64_t least = shelf->store->segment_size / SEGMENT_CHAPTERS;

    bytes = bytes < share ? share : bytes > 2 * share ? 2 * share : bytes;
    return bytes > least ? bytes : least;
}

/* Returns true if the current chapter is large or old enough to begin a new
 * one. */
static bool is_long(const struct shelf *shelf, const struct chapter *live)
{
    return live->bytes > shelf->bytes_max ||
           live->log_bytes >= atomic_load(&shelf->store->chapter_bytes) ||
           (shelf->age_ms_max > 0 && shelf->now.wall_ms - live->head.began_ms >
                                         shelf->age_ms_max / AGE_SHARE);
}

/* Returns the lowest acceptable base zxid for a new chapter. After a gap, any
 * checkpoint beyond the last known zxid is acceptable, so that the log after
 * that checkpoint is not lost. If the new chapter runs into the same
 * corruption, the next one begins later. */
static zxid_t least_base(const struct shelf *shelf)
{
    zxid_t known;

    if (shelf->newest == NULL) {
        return shelf->now.zxid;
    }
    known = chapter_last(shelf->newest, shelf->now.zxid);
    known = known > shelf->last_base ? known : shelf->last_base;
    return known < shelf->now.zxid ? known + 1 : shelf->now.zxid;
}

static void ask_for_chapter(struct shelf *shelf)
{
    const struct chapter *live = shelf_live(shelf);
    uint64_t none = 0;

    if (shelf->pause != NULL || atomic_load(&shelf->store->wanted) != 0 ||
        atomic_load(&shelf->store->additions) != shelf->additions ||
        (live != NULL &&
         (shelf->now.zxid <= live->head.base || !is_long(shelf, live))) ||
        (atomic_load(&shelf->store->failure) != NULL &&
         shelf->now.monotonic_ms - shelf->asked_ms < ASK_AGAIN_MS)) {
        return;
    }
    shelf->asked_ms = shelf->now.monotonic_ms;
    (void)atomic_compare_exchange_strong(&shelf->store->wanted, &none,
                                         1 + least_base(shelf));
}

void shelf_keep(struct shelf *shelf)
{
    int64_t now_ms = shelf->now.monotonic_ms;

    if (shelf_is_outdated(shelf)) {
        drop_removed(shelf);
        shelf->checked_ms = 0;
    }
    end_at_lost_segments(shelf);
    drop_outdated(shelf);
    if (shelf->checked_ms != 0 && now_ms - shelf->checked_ms < CHECK_MS) {
        if (shelf_live(shelf) == NULL) {
            ask_for_chapter(shelf);
        }
        return;
    }
    drop_removed(shelf);
    if (shelf->changed || now_ms - shelf->measured_ms >= MEASURE_MS) {
        measure(shelf);
    }
    keep_bytes(shelf);
    if (shelf->changed) {
        measure(shelf);
    }
    atomic_store(&shelf->store->chapter_bytes, chapter_bytes(shelf));
    ask_for_chapter(shelf);
    log_pause(shelf);
    shelf->checked_ms = now_ms;
}
