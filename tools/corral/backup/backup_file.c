/* Reads and validates backup files and archived log files. */
#include "tools/corral/backup/backup_file.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/err.h"
#include "proto/txn.h"
#include "tools/corral/output.h"
#include "znode/digest.h"

/* Maximum bytes per read. Reading in chunks prevents a corrupt length field
 * from causing a huge allocation. */
#define READ_CHUNK_SIZE ((size_t)1 << 20)

int backup_file_report_corruption(const struct cli *cli,
                                  const struct backup_file *file,
                                  const char *why)
{
    return cli_error(
        cli, CLI_FAILED,
        "%.512s: file is corrupt between bytes %" PRIu64 " and %" PRIu64 ": %s",
        file->name, file->offset, file->offset + file->block.len, why);
}

static int read_bytes(const struct cli *cli, struct backup_file *file,
                      size_t count)
{
    if (file->file == NULL) {
        if (count > file->fed.len) {
            return backup_file_report_corruption(cli, file, "incomplete block");
        }
        buf_append(&file->block, slice_make(file->fed.ptr, count));
        file->fed = slice_after(file->fed, count);
        return CLI_OK;
    }
    while (count > 0) {
        size_t piece = min_size(count, READ_CHUNK_SIZE);
        uint8_t *to = buf_extend(&file->block, piece);
        size_t got = fread(to, 1, piece, file->file);

        if (got < piece) {
            file->block.len -= piece - got;
            return ferror(file->file) ? cli_error(cli, CLI_FAILED, "%.512s: %s",
                                                  file->name, strerror(errno))
                   : file->offset + file->block.len < BACKUP_HEAD_SIZE
                       ? cli_error(cli, CLI_FAILED,
                                   "%.512s: file is too short to be a backup",
                                   file->name)
                       : cli_error(
                             cli, CLI_FAILED,
                             "%.512s: backup is truncated at byte %" PRIu64,
                             file->name, file->offset + file->block.len);
        }
        count -= piece;
    }
    return CLI_OK;
}

static int read_head(const struct cli *cli, struct backup_file *file)
{
    const char *name = file->name;
    int status = read_bytes(cli, file, BACKUP_HEAD_SIZE);
    int err;

    if (status != CLI_OK) {
        return status;
    }
    err = backup_get_head(buf_bytes(&file->block), &file->chain, &file->head);
    if (err == ERR_MALFORMED) {
        return cli_error(cli, CLI_USAGE,
                         "%.512s: not a Corral backup (to load an export, use "
                         "'corral import')",
                         name);
    }
    if (err == ERR_INVALID) {
        return cli_error(cli, CLI_USAGE,
                         "%.512s: unsupported backup format (written by a "
                         "newer Corral release)",
                         name);
    }
    return err != 0 ? backup_file_report_corruption(cli, file, "invalid header")
                    : CLI_OK;
}

int backup_file_open_stream(const struct cli *cli, const char *name,
                            FILE *stream, struct backup_file *file)
{
    *file = (struct backup_file){.name = name, .file = stream};
    return read_head(cli, file);
}

int backup_file_open(const struct cli *cli, const char *name,
                     struct backup_file *file)
{
    FILE *stream = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");

    if (stream == NULL) {
        *file = (struct backup_file){.name = name};
        return cli_error(cli, CLI_USAGE, "%.512s: %s", name, strerror(errno));
    }
    return backup_file_open_stream(cli, name, stream, file);
}

int backup_file_rewind(const struct cli *cli, struct backup_file *file)
{
    if (fseek(file->file, 0, SEEK_SET) != 0) {
        return cli_error(cli, CLI_FAILED, "%.512s: %s", file->name,
                         strerror(errno));
    }
    buf_deinit(&file->block);
    *file = (struct backup_file){.name = file->name,
                                 .file = file->file,
                                 .ignore_digest = file->ignore_digest};
    return read_head(cli, file);
}

static int count_tree_record(const struct record_entry *entry,
                             struct arena *arena,
                             struct backup_contents *contents)
{
    struct session_record session;
    struct znode_record znode;
    struct slice value;
    int err;

    if (entry->key.len == 0 || slice_is_absent(entry->value) ||
        record_verify_value(entry->key,
                            slice_make(entry->value.ptr, entry->value.len + 4),
                            &value) != 0) {
        return ERR_CORRUPT;
    }
    switch (entry->key.ptr[0]) {
        case 'm':
            return record_get_marker(entry, &contents->marker);
        case 'n':
            err = record_get_znode(entry, arena, &znode);
            if (err != 0) {
                return err;
            }
            contents->znodes++;
            contents->ephemerals +=
                zk_owner_kind(znode.ephemeral_owner) == ZK_NODE_EPHEMERAL;
            contents->digest += digest_of_record(&znode);
            return 0;
        case 's':
            contents->sessions++;
            return record_get_session(entry, &session);
        default: /* Ignore record types added by later releases. */
            return 0;
    }
}

