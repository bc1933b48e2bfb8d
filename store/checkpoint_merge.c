/* Incrementally merges the base and the deltas of the checkpoint into a new
 * base. */
#include "base/err.h"
#include "base/log.h"
#include "store/checkpoint.h"

/* A merge is due when the deltas are about as large as the base. Half as much
 * is enough unless the free space and the limit of the history are these
 * multiples of the base, because both must hold the larger files. In a smaller
 * history, these files would displace up to a third of the transactions. */
#define AMPLE_SPACE_FACTOR 8
#define AMPLE_HISTORY_FACTOR 9
/* Such a merge is postponed if it would reclaim little space, until there are
 * this many runs. Each run needs a descriptor and slows down a restart. */
#define POSTPONE_RUNS_MAX 48
/* A merge reclaims little space if the obsolete records number at most
 * 1/OBSOLETE_SHARE of the current records. */
#define OBSOLETE_SHARE 4
/* A merge is also due when the tree needs less than 1/SPARSE_SHARE of the size
 * of the checkpoint files. */
#define SPARSE_SHARE 2
#define SPARSE_BYTES_MIN ((uint64_t)1 << 20)
/* The number of bytes by which checkpoint_merge_up_to() advances a merge. */
#define CLEANUP_STEP_BYTES ((uint64_t)16 << 20)

bool checkpoint_is_mostly_obsolete(const struct checkpoint *checkpoint)
{
    const struct checkpoint_files *live = &checkpoint->live;
    uint64_t need = checkpoint->tree_bytes;
    uint64_t have = 0;

    if (need == 0 || checkpoint->merge.count > 0 ||
        (need > checkpoint->merge_space &&
         need > checkpoint->merge_space_transient) ||
        (checkpoint->merge_failed > 0 &&
         need > checkpoint->merge_failed / 8 * 7)) {
        return false;
    }
    for (size_t i = 0; i < live->count; i++) {
        have += live->runs[i]->estimate;
    }
    return have >= SPARSE_SHARE * need + SPARSE_BYTES_MIN;
}

/* Returns true if a merge would reclaim little space, as when the deltas mostly
 * add new znodes. Checks the size as well as the number of records, because a
 * few obsolete records can be very large. */
static bool is_mostly_current(const struct checkpoint *checkpoint)
{
    const struct checkpoint_files *live = &checkpoint->live;
    uint64_t current = live->marker.znode_count + live->marker.session_count;
    uint64_t records = 0, bytes = 0;

    for (size_t i = 0; i < live->count; i++) {
        records += live->runs[i]->records;
        bytes += live->runs[i]->size;
    }
    return records <= current + current / OBSOLETE_SHARE &&
           bytes <= checkpoint->tree_bytes;
}

/* Returns the size of the deltas at which a merge is due. */
static uint64_t merge_threshold(const struct checkpoint *checkpoint)
{
    uint64_t base = checkpoint->live.runs[0]->size;
    uint64_t history = checkpoint->history_bytes_max;
    bool ample = checkpoint->merge_space / AMPLE_SPACE_FACTOR >= base &&
                 (history == 0 || history / AMPLE_HISTORY_FACTOR >= base);

    return ample ? checkpoint_stagger(checkpoint, base) : base / 2;
}

/* Returns true if the deltas are large enough to be merged, the merge is worth
 * its writes, and the result is certain to fit into the available disk space.
 * If `forced` is true, only the disk space matters. */
static bool merge_is_due(const struct checkpoint *checkpoint, bool forced)
{
    const struct checkpoint_files *live = &checkpoint->live;
    uint64_t deltas = 0;

    for (size_t i = 1; i < live->count; i++) {
        deltas += live->runs[i]->size;
    }
    if (deltas == 0 || live->runs[0]->size + deltas > checkpoint->merge_space) {
        return false;
    }
    return forced || (deltas >= merge_threshold(checkpoint) &&
                      (live->count >= POSTPONE_RUNS_MAX ||
                       !is_mostly_current(checkpoint)));
}

