/* Removes the values that differ between ZooKeeper's servers at the same zxid.
 * Corral's digests cover these values, so servers that copied their data
 * separately would otherwise appear to have diverged. */
#ifndef CORRAL_PROTO_APACHE_NORMALIZE_H
#define CORRAL_PROTO_APACHE_NORMALIZE_H

#include "proto/apache/txn.h"
#include "proto/record.h"

/* Returns true for the path /zookeeper/config. */
bool apache_is_config_znode(struct slice path);
/* Normalizes a znode of a snapshot. */
void apache_normalize_znode(struct znode_record *node);
/* Turns a write to /zookeeper/config into a transaction that changes nothing.
 * Returns true if txn was such a write. */
bool apache_normalize_txn(struct apache_txn *txn);

#endif
