/* Buffers the records of incoming checkpoints, and decides when to write them
 * to a delta file. */
#include "store/checkpoint.h"

#include <string.h>

#include "base/err.h"
#include "base/mem.h"

/* Changes are buffered until they reach 1/DELTA_SHARE of the size of the
 * checkpoint files, within the following bounds. */
#define DELTA_SHARE 64
#define DELTA_BYTES_MIN ((uint64_t)1 << 20)
#define DELTA_BYTES_MAX ((uint64_t)32 << 20)
/* If memory and disk space permit, the buffer may be BUFFER_FACTOR times as
 * large, so that fewer versions of frequently changed znodes are written and
 * merged. For a small tree, it may be as large as the files, up to
 * SMALL_TREE_BYTES. The buffer needs at most 1/SPACE_SHARE of the free space.
 */
#define BUFFER_FACTOR 8
#define SMALL_TREE_BYTES ((uint64_t)16 << 20)
#define SPACE_SHARE 16
/* The default size at which the buffered records of an incoming checkpoint are
 * moved to a temporary file. Even under the heaviest ordinary load, a
 * checkpoint is smaller than this. */
#define SPILL_BYTES ((size_t)40 << 20)
/* A restart replays the log at about one microsecond per transaction. To bound
 * the replay time even if few znodes change, a delta is written after TXNS_MIN
 * transactions, or after one transaction per TXNS_SHARE znodes if that is
 * more. */
#define TXNS_MIN 131072
#define TXNS_SHARE 4
/* The number of bytes to merge for each byte of new records. The factor ensures
 * that a merge finishes before the deltas have grown much. */
#define MERGE_FACTOR 8
#define MERGE_BYTES_MIN ((uint64_t)1 << 20)

int checkpoint_open(struct checkpoint *checkpoint, struct store_fs *fs,
                    const char *dir, uint32_t generation)
{
    int err;

    *checkpoint = (struct checkpoint){
        .fs = fs,
        .live.generation = generation,
        .spill_bytes = fs->checkpoint_bytes == 0 ? SPILL_BYTES
                                                 : fs->checkpoint_bytes / 4 * 5,
        .garbage = true,
    };
    memcpy(checkpoint->live.dir, dir, strlen(dir) + 1);
    err = checkpoint_files_open(&checkpoint->live, fs);
    checkpoint->marker = checkpoint->live.marker;
    return err;
}

void checkpoint_close(struct checkpoint *checkpoint)
{
    while (checkpoint->readers_count > 0) {
        checkpoint_read_close(checkpoint, checkpoint->readers[0].owner,
                              checkpoint->readers[0].id);
    }
    checkpoint_merge_abort(checkpoint);
    checkpoint_stage_abort(checkpoint);
    checkpoint_discard_incoming(checkpoint);
    checkpoint_files_close(&checkpoint->live);
    changes_clear(&checkpoint->changes);
    mem_free(checkpoint->readers);
    *checkpoint = (struct checkpoint){0};
}

/* Verifies the checkpoint records. If they include the marker record, which
 * summarizes the checkpoint, decodes it into *marker. */
static int verify_records(struct slice records, struct marker_record *marker)
{
    struct slice list = records;
    struct record_entry entry;
    int err;

    while ((err = record_next(&list, &entry)) == 0) {
        struct slice sealed = {entry.value.ptr, entry.value.len + 4};
        struct slice value;

        if (!slice_is_absent(entry.value) &&
            (record_verify_value(entry.key, sealed, &value) != 0 ||
             (slice_equal_text(entry.key, "m") &&
              record_get_marker(&entry, marker) != 0))) {
            return ERR_MALFORMED;
        }
    }
    return err == ERR_NOT_FOUND ? 0 : ERR_MALFORMED;
}

uint64_t checkpoint_stagger(const struct checkpoint *checkpoint,
                            uint64_t threshold)
{
    return threshold - threshold / 24 * (checkpoint->fs->server_id % 7);
}

static uint64_t share_of_files(const struct checkpoint *checkpoint)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < checkpoint->live.count; i++) {
        bytes += checkpoint->live.runs[i]->size / DELTA_SHARE;
    }
    return bytes < DELTA_BYTES_MAX ? bytes : DELTA_BYTES_MAX;
}

static uint64_t usual_delta_bytes(const struct checkpoint *checkpoint)
{
    return max_size(share_of_files(checkpoint), DELTA_BYTES_MIN);
}

/* Returns the size of the buffered changes at which they are flushed to a
 * delta. */
static uint64_t flush_threshold(const struct checkpoint *checkpoint)
{
    uint64_t limit = min_size(checkpoint->fs->checkpoint_bytes,
                              checkpoint->merge_space / SPACE_SHARE);
    uint64_t share = share_of_files(checkpoint);
    uint64_t small = min_size(DELTA_SHARE * share, SMALL_TREE_BYTES);

    limit = min_size(max_size(BUFFER_FACTOR * share, small), limit);
    return max_size(usual_delta_bytes(checkpoint),
                    checkpoint_stagger(checkpoint, limit));
}

/* Returns true if the buffered changes should be written to disk now. May
 * compact the buffer instead, if it consists mostly of superseded records. */
