/* Implements history retention: discovers the chapters that the store creates,
 * and deletes them when a limit is exceeded.
 *
 * A chapter consists of a base checkpoint, the log segments that follow it, and
 * an index. The store starts a new log generation whenever a snapshot
 * replaces the data tree.
 *
 * A query must not cause the deletion of the history that it is looking for.
 * Chapters are therefore deleted according to the estimated size of their
 * indexes, whether or not those have been built. If the actual indexes exceed a
 * limit, indexes are deleted instead. */
#include "server/history/retention.h"

#include <errno.h>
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
#define REQUEST_RETRY_MS 10000
/* An index is closed after this much idle time, to free its memory. */
#define INDEX_IDLE_MS 30000
/* While indexes are in use, the history may exceed historyBytes by this amount
 * or by historyBytes, whichever is greater. */
#define INDEX_EXCESS_BYTES (UINT64_C(64) << 20)

#define TOO_LARGE                                                            \
    "a snapshot of the tree needs more than half of historyBytes; increase " \
    "historyBytes"

void retention_init(struct retention *retention,
                    const struct history_options *options)
{
    struct store_fs *fs = MEM_NEW(struct store_fs);
    struct stat data, log;
    char path[STORE_PATH_SIZE];

    (void)snprintf(fs->data_dir, STORE_PATH_SIZE, "%s", options->data_dir);
    (void)snprintf(fs->log_dir, STORE_PATH_SIZE, "%s", options->log_dir);
    *retention = (struct retention){
        .store = options->store,
        .fs = fs,
        .additions = UINT64_MAX,
        .generation = atomic_load(&options->store->generation),
        .bytes_max = options->bytes_max,
        .keeps_unused_segments = options->store->has_denied,
        .age_ms_max = options->days_max * DAY_MS};
    memcpy(retention->segments.live_dir, fs->log_dir, STORE_PATH_SIZE);
    memcpy(retention->segments.retained_dir, retention->store->log_dir,
           STORE_PATH_SIZE);
    if (retention->bytes_max == HISTORY_BYTES_DEFAULT) {
        retention->bytes_max = reserve_limit_to_disk_share(
            fs->log_dir,
            reserve_limit_to_disk_share(fs->data_dir, BYTES_DEFAULT,
                                        DISK_SHARE),
            DISK_SHARE);
    }
    retention->tree_bytes_max = retention->bytes_max / 2;
    atomic_store(&retention->store->bytes_max, retention->bytes_max);
    retention->has_log_disk = stat(fs->data_dir, &data) == 0 &&
                              stat(fs->log_dir, &log) == 0 &&
                              data.st_dev != log.st_dev;
    /* Delete the temporary file that a crash during a redaction may have left,
     * because it is not counted toward any size limit. */
    store_fs_join_path(path, retention->store->log_dir, CHAPTERS_TEMPORARY);
    (void)unlink(path);
}

static void remove_chapter_from_list(struct retention *retention,
                                     struct chapter *chapter)
{
    *(chapter->older != NULL ? &chapter->older->newer : &retention->oldest) =
        chapter->newer;
    *(chapter->newer != NULL ? &chapter->newer->older : &retention->newest) =
        chapter->older;
    retention->count--;
    chapter_destroy(chapter);
}

void retention_deinit(struct retention *retention)
{
    while (retention->oldest != NULL) {
        remove_chapter_from_list(retention, retention->oldest);
    }
    segments_deinit(&retention->segments);
    mem_free(retention->fs);
}

/* Deletes a chapter, and logs the reason unless reason is NULL. The next call
 * to measure_disk_usage() deletes the chapter's log segments. A preceding
 * chapter of the same log generation takes over the deleted chapter's range of
 * zxids, so its log_end is lowered to where the deleted chapter's log ended. */
static void delete_chapter(struct retention *retention, struct chapter *chapter,
                           enum log_level level, const char *reason)
{
    struct chapter *older = chapter->older;
    zxid_t base = chapter->head.base;
    zxid_t log_end = chapter->log_end > base ? chapter->log_end : base;

