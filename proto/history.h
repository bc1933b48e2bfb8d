/* Constants and helpers for the history operation, a Corral extension that
 * queries past states and changes of the tree. Both servers and clients use
 * this file. client_records.def defines the records, and
 * docs/operate/history.md describes the behavior. */
#ifndef CORRAL_PROTO_HISTORY_H
#define CORRAL_PROTO_HISTORY_H

#include "proto/client.h"

/* The path with which a client detects whether the server supports the history
 * operation. Detection is needed because ZooKeeper closes the connection when
 * it receives an unknown operation.
 *
 * No znode can have this path, but servers that support the operation reply to
 * exists with ZK_OK. The mzxid of the returned stat is a zxid after which no
 * ACL or subtree ACL has changed.
 * The version is ZK_PROBE_LOCK_WAIT while the server holds back new locks after
 * a recovery. The other fields of the stat are 0. */
#define ZK_HISTORY_PROBE "corral:history"
#define ZK_PROBE_LOCK_WAIT 1

/* How long a server lets one redaction request run, and how long the tools
 * repeat a request that fails with ZK_HISTORY_BUSY. The timeout is generous
 * because a redaction ends with a search of the whole store, which every retry
 * would start again. */
#define ZK_REDACTION_TIMEOUT_MS (5 * 60 * 1000)

/* The types of history queries. Each query has a path and a point in time,
 * which is a zxid, or a timestamp if ZK_HISTORY_BY_TIME is set. A zxid selects
 * the state after that transaction, and does not have to belong to an actual
 * transaction. */
enum zk_history_question {
    /* Lists the changes after since_zxid and up to the point in time, newest
     * first. */
    ZK_HISTORY_LOG = 1,
    /* Returns the znode and its descendants down to the requested depth, as of
     * the point in time. Parents precede their children, and siblings are
     * sorted bytewise by name. */
    ZK_HISTORY_STATE,
    /* The change feed: lists the changes after the point in time, oldest
     * first. */
    ZK_HISTORY_CHANGES,
    ZK_HISTORY_CHAPTERS,
    /* Erases the values that were written up to the given point in time. */
    ZK_HISTORY_FORGET,
};

/* A zxid that selects the server's latest transaction. Any future zxid has the
 * same effect, except in a CHANGES query. */
#define ZK_HISTORY_NOW UINT64_MAX
/* A zxid for CHANGES and STATE queries that selects the oldest point in time
 * from which the history extends to the present without a gap. */
#define ZK_HISTORY_START (UINT64_MAX - 1)
#define ZK_HISTORY_ALL_DEPTHS (-1)

enum zk_history_option {
    ZK_HISTORY_BY_TIME = 1,
    ZK_HISTORY_VALUES = 2, /* include the data of znodes in the entries */
    /* Returns ACLs with unmasked password hashes, provided that getACL would
     * reveal them to the client both at the point in time and now. The hashes
     * are needed to recreate a znode. */
    ZK_HISTORY_EXACT_ACLS = 4,
    /* Restricts a LOG query to the deletions of znodes that are still
     * deleted. */
    ZK_HISTORY_ONLY_DELETED = 8,
    /* After the last page of a CHANGES query, sets a one-shot watch that sends
     * ZK_EVENT_CHANGES with the path when further changes are available. The
     * event may arrive before the reply. The watch expires after
     * ZK_HISTORY_WATCH_MS. */
    ZK_HISTORY_WATCH = 16,
    ZK_HISTORY_OPTIONS = 31,
};
#define ZK_HISTORY_WATCH_MS 40000

enum zk_history_outcome {
    ZK_HISTORY_ANSWERED,
    /* The point in time precedes the history or falls into a gap. A subscriber
     * to CHANGES must read the current state again. */
    ZK_HISTORY_UNKNOWN,
    /* The index is catching up, or the query has timed out. The client should
     * repeat the request immediately. */
    ZK_HISTORY_BUSY,
    /* This server keeps no history. The reply's reason field explains why. */
    ZK_HISTORY_OFF,
};

/* The bits of the `notes` field of a history reply. */
enum zk_history_note {
    /* The leader's clock passed the requested time and was then set back.
     * docs/operate/history.md explains which state the reply refers to. */
    ZK_HISTORY_CLOCK_WENT_BACK = 1,
    /* The server has set the requested watch. If this bit is missing, the
     * client must poll. */
    ZK_HISTORY_WATCHING = 2,
    /* In a reply to ZK_HISTORY_FORGET: the redacted values are hidden from
     * queries but still exist on disk, usually in the server's own log or
     * checkpoint. */
    ZK_HISTORY_STILL_ON_DISK = 4,
    /* For FORGET: the server has an archiveDir, whose files are not
     * redacted. */
    ZK_HISTORY_HAS_ARCHIVE = 8,
    /* No transaction had the requested zxid or the zxid that follows it. */
    ZK_HISTORY_NO_SUCH_ZXID = 16,
    /* For FORGET: the redaction is committed, so every server will apply it. */
    ZK_HISTORY_REPLICATED = 32,
    /* The query asked for a past value that the client may not read. Only a LOG
     * query is still answered. The others have the outcome UNKNOWN. */
    ZK_HISTORY_VALUES_WITHHELD = 64,
    /* A LOG query for a single transaction lists only some of its changes,
     * because the client may not see the others. */
    ZK_HISTORY_PARTIAL_TRANSACTION = 128,
};

/* The reason in a reply that is refused with ZK_HISTORY_VALUES_WITHHELD. */
#define ZK_HISTORY_WITHHELD_REASON                                 \
    "permission denied: replaced and deleted values are private; " \
    "authenticate as an administrator or as a user whom the ACL names"

