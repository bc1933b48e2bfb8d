/* Saves the set of redactions, and rewrites the history files that contain
 * redacted values. A file is always replaced by a copy and never modified in
 * place, because it may be a hard link to a file that the store is using. */
#include "server/history/redact.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/stored_value.h"
#include "proto/txn.h"
#include "store/checkpoint.h"
#include "store/log.h"

#define ORDERS_NAME CHAPTERS_REDACTIONS
#define PIECE_BYTES ((size_t)1 << 20)
#define ARENA_SIZE ((size_t)16 << 10)
#define RETRY_MS 10000
#define CRC_SIZE 4
#define ORDERS_BYTES_MAX (UINT64_C(1) << 30)
#define PRUNE_COUNT_MIN ((size_t)2 * REDACTIONS_KEPT)

/* The state of searching or rewriting one file. */
struct erasing {
    const struct forgotten *forgotten;
    /* Reads log segments. Its error state is also used for all other files. */
    struct reader reader;
    struct arena *arena;
    struct buf copy;
    bool found; /* True if a value that must be erased has been found. */
    /* If not NULL, the search marks the redactions in this set that cover a
     * stored value, instead of reporting the values. */
    struct redactions *marks;
};

/* ---- The set of redactions */

/* Marks all files that may contain values written at or after `from`, so that
 * they are searched again. */
static void search_again(struct shelf *shelf, zxid_t from)
{
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        c->erased = c->erased && c->head.base < from;
    }
    for (size_t i = 0; i < shelf->segments.count; i++) {
        if (shelf->segments.items[i].erased >= from) {
            shelf->segments.items[i].erased = 0;
        }
    }
}

static void remember(struct forgotten *forgotten, struct shelf *shelf,
                     const struct redaction *redaction)
{
    zxid_t from;

    if (redactions_add(&forgotten->set, redaction, &from)) {
        search_again(shelf, from);
        forgotten->unsaved = true;
    }
}

/* Adds the redactions in the tree to this server's set. If this server has
 * missed a redaction that is no longer in the tree, any older value may have
 * been redacted, so the older chapters are deleted. */
static void apply_replicated(struct forgotten *forgotten, struct shelf *shelf)
{
    const struct redaction_list *list = &forgotten->replicated;

    if (forgotten->arena == NULL || forgotten->trouble != NULL) {
        return;
    }
    if (list->first > forgotten->set.next_sequence) {
        shelf_drop_before(shelf, list->first_czxid);
    }
    for (size_t i = 0; i < list->count; i++) {
        remember(forgotten, shelf, &list->items[i]);
    }
    forgotten->unsaved |= forgotten->set.next_sequence != list->next;
    forgotten->set.next_sequence = list->next;
}

void forgotten_replicate(struct forgotten *forgotten, struct shelf *shelf,
                         struct redaction_list list, struct arena *arena)
{
    arena_destroy(forgotten->arena);
    forgotten->arena = arena;
    forgotten->replicated = list;
    apply_replicated(forgotten, shelf);
}

void forgotten_init(struct forgotten *forgotten,
                    const struct history_options *options)
{
    *forgotten = (struct forgotten){.sync = options->sync,
                                    .prune_count = PRUNE_COUNT_MIN};
    redactions_init(&forgotten->set, options->hash_seed);
}

/* Loads the redactions from the file at path. Returns NULL on success or if the
 * file does not exist, and otherwise an error message. */
static const char *read_orders(struct forgotten *forgotten,
                               const struct shelf *shelf, const char *path)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct buf bytes = {0};
    uint64_t size = 0;
    bool whole;

    if (fd < 0) {
        return errno == ENOENT || errno == ENOTDIR
                   ? NULL
                   : "dataDir/history/forgotten cannot be read";
    }
    if (file_size(shelf->volume, fd, path, &size) == 0 &&
        size <= ORDERS_BYTES_MAX) {
        /* Ignore errors, because a short read fails the checksum. */
        (void)file_read(shelf->volume, fd, path, buf_extend(&bytes, size), size,
                        0, &bytes.len);
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    whole = redactions_decode(&forgotten->set, buf_bytes(&bytes));
    buf_finish(&bytes);
    return whole ? NULL
                 : "dataDir/history/forgotten is damaged: copy it from another "
                   "member, or delete it and forget the values again";
}

