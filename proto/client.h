/* The records of the ZooKeeper client protocol, and their encoding.
 *
 * Decoding does not copy data. The slices of a decoded record point into the
 * frame and its arrays point into the arena, so the record is valid only as
 * long as both are. The size of a reply is computed first, so that the reply
 * can be encoded directly into its final buffer. Encoded frames include the
 * 4-byte length prefix, but frames that are passed to a decoder must not. */
#ifndef CORRAL_PROTO_CLIENT_H
#define CORRAL_PROTO_CLIENT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "proto/client_op.h"
#include "proto/zxid.h"

/* Generate struct zk_acl, struct zk_stat, struct zk_create_request and the
 * other records from client_records.def. */
#define RECORD(name) struct zk_##name {
#define BOOL(name) bool name;
#define BYTE(name) uint8_t name;
#define INT(name) int32_t name;
#define LONG(name) int64_t name;
#define ULONG(name) uint64_t name;
#define BYTES(name) struct slice name;
#define TRAILER(name) struct slice name;
#define NESTED(type, name) struct zk_##type name;
#define VECTOR(type, name)        \
    const struct zk_##type *name; \
    size_t name##_count;
#define STRINGS(name)         \
    const struct slice *name; \
    size_t name##_count;
#define END(name) \
    }             \
    ;
#include "proto/client_records.def"

/* An auth ID, which is an identity that a connection has authenticated as. */
struct zk_auth {
    struct slice scheme, id;
    bool super; /* the ID has superuser privileges and bypasses every ACL */
};

/* The maximum number of operations in a multi, which is more than fit into a
 * request of 4 MiB. A transaction is encoded and decoded in one step, so
 * millions of operations would stall the leader until it is replaced. */
#define ZK_MULTI_WRITE_PARTS_MAX 262144
/* The maximum number of operations in a multiRead outside Keeper mode. */
#define ZK_MULTI_READ_PARTS_MAX 65536
/* The maximum size of the reply to a multiRead, whatever memory the server has.
 * No writes are applied while the server builds the reply. */
#define ZK_MULTI_READ_REPLY_MAX (1024U * 1024 * 1024)
/* The maximum number of znodes that the removeRecursive operations of one
 * request delete. */
#define ZK_REMOVE_RECURSIVE_MAX 10000
/* The maximum number of names that firstChildren or unlockedEntries may
 * request. */
#define ZK_FIRST_CHILDREN_MAX 1024
/* The maximum length of the path in unlockedEntries, which the server hashes
 * for each entry that it examines. */
#define ZK_ENTRIES_PATH_MAX 1024
/* The maximum count of childrenSample, and the maximum total length of the
 * names in its reply. */
#define ZK_SAMPLE_COUNT_MAX 128
#define ZK_SAMPLE_BYTES_MAX 16384
/* The maximum number of results in a multi reply that a client accepts, unless
 * its request had more operations. Without a limit, decoding a reply could take
 * 50 times the frame's size in memory. */
#define ZK_MULTI_REPLY_PARTS_MAX 131072

/* A request, or one operation of a multi. Only one union member is valid,
 * namely the request record that client_ops.def lists for `op`.
 *
 * create.ttl is 0 except for CREATE_TTL. The lists of persistent and recursive
 * watches in set_watches are empty except for SET_WATCHES2. list.with_stat and
 * list.with_data are false for FILTERED_LIST. */
struct client_request {
    int32_t xid;
    enum zk_op op;
    union {
        struct zk_create_ttl_request create;
        struct zk_path_version path_version;
        struct zk_check_stat_request check_stat;
        struct zk_check_full_stat_request check_full_stat;
        struct zk_remove_recursive_request remove_recursive;
        struct zk_path_watch path_watch;
        struct zk_list_request list;
        struct zk_page_request page;
        struct zk_first_children_request first_children;
        struct zk_sample_request sample;
        struct zk_backup_request backup;
        struct zk_restore_request restore;
        struct zk_restore_znode_request restore_znode;
        struct zk_report_request report;
        struct zk_session_request session;
        struct zk_find_request find;
        struct zk_history_request history;
        struct zk_path path;
        struct zk_path_type path_type;
        struct zk_set_data_request set_data;
        struct zk_set_acl_request set_acl;
        struct zk_reconfig_request reconfig;
        struct zk_members_request members;
        struct zk_auth_request auth;
        struct zk_set_watches2_request set_watches;
        struct zk_token token;
        struct {
            const struct client_request *ops;
            size_t count;
        } multi;
    };
};

