/* Builds a chapter's index, keeps it up to date with the chapter's log, and
 * rebuilds it after a failure. */
#include "server/history/chapter.h"

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/history/leveldb_thread.h"
#include "store/owner.h"

#define SLICE_WORK (4096 * INDEXER_CHANGE_WORK)
/* The maximum number of path indexes that are built for a chapter. Further
 * queries build the full index instead, so that clients cannot make the server
 * read the same log again and again. */
#define PATH_INDEXES_MAX 8
/* A full index that lags by at most this many transactions catches up about as
 * quickly as a path index is built. */
#define SMALL_LAG 50000
/* The write buffers of a path index below this size are not worth freeing. */
#define SMALL_INDEX_BYTES (UINT64_C(1) << 20)
#define RETRY_MS 5000
#define ARENA_SIZE ((size_t)16 << 10)

static void remove_database(const struct chapter *chapter, const char *name)
{
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, chapter->dir, name);
    chapter_remove_database(path);
}

struct chapter *chapter_create(const char *dir, const struct chapter_head *head)
{
    struct chapter *chapter = MEM_NEW(struct chapter);

    chapter->head = *head;
    chapter->log_end = LOG_END_UNKNOWN;
    chapter_path(dir, head->number, chapter->dir);
    /* Delete the path index that a crash may have left. */
    remove_database(chapter, CHAPTER_SCRATCH);
    return chapter;
}

void chapter_close_index(struct chapter *chapter)
{
    base_loader_destroy(chapter->loader);
    index_close(chapter->index);
    chapter->loader = NULL;
    chapter->index = NULL;
    chapter->index_written = false;
}

/* Stops using the current index. A path index is deleted, because only the
 * chapter's memory records the scope. */
static void release_index(struct chapter *chapter)
{
    chapter_close_index(chapter);
    if (chapter->scope != NULL) {
        remove_database(chapter, CHAPTER_SCRATCH);
    }
    mem_free(chapter->scope);
    chapter->scope = NULL;
    chapter->has_base = false;
    chapter->indexed = 0;
    chapter->records = 0;
}

void chapter_destroy(struct chapter *chapter)
{
    release_index(chapter);
    mem_free(chapter);
}

void chapter_remove_index(struct chapter *chapter)
{
    release_index(chapter);
    remove_database(chapter, CHAPTER_INDEX);
}

zxid_t chapter_last_zxid(const struct chapter *chapter, zxid_t now)
{
    zxid_t last = chapter->newer != NULL ? chapter->newer->head.base : now;

    last = chapter->log_end < last ? chapter->log_end : last;
    return last > chapter->head.base ? last : chapter->head.base;
}

bool chapter_may_reach_segment(const struct chapter *chapter, zxid_t first)
{
    return chapter->end_uncertain ||
           first <= chapter_last_zxid(chapter, LOG_END_UNKNOWN);
}

bool chapter_follows_without_gap(const struct chapter *chapter)
{
    return chapter->older != NULL &&
           chapter_last_zxid(chapter->older, 0) == chapter->head.base;
}

bool chapter_follows_restore(const struct chapter *chapter)
{
    const struct chapter *older = chapter->older;

    /* Unlike a restore, a snapshot starts a new log generation. */
    return chapter->head.replaces && older != NULL &&
           older->head.generation == chapter->head.generation &&
           chapter_last_zxid(older, 0) == chapter->head.base - 1;
}

bool chapter_is_indexed(const struct chapter *chapter, zxid_t now)
{
    return chapter->has_base &&
           chapter->indexed >= chapter_last_zxid(chapter, now);
}

void chapter_trim_index(struct chapter *chapter)
{
    index_trim(chapter->index, index_progress(chapter->index)->zxid <
                                   chapter_last_zxid(chapter, LOG_END_UNKNOWN));
}

static void log_chapter_warning(const struct chapter *chapter,
                                const char *event, const char *reason)
{
    struct log_line line;

    if (!chapter_has_head(chapter->dir)) {
        return; /* The deletion of the chapter is logged instead. */
    }
    log_begin(&line, LOG_WARN, event);
    log_text(&line, "chapter", chapter->dir);
    log_text(&line, "reason", reason);
    log_end(&line);
}

void chapter_log_failure(const struct chapter *chapter, const char *reason)
{
    log_chapter_warning(chapter, "history_failed", reason);
}

static int fail_and_delay_retry(struct chapter *chapter,
                                const struct indexing_context *indexing,
                                const char *reason)
{
    chapter_log_failure(chapter, reason);
    chapter->retry_ms = indexing->now_ms + RETRY_MS;
    return ERR_IO;
}

void chapter_evict_index(struct chapter *chapter, const char *failure,
                         int64_t now_ms)
{
    if (failure != NULL) {
        chapter_log_failure(chapter, failure);
        chapter->retry_ms = now_ms + RETRY_MS;
    }
    chapter_remove_index(chapter);
    chapter->index_evicted = true;
}