void forgotten_load(struct forgotten *forgotten, struct shelf *shelf)
{
    const char *before = forgotten->trouble;
    char path[VOLUME_PATH_SIZE];

    volume_path(path, shelf->store->data_dir, ORDERS_NAME);
    forgotten->trouble = read_orders(forgotten, shelf, path);
    if (forgotten->trouble != NULL && forgotten->trouble != before) {
        log_one(LOG_WARN, "history_orders_damaged", "file", path);
    }
    apply_replicated(forgotten, shelf);
}

void forgotten_finish(struct forgotten *forgotten)
{
    redactions_finish(&forgotten->set);
    arena_destroy(forgotten->arena);
}

/* ---- Rewriting files */

static struct erasing *erasing_create(const struct forgotten *forgotten,
                                      struct shelf *shelf,
                                      const struct chapter_head *head)
{
    struct erasing *erasing = MEM_NEW(struct erasing);

    atomic_store(&shelf->store->files_open, true);
    erasing->forgotten = forgotten;
    erasing->arena = arena_create(ARENA_SIZE);
    reader_init(&erasing->reader, &shelf->segments, head, 0);
    erasing->reader.volume.sync = forgotten->sync;
    return erasing;
}

/* Frees the state. If err is not 0, logs the failure and returns ERR_IO. */
static int erasing_destroy(struct erasing *erasing, int err)
{
    if (err != 0) {
        log_one(LOG_WARN, "history_forget_failed", "reason",
                err == ERR_BUSY ? "the disk is full"
                                : erasing->reader.volume.failure);
    }
    reader_finish(&erasing->reader);
    arena_destroy(erasing->arena);
    buf_finish(&erasing->copy);
    mem_free(erasing);
    return err == 0 ? 0 : ERR_IO;
}

/* Syncs and closes the temporary file in dir, and renames it to `name`. Deletes
 * the file instead if an earlier write failed. */
static int put_in_place(struct volume *volume, int fd, const char *dir,
                        const char *name)
{
    char from[VOLUME_PATH_SIZE], to[VOLUME_PATH_SIZE];
    int err;

    volume_path(from, dir, CHAPTERS_TEMPORARY);
    volume_path(to, dir, name);
    err = volume->err != 0 ? volume->err : file_sync_all(volume, fd, from);
    (void)close(fd); /* The file is synced or has already failed. */
    if (err == 0 && rename(from, to) != 0) {
        err = volume_fail(volume, "rename", from);
    }
    (void)unlink(from);
    return err != 0 ? err : file_sync_dir(volume, dir);
}

static int store_orders(const struct forgotten *forgotten, struct shelf *shelf)
{
    struct erasing *erasing = erasing_create(forgotten, shelf, NULL);
    struct volume *volume = &erasing->reader.volume;
    struct buf *bytes = &erasing->copy;
    char path[VOLUME_PATH_SIZE];
    int fd, err;

    redactions_encode(&forgotten->set, bytes);
    volume_path(path, shelf->store->data_dir, CHAPTERS_TEMPORARY);
    err = file_make_dir(volume, shelf->store->data_dir);
    err = err != 0 ? err : file_create(volume, path, O_WRONLY | O_TRUNC, &fd);
    if (err == 0) {
        /* A write error is recorded, and put_in_place() returns it. */
        (void)file_write(volume, fd, path, buf_bytes(bytes), 0);
        err = put_in_place(volume, fd, shelf->store->data_dir, ORDERS_NAME);
    }
    return erasing_destroy(erasing, err);
}

static int save(struct forgotten *forgotten, struct shelf *shelf)
{
    forgotten->unsaved =
        forgotten->unsaved && store_orders(forgotten, shelf) != 0;
    return forgotten->unsaved ? ERR_IO : 0;
}

int forgotten_add(struct forgotten *forgotten, struct shelf *shelf,
                  const struct redaction *redaction)
{
    remember(forgotten, shelf, redaction);
    forgotten->retry_ms = 0;
    return save(forgotten, shelf);
}

static bool is_redacted(struct erasing *erasing, struct slice path,
                        zxid_t mzxid)
{
    if (erasing->marks != NULL) {
        redactions_mark(erasing->marks, path, mzxid);
        return false;
    }
    return redactions_cover(&erasing->forgotten->set, path, mzxid);
}

