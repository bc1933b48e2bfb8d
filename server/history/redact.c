/* Saves the set of redactions, and rewrites the history files that contain
 * redacted values. A file is always replaced by a copy and never modified in
 * place, because it may be a hard link to a file that the store is using. */
#include "server/history/redact.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/restore_part.h"
#include "proto/stored_value.h"
#include "proto/txn.h"
#include "store/checkpoint.h"
#include "store/log.h"

#define REDACTIONS_NAME CHAPTERS_REDACTIONS
#define PIECE_BYTES ((size_t)1 << 20)
#define ARENA_SIZE ((size_t)16 << 10)
#define RETRY_MS 10000
#define REDACTIONS_BYTES_MAX (UINT64_C(1) << 30)
#define PRUNE_COUNT_MIN ((size_t)2 * REDACTIONS_KEPT)

/* corral status shows at most 119 bytes of this reason. */
static const char corrupt_reason[] =
    "dataDir/history/forgotten is corrupt: if this persists, copy it from "
    "another server, or delete it and redact again";

/* The state of searching or rewriting one file. */
struct eraser {
    const struct redactor *redactor;
    /* Reads log segments. Its error state is also used for all other files. */
    struct segment_reader reader;
    struct arena *arena;
    struct buf copy;
    bool found; /* True if a value that must be erased has been found. */
    /* If not NULL, the search only determines which redactions are still
     * needed: it marks each redaction in this set that covers a stored
     * value. */
    struct redactions *marks;
};

/* ---- The set of redactions */

/* Marks all files that may contain values written at or after `from`, so that
 * they are searched again. */
static void mark_files_for_rescan(struct retention *retention, zxid_t from)
{
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        c->erased = c->erased && c->head.base < from;
    }
    for (size_t i = 0; i < retention->segments.count; i++) {
        if (retention->segments.items[i].erased >= from) {
            retention->segments.items[i].erased = 0;
        }
    }
}

static void add_redaction(struct redactor *redactor,
                          struct retention *retention,
                          const struct redaction *redaction)
{
    zxid_t from;

    if (redactions_add(&redactor->set, redaction, &from)) {
        mark_files_for_rescan(retention, from);
        redactor->unsaved = true;
    }
}

/* Adds the redactions in the tree to this server's set. If this server has
 * missed a redaction that is no longer in the tree, any older value may have
 * been redacted, so the older chapters are deleted. */
static void apply_replicated_redactions(struct redactor *redactor,
                                        struct retention *retention)
{
    const struct redaction_list *list = &redactor->replicated;

    if (redactor->arena == NULL || redactor->disabled_reason != NULL) {
        return;
    }
    if (list->first > redactor->set.next_sequence) {
        retention_delete_before(retention, list->first_czxid);
    }
    for (size_t i = 0; i < list->count; i++) {
        add_redaction(redactor, retention, &list->items[i]);
    }
    redactor->unsaved |= redactor->set.next_sequence != list->next ||
                         redactor->file_is_replicated !=
                             redactions_are_in_list(&redactor->set, list);
    redactor->set.next_sequence = list->next;
}

void redactor_apply_replicated(struct redactor *redactor,
                               struct retention *retention,
                               struct redaction_list list, struct arena *arena)
{
    arena_destroy(redactor->arena);
    redactor->arena = arena;
    redactor->replicated = list;
    apply_replicated_redactions(redactor, retention);
}

void redactor_init(struct redactor *redactor,
                   const struct history_options *options)
{
    *redactor = (struct redactor){.sync = options->sync,
                                  .startup_zxid = options->startup_zxid,
                                  .prune_count = PRUNE_COUNT_MIN};
    redactions_init(&redactor->set, options->hash_seed);
}

/* Loads the redactions from the file at path. Returns NULL on success or if the
 * file does not exist, and otherwise an error message. */