static int begin_merge(struct checkpoint *checkpoint, bool sparse)
{
    struct checkpoint_merge *merge = &checkpoint->merge;
    const struct checkpoint_files *live = &checkpoint->live;
    uint64_t size = sparse ? checkpoint->tree_bytes : 0;
    int err;

    for (size_t i = 0; i < live->count && !sparse; i++) {
        size += live->runs[i]->size;
    }
    merge->count = live->count;
    merge->estimate = checkpoint->tree_bytes;
    merge->at_once = size > checkpoint->merge_space;
    merge->size_max = merge->at_once ? checkpoint->merge_space_transient
                                     : checkpoint->merge_space;
    err = run_write_begin(&merge->to, checkpoint->fs, live->dir, RUN_BASE,
                          live->runs[live->count - 1]->number, size);
    return err != 0 ? err
                    : run_merge_open(&merge->from, checkpoint->fs, live->runs,
                                     live->count);
}

void checkpoint_merge_abort(struct checkpoint *checkpoint)
{
    struct checkpoint_merge *merge = &checkpoint->merge;

    run_merge_close(&merge->from);
    if (merge->count > 0) {
        run_write_discard(&merge->to);
    }
    merge->count = 0;
}

static int finish_merge(struct checkpoint *checkpoint)
{
    struct checkpoint_merge *merge = &checkpoint->merge;
    size_t count = merge->count;
    uint64_t estimate = merge->estimate;
    struct run *run;
    int err = run_write_end(&merge->to, &run);

    if (err != 0) {
        return err;
    }
    run->estimate = estimate > 0 ? estimate : run->size;
    checkpoint->merge_failed = 0;
    checkpoint_merge_abort(checkpoint);
    return checkpoint_replace_runs(&checkpoint->live, checkpoint->fs, count,
                                   run);
}

/* Implements checkpoint_merge(). If `forced` is true, starts a merge even if
 * none is due. */
static int advance_merge(struct checkpoint *checkpoint, uint64_t bytes,
                         bool forced)
{
    struct checkpoint_merge *merge = &checkpoint->merge;
    const struct run_entry *entry;
    int err = 0;

    if (merge->count == 0) {
        /* Require at least one delta, because merging only a base would produce
         * a file with the same name as its input. */
        bool sparse = checkpoint->live.count > 1 &&
                      checkpoint_is_mostly_obsolete(checkpoint);

        if (!sparse && !merge_is_due(checkpoint, forced)) {
            return 0;
        }
        err = begin_merge(checkpoint, sparse);
    }
    while (err == 0 && (bytes > 0 || merge->at_once) &&
           (entry = run_merge_entry(&merge->from)) != NULL) {
        bytes -= entry->raw.len < bytes ? entry->raw.len : bytes;
        err = run_write_entry(&merge->to, entry->raw);
        err = err != 0 ? err : run_merge_next(&merge->from);
        if (err == 0 && merge->to.at > merge->size_max) {
            /* The output has exceeded its size limit, so treat the disk as
             * full. */
            err = ERR_BUSY;
        }
    }
    if (err == 0 && run_merge_entry(&merge->from) == NULL) {
        err = finish_merge(checkpoint);
    }
    if (err != 0) {
        checkpoint_merge_abort(checkpoint);
    }
    if (err == ERR_BUSY) {
        checkpoint->merge_failed = checkpoint->tree_bytes;
    }
    /* Running out of space is not an error, because the old runs are still
     * valid. */
    return err == ERR_BUSY ? 0 : err;
}

int checkpoint_merge(struct checkpoint *checkpoint, uint64_t bytes)
{
    return advance_merge(checkpoint, bytes, false);
}

int checkpoint_merge_up_to(struct checkpoint *checkpoint, zxid_t zxid,
                           zxid_t *base_zxid)
{
    struct checkpoint_files base = checkpoint->live;
    size_t runs = checkpoint->live.count;
    int err;

    base.count = min_size(base.count, 1);
    base.marker.zxid = 0;
    err = checkpoint_read_marker(&base, checkpoint->fs);
    *base_zxid = base.marker.zxid;
    if (err != 0 || *base_zxid >= zxid) {
        return err;
    }
    err = advance_merge(checkpoint, CLEANUP_STEP_BYTES, true);
    /* Only a lack of space leaves deltas unmerged with no merge running. */
    if (err == 0 && runs > 1 && checkpoint->live.count == runs &&
        checkpoint->merge.count == 0 && checkpoint->merge_warned_zxid != zxid) {
        checkpoint->merge_warned_zxid = zxid;
        log_event(LOG_WARN, "redaction_postponed",
                  "zxid=0x%llx reason=\"cannot remove redacted values from the "
                  "checkpoint because a second copy of the checkpoint does not "
                  "fit on the disk; free some space in dataDir\"",
                  (unsigned long long)zxid);
    }
    return err;
}
