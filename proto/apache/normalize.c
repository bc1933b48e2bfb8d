/* Normalizes ZooKeeper's znodes and transactions. */
#include "proto/apache/normalize.h"

/* Every ZooKeeper server overwrites /zookeeper/config after each election,
 * without a transaction and with the time of its own clock. The znode's data
 * can be dropped, because Corral's leader writes its own membership there. */
bool apache_is_config_znode(struct slice path)
{
    return slice_equal(path, SLICE_LITERAL("/zookeeper/config"));
}

void apache_normalize_znode(struct znode_record *node)
{
    if (apache_is_config_znode(node->path)) {
        node->data = SLICE_LITERAL("");
        node->mzxid = 0;
        node->mtime_ms = 0;
        node->version = 0;
    }
    /* A replay over a fuzzy snapshot can leave the child counter of an earlier
     * znode with the same path. An ephemeral znode cannot have children. */
    if (zk_owner_kind(node->ephemeral_owner) == ZK_NODE_EPHEMERAL) {
        node->sequence = 0;
    }
}

bool apache_normalize_txn(struct apache_txn *txn)
{
    if (txn->txn.op != ZK_OP_SET_DATA ||
        !apache_is_config_znode(txn->txn.set_data.path)) {
        return false;
    }
    txn->txn.op = ZK_OP_MULTI;
    txn->txn.request_op = ZK_OP_MULTI;
    txn->txn.multi.ops = NULL;
    txn->txn.multi.count = 0;
    return true;
}
