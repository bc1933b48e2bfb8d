/* Fast paths, internal to proto/, that encode and decode the most common
 * transactions, znode records and forwarded requests. They use the same
 * encoding as protobuf-c, but do not interpret descriptors.
 *
 * Each function returns 0 or false if it does not support the message. The
 * encoders then write nothing, and the caller must fall back to protobuf-c. */
#ifndef CORRAL_PROTO_PB_QUICK_H
#define CORRAL_PROTO_PB_QUICK_H

#include "base/arena.h"
#include "base/buf.h"

struct Disk__Znode;
struct Peer__Head;
struct peer_body;
struct txn;
struct znode_record;

/* Appends a single create with the open ACL, or a single setData, to out.
 * Returns the encoded size, or 0 for any other transaction. */
size_t pb_quick_put_txn(const struct txn *txn, struct buf *out);
/* Decodes a transaction. Returns false and leaves *txn undefined if the fast
 * path does not apply. */
bool pb_quick_get_txn(struct slice bytes, struct arena *arena, struct txn *txn);
/* Appends the record of a znode with the open ACL to out. Returns the encoded
 * size, or 0 if the znode has another ACL. */
size_t pb_quick_put_znode(const struct Disk__Znode *znode, struct buf *out);
/* Decodes all fields of a znode record except the path. The data points into
 * bytes. Returns false and leaves *record undefined if the fast path does not
 * apply. */
bool pb_quick_get_znode(struct slice bytes, struct znode_record *record);
/* Appends the head of a REQUEST message to out. Returns the encoded size, or 0
 * for any other message and for a request with a long auth ID. */
size_t pb_quick_put_request(const struct Peer__Head *head, struct buf *out);
/* Decodes the head of a REQUEST message, which then points into body and the
 * arena. Returns false and leaves both undefined if the fast path does not
 * apply. */
bool pb_quick_get_request(struct slice bytes, struct arena *arena,
                          struct peer_body *body, struct Peer__Head *head);

#endif
