/* Locates a znode's data within an encoded transaction or checkpoint record.
 * The history uses these pure functions to read values and to redact them in
 * its copies of the files.
 *
 * A redacted value is overwritten with zeros and given a field number that no
 * release uses. The message therefore keeps its length and decodes as having
 * null data. */
#ifndef CORRAL_PROTO_STORED_VALUE_H
#define CORRAL_PROTO_STORED_VALUE_H

#include "base/slice.h"

struct stored_value {
    /* Points into the message. ptr is NULL if the data is null or the change
     * has no data. */
    struct slice data;
    const uint8_t *tag;
    bool erased;
};

/* Returns the data of the next change in a valid encoded transaction, and
 * advances *rest. Initialize *rest to the transaction's payload. The changes of
 * a multi are returned in order. */
struct stored_value stored_value_next(struct slice *rest);
/* Returns the data in a znode's checkpoint record. message must be a valid
 * record value. */
struct stored_value stored_value_of_znode(struct slice message);
/* Returns the offset of the ACL, which is the last field of a znode's
 * checkpoint record, or message.len if the record contains no ACL. */
size_t stored_value_acl_offset(struct slice message);
/* Redacts a value in `copy`, which is a writable copy of the buffer `original`
 * in which the value was found. */
void stored_value_erase(const struct stored_value *value,
                        const uint8_t *original, uint8_t *copy);

#endif
