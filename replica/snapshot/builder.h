/* Converts a tree and its sessions from an external source into a checkpoint.
 * The caller adds records, replays transactions, and then reads the result in
 * chunks for STORE_SNAP_CHUNK. The builder performs no I/O. */
#ifndef CORRAL_REPLICA_SNAPSHOT_BUILDER_H
#define CORRAL_REPLICA_SNAPSHOT_BUILDER_H

#include "base/buf.h"
#include "proto/record.h"
#include "proto/txn.h"

struct snapshot_builder;

struct snapshot_builder *snapshot_builder_create(uint64_t hash_seed);
/* Frees the builder, which may be NULL. */
void snapshot_builder_destroy(struct snapshot_builder *builder);

/* These functions add a session or a znode. Parents must be added before their
 * children. They return ERR_CORRUPT if a record is a duplicate or has no
 * parent. */
int snapshot_builder_add_session(struct snapshot_builder *builder,
                                 const struct session_record *session);
int snapshot_builder_add_znode(struct snapshot_builder *builder,
                               const struct znode_record *znode);
/* Finishes adding records. Transactions can then be replayed with
 * snapshot_builder_apply_txn(). The records may already include some of the
 * transactions, as far as tree_replay() allows. */
void snapshot_builder_end_records(struct snapshot_builder *builder);
void snapshot_builder_apply_txn(struct snapshot_builder *builder, zxid_t zxid,
                                const struct txn *txn);

/* Appends about 256 kB of checkpoint records for zxid to list. Returns true if
 * these are the last records. */
bool snapshot_builder_next_chunk(struct snapshot_builder *builder, zxid_t zxid,
                                 struct buf *list);

#endif