void chapter_end_at_gap(struct chapter *chapter, zxid_t zxid,
                        const char *reason)
{
    log_chapter_warning(chapter, "history_gap", reason);
    chapter->log_end = zxid;
}

/* Returns true if rebuilding the failed index immediately would probably fail
 * too. That is the case if a new index could not be written, or if the index
 * was deleted only recently. A failure caused by an inconsistent transaction
 * does not count, because the chapter now ends before that transaction. */
static bool rebuild_would_fail(const struct chapter *chapter, int64_t now_ms)
{
    if (chapter->is_new &&
        strcmp(index_failure(chapter->index), INDEXER_INCONSISTENT) == 0) {
        return false;
    }
    return (chapter->is_new && index_error(chapter->index) == ERR_IO) ||
           (chapter->dropped_ms != 0 &&
            now_ms - chapter->dropped_ms < RETRY_MS);
}

int chapter_check_index(struct chapter *chapter,
                        struct indexing_context *indexing)
{
    int err = ERR_BUSY;

    if (chapter->index == NULL) {
        return 0;
    }
    index_check_missing_tables(chapter->index);
    if (index_error(chapter->index) == 0) {
        return 0;
    }
    if (rebuild_would_fail(chapter, indexing->now_ms)) {
        err = fail_and_delay_retry(chapter, indexing,
                                   index_failure(chapter->index));
    } else {
        log_chapter_warning(chapter, "history_index_dropped",
                            index_failure(chapter->index));
    }
    indexing->rebuilds++;
    chapter->dropped_ms = indexing->now_ms;
    chapter_remove_index(chapter);
    return err;
}

int chapter_update_summary(struct chapter *chapter, zxid_t now,
                           struct indexing_context *indexing)
{
    atomic_store(&indexing->store->files_open, true);
    return summary_update(&chapter->summary, chapter->dir, &chapter->head,
                          indexing->segments, chapter_last_zxid(chapter, now));
}

/* A chapter whose summary has failed is indexed to find the gap, so that the
 * gap is reported and a new chapter begins after the gap. */
bool chapter_is_indexed_in_advance(const struct chapter *chapter,
                                   const struct indexing_context *indexing)
{
    if (chapter->index_evicted) {
        return chapter->summary.failed && chapter->newer == NULL;
    }
    return indexing->in_advance || chapter->summary.failed;
}

/* Returns true if the full index is in use or probably needs little work. */
static bool full_index_is_available(const struct chapter *chapter, zxid_t now)
{
    char path[STORE_PATH_SIZE];

    if (chapter->scope != NULL) {
        return false;
    }
    if (chapter->index != NULL) {
        return true;
    }
    if (chapter->has_base) {
        return chapter->indexed + SMALL_LAG >= chapter_last_zxid(chapter, now);
    }
    store_fs_join_path(path, chapter->dir, CHAPTER_INDEX);
    return file_dir_bytes(path, NULL) > 0;
}

void chapter_select_index(struct chapter *chapter,
                          const struct index_scope *wanted, zxid_t now,
                          const struct indexing_context *indexing)
{
    bool use_path_index;

    if (wanted != NULL && chapter->scope != NULL &&
        scope_includes(chapter->scope, wanted)) {
        return;
    }
    use_path_index = wanted != NULL &&
                     chapter->path_indexes < PATH_INDEXES_MAX &&
                     !chapter_is_indexed_in_advance(chapter, indexing) &&
                     !full_index_is_available(chapter, now);
    if (use_path_index || chapter->scope != NULL) {
        release_index(chapter);
    }
    if (use_path_index) {
        chapter->scope = scope_copy(wanted);
        chapter->path_indexes++;
    }
}

static void open_index(struct chapter *chapter,
                       const struct indexing_context *indexing)
{
    const struct chapter_head *head = &chapter->head;
    uint64_t identity = head->salt ^ head->base ^ (uint64_t)head->began_ms;
    char path[STORE_PATH_SIZE];

    atomic_store(&indexing->store->files_open, true);
    /* Give each path index a different identity, so that an earlier path index
     * that could not be deleted is never used for the wrong znode. */
    if (chapter->scope != NULL) {
        identity ^= (indexing->hash_seed << 8) + chapter->path_indexes;
    }
    store_fs_join_path(path, chapter->dir,
                       chapter->scope != NULL ? CHAPTER_SCRATCH
                                              : CHAPTER_INDEX);
    chapter->is_new = file_dir_bytes(path, NULL) == 0;
    chapter->index =
        index_open(path, identity, indexing->hash_seed, indexing->index_memory);
    index_set_scope(chapter->index, chapter->scope);
    owner_inherit_from_parent(path);
    if (!chapter->is_new && index_progress(chapter->index)->has_base == 0) {
        index_invalidate(chapter->index, "the index is incomplete");
    }
}

