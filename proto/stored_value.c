/* Finds the field that holds a znode's data in an encoded protobuf message. */
#include "proto/stored_value.h"

#include "base/parse.h"

/* The field numbers from record.proto. */
enum {
    TXN_CHANGE = 6,
    TXN_PARTS = 7,
    CHANGE_DATA = 4,
    ZNODE_DATA = 3,
    ZNODE_ACL = 11,
    ERASED = 15
};
/* The protobuf wire types, which are stored in the low three bits of a tag. */
enum { VARINT = 0, FIXED64 = 1, BYTES = 2 };

/* Reads a varint. A malformed varint yields the bits that were read. */
static uint64_t consume_varint(struct slice *rest)
{
    uint64_t number;

    (void)parse_varint(rest, &number);
    return number;
}

/* Consumes fields up to and including the next length-delimited field whose
 * number is `first` or `second`, and returns that field. Sets `erased` in the
 * result if the number is `second`. */
static struct stored_value find_bytes_field(struct slice *rest, unsigned first,
                                            unsigned second)
{
    while (rest->len > 0) {
        const uint8_t *begin = rest->ptr;
        uint64_t tag = consume_varint(rest);
        uint64_t size = (tag & 7) == FIXED64 ? 8 : 4;
        struct slice bytes;

        if ((tag & 7) == VARINT) {
            (void)consume_varint(rest); /* Skip the value of a varint field. */
            continue;
        }
        size = (tag & 7) == BYTES ? consume_varint(rest) : size;
        bytes = slice_make(rest->ptr, size < rest->len ? size : rest->len);
        *rest = slice_after(*rest, bytes.len);
        if (tag == (first << 3 | BYTES) || tag == (second << 3 | BYTES)) {
            return (struct stored_value){bytes, begin, tag >> 3 == second};
        }
    }
    return (struct stored_value){0};
}

struct stored_value stored_value_next(struct slice *rest)
{
    struct slice change = find_bytes_field(rest, TXN_CHANGE, TXN_PARTS).data;

    return find_bytes_field(&change, CHANGE_DATA, ERASED);
}

struct stored_value stored_value_of_znode(struct slice message)
{
    return find_bytes_field(&message, ZNODE_DATA, ERASED);
}

size_t stored_value_acl_offset(struct slice message)
{
    struct slice rest = message;
    const uint8_t *tag = find_bytes_field(&rest, ZNODE_ACL, ZNODE_ACL).tag;

    return tag == NULL ? message.len : (size_t)(tag - message.ptr);
}

void stored_value_erase(const struct stored_value *value,
                        const uint8_t *original, uint8_t *copy)
{
    copy[value->tag - original] = ERASED << 3 | BYTES;
    memset(copy + (value->data.ptr - original), 0, value->data.len);
}