/* The types of history entries. An entry describes the znode after the change,
 * except that DELETED and EXPIRED entries describe it before the change. */
enum zk_history_kind {
    /* A znode in a STATE reply. The entry's zxid and time refer to its last
     * change. */
    ZK_HISTORY_NODE,
    ZK_HISTORY_CREATED,
    ZK_HISTORY_SET,
    ZK_HISTORY_ACL_SET,
    ZK_HISTORY_DELETED,
    ZK_HISTORY_EXPIRED, /* an ephemeral znode was deleted with its session */
    /* In CHANGES: the client has gained permission to read the znode. The
     * znode's descendants get no entries, so read them with a STATE query at
     * this zxid. */
    ZK_HISTORY_APPEARED,
    /* In CHANGES: the client has lost permission to read the znode and its
     * descendants. */
    ZK_HISTORY_GONE,
    /* In a LOG reply: marks a gap in the history. The changes before this zxid
     * are unknown, back to the next older entry or to the beginning. The
     * entry's time is when this server started recording changes. */
    ZK_HISTORY_GAP,
};

/* The bits of the `flags` field of a history entry. */
enum zk_history_flag {
    ZK_HISTORY_NAME_ONLY = 1,  /* the entry has no data, ACL or stat */
    ZK_HISTORY_FORGOTTEN = 2,  /* the data was redacted */
    ZK_HISTORY_DATA_LOST = 4,  /* the file that holds the data is corrupt */
    ZK_HISTORY_ACL_MASKED = 8, /* password hashes are replaced by "x" */
    /* In CHANGES: this is the last entry of its transaction. */
    ZK_HISTORY_ENDS_TXN = 16,
    ZK_HISTORY_BY_SERVER = 32, /* the leader deleted a container or TTL node */
    /* Set together with DATA_LOST if the history never contained the znode's
     * data, because the servers compute that data instead of writing it in
     * transactions. */
    ZK_HISTORY_NOT_RECORDED = 64,
    /* In a GAP entry: the gap consists only of the restore of a backup. */
    ZK_HISTORY_RESTORED = 128,
    /* The client may not read this past value or its length. If the query asked
     * for data, DATA_LOST is set too, so that a client that does not know this
     * flag cannot mistake the value for null. */
    ZK_HISTORY_WITHHELD = 256,
};

/* An entry's stat reveals only the low 31 bits of the znode's sequence counter.
 * The flags from this bit upward hold the higher bits. */
#define ZK_HISTORY_SEQUENCE_SHIFT 10

static inline int32_t history_sequence_flags(uint64_t sequence)
{
    return (int32_t)((sequence >> 31 << ZK_HISTORY_SEQUENCE_SHIFT) & INT32_MAX);
}

/* The reasons for starting a chapter, which is a segment of the history that
 * consists of a base snapshot and the log that follows it. */
enum zk_history_cause {
    /* The history starts here: there is no previous chapter, or a gap follows
     * the previous chapter. */
    ZK_HISTORY_BEGAN = 1,
    ZK_HISTORY_CONTINUED, /* the previous chapter had grown long enough */
    /* The tree was replaced by a snapshot from the leader or by a restore. */
    ZK_HISTORY_REPLACED,
};

/* A grant is a server's proof that a client has been following a path since a
 * certain zxid. See docs/internals/history.md#access-to-past-values. */
struct history_grant {
    zxid_t start; /* 0 if there is no grant */
    /* A hash of the client's certificate name in the upper 16 bits, and an HMAC
     * in the others. */
    uint64_t proof;
    /* A hash of the IP address from which the subscription began. */
    uint16_t address;
};
#define HISTORY_GRANT_SIZE ((size_t)18)

/* The `subscription` field, which accompanies every query of a change feed. */
struct history_subscription {
    struct history_grant grant;
    /* The zxid at which this subscriber began, or ZK_HISTORY_NOW if it does not
     * know one. It limits what the subscriber may read through a session that
     * is older, and that other subscribers may share. */
    zxid_t began;
    /* The number of levels that the query's path is below the followed path. */
    uint32_t levels;
};
#define HISTORY_SUBSCRIPTION_SIZE (HISTORY_GRANT_SIZE + 12)

/* The encoders return bytes that are allocated in the arena. The decoders
 * return a zeroed struct if the size is wrong. */
struct slice history_grant_encode(struct history_grant grant,
                                  struct arena *arena);
struct history_grant history_grant_decode(struct slice bytes);
struct slice
history_subscription_encode(const struct history_subscription *subscription,
                            struct arena *arena);
struct history_subscription history_subscription_decode(struct slice bytes);

/* A history query as the replica passes it to the history thread. All pointers
 * are borrowed. */
struct history_client_query {
    uint64_t conn_id;
    struct slice frame; /* a validated request, without its length prefix */
    const struct zk_auth *auth;
    size_t auth_count;
    zxid_t now; /* the last transaction that the server has applied */
    /* A zxid since which the client has had its session, or 0 if none is
     * known. */
    zxid_t session_start;
    uint8_t cluster_id[16];
    struct slice epochs; /* the epoch table as of `now` (proto/epoch_table.h) */
    int32_t timeout_ms;  /* how long a running query may block its connection */
    bool administers;
};

/* Returns false if the request is invalid, in which case the server rejects
 * it. */
bool history_request_valid(const struct zk_history_request *request);
/* Returns a deep copy of the query, allocated in the arena. */
struct history_client_query
history_client_query_copy(const struct history_client_query *query,
                          struct arena *arena);

#endif
