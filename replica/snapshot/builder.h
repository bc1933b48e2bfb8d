/* Converts a tree and its sessions from an external source into a checkpoint.
 * The caller adds records, replays transactions, and then reads the result in
 * chunks for STORE_SNAP_CHUNK. The builder performs no I/O. */
#ifndef CORRAL_REPLICA_SNAPSHOT_BUILDER_H
#define CORRAL_REPLICA_SNAPSHOT_BUILDER_H

#include "base/buf.h"
#include "proto/record.h"
#include "proto/txn.h"

struct copy;

struct copy *copy_create(uint64_t hash_seed);
/* Frees the builder, which may be NULL. */
void copy_destroy(struct copy *copy);

/* These functions add a session or a znode. Parents must be added before their
 * children. They return ERR_CORRUPT if a record is a duplicate or has no
 * parent. */
int copy_session(struct copy *copy, const struct session_record *session);
int copy_znode(struct copy *copy, const struct znode_record *znode);
/* Finishes adding records. Transactions can then be replayed with copy_txn().
 * The records may already include some of the transactions, as far as
 * tree_replay() allows. */
void copy_loaded(struct copy *copy);
void copy_txn(struct copy *copy, zxid_t zxid, const struct txn *txn);

/* Appends about 256 kB of checkpoint records for zxid to list. Returns true if
 * these are the last records. */
bool copy_take(struct copy *copy, zxid_t zxid, struct buf *list);

#endif