    if (older != NULL && older->head.generation == chapter->head.generation &&
        older->log_end > log_end) {
        older->log_end = log_end;
        older->end_uncertain = chapter->end_uncertain;
    }
    if (reason != NULL) {
        chapter_log_deletion(level, chapter->dir, base,
                             chapter_last_zxid(chapter, retention->now.zxid),
                             reason);
    }
    chapter_close_index(chapter);
    chapter_remove(chapter->dir);
    remove_chapter_from_list(retention, chapter);
    retention->changed = true;
}

/* Appends a chapter to the list. First deletes any chapters whose base is at or
 * after the new base, which can happen because a snapshot may be older than the
 * data it replaced. Deletes the oldest chapter if there are too many. */
static void append_chapter(struct retention *retention,
                           const struct chapter_head *head)
{
    struct chapter *chapter = chapter_create(retention->store->data_dir, head);

    while (retention->newest != NULL &&
           retention->newest->head.base >= head->base) {
        delete_chapter(retention, retention->newest, LOG_INFO,
                       "a new chapter begins at the same or an earlier zxid");
    }
    chapter->older = retention->newest;
    /* A restore does not start a new log generation. End the preceding chapter
     * before the transaction that replaced the tree. */
    if (head->replaces && chapter->older != NULL &&
        chapter->older->head.generation == head->generation &&
        chapter->older->log_end >= head->base) {
        chapter->older->log_end = head->base - 1;
    }
    *(retention->newest != NULL ? &retention->newest->newer
                                : &retention->oldest) = chapter;
    retention->newest = chapter;
    retention->count++;
    retention->last_number = head->number;
    retention->last_base = head->base;
    if (retention->count > HISTORY_CHAPTERS_MAX) {
        delete_chapter(retention, retention->oldest, LOG_INFO,
                       "the history has the maximum number of chapters");
    }
}

/* Ends the last chapter of each replaced log generation at the last zxid known
 * to be committed, because the tail of a replaced log may never have been
 * committed. A zxid is known to be committed if it was applied while that
 * generation was current, or if a batch header says so. If the log cannot be
 * read, a later call tries again. */
static void end_replaced_chapters(struct retention *retention,
                                  uint32_t generation)
{
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        zxid_t known = c->end_uncertain ? c->log_end : 0;
        struct segment_reader *reader;

        if (c->head.generation == generation ||
            (c->log_end != LOG_END_UNKNOWN && !c->end_uncertain) ||
            (c->newer != NULL &&
             c->newer->head.generation == c->head.generation)) {
            continue;
        }
        reader = MEM_NEW(struct segment_reader);
        segment_reader_init(reader, &retention->segments, &c->head, 0);
        c->end_uncertain =
            segment_reader_last_committed(reader, &c->log_end) != 0;
        if (c->head.generation == retention->generation) {
            known = retention->now.zxid;
        }
        c->log_end = known > c->log_end ? known : c->log_end;
        segment_reader_deinit(reader);
        mem_free(reader);
    }
}

/* Ignores now.zxid if the store has started a new log generation since the last
 * call. The caller read the zxid earlier, so it could belong to either
 * generation. */
void retention_refresh(struct retention *retention, struct history_now now)
{
    uint64_t additions = atomic_load(&retention->store->additions);
    uint32_t generation;

    if (additions != retention->additions) {
        struct chapter_head *heads;
        size_t count;

        retention->list_complete =
            chapters_list(retention->store->data_dir, &heads, &count) == 0;
        if (retention->list_complete) {
            retention->additions = additions;
        }
        for (size_t i = 0; i < count && retention->list_complete; i++) {
            if (heads[i].number > retention->last_number) {
                append_chapter(retention, &heads[i]);
            }
        }
        mem_free(heads);
        retention->changed = true;
        retention->checked_ms = 0;
    }
    generation = atomic_load(&retention->store->generation);
    if (generation != retention->generation || retention->checked_ms == 0) {
        /* After a failure, measure_disk_usage() lists the segments again. */
        (void)segments_list(&retention->segments);
        end_replaced_chapters(retention, generation);
    }
    if (generation != retention->generation) {
        now.zxid = 0;
    } else if (now.zxid == 0) {
        now.zxid = retention->now.zxid;
    }
    retention->generation = generation;
    retention->now = now;
}