/* Returns the operation of a multi at index, or NULL if there is none. Any
 * other request is treated as a multi with one operation. */
static inline const struct client_request *
client_request_op(const struct client_request *request, size_t index)
{
    if (request->op != ZK_OP_MULTI) {
        return index == 0 ? request : NULL;
    }
    return index < request->multi.count ? &request->multi.ops[index] : NULL;
}

/* Returns the path of the znode that the request acts on, or an absent slice if
 * the operation's row has NO_PATH. op is the row of the request's opcode. */
static inline struct slice client_op_path(const struct client_op *op,
                                          const struct client_request *request)
{
    const char *record = (const char *)&request->path;

    return op->path_at < 0
               ? (struct slice){NULL, 0}
               : *(const struct slice *)(const void *)(record + op->path_at);
}

/* Works like client_op_path(). The request must have a known opcode. */
static inline struct slice
client_request_path(const struct client_request *request)
{
    return client_op_path(client_op_get(request->op), request);
}

/* Returns true if the request, or an operation of a multi, asks to create an
 * ephemeral znode. */
bool client_request_creates_ephemeral(const struct client_request *request);

/* A reply, or the result of one operation of a multi. Only the union member for
 * the record that client_ops.def lists for op is valid.
 *
 * If code is not ZK_OK, the encoded reply has no body, except that a multi or
 * one of its results repeats the code there. A result whose op is ZK_OP_ERROR
 * is encoded as an error even if its code is ZK_OK. This represents the
 * operations that precede the failed operation of a multi. */
struct client_reply {
    int32_t xid;
    enum zk_op op;
    zxid_t zxid;
    int32_t code;
    union {
        struct zk_path path;
        struct zk_path_stat path_stat;
        struct zk_stat stat;
        struct zk_data_response data;
        struct zk_acl_response acl;
        struct zk_znode_response znode;
        struct zk_strings_response names;
        struct zk_children2_response children2;
        struct zk_list_response list;
        struct zk_page_response page;
        struct zk_backup_response backup;
        struct zk_restore_response restore;
        struct zk_report_response report;
        struct zk_find_response find;
        struct zk_history_response history;
        struct zk_int_response value;
        struct zk_who_am_i_response infos;
        struct zk_token token;
        struct {
            const struct client_reply *parts;
            size_t count;
        } multi;
    };
};

/* The connect request, which is the first frame that a client sends. */
struct client_connect {
    struct zk_connect_request request;
    /* True if the request included the optional readOnly byte, in which case
     * the reply must include it too. */
    bool has_read_only;
    bool read_only;
    /* A Corral extension that requires has_read_only. Unless it is 0, the
     * server refuses to resume the session if the session's latest connection
     * has another ID (see resume_answer_encode()). */
    uint64_t last_connection;
};

/* Decodes a connect request from a frame without its length prefix. Returns
 * ERR_MALFORMED if the frame is invalid. */
int client_connect_decode(struct slice frame, struct client_connect *connect);
/* Appends a connect response of 40 or 41 bytes, including the length prefix, to
 * out. The password must be 16 bytes long. */
void client_connect_encode_reply(const struct zk_connect_response *response,
                                 bool with_read_only, bool read_only,
                                 struct buf *out);
/* Appends a connect request with its length prefix to out. Used by clients. */
void client_connect_encode(const struct client_connect *connect,
                           struct buf *out);
/* Decodes a connect response from a frame without its length prefix. Returns
 * ERR_MALFORMED if the frame is invalid. Used by clients. */
int client_connect_decode_reply(struct slice frame,
                                struct zk_connect_response *response,
                                bool *read_only);

