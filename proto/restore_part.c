/* Encodes and decodes the message TxnRestore of record.proto. This file does
 * not use protobuf-c, because callers need the position of the records within
 * the payload. */
#include "proto/restore_part.h"

#include "base/parse.h"
#include "proto/txn.h"

#define ARENA_SIZE 512

/* The tags of the fields, which consist of a field number and the wire type. */
enum { TAG_FIRST = 45 << 3 | 2, TAG_NEXT = 46 << 3 | 2 };

static void append_varint(struct buf *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *buf_extend(out, 1) = (uint8_t)(value | 0x80);
    }
    *buf_extend(out, 1) = (uint8_t)value;
}

void restore_part_encode(const struct restore_part *part, struct buf *out)
{
    append_varint(out, part->first ? TAG_FIRST : TAG_NEXT);
    append_varint(out, part->records.len);
    buf_append(out, part->records);
}

bool restore_part_decode(struct slice payload, struct restore_part *part)
{
    uint64_t tag, len;

    if (!parse_varint(&payload, &tag) ||
        (tag != TAG_FIRST && tag != TAG_NEXT) ||
        !parse_varint(&payload, &len) || len > payload.len) {
        return false;
    }
    *part = (struct restore_part){.first = tag == TAG_FIRST,
                                  .records = {payload.ptr, (size_t)len}};
    return true;
}

bool restore_part_is_last(struct slice payload)
{
    struct restore_part part;
    struct arena *arena;
    struct txn txn;
    size_t end;
    bool last;

    if (!restore_part_decode(payload, &part)) {
        return false;
    }
    end = (size_t)(part.records.ptr - payload.ptr) + part.records.len;
    arena = arena_create(ARENA_SIZE);
    last = txn_decode(slice_after(payload, end), arena, &txn) == 0 &&
           txn.op == ZK_OP_RESTORE;
    arena_destroy(arena);
    return last;
}
