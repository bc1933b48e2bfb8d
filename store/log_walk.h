/* Iterates over the items of a log segment and verifies their checksums. The
 * iterator is used for the scan at startup, to read records for learners, to
 * find a truncation point, and by corral-dump.
 *
 * An item is either a batch header (a CRC, LOG_MAGIC and other fields;
 * LOG_HEADER_SIZE bytes in total) or a record (a CRC, the length, the zxid, the
 * payload, and zero padding to a multiple of 8 bytes). A batch header can be
 * verified on its own. A record's CRC continues the CRC of the preceding item,
 * so that the items form a chain. See docs/internals/disk-format.md for
 * details. */
#ifndef CORRAL_STORE_LOG_WALK_H
#define CORRAL_STORE_LOG_WALK_H

#include "base/buf.h"
#include "proto/zxid.h"
#include "store/store_fs.h"

/* Identifies a batch header. It is larger than any valid record length, which
 * occupies the same position in a record. */
#define LOG_MAGIC UINT32_C(0xc0bba1ed)
enum { LOG_HEADER_SIZE = 48, LOG_RECORD_HEADER_SIZE = 16 };
#define LOG_PAYLOAD_MAX UINT32_C(0x40000000)

struct log_header {
    uint64_t number; /* The batch's sequence number. */
    zxid_t committed, checkpoint;
    zxid_t before; /* The zxid of the last record before the batch. */
    uint32_t generation, chain;
};

enum log_item { LOG_BATCH, LOG_RECORD, LOG_END, LOG_BAD, LOG_FAILED };

#define LOG_RECORDS_MISSING "log records are missing at this offset"

struct log_walk {
    struct store_fs *fs;
    const char *path;
    int fd;
    uint64_t end;    /* The file offset at which the walk stops. */
    uint64_t offset; /* The file offset of the next item. */
    uint64_t salt;
    uint32_t generation;
    /* True if the next batch header must continue from the preceding data, as
     * recorded in `chain`, `number` and `last`. */
    bool linked;
    uint32_t chain;  /* The CRC of the last item. */
    uint64_t number; /* The sequence number of the last batch. */
    zxid_t last;     /* The zxid of the last record. */
    /* The following fields describe the item that log_walk_next() found. */
    uint64_t item; /* The item's file offset. */
    /* The item's size, or the size of its header if the length is invalid. */
    size_t item_size;
    const char *reason; /* Why the item is invalid, after LOG_BAD. */
    /* True, after LOG_BAD, if the item is intact but out of sequence, and
     * therefore is not a torn write. */
    bool misplaced;
    struct log_header header;
    zxid_t zxid;
    /* The record's payload, which is valid until the next call. */
    struct slice payload;
    /* A read buffer that holds the part of the file around `offset`. */
    struct buf window;
    uint64_t window_at;
    size_t window_len;
};

/* Opens a segment for reading up to the offset `end`, or to the end of the file
 * if `end` is 0. Returns 0 or ERR_IO. */
int log_walk_open(struct log_walk *walk, struct store_fs *fs, const char *path,
                  uint64_t end);
void log_walk_close(struct log_walk *walk);
/* Reads and verifies the next item. Returns LOG_END at the end of the data,
 * LOG_BAD for an invalid item, and LOG_FAILED after an I/O error. */
enum log_item log_walk_next(struct log_walk *walk);
/* Like log_walk_next(), for a segment whose data is known to extend to the
 * offset `end`. Returns LOG_BAD if the data ends earlier. */
enum log_item log_walk_next_until(struct log_walk *walk, uint64_t end);
/* Searches for a valid batch header with a higher sequence number after LOG_BAD
 * or LOG_END, ignoring the CRC chain. Returns 0 if the walk can continue at
 * such a header, ERR_NOT_FOUND if there is none, or ERR_IO. Sets *dirty to true
 * if any skipped byte is nonzero. */
int log_walk_skip_to_next_batch(struct log_walk *walk, bool *dirty);
/* Determines whether the item that was rejected with LOG_BAD can be part of an
 * interrupted write, which leaves zeros in place of the unwritten bytes.
 * Returns 0 or ERR_IO. */
int log_walk_is_torn(struct log_walk *walk, bool *torn);

void log_header_encode(const struct log_header *header, uint64_t salt,
                       uint8_t *to);
/* Returns the CRC of an encoded record with a payload of len bytes, continuing
 * from `chain`, the CRC of the preceding item. */
uint32_t log_record_crc(uint32_t chain, const uint8_t *record, size_t len);
static inline size_t log_record_size(size_t payload_len)
{
    return LOG_RECORD_HEADER_SIZE + ((payload_len + 7) & ~(size_t)7);
}

#endif
