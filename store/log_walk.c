/* Iterates over the batch headers and records of a log segment, and verifies
 * their checksums. */
#include "store/log_walk.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"

enum {
    WINDOW = 256 * 1024,
    SECTOR = 512, /* The smallest unit that a disk writes. */
};

int log_walk_open(struct log_walk *walk, struct store_fs *fs, const char *path,
                  uint64_t end)
{
    uint64_t size;
    int err;

    *walk = (struct log_walk){.fs = fs, .path = path};
    err = file_open(fs, path, O_RDONLY, &walk->fd);
    if (err == 0) {
        err = file_size(fs, walk->fd, path, &size);
        if (err != 0) {
            (void)close(walk->fd); /* Nothing was written, so ignore errors. */
            walk->fd = -1;
        } else {
            walk->end = end == 0 || end > size ? size : end;
        }
    }
    return err;
}

void log_walk_close(struct log_walk *walk)
{
    if (walk->fd >= 0) {
        (void)close(walk->fd); /* Nothing was written, so ignore errors. */
    }
    walk->fd = -1;
    buf_deinit(&walk->window);
}

static enum log_item reject_item(struct log_walk *walk, const char *reason)
{
    walk->reason = reason;
    return LOG_BAD;
}

/* Points *bytes at the file range [at, at + len), reading it into the buffer if
 * necessary. The range must not extend beyond walk->end. */
static int buffer_file_range(struct log_walk *walk, uint64_t at, size_t len,
                             const uint8_t **bytes)
{
    size_t want = max_size(len, WINDOW);
    int err;

    CHECK(at + len <= walk->end);
    if (at < walk->window_at || at + len > walk->window_at + walk->window_len) {
        if (want > walk->end - at) {
            want = (size_t)(walk->end - at);
        }
        buf_clear(&walk->window);
        err = file_read(walk->fs, walk->fd, walk->path,
                        buf_extend(&walk->window, want), want, at,
                        &walk->window_len);
        if (err == 0 && walk->window_len < len) {
            errno = EIO; /* The file has shrunk since it was opened. */
            err = store_fs_report_errno(walk->fs, "read", walk->path);
        }
        walk->window_at = at;
        if (err != 0) {
            walk->window_len = 0;
            return err;
        }
    }
    *bytes = walk->window.data + (at - walk->window_at);
    return 0;
}

static uint32_t header_crc(const uint8_t *header, uint64_t salt)
{
    uint8_t seed[8];

    bytes_store64(seed, salt);
    return crc32c(crc32c(0, slice_make(seed, sizeof(seed))),
                  slice_make(header + 4, LOG_HEADER_SIZE - 4));
}

static bool header_decode(const uint8_t *from, uint64_t salt,
                          struct log_header *header)
{
    *header = (struct log_header){
        .number = bytes_load64(from + 8),
        .committed = bytes_load64(from + 16),
        .checkpoint = bytes_load64(from + 24),
        .before = bytes_load64(from + 32),
        .generation = bytes_load32(from + 40),
        .chain = bytes_load32(from + 44),
    };
    return header_crc(from, salt) == bytes_load32(from);
}

static enum log_item parse_batch_header(struct log_walk *walk)
{
    const uint8_t *bytes;

    if (walk->end - walk->offset < LOG_HEADER_SIZE) {
        return reject_item(walk,
                           "the header of a group of log records is truncated");
    }
    walk->item_size = LOG_HEADER_SIZE;
    if (buffer_file_range(walk, walk->offset, LOG_HEADER_SIZE, &bytes) != 0) {
        return LOG_FAILED;
    }
    if (!header_decode(bytes, walk->salt, &walk->header)) {
        return reject_item(
            walk, "checksum mismatch in the header of a group of log records");
    }
    walk->misplaced = true;
    if (walk->header.generation != walk->generation) {
        return reject_item(
            walk, "the records at this offset belong to another transaction "
                  "log, such as an earlier log of this server");
    }
    if (walk->linked && (walk->header.number != walk->number + 1 ||
                         walk->header.chain != walk->chain ||
                         walk->header.before != walk->last)) {
        return reject_item(walk, "the records at this offset do not continue "
                                 "from the preceding records");
    }
    walk->misplaced = false;
    walk->linked = true;
    walk->number = walk->header.number;
    walk->last = walk->header.before;
    walk->chain = bytes_load32(bytes);
    walk->offset += LOG_HEADER_SIZE;
    return LOG_BATCH;
}

uint32_t log_record_crc(uint32_t chain, const uint8_t *record, size_t len)
{
    return crc32c(chain,
                  slice_make(record + 4, LOG_RECORD_HEADER_SIZE - 4 + len));
}

static enum log_item parse_record(struct log_walk *walk, uint32_t len)
{
    size_t size = log_record_size(len);
    const uint8_t *bytes;
    uint32_t crc;