static const char *read_redactions_file(struct redactor *redactor,
                                        const struct retention *retention,
                                        const char *path)
{
    static const char unreadable[] = "cannot read dataDir/history/forgotten";
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct buf bytes = {0};
    uint64_t size = 0;
    bool valid;
    int err;

    if (fd < 0) {
        return file_is_absent(errno) ? NULL : unreadable;
    }
    err = file_size(retention->fs, fd, path, &size);
    if (err == 0 && size <= REDACTIONS_BYTES_MAX) {
        err = file_read(retention->fs, fd, path, buf_extend(&bytes, size), size,
                        0, &bytes.len);
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    valid = err == 0 && redactions_decode(&redactor->set, buf_bytes(&bytes));
    buf_deinit(&bytes);
    if (err != 0) {
        return unreadable;
    }
    return valid ? NULL : corrupt_reason;
}

/* Returns true if CHAPTERS_REPLICATED is a hard link to the file at path. The
 * link survives corruption of the file's contents. However, the link does not
 * apply to a file that has replaced the original, even if an older release
 * wrote that file. */
static bool has_replicated_link(const struct retention *retention,
                                const char *path)
{
    char link_path[STORE_PATH_SIZE];
    struct stat file, linked;

    store_fs_join_path(link_path, retention->store->data_dir,
                       CHAPTERS_REPLICATED);
    return stat(path, &file) == 0 && stat(link_path, &linked) == 0 &&
           file.st_dev == linked.st_dev && file.st_ino == linked.st_ino;
}

void redactor_load(struct redactor *redactor, struct retention *retention)
{
    const char *before = redactor->disabled_reason;
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, retention->store->data_dir, REDACTIONS_NAME);
    redactor->disabled_reason = read_redactions_file(redactor, retention, path);
    redactor->file_is_replicated = has_replicated_link(retention, path);
    if (redactor->disabled_reason != NULL &&
        redactor->disabled_reason != before) {
        log_single_field(LOG_WARN, "history_orders_damaged", "file", path);
    }
    apply_replicated_redactions(redactor, retention);
}

void redactor_deinit(struct redactor *redactor)
{
    redactions_deinit(&redactor->set);
    arena_destroy(redactor->arena);
}

/* ---- Rewriting files */

static struct eraser *eraser_create(const struct redactor *redactor,
                                    struct retention *retention,
                                    const struct chapter_head *head)
{
    struct eraser *eraser = MEM_NEW(struct eraser);

    atomic_store(&retention->store->files_open, true);
    eraser->redactor = redactor;
    eraser->arena = arena_create(ARENA_SIZE);
    segment_reader_init(&eraser->reader, &retention->segments, head, 0);
    eraser->reader.fs.sync = redactor->sync;
    return eraser;
}

/* Frees the state. If err is not 0, logs the failure and returns ERR_IO. */
static int eraser_destroy(struct eraser *eraser, int err)
{
    if (err != 0) {
        log_single_field(LOG_WARN, "history_forget_failed", "reason",
                         err == ERR_BUSY ? "the disk is full"
                                         : eraser->reader.fs.failure);
    }
    segment_reader_deinit(&eraser->reader);
    arena_destroy(eraser->arena);
    buf_deinit(&eraser->copy);
    mem_free(eraser);
    return err == 0 ? 0 : ERR_IO;
}

/* Syncs and closes the temporary file in dir, and renames it to `name`. Deletes
 * the file instead if an earlier write failed. */
static int install_temporary_file(struct store_fs *fs, int fd, const char *dir,
                                  const char *name)
{
    char from[STORE_PATH_SIZE], to[STORE_PATH_SIZE];
    int err;

    store_fs_join_path(from, dir, CHAPTERS_TEMPORARY);
    store_fs_join_path(to, dir, name);
    err = fs->err != 0 ? fs->err : file_sync_all(fs, fd, from);
    (void)close(fd); /* The file is synced or has already failed. */
    if (err == 0 && file_replace(from, to) != 0) {
        err = store_fs_report_errno(fs, "rename", from);
    }
    (void)unlink(from);
    return err != 0 ? err : file_sync_dir(fs, dir);
}

static int write_redactions_file(const struct redactor *redactor,
                                 struct retention *retention)
{
    struct eraser *eraser = eraser_create(redactor, retention, NULL);
    struct store_fs *fs = &eraser->reader.fs;
    struct buf *bytes = &eraser->copy;
    char path[STORE_PATH_SIZE];
    int fd, err;

