/* Validates X.500 distinguished names such as "CN=bob,O=Acme", which are the
 * IDs of the ACL scheme "x509". */
#ifndef CORRAL_ZNODE_X500_H
#define CORRAL_ZNODE_X500_H

#include "base/slice.h"

/* Returns true if Java's X500Principal would accept the text. ZooKeeper applies
 * this check to each x509 ID in an ACL, although it compares IDs as plain
 * strings. */
bool x500_is_valid(struct slice text);

#endif
