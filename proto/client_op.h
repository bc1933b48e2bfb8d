/* Opcodes, error codes and constants of the ZooKeeper client protocol, and the
 * table of operations. */
#ifndef CORRAL_PROTO_CLIENT_OP_H
#define CORRAL_PROTO_CLIENT_OP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum zk_op {
#define OP(name, number, ...) ZK_OP_##name = (number),
#include "proto/client_ops.def"
};

enum zk_op_kind {
    ZK_OP_WRITE, /* ordered by the leader and written to the log */
    ZK_OP_READ,  /* served from the local tree, in session order */
    /* A sync, which the leader orders with the writes but does not log. */
    ZK_OP_SYNC_KIND,
    ZK_OP_SESSION,  /* ping, auth and sasl, which bypass the request queue */
    ZK_OP_NESTED,   /* valid only inside a multi */
    ZK_OP_INTERNAL, /* never sent by a client */
};

enum zk_op_use {
    ZK_OP_ALONE, /* not allowed in a multi */
    /* Allowed in a multi if it is a write, or in a multiRead if it is a
     * read. */
    ZK_OP_PART,
    /* Allowed in a multi. The operation can add data, so it is rejected while a
     * disk is nearly full. */
    ZK_OP_ADDS,
};

/* Determines how the server schedules a read. */
enum zk_read_cost {
    ZK_READ_SHORT,       /* always answered in one step */
    ZK_READ_LONG,        /* may continue as a job */
    ZK_READ_BY_CHILDREN, /* long only if the znode has many children */
    ZK_READ_BATCH,       /* a job that decodes the request incrementally */
    ZK_READ_ADMIN,       /* answered in one step, and rate-limited */
    /* Bypasses the read queue, and must check all permissions itself. */
    ZK_READ_SEPARATE,
};

/* Identifies a record of client_records.def. */
enum zk_record {
    ZK_RECORD_invalid,
    ZK_RECORD_nothing,
#define RECORD(name) ZK_RECORD_##name,
#define BOOL(name)
#define BYTE(name)
#define INT(name)
#define LONG(name)
#define ULONG(name)
#define BYTES(name)
#define TRAILER(name)
#define NESTED(type, name)
#define VECTOR(type, name)
#define STRINGS(name)
#define END(name)
#include "proto/client_records.def"
};

/* A row of client_ops.def. */
struct client_op {
    const char *name;
    const char *lop; /* The abbreviation that four-letter commands print. */
    /* The suffix of the operation's op_count_ metric, and the operation's name
     * in the audit log. Each is empty if there is none. */
    const char *counter, *audit;
    enum zk_op op;
    enum zk_op_kind kind;
    enum zk_op_use use;
    enum zk_record request, reply;
    int path_at; /* The offset of the PATH in the request record, or -1. */
    enum zk_read_cost cost;
    /* The type of the transaction that records the operation, or 0 (NONE). */
    enum zk_op txn;
    /* False (ONCE) if a write must not be sent to another leader, because a
     * leader may act on the write without committing a transaction that carries
     * the request's ID. */
    bool resend;
};

enum client_op_row {
#define OP(name, ...) CLIENT_OP_##name,
#include "proto/client_ops.def"
    CLIENT_OPS_COUNT
};

extern const struct client_op client_ops[CLIENT_OPS_COUNT];

/* Returns the table entry for an opcode, or NULL if the opcode is unknown. */
const struct client_op *client_op_find(int32_t op);
/* Works like client_op_find(), but the opcode must be known. */
const struct client_op *client_op_get(int32_t op);

/* Returns true for the extensions that the leader translates into ordinary
 * changes, so that a transaction does not record their opcodes. */
bool zk_op_is_translated(enum zk_op op);
/* Returns true if a request with this opcode produces a MULTI transaction. */
bool zk_op_becomes_multi(enum zk_op op);

/* Returns true if the operation's request is valid as request->create. */
static inline bool client_op_creates(const struct client_op *op)
{
    return op->request == ZK_RECORD_create_request ||
           op->request == ZK_RECORD_create_ttl_request;
}

