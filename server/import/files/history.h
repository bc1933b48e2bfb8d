/* All transactions behind a zxid, in order, from a directory's logs.
 *
 * None may be missing between two of them: a later log begins where the one
 * before it ended, or with a new epoch. What was being written when the machine
 * failed is left out. */
#ifndef CORRAL_APACHE_HISTORY_H
#define CORRAL_APACHE_HISTORY_H

#include "proto/apache/txn.h"
#include "server/import/files/directory.h"

struct apache_history;

/* The directory must outlive it. */
struct apache_history *
apache_history_create(const struct apache_directory *directory, zxid_t after);
void apache_history_destroy(struct apache_history *history); /* NULL: fine */
/* *txn is valid until the next call. ERR_NOT_FOUND: the end. ERR_IO,
 * ERR_MALFORMED: text has the reason, with file and offset. */
int apache_history_next(struct apache_history *history, struct apache_txn *txn,
                        char text[APACHE_TEXT_SIZE]);
/* Files and offsets of torn tails so far, one a line; empty: none. */
const char *apache_history_torn(struct apache_history *history);

#endif
