/* Builds a chapter's index, keeps it up to date with the chapter's log, and
 * rebuilds it after a failure. */
#include "server/history/chapter.h"

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/history/leveldb_thread.h"
#include "store/owner.h"

#define SLICE_CHANGES 4096
#define RETRY_MS 5000
#define ARENA_SIZE ((size_t)16 << 10)

struct chapter *chapter_create(const char *dir, const struct chapter_head *head)
{
    struct chapter *chapter = MEM_NEW(struct chapter);

    chapter->head = *head;
    chapter->reach = REACH_OPEN;
    chapter_path(dir, head->number, chapter->dir);
    return chapter;
}

void chapter_close_index(struct chapter *chapter)
{
    base_loader_destroy(chapter->loader);
    index_close(chapter->index);
    chapter->loader = NULL;
    chapter->index = NULL;
    chapter->grew = false;
}

void chapter_destroy(struct chapter *chapter)
{
    chapter_close_index(chapter);
    mem_free(chapter);
}

void chapter_remove_index(struct chapter *chapter)
{
    char path[VOLUME_PATH_SIZE];

    chapter_close_index(chapter);
    volume_path(path, chapter->dir, CHAPTER_INDEX);
    chapter_remove_database(path);
    chapter->has_base = false;
    chapter->indexed = 0;
}

zxid_t chapter_last(const struct chapter *chapter, zxid_t now)
{
    zxid_t last = chapter->newer != NULL ? chapter->newer->head.base : now;

    last = chapter->reach < last ? chapter->reach : last;
    return last > chapter->head.base ? last : chapter->head.base;
}

bool chapter_continues(const struct chapter *chapter)
{
    return chapter->older != NULL &&
           chapter_last(chapter->older, 0) == chapter->head.base;
}

bool chapter_is_indexed(const struct chapter *chapter, zxid_t now)
{
    return chapter->has_base && chapter->indexed >= chapter_last(chapter, now);
}

void chapter_trim_index(struct chapter *chapter)
{
    index_trim(chapter->index, index_progress(chapter->index)->zxid <
                                   chapter_last(chapter, REACH_OPEN));
}

static void warn(const struct chapter *chapter, const char *event,
                 const char *reason)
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

static int fail(struct chapter *chapter, const struct indexing *indexing,
                const char *reason)
{
    warn(chapter, "history_failed", reason);
    chapter->retry_ms = indexing->now_ms + RETRY_MS;
    return ERR_IO;
}

void chapter_end(struct chapter *chapter, zxid_t zxid, const char *reason)
{
    warn(chapter, "history_gap", reason);
    chapter->reach = zxid;
}

/* Returns true if rebuilding the failed index immediately would probably fail
 * too. That is the case if a new index could not be written, or if the index
 * was deleted only recently. An inconsistent transaction does not recur,
 * because the chapter has been ended before it. */
static bool would_fail_again(const struct chapter *chapter, int64_t now_ms)
{
    if (chapter->is_new &&
        strcmp(index_failure(chapter->index), INDEXER_MISFIT) == 0) {
        return false;
    }
    return (chapter->is_new && index_error(chapter->index) == ERR_IO) ||
           (chapter->dropped_ms != 0 &&
            now_ms - chapter->dropped_ms < RETRY_MS);
}

int chapter_check_index(struct chapter *chapter, struct indexing *indexing)
{
    int err = ERR_BUSY;

    if (chapter->index == NULL) {
        return 0;
    }
    index_check_misses(chapter->index);
    if (index_error(chapter->index) == 0) {
        return 0;
    }
    if (would_fail_again(chapter, indexing->now_ms)) {
        err = fail(chapter, indexing, index_failure(chapter->index));
    } else {
        warn(chapter, "history_index_dropped", index_failure(chapter->index));
    }
    indexing->rebuilds++;
    chapter->dropped_ms = indexing->now_ms;
    chapter_remove_index(chapter);
    return err;
}

static void open_index(struct chapter *chapter, const struct indexing *indexing)
{
    const struct chapter_head *head = &chapter->head;
    char path[VOLUME_PATH_SIZE];

    atomic_store(&indexing->store->files_open, true);
    volume_path(path, chapter->dir, CHAPTER_INDEX);
    chapter->is_new = file_dir_bytes(path, NULL) == 0;
    chapter->index =
        index_open(path, head->salt ^ head->base ^ (uint64_t)head->began_ms,
                   indexing->hash_seed);
    owner_inherit(path);
    if (!chapter->is_new && index_progress(chapter->index)->has_base == 0) {
        index_doubt(chapter->index, "it was not finished");
    }
}

