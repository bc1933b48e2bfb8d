/* Converts ZooKeeper's transactions and znodes to Corral's format. These
 * functions may be called on any thread. */
#ifndef CORRAL_SERVER_MIGRATE_TRANSLATE_H
#define CORRAL_SERVER_MIGRATE_TRANSLATE_H

#include "proto/apache/txn.h"

struct source_event;

/* Decodes a transaction like apache_txn_decode(), but removes changes that
 * differ between ZooKeeper's servers, so that all Corral servers build the same
 * tree. */
int translate_txn(struct slice bytes, struct arena *arena,
                  struct apache_txn *txn, struct apache_error *error);
/* Builds the SOURCE_TXN event for txn. The event owns its payload. */
void translate_txn_to_event(const struct apache_txn *txn,
                            struct source_event *event);
/* Returns true if zxid directly follows `last`: either the counter is one
 * higher in the same epoch, or it is 1 in a later epoch. */
bool translate_is_next_zxid(zxid_t last, zxid_t zxid);

#endif
