/* Where the data of a znode are in the bytes of a transaction or of a
 * checkpoint's record. The history reads them from there, and erases them in
 * its copies: an erased value is zeros in a field that no release knows, so the
 * message keeps its length and decodes with null data. Pure. */
#ifndef CORRAL_PROTO_STORED_VALUE_H
#define CORRAL_PROTO_STORED_VALUE_H

#include "base/slice.h"

struct stored_value {
    struct slice data; /* within the message; ptr NULL: null, or none */
    const uint8_t *tag;
    bool erased;
};

/* The value of the next change of a transaction that decodes; *rest begins as
 * its payload. Changes come in the order of a multi's parts. */
struct stored_value stored_value_next(struct slice *rest);
/* message: the value of a znode's record, which decodes. */
struct stored_value stored_value_of_znode(struct slice message);
/* The value was found in original, of which copy is a copy. */
void stored_value_erase(const struct stored_value *value,
                        const uint8_t *original, uint8_t *copy);

#endif