struct chapter *retention_current_chapter(const struct retention *retention)
{
    struct chapter *newest = retention->newest;

    return newest != NULL && newest->log_end == LOG_END_UNKNOWN &&
                   !newest->base_corrupt && retention->pause_reason == NULL
               ? newest
               : NULL;
}

const char *retention_pause_reason(const struct retention *retention)
{
    return retention->pause_reason != NULL
               ? retention->pause_reason
               : atomic_load(&retention->store->failure);
}

size_t retention_describe_chapters(const struct retention *retention,
                                   struct zk_history_chapter *chapters)
{
    size_t count = 0;

    for (const struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        enum zk_history_cause cause =
            c->head.replaces ? ZK_HISTORY_REPLACED : ZK_HISTORY_BEGAN;

        chapters[count++] = (struct zk_history_chapter){
            .first = c->head.base,
            .last = chapter_last_zxid(c, retention->now.zxid),
            .began = c->head.began_ms,
            .cause =
                (int32_t)(chapter_follows_without_gap(c) ? ZK_HISTORY_CONTINUED
                                                         : cause),
            .bytes = (int64_t)c->bytes};
    }
    return count;
}

static void measure_disk_usage(struct retention *retention)
{
    /* If the listing fails, no segments are deleted. */
    (void)segments_list(&retention->segments);
    /* Add any new chapters first, because they may need some of the
     * segments. */
    if (atomic_load(&retention->store->additions) != retention->additions) {
        retention_refresh(retention, retention->now);
    }
    retention_measure(retention);
}

/* Ends the chapters that need log segments which the store failed to retain. */
static void end_at_lost_segments(struct retention *retention)
{
    zxid_t first = atomic_exchange(&retention->store->lost_first, 0);
    zxid_t last = atomic_load(&retention->store->lost_last);
    const char *reason = atomic_load(&retention->store->lost_reason);

    if (first == 0) {
        return;
    }
    /* Refresh the list first, because a newly created chapter may need the lost
     * segments too. */
    retention_refresh(retention, retention->now);
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        if (c->head.base < last &&
            chapter_last_zxid(c, LOG_END_UNKNOWN) >= first) {
            chapter_end_at_gap(c, first - 1,
                               reason != NULL ? reason
                                              : "the history was paused");
        }
    }
}

/* Returns true if everything before the chapter is older than historyDays. */
static bool began_too_long_ago(const struct retention *retention,
                               const struct chapter *chapter)
{
    return retention->age_ms_max > 0 &&
           retention->now.wall_ms - chapter->head.began_ms >
               retention->age_ms_max;
}

/* Returns the reason why the chapter must be deleted regardless of its size, or
 * NULL. A chapter that ended without any transaction is deleted because its
 * base may never have been committed. */
static const char *chapter_deletion_reason(const struct retention *retention,
                                           const struct chapter *chapter)
{
    if (chapter->base_corrupt) {
        return "the chapter's checkpoint is corrupt";
    }
    if (chapter->head.base < retention->base_min) {
        return "this server has missed redactions that may cover the chapter";
    }
    if (chapter->log_end <= chapter->head.base && !chapter->end_uncertain) {
        return "the chapter contains no transaction";
    }
    if (chapter->newer != NULL &&
        began_too_long_ago(retention, chapter->newer)) {
        return "the chapter is older than historyDays";
    }
    return NULL;
}

static bool index_is_idle(const struct retention *retention,
                          const struct chapter *chapter)
{
    return chapter->loader == NULL &&
           retention->now.monotonic_ms - chapter->used_ms > INDEX_IDLE_MS;
}

/* Returns true if the history is paused or the index is idle. Also returns true
 * as soon as a finished chapter is fully indexed, so that a query across all
 * chapters does not keep the write buffers of every index in memory. */
static bool should_close_index(const struct retention *retention,
                               const struct chapter *chapter)
{
    if (retention->pause_reason != NULL ||
        (chapter->index_written && chapter->newer != NULL &&
         chapter_is_indexed(chapter, retention->now.zxid))) {
        return true;
    }
    return index_is_idle(retention, chapter);
}