#define ZK_REQUEST_HEADER_SIZE 8
/* Decodes only the xid and the type of a request, without validating the body.
 * Returns ERR_MALFORMED if the frame is shorter than a header. */
int client_header_decode(struct slice frame, struct zk_request_header *header);

/* Decodes a complete request from a frame without its length prefix, ignoring
 * any trailing bytes. The opcode in the header must be listed in client_ops.def
 * and must not be INTERNAL. It is stored in request->op.
 *
 * Returns ERR_MALFORMED if the request is invalid, which the server reports as
 * ZK_MARSHALLING_ERROR. This includes a multi that contains unknown create
 * flags or an operation that is not allowed in a multi. Returns ERR_TOO_BIG if
 * a multi has more than ZK_MULTI_WRITE_PARTS_MAX operations. */
int client_request_decode(struct slice frame, struct arena *arena,
                          struct client_request *request);
/* Decodes the next operation of a multiRead and advances *left, which initially
 * holds the bytes after the request header. Returns 1 if it has decoded an
 * operation, 0 at the end of the request, or ERR_MALFORMED. */
int client_multi_read_next(struct slice *left, struct client_request *op);
/* Returns the number of bytes that client_request_encode() would append. */
size_t client_request_size(const struct client_request *request);
/* Appends the request with its length prefix to out. The request must not
 * exceed INT32_MAX bytes. Used by clients, by tests and for forwarding. */
void client_request_encode(const struct client_request *request,
                           struct buf *out);

/* Returns the encoded size of the reply, including the length prefix. */
size_t client_reply_size(const struct client_reply *reply);
/* Encodes the reply, writing exactly client_reply_size() bytes. */
void client_reply_write(const struct client_reply *reply, uint8_t *to);
/* Decodes a reply from a frame without its length prefix. op is the opcode of
 * the corresponding request. Returns ERR_MALFORMED if the frame is invalid.
 * A failed operation of a multiRead has the op ZK_OP_ERROR in ZooKeeper's
 * encoding, and keeps its own op in ClickHouse Keeper's encoding.
 * Used by clients. */
int client_reply_decode(struct slice frame, enum zk_op op, struct arena *arena,
                        struct client_reply *reply);
/* Like client_reply_decode(), for a request with `parts` operations. Accepts
 * that many results even if they exceed ZK_MULTI_REPLY_PARTS_MAX. */
int client_reply_decode_parts(struct slice frame, enum zk_op op, size_t parts,
                              struct arena *arena, struct client_reply *reply);
/* Decodes only the header of a reply. Returns ERR_MALFORMED if the frame is too
 * short. Used by clients. */
int client_reply_header_decode(struct slice frame,
                               struct zk_reply_header *header);

/* Returns the encoded size of a watch notification, including the length
 * prefix. */
size_t client_event_size(struct slice path);
void client_event_write(enum zk_event_type type, zxid_t zxid, struct slice path,
                        uint8_t *to);
/* Decodes a watch notification, which is the body that follows a reply header
 * with xid -1. Returns ERR_MALFORMED if the body is invalid. Used by
 * clients. */
int client_event_decode(struct slice body, struct zk_watcher_event *event);

/* Appends a packet with the xid ZK_XID_CONFIRM. If confirmation is NULL, the
 * packet has no body, and states that the session was not confirmed. */
void client_confirmation_encode(const struct zk_confirmation *confirmation,
                                struct buf *out);
/* Decodes the body of such a packet. Returns ERR_MALFORMED if there is none.
 * Used by clients. */
int client_confirmation_decode(struct slice body,
                               struct zk_confirmation *confirmation);

/* The following sizes and functions support replies that are encoded
 * incrementally, such as a list of a million children. */
#define ZK_REPLY_HEADER_SIZE 16
#define ZK_STAT_SIZE 68
struct jute_writer;
void client_write_reply_header(struct jute_writer *writer, int32_t xid,
                               zxid_t zxid, int32_t code);
void client_write_stat(struct jute_writer *writer, const struct zk_stat *stat);

#endif
