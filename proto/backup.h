/* The format of backup files (see docs/internals/disk-format.md). A file has
 * a header, blocks of records, and an empty block that marks the end. It holds
 * either the entire tree as of one zxid, or a part of the transaction log.
 *
 * Each block's checksum is chained to that of the previous block, which detects
 * blocks that are missing, reordered or taken from another file. These
 * functions perform no I/O. */
#ifndef CORRAL_PROTO_BACKUP_H
#define CORRAL_PROTO_BACKUP_H

#include "base/buf.h"
#include "proto/zxid.h"

enum {
    BACKUP_HEAD_SIZE = 64,
    BACKUP_BLOCK_HEAD_SIZE = 12,
    BACKUP_BLOCK_MAX = 1 << 30, /* the maximum payload of a block, in bytes */
};

enum backup_kind {
    BACKUP_TREE = 1, /* Checkpoint records, starting with the marker record. */
    BACKUP_LOG = 2   /* transactions in the format of record_put_log() */
};

struct backup_head {
    enum backup_kind kind;
    uint8_t cluster_id[16];
    /* For BACKUP_TREE, the zxid of the tree. For BACKUP_LOG, the zxid that
     * precedes the first transaction. */
    zxid_t zxid;
    int64_t time_ms; /* when the backup started, in ms since the Unix epoch */
};

/* The running checksum and block number of a reader or writer. It must be
 * zero-initialized. */
struct backup_chain {
    uint32_t crc, number;
};

/* Append the file header or a block to out. A block without records marks the
 * end of the file. */
void backup_put_head(struct buf *out, struct backup_chain *chain,
                     const struct backup_head *head);
void backup_put_block(struct buf *out, struct backup_chain *chain,
                      struct slice records);

/* Parses a file header of BACKUP_HEAD_SIZE bytes. Returns ERR_MALFORMED if the
 * file is not a backup, ERR_CORRUPT if the checksum is wrong, and ERR_INVALID
 * if the file has a newer format. */
int backup_get_head(struct slice bytes, struct backup_chain *chain,
                    struct backup_head *head);
/* Returns the length of the records that follow a block header of
 * BACKUP_BLOCK_HEAD_SIZE bytes. Returns ERR_CORRUPT, which is negative, if the
 * length exceeds BACKUP_BLOCK_MAX. */
int64_t backup_get_block_length(struct slice block_head);
/* Verifies a block and advances the chain. Returns ERR_CORRUPT if the block is
 * corrupt or is not the successor of the previous block. */
int backup_check_block(struct backup_chain *chain, struct slice block_head,
                       struct slice records);

#endif
