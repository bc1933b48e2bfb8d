/* A streaming parser for Apache ZooKeeper's transaction log files. A file
 * consists of a header, checksummed transactions and zero padding. The parser
 * performs no I/O and accepts its input in chunks of any size.
 *
 * Invalid data that no valid record follows is treated as a torn write, left by
 * a crash. Any other invalid data is reported as corruption. */
#ifndef CORRAL_PROTO_APACHE_LOG_H
#define CORRAL_PROTO_APACHE_LOG_H

#include "base/slice.h"
#include "proto/apache/error.h"
#include "proto/zxid.h"

struct apache_log;

enum apache_log_end {
    /* Only zero padding, if anything, follows the last record. */
    APACHE_LOG_COMPLETE,
    APACHE_LOG_TORN,
};

struct apache_log_record {
    uint64_t offset; /* File offset of the record, for error messages. */
    /* The encoded transaction for apache_txn_decode(). Valid until the next
     * call to the parser. */
    struct slice bytes;
};

struct apache_log *apache_log_create(void);
/* Frees the parser. Accepts NULL. */
void apache_log_destroy(struct apache_log *log);
/* Copies more input into the parser. Afterwards, call apache_log_next() until
 * it returns ERR_NOT_FOUND. */
void apache_log_feed(struct apache_log *log, struct slice bytes);
/* Tells the parser that the end of the file has been reached. */
void apache_log_feed_end(struct apache_log *log);
/* Parses the next record. Returns ERR_NOT_FOUND if more input is needed or,
 * after apache_log_feed_end(), at the end of the log. Returns ERR_MALFORMED if
 * the log is corrupt. */
int apache_log_next(struct apache_log *log, struct apache_log_record *record,
                    struct apache_error *error);
/* Reports whether a completely parsed log ended in a torn write. Sets *offset
 * to the end of the last valid record. */
enum apache_log_end apache_log_end_status(const struct apache_log *log,
                                          uint64_t *offset);

#endif
