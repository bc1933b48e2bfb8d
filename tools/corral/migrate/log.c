/* Reads the transaction logs of the ZooKeeper servers in chunks. The script
 * that runs on their machines needs only a shell with basic utilities, gzip and
 * base64. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "proto/apache/log.h"
#include "tools/corral/migrate/migrate.h"

#define HEADER_SIZE 16 /* the size of a log file's header */
#define CHUNK_FIRST ((size_t)256 * 1024)
#define CHUNK_MAX ((size_t)64 * 1024 * 1024)
#define INFLATED_MAX ((size_t)256 * 1024 * 1024)
/* The offset of the zxid in a TxnHeader, after the session ID and the cxid. */
#define ZXID_AT 12

void migration_log_build_script(struct zookeeper_log *log, struct buf *script)
{
    /* Start with a small chunk, because the data may be followed by up to 64 MB
     * of preallocated zeros. */
    log->chunk_size = log->chunk_size == 0 ? CHUNK_FIRST : log->chunk_size;
    if (log->file[0] != '\0') {
        buf_printf(script,
                   "s=$(wc -c <\"$L/version-2/%s\") || exit 4\n"
                   "printf 'size %%s\\n' $s\n",
                   log->file);
    }
    buf_printf(script,
               "printf 'epoch %%s\\n' \"$(cat \"$D/version-2/currentEpoch\" "
               "2>/dev/null)\"\n"
               "for f in \"$L\"/version-2/log.*; do\n"
               "    [ -f \"$f\" ] && printf 'log %%s\\n' \"${f##*/}\"\n"
               "done\n"
               "printf 'data\\n'\n");
    if (log->file[0] != '\0') {
        buf_printf(script,
                   "tail -c +%" PRIu64 " \"$L/version-2/%s\" | head -c %zu | "
                   "gzip -1 -c | base64\n",
                   log->offset + 1, log->file, log->chunk_size);
    }
    buf_printf(script, "printf 'end\\n'\n");
}

/* ---- Selecting a log file ---- */

#define NAME_SIZE 32

/* Returns true if name is "log." followed by a hexadecimal zxid. No other name
 * may be inserted into a shell script. */
static bool is_log_file_name(const char *name)
{
    size_t digits;

    if (strncmp(name, "log.", 4) != 0) {
        return false;
    }
    digits = strspn(name + 4, "0123456789abcdef");
    return digits > 0 && digits <= 16 && name[4 + digits] == '\0';
}

static zxid_t first_zxid(const char *file)
{
    return strtoull(file + strlen("log."), NULL, 16);
}

/* Considers one file name from an unsorted listing, and updates start and next.
 * start is the last log that begins at or before the first needed zxid, or the
 * oldest log if there is none. next is the log that follows the current one. */
static void update_log_candidates(const struct zookeeper_log *log, zxid_t known,
                                  const char *name, char start[NAME_SIZE],
                                  char next[NAME_SIZE])
{
    zxid_t first = first_zxid(name);
    bool fits = first <= known + 1;
    bool has_start = start[0] != '\0';
    bool start_fits = has_start && first_zxid(start) <= known + 1;

    if (!has_start || (fits && (!start_fits || first > first_zxid(start))) ||
        (!fits && !start_fits && first < first_zxid(start))) {
        (void)snprintf(start, NAME_SIZE, "%.31s", name);
    }
    if (log->file[0] != '\0' && first > first_zxid(log->file) &&
        (next[0] == '\0' || first < first_zxid(next))) {
        (void)snprintf(next, NAME_SIZE, "%.31s", name);
    }
}

/* ---- Parsing a log file ---- */

static int inflate_all(struct slice packed, struct buf *bytes)
{
    z_stream stream = {.next_in = (Bytef *)(uintptr_t)packed.ptr,
                       .avail_in = (uInt)packed.len};
    int result = Z_OK;

    /* Adding 16 to the window size selects the gzip format. */
    CHECK(inflateInit2(&stream, 15 + 16) == Z_OK);
    while (result == Z_OK && bytes->len < INFLATED_MAX) {
        stream.next_out = buf_extend(bytes, 65536);
        stream.avail_out = 65536;
        result = inflate(&stream, Z_NO_FLUSH);
        bytes->len -= stream.avail_out;
    }
    (void)inflateEnd(&stream);
    return result == Z_STREAM_END ? 0 : ERR_MALFORMED;
}

/* Records the transaction's zxid, and saves the transaction if it is newer than
 * known. */
static void record_transaction(struct zookeeper_log *log, zxid_t known,
                               struct slice txn)
{
    zxid_t zxid = txn.len < ZXID_AT + 8 ? 0 : bytes_load64(txn.ptr + ZXID_AT);

    if (zxid > log->last) {
        log->last = zxid;
    }
    if (zxid > known) {
        bytes_store32(buf_extend(&log->txns, 4), (uint32_t)txn.len);
        buf_append(&log->txns, txn);
    }
}

