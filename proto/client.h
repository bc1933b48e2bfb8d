/* The ZooKeeper client protocol: records, and their encoding.
 *
 * Decoding borrows: slices in a decoded record point into the frame, arrays
 * into the arena, and the record is valid while both are. Replies are encoded
 * in their final place, as their size is computed first. Frames to write
 * include their 4-byte length; frames to decode do not. */
#ifndef CORRAL_PROTO_CLIENT_H
#define CORRAL_PROTO_CLIENT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "proto/client_op.h"
#include "proto/zxid.h"

/* struct zk_acl, zk_stat, zk_create_request and so on: see
 * client_records.def */
#define RECORD(name) struct zk_##name {
#define BOOL(name) bool name;
#define INT(name) int32_t name;
#define LONG(name) int64_t name;
#define ULONG(name) uint64_t name;
#define BYTES(name) struct slice name;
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

/* One authenticated id of a connection. */
struct zk_auth {
    struct slice scheme, id;
    bool super; /* bypasses every ACL */
};

/* Limit for the parts of a multi or multiRead, which are processed in one step.
 * A frame of jute.maxbuffer could hold sixty thousand. */
#define ZK_MULTI_PARTS_MAX 10000
/* Limit for the parts of a reply in clients: twice as many as a request of 1 MB
 * can have. Without a limit, a frame full of parts would take fifty times its
 * size in memory. */
#define ZK_MULTI_REPLY_PARTS_MAX 131072

/* One request, or one part of a multi. Only the member for the record in
 * client_ops.def is set. create's ttl is 0 except for CREATE_TTL, the last two
 * lists of set_watches are empty except for SET_WATCHES2, and the watch flags
 * in a multiRead are false. */
struct client_request {
    int32_t xid;
    enum zk_op op;
    union {
        struct zk_create_ttl_request create;
        struct zk_path_version path_version;
        struct zk_check_stat_request check_stat;
        struct zk_path_watch path_watch;
        struct zk_page_request page;
        struct zk_backup_request backup;
        struct zk_restore_request restore;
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

/* One reply, or one part of a multi. With code != ZK_OK, only a multi or a part
 * has a body, which repeats the code. Only the member for the record in
 * client_ops.def is set. A part with op ERROR is written as an error even if
 * its code is ZK_OK: these are the parts before the failed one. */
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
        struct zk_strings_response names;
        struct zk_children2_response children2;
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

/* The first frame of a connection. */
struct client_connect {
    struct zk_connect_request request;
    /* The optional last byte was present: the reply needs one, too. */
    bool has_read_only;
    bool read_only;
};

/* frame does not include its length. ERR_MALFORMED. */
int client_connect_decode(struct slice frame, struct client_connect *connect);
/* Writes 40 or 41 bytes to out, including the length. password has 16 bytes. */
void client_connect_encode_reply(const struct zk_connect_response *response,
                                 bool with_read_only, bool read_only,
                                 struct buf *out);
/* For clients: writes the frame with its length. */
void client_connect_encode(const struct client_connect *connect,
                           struct buf *out);
/* For clients: frame does not include its length. ERR_MALFORMED. */
int client_connect_decode_reply(struct slice frame,
                                struct zk_connect_response *response,
                                bool *read_only);

/* Decodes xid and type only; the body may still be invalid. ERR_MALFORMED: the
 * frame is shorter than a header. */
int client_header_decode(struct slice frame, struct zk_request_header *header);

/* Decodes a whole request; frame does not include its length. The header's op
 * must be in the table and not INTERNAL; request->op is set to it. The server
 * answers ERR_MALFORMED with ZK_MARSHALLING_ERROR; it includes a part of a
 * multi with unknown create flags, or with an op that is not allowed there.
 * Bytes after the record are ignored. */
int client_request_decode(struct slice frame, struct arena *arena,
                          struct client_request *request);
/* Number of bytes that client_request_encode() would append. */
size_t client_request_size(const struct client_request *request);
/* Appends the request with its length; for clients, tests and forwarding. At
 * most INT32_MAX bytes. */
void client_request_encode(const struct client_request *request,
                           struct buf *out);

/* Size of the whole packet, including its length. */
size_t client_reply_size(const struct client_reply *reply);
/* Writes exactly client_reply_size() bytes. */
void client_reply_write(const struct client_reply *reply, uint8_t *to);
/* For clients: frame does not include its length; op is that of the request.
 * ERR_MALFORMED. */
int client_reply_decode(struct slice frame, enum zk_op op, struct arena *arena,
                        struct client_reply *reply);
/* For clients: decodes the header only. ERR_MALFORMED: the frame is too
 * short. */
int client_reply_header_decode(struct slice frame,
                               struct zk_reply_header *header);

/* Size of a notification packet, including its length. */
size_t client_event_size(struct slice path);
void client_event_write(enum zk_event_type type, zxid_t zxid, struct slice path,
                        uint8_t *to);
/* For clients: decodes what follows a reply header with xid -1.
 * ERR_MALFORMED. */
int client_event_decode(struct slice body, struct zk_watcher_event *event);

/* Single records, for replies that are written in parts (a list of a million
 * children): a reply header has 16 bytes, a stat 68. */
#define ZK_REPLY_HEADER_SIZE 16
#define ZK_STAT_SIZE 68
struct jute_writer;
void client_write_reply_header(struct jute_writer *writer, int32_t xid,
                               zxid_t zxid, int32_t code);
void client_write_stat(struct jute_writer *writer, const struct zk_stat *stat);

#endif
