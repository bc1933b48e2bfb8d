/* Formats transactions and client-supplied strings for logs and tools.
 *
 * A transaction is formatted as one line that shows only the length of znode
 * data and omits session passwords. Client-supplied strings are quoted, escaped
 * and truncated. Each function appends to out and adds no newline. */
#ifndef CORRAL_PROTO_TEXT_H
#define CORRAL_PROTO_TEXT_H

#include "base/buf.h"
#include "proto/txn.h"

/* Appends the bytes in double quotes. Uses the escapes \" \\ \n \r \t, and \xNN
 * for other bytes that are not printable ASCII. Input longer than 256 bytes is
 * truncated and followed by "...". An absent slice is written as null, without
 * quotes. */
void text_append_quoted(struct buf *out, struct slice bytes);

/* Appends the bytes with the same escapes as text_append_quoted(), but without
 * quotes or truncation. Use this for tab-separated output. */
void text_append_escaped(struct buf *out, struct slice bytes);

void txn_format(const struct txn *txn, struct buf *out);

#endif
