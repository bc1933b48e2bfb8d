/* The data tree digest of ZooKeeper 3.6 and later, which is appended to
 * transactions and snapshots. It is the sum, modulo 2^64, of the digests of all
 * znodes except those under /zookeeper. ACLs are not included. */
#ifndef CORRAL_PROTO_APACHE_DIGEST_H
#define CORRAL_PROTO_APACHE_DIGEST_H

#include "proto/record.h"

/* The only digest version that this module can compute. */
#define APACHE_DIGEST_VERSION 2

uint64_t apache_znode_digest(const struct znode_record *node);

#endif
