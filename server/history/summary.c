/* Reads a chapter's log to verify and summarize it. */
#include "server/history/summary.h"

#include "base/err.h"
#include "base/mem.h"
#include "proto/path.h"
#include "proto/txn.h"
#include "store/checkpoint.h"

/* The amount of log that one call reads, which takes about 10 ms. */
#define SLICE_BYTES ((size_t)8 << 20)
#define ARENA_SIZE ((size_t)16 << 10)
/* The average space in the compressed index for a checkpoint record, and for
 * each kind of change excluding the path, as measured for sets, creates and
 * locks. There is no safety margin, because an estimate that is too high
 * shortens the retention window of every server. */
#define RECORD_INDEX_BYTES 150
#define UPDATE_INDEX_BYTES 95
#define CREATE_INDEX_BYTES 125
#define DELETE_INDEX_BYTES 25

static int count_base(struct chapter_summary *summary, const char *dir,
                      struct store_fs *fs)
{
    struct checkpoint_files *files = MEM_NEW(struct checkpoint_files);
    int err;

    memcpy(files->dir, dir, strlen(dir) + 1);
    err = checkpoint_files_open(files, fs);
    for (size_t i = 0; err == 0 && i < files->count; i++) {
        summary->records += files->runs[i]->records;
    }
    summary->table_bytes = summary->records * RECORD_INDEX_BYTES;
    checkpoint_files_close(files);
    mem_free(files);
    return err;
}

/* A new name is stored in several keys, whereas the rest of a path repeats and
 * therefore compresses well. */
static uint64_t estimate_table_bytes(const struct txn *op)
{
    struct slice path = txn_path(op);

    if (op->op == ZK_OP_CREATE || op->op == ZK_OP_DELETE) {
        return (op->op == ZK_OP_CREATE ? CREATE_INDEX_BYTES
                                       : DELETE_INDEX_BYTES) +
               3 * path_name(path).len + path.len / 4;
    }
    return op->op == ZK_OP_SET_DATA || op->op == ZK_OP_SET_ACL
               ? UPDATE_INDEX_BYTES + path.len / 4
               : 0;
}

static void add_txn(struct chapter_summary *summary, const struct txn *txn)
{
    summary->records += txn->op == ZK_OP_MULTI ? txn->multi.count : 1;
    summary->table_bytes += estimate_table_bytes(txn);
    for (size_t i = 0; txn->op == ZK_OP_MULTI && i < txn->multi.count; i++) {
        summary->table_bytes += estimate_table_bytes(&txn->multi.ops[i]);
    }
    summary->time_last_ms = txn->time_ms;
    if (txn->time_ms < summary->time_min_ms) {
        summary->time_min_ms = txn->time_ms;
    }
    if (txn->time_ms > summary->time_max_ms) {
        summary->time_max_ms = txn->time_ms;
    }
}

static int add_records(struct chapter_summary *summary,
                       struct segment_reader *reader, zxid_t last)
{
    struct arena *arena = arena_create(ARENA_SIZE);
    int err = 0;

    for (size_t bytes = 0; bytes < SLICE_BYTES && summary->zxid < last;
         bytes += log_record_size(reader->walk.payload.len)) {
        struct txn txn;

        arena_reset(arena);
        if (segment_reader_next(reader) != 0 || reader->last > last ||
            txn_decode(reader->walk.payload, arena, &txn) != 0 ||
            txn.op == ZK_OP_RESTORE) {
            err = ERR_CORRUPT;
            break;
        }
        add_txn(summary, &txn);
        summary->zxid = reader->last;
    }
    summary->log = segment_reader_position(reader);
    arena_destroy(arena);
    return err;
}

/* Adds the extra space for the newest part of the index, which LevelDB keeps
 * uncompressed in a write-ahead log. On average, that log is half full, and a
 * table would need a third of the space. */
uint64_t summary_index_bytes(const struct chapter_summary *summary)
{
    uint64_t extra = 2 * summary->table_bytes;
    uint64_t extra_max = INDEX_WRITE_BUFFER_BYTES / 3;

    return summary->table_bytes + (extra < extra_max ? extra : extra_max);
}

int summary_update(struct chapter_summary *summary, const char *dir,
                   const struct chapter_head *head, struct segments *segments,
                   zxid_t last)
{
    struct segment_reader *reader;
    int err = 0;

    if (summary->failed || (summary->has_base && summary->zxid >= last)) {
        return 0;
    }
    reader = MEM_NEW(struct segment_reader);
    if (!summary->has_base) {
        *summary = (struct chapter_summary){.has_base = true,
                                            .zxid = head->base,
                                            .time_min_ms = INT64_MAX,
                                            .time_max_ms = INT64_MIN};
        err = count_base(summary, dir, &reader->fs);
    }
    segment_reader_init(reader, segments, head, summary->zxid);
    if (summary->log.segment != 0 &&
        segment_reader_resume(reader, &summary->log) != 0) {
        /* Search for the next record instead, because a redaction changes the
         * checksums in a segment. */
        segment_reader_deinit(reader);
        segment_reader_init(reader, segments, head, summary->zxid);
    }
    summary->failed = err != 0 || add_records(summary, reader, last) != 0;
    segment_reader_deinit(reader);
    mem_free(reader);
    return summary->failed || summary->zxid >= last ? 0 : ERR_BUSY;
}
