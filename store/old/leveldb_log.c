/* Checks a LevelDB log file for corruption, which LevelDB itself would silently
 * skip. */
#include <fcntl.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/err.h"
#include "store/old/leveldb_scan.h"

enum {
    BLOCK = 32768,
    /* A fragment header contains a masked CRC, a 16-bit length and a type. */
    HEADER = 7,
};

enum { TYPE_NONE, TYPE_FULL, TYPE_FIRST, TYPE_MIDDLE, TYPE_LAST };

struct leveldb_log_reader {
    const struct leveldb_log *log;
    /* The contents of the file, which is no larger than LevelDB's write
     * buffer. */
    struct buf file;
    struct buf record; /* The fragments of the current record read so far. */
    /* True between a TYPE_FIRST fragment and the matching TYPE_LAST. */
    bool inside;
    uint64_t complete_end; /* The file offset after the last complete record. */
};

struct fragment {
    uint8_t type;
    struct slice bytes;
    uint64_t next; /* The file offset of the next fragment. */
};

enum fragment_status { FRAGMENT_VALID, FRAGMENT_END, FRAGMENT_INVALID };

static int read_entire_file(const struct leveldb_log *log, struct buf *file)
{
    uint64_t size;
    size_t len = 0;
    int fd;
    int err = file_open(log->fs, log->path, O_RDONLY, &fd);

    if (err != 0) {
        return err;
    }
    err = file_size(log->fs, fd, log->path, &size);
    if (err == 0 && size > 0) {
        err = file_read(log->fs, fd, log->path, buf_extend(file, (size_t)size),
                        (size_t)size, 0, &len);
        file->len = len;
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return err;
}

uint32_t leveldb_load32(const uint8_t *p)
{
    return p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 |
           (uint32_t)p[3] << 24;
}

bool leveldb_crc_matches(struct slice bytes, uint32_t masked)
{
    uint32_t crc = crc32c(0, bytes);

    return ((crc >> 15) | (crc << 17)) + UINT32_C(0xa282ead8) == masked;
}

/* Parses and verifies the fragment at offset `at`. The type TYPE_NONE means
 * that the rest of the block is padding. */
static enum fragment_status read_fragment(const struct buf *file, uint64_t at,
                                          struct fragment *fragment)
{
    uint64_t block_end = at - at % BLOCK + BLOCK;
    const uint8_t *p;
    size_t len;

    if (at >= file->len) {
        /* Return early, because the buffer of an empty file has no valid
         * pointer. */
        return FRAGMENT_END;
    }
    p = file->data + at;
    fragment->next = block_end;
    fragment->type = TYPE_NONE;
    if (block_end - at < HEADER) {
        for (uint64_t i = at; i < block_end && i < file->len; i++) {
            if (file->data[i] != 0) {
                return FRAGMENT_INVALID;
            }
        }
        return FRAGMENT_VALID;
    }
    if (file->len - at < HEADER) {
        return FRAGMENT_INVALID;
    }
    len = p[4] | (size_t)p[5] << 8;
    fragment->type = p[6];
    if (fragment->type < TYPE_FULL || fragment->type > TYPE_LAST ||
        HEADER + len > block_end - at || HEADER + len > file->len - at ||
        !leveldb_crc_matches(slice_make(p + 6, 1 + len), leveldb_load32(p))) {
        return FRAGMENT_INVALID;
    }
    fragment->bytes = slice_make(p + HEADER, len);
    fragment->next = at + HEADER + len;
    return FRAGMENT_VALID;
}

/* Adds a fragment to the current record, and passes a completed record to the
 * callback. Sets *bad if the fragment is out of sequence. */
static int append_fragment(struct leveldb_log_reader *reader,
                           const struct fragment *fragment, bool *bad)
{
    bool begins = fragment->type == TYPE_FULL || fragment->type == TYPE_FIRST;
    bool ends = fragment->type == TYPE_FULL || fragment->type == TYPE_LAST;

    if (begins == reader->inside) {
        *bad = true;
        return 0;
    }
    if (begins) {
        buf_clear(&reader->record);
    }
    buf_append(&reader->record, fragment->bytes);
    reader->inside = !ends;
    if (!ends) {
        return 0;
    }
    reader->complete_end = fragment->next;
    return reader->log->found == NULL
               ? 0
               : reader->log->found(reader->log->arg,
                                    buf_bytes(&reader->record));
}

/* Returns true if another record begins after the invalid fragment at bad_at.
 * Further fragments of a torn record may follow, but a first fragment cannot.
 * The search starts where the invalid fragment claims to end, because its
 * length may be correct. */
static bool has_later_record(const struct leveldb_log_reader *reader,
                             uint64_t bad_at)
{
    const struct buf *file = &reader->file;
    uint64_t block = bad_at - bad_at % BLOCK;
    uint64_t at = block + BLOCK;

    if (file->len - bad_at >= HEADER) {
        const uint8_t *p = file->data + bad_at;

        at = bad_at + HEADER + (p[4] | (uint64_t)p[5] << 8);
        at = at < block + BLOCK ? at : block + BLOCK;
    }
    while (at < file->len) {
        struct fragment fragment;

        if (read_fragment(file, at, &fragment) != FRAGMENT_VALID) {
            at = at - at % BLOCK + BLOCK;
            continue;
        }
        if (fragment.type == TYPE_FULL || fragment.type == TYPE_FIRST) {
            return true;
        }
        at = fragment.next;
    }
    return false;
}

/* Verifies all records and detects a torn tail. Each write was synced before
 * the next one, so only the last record can be torn. An invalid record that is
 * followed by another record is reported as corruption. */
static int scan_records(struct leveldb_log_reader *reader,
                        struct leveldb_tail *tail)
{
    const struct leveldb_log *log = reader->log;
    uint64_t at = 0;
    bool bad = false;
    int err = 0;

    while (err == 0 && !bad) {
        struct fragment fragment;
        enum fragment_status found =
            read_fragment(&reader->file, at, &fragment);

        if (found == FRAGMENT_END) {
            break;
        }
        if (found == FRAGMENT_INVALID) {
            bad = true;
            break;
        }
        if (fragment.type != TYPE_NONE) {
            err = append_fragment(reader, &fragment, &bad);
        }
        if (!bad) {
            at = fragment.next;
        }
    }
    if (err != 0) {
        return err;
    }
    if (bad && (!log->last || has_later_record(reader, at))) {
        return store_fs_report_corruption(log->fs, log->path, at,
                                          "LevelDB record checksum mismatch");
    }
    if (!bad && reader->inside && !log->last) {
        return store_fs_report_corruption(log->fs, log->path,
                                          reader->complete_end,
                                          "truncated LevelDB record");
    }
    if (bad || reader->inside || at < reader->file.len) {
        tail->torn = true;
        tail->offset = reader->complete_end;
    }
    return 0;
}

int leveldb_log_scan(const struct leveldb_log *log, struct leveldb_tail *tail)
{
    struct leveldb_log_reader reader = {.log = log};
    int err = read_entire_file(log, &reader.file);

    tail->torn = false;
    if (err == 0) {
        err = scan_records(&reader, tail);
    }
    buf_deinit(&reader.file);
    buf_deinit(&reader.record);
    return err;
}
