/* Constants of the restoreZnode operation, a Corral extension that both servers
 * and clients use. docs/internals/wire-protocol.md describes the operation. */
#ifndef CORRAL_PROTO_RESTORE_ZNODE_H
#define CORRAL_PROTO_RESTORE_ZNODE_H

#include "proto/client.h"

enum zk_restore_znode_flag {
    /* Creates the znode. Without this flag, the znode must exist. */
    ZK_ZNODE_CREATE = 1,
    ZK_ZNODE_SET_ACL = 2, /* Replaces the ACL of an existing znode. */
    /* Announces that children will follow, which the znode's ACL must not block
     * and before which the znode must not expire. A request without this flag
     * finishes the znode. */
    ZK_ZNODE_UNFINISHED = 4,
    ZK_ZNODE_FLAGS = 7
};

/* The highest value to which a request may raise a sequence counter. JSON
 * numbers and history entries represent somewhat higher values exactly. */
#define ZK_SEQUENCE_RAISE_MAX INT64_C(1000000000000000)

/* The servers never delete a container whose aversion is at least this value
 * (see znode/prep_retain.c). restoreZnode cannot set an aversion. */
#define CONTAINER_RETAINED_AVERSION 1000000000

/* A permission bit that grants nothing. The bit marks the temporary entries at
 * the end of an unfinished znode's ACL. */
#define ZK_PERM_UNFINISHED (1 << 30)

static inline bool zk_perms_are_temporary(int32_t perms)
{
    return (perms & ~ZK_PERM_CREATE) == ZK_PERM_UNFINISHED;
}

/* Returns true if an ACL ends with a temporary entry. The first entry is never
 * temporary, because an empty ACL allows everything. */
static inline bool zk_acl_is_unfinished(const struct zk_acl *acl, size_t count)
{
    return count > 1 && zk_perms_are_temporary(acl[count - 1].perms);
}

/* Returns the number of entries that precede the temporary entries of an
 * ACL. */
static inline size_t zk_acl_final_count(const struct zk_acl *acl, size_t count)
{
    while (zk_acl_is_unfinished(acl, count)) {
        count--;
    }
    return count;
}

#endif
