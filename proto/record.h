/* Encodes and decodes the key-value records of a checkpoint, and lists of
 * records.
 *
 * A key is 'n' followed by a path for a znode, 's' followed by an 8-byte
 * big-endian ID for a session, 'm' for the marker record, which summarizes the
 * checkpoint, 'c' for the latest membership record, if there is one, or "ma"
 * followed by an 8-byte big-endian ID for an ACL record. A value is a protobuf
 * message (see record.proto), followed by the 4-byte big-endian CRC-32C of the
 * key and the message. */
#ifndef CORRAL_PROTO_RECORD_H
#define CORRAL_PROTO_RECORD_H

#include "base/arena.h"
#include "base/buf.h"
#include "proto/client.h"
#include "proto/epoch_table.h"
#include "proto/zxid.h"

struct znode_record {
    struct slice path, data; /* data.ptr is NULL if the data is null */
    zxid_t czxid, mzxid, pzxid;
    int64_t ctime_ms, mtime_ms;
    int32_t version, aversion;
    /* The number of children ever created, which ZooKeeper stores as
     * cversion. */
    uint64_t sequence;
    uint64_t ephemeral_owner;
    const struct zk_acl *acl;
    size_t acl_count;
    /* The ID of the ACL record that contains the ACL, or 0. If the ID is not 0,
     * acl is ignored in encoding and is empty after decoding. */
    uint64_t acl_record;
};

/* A large ACL, which is stored once for all the znodes that use it. In key
 * order, the ACL records follow the marker record and precede the znodes. */
struct acl_record {
    uint64_t id; /* never 0 */
    const struct zk_acl *acl;
    size_t acl_count;
};

struct session_record {
    uint64_t id;
    int32_t timeout_ms;
    uint8_t password[16];
    zxid_t zxid; /* the zxid of the transaction that created the session */
};

/* The latest membership record (see proto/members.h) as of the checkpoint's
 * zxid. */
struct kept_members {
    zxid_t zxid;
    struct slice payload; /* the complete payload of the log record */
};

struct marker_record {
    zxid_t zxid;
    uint64_t tree_digest, session_digest;
    uint64_t znode_count, session_count;
    struct epoch_table epochs; /* as of zxid; may be empty */
    /* The static membership record, if its zxid is not 0. record_get_marker()
     * leaves this field empty; use record_get_members() to read it. */
    struct kept_members static_members;
};

/* An entry of a checkpoint or of a snapshot chunk. It is encoded as a 32-bit
 * key length, a 32-bit value length, the key, and the value including its CRC.
 * A value length of 0xffffffff marks a deletion. */
struct record_entry {
    struct slice key;
    struct slice value; /* excludes the CRC; ptr is NULL for a deletion */
};

void record_put_znode(struct buf *list, const struct znode_record *record);
void record_put_session(struct buf *list, const struct session_record *record);
void record_put_marker(struct buf *list, const struct marker_record *record);
void record_put_members(struct buf *list, const struct kept_members *record);
void record_put_acl(struct buf *list, const struct acl_record *record);
void record_delete_acl(struct buf *list, uint64_t id);
void record_delete_znode(struct buf *list, struct slice path);
void record_delete_session(struct buf *list, uint64_t id);

/* Consumes the next entry of *list without verifying its CRC. Returns
 * ERR_NOT_FOUND at the end of the list, and ERR_CORRUPT if a length is
 * invalid. */
int record_next(struct slice *list, struct record_entry *entry);
/* Appends an entry whose value already includes its CRC, as when it was read
 * from disk. */
void record_put_raw(struct buf *list, struct slice key, struct slice sealed);
/* Verifies the CRC at the end of `sealed`, and sets *value to the bytes before
 * it. Returns ERR_CORRUPT if the CRC does not match. */
int record_verify_value(struct slice key, struct slice sealed,
                        struct slice *value);

/* Decodes a znode record. Returns ERR_CORRUPT if the entry is invalid or is a
 * deletion. The path, data and ACL point into the entry or the arena. The
 * default ACL (all permissions for world:anyone) is not stored in the record,
 * and is returned as a static array. */
int record_get_znode(const struct record_entry *entry, struct arena *arena,
                     struct znode_record *record);
int record_get_session(const struct record_entry *entry,
                       struct session_record *record);
int record_get_marker(const struct record_entry *entry,
                      struct marker_record *record);
/* Also accepts a marker, and returns its static membership record or
 * ERR_NOT_FOUND. */
int record_get_members(const struct record_entry *entry, struct arena *arena,
                       struct kept_members *record);
int record_get_acl(const struct record_entry *entry, struct arena *arena,
                   struct acl_record *record);

/* Returns the ID in the key of an ACL record, or 0 for any other key. */
uint64_t record_acl_id(struct slice key);
/* Returns the ID of the ACL record to which a znode record refers, or 0 for any
 * other entry. */
uint64_t record_referenced_acl_id(const struct record_entry *entry,
                                  struct arena *arena);
/* Appends a copy of a znode record in which `acl`, the value of an ACL record,
 * replaces the reference. The record must have a reference. All other bytes are
 * preserved, including a redacted value. */
void record_put_expanded_znode(struct buf *list,
                               const struct record_entry *znode,
                               struct slice acl);

/* Append to and read from a list of log records, in the format that
 * STORE_READ_LOG returns: a 64-bit zxid, a 32-bit length and the payload.
 * record_next_log() returns ERR_NOT_FOUND at the end of the list, and
 * ERR_CORRUPT if the list is truncated. */
void record_put_log(struct buf *list, zxid_t zxid, struct slice payload);
int record_next_log(struct slice *list, zxid_t *zxid, struct slice *payload);

#endif
