/* Converts ZooKeeper's transactions and znodes to Corral's format. */
#include "server/migrate/translate.h"

#include "proto/apache/digest.h"
#include "proto/apache/normalize.h"
#include "server/migrate/source.h"

int translate_txn(struct slice bytes, struct arena *arena,
                  struct apache_txn *txn, struct apache_error *error)
{
    int err = apache_txn_decode(bytes, arena, txn, error);

    if (err == 0) {
        (void)apache_normalize_txn(txn);
    }
    return err;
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