/* Notes that a value must be erased, and erases it in `copy` unless `copy` is
 * NULL. */
static void erase_value(struct erasing *erasing, struct stored_value value,
                        const uint8_t *original, uint8_t *copy)
{
    if (!slice_is_absent(value.data) && !value.erased) {
        erasing->found = true;
        if (copy != NULL) {
            stored_value_erase(&value, original, copy);
        }
    }
}

static void erase_txn(struct erasing *erasing, uint8_t *copy)
{
    const struct log_walk *walk = &erasing->reader.walk;
    struct slice rest = walk->payload;
    struct txn txn;
    bool multi;

    arena_reset(erasing->arena);
    if (txn_decode(walk->payload, erasing->arena, &txn) != 0) {
        return;
    }
    multi = txn.op == ZK_OP_MULTI;
    for (size_t i = 0; i < (multi ? txn.multi.count : 1); i++) {
        struct stored_value value = stored_value_next(&rest);

        if (is_redacted(erasing, txn_path(multi ? &txn.multi.ops[i] : &txn),
                        walk->zxid)) {
            erase_value(erasing, value, walk->payload.ptr, copy);
        }
    }
}

/* Returns the next valid item of a segment, skipping any corrupt parts. */
static enum log_item next_item(struct log_walk *walk)
{
    enum log_item item;
    bool dirty;

    while ((item = log_walk_next(walk)) == LOG_BAD) {
        if (log_walk_resume(walk, &dirty) != 0) {
            return walk->volume->err != 0 ? LOG_FAILED : LOG_END;
        }
    }
    return item;
}

static int search_segment(struct erasing *erasing, zxid_t first)
{
    int err = reader_enter(&erasing->reader, first);
    enum log_item item = LOG_BATCH;

    while (err == 0 && !erasing->found && item != LOG_END) {
        item = next_item(&erasing->reader.walk);
        if (item == LOG_RECORD) {
            erase_txn(erasing, NULL);
        }
        err = item == LOG_FAILED ? ERR_IO : 0;
    }
    return err;
}

/* Appends the current log item to erasing->copy with redacted values erased.
 * Returns the item's new CRC, which continues from `chain`. */
static uint32_t copy_item(struct erasing *erasing, enum log_item item,
                          uint32_t chain)
{
    struct log_walk *walk = &erasing->reader.walk;
    size_t size = (size_t)(walk->offset - walk->item);
    uint8_t *to = buf_extend(&erasing->copy, size);

    if (item == LOG_BATCH) {
        walk->header.chain = chain;
        log_header_encode(&walk->header, walk->salt, to);
    } else {
        memcpy(to, walk->payload.ptr - LOG_RECORD_HEADER_SIZE, size);
        erase_txn(erasing, to + LOG_RECORD_HEADER_SIZE);
        bytes_store32(to, log_record_crc(chain, to, walk->payload.len));
    }
    return bytes_load32(to);
}

static int rewrite_segment(struct erasing *erasing, zxid_t first)
{
    struct reader *reader = &erasing->reader;
    const char *dir = reader->segments->kept_dir;
    char path[VOLUME_PATH_SIZE];
    enum log_item item = LOG_BATCH;
    uint64_t written = 0;
    uint32_t chain = 0;
    int fd, err = reader_enter(reader, first);

    volume_path(path, dir, CHAPTERS_TEMPORARY);
    err = err != 0
              ? err
              : file_create(&reader->volume, path, O_WRONLY | O_TRUNC, &fd);
    if (err != 0) {
        return err;
    }
    while (item != LOG_END && reader->volume.err == 0) {
        item = next_item(&reader->walk);
        if (item == LOG_BATCH || item == LOG_RECORD) {
            chain = copy_item(erasing, item, chain);
        }
        if (item == LOG_END || erasing->copy.len >= PIECE_BYTES) {
            /* A write error is recorded, and put_in_place() returns it. */
            (void)file_write(&reader->volume, fd, path,
                             buf_bytes(&erasing->copy), written);
            written += erasing->copy.len;
            buf_clear(&erasing->copy);
        }
    }
    return put_in_place(&reader->volume, fd, dir,
                        strrchr(reader->path, '/') + 1);
}

/* Copies a checkpoint entry to erasing->copy, and erases its value there if it
 * is redacted. */
