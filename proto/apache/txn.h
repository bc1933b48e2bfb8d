/* Transactions as Apache's ZooKeeper logs them and sends them to its learners
 * (PROPOSAL, INFORM): TxnHeader, the transaction, and from 3.6 on a digest of
 * the tree. Decoded straight into ours. Pure. */
#ifndef CORRAL_PROTO_APACHE_TXN_H
#define CORRAL_PROTO_APACHE_TXN_H

#include "base/arena.h"
#include "proto/apache/error.h"
#include "proto/txn.h"
#include "proto/zxid.h"

struct apache_txn {
    zxid_t zxid;
    /* For tree_apply(), with session, time and cxid; origin_id and
     * origin_request are 0. What has a zxid and changes nothing (an error, a
     * refused multi) is a MULTI without ops. CREATE_SESSION has the password
     * that the session's client knows. A create that names no counter
     * (ZooKeeper 3.3) has parent_sequence 0: one more than the parent has. */
    struct txn txn;
    /* CLOSE_SESSION from 3.6 on: the ephemerals that it deletes. On an exact
     * tree these are the session's; tree_replay() needs them on others. */
    const struct slice *paths;
    size_t paths_count;
    /* Of the whole tree after this txn: see digest.h. Version 0: none. */
    int32_t digest_version;
    uint64_t digest;
};

/* Slices of *txn borrow from the bytes, arrays are in the arena. ERR_MALFORMED:
 * *error says why; its offset is 0. */
int apache_txn_decode(struct slice bytes, struct arena *arena,
                      struct apache_txn *txn, struct apache_error *error);

#endif
