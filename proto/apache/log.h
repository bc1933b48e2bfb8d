/* Log files of Apache's ZooKeeper: a header, checksummed transactions, then
 * zeros up to the end. Takes the bytes in pieces, like the snapshot's reader.
 * Pure.
 *
 * What was being written when the machine failed is a torn tail: no record of
 * later transactions follows it. Everything else that does not fit is damage.
 */
#ifndef CORRAL_PROTO_APACHE_LOG_H
#define CORRAL_PROTO_APACHE_LOG_H

#include "base/slice.h"
#include "proto/apache/error.h"
#include "proto/zxid.h"

struct apache_log;

enum apache_log_end {
    APACHE_LOG_WHOLE, /* zeros, or the end of the file, follow the last record
                       */
    APACHE_LOG_TORN,
};

struct apache_log_record {
    uint64_t offset;    /* in the file, for errors */
    struct slice bytes; /* for apache_txn_decode(); until the next call */
};

struct apache_log *apache_log_create(void);
void apache_log_destroy(struct apache_log *log); /* NULL is fine */
/* As apache_snapshot_feed(). */
void apache_log_feed(struct apache_log *log, struct slice bytes);
void apache_log_feed_end(struct apache_log *log);
/* ERR_NOT_FOUND: feed more, or after feed_end() the end of the log.
 * ERR_MALFORMED: damage. */
int apache_log_next(struct apache_log *log, struct apache_log_record *record,
                    struct apache_error *error);
/* After the end: was there a torn tail, and where does it begin? */
enum apache_log_end apache_log_ended(const struct apache_log *log,
                                     uint64_t *offset);

#endif
