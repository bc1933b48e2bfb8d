/* A sample transaction of every type, and sample checkpoint records. They are
 * used for round-trip tests and as fuzzing seeds. */
#ifndef CORRAL_TESTS_SUPPORT_DISK_SAMPLES_H
#define CORRAL_TESTS_SUPPORT_DISK_SAMPLES_H

#include "proto/record.h"
#include "proto/txn.h"

/* These functions return static arrays. */
const struct txn *sample_txns(size_t *count);
const struct znode_record *sample_znodes(size_t *count);

/* In these comparisons, absent data differs from empty data. */
bool txn_is_equal(const struct txn *a, const struct txn *b);
bool znode_record_is_equal(const struct znode_record *a,
                           const struct znode_record *b);

#endif
