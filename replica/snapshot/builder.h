/* Copies a tree and its sessions from another source: they are built here from
 * records, then returned as the records of a checkpoint (STORE_SNAP_CHUNK).
 * Pure. */
#ifndef CORRAL_REPLICA_SNAPSHOT_BUILDER_H
#define CORRAL_REPLICA_SNAPSHOT_BUILDER_H

#include "base/buf.h"
#include "proto/record.h"
#include "proto/txn.h"

struct copy;

struct copy *copy_create(uint64_t hash_seed);
void copy_destroy(struct copy *copy); /* copy may be NULL */

/* First the records, parents before their children. ERR_CORRUPT: a record has
 * no parent, or came twice. */
int copy_session(struct copy *copy, const struct session_record *session);
int copy_znode(struct copy *copy, const struct znode_record *znode);
/* Then, after copy_loaded(), the transactions. Records and transactions may
 * overlap, as tree_replay() allows. */
void copy_loaded(struct copy *copy);
void copy_txn(struct copy *copy, zxid_t zxid, const struct txn *txn);

/* Appends the next records, about 256 kB, as of zxid. True: these are the last
 * ones. */
bool copy_take(struct copy *copy, zxid_t zxid, struct buf *list);

#endif