    redactions_encode(&redactor->set, bytes);
    store_fs_join_path(path, retention->store->data_dir, CHAPTERS_TEMPORARY);
    err = file_make_dir(fs, retention->store->data_dir);
    err = err != 0 ? err : file_create(fs, path, O_WRONLY | O_TRUNC, &fd);
    if (err == 0) {
        /* A write error is recorded, and install_temporary_file() returns it.
         */
        (void)file_write(fs, fd, path, buf_bytes(bytes), 0);
        err = install_temporary_file(fs, fd, retention->store->data_dir,
                                     REDACTIONS_NAME);
    }
    return eraser_destroy(eraser, err);
}

/* Creates the link for has_replicated_link(). Errors are ignored, because a
 * missing link only prevents a rebuild. */
static void create_replicated_link(const struct retention *retention)
{
    char from[STORE_PATH_SIZE], to[STORE_PATH_SIZE];

    store_fs_join_path(from, retention->store->data_dir, REDACTIONS_NAME);
    store_fs_join_path(to, retention->store->data_dir, CHAPTERS_REPLICATED);
    (void)unlink(to);
    (void)!link(from, to);
}

static int save_if_changed(struct redactor *redactor,
                           struct retention *retention)
{
    if (!redactor->unsaved) {
        return 0;
    }
    if (write_redactions_file(redactor, retention) != 0) {
        return ERR_IO;
    }
    redactor->unsaved = false;
    redactor->file_is_replicated =
        redactions_are_in_list(&redactor->set, &redactor->replicated);
    if (redactor->file_is_replicated) {
        create_replicated_link(retention);
    }
    return 0;
}

void redactor_rebuild(struct redactor *redactor, struct retention *retention)
{
    const struct redaction_list *list = &redactor->replicated;
    zxid_t now = retention->now.zxid;

    /* Wait until the tree is at least as new as the file can be. */
    if (redactor->disabled_reason != corrupt_reason || now == 0 ||
        now < redactor->startup_zxid || now < retention->last_base) {
        return;
    }
    /* Leave the decision to the operator if the tree may lack a redaction,
     * because only deleting the history would keep its values hidden. */
    if (!redactor->file_is_replicated || list->count == 0 || list->first > 0) {
        return;
    }
    redactor->disabled_reason = NULL;
    redactor->unsaved = true;
    apply_replicated_redactions(redactor, retention);
    /* After a failure, which is logged, the next start rebuilds the file. */
    (void)save_if_changed(redactor, retention);
}

int redactor_add(struct redactor *redactor, struct retention *retention,
                 const struct redaction *redaction)
{
    add_redaction(redactor, retention, redaction);
    redactor->retry_ms = 0;
    return save_if_changed(redactor, retention);
}

static bool is_redacted(struct eraser *eraser, struct slice path, zxid_t mzxid)
{
    if (eraser->marks != NULL) {
        redactions_mark(eraser->marks, path, mzxid);
        return false;
    }
    return redactions_cover(&eraser->redactor->set, path, mzxid);
}

/* Notes that a value must be erased, and erases it in `copy` unless `copy` is
 * NULL. */
static void erase_value(struct eraser *eraser, struct stored_value value,
                        const uint8_t *original, uint8_t *copy)
{
    if (!slice_is_absent(value.data) && !value.erased) {
        eraser->found = true;
        if (copy != NULL) {
            stored_value_erase(&value, original, copy);
        }
    }
}

/* Calls erase_value() for the redacted values in a list of checkpoint records,
 * and updates their CRCs in `copy`. The list lies within `original`. */
static void erase_values_in_records(struct eraser *eraser, struct slice list,
                                    const uint8_t *original, uint8_t *copy)
{
    struct znode_record znode;
    struct record_entry entry;

    while (record_next(&list, &entry) == 0) {
        arena_reset(eraser->arena);
        if (slice_is_absent(entry.value) ||
            record_get_znode(&entry, eraser->arena, &znode) != 0 ||
            !is_redacted(eraser, znode.path, znode.mzxid)) {
            continue;
        }
        erase_value(eraser, stored_value_of_znode(entry.value), original, copy);
        if (copy != NULL) {
            uint8_t *value = copy + (entry.value.ptr - original);

            bytes_store32(value + entry.value.len,
                          crc32c(crc32c(0, entry.key),
                                 slice_make(value, entry.value.len)));
        }
    }
}

