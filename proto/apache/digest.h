/* The digest that ZooKeeper 3.6 and later keep of their tree: the sum of all
 * nodes' digests but those of /zookeeper and below, modulo 2^64. It stands
 * behind transactions and snapshots. The ACLs are not in it. */
#ifndef CORRAL_PROTO_APACHE_DIGEST_H
#define CORRAL_PROTO_APACHE_DIGEST_H

#include "proto/record.h"

/* The version that is computed here; others are not known. */
#define APACHE_DIGEST_VERSION 2

uint64_t apache_digest_of(const struct znode_record *node);

#endif