    walk->item_size = size;
    if (buffer_file_range(walk, walk->offset, size, &bytes) != 0) {
        return LOG_FAILED;
    }
    crc = log_record_crc(walk->chain, bytes, len);
    walk->zxid = bytes_load64(bytes + 8);
    if (!walk->linked) {
        return reject_item(walk,
                           "a log record appears where a header was expected");
    }
    if (crc != bytes_load32(bytes) ||
        !slice_is_zero(slice_make(bytes + LOG_RECORD_HEADER_SIZE + len,
                                  size - LOG_RECORD_HEADER_SIZE - len))) {
        return reject_item(walk, "record checksum mismatch");
    }
    if (walk->zxid <= walk->last) {
        walk->misplaced = true;
        return reject_item(walk, "zxid is out of order");
    }
    walk->payload = slice_make(bytes + LOG_RECORD_HEADER_SIZE, len);
    walk->chain = crc;
    walk->last = walk->zxid;
    walk->offset += size;
    return LOG_RECORD;
}

enum log_item log_walk_next(struct log_walk *walk)
{
    const uint8_t *bytes;
    uint32_t len;

    walk->item = walk->offset;
    walk->item_size = LOG_RECORD_HEADER_SIZE;
    walk->misplaced = false;
    if (walk->end - walk->offset < LOG_RECORD_HEADER_SIZE) {
        return LOG_END;
    }
    if (buffer_file_range(walk, walk->offset, LOG_RECORD_HEADER_SIZE, &bytes) !=
        0) {
        return LOG_FAILED;
    }
    len = bytes_load32(bytes + 4);
    if (len == LOG_MAGIC) {
        return parse_batch_header(walk);
    }
    if (slice_is_zero(slice_make(bytes, LOG_RECORD_HEADER_SIZE))) {
        return LOG_END;
    }
    if (len > LOG_PAYLOAD_MAX ||
        log_record_size(len) > walk->end - walk->offset) {
        return reject_item(walk, "invalid record length");
    }
    return parse_record(walk, len);
}

enum log_item log_walk_next_until(struct log_walk *walk, uint64_t end)
{
    enum log_item item = log_walk_next(walk);

    return item == LOG_END && walk->offset < end
               ? reject_item(walk, LOG_RECORDS_MISSING)
               : item;
}

/* Searches for the next valid batch header at offsets that are multiples of 8,
 * because headers are aligned. A client cannot forge a header in a znode's
 * data, because the header's CRC is seeded with the log's secret salt. */
int log_walk_skip_to_next_batch(struct log_walk *walk, bool *dirty)
{
    uint64_t at = walk->item;
    /* Skip the current item, which has already been checked. */
    uint64_t first = walk->item + 8;
    bool linked = walk->linked;

    *dirty = false;
    while (walk->end - at >= 8) {
        off_t data = lseek(walk->fd, (off_t)at, SEEK_DATA);
        const uint8_t *bytes;
        uint64_t stop;

        if (data < 0 && errno == ENXIO) {
            /* The rest of the file is a hole, which reads as zeros. */
            return ERR_NOT_FOUND;
        }
        if (data > (off_t)at) {
            at = (uint64_t)data & ~UINT64_C(7);
        }
        if (at >= walk->end) {
            return ERR_NOT_FOUND;
        }
        stop = walk->end - at < WINDOW ? walk->end : at + WINDOW;
        if (buffer_file_range(walk, at, (size_t)(stop - at), &bytes) != 0) {
            return ERR_IO;
        }
        for (; stop - at >= 8; at += 8, bytes += 8) {
            struct log_header header;

            if (bytes_load64(bytes) == 0) {
                continue;
            }
            *dirty = true;
            if (at < first || bytes_load32(bytes + 4) != LOG_MAGIC) {
                continue;
            }
            if (stop - at < LOG_HEADER_SIZE && stop < walk->end) {
                /* The header crosses the end of the buffer, so reload from
                 * here. */
                break;
            }
            if (stop - at >= LOG_HEADER_SIZE &&
                header_decode(bytes, walk->salt, &header) &&
                header.generation == walk->generation &&
                (!linked || header.number > walk->number)) {
                walk->offset = at;
                walk->linked = false;
                return 0;
            }
        }
        if (stop == walk->end) {
            return ERR_NOT_FOUND;
        }
    }
    return ERR_NOT_FOUND;
}

int log_walk_is_torn(struct log_walk *walk, bool *torn)
{
    uint64_t end = walk->item + walk->item_size + SECTOR - 1;
    size_t last = walk->item_size - 1;
    const uint8_t *bytes;
    size_t len;

    /* Read from the item to the end of its last sector. */
    end -= end % SECTOR;
    len = (size_t)((end < walk->end ? end : walk->end) - walk->item);
    if (buffer_file_range(walk, walk->item, len, &bytes) != 0) {
        return ERR_IO;
    }
    /* The write may lack its beginning, its end, or any whole sector. */
    *torn =
        bytes[0] == 0 || slice_is_zero(slice_make(bytes + last, len - last));
    for (size_t at = SECTOR - walk->item % SECTOR; at < len && !*torn;
         at += SECTOR) {
        *torn =
            slice_is_zero(slice_make(bytes + at, min_size(len - at, SECTOR)));
    }
    return 0;
}

void log_header_encode(const struct log_header *header, uint64_t salt,
                       uint8_t *to)
{
    bytes_store32(to + 4, LOG_MAGIC);
    bytes_store64(to + 8, header->number);
    bytes_store64(to + 16, header->committed);
    bytes_store64(to + 24, header->checkpoint);
    bytes_store64(to + 32, header->before);
    bytes_store32(to + 40, header->generation);
    bytes_store32(to + 44, header->chain);
    bytes_store32(to, header_crc(to, salt));
}
