/* A transaction is a change that the leader has validated, in a form that every
 * server can apply.
 *
 * Transactions are idempotent: replaying one twice produces the same tree. The
 * zxid is not part of the transaction but of the log record that carries it.
 * Transactions are encoded with protobuf-c (see record.proto). A decoded
 * transaction is allocated entirely in the arena and does not refer to the
 * encoded bytes. */
#ifndef CORRAL_PROTO_TXN_H
#define CORRAL_PROTO_TXN_H

#include "base/arena.h"
#include "base/buf.h"
#include "proto/client.h"

/* To save space, a transaction may omit its author (txn.who) if an earlier
 * transaction of the same session and the same zxid window recorded the author.
 * Two zxids are in the same window if they differ only in this many low
 * bits. */
#define TXN_WHO_WINDOW_BITS 14
#define TXN_WHO_SIZE_MAX 256

/* A transaction. op is one of the following:
 *
 * - CREATE, for every type of znode. ephemeral_owner determines the type.
 * - DELETE, SET_DATA, SET_ACL or MULTI.
 * - CHECK, which occurs only in a multi and reserves a result in the reply.
 * - CREATE_SESSION or CLOSE_SESSION.
 * - MOVE_SESSION, a Corral extension, which attaches the session to the
 *   connection that the transaction originated from.
 * - RESTORE, which replaces the tree and closes all sessions (restore_part.h).
 *   The functions of znode/ cannot apply it. */
struct txn {
    uint64_t session_id;
    /* Identify the server and the request that are waiting for this
     * transaction. The session ID and xid would not be unique, because clients
     * may reuse xids after reconnecting. */
    uint64_t origin_id, origin_request;
    int32_t cxid;    /* the client's xid */
    int64_t time_ms; /* the leader's wall-clock time at preparation */
    /* The author of the transaction: the client's address, followed by a space
     * and "scheme:name,scheme:name" if the client has authenticated.
     *
     * ptr is NULL if the author is not recorded. A change to znodes is then
     * attributed to the session's most recent author in the same window (see
     * TXN_WHO_WINDOW_BITS), if any, and a session close has no author. Old
     * records lack this field (see docs/internals/disk-format.md). */
    struct slice who;
    /* In the first transaction of an epoch, the epoch's random tag (see
     * proto/epoch_table.h). 0 in all other transactions, in old records, and in
     * the transactions that a migration or a recovery wrote. */
    uint64_t epoch_tag;
    enum zk_op op;
    /* The operation that the client requested. CREATE, CREATE2,
     * CREATE_CONTAINER and CREATE_TTL all produce a CREATE transaction, but
     * their replies differ. */
    enum zk_op request_op;
    /* True for a CREATE and the DELETE that follows it in a multi, if they only
     * raise the parent's sequence counter. Watches and the history do not
     * report such changes. */
    bool counter_only;
    union {
        struct {
            struct slice path; /* includes the sequence number, if any */
            struct slice data; /* ptr is NULL if the data is null */
            /* 0 for a persistent znode, the session ID for an ephemeral znode,
             * or a special value for a container or TTL znode. See
             * zk_owner_kind(). */
            uint64_t ephemeral_owner;
            /* The parent's count of created children, including this create. */
            uint64_t parent_sequence;
            const struct zk_acl *acl;
            size_t acl_count;
        } create;
        struct {
            struct slice path;
        } remove; /* used by ZK_OP_DELETE */
        struct {
            struct slice path;
            struct slice data;
            int32_t version; /* the new version */
        } set_data;
        struct {
            struct slice path;
            const struct zk_acl *acl;
            size_t acl_count;
            int32_t version; /* the new aversion */
        } set_acl;
        struct {
            struct slice path;
        } check;
        struct {
            int32_t timeout_ms;
            uint8_t password[16];
        } create_session;
        struct {
            /* Only the fields from op onward are set in each element. */
            const struct txn *ops;
            size_t count;
        } multi;
    };
};

/* Returns the path that the transaction refers to, or an empty slice for a
 * multi or a session transaction. */
struct slice txn_path(const struct txn *txn);

/* Returns true if a change in a multi is the last one that a client's operation
 * produced. removeRecursive and restoreZnode produce any number of changes
 * followed by a CHECK, and every other operation produces one change. */
static inline bool txn_change_completes_op(const struct txn *change,
                                           enum zk_op op)
{
    return (op != ZK_OP_REMOVE_RECURSIVE && op != ZK_OP_RESTORE_ZNODE) ||
           change->op == ZK_OP_CHECK;
}

/* ephemeralOwner encodes container and TTL znodes in the same way as
 * ZooKeeper's EphemeralType. */
#define ZK_OWNER_CONTAINER (UINT64_C(1) << 63)
#define ZK_TTL_MS_MAX INT64_C(0xffffffffff)

enum zk_node_kind {
    ZK_NODE_PERSISTENT,
    ZK_NODE_EPHEMERAL,
    ZK_NODE_CONTAINER,
    ZK_NODE_TTL
};

enum zk_node_kind zk_owner_kind(uint64_t ephemeral_owner);
/* Returns the ephemeralOwner for a TTL znode. ttl_ms must be between 1 and
 * ZK_TTL_MS_MAX. */
uint64_t zk_owner_from_ttl(int64_t ttl_ms);
/* Returns the TTL that is encoded in the ephemeralOwner of a TTL znode. */
int64_t zk_owner_ttl_ms(uint64_t ephemeral_owner);

/* Decodes a transaction into the arena. Returns ERR_MALFORMED and leaves *txn
 * undefined if the bytes are not a transaction, if op or request_op is invalid,
 * or if a field is missing. */
int txn_decode(struct slice bytes, struct arena *arena, struct txn *txn);
/* Returns the path of an encoded transaction without validating it, for
 * prefetching. The path is absent for a multi or a session's transaction. */
struct slice txn_guess_path(struct slice from);
/* Appends the encoded transaction to out, omitting the ACL if it is the default
 * ACL. A transaction that txn_decode() would reject causes an assertion
 * failure. */
void txn_encode(const struct txn *txn, struct buf *out);
size_t txn_encoded_size(const struct txn *txn);

#endif
