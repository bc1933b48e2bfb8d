/* Reads and writes Apache ZooKeeper's snapshots, which contain the sessions
 * followed by the znodes, with parents before their children. Neither the
 * parser nor the writer performs I/O.
 *
 * The parser accepts input from a file or a leader in chunks of any size, and
 * returns one item at a time. It needs memory only for the ACL table and the
 * largest record.
 *
 * A snapshot is fuzzy, because the tree kept changing while it was written. It
 * becomes consistent only after the transactions that follow its zxid have been
 * replayed (see znode/replay.c). */
#ifndef CORRAL_PROTO_APACHE_SNAPSHOT_H
#define CORRAL_PROTO_APACHE_SNAPSHOT_H

#include "proto/apache/error.h"
#include "proto/record.h"

enum apache_snapshot_form {
    /* An uncompressed snapshot file, with a header, checksums, and the trailers
     * added in ZooKeeper 3.6 and 3.9. */
    APACHE_SNAPSHOT_FILE,
    /* The stream that a leader sends after a SNAP packet. It has no header or
     * checksums, and ends with "BenWasHere". */
    APACHE_SNAPSHOT_SYNC,
};

enum apache_item_type {
    APACHE_ITEM_SESSION,
    APACHE_ITEM_NODE,
    APACHE_ITEM_END,
};

/* An item parsed from a snapshot. Its contents are valid until the next call to
 * the parser. */
struct apache_item {
    enum apache_item_type type;
    union {
        /* The session's zxid is 0, because snapshots do not record it. */
        struct session_record session;
        /* If the snapshot lacks the znode's ACL, the ACL is apache_missing_acl.
         * This happens when the ACL was created while the snapshot was being
         * written, and a later transaction then sets it. */
        struct znode_record node;
        struct {
            /* The tree's digest at digest_zxid, which is at or after the
             * snapshot's zxid. digest_version is 0 if there is no digest. */
            int32_t digest_version;
            zxid_t digest_zxid;
            uint64_t digest;
        } end;
    };
};

/* A placeholder ACL that grants no permissions. */
extern const struct zk_acl apache_missing_acl[1];

struct apache_snapshot;

struct apache_snapshot *apache_snapshot_create(enum apache_snapshot_form form);
/* Frees the parser. Accepts NULL. */
void apache_snapshot_destroy(struct apache_snapshot *snapshot);
/* Copies more input into the parser. Afterwards, call apache_snapshot_next()
 * until it returns ERR_NOT_FOUND. Unconsumed input stays buffered. */
void apache_snapshot_feed(struct apache_snapshot *snapshot, struct slice bytes);
/* Tells the parser that the end of the file has been reached. */
void apache_snapshot_feed_end(struct apache_snapshot *snapshot);
/* Parses the next item. Returns ERR_NOT_FOUND if more input is needed, or
 * ERR_MALFORMED with details in *error. Do not call this again after it has
 * returned APACHE_ITEM_END. */
int apache_snapshot_next(struct apache_snapshot *snapshot,
                         struct apache_item *item, struct apache_error *error);
/* Returns a borrowed view of the input that has not been consumed. After the
 * end of an APACHE_SNAPSHOT_SYNC stream, these bytes belong to the leader's
 * next packet. */
struct slice apache_snapshot_unconsumed(const struct apache_snapshot *snapshot);

/* ---- The writer (snapshot_write.c) produces a snapshot file for ZooKeeper 3.4
 * and later. Its functions append to `out`, which the caller may flush and
 * clear between calls. */
struct apache_writer;

struct apache_writer *apache_writer_create(void);
/* Frees the writer. Accepts NULL. */
void apache_writer_destroy(struct apache_writer *writer);
/* Registers an ACL, ignoring duplicates. The ACL of every znode must be
 * registered before apache_writer_begin() is called. */
void apache_writer_add_acl(struct apache_writer *writer,
                           const struct zk_acl *acl, size_t count);
/* Writes the file header, the sessions and the registered ACLs. Call this
 * exactly once. */
void apache_writer_begin(struct apache_writer *writer,
                         const struct session_record *sessions,
                         size_t sessions_count, struct buf *out);
/* Writes a znode. The root must be written first, and parents before their
 * children. */
void apache_writer_add_znode(struct apache_writer *writer,
                             const struct znode_record *node, struct buf *out);
void apache_writer_end(struct apache_writer *writer, struct buf *out);

#endif