enum zk_code {
#define CODE(name, value, text) name = (value),
#include "proto/client_codes.def"
};

/* Returns a description of an error code as a static string. */
const char *zk_code_text(int32_t code);

enum zk_perm {
    ZK_PERM_READ = 1,
    ZK_PERM_WRITE = 2,
    ZK_PERM_CREATE = 4,
    ZK_PERM_DELETE = 8,
    ZK_PERM_ADMIN = 16,
    ZK_PERM_ALL = 31,
};

enum zk_create_flag {
    ZK_PERSISTENT = 0,
    ZK_EPHEMERAL = 1,
    ZK_PERSISTENT_SEQUENTIAL = 2,
    ZK_EPHEMERAL_SEQUENTIAL = 3,
    ZK_CONTAINER = 4,
    ZK_PERSISTENT_TTL = 5,
    ZK_PERSISTENT_SEQUENTIAL_TTL = 6,
};

/* Selects the children that filteredList and listWithData return. */
enum zk_list_filter {
    ZK_LIST_ALL = 0,
    ZK_LIST_NON_EPHEMERAL = 1,
    ZK_LIST_EPHEMERAL = 2,
};

enum zk_event_type {
    ZK_EVENT_CREATED = 1,
    ZK_EVENT_DELETED = 2,
    ZK_EVENT_DATA_CHANGED = 3,
    ZK_EVENT_CHILDREN_CHANGED = 4,
    ZK_EVENT_CHANGES = 1001, /* a Corral extension; see proto/history.h */
};

/* The reserved xids, and the connection state that every watch notification
 * reports. */
enum {
    ZK_XID_NOTIFICATION = -1,
    ZK_XID_PING = -2,
    ZK_XID_AUTH = -4,
    ZK_XID_SET_WATCHES = -8,
    /* A ping that asks the leader to confirm the session. This is a Corral
     * extension; see docs/internals/wire-protocol.md. */
    ZK_XID_CONFIRM = -16,
    /* The packets that resume a session without a gap (proto/resume.h). */
    ZK_XID_RESUME = -19,
    ZK_XID_REPLAY = -20,
    ZK_STATE_CONNECTED = 3,
};

/* The steps of restoring a tree from a backup. */
enum zk_restore_step {
    ZK_RESTORE_BEGIN = 1, /* starts the restore; carries no records */
    /* Carries znodes of the new tree, with parents before their children. */
    ZK_RESTORE_RECORDS = 2,
    ZK_RESTORE_END = 3, /* replaces the old tree with the new tree */
};

/* The kinds of membership changes. Each comment describes the list of servers
 * that the request carries. */
enum zk_members_action {
    /* Adds servers or updates existing servers. The list has "server.N=..."
     * lines. */
    ZK_MEMBERS_ADD = 1,
    ZK_MEMBERS_REMOVE, /* Removes servers. The list has server numbers. */
    /* Makes the membership dynamic without changing the members. Older tools
     * and Kubernetes pods send this action during a rolling upgrade. The list
     * of servers is empty. */
    ZK_MEMBERS_UPGRADE,
    /* Transfers leadership. The list has the number of the new leader. */
    ZK_MEMBERS_LEAD,
    /* Moves existing servers to new machines. The list has "server.N=..."
     * lines. */
    ZK_MEMBERS_REPLACE,
};

/* The watch types that removeWatches and checkWatches accept. */
enum zk_watcher_type {
    ZK_WATCHER_CHILDREN = 1,
    ZK_WATCHER_DATA = 2,
    ZK_WATCHER_ANY = 3,
    ZK_WATCHER_PERSISTENT = 4,
    ZK_WATCHER_PERSISTENT_RECURSIVE = 5,
};

/* The watch modes that addWatch accepts. */
enum zk_add_watch_mode {
    ZK_ADD_WATCH_PERSISTENT = 0,
    ZK_ADD_WATCH_PERSISTENT_RECURSIVE = 1,
};

#endif
