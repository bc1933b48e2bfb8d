/* Computes the tree's digest, a non-cryptographic checksum of all znodes.
 *
 * The digest is a sum, so it can be updated with each change and does not
 * depend on order. Each znode contributes two terms, one for its data and one
 * for the other fields of its record, so that creating a child does not require
 * hashing the parent's data again. The algorithm is part of the disk format,
 * because the checkpoint's marker record stores the digest. */
#ifndef CORRAL_ZNODE_DIGEST_H
#define CORRAL_ZNODE_DIGEST_H

#include "base/slice.h"

struct znode;
struct znode_record;

uint64_t digest_path(struct slice path);
/* These functions return the hashes of a znode's data and of its other fields,
 * both of which are added to the tree's digest. path is the result of
 * digest_path() for the znode's path. */
uint64_t digest_of_data(uint64_t path, const struct znode *node);
uint64_t digest_of_stat(uint64_t path, const struct znode *node,
                        uint64_t acl_digest);
/* Like digest_of_data(), for a znode with these flags and this data. */
uint64_t digest_of_bytes(uint64_t path, uint16_t flags, struct slice data);
/* Returns what the znode of a record adds to the tree's digest, so that a tree
 * can be verified without being loaded. The record must contain its ACL. */
uint64_t digest_of_record(const struct znode_record *record);

#endif
