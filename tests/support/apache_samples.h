/* Sample data in the on-disk formats of Apache ZooKeeper. */
#ifndef CORRAL_TESTS_APACHE_SAMPLES_H
#define CORRAL_TESTS_APACHE_SAMPLES_H

#include "base/buf.h"

/* Appends one field for each letter in kinds: b is a byte, i is an int, l is a
 * long (int64_t), and s is a string (const char *, which may be NULL). The
 * letter a takes a string, and writes an ACL that grants all permissions to
 * that ID in the world scheme. The letter h takes an int type and a long zxid,
 * and writes a TxnHeader with session 7, cxid 2 and time 1000. */
void apache_put(struct buf *out, const char *kinds, ...);

/* There is a sample transaction of each type. Sample i has the zxid i + 1. */
enum { APACHE_SAMPLES = 15 };
void apache_sample_txn(size_t i, struct buf *out);

/* Appends the body of a multi that creates, checks and deletes /m. If refused
 * is true, an error replaces the delete. */
void apache_put_multi(struct buf *out, bool refused);

/* Append the header of a log file and one log record, respectively. */
void apache_put_log_header(struct buf *out);
void apache_put_log_record(struct buf *out, struct slice txn);

#endif
