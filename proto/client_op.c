/* Defines the tables of the client protocol's operations and error codes. */
#include "proto/client_op.h"

#define OP_FIRST ZK_OP_MOVE_SESSION /* the lowest opcode */

const struct client_op client_ops[CLIENT_OPS_COUNT] = {
#define OP(name, number, text, lop, kind, use, ...) \
    {(text), (lop), ZK_OP_##name, ZK_OP_##kind, ZK_OP_##use},
#include "proto/client_ops.def"
};

/* Maps opcode - OP_FIRST to the index in client_ops plus 1. The value is 0 for
 * unknown opcodes. */
static const uint8_t rows[] = {
#define OP(name, number, ...) [(number)-OP_FIRST] = CLIENT_OP_##name + 1,
#include "base/array_size.h"
#include "proto/client_ops.def"
};

static const struct {
    int32_t code;
    const char *text;
} codes[] = {
#define X(name, value, text) {(value), (text)},
    ZK_CODE_MAP(X)
#undef X
};

const struct client_op *client_op_find(int32_t op)
{
    int64_t at = (int64_t)op - OP_FIRST;

    if (at < 0 || at >= (int64_t)sizeof(rows) || rows[at] == 0) {
        return NULL;
    }
    return &client_ops[rows[at] - 1];
}

const char *zk_code_text(int32_t code)
{
    for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
        if (codes[i].code == code) {
            return codes[i].text;
        }
    }
    return "unknown code";
}