static void erase_entry(struct erasing *erasing, struct slice raw)
{
    struct slice rest = raw;
    struct znode_record znode;
    struct record_entry entry;
    uint8_t *copy;

    arena_reset(erasing->arena);
    buf_clear(&erasing->copy);
    buf_append(&erasing->copy, raw);
    copy = erasing->copy.data;
    if (record_next(&rest, &entry) == 0 && !slice_is_absent(entry.value) &&
        record_get_znode(&entry, erasing->arena, &znode) == 0 &&
        is_redacted(erasing, znode.path, znode.mzxid)) {
        struct slice value =
            slice_make(copy + (entry.value.ptr - raw.ptr), entry.value.len);

        erase_value(erasing, stored_value_of_znode(entry.value), raw.ptr, copy);
        bytes_store32(copy + raw.len - CRC_SIZE,
                      crc32c(crc32c(0, entry.key), value));
    }
}

/* Copies a run to `writer` with redacted values erased. If writer is NULL, only
 * searches for such values. */
static int copy_run(struct erasing *erasing, struct run *run,
                    struct run_writer *writer)
{
    struct run_cursor cursor;
    int err = run_cursor_open(&cursor, &erasing->reader.volume, run);

    while (err == 0 && cursor.entry.key.len > 0) {
        erase_entry(erasing, cursor.entry.raw);
        err = writer == NULL ? 0 : run_write(writer, buf_bytes(&erasing->copy));
        err = err != 0 ? err : run_cursor_next(&cursor);
    }
    run_cursor_close(&cursor);
    return err;
}

static int rewrite_run(struct erasing *erasing, const char *dir,
                       struct run *run)
{
    struct run_writer writer;
    struct run *written = NULL;
    int err = run_write_begin(&writer, &erasing->reader.volume, dir, run->kind,
                              run->number, 0);

    err = err != 0 ? err : copy_run(erasing, run, &writer);
    err = err != 0 ? err : run_write_end(&writer, &written);
    run_write_drop(&writer);
    run_unref(written);
    return err;
}

/* Searches the checkpoint files in dir for redacted values. If `rewrites` is
 * true, also rewrites the files that contain any. */
static int erase_runs(struct erasing *erasing, const char *dir, bool rewrites)
{
    struct checkpoint_part *part = MEM_NEW(struct checkpoint_part);
    bool found = false;
    int err;

    memcpy(part->dir, dir, strlen(dir) + 1);
    err = checkpoint_open_part(part, &erasing->reader.volume);
    for (size_t i = 0; i < part->count && err == 0; i++) {
        erasing->found = false;
        err = copy_run(erasing, part->runs[i], NULL);
        if (err == 0 && erasing->found && rewrites) {
            err = rewrite_run(erasing, dir, part->runs[i]);
        }
        found = found || erasing->found;
    }
    erasing->found = found;
    checkpoint_close_part(part);
    mem_free(part);
    return err;
}

/* Erases redacted values from a chapter's base checkpoint. If there are any,
 * also deletes the index, because it contains their checksums and sizes. */
static int erase_base(const struct forgotten *forgotten, struct shelf *shelf,
                      struct chapter *chapter)
{
    struct erasing *erasing = erasing_create(forgotten, shelf, &chapter->head);
    int err = erase_runs(erasing, chapter->dir, true);

    if (erasing->found) {
        chapter_remove_index(chapter);
    }
    chapter->useless = err == ERR_CORRUPT;
    chapter->erased = err == 0 || chapter->useless;
    return erasing_destroy(erasing, chapter->useless ? 0 : err);
}

static int erase_segment(const struct forgotten *forgotten, struct shelf *shelf,
                         struct known_segment *segment)
{
    struct erasing *erasing = NULL;
    int err = 0;

    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        if (c->head.generation != segment->generation ||
            segment->first > chapter_last(c, REACH_OPEN)) {
            continue;
        }
        if (erasing == NULL) {
            erasing = erasing_create(forgotten, shelf, &c->head);
            err = search_segment(erasing, segment->first);
        }
        if (erasing->found) {
            chapter_remove_index(c);
        }
    }
    if (erasing == NULL) {
        /* No chapter needs the segment, so it is about to be deleted. */
        segment->erased = UINT64_MAX;
        return 0;
    }
    if (err == 0 && erasing->found) {
        err = rewrite_segment(erasing, segment->first);
    }
    if (err == 0 || err == ERR_CORRUPT) {
        zxid_t last = erasing->reader.walk.last;

        segment->erased = last > segment->first ? last : segment->first;
        err = 0;
    }
    return erasing_destroy(erasing, err);
}

