/* Iterates over all transactions after a given zxid in the logs of a ZooKeeper
 * data directory.
 *
 * The sequence must have no gaps: each log must continue where the previous one
 * ended, or start a new epoch. A record that was only partially written when
 * the machine failed is skipped. */
#ifndef CORRAL_APACHE_HISTORY_H
#define CORRAL_APACHE_HISTORY_H

#include "proto/apache/txn.h"
#include "server/import/files/directory.h"

struct apache_history;

/* Creates an iterator over the transactions whose zxid is greater than `after`.
 * The directory must outlive the iterator. */
struct apache_history *
apache_history_create(const struct apache_directory *directory, zxid_t after);
void apache_history_destroy(struct apache_history *history); /* accepts NULL */
/* Reads the next transaction, which stays valid until the next call. Returns
 * ERR_NOT_FOUND after the last one. On failure, returns ERR_IO or ERR_MALFORMED
 * and writes the file, offset and reason to text. */
int apache_history_next(struct apache_history *history, struct apache_txn *txn,
                        char text[APACHE_TEXT_SIZE]);
/* Returns the file name and offset of each partially written record found so
 * far, one per line, or "" if there were none. */
const char *apache_history_torn_tails(struct apache_history *history);

#endif