static void erase_values_in_txn(struct eraser *eraser, uint8_t *copy)
{
    const struct log_walk *walk = &eraser->reader.walk;
    struct slice rest = walk->payload;
    struct restore_part part;
    struct txn txn;
    bool multi;

    if (restore_part_decode(walk->payload, &part)) {
        erase_values_in_records(eraser, part.records, walk->payload.ptr, copy);
        return;
    }
    arena_reset(eraser->arena);
    if (txn_decode(walk->payload, eraser->arena, &txn) != 0) {
        return;
    }
    multi = txn.op == ZK_OP_MULTI;
    for (size_t i = 0; i < (multi ? txn.multi.count : 1); i++) {
        struct stored_value value = stored_value_next(&rest);

        if (is_redacted(eraser, txn_path(multi ? &txn.multi.ops[i] : &txn),
                        walk->zxid)) {
            erase_value(eraser, value, walk->payload.ptr, copy);
        }
    }
}

/* Returns the next valid item of a segment, skipping any corrupt parts. */
static enum log_item next_valid_item(struct log_walk *walk)
{
    enum log_item item;
    bool dirty;

    while ((item = log_walk_next(walk)) == LOG_BAD) {
        if (log_walk_skip_to_next_batch(walk, &dirty) != 0) {
            return walk->fs->err != 0 ? LOG_FAILED : LOG_END;
        }
    }
    return item;
}

static int search_segment(struct eraser *eraser, zxid_t first)
{
    int err = segment_reader_open(&eraser->reader, first);
    enum log_item item = LOG_BATCH;

    while (err == 0 && !eraser->found && item != LOG_END) {
        item = next_valid_item(&eraser->reader.walk);
        if (item == LOG_RECORD) {
            erase_values_in_txn(eraser, NULL);
        }
        err = item == LOG_FAILED ? ERR_IO : 0;
    }
    return err;
}

/* Appends the current log item to eraser->copy with redacted values erased.
 * Returns the item's new CRC, which continues from `chain`. */
static uint32_t copy_item(struct eraser *eraser, enum log_item item,
                          uint32_t chain)
{
    struct log_walk *walk = &eraser->reader.walk;
    size_t size = (size_t)(walk->offset - walk->item);
    uint8_t *to = buf_extend(&eraser->copy, size);

    if (item == LOG_BATCH) {
        walk->header.chain = chain;
        log_header_encode(&walk->header, walk->salt, to);
    } else {
        memcpy(to, walk->payload.ptr - LOG_RECORD_HEADER_SIZE, size);
        erase_values_in_txn(eraser, to + LOG_RECORD_HEADER_SIZE);
        bytes_store32(to, log_record_crc(chain, to, walk->payload.len));
    }
    return bytes_load32(to);
}

static int rewrite_segment(struct eraser *eraser, zxid_t first)
{
    struct segment_reader *reader = &eraser->reader;
    const char *dir = reader->segments->retained_dir;
    char path[STORE_PATH_SIZE];
    enum log_item item = LOG_BATCH;
    uint64_t written = 0;
    uint32_t chain = 0;
    int fd, err = segment_reader_open(reader, first);

    store_fs_join_path(path, dir, CHAPTERS_TEMPORARY);
    err = err != 0 ? err
                   : file_create(&reader->fs, path, O_WRONLY | O_TRUNC, &fd);
    if (err != 0) {
        return err;
    }
    while (item != LOG_END && reader->fs.err == 0) {
        item = next_valid_item(&reader->walk);
        if (item == LOG_BATCH || item == LOG_RECORD) {
            chain = copy_item(eraser, item, chain);
        }
        if (item == LOG_END || eraser->copy.len >= PIECE_BYTES) {
            /* A write error is recorded, and install_temporary_file() returns
             * it. */
            (void)file_write(&reader->fs, fd, path, buf_bytes(&eraser->copy),
                             written);
            written += eraser->copy.len;
            buf_clear(&eraser->copy);
        }
    }
    return install_temporary_file(&reader->fs, fd, dir,
                                  strrchr(reader->path, '/') + 1);
}

