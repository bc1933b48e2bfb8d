/* A transaction: the leader's decision, in a form that any replica can replay.
 *
 * Replaying a txn twice gives the same tree. The zxid is in the log record that
 * carries the txn. Encoded with protobuf-c (record.proto). A decoded txn is in
 * the arena, with its slices and arrays, and does not need the bytes. */
#ifndef CORRAL_PROTO_TXN_H
#define CORRAL_PROTO_TXN_H

#include "base/arena.h"
#include "base/buf.h"
#include "proto/client.h"

/* A window consists of the zxids that are equal without this many low bits. */
#define TXN_WHO_WINDOW_BITS 14
#define TXN_WHO_SIZE_MAX 256

/* Ops of a txn: CREATE (every kind of node, by ephemeral_owner), DELETE,
 * SET_DATA, SET_ACL, CHECK (in a multi, for its place in the reply), MULTI,
 * CREATE_SESSION, CLOSE_SESSION, MOVE_SESSION (the session now uses its
 * origin's connection; not in ZooKeeper). */
struct txn {
    uint64_t session_id;
    /* The server and the request that wait for this txn. (session, xid) would
     * not be unique, as clients may reuse xids after a reconnect. */
    uint64_t origin_id, origin_request;
    int32_t cxid;    /* xid of the client, for logs only */
    int64_t time_ms; /* wall clock of the leader when it was prepared */
    /* The client that asked: its address, and if it has names, a blank and
     * "scheme:name,scheme:name". ptr NULL: not told. A change of nodes is then
     * by the session's last who in the same window, if there is one; the end of
     * a session is by nobody. Releases up to 0.2.0 skip it and write none. */
    struct slice who;
    enum zk_op op;
    /* Op of the client: CREATE, CREATE2, CREATE_CONTAINER and CREATE_TTL are
     * all txn CREATE, but have different replies. */
    enum zk_op request_op;
    union {
        struct {
            struct slice path; /* final, with its sequence number */
            struct slice data; /* ptr NULL: null data */
            /* 0, a session id, or a marker: TTL and container as in
             * zk_owner_...(). */
            uint64_t ephemeral_owner;
            /* The parent's stored counter after this create. */
            uint64_t parent_sequence;
            const struct zk_acl *acl;
            size_t acl_count;
        } create;
        struct {
            struct slice path;
        } remove; /* DELETE */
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
            const struct txn *ops; /* only op, request_op and the union */
            size_t count;
        } multi;
    };
};

/* The path of the txn; empty for a multi and for others without a path. */
struct slice txn_path(const struct txn *txn);

/* ephemeralOwner's encodings, as in ZooKeeper's EphemeralType. */
#define ZK_OWNER_CONTAINER (UINT64_C(1) << 63)
#define ZK_TTL_MS_MAX INT64_C(0xffffffffff)

enum zk_node_kind {
    ZK_NODE_PERSISTENT,
    ZK_NODE_EPHEMERAL,
    ZK_NODE_CONTAINER,
    ZK_NODE_TTL
};

enum zk_node_kind zk_owner_kind(uint64_t ephemeral_owner);
/* ttl_ms: 1..ZK_TTL_MS_MAX. */
uint64_t zk_owner_from_ttl(int64_t ttl_ms);
int64_t zk_owner_ttl_ms(uint64_t ephemeral_owner); /* of a ZK_NODE_TTL */

/* ERR_MALFORMED: not a txn, an invalid op or request_op, or a missing field.
 * *txn is undefined then. */
int txn_decode(struct slice bytes, struct arena *arena, struct txn *txn);
/* Appends. A txn that txn_decode() would refuse fails a CHECK. The default ACL
 * is not stored. */
void txn_encode(const struct txn *txn, struct buf *out);
size_t txn_encoded_size(const struct txn *txn);

#endif