static int count_log_record(struct slice records, struct arena *arena,
                            struct backup_contents *contents)
{
    struct slice payload;
    struct txn txn;
    zxid_t zxid;
    int err;

    while ((err = record_next_log(&records, &zxid, &payload)) == 0) {
        arena_reset(arena);
        if (txn_decode(payload, arena, &txn) != 0) {
            return ERR_CORRUPT;
        }
        contents->transactions++;
        contents->last = zxid;
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int count_records(const struct cli *cli, struct backup_file *file,
                         struct slice records)
{
    struct arena *arena = arena_create(4096);
    struct record_entry entry;
    int err = 0;

    if (file->head.kind == BACKUP_LOG) {
        err = count_log_record(records, arena, &file->contents);
    } else {
        while (err == 0 && (err = record_next(&records, &entry)) == 0) {
            arena_reset(arena);
            err = count_tree_record(&entry, arena, &file->contents);
        }
        err = err == ERR_NOT_FOUND ? 0 : err;
    }
    arena_destroy(arena);
    return err == 0
               ? CLI_OK
               : backup_file_report_corruption(cli, file, "invalid record");
}

/* Returns true if the records read from a tree backup match the zxid in its
 * header and the counts in its marker record. Always returns true for a log
 * file. */
static bool has_all_records(const struct backup_file *file)
{
    const struct backup_contents *contents = &file->contents;

    return file->head.kind == BACKUP_LOG ||
           (contents->marker.zxid == file->head.zxid &&
            contents->marker.znode_count == contents->znodes &&
            contents->marker.session_count == contents->sessions);
}

/* Compares the znodes with the digest that the server maintained as it applied
 * the writes. The checksums cannot reveal a memory error on that server,
 * because they were computed afterward. The sessions are never restored, so
 * their digest does not matter. */
static int check_digest(const struct cli *cli, const struct backup_file *file)
{
    if (file->contents.digest == file->contents.marker.tree_digest) {
        return CLI_OK;
    }
    if (file->ignore_digest) {
        cli_warn(cli, "The znodes in the backup do not match its digest, so "
                      "some of them may be corrupt.");
        return CLI_OK;
    }
    return cli_error(
        cli, CLI_FAILED,
        "%.512s: digest mismatch: the data was corrupt on the server that sent "
        "the backup (%s, or accept possibly wrong znodes with --ignore-digest)",
        file->name,
        file->file == NULL ? "back up another server" : "use another backup");
}

int backup_file_next(const struct cli *cli, struct backup_file *file,
                     struct slice *records)
{
    struct slice block;
    int64_t len;
    int status;

    file->offset += file->block.len;
    buf_clear(&file->block);
    status = read_bytes(cli, file, BACKUP_BLOCK_HEAD_SIZE);
    if (status != CLI_OK) {
        return status;
    }
    len = backup_get_block_length(buf_bytes(&file->block));
    if (len < 0) {
        return backup_file_report_corruption(cli, file, "invalid block length");
    }
    status = read_bytes(cli, file, (size_t)len);
    if (status != CLI_OK) {
        return status;
    }
    block = buf_bytes(&file->block);
    *records = slice_after(block, BACKUP_BLOCK_HEAD_SIZE);
    block.len = BACKUP_BLOCK_HEAD_SIZE;
    if (backup_check_block(&file->chain, block, *records) != 0) {
        return backup_file_report_corruption(cli, file, "checksum mismatch");
    }
    if (len > 0) {
        return count_records(cli, file, *records);
    }
    if (file->file == NULL ? file->fed.len > 0 : fgetc(file->file) != EOF) {
        return backup_file_report_corruption(
            cli, file, "unexpected data after the end of the backup");
    }
    return has_all_records(file) ? check_digest(cli, file)
                                 : backup_file_report_corruption(
                                       cli, file, "records are missing");
}

int backup_file_feed(const struct cli *cli, struct backup_file *file,
                     struct slice part)
{
    struct slice records;
    int status;

    file->fed = part;
    status = file->block.len == 0 ? read_head(cli, file) : CLI_OK;
    while (status == CLI_OK && file->fed.len > 0) {
        status = backup_file_next(cli, file, &records);
    }
    return status;
}

void backup_file_close(struct backup_file *file)
{
    if (file->file != NULL && file->file != stdin) {
        /* Errors can be ignored because the file was only read. */
        (void)fclose(file->file);
    }
    buf_deinit(&file->block);
    file->file = NULL;
}