static bool should_flush(struct checkpoint *checkpoint)
{
    struct changes *changes = &checkpoint->changes;
    uint64_t txns = checkpoint->marker.znode_count / TXNS_SHARE;
    uint64_t bytes = flush_threshold(checkpoint);

    txns = checkpoint_stagger(checkpoint, txns > TXNS_MIN ? txns : TXNS_MIN);
    if (checkpoint->flush_requested ||
        checkpoint_is_mostly_obsolete(checkpoint) ||
        checkpoint->marker.zxid - checkpoint->live.marker.zxid >= txns) {
        return true;
    }
    if (changes->list.len < bytes) {
        return false;
    }
    changes_sort(changes);
    if (changes_bytes(changes) >= bytes / 2) {
        return true;
    }
    changes_compact(changes);
    return false;
}

/* Returns true if the last delta is small enough to be rewritten together with
 * the buffered changes. Rewriting bounds the number of deltas on a disk that is
 * too full for a merge. A delta that is part of a running merge must not be
 * rewritten. */
static bool has_small_delta(const struct checkpoint *checkpoint)
{
    const struct checkpoint_files *live = &checkpoint->live;

    return live->count > 1 && live->count > checkpoint->merge.count &&
           live->runs[live->count - 1]->size <
               usual_delta_bytes(checkpoint) / 2;
}

/* Loads a delta's records into the buffer, in front of the buffered changes,
 * which are newer. */
static int reload_delta(struct checkpoint *checkpoint, struct run *delta)
{
    struct changes all = {0};
    struct run_cursor cursor;
    int err = run_cursor_open(&cursor, checkpoint->fs, delta);

    while (err == 0 && cursor.entry.key.len > 0) {
        changes_add(&all, cursor.entry.raw);
        err = run_cursor_next(&cursor);
    }
    run_cursor_close(&cursor);
    changes_add(&all, buf_bytes(&checkpoint->changes.list));
    changes_clear(&checkpoint->changes);
    checkpoint->changes = all;
    return err;
}

static int write_changes_to_run(struct checkpoint *checkpoint)
{
    struct checkpoint_files *live = &checkpoint->live;
    uint64_t last = live->count == 0 ? 0 : live->runs[live->count - 1]->number;
    int err = 0;

    if (has_small_delta(checkpoint)) {
        err = reload_delta(checkpoint, live->runs[live->count - 1]);
        last--;
    }
    return err != 0 ? err
                    : checkpoint_write_run(live, checkpoint->fs, last + 1,
                                           &checkpoint->changes);
}

int checkpoint_flush(struct checkpoint *checkpoint)
{
    struct checkpoint_files *live = &checkpoint->live;
    int err = 0;

    if (checkpoint->incoming.complete) {
        err = checkpoint_write_spilled(checkpoint);
    } else if (checkpoint->changes.list.len == 0) {
        return 0;
    } else {
        err = write_changes_to_run(checkpoint);
    }
    if (err == 0) {
        live->marker = checkpoint->marker;
        checkpoint->flush_requested = false;
        changes_clear(&checkpoint->changes);
    }
    return err;
}

int checkpoint_write_part(struct checkpoint *checkpoint, struct slice records)
{
    struct checkpoint_incoming *incoming = &checkpoint->incoming;
    struct marker_record marker = {0};
    int err;

    if (verify_records(records, &marker) != 0 || marker.zxid != 0) {
        return ERR_MALFORMED;
    }
    changes_add(&incoming->changes, records);
    incoming->bytes += records.len;
    if (incoming->changes.list.len < checkpoint->spill_bytes) {
        return 0;
    }
    /* Flush the records of earlier checkpoints first. The records that are
     * about to be spilled to disk end up in a separate checkpoint file, which
     * must be newer. */
    err = checkpoint_flush(checkpoint);
    return err != 0 ? err : checkpoint_spill(checkpoint);
}

/* Adds the last part of a checkpoint to the parts that came before it. */
static void add_last_part(struct checkpoint *checkpoint, struct slice records)
{
    struct checkpoint_incoming *incoming = &checkpoint->incoming;

    if (incoming->spills_count > 0) {
        changes_add(&incoming->changes, records);
        incoming->complete = true;
        return;
    }
    if (checkpoint->changes.list.len == 0) {
        changes_clear(&checkpoint->changes);
        checkpoint->changes = incoming->changes;
        incoming->changes = (struct changes){0};
    } else {
        changes_update(&checkpoint->changes, buf_bytes(&incoming->changes.list),
                       flush_threshold(checkpoint));
    }
    changes_update(&checkpoint->changes, records, flush_threshold(checkpoint));
    checkpoint_discard_incoming(checkpoint);
}

int checkpoint_write(struct checkpoint *checkpoint, zxid_t zxid,
                     struct slice records)
{
    uint64_t bytes = MERGE_FACTOR * (checkpoint->incoming.bytes + records.len);
    struct marker_record marker = {0};
    int err = 0;

    if (verify_records(records, &marker) != 0 || marker.zxid == 0 ||
        marker.zxid != zxid) {
        return ERR_MALFORMED;
    }
    add_last_part(checkpoint, records);
    checkpoint->marker = marker;
    if (checkpoint->incoming.complete || should_flush(checkpoint)) {
        err = checkpoint_flush(checkpoint);
    }
    if (err == 0) {
        err = checkpoint_merge(
            checkpoint, bytes > MERGE_BYTES_MIN ? bytes : MERGE_BYTES_MIN);
    }
    return err;
}
