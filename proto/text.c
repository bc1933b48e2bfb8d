/* Formats transactions for logs and tools. */
#include "proto/text.h"

#include <inttypes.h>

#define QUOTED_MAX 256
/* The maximum number of operations that are shown for a multi. */
#define PARTS_MAX 8

void text_append_escaped(struct buf *out, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t byte = bytes.ptr[i];

        if (byte == '\n') {
            buf_append_text(out, "\\n");
        } else if (byte == '\r') {
            buf_append_text(out, "\\r");
        } else if (byte == '\t') {
            buf_append_text(out, "\\t");
        } else if (byte < 0x20 || byte > 0x7e) {
            buf_printf(out, "\\x%02x", byte);
        } else {
            if (byte == '"' || byte == '\\') {
                buf_append_text(out, "\\");
            }
            buf_append(out, slice_make(&byte, 1));
        }
    }
}

void text_append_quoted(struct buf *out, struct slice bytes)
{
    size_t shown = min_size(bytes.len, QUOTED_MAX);

    if (slice_is_absent(bytes)) {
        buf_append_text(out, "null");
        return;
    }
    buf_append_text(out, "\"");
    text_append_escaped(out, slice_make(bytes.ptr, shown));
    buf_append_text(out, shown < bytes.len ? "...\"" : "\"");
}

static void append_op_name(struct buf *out, enum zk_op op)
{
    const struct client_op *row = client_op_find((int32_t)op);

    if (row == NULL) {
        buf_printf(out, "op(%d)", (int)op);
    } else {
        buf_append_text(out, row->name);
    }
}

static void append_size_field(struct buf *out, const char *key,
                              struct slice bytes)
{
    if (slice_is_absent(bytes)) {
        buf_printf(out, " %s=null", key);
    } else {
        buf_printf(out, " %s=%zuB", key, bytes.len);
    }
}

/* Appends the separator that precedes operation i of a multi and returns true.
 * If no more operations are to be shown, closes the list and returns false. */
static bool append_multi_separator(struct buf *out, size_t i, size_t count)
{
    if (i == count) {
        buf_append_text(out, "]");
        return false;
    }
    if (i == PARTS_MAX) {
        buf_printf(out, "; and %zu more]", count - i);
        return false;
    }
    if (i > 0) {
        buf_append_text(out, "; ");
    }
    return true;
}

static void append_txn_fields(const struct txn *txn, struct buf *out)
{
    if (txn_path(txn).len > 0) {
        buf_append_text(out, " path=");
        text_append_quoted(out, txn_path(txn));
    }
    if (txn->op == ZK_OP_CREATE) {
        append_size_field(out, "data", txn->create.data);
        buf_printf(out, " acls=%zu owner=0x%" PRIx64 " sequence=%" PRIu64,
                   txn->create.acl_count, txn->create.ephemeral_owner,
                   txn->create.parent_sequence);
    } else if (txn->op == ZK_OP_SET_DATA) {
        append_size_field(out, "data", txn->set_data.data);
        buf_printf(out, " version=%" PRId32, txn->set_data.version);
    } else if (txn->op == ZK_OP_SET_ACL) {
        buf_printf(out, " acls=%zu version=%" PRId32, txn->set_acl.acl_count,
                   txn->set_acl.version);
    } else if (txn->op == ZK_OP_CREATE_SESSION ||
               txn->op == ZK_OP_MOVE_SESSION) {
        buf_printf(out, " timeout=%" PRId32, txn->create_session.timeout_ms);
    } else if (txn->op == ZK_OP_MULTI) {
        buf_append_text(out, " [");
        for (size_t i = 0; append_multi_separator(out, i, txn->multi.count);
             i++) {
            append_op_name(out, txn->multi.ops[i].op);
            append_txn_fields(&txn->multi.ops[i], out);
        }
    }
}

void txn_format(const struct txn *txn, struct buf *out)
{
    append_op_name(out, txn->op);
    buf_printf(out, " session=0x%" PRIx64 " cxid=%" PRId32, txn->session_id,
               txn->cxid);
    append_txn_fields(txn, out);
    if (!slice_is_absent(txn->who)) {
        buf_append_text(out, " who=");
        text_append_quoted(out, txn->who);
    }
}
