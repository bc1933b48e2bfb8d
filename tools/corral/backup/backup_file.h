/* Reads a backup file block by block, validates its checksums, its records and
 * its digest, and reports the byte range of any corruption. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_FILE_H
#define CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_FILE_H

#include <stdio.h>

#include "proto/backup.h"
#include "proto/record.h"
#include "tools/corral/cli.h"

/* Summary of the records that have been read so far. */
struct backup_contents {
    struct marker_record marker;
    uint64_t znodes, ephemerals; /* The znodes count includes ephemerals. */
    uint64_t sessions, transactions;
    uint64_t digest; /* The tree digest, as computed from the znodes. */
    zxid_t last;     /* The zxid of the last transaction read. */
};

struct backup_file {
    const char *name; /* File name for error messages; not owned. */
    FILE *file;       /* NULL if the bytes come from backup_file_feed(). */
    struct slice fed; /* The unread bytes of backup_file_feed(). */
    /* If true, a digest mismatch is only a warning. The caller may set this
     * field after it has opened the file. */
    bool ignore_digest;
    struct backup_head head;
    struct backup_chain chain;
    uint64_t offset; /* File offset of the data in block. */
    struct buf block;
    struct backup_contents contents;
};

/* Opens a backup file ("-" means stdin) and reads its header. Reports any error
 * and returns the exit status. */
int backup_file_open(const struct cli *cli, const char *name,
                     struct backup_file *file);
/* Like backup_file_open(), but takes ownership of a stream that is open. */
int backup_file_open_stream(const struct cli *cli, const char *name,
                            FILE *stream, struct backup_file *file);
/* Starts to read a regular file again. Returns the exit status. */
int backup_file_rewind(const struct cli *cli, struct backup_file *file);
/* Reads the next block and points *records at its records, which remain valid
 * until the next call. *records is empty at the end of the file. Reports any
 * error and returns the exit status. */
int backup_file_next(const struct cli *cli, struct backup_file *file,
                     struct slice *records);
/* Validates the next part of a backup that a server is sending. A part consists
 * of whole blocks. The caller must initialize *file with only its name and
 * ignore_digest. Reports any error and returns the exit status. */
int backup_file_feed(const struct cli *cli, struct backup_file *file,
                     struct slice part);
void backup_file_close(struct backup_file *file);
/* Reports that the most recently read block is corrupt. Returns the exit
 * status. */
int backup_file_report_corruption(const struct cli *cli,
                                  const struct backup_file *file,
                                  const char *why);

#endif
