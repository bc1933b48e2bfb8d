/* ZooKeeper's transactions as ours. Any thread. */
#ifndef CORRAL_SERVER_MIGRATE_TRANSLATE_H
#define CORRAL_SERVER_MIGRATE_TRANSLATE_H

#include "proto/apache/txn.h"
#include "proto/record.h"

struct source_event;

/* As apache_txn_decode(), without what differs between ZooKeeper's servers: all
 * of ours must have the same tree. */
int translate_txn(struct slice bytes, struct arena *arena,
                  struct apache_txn *txn, struct apache_error *error);
/* The same for the node of a snapshot. */
void translate_node(struct znode_record *node);
/* The event that passes txn on. The payload is the event's. */
void translate_event(const struct apache_txn *txn, struct source_event *event);
/* After (e, n) comes (e, n + 1), or (e', 1) of a later epoch. */
bool translate_follows(zxid_t last, zxid_t zxid);

#endif
