/* Implements the streaming parser for Apache ZooKeeper's transaction log
 * files. */
#include "proto/apache/log.h"

#include <inttypes.h>
#include <zlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/jute.h"

#define MAGIC 0x5a4b4c47 /* "ZKLG" */
#define END_MARK 0x42

enum {
    VERSION = 2,
    HEADER_SIZE = 16,
    HEAD_SIZE = 12, /* Record header: a 64-bit checksum and a 32-bit length. */
    TXN_SIZE_MIN = 32 /* The size of a TxnHeader. */
};

enum log_parse_phase {
    PHASE_HEADER,
    PHASE_RECORDS,
    /* No valid record starts here, so only zero padding should follow. */
    PHASE_PADDING,
    /* Nonzero bytes follow the last valid record: a torn write or
     * corruption. */
    PHASE_INVALID_TAIL,
    PHASE_END,
};

struct apache_log {
    enum log_parse_phase phase;
    struct buf input;
    size_t at;
    uint64_t offset; /* File offset of the first byte in `input`. */
    uint64_t end;    /* File offset of the end of the last valid record. */
    bool ended;
    bool torn;
};

struct apache_log *apache_log_create(void)
{
    return MEM_NEW(struct apache_log);
}

void apache_log_destroy(struct apache_log *log)
{
    if (log != NULL) {
        buf_deinit(&log->input);
        mem_free(log);
    }
}

void apache_log_feed(struct apache_log *log, struct slice bytes)
{
    size_t left = log->input.len - log->at;

    if (log->at > left) {
        memmove(log->input.data, log->input.data + log->at, left);
        log->input.len = left;
        log->offset += log->at;
        log->at = 0;
    }
    buf_append(&log->input, bytes);
}

void apache_log_feed_end(struct apache_log *log)
{
    log->ended = true;
}

enum apache_log_end apache_log_end_status(const struct apache_log *log,
                                          uint64_t *offset)
{
    *offset = log->end;
    return log->torn ? APACHE_LOG_TORN : APACHE_LOG_COMPLETE;
}

static struct slice unread_bytes(const struct apache_log *log)
{
    return slice_after(buf_bytes(&log->input), log->at);
}

/* Parses the file header. An empty file is valid, because ZooKeeper may have
 * created the file without writing to it yet. */
static int read_header(struct apache_log *log, struct apache_error *error)
{
    struct slice bytes = unread_bytes(log);
    struct jute_reader reader;
    int32_t version;

    if (bytes.len < HEADER_SIZE) {
        if (log->ended) {
            log->torn = bytes.len > 0;
            log->phase = PHASE_END;
        }
        return ERR_NOT_FOUND;
    }
    jute_reader_init(&reader, bytes);
    if (jute_read_int(&reader) != MAGIC) {
        return apache_set_error(error, 0, "not a ZooKeeper transaction log");
    }
    version = jute_read_int(&reader);
    if (version != VERSION) {
        return apache_set_error(
            error, 4, "unsupported transaction log version %d", version);
    }
    log->at += HEADER_SIZE;
    log->phase = PHASE_RECORDS;
    return 0;
}

/* Returns true if the bytes start with a complete record whose checksum is
 * correct. */
static bool starts_with_valid_record(struct slice bytes)
{
    struct jute_reader reader;
    uint64_t sum;
    uint32_t len;

    jute_reader_init(&reader, bytes);
    sum = (uint64_t)jute_read_long(&reader);
    len = (uint32_t)jute_read_int(&reader);
    return reader.err == 0 && sum <= UINT32_MAX && len >= TXN_SIZE_MIN &&
           reader.left.len > len && reader.left.ptr[len] == END_MARK &&
           adler32_z(adler32(0, NULL, 0), reader.left.ptr, len) == sum;
}

static int read_record(struct apache_log *log, struct apache_log_record *record)
{
    struct slice bytes = unread_bytes(log);
    struct jute_reader reader;
    uint32_t len;

    if (bytes.len < HEAD_SIZE && !log->ended) {
        return ERR_NOT_FOUND;
    }
    jute_reader_init(&reader, bytes);
    (void)jute_read_long(&reader);
    len = (uint32_t)jute_read_int(&reader);
    if (bytes.len >= HEAD_SIZE && len > 0) {
        if (bytes.len - HEAD_SIZE <= len && !log->ended) {
            return ERR_NOT_FOUND;
        }
        if (starts_with_valid_record(bytes)) {
            *record = (struct apache_log_record){
                .offset = log->offset + log->at,
                .bytes = slice_make(bytes.ptr + HEAD_SIZE, len),
            };
            log->at += HEAD_SIZE + (size_t)len + 1;
            return 0;
        }
    }
    log->end = log->offset + log->at;
    log->phase = PHASE_PADDING;
    return 0;
}

/* Skips the zero padding after the last record, so that it need not be
 * buffered. */
static int skip_padding(struct apache_log *log)
{
    struct slice bytes = unread_bytes(log);
    size_t zeros = 0;

    while (zeros < bytes.len && bytes.ptr[zeros] == 0) {
        zeros++;
    }
    /* Keep the last few zeros, because they may be the start of a record
     * header. */
    log->at += zeros > HEAD_SIZE ? zeros - HEAD_SIZE : 0;
    if (zeros < bytes.len) {
        log->phase = PHASE_INVALID_TAIL;
        return 0;
    }
    if (log->ended) {
        log->phase = PHASE_END;
    }
    return ERR_NOT_FOUND;
}

/* Decides whether invalid data is a torn write or corruption, once all input is
 * available. It is corruption if a valid record occurs anywhere after it. */
static int classify_invalid_tail(struct apache_log *log,
                                 struct apache_error *error)
{
    struct slice bytes = unread_bytes(log);

    if (!log->ended) {
        return ERR_NOT_FOUND;
    }
    for (size_t i = 0; i + HEAD_SIZE < bytes.len; i++) {
        if (starts_with_valid_record(slice_after(bytes, i))) {
            return apache_set_error(error, log->end,
                                    "corrupt transaction, followed by valid "
                                    "transactions at offset %" PRIu64,
                                    log->offset + log->at + i);
        }
    }
    log->torn = true;
    log->phase = PHASE_END;
    return ERR_NOT_FOUND;
}

int apache_log_next(struct apache_log *log, struct apache_log_record *record,
                    struct apache_error *error)
{
    int err = 0;

    if (log->phase == PHASE_HEADER) {
        err = read_header(log, error);
    }
    if (err == 0 && log->phase == PHASE_RECORDS) {
        err = read_record(log, record);
        if (err != 0 || log->phase == PHASE_RECORDS) {
            return err;
        }
    }
    if (err == 0 && log->phase == PHASE_PADDING) {
        err = skip_padding(log);
    }
    if (err == 0 && log->phase == PHASE_INVALID_TAIL) {
        err = classify_invalid_tail(log, error);
    }
    return err != 0 ? err : ERR_NOT_FOUND;
}
