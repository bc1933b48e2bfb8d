/* Reads and writes the record of the log's end. */
#include "store/end_record.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"

enum { ZXID_AT = 16, CRC_AT = 24 };

static void encode_record(const struct state *state, zxid_t zxid, uint8_t *to)
{
    bytes_store64(to, state->salt);
    bytes_store64(to + 8, state->sequence);
    bytes_store64(to + ZXID_AT, zxid);
    bytes_store32(to + CRC_AT, crc32c(0, slice_make(to, CRC_AT)));
}

int end_record_load(struct store_fs *fs, struct state *state)
{
    uint8_t found[END_RECORD_SIZE] = {0};
    uint8_t expected[END_RECORD_SIZE];
    char path[STORE_PATH_SIZE];
    zxid_t zxid;
    size_t len;
    int fd;
    int err;

    store_fs_join_path(path, fs->data_dir, END_RECORD_NAME);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? 0 : store_fs_report_errno(fs, "open", path);
    }
    err = file_read(fs, fd, path, found, sizeof(found), 0, &len);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    zxid = bytes_load64(found + ZXID_AT);
    encode_record(state, zxid, expected);
    if (err == 0 && memcmp(found, expected, sizeof(found)) == 0 &&
        zxid > state->log_end) {
        state->log_end = zxid;
    }
    return err;
}

int end_record_write(struct end_record *record, struct store_fs *fs,
                     const struct state *state)
{
    uint8_t bytes[END_RECORD_SIZE];
    ssize_t written;

    if (record->fd < 0) {
        int err;

        store_fs_join_path(record->path, fs->data_dir, END_RECORD_NAME);
        err = file_create(fs, record->path, O_WRONLY, &record->fd);
        if (err != 0) {
            return err == ERR_BUSY ? 0 : err;
        }
    } else if (record->zxid == state->log_end) {
        return 0;
    }
    encode_record(state, state->log_end, bytes);
    /* Avoid file_write(), which treats a full disk as fatal. */
    do {
        written = pwrite(record->fd, bytes, sizeof(bytes), 0);
    } while (written < 0 && errno == EINTR);
    if (written < 0 && errno != ENOSPC && errno != EDQUOT) {
        return store_fs_report_errno(fs, "write", record->path);
    }
    if (written == END_RECORD_SIZE) {
        record->zxid = state->log_end;
        record->needs_sync = true;
        record->needs_writeback = true;
    }
    return 0;
}

int end_record_start_writeback(struct end_record *record, struct store_fs *fs)
{
    if (!record->needs_writeback) {
        return 0;
    }
    record->needs_writeback = false;
    return file_start_writeback(fs, record->fd, record->path, 0,
                                END_RECORD_SIZE);
}

int end_record_sync(struct end_record *record, struct store_fs *fs)
{
    if (!record->needs_sync) {
        return 0;
    }
    record->needs_sync = false;
    record->needs_writeback = false;
    return file_sync(fs, record->fd, record->path);
}

void end_record_close(struct end_record *record)
{
    if (record->fd >= 0) {
        /* Ignore errors, because an outdated record is still true. */
        (void)close(record->fd);
        record->fd = -1;
    }
}