/* Copies a checkpoint file (run) to `writer` with redacted values erased. If
 * writer is NULL, only searches for such values. */
static int copy_checkpoint_file(struct eraser *eraser, struct run *run,
                                struct run_writer *writer)
{
    struct run_cursor cursor;
    int err = run_cursor_open(&cursor, &eraser->reader.fs, run);

    while (err == 0 && cursor.entry.key.len > 0) {
        buf_clear(&eraser->copy);
        buf_append(&eraser->copy, cursor.entry.raw);
        erase_values_in_records(eraser, cursor.entry.raw, cursor.entry.raw.ptr,
                                eraser->copy.data);
        err = writer == NULL
                  ? 0
                  : run_write_entry(writer, buf_bytes(&eraser->copy));
        err = err != 0 ? err : run_cursor_next(&cursor);
    }
    run_cursor_close(&cursor);
    return err;
}

static int rewrite_checkpoint_file(struct eraser *eraser, const char *dir,
                                   struct run *run)
{
    struct run_writer writer;
    struct run *written = NULL;
    int err = run_write_begin(&writer, &eraser->reader.fs, dir, run->kind,
                              run->number, 0);

    err = err != 0 ? err : copy_checkpoint_file(eraser, run, &writer);
    err = err != 0 ? err : run_write_end(&writer, &written);
    run_write_discard(&writer);
    run_unref(written);
    return err;
}

/* Searches the checkpoint files in dir for redacted values. If `rewrites` is
 * true, also rewrites the files that contain any. */
static int erase_values_in_checkpoint(struct eraser *eraser, const char *dir,
                                      bool rewrites)
{
    struct checkpoint_files *part = MEM_NEW(struct checkpoint_files);
    bool found = false;
    int err;

    memcpy(part->dir, dir, strlen(dir) + 1);
    err = checkpoint_files_open(part, &eraser->reader.fs);
    for (size_t i = 0; i < part->count && err == 0; i++) {
        eraser->found = false;
        err = copy_checkpoint_file(eraser, part->runs[i], NULL);
        if (err == 0 && eraser->found && rewrites) {
            err = rewrite_checkpoint_file(eraser, dir, part->runs[i]);
        }
        found = found || eraser->found;
    }
    eraser->found = found;
    checkpoint_files_close(part);
    mem_free(part);
    return err;
}

/* Erases redacted values from a chapter's base checkpoint. If there are any,
 * also deletes the index, because it contains their checksums and sizes. */
static int erase_values_in_base(const struct redactor *redactor,
                                struct retention *retention,
                                struct chapter *chapter)
{
    struct eraser *eraser = eraser_create(redactor, retention, &chapter->head);
    int err = erase_values_in_checkpoint(eraser, chapter->dir, true);

    if (eraser->found) {
        chapter_remove_index(chapter);
    }
    chapter->base_corrupt = err == ERR_CORRUPT;
    chapter->erased = err == 0 || chapter->base_corrupt;
    return eraser_destroy(eraser, chapter->base_corrupt ? 0 : err);
}

static int erase_values_in_segment(const struct redactor *redactor,
                                   struct retention *retention,
                                   struct known_segment *segment)
{
    struct eraser *eraser = NULL;
    int err = 0;

    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        if (c->head.generation != segment->generation ||
            !chapter_may_reach_segment(c, segment->first)) {
            continue;
        }
        if (eraser == NULL) {
            eraser = eraser_create(redactor, retention, &c->head);
            err = search_segment(eraser, segment->first);
        }
        if (eraser->found) {
            chapter_remove_index(c);
        }
    }
    if (eraser == NULL) {
        if (!retention->list_complete) {
            return ERR_IO;
        }
        /* No chapter needs the segment, so it is about to be deleted. */
        retention->keeps_unused_segments = false;
        segment->erased = UINT64_MAX;
        return 0;
    }
    if (err == 0 && eraser->found) {
        err = rewrite_segment(eraser, segment->first);
    }
    if (err == 0 || err == ERR_CORRUPT) {
        zxid_t last = eraser->reader.walk.last;

        segment->erased = last > segment->first ? last : segment->first;
        err = 0;
    }
    return eraser_destroy(eraser, err);
}

