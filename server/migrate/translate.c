/* Converts ZooKeeper's transactions and znodes to Corral's format. */
#include "server/migrate/translate.h"

#include "proto/apache/digest.h"
#include "server/migrate/source.h"

/* Returns true for /zookeeper/config. It holds ZooKeeper's membership, which is
 * not migrated because Corral's leader writes its own. */
static bool is_config_znode(struct slice path)
{
    return slice_equal(path, SLICE_LITERAL("/zookeeper/config"));
}

int translate_txn(struct slice bytes, struct arena *arena,
                  struct apache_txn *txn, struct apache_error *error)
{
    int err = apache_txn_decode(bytes, arena, txn, error);

    if (err == 0 && txn->txn.op == ZK_OP_SET_DATA &&
        is_config_znode(txn->txn.set_data.path)) {
        /* An empty multi keeps the zxid but changes nothing. */
        txn->txn.op = ZK_OP_MULTI;
        txn->txn.request_op = ZK_OP_MULTI;
        txn->txn.multi.ops = NULL;
        txn->txn.multi.count = 0;
    }
    return err;
}

void translate_snapshot_znode(struct znode_record *node)
{
    if (is_config_znode(node->path)) {
        node->data = SLICE_LITERAL("");
        node->mzxid = 0;
        node->mtime_ms = 0;
        node->version = 0;
    }
}

void translate_txn_to_event(const struct apache_txn *txn,
                            struct source_event *event)
{
    struct buf bytes = {0};

    txn_encode(&txn->txn, &bytes);
    *event = (struct source_event){.type = SOURCE_TXN,
                                   .zxid = txn->zxid,
                                   .payload = blob_copy(buf_bytes(&bytes)),
                                   .has_digest = txn->digest_version ==
                                                 APACHE_DIGEST_VERSION,
                                   .digest = txn->digest};
    buf_deinit(&bytes);
}

bool translate_is_next_zxid(zxid_t last, zxid_t zxid)
{
    return zxid == last + 1 ||
           (zxid_epoch(zxid) > zxid_epoch(last) && zxid_counter(zxid) == 1);
}
