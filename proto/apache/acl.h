/* ACLs in Apache's records. */
#ifndef CORRAL_PROTO_APACHE_ACL_H
#define CORRAL_PROTO_APACHE_ACL_H

#include "base/arena.h"
#include "proto/client.h"
#include "proto/jute.h"

/* The list of a null vector and of the id -1: all may do everything. */
extern const struct zk_acl apache_open_acl[1];

/* Slices borrow from the reader's bytes, the list is in the arena. On failure
 * the reader has failed. */
void apache_read_acl(struct jute_reader *reader, struct arena *arena,
                     const struct zk_acl **acl, size_t *count);

#endif
