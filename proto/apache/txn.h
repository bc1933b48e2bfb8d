/* Decodes transactions in the format that Apache ZooKeeper logs and sends to
 * its learners in PROPOSAL and INFORM packets. Each consists of a TxnHeader,
 * the transaction body and, since 3.6, a digest of the data tree. The result is
 * a Corral transaction. This module performs no I/O. */
#ifndef CORRAL_PROTO_APACHE_TXN_H
#define CORRAL_PROTO_APACHE_TXN_H

#include "base/arena.h"
#include "proto/apache/error.h"
#include "proto/txn.h"
#include "proto/zxid.h"

struct apache_txn {
    zxid_t zxid;
    /* The transaction, ready for tree_apply(). Its session, time and cxid are
     * set, and origin_id and origin_request are 0.
     *
     * - A transaction that changes nothing, such as an error or a failed multi,
     *   becomes a MULTI without operations.
     * - CREATE_SESSION contains the password that ZooKeeper gave the client.
     * - A create from ZooKeeper 3.3 does not include the parent's counter. Its
     *   parent_sequence is 0, which means that the counter is incremented. */
    struct txn txn;
    /* The ephemeral znodes that a CLOSE_SESSION deletes, recorded since
     * ZooKeeper 3.6. On a consistent tree, these are exactly the session's
     * ephemerals. tree_replay() needs the list when the tree comes from a fuzzy
     * snapshot. */
    const struct slice *paths;
    size_t paths_count;
    /* The digest of the entire tree after this transaction (see digest.h).
     * digest_version is 0 if there is no digest. */
    int32_t digest_version;
    uint64_t digest;
};

/* Returns the deletion of the znode txn->paths[index]. */
static inline struct txn apache_txn_deletion(const struct apache_txn *txn,
                                             size_t index)
{
    struct txn remove = {.op = ZK_OP_DELETE, .request_op = ZK_OP_DELETE};

    remove.remove.path = txn->paths[index];
    return remove;
}

/* Decodes a transaction. The slices in *txn point into `bytes`, and its arrays
 * are allocated in the arena. On failure, returns ERR_MALFORMED and fills in
 * *error, with an offset of 0. */
int apache_txn_decode(struct slice bytes, struct arena *arena,
                      struct apache_txn *txn, struct apache_error *error);
/* Returns true if the transaction is a reconfiguration, and points *config at
 * the text of the new configuration in `bytes`. */
bool apache_txn_get_config(struct slice bytes, struct slice *config);

#endif