static void delete_outdated_chapters(struct retention *retention)
{
    bool files_open = false;

    for (struct chapter *c = retention->oldest, *newer; c != NULL; c = newer) {
        const char *reason = chapter_deletion_reason(retention, c);

        newer = c->newer;
        if (reason != NULL) {
            delete_chapter(retention, c, LOG_INFO, reason);
        } else if (c->index != NULL && should_close_index(retention, c)) {
            chapter_close_index(c);
        } else {
            files_open = files_open || c->index != NULL;
        }
    }
    atomic_store(&retention->store->files_open, files_open);
}

void retention_delete_before(struct retention *retention, zxid_t zxid)
{
    retention->base_min = zxid;
    delete_outdated_chapters(retention);
}

bool retention_list_is_stale(const struct retention *retention)
{
    return atomic_load(&retention->store->removals) != retention->removals;
}

/* Removes chapters from the list if the store or an operator has deleted their
 * files. */
static void prune_deleted_chapters(struct retention *retention)
{
    uint64_t removals = atomic_load(&retention->store->removals);

    for (struct chapter *c = retention->oldest, *newer; c != NULL; c = newer) {
        newer = c->newer;
        if (!chapter_has_head(c->dir)) {
            delete_chapter(retention, c, LOG_WARN,
                           retention_list_is_stale(retention) ||
                                   removals % 2 != 0
                               ? NULL /* The store has logged the deletion. */
                               : "the chapter's files have been deleted");
        }
    }
    retention->removals = removals;
    atomic_store(&retention->store->removals_seen, removals);
}

/* Returns the free space that the history must leave on a disk: 1.5 times the
 * store's minimum. A paused history requires 25% more before it resumes. */
static uint64_t required_free_space(const struct retention *retention,
                                    uint64_t store_min)
{
    uint64_t least = store_min / 2 * 3;

    return least + (retention->pause_reason != NULL ? least / 4 : 0);
}

/* Returns the free space that the history could still use on the fuller of the
 * two disks, if index_bytes were freed on the data disk. The result is negative
 * if the history must shrink. */
static int64_t disk_space_left_for_history(const struct retention *retention,
                                           uint64_t index_bytes)
{
    const struct chapters *store = retention->store;
    const uint64_t most = INT64_MAX / 2;
    uint64_t free_bytes[] = {file_free_bytes(retention->fs->log_dir),
                             file_free_bytes(retention->fs->data_dir)};
    uint64_t wanted[] = {required_free_space(retention, store->log_free_min),
                         required_free_space(retention, store->data_free_min) +
                             atomic_load(&store->merge_bytes)};
    int64_t least = INT64_MAX;

    for (size_t i = 0; i < 2; i++) {
        int64_t spare = (int64_t)(free_bytes[i] < most ? free_bytes[i] : most) -
                        (int64_t)(wanted[i] < most ? wanted[i] : most);

        spare += i == 0 && retention->has_log_disk ? 0 : (int64_t)index_bytes;
        least = spare < least ? spare : least;
    }
    return least;
}

static void log_pause_or_resume(struct retention *retention)
{
    const struct chapter *live = retention_current_chapter(retention);
    const char *why = live == NULL ? retention_pause_reason(retention) : NULL;

    if (why != NULL && why != retention->logged) {
        log_single_field(LOG_WARN, "history_paused", "reason", why);
        retention->logged = why;
    } else if (live != NULL && retention->logged != NULL) {
        log_event(LOG_INFO, "history_resumed", "zxid=0x%llx",
                  (unsigned long long)retention->now.zxid);
        retention->logged = NULL;
    }
}

/* Returns the space that is reserved for indexes. The current chapter is never
 * deleted to obtain that space. */
static uint64_t space_for_indexes(const struct retention *retention)
{
    return retention->oldest != retention->newest ? retention->reserved_bytes
                                                  : 0;
}

/* Returns true if the oldest chapter must be deleted to meet the size limit.
 * The live chapter is normally kept until a new chapter replaces it. */
static bool exceeds_size_limit(const struct retention *retention)
{
    return retention->bytes - retention->index_bytes +
                   space_for_indexes(retention) >
               retention->bytes_max &&
           (retention->oldest != retention_current_chapter(retention) ||
            atomic_load(&retention->store->failure) != NULL);
}