static int erase_next_file(const struct redactor *redactor,
                           struct retention *retention)
{
    for (struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        if (!c->erased) {
            return erase_values_in_base(redactor, retention, c) != 0 ? ERR_IO
                                                                     : ERR_BUSY;
        }
    }
    for (size_t i = 0; i < retention->segments.count; i++) {
        struct known_segment *segment = &retention->segments.items[i];

        /* Search the segments after the last redaction too, because the parts
         * of a restore contain older values. */
        if (segment->retained && segment->erased == 0) {
            return erase_values_in_segment(redactor, retention, segment) != 0
                       ? ERR_IO
                       : ERR_BUSY;
        }
    }
    return 0;
}

int redactor_erase_next_file(struct redactor *redactor,
                             struct retention *retention)
{
    int err;

    if (redactions_count(&redactor->set) == 0) {
        return 0;
    }
    if (retention->now.monotonic_ms < redactor->retry_ms) {
        return ERR_IO;
    }
    err = erase_next_file(redactor, retention);
    if (err != ERR_BUSY && redactor->disabled_reason == NULL &&
        save_if_changed(redactor, retention) != 0) {
        err = ERR_IO;
    }
    retention->changed = retention->changed || err != 0;
    if (err == ERR_IO) {
        redactor->retry_ms = retention->now.monotonic_ms + RETRY_MS;
    }
    return err;
}

/* Searches the store's current checkpoint and log for redacted values. Returns
 * true if a value was found or the search could not be completed. */
static bool search_store_for_redacted_values(const struct redactor *redactor,
                                             struct retention *retention,
                                             struct redactions *marks)
{
    const struct chapter *live = retention_current_chapter(retention);
    char dir[STORE_PATH_SIZE];
    struct eraser *eraser;
    bool has;

    if (live == NULL ||
        !checkpoint_dir_path(retention->fs, live->head.generation, dir)) {
        return true;
    }
    eraser = eraser_create(redactor, retention, &live->head);
    eraser->marks = marks;
    has = erase_values_in_checkpoint(eraser, dir, false) != 0 || eraser->found;
    for (size_t i = 0; i < retention->segments.count && !has; i++) {
        const struct known_segment *segment = &retention->segments.items[i];

        has = !segment->retained &&
              segment->generation == live->head.generation &&
              (search_segment(eraser, segment->first) != 0 || eraser->found);
    }
    (void)eraser_destroy(eraser, 0);
    return has;
}

bool redactor_store_has_values(const struct redactor *redactor,
                               struct retention *retention)
{
    return search_store_for_redacted_values(redactor, retention, NULL);
}

/* Removes the redactions that are no longer needed. Erasing a value from a file
 * is permanent, so a redaction is needed only while the value remains in a
 * store file that could later become part of the history. */
void redactor_prune(struct redactor *redactor, struct retention *retention)
{
    const struct redaction_list *list = &redactor->replicated;
    struct redactions *set = &redactor->set;
    bool complete;

    if (redactions_count(set) < redactor->prune_count ||
        redactor->disabled_reason != NULL ||
        retention->now.monotonic_ms < redactor->prune_ms) {
        return;
    }
    /* Keep the redactions that are still in the tree. Otherwise they would be
     * added again, which triggers a search of all files. */
    for (size_t i = 0; i < list->count; i++) {
        redactions_mark(set, list->items[i].path, list->items[i].zxid);
    }
    complete =
        retention->segments.count > 0 &&
        !search_store_for_redacted_values(redactor, retention, set) &&
        atomic_load(&retention->store->additions) == retention->additions;
    redactions_sweep(set, complete);
    redactor->prune_ms = retention->now.monotonic_ms + RETRY_MS;
    if (complete) {
        redactor->prune_count =
            max_size(PRUNE_COUNT_MIN, redactions_count(set) / 2 * 3);
        redactor->unsaved = true;
        /* Ignore errors, because the old file is still correct. */
        (void)save_if_changed(redactor, retention);
    }
}
