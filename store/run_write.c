/* Writes runs, the sorted files that make up a checkpoint. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/run_format.h"

/* Writeback is started after each chunk of this size, while the next chunk is
 * being filled. Otherwise the log's syncs would have to wait for a large amount
 * of dirty data. A sync can still be queued after two chunks. */
#define WRITEBACK_BYTES (UINT64_C(256) << 10)

int run_write_begin(struct run_writer *writer, struct store_fs *fs,
                    const char *dir, enum run_kind kind, uint64_t number,
                    uint64_t size)
{
    char name[STORE_PATH_SIZE];
    int err;

    *writer =
        (struct run_writer){.fs = fs, .fd = -1, .kind = kind, .number = number};
    memcpy(writer->dir, dir, strlen(dir) + 1);
    run_path(dir, kind, number, name);
    CHECK(strlen(name) + sizeof(RUN_UNFINISHED) <= sizeof(writer->path));
    (void)snprintf(writer->path, sizeof(writer->path), "%.4000s%s", name,
                   RUN_UNFINISHED);
    err = file_create(fs, writer->path, O_WRONLY | O_TRUNC, &writer->fd);
    if (err == 0 && size > 0) {
        err = file_allocate(fs, writer->fd, writer->path, size);
    }
    return err;
}

/* Appends bytes to the file. If the disk is full, returns ERR_BUSY without
 * recording a failure, because the data is still in the log or in an older
 * run. */
static int append_bytes(struct run_writer *writer, struct slice bytes)
{
    struct store_fs *fs = writer->fs;
    bool no_earlier_error = fs->err == 0;
    int err = file_write(fs, writer->fd, writer->path, bytes, writer->at);

    writer->at += bytes.len;
    if (err != 0 && (errno == ENOSPC || errno == EDQUOT)) {
        if (no_earlier_error) {
            fs->err = 0;
            fs->failure[0] = '\0';
        }
        err = ERR_BUSY;
    }
    return err;
}

static int write_block(struct run_writer *writer)
{
    struct buf *block = &writer->block;
    int err;

    if (block->len == 0) {
        return 0;
    }
    bytes_store32(block->data + 4, (uint32_t)(block->len - RUN_BLOCK_HEADER));
    bytes_store32(block->data,
                  crc32c(0, slice_make(block->data + 4, block->len - 4)));
    err = append_bytes(writer, buf_bytes(block));
    buf_clear(block);
    if (err == 0 && writer->at - writer->writeback_end >= WRITEBACK_BYTES) {
        err = file_start_writeback(writer->fs, writer->fd, writer->path,
                                   writer->writeback_end, writer->at);
        writer->writeback_end = writer->at;
    }
    return err;
}

int run_write_entry(struct run_writer *writer, struct slice raw)
{
    if (writer->block.len == 0) {
        (void)buf_extend(&writer->block, RUN_BLOCK_HEADER);
    }
    buf_append(&writer->block, raw);
    writer->records++;
    return writer->block.len < RUN_BLOCK_HEADER + RUN_BLOCK_BYTES
               ? 0
               : write_block(writer);
}

int run_write_end(struct run_writer *writer, struct run **run)
{
    struct store_fs *fs = writer->fs;
    uint8_t end[RUN_FOOTER_SIZE];
    char name[STORE_PATH_SIZE];
    int err = write_block(writer);

    *run = NULL;
    memcpy(end, RUN_MAGIC.ptr, RUN_MAGIC.len);
    bytes_store64(end + 8, writer->number);
    bytes_store64(end + 16, writer->records);
    bytes_store32(end + 24, (uint32_t)writer->kind);
    bytes_store32(end + 28, crc32c(0, slice_make(end, 28)));
    if (err == 0) {
        err = append_bytes(writer, slice_make(end, sizeof(end)));
    }
    /* Truncate the file, because more space may have been preallocated than was
     * used. */
    if (err == 0 && ftruncate(writer->fd, (off_t)writer->at) != 0) {
        err = store_fs_report_errno(fs, "truncate", writer->path);
    }
    if (err == 0) {
        err = file_sync_all(fs, writer->fd, writer->path);
    }
    run_path(writer->dir, writer->kind, writer->number, name);
    if (err == 0 && file_replace(writer->path, name) != 0) {
        err = store_fs_report_errno(fs, "rename", writer->path);
    }
    if (err == 0) {
        err = file_sync_dir(fs, writer->dir);
    }
    if (err != 0) {
        return err;
    }
    (void)close(writer->fd); /* The file is synced, so ignore errors. */
    writer->fd = -1;
    buf_deinit(&writer->block);
    return run_open(fs, writer->dir, writer->kind, writer->number, run);
}

int run_write_end_temporary(struct run_writer *writer, struct run **run)
{
    int err = write_block(writer);
    int fd = -1;

    *run = NULL;
    if (err == 0) {
        err = file_open(writer->fs, writer->path, O_RDONLY, &fd);
    }
    if (err != 0) {
        return err;
    }
    /* The removal must succeed, because the next temporary run uses the same
     * name and would otherwise overwrite this run. */
    err = file_unlink(writer->fs, writer->path);
    if (err != 0) {
        (void)close(fd); /* Nothing was written, so ignore errors. */
        return err;
    }
    *run = MEM_NEW(struct run);
    **run = (struct run){.refs = 1,
                         .fd = fd,
                         .kind = writer->kind,
                         .size = writer->at,
                         .records = writer->records,
                         .path = mem_copy_text(writer->path)};
    (void)close(writer->fd); /* Later reads verify the checksums. */
    writer->fd = -1;
    run_write_discard(writer);
    return 0;
}

void run_write_discard(struct run_writer *writer)
{
    if (writer->fs != NULL && writer->fd >= 0) {
        (void)close(writer->fd); /* The file is being discarded. */
        /* If this fails, the next start deletes the file. */
        (void)file_delete(writer->path);
    }
    buf_deinit(&writer->block);
    *writer = (struct run_writer){.fd = -1};
}