/* Returns true if the change feed is using the chapter's index. This remains
 * true for a while after the last subscriber has left. */
static bool serves_feed(const struct retention *retention,
                        const struct chapter *chapter)
{
    return chapter->newer == NULL && chapter->feed_ms != 0 &&
           retention->now.monotonic_ms - chapter->feed_ms <= INDEX_IDLE_MS;
}

/* Returns the chapter with the least recently used index, or NULL. Ignores the
 * index that the change feed is using, unless the alternative is to delete the
 * only chapter. */
static struct chapter *find_index_to_evict(const struct retention *retention)
{
    bool last_resort = retention->oldest == retention->newest &&
                       disk_space_left_for_history(retention, 0) < 0;
    struct chapter *found = NULL;

    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        if (c->index_bytes > 0 && (last_resort || !serves_feed(retention, c)) &&
            (found == NULL || c->used_ms < found->used_ms)) {
            found = c;
        }
    }
    return found;
}

/* Deletes indexes until the actual size of the history meets the limits. */
static void evict_indexes(struct retention *retention)
{
    struct chapter *c;

    while ((c = find_index_to_evict(retention)) != NULL) {
        uint64_t excess = retention->bytes > retention->bytes_max
                              ? retention->bytes - retention->bytes_max
                              : 0;
        bool is_idle = index_is_idle(retention, c);
        const char *failure = NULL;

        if (disk_space_left_for_history(retention, 0) < 0) {
            failure = "not enough free disk space for the index";
        } else if (excess > retention->bytes_max &&
                   excess > INDEX_EXCESS_BYTES) {
            failure = "the indexes are too large; increase historyBytes";
        } else if (!is_idle || excess == 0) {
            return;
        }
        chapter_evict_index(c, is_idle ? NULL : failure,
                            retention->now.monotonic_ms);
        retention->bytes -= c->index_bytes;
        c->bytes -= c->index_bytes;
        c->index_bytes = 0;
        retention->changed = true;
    }
    /* Keep the change feed working, whose index grows with the writes. */
    if (retention->oldest != NULL && retention->newest != retention->oldest &&
        serves_feed(retention, retention->newest) &&
        disk_space_left_for_history(retention, 0) < 0) {
        delete_chapter(retention, retention->oldest, LOG_WARN,
                       CHAPTERS_NO_SPACE);
    }
}

/* Deletes the oldest chapters until the size and free space limits are met, and
 * pauses or resumes the history as necessary. */
static void enforce_size_limits(struct retention *retention)
{
    uint64_t tree_bytes = atomic_load(&retention->store->tree_bytes);
    const struct chapter *live;

    if (retention->keeps_unused_segments &&
        (retention->bytes > retention->bytes_max ||
         disk_space_left_for_history(retention, 0) < 0 ||
         retention->base_min != 0 ||
         (retention->oldest != NULL &&
          began_too_long_ago(retention, retention->oldest)))) {
        retention->keeps_unused_segments = false;
        measure_disk_usage(retention);
    }
    while (retention->oldest != NULL) {
        if (exceeds_size_limit(retention)) {
            delete_chapter(retention, retention->oldest, LOG_INFO,
                           "the history exceeds historyBytes");
        } else if (disk_space_left_for_history(retention,
                                               retention->index_bytes) <
                   (int64_t)space_for_indexes(retention)) {
            delete_chapter(retention, retention->oldest, LOG_WARN,
                           CHAPTERS_NO_SPACE);
        } else {
            break;
        }
        measure_disk_usage(retention);
    }
    evict_indexes(retention);
    live = retention_current_chapter(retention);
    if (live != NULL &&
        live->bytes - live->index_bytes > retention->bytes_max &&
        live->log_bytes == 0) {
        /* The base checkpoint alone exceeds the limit, so pause
         * until the tree has shrunk. */
        retention->tree_bytes_max = tree_bytes / 4 * 3;
    }
    retention->pause_reason =
        tree_bytes > retention->tree_bytes_max ? TOO_LARGE
        : retention->oldest == NULL &&
                disk_space_left_for_history(retention, 0) < 0
            ? CHAPTERS_NO_SPACE
            : NULL;
    atomic_store(&retention->store->on, retention->pause_reason == NULL);
}