/* Parses the transactions in one chunk and advances the file offset. Sets *more
 * if the data may continue after this chunk. Transactions that a running server
 * appends in the meantime are left for a later read. */
static int parse_log_chunk(struct zookeeper_log *log, zxid_t known,
                           struct slice bytes, bool *more, char why[256])
{
    static const uint8_t header[HEADER_SIZE] = {'Z', 'K', 'L', 'G', 0, 0, 0, 2};
    size_t before = log->offset > 0 ? HEADER_SIZE : 0;
    struct apache_log *reader = apache_log_create();
    struct apache_log_record record;
    struct apache_error error;
    uint64_t end = 0;
    bool torn;
    int err;

    /* Prepend a file header, so that the parser accepts a chunk from the middle
     * of the file. */
    apache_log_feed(reader, slice_make(header, before));
    apache_log_feed(reader, bytes);
    apache_log_feed_end(reader);
    while ((err = apache_log_next(reader, &record, &error)) == 0) {
        record_transaction(log, known, record.bytes);
    }
    if (err == ERR_NOT_FOUND) {
        torn = apache_log_end_status(reader, &end) == APACHE_LOG_TORN;
        end = end > before ? end - before : 0;
        *more = bytes.len == log->chunk_size && (torn || end == bytes.len) &&
                (end > 0 || log->chunk_size < CHUNK_MAX);
        log->offset += end;
        err = 0;
    } else {
        (void)snprintf(why, 256, "%s: %s", log->file, error.text);
    }
    apache_log_destroy(reader);
    return err;
}

/* Returns true if the chunk is as long as the file size requires. A disk error
 * would otherwise look like the end of the file, and ZooKeeper may truncate its
 * log when it joins a new leader. */
static bool is_chunk_complete(const struct zookeeper_log *log, size_t got)
{
    return log->offset <= log->size &&
           (got >= log->chunk_size || got >= log->size - log->offset);
}

static int decode_log_chunk(struct zookeeper_log *log, zxid_t known,
                            struct slice text, bool *more, char why[256])
{
    struct buf packed = {0}, bytes = {0};
    int err = ERR_MALFORMED;

    if (base64_decode(&packed, text) &&
        inflate_all(buf_bytes(&packed), &bytes) == 0 &&
        is_chunk_complete(log, bytes.len)) {
        err = parse_log_chunk(log, known, buf_bytes(&bytes), more, why);
    } else {
        (void)snprintf(why, 256, "incomplete transfer of the transaction log");
    }
    buf_deinit(&packed);
    buf_deinit(&bytes);
    return err;
}

/* Removes the next line from text and returns it without the newline. Returns
 * false if no complete line remains. */
static bool next_line(struct slice *text, struct slice *line)
{
    const uint8_t *end =
        text->len == 0 ? NULL : memchr(text->ptr, '\n', text->len);

    if (end == NULL) {
        return false;
    }
    *line = slice_make(text->ptr, (size_t)(end - text->ptr));
    *text = slice_after(*text, line->len + 1);
    return true;
}

int migration_log_parse_output(struct zookeeper_log *log, zxid_t known,
                               struct slice printed, char why[256])
{
    char start[NAME_SIZE] = "", next[NAME_SIZE] = "", word[64];
    struct slice line;
    bool more = false;
    int err = 0;

    while (next_line(&printed, &line) && !slice_equal_text(line, "data")) {
        (void)snprintf(word, sizeof(word), "%.*s", (int)line.len,
                       (const char *)line.ptr);
        if (strncmp(word, "epoch ", 6) == 0) {
            log->epoch = (uint32_t)strtoul(word + 6, NULL, 10);
        } else if (strncmp(word, "size ", 5) == 0) {
            log->size = strtoull(word + 5, NULL, 10);
        } else if (strncmp(word, "log ", 4) == 0 &&
                   is_log_file_name(word + 4)) {
            update_log_candidates(log, known, word + 4, start, next);
        }
    }
    if (printed.len < 4 ||
        memcmp(printed.ptr + printed.len - 4, "end\n", 4) != 0) {
        (void)snprintf(why, 256,
                       "incomplete output while reading the transaction logs");
        return ERR_MALFORMED;
    }
    printed.len -= 4;
    if (log->file[0] != '\0') {
        err = decode_log_chunk(log, known, printed, &more, why);
    }
    if (err != 0 || more) {
        log->chunk_size =
            log->chunk_size * 4 < CHUNK_MAX ? log->chunk_size * 4 : CHUNK_MAX;
        return err;
    }
    log->chunk_size = 0;
    if (log->file[0] == '\0' ? start[0] == '\0' : next[0] == '\0') {
        return ERR_NOT_FOUND;
    }
    (void)snprintf(log->file, sizeof(log->file), "%s",
                   log->file[0] == '\0' ? start : next);
    log->offset = 0;
    return 0;
}
