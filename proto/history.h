/* The operation history: what its numbers mean, for servers and clients.
 * client_records.def has the records, docs/history.md the rules. No state. */
#ifndef CORRAL_PROTO_HISTORY_H
#define CORRAL_PROTO_HISTORY_H

#include "proto/client.h"

/* ZooKeeper closes the connection after an operation that it does not know, so
 * a client first asks whether this exists. No node can have such a path, but
 * servers that know the operation answer ZK_OK. The mzxid of the returned stat
 * is a zxid after which no ACL or subtree ACL has changed. Release 0.3.0 always
 * returns an mzxid of 0. The other fields of the stat are 0. */
#define ZK_HISTORY_PROBE "corral:history"

/* Each question has a path and a moment: zxid, or time with ZK_HISTORY_BY_TIME.
 * A zxid means the state after that transaction; it need not be a real one. */
enum zk_history_question {
    /* Changes up to the moment and after since_zxid, newest first. */
    ZK_HISTORY_LOG = 1,
    /* The node at the moment, and those down to depth below it: parents first,
     * names in the order of their bytes. */
    ZK_HISTORY_STATE,
    /* The feed: changes after the moment, oldest first. */
    ZK_HISTORY_CHANGES,
    ZK_HISTORY_CHAPTERS,
    /* Erases the values that were written up to the given point in time. */
    ZK_HISTORY_FORGET,
};

/* As a moment: the server's last transaction. Later zxids mean the same, except
 * for CHANGES. */
#define ZK_HISTORY_NOW UINT64_MAX
/* As the moment of CHANGES or STATE: the oldest from which the history reaches
 * the present without a gap. */
#define ZK_HISTORY_START (UINT64_MAX - 1)
#define ZK_HISTORY_ALL_DEPTHS (-1)

enum zk_history_option {
    ZK_HISTORY_BY_TIME = 1,
    ZK_HISTORY_VALUES = 2, /* without it entries have no data */
    /* ACLs keep their hashes for a client that getACL would tell them, then and
     * now. It takes them to create a node again. */
    ZK_HISTORY_EXACT_ACLS = 4,
    ZK_HISTORY_ONLY_DELETED = 8, /* LOG: deletions of nodes that are missing */
    /* CHANGES: after the last page the server sends one ZK_EVENT_CHANGES with
     * the path, when there is more. The event may overtake the reply. A server
     * waits for ZK_HISTORY_WATCH_MS. */
    ZK_HISTORY_WATCH = 16,
    ZK_HISTORY_OPTIONS = 31,
};
#define ZK_HISTORY_WATCH_MS 40000

enum zk_history_outcome {
    ZK_HISTORY_ANSWERED,
    /* The moment is before the history or in a gap. For CHANGES: read anew. */
    ZK_HISTORY_UNKNOWN,
    ZK_HISTORY_BUSY, /* the index is behind: ask the same again at once */
    ZK_HISTORY_OFF,  /* this server keeps none; reason says why */
};

/* Bits of a response's notes. */
enum zk_history_note {
    /* The leader's clock went back, and passed this time more than once. The
     * answer is for the first time. */
    ZK_HISTORY_CLOCK_WENT_BACK = 1,
    /* Without it the client has to ask again by itself. */
    ZK_HISTORY_WATCHING = 2,
    /* FORGET: the values are hidden, but files still have them, mostly the
     * server's own log or checkpoint. */
    ZK_HISTORY_STILL_ON_DISK = 4,
    ZK_HISTORY_HAS_ARCHIVE = 8, /* FORGET: archiveDir, which it leaves alone */
    /* No transaction had the moment's zxid, or the one behind it. */
    ZK_HISTORY_NO_SUCH_ZXID = 16,
    /* FORGET: the redaction is committed, so every server will apply it. */
    ZK_HISTORY_REPLICATED = 32,
};

/* An entry has the node after the change; of DELETED and EXPIRED, before it. */
enum zk_history_kind {
    ZK_HISTORY_NODE, /* in STATE: zxid and time are of its last change */
    ZK_HISTORY_CREATED,
    ZK_HISTORY_SET,
    ZK_HISTORY_ACL_SET,
    ZK_HISTORY_DELETED,
    ZK_HISTORY_EXPIRED, /* an ephemeral node, deleted with its session */
    /* In CHANGES: from here on the client may read the node. What is below it
     * has no entries: STATE at this zxid has them. */
    ZK_HISTORY_APPEARED,
    /* In CHANGES: it may no longer read the node, or anything below it. */
    ZK_HISTORY_GONE,
    /* In LOG: what happened up to this zxid is unknown, back to the next entry
     * or to the beginning. time is when this server began to keep changes. */
    ZK_HISTORY_GAP,
};

/* Bits of an entry's flags. */
enum zk_history_flag {
    ZK_HISTORY_NAME_ONLY = 1,  /* the entry has no data, ACL or stat */
    ZK_HISTORY_FORGOTTEN = 2,  /* its data were erased */
    ZK_HISTORY_DATA_LOST = 4,  /* the file with its data is damaged */
    ZK_HISTORY_ACL_MASKED = 8, /* hashes are replaced by "x" */
    ZK_HISTORY_ENDS_TXN = 16,  /* CHANGES: the last entry of its zxid */
    ZK_HISTORY_BY_SERVER = 32, /* the leader deleted a container or TTL node */
    /* Set together with DATA_LOST if the servers compute the znode's data
     * without transactions, so that the history never contained the data. */
    ZK_HISTORY_NOT_RECORDED = 64,
};

/* Why a chapter began. */
enum zk_history_cause {
    ZK_HISTORY_BEGAN = 1, /* there was none, or the last one has a gap */
    ZK_HISTORY_CONTINUED, /* the last one was long enough */
    ZK_HISTORY_REPLACED,  /* by a copy from the leader, or by a restore */
};

/* A question on its way from the replica to the history. All is borrowed. */
struct history_question {
    uint64_t conn_id;
    struct slice frame; /* a valid request, without its length */
    const struct zk_auth *auth;
    size_t auth_count;
    zxid_t now; /* the last transaction that the server has applied */
    uint8_t cluster_id[16];
    bool administers;
};

/* False: the server refuses the request. */
bool history_request_valid(const struct zk_history_request *request);
struct history_question
history_question_copy(const struct history_question *question,
                      struct arena *arena);

#endif