/* Returns the target size of a chapter's log. Retention deletes whole chapters,
 * so each chapter must be a small fraction of the available space. */
static uint64_t target_chapter_size(const struct retention *retention)
{
    int64_t spare = disk_space_left_for_history(retention, 0);
    uint64_t capacity = retention->bytes + (spare > 0 ? (uint64_t)spare : 0);
    uint64_t share =
        (capacity < retention->bytes_max ? capacity : retention->bytes_max) /
        LOG_SHARE;
    uint64_t bytes = atomic_load(&retention->store->tree_bytes);
    uint64_t least = retention->store->segment_size / SEGMENT_CHAPTERS;

    bytes = bytes < share ? share : bytes > 2 * share ? 2 * share : bytes;
    return bytes > least ? bytes : least;
}

/* Returns true if the current chapter is large or old enough to begin a new
 * one. */
static bool chapter_is_full(const struct retention *retention,
                            const struct chapter *live)
{
    uint64_t ignored = serves_feed(retention, live) ? 0 : live->index_bytes;

    return live->bytes - ignored > retention->bytes_max ||
           live->log_bytes >= atomic_load(&retention->store->chapter_bytes) ||
           (retention->age_ms_max > 0 &&
            retention->now.wall_ms - live->head.began_ms >
                retention->age_ms_max / AGE_SHARE);
}

/* Returns the lowest acceptable base zxid for a new chapter. After a gap, any
 * checkpoint beyond the last known zxid is acceptable, so that the log after
 * that checkpoint is not lost. If the new chapter runs into the same
 * corruption, the next one begins later. */
static zxid_t min_base_for_new_chapter(const struct retention *retention)
{
    zxid_t known;

    if (retention->newest == NULL) {
        return retention->now.zxid;
    }
    known = chapter_last_zxid(retention->newest, retention->now.zxid);
    known = known > retention->last_base ? known : retention->last_base;
    return known < retention->now.zxid ? known + 1 : retention->now.zxid;
}

static void request_chapter_if_due(struct retention *retention)
{
    const struct chapter *live = retention_current_chapter(retention);
    uint64_t none = 0;

    if (retention->pause_reason != NULL ||
        atomic_load(&retention->store->wanted) != 0 ||
        atomic_load(&retention->store->additions) != retention->additions ||
        (live != NULL && (retention->now.zxid <= live->head.base ||
                          !chapter_is_full(retention, live))) ||
        (atomic_load(&retention->store->failure) != NULL &&
         retention->now.monotonic_ms - retention->requested_ms <
             REQUEST_RETRY_MS)) {
        return;
    }
    retention->requested_ms = retention->now.monotonic_ms;
    (void)atomic_compare_exchange_strong(
        &retention->store->wanted, &none,
        1 + min_base_for_new_chapter(retention));
}

void retention_enforce(struct retention *retention)
{
    int64_t now_ms = retention->now.monotonic_ms;

    if (retention_list_is_stale(retention)) {
        prune_deleted_chapters(retention);
        retention->checked_ms = 0;
    }
    end_at_lost_segments(retention);
    delete_outdated_chapters(retention);
    if (retention->checked_ms != 0 &&
        now_ms - retention->checked_ms < CHECK_MS) {
        if (retention_current_chapter(retention) == NULL) {
            request_chapter_if_due(retention);
        }
        return;
    }
    prune_deleted_chapters(retention);
    end_replaced_chapters(retention, retention->generation);
    /* LevelDB compacts open indexes in the background, so confirm that a limit
     * is still exceeded. */
    if (retention->changed ||
        (atomic_load(&retention->store->files_open) &&
         (retention->bytes > retention->bytes_max ||
          disk_space_left_for_history(retention, 0) < 0)) ||
        now_ms - retention->measured_ms >= MEASURE_MS) {
        measure_disk_usage(retention);
    }
    enforce_size_limits(retention);
    if (retention->changed) {
        measure_disk_usage(retention);
    }
    atomic_store(&retention->store->chapter_bytes,
                 target_chapter_size(retention));
    request_chapter_if_due(retention);
    log_pause_or_resume(retention);
    retention->checked_ms = now_ms;
}
