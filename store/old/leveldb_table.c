/* Verifies the blocks of a LevelDB table. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/parse.h"
#include "store/old/leveldb_scan.h"

enum {
    FOOTER = 48,
    /* The offset of the magic number in the footer, after the block handles. */
    HANDLES = 40,
    /* A block's trailer contains the compression type and a masked CRC. */
    BLOCK_TRAILER = 5,
};

static const uint8_t magic[8] = {0x57, 0xfb, 0x80, 0x8b,
                                 0x24, 0x75, 0x47, 0xdb};

struct table {
    struct store_fs *fs;
    const char *path;
    struct slice file;
    uint64_t next;    /* The offset at which the next data block must begin. */
    uint64_t meta_at; /* The offset at which the last data block must end. */
};

struct handle {
    uint64_t offset, size; /* The size excludes the block's trailer. */
};

static int read_table(struct store_fs *fs, const char *path, uint64_t size,
                      struct buf *file)
{
    uint64_t found;
    size_t len;
    int fd;
    int err;

    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return store_fs_report_corruption(fs, path, 0,
                                          "LevelDB table is missing");
    }
    err = file_open(fs, path, O_RDONLY, &fd);
    if (err != 0) {
        return err;
    }
    err = file_size(fs, fd, path, &found);
    if (err == 0 && (found != size || size < FOOTER)) {
        err = store_fs_report_corruption(fs, path, found < size ? found : size,
                                         "LevelDB table has the wrong length");
    }
    if (err == 0) {
        buf_clear(file);
        err = file_read(fs, fd, path, buf_extend(file, (size_t)size),
                        (size_t)size, 0, &len);
        file->len = err == 0 ? len : 0;
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return err;
}

static int check_block(const struct table *table, const struct handle *handle,
                       struct slice *bytes)
{
    const uint8_t *p = table->file.ptr + handle->offset;
    size_t size = (size_t)handle->size;

    if (!leveldb_crc_matches(slice_make(p, size + 1),
                             leveldb_load32(p + size + 1))) {
        return store_fs_report_corruption(table->fs, table->path,
                                          handle->offset,
                                          "LevelDB block checksum mismatch");
    }
    if (p[size] != 0) {
        return store_fs_report_corruption(
            table->fs, table->path, handle->offset + size,
            "unexpected compressed LevelDB block");
    }
    *bytes = slice_make(p, size);
    return 0;
}

static bool parse_block_handle(struct slice *from, struct handle *handle)
{
    return parse_varint(from, &handle->offset) &&
           parse_varint(from, &handle->size) &&
           handle->offset < UINT64_C(1) << 40 &&
           handle->size < UINT64_C(1) << 40;
}

/* Returns the value of the next entry in a block, skipping its key. An entry
 * consists of the lengths of the shared key prefix, of the rest of the key and
 * of the value, followed by the rest of the key and the value. */
static bool next_entry(struct slice *block, struct slice *value)
{
    uint64_t shared;
    uint64_t own;
    uint64_t len;

    if (!parse_varint(block, &shared) || !parse_varint(block, &own) ||
        !parse_varint(block, &len) || own > block->len ||
        len > block->len - own) {
        return false;
    }
    *value = slice_make(block->ptr + own, (size_t)len);
    *block = slice_after(*block, (size_t)(own + len));
    return true;
}

/* Verifies every data block that the index block lists. Continues after a
 * corrupt block when called for corral-dump --verify. */
static int check_indexed_blocks(struct table *table, struct slice index)
{
    struct slice value;
    struct slice bytes = {0};
    uint32_t restarts;
    size_t array;
    int first_err = 0;

    if (index.len < 4) {
        return store_fs_report_corruption(table->fs, table->path, 0,
                                          "LevelDB table has no index");
    }
    restarts = leveldb_load32(index.ptr + index.len - 4);
    array = 4 + (size_t)restarts * 4;
    if (array > index.len) {
        return store_fs_report_corruption(table->fs, table->path, 0,
                                          "LevelDB table has no index");
    }
    index.len -= array;
    while (index.len > 0) {
        struct handle handle = {0};
        int err;

        if (!next_entry(&index, &value) ||
            !parse_block_handle(&value, &handle) ||
            handle.offset != table->next || handle.offset > table->meta_at ||
            handle.size + BLOCK_TRAILER > table->meta_at - handle.offset) {
            return store_fs_report_corruption(
                table->fs, table->path, table->next,
                "LevelDB index refers to an invalid block");
        }
        err = check_block(table, &handle, &bytes);
        if (err != 0 && (first_err = err, table->fs->found == NULL)) {
            return err;
        }
        table->next = handle.offset + handle.size + BLOCK_TRAILER;
    }
    return first_err;
}

/* Verifies a table, which consists of data blocks, the metaindex block, the
 * index block and the footer. The blocks must be contiguous, so that every byte
 * before the footer is covered by a checksum. */
static int verify_table(struct table *table)
{
    uint64_t footer_at = table->file.len - FOOTER;
    struct slice footer = slice_after(table->file, (size_t)footer_at);
    struct slice handles = slice_make(footer.ptr, HANDLES);
    struct handle meta = {0};
    struct handle index = {0};
    struct slice bytes = {0};
    int err;

    if (memcmp(footer.ptr + HANDLES, magic, sizeof(magic)) != 0 ||
        !parse_block_handle(&handles, &meta) ||
        !parse_block_handle(&handles, &index) || !slice_is_zero(handles) ||
        index.offset > footer_at || index.size > footer_at - index.offset ||
        index.offset + index.size + BLOCK_TRAILER != footer_at ||
        meta.offset + meta.size + BLOCK_TRAILER != index.offset) {
        return store_fs_report_corruption(table->fs, table->path, footer_at,
                                          "LevelDB table has no valid footer");
    }
    table->meta_at = meta.offset;
    err = check_block(table, &meta, &bytes);
    if (err == 0) {
        err = check_block(table, &index, &bytes);
    }
    if (err == 0) {
        err = check_indexed_blocks(table, bytes);
    }
    if (err == 0 && table->next != meta.offset) {
        err = store_fs_report_corruption(
            table->fs, table->path, table->next,
            "LevelDB table contains data outside any block");
    }
    return err;
}

int leveldb_table_scan(struct store_fs *fs, const char *path, uint64_t size,
                       struct buf *file)
{
    struct table table = {.fs = fs, .path = path};
    int err = read_table(fs, path, size, file);

    if (err != 0) {
        return err;
    }
    table.file = buf_bytes(file);
    return verify_table(&table);
}
