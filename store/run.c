/* Opens, verifies and reads runs, the sorted files that make up a
 * checkpoint. */
#include "store/run.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/run_format.h"

static const char *const kinds[] = {[RUN_BASE] = "base", [RUN_DELTA] = "delta"};

void run_path(const char *dir, enum run_kind kind, uint64_t number, char *path)
{
    char name[64];

    (void)snprintf(name, sizeof(name), "%s.%" PRIu64, kinds[kind], number);
    store_fs_join_path(path, dir, name);
}

bool run_parse_name(const char *name, enum run_kind *kind, uint64_t *number)
{
    char again[64];

    for (*kind = RUN_BASE; *kind <= RUN_DELTA; (*kind)++) {
        size_t len = strlen(kinds[*kind]);

        if (strncmp(name, kinds[*kind], len) == 0 && name[len] == '.') {
            *number = strtoull(name + len + 1, NULL, 10);
            (void)snprintf(again, sizeof(again), "%s.%" PRIu64, kinds[*kind],
                           *number);
            return strcmp(again, name) == 0;
        }
    }
    return false;
}

static int read_footer(struct store_fs *fs, struct run *run)
{
    uint8_t end[RUN_FOOTER_SIZE];
    uint64_t size;
    size_t len = 0;
    int err = file_size(fs, run->fd, run->path, &size);

    run->size = size < RUN_FOOTER_SIZE ? 0 : size - RUN_FOOTER_SIZE;
    if (err == 0) {
        err = file_read(fs, run->fd, run->path, end, sizeof(end), run->size,
                        &len);
    }
    if (err != 0) {
        return err;
    }
    if (len < sizeof(end) ||
        !slice_equal(slice_make(end, RUN_MAGIC.len), RUN_MAGIC) ||
        bytes_load64(end + 8) != run->number ||
        bytes_load32(end + 24) != (uint32_t)run->kind ||
        bytes_load32(end + 28) != crc32c(0, slice_make(end, 28))) {
        return store_fs_report_corruption(
            fs, run->path, run->size, "checkpoint file has an invalid footer");
    }
    run->records = bytes_load64(end + 16);
    run->estimate = run->size;
    return 0;
}

void run_unref(struct run *run)
{
    if (run == NULL || --run->refs > 0) {
        return;
    }
    if (run->fd >= 0) {
        (void)close(run->fd); /* Nothing was written, so ignore errors. */
    }
    mem_free(run->path);
    mem_free(run);
}

int run_open(struct store_fs *fs, const char *dir, enum run_kind kind,
             uint64_t number, struct run **run)
{
    char path[STORE_PATH_SIZE];
    struct run *made = MEM_NEW(struct run);
    int err;

    run_path(dir, kind, number, path);
    *made = (struct run){.refs = 1,
                         .fd = -1,
                         .kind = kind,
                         .number = number,
                         .path = mem_copy_text(path)};
    err = file_open(fs, path, O_RDONLY, &made->fd);
    if (err == 0) {
        err = read_footer(fs, made);
    }
    if (err != 0) {
        run_unref(made);
        made = NULL;
    }
    *run = made;
    return err;
}

struct run *run_ref(struct run *run)
{
    run->refs++;
    return run;
}

static int report_corrupt_block(struct store_fs *fs, const struct run *run,
                                uint64_t at)
{
    return store_fs_report_corruption(fs, run->path, at,
                                      "checkpoint block checksum mismatch");
}

/* Reads and verifies the block at offset *at, and advances *at to the next
 * block. On failure, sets *at to the end of the run, because the block's length
 * cannot be trusted. */
static int read_block(struct store_fs *fs, const struct run *run, uint64_t *at,
                      struct buf *block)
{
    uint64_t begin = *at;
    uint64_t left = run->size - begin;
    size_t want = RUN_BLOCK_HEADER + RUN_BLOCK_BYTES;
    size_t have;
    size_t len;
    int err;

    /* Read slightly more than the minimum block size, so that one read is
     * enough for most blocks. */
    want += want / 8;
    want = want < left ? want : (size_t)left;
    buf_clear(block);
    *at = run->size;
    err = file_read(fs, run->fd, run->path, buf_extend(block, want), want,
                    begin, &have);
    if (err != 0) {
        return err;
    }
    if (have < want || want < RUN_BLOCK_HEADER) {
        return report_corrupt_block(fs, run, begin);
    }
    len = bytes_load32(block->data + 4);
    if (len > left - RUN_BLOCK_HEADER) {
        return report_corrupt_block(fs, run, begin);
    }
    len += RUN_BLOCK_HEADER;
    if (len > want) {
        err = file_read(fs, run->fd, run->path, buf_extend(block, len - want),
                        len - want, begin + want, &have);
        if (err != 0) {
            return err;
        }
        if (have < len - want) {
            return report_corrupt_block(fs, run, begin);
        }
    }
    block->len = len;
    if (crc32c(0, slice_make(block->data + 4, len - 4)) !=
        bytes_load32(block->data)) {
        return report_corrupt_block(fs, run, begin);
    }
    *at = begin + len;
    return 0;
}

