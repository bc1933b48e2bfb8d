/* Reads files of backups, block by block, checks all that is in them, and says
 * where they are damaged. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_FILE_H
#define CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_FILE_H

#include <stdio.h>

#include "proto/backup.h"
#include "proto/record.h"
#include "tools/corral/cli.h"

/* What was read so far. */
struct backup_contents {
    struct marker_record marker;
    uint64_t znodes, ephemerals; /* these are among those */
    uint64_t sessions, transactions;
    zxid_t last; /* of the transactions */
};

struct backup_file {
    const char *name; /* for errors; borrowed */
    FILE *file;
    struct backup_head head;
    struct backup_chain chain;
    uint64_t offset; /* of the next block */
    struct buf block;
    struct backup_contents contents;
};

/* Opens a file ("-": stdin) and reads its head. An error was reported: its exit
 * status. */
int backup_file_open(const struct cli *cli, const char *name,
                     struct backup_file *file);
/* The next records, until the next call; empty at the end. An error likewise.
 */
int backup_file_next(const struct cli *cli, struct backup_file *file,
                     struct slice *records);
void backup_file_close(struct backup_file *file);
/* Reports damage in the last block. */
int backup_file_damaged(const struct cli *cli, const struct backup_file *file,
                        const char *why);

#endif
