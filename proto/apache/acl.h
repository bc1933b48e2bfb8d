/* Decodes the ACLs in Apache ZooKeeper's transactions and snapshots. */
#ifndef CORRAL_PROTO_APACHE_ACL_H
#define CORRAL_PROTO_APACHE_ACL_H

#include "base/arena.h"
#include "proto/client.h"
#include "proto/jute.h"

/* The ACL that grants all permissions to world:anyone. ZooKeeper represents it
 * as a null vector or as the ACL ID -1. */
extern const struct zk_acl apache_open_acl[1];

/* Reads an ACL. The array is allocated in the arena, and its strings point into
 * the reader's input. Errors are reported in reader->err. */
void apache_read_acl(struct jute_reader *reader, struct arena *arena,
                     const struct zk_acl **acl, size_t *count);

#endif