static int erase_next(const struct forgotten *forgotten, struct shelf *shelf)
{
    for (struct chapter *c = shelf->oldest; c != NULL; c = c->newer) {
        if (!c->erased) {
            return erase_base(forgotten, shelf, c) != 0 ? ERR_IO : ERR_BUSY;
        }
    }
    for (size_t i = 0; i < shelf->segments.count; i++) {
        struct known_segment *segment = &shelf->segments.items[i];

        if (segment->kept && segment->erased == 0 &&
            segment->first <= forgotten->set.zxid_max) {
            return erase_segment(forgotten, shelf, segment) != 0 ? ERR_IO
                                                                 : ERR_BUSY;
        }
    }
    return 0;
}

int forgotten_erase(struct forgotten *forgotten, struct shelf *shelf)
{
    int err;

    if (redactions_count(&forgotten->set) == 0) {
        return 0;
    }
    if (shelf->now.monotonic_ms < forgotten->retry_ms) {
        return ERR_IO;
    }
    err = erase_next(forgotten, shelf);
    if (err != ERR_BUSY && forgotten->trouble == NULL &&
        save(forgotten, shelf) != 0) {
        err = ERR_IO;
    }
    shelf->changed = shelf->changed || err != 0;
    if (err == ERR_IO) {
        forgotten->retry_ms = shelf->now.monotonic_ms + RETRY_MS;
    }
    return err;
}

/* Searches the store's current checkpoint and log for redacted values. Returns
 * true if a value was found or the search could not be completed. */
static bool search_store(const struct forgotten *forgotten, struct shelf *shelf,
                         struct redactions *marks)
{
    const struct chapter *live = shelf_live(shelf);
    char dir[VOLUME_PATH_SIZE];
    struct erasing *erasing;
    bool has;

    if (live == NULL) {
        return true;
    }
    erasing = erasing_create(forgotten, shelf, &live->head);
    erasing->marks = marks;
    checkpoint_find(shelf->volume, live->head.generation, dir);
    has = erase_runs(erasing, dir, false) != 0 || erasing->found;
    for (size_t i = 0; i < shelf->segments.count && !has; i++) {
        const struct known_segment *segment = &shelf->segments.items[i];

        has = !segment->kept && segment->generation == live->head.generation &&
              (search_segment(erasing, segment->first) != 0 || erasing->found);
    }
    (void)erasing_destroy(erasing, 0);
    return has;
}

bool forgotten_in_store(const struct forgotten *forgotten, struct shelf *shelf)
{
    return search_store(forgotten, shelf, NULL);
}

/* Erasing a value from a file is permanent. A redaction is therefore needed
 * only while the value remains in a store file that could later become part of
 * the history. */
void forgotten_prune(struct forgotten *forgotten, struct shelf *shelf)
{
    const struct redaction_list *list = &forgotten->replicated;
    struct redactions *set = &forgotten->set;
    bool complete;

    if (redactions_count(set) < forgotten->prune_count ||
        forgotten->trouble != NULL ||
        shelf->now.monotonic_ms < forgotten->prune_ms) {
        return;
    }
    /* Keep the redactions that are still in the tree. Otherwise they would be
     * added again, which triggers a search of all files. */
    for (size_t i = 0; i < list->count; i++) {
        redactions_mark(set, list->items[i].path, list->items[i].zxid);
    }
    complete = shelf->segments.count > 0 &&
               !search_store(forgotten, shelf, set) &&
               atomic_load(&shelf->store->additions) == shelf->additions;
    redactions_sweep(set, complete);
    forgotten->prune_ms = shelf->now.monotonic_ms + RETRY_MS;
    if (complete) {
        forgotten->prune_count =
            max_size(PRUNE_COUNT_MIN, redactions_count(set) / 2 * 3);
        forgotten->unsaved = true;
        /* Ignore errors, because the old file is still correct. */
        (void)save(forgotten, shelf);
    }
}