int run_verify(struct store_fs *fs, const struct run *run)
{
    struct buf block = {0};
    uint64_t at = 0;
    int first_err = 0;

    while (at < run->size && first_err != ERR_IO) {
        int err = read_block(fs, run, &at, &block);

        if (err != 0) {
            first_err = first_err == 0 ? err : first_err;
            if (fs->found == NULL) {
                break;
            }
        }
    }
    buf_deinit(&block);
    return first_err;
}

/* Shrinks a block that has just been read, so that it ends with its last key.
 */
static void drop_last_value(struct run_cursor *cursor)
{
    const uint8_t *block = cursor->block.data, *last;
    struct slice list = cursor->rest;
    struct record_entry entry;
    struct buf kept = {0};
    size_t key_at;

    do {
        last = list.ptr;
        if (record_next(&list, &entry) != 0) {
            return; /* parse_entry() will report the error. */
        }
    } while (list.len > 0);
    if (slice_is_absent(entry.value) || entry.key.len == 0) {
        return;
    }
    key_at = (size_t)(entry.key.ptr - block);
    buf_append(&kept, slice_make(block, key_at + entry.key.len));
    cursor->rest = slice_make(kept.data + RUN_BLOCK_HEADER,
                              (size_t)(last - cursor->rest.ptr));
    cursor->dropped_key = slice_make(kept.data + key_at, entry.key.len);
    buf_deinit(&cursor->block);
    cursor->block = kept;
}

static int parse_entry(struct run_cursor *cursor)
{
    const uint8_t *begin = cursor->rest.ptr;
    struct record_entry entry;

    if (record_next(&cursor->rest, &entry) != 0) {
        return store_fs_report_corruption(cursor->fs, cursor->run->path,
                                          cursor->next,
                                          "malformed checkpoint record");
    }
    cursor->entry = (struct run_entry){
        .raw = slice_make(begin, (size_t)(cursor->rest.ptr - begin)),
        .key = entry.key,
        .deleted = slice_is_absent(entry.value),
    };
    return 0;
}

int run_cursor_next(struct run_cursor *cursor)
{
    while (cursor->rest.len == 0) {
        int err;

        if (cursor->dropped_key.len > 0) {
            cursor->entry = (struct run_entry){.key = cursor->dropped_key};
            cursor->dropped_key.len = 0;
            return 0;
        }
        if (cursor->block_max != 0 && cursor->block.len > cursor->block_max) {
            buf_deinit(&cursor->block);
        }
        if (cursor->next >= cursor->run->size) {
            cursor->entry = (struct run_entry){0};
            return 0;
        }
        cursor->block_offset = cursor->next;
        err =
            read_block(cursor->fs, cursor->run, &cursor->next, &cursor->block);
        if (err != 0) {
            return err;
        }
        cursor->rest = slice_after(buf_bytes(&cursor->block), RUN_BLOCK_HEADER);
        if (cursor->block_max != 0 && cursor->block.len > cursor->block_max) {
            drop_last_value(cursor);
        }
    }
    return parse_entry(cursor);
}

int run_cursor_load(struct run_cursor *cursor)
{
    uint64_t at = cursor->block_offset;
    int err;

    if (cursor->entry.raw.len > 0) {
        return 0;
    }
    err = read_block(cursor->fs, cursor->run, &at, &cursor->block);
    if (err != 0) {
        return err;
    }
    cursor->rest = slice_after(buf_bytes(&cursor->block), RUN_BLOCK_HEADER);
    do {
        err = parse_entry(cursor);
    } while (err == 0 && cursor->rest.len > 0);
    return err;
}

int run_cursor_open(struct run_cursor *cursor, struct store_fs *fs,
                    struct run *run)
{
    *cursor = (struct run_cursor){.fs = fs, .run = run_ref(run)};
    return run_cursor_next(cursor);
}

void run_cursor_close(struct run_cursor *cursor)
{
    buf_deinit(&cursor->block);
    run_unref(cursor->run);
    *cursor = (struct run_cursor){0};
}
