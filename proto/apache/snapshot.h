/* Snapshots of Apache's ZooKeeper: its sessions, then its nodes, parents first.
 *
 * The reader takes the bytes in pieces of any size, from a file or from a
 * leader, and gives one item at a time; it keeps the ACLs and the largest
 * record in memory, nothing else. The writer does the reverse. Both are pure.
 *
 * A snapshot is fuzzy: the tree changed while it was written. It is exact only
 * after the transactions behind its zxid were replayed: znode/replay.c. */
#ifndef CORRAL_PROTO_APACHE_SNAPSHOT_H
#define CORRAL_PROTO_APACHE_SNAPSHOT_H

#include "proto/apache/error.h"
#include "proto/record.h"

enum apache_snapshot_form {
    APACHE_SNAPSHOT_FILE, /* with a header, checksums, and what 3.6 and 3.9
                           * added behind them; without compression */
    APACHE_SNAPSHOT_SYNC, /* what a leader sends behind SNAP: without them, and
                           * with "BenWasHere" at the end */
};

enum apache_item_type {
    APACHE_ITEM_SESSION,
    APACHE_ITEM_NODE,
    APACHE_ITEM_END,
};

/* Borrowed until the next call with this reader. */
struct apache_item {
    enum apache_item_type type;
    union {
        struct session_record session; /* its zxid is 0: unknown */
        /* The ACL is apache_missing_acl if the snapshot lacks it. A later
         * transaction sets it, as it was new while the snapshot was written. */
        struct znode_record node;
        struct {
            /* The tree's digest at a zxid at or behind the snapshot's; version
             * 0: none. */
            int32_t digest_version;
            zxid_t digest_zxid;
            uint64_t digest;
        } end;
    };
};

/* Lets nobody do anything. */
extern const struct zk_acl apache_missing_acl[1];

struct apache_snapshot;

struct apache_snapshot *apache_snapshot_create(enum apache_snapshot_form form);
void apache_snapshot_destroy(struct apache_snapshot *snapshot); /* NULL: fine */
/* Copies the bytes. Call next() until it wants more: what it has not taken is
 * kept. */
void apache_snapshot_feed(struct apache_snapshot *snapshot, struct slice bytes);
/* A file has no more bytes. */
void apache_snapshot_feed_end(struct apache_snapshot *snapshot);
/* ERR_NOT_FOUND: feed more. ERR_MALFORMED: *error says why. After the end item
 * do not call it again. */
int apache_snapshot_next(struct apache_snapshot *snapshot,
                         struct apache_item *item, struct apache_error *error);
/* After the end item of APACHE_SNAPSHOT_SYNC: bytes that were fed and belong to
 * what the leader sends next. Borrowed. */
struct slice apache_snapshot_left(const struct apache_snapshot *snapshot);

/* ---- snapshot_write.c: a file for ZooKeeper 3.4 and later. Each call appends
 * to out, which the caller may write away and clear between them. */
struct apache_writer;

struct apache_writer *apache_writer_create(void);
void apache_writer_destroy(struct apache_writer *writer); /* NULL is fine */
/* First all ACLs: a node's list must have been given here. Equal ones count
 * once. */
void apache_writer_acl(struct apache_writer *writer, const struct zk_acl *acl,
                       size_t count);
/* Then the header with the sessions and these ACLs, once. */
void apache_writer_begin(struct apache_writer *writer,
                         const struct session_record *sessions,
                         size_t sessions_count, struct buf *out);
/* Then the nodes: the root first, parents before their children. */
void apache_writer_node(struct apache_writer *writer,
                        const struct znode_record *node, struct buf *out);
void apache_writer_end(struct apache_writer *writer, struct buf *out);

#endif