static int load_base(struct chapter *chapter, const struct indexing *indexing)
{
    int err;

    if (chapter->loader == NULL) {
        chapter->loader = base_loader_create(chapter->dir, chapter->head.base);
    }
    err = base_loader_run(chapter->loader, chapter->index, SLICE_CHANGES);
    if (err != 0) {
        chapter->useless = err == ERR_CORRUPT;
        (void)fail(chapter, indexing, base_loader_failure(chapter->loader));
        chapter_remove_index(chapter);
        return chapter->useless ? ERR_BUSY : ERR_IO;
    }
    if (index_progress(chapter->index)->has_base != 0) {
        base_loader_destroy(chapter->loader);
        chapter->loader = NULL;
    }
    return 0;
}

static int add_records(struct chapter *chapter, struct reader *reader,
                       zxid_t last, const struct indexing *indexing)
{
    struct index *index = chapter->index;
    const struct progress *progress = index_progress(index);
    struct arena *arena = arena_create(ARENA_SIZE);
    int err = 0;

    for (size_t done = 0; done < SLICE_CHANGES && progress->zxid < last &&
                          index_error(index) == 0;) {
        err = reader_next(reader);
        if (err != 0) {
            break;
        }
        /* The next chapter's base comes from a snapshot at a zxid that this log
         * does not contain, so end the chapter here. */
        if (reader->last > last) {
            chapter->reach = progress->zxid;
            break;
        }
        arena_reset(arena);
        done += indexer_add(index, reader, arena, indexing->listener);
    }
    arena_destroy(arena);
    if (err == ERR_CORRUPT) {
        chapter_end(chapter, progress->zxid, reader->volume.failure);
        return 0;
    }
    /* End the chapter, because a rebuilt index would fail at the same
     * transaction. */
    if (index_error(index) == ERR_CORRUPT && chapter->is_new &&
        strcmp(index_failure(index), INDEXER_MISFIT) == 0) {
        chapter_end(chapter, progress->zxid, INDEXER_MISFIT);
    }
    return err;
}

/* Indexes the next records of the log, up to the zxid `last`. When it resumes
 * an existing index, first checks that the log still contains the last indexed
 * record. */
static int read_log(struct chapter *chapter, zxid_t last,
                    const struct indexing *indexing)
{
    const struct progress *progress = index_progress(chapter->index);
    struct reader *reader = MEM_NEW(struct reader);
    int err = 0;

    reader_init(reader, indexing->segments, &chapter->head, progress->zxid);
    if (progress->log.segment != 0) {
        err = reader_resume(reader, &progress->log);
    }
    if (err == ERR_CORRUPT) {
        index_doubt(chapter->index, "the log lacks its last record");
        err = 0;
    } else if (err == 0) {
        err = add_records(chapter, reader, last, indexing);
    }
    if (err != 0) {
        err = fail(chapter, indexing, reader->volume.failure);
    }
    reader_finish(reader);
    mem_free(reader);
    return err;
}

int chapter_index(struct chapter *chapter, zxid_t now,
                  struct indexing *indexing)
{
    int err = 0;

    chapter->used_ms = indexing->now_ms;
    if (chapter->index != NULL && chapter_is_indexed(chapter, now)) {
        return 0;
    }
    if (chapter->useless || indexing->now_ms < chapter->retry_ms) {
        return chapter->useless ? ERR_BUSY : ERR_IO;
    }
    if (chapter->index == NULL) {
        char scratch[VOLUME_PATH_SIZE];
        const char *failure;

        volume_path(scratch, chapter->dir, CHAPTER_SCRATCH);
        failure = leveldb_thread_start(scratch);
        if (failure != NULL) {
            return fail(chapter, indexing, failure);
        }
        open_index(chapter, indexing);
    }
    if (index_error(chapter->index) == 0 &&
        index_progress(chapter->index)->has_base == 0) {
        err = load_base(chapter, indexing);
    }
    if (err == 0 && index_error(chapter->index) == 0 &&
        index_progress(chapter->index)->has_base != 0) {
        err = read_log(chapter, chapter_last(chapter, now), indexing);
    }
    if (chapter->index != NULL) {
        chapter_trim_index(chapter);
        chapter->has_base = index_progress(chapter->index)->has_base != 0;
        chapter->grew |=
            chapter->indexed != index_progress(chapter->index)->zxid;
        chapter->indexed = index_progress(chapter->index)->zxid;
    }
    if (chapter->index != NULL && index_error(chapter->index) != 0) {
        return chapter_check_index(chapter, indexing);
    }
    return err != 0 || chapter_is_indexed(chapter, now) ? err : ERR_BUSY;
}
