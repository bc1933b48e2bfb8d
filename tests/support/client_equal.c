/* Memberwise equality of the client protocol's records. */
#include "tests/support/client_samples.h"

static bool bodies_equal(const struct client_reply *a,
                         const struct client_reply *b);

static bool bytes_equal(struct slice a, struct slice b)
{
    return slice_is_absent(a) == slice_is_absent(b) && slice_equal(a, b);
}

static bool strings_equal(const struct slice *a, size_t a_count,
                          const struct slice *b, size_t b_count)
{
    bool equal = (a == NULL) == (b == NULL) && a_count == b_count;

    for (size_t i = 0; equal && i < a_count; i++) {
        equal = bytes_equal(a[i], b[i]);
    }
    return equal;
}

#define RECORD(name)                                    \
    static bool equal_##name(const struct zk_##name *a, \
                             const struct zk_##name *b) \
    {                                                   \
        bool equal = true;
#define BOOL(name) equal = equal && a->name == b->name;
#define BYTE(name) equal = equal && a->name == b->name;
#define INT(name) equal = equal && a->name == b->name;
#define LONG(name) equal = equal && a->name == b->name;
#define ULONG(name) equal = equal && a->name == b->name;
#define BYTES(name) equal = equal && bytes_equal(a->name, b->name);
#define TRAILER(name) equal = equal && slice_equal(a->name, b->name);
#define NESTED(type, name) equal = equal && equal_##type(&a->name, &b->name);
#define VECTOR(type, name)                                  \
    equal = equal && a->name##_count == b->name##_count &&  \
            (a->name == NULL) == (b->name == NULL);         \
    for (size_t i = 0; equal && i < a->name##_count; i++) { \
        equal = equal_##type(&a->name[i], &b->name[i]);     \
    }
#define STRINGS(name) \
    equal = equal &&  \
            strings_equal(a->name, a->name##_count, b->name, b->name##_count);
#define END(name) \
    return equal; \
    }
#pragma GCC diagnostic ignored "-Wunused-function"
#include "proto/client_records.def"
#define equal_nothing(a, b) true
#define equal_invalid(a, b) true

static bool has_parts(enum zk_op op)
{
    return op == ZK_OP_MULTI || op == ZK_OP_MULTI_READ;
}

bool client_request_equal(const struct client_request *a,
                          const struct client_request *b)
{
    const void *left = &a->path, *right = &b->path;

    if (a->xid != b->xid || a->op != b->op) {
        return false;
    }
    if (!has_parts(a->op)) {
        switch (a->op) {
#define OP(name, number, text, lop, use, type, ...) \
    case ZK_OP_##name:                              \
        return equal_##type(left, right);
#include "proto/client_ops.def"
        }
    }
    for (size_t i = 0; i < a->multi.count && i < b->multi.count; i++) {
        struct client_request part = a->multi.ops[i];

        part.xid = b->multi.ops[i].xid;
        if (!client_request_equal(&part, &b->multi.ops[i])) {
            return false;
        }
    }
    return a->multi.count == b->multi.count;
}

bool client_reply_equal(const struct client_reply *a,
                        const struct client_reply *b)
{
    return a->xid == b->xid && a->op == b->op && a->zxid == b->zxid &&
           a->code == b->code && (a->code != ZK_OK || bodies_equal(a, b));
}

static enum zk_op wire_op(const struct client_reply *part)
{
    if (part->code != ZK_OK) {
        return ZK_OP_ERROR;
    }
    return part->op == ZK_OP_CREATE_CONTAINER || part->op == ZK_OP_CREATE_TTL
               ? ZK_OP_CREATE2
               : part->op;
}

static bool parts_equal(const struct client_reply *a,
                        const struct client_reply *b)
{
    bool equal = a->multi.count == b->multi.count;

    for (size_t i = 0; equal && i < a->multi.count; i++) {
        const struct client_reply *left = &a->multi.parts[i];
        const struct client_reply *right = &b->multi.parts[i];

        equal = wire_op(left) == wire_op(right) && left->code == right->code &&
                (wire_op(left) == ZK_OP_ERROR || bodies_equal(left, right));
    }
    return equal;
}

static bool bodies_equal(const struct client_reply *a,
                         const struct client_reply *b)
{
    const void *left = &a->path, *right = &b->path;

    if (has_parts(a->op)) {
        return parts_equal(a, b);
    }
    switch (a->op) {
#define OP(name, number, text, lop, use, asked, type, ...) \
    case ZK_OP_##name:                                     \
        return equal_##type(left, right);
#include "proto/client_ops.def"
    }
    return true;
}
