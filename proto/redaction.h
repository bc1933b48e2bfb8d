/* Redactions, and how they are stored in the tree.
 *
 * The most recent redactions are sequential children of REDACTIONS_PATH, so
 * they reach every server through the log or a snapshot, in records that older
 * releases can also store. These znodes are readable and have no data, so that
 * clients can still walk the whole tree. The redaction is in the hash part of a
 * digest entry of the ACL, which getACL shows only to the superuser. */
#ifndef CORRAL_PROTO_REDACTION_H
#define CORRAL_PROTO_REDACTION_H

#include "base/arena.h"
#include "proto/client.h"
#include "proto/zxid.h"

#define REDACTIONS_PATH "/zookeeper/redactions"
/* Adding a redaction to this many deletes the oldest znode. */
#define REDACTIONS_KEPT 1000
enum { REDACTION_PARENT_ACL_COUNT = 2, REDACTION_ACL_COUNT = 3 };

/* Covers the values that were written to path up to and including zxid. */
struct redaction {
    struct slice path;
    bool subtree;
    zxid_t zxid;
};

/* The redactions in the tree, in no particular order. */
struct redaction_list {
    const struct redaction *items;
    size_t count;
    uint64_t first, next; /* The items are numbered from first to next - 1. */
    zxid_t first_czxid;   /* Deleted redactions are older than this zxid. */
};

/* The ACL of REDACTIONS_PATH. No release lets a client set its second entry, so
 * that entry proves that a server created the znode. */
extern const struct zk_acl redaction_parent_acl[REDACTION_PARENT_ACL_COUNT];
/* Returns true if the ACL begins with the entries of redaction_parent_acl. */
bool redaction_acl_is_genuine(const struct zk_acl *acl, size_t count);

/* Returns REDACTION_ACL_COUNT entries, which are allocated in the arena. */
const struct zk_acl *redaction_encode(const struct redaction *redaction,
                                      struct arena *arena);
/* Returns false if the ACL is not a redaction. The path borrows from the ACL.
 */
bool redaction_decode(const struct zk_acl *acl, size_t count,
                      struct redaction *redaction);

#endif