static int load_base(struct chapter *chapter,
                     const struct indexing_context *indexing)
{
    int err;

    if (chapter->loader == NULL) {
        chapter->loader = base_loader_create(chapter->dir, chapter->head.base);
    }
    err = base_loader_run(chapter->loader, chapter->index, SLICE_WORK,
                          &chapter->records);
    if (err != 0) {
        chapter->base_corrupt = err == ERR_CORRUPT;
        (void)fail_and_delay_retry(chapter, indexing,
                                   base_loader_failure(chapter->loader));
        chapter_remove_index(chapter);
        return chapter->base_corrupt ? ERR_BUSY : ERR_IO;
    }
    if (index_progress(chapter->index)->has_base != 0) {
        base_loader_destroy(chapter->loader);
        chapter->loader = NULL;
    }
    return 0;
}

static int index_records(struct chapter *chapter, struct segment_reader *reader,
                         zxid_t last, const struct indexing_context *indexing)
{
    struct index *index = chapter->index;
    const struct index_progress *progress = index_progress(index);
    struct arena *arena = arena_create(ARENA_SIZE);
    int err = 0;

    for (size_t done = 0; done < SLICE_WORK && progress->zxid < last &&
                          index_error(index) == 0;) {
        err = segment_reader_next(reader);
        if (err != 0) {
            break;
        }
        /* The log skips past the zxid of the snapshot on which the next chapter
         * is based, so end this chapter at the last indexed zxid. */
        if (reader->last > last) {
            chapter->log_end = progress->zxid;
            break;
        }
        arena_reset(arena);
        done += indexer_add_txn(index, reader, arena, indexing->listener,
                                &chapter->records);
    }
    arena_destroy(arena);
    if (err == ERR_CORRUPT) {
        chapter_end_at_gap(chapter, progress->zxid, reader->fs.failure);
        return 0;
    }
    /* End the chapter, because a rebuilt index would fail at the same
     * transaction. */
    if (index_error(index) == ERR_CORRUPT && chapter->is_new &&
        strcmp(index_failure(index), INDEXER_INCONSISTENT) == 0) {
        chapter_end_at_gap(chapter, progress->zxid, INDEXER_INCONSISTENT);
    }
    return err;
}

/* Indexes the next records of the log, up to the zxid `last`. When it resumes
 * an existing index, first checks that the log still contains the last indexed
 * record. */
static int index_log_tail(struct chapter *chapter, zxid_t last,
                          const struct indexing_context *indexing)
{
    const struct index_progress *progress = index_progress(chapter->index);
    struct segment_reader *reader = MEM_NEW(struct segment_reader);
    int err = 0;

    segment_reader_init(reader, indexing->segments, &chapter->head,
                        progress->zxid);
    if (progress->log.segment != 0) {
        err = segment_reader_resume(reader, &progress->log);
    }
    if (err == ERR_CORRUPT) {
        index_invalidate(chapter->index,
                         "the last indexed record is missing from the log");
        err = 0;
    } else if (err == 0) {
        err = index_records(chapter, reader, last, indexing);
    }
    if (err != 0) {
        err = fail_and_delay_retry(chapter, indexing, reader->fs.failure);
    }
    segment_reader_deinit(reader);
    mem_free(reader);
    return err;
}

int chapter_update_index(struct chapter *chapter, zxid_t now,
                         struct indexing_context *indexing)
{
    int err = 0;

    chapter->used_ms = indexing->now_ms;
    if (chapter->index != NULL && chapter_is_indexed(chapter, now)) {
        return 0;
    }
    if (chapter->base_corrupt || indexing->now_ms < chapter->retry_ms) {
        return chapter->base_corrupt ? ERR_BUSY : ERR_IO;
    }
    if (chapter->index == NULL) {
        char scratch[STORE_PATH_SIZE];
        const char *failure;

        store_fs_join_path(scratch, chapter->dir, CHAPTER_SCRATCH);
        failure = leveldb_thread_start(scratch);
        if (failure != NULL) {
            return fail_and_delay_retry(chapter, indexing, failure);
        }
        open_index(chapter, indexing);
    }
    if (index_error(chapter->index) == 0 &&
        index_progress(chapter->index)->has_base == 0) {
        err = load_base(chapter, indexing);
    }
    if (err == 0 && index_error(chapter->index) == 0 &&
        index_progress(chapter->index)->has_base != 0) {
        err =
            index_log_tail(chapter, chapter_last_zxid(chapter, now), indexing);
    }
    if (chapter->index != NULL) {
        chapter_trim_index(chapter);
        chapter->has_base = index_progress(chapter->index)->has_base != 0;
        chapter->index_written |=
            chapter->scope != NULL
                ? index_bytes_written(chapter->index) > SMALL_INDEX_BYTES
                : chapter->indexed != index_progress(chapter->index)->zxid;
        chapter->indexed = index_progress(chapter->index)->zxid;
    }
    if (chapter->index != NULL && index_error(chapter->index) != 0) {
        return chapter_check_index(chapter, indexing);
    }
    return err != 0 || chapter_is_indexed(chapter, now) ? err : ERR_BUSY;
}
