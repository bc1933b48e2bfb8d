/* Queries the change history that Corral servers keep, which records who
 * changed each znode and what the znode contained before. See
 * docs/operate/history.md for details.
 *
 * The rules for threads, ownership and completion in corral.h apply. A query
 * sees every change that the client's earlier requests saw. Unlike other
 * requests, however, a query may complete after requests that were made later.
 *
 * On servers that have no history, such as Apache ZooKeeper, a query fails with
 * CORRAL_UNIMPLEMENTED. */
#ifndef CORRAL_HISTORY_H
#define CORRAL_HISTORY_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- queries ------------------------------------------------------------- */

/* The type of a history query. */
enum corral_question {
    /* Lists the changes up to the given point in time, newest first. */
    CORRAL_HISTORY_LOG = 1,
    /* Lists the znode and its descendants, down to the given depth, as they
     * were at the given point in time. Parents come first, and siblings are in
     * byte order. Fails with NO_NODE if the znode did not exist then. */
    CORRAL_HISTORY_STATE,
    /* Lists the changes after the given point in time, oldest first. */
    CORRAL_HISTORY_CHANGES,
    /* Lists the ranges of zxids that this server's history covers. */
    CORRAL_HISTORY_CHAPTERS,
    /* Erases from the history the values that were written to the znode (or its
     * subtree, depending on `depth`) up to the given point in time. Live znodes
     * are unchanged. Requires administrator permissions.
     *
     * Normally, the redaction applies to all servers, and the result's `notes`
     * field contains CORRAL_PAGE_REPLICATED. If that flag is missing, for
     * example because low disk space blocks writes, only the connected server
     * has applied the redaction. */
    CORRAL_HISTORY_FORGET
};

/* Specifies how a point in time is selected, and how the `at` field of the
 * options is interpreted. */
enum corral_moment {
    CORRAL_AT_NOW, /* the server's latest transaction */
    /* The state after the transaction with the zxid `at`. That zxid does not
     * need to exist. To select the state before a transaction, subtract 1 from
     * the transaction's zxid. */
    CORRAL_AT_ZXID,
    /* The time `at`, in ms since the Unix epoch by the leader's clock. */
    CORRAL_AT_TIME,
    /* The oldest point from which the history has no gaps up to the present.
     * Valid for STATE and CHANGES queries. */
    CORRAL_AT_START
};

enum corral_history_flag {
    CORRAL_HISTORY_VALUES = 2, /* include each znode's data in the entries */
    /* Include the password hashes in ACLs, which are needed to re-create a
     * znode. The hashes stay hidden unless corral_get_acl() would reveal them
     * to the client both now and at the requested point in time. */
    CORRAL_HISTORY_EXACT_ACLS = 4,
    /* Restrict a LOG query to the deletions of znodes that no longer exist. */
    CORRAL_HISTORY_ONLY_DELETED = 8
};

#define CORRAL_ALL_DEPTHS (-1)

/* Describes a history query. Only the `question` field, which is the query
 * type, is required, and any other field may be 0. */
struct corral_history_options {
    enum corral_question question;
    enum corral_moment moment;
    int64_t at;
    int flags; /* a mask of enum corral_history_flag */
    /* 0 selects only the znode, and CORRAL_ALL_DEPTHS selects its whole
     * subtree. Other depths are valid only for STATE queries. */
    int depth;
    int64_t since_zxid; /* limits a LOG query to changes after this zxid */
    /* Limits a LOG query to changes since this time, in ms since the Unix
     * epoch. */
    int64_t since_time;
    const char *user; /* limits a LOG query to changes made by this user */
    /* An optional cluster ID from an earlier page. The query fails with
     * HISTORY_UNKNOWN if the data now belongs to a different cluster, for
     * example after a restore. */
    const char *cluster;
    /* The `next` field of the previous page, or NULL for the first page. The
     * path and the other options must stay the same between pages. */
    const char *next;
    int limit; /* the maximum number of entries; 0 for as many as fit */
    /* A server must index its history before it can answer a query. This field
     * limits how long the client waits for the indexing before the query fails
     * with OPERATION_TIMEOUT. 0 selects CORRAL_WAIT_FOREVER. */
    int wait_ms;
};

/* ---- results ------------------------------------------------------------- */

enum corral_entry_kind {
    /* A znode in a STATE result. zxid and time refer to its last change. */
    CORRAL_ENTRY_NODE,
    CORRAL_ENTRY_CREATED,
    CORRAL_ENTRY_SET,
    CORRAL_ENTRY_ACL_SET,
    CORRAL_ENTRY_DELETED,
    CORRAL_ENTRY_EXPIRED, /* an ephemeral znode was deleted with its session */
    /* The znode became readable to the client (CHANGES only). Use a STATE query
     * at this zxid to get its descendants. */
    CORRAL_ENTRY_APPEARED,
    /* The znode and its descendants became unreadable (CHANGES only). */
    CORRAL_ENTRY_GONE,
    /* A gap in the history (LOG only). `zxid` and `time` mark the end of the
     * gap, when the server started or resumed recording. The gap extends back
     * to the next entry in the list. If no entry follows, all earlier changes
     * are unknown. */
    CORRAL_ENTRY_GAP
};

/* Returns the name of an entry kind, such as "node", "created", "set" or
 * "acl-set", as a static string. */
CORRAL_API const char *corral_entry_text(enum corral_entry_kind kind);

enum corral_entry_flag {
    /* The client may not read the znode, so the entry has no data, ACL or
     * stat. */
    CORRAL_ENTRY_NAME_ONLY = 1,
    CORRAL_ENTRY_FORGOTTEN = 2,  /* the data was redacted */
    CORRAL_ENTRY_DATA_LOST = 4,  /* the file that held the data is corrupt */
    CORRAL_ENTRY_ACL_MASKED = 8, /* password hashes are replaced by "x" */
    /* The last entry of its transaction in a CHANGES result. */
    CORRAL_ENTRY_ENDS_TXN = 16,
    /* The server deleted an expired container or TTL znode. */
    CORRAL_ENTRY_BY_SERVER = 32,
    /* Set together with DATA_LOST if the znode is the usage counter of a quota.
     * The servers compute the data of such a znode, so the history does not
     * record that data. */
    CORRAL_ENTRY_NOT_RECORDED = 64,
    /* In a GAP entry: a backup was restored at this zxid, and no other change
     * is missing. */
    CORRAL_ENTRY_RESTORED = 128,
    /* The data has been replaced or deleted, and the client may not read it.
     * Its length is reported as 0. If the query asked for values, DATA_LOST is
     * set too. */
    CORRAL_ENTRY_WITHHELD = 256
};

/* Describes a znode after a change. DELETED and EXPIRED entries describe the
 * znode just before its deletion. */
struct corral_entry {
    enum corral_entry_kind kind;
    int flags; /* a mask of enum corral_entry_flag; ignore other bits */
    int64_t zxid;
    int64_t time;     /* ms since the Unix epoch, by the leader's clock */
    const char *path; /* relative to the chroot; may be "" in a GAP entry */
    /* The next three fields identify the author of the change, and are visible
     * only to administrators. They are 0 or NULL if unknown. */
    int64_t session;
    const char *address;
    const char *users; /* comma-separated; "" if the author was anonymous */
    const void *data;  /* NULL if the data is null or unavailable (see flags) */
    size_t data_len;
    struct corral_acl_list acl;
    struct corral_stat stat;
    enum corral_kind node_kind; /* PERSISTENT, EPHEMERAL, CONTAINER or TTL */
    int64_t ttl_ms;
};

/* A server stores its history in contiguous segments, called chapters. These
 * values explain why the server started a new chapter. */
enum corral_chapter_cause {
    /* Recording began for the first time, or resumed after a gap. */
    CORRAL_CHAPTER_BEGAN = 1,
    /* The previous chapter reached its size or age limit. */
    CORRAL_CHAPTER_CONTINUED,
    /* The data was replaced by a snapshot from the leader or by a restore. */
    CORRAL_CHAPTER_REPLACED
};

/* A chapter is a contiguous segment of the history. It covers every state
 * between the zxids in its `first` and `last` fields. If a chapter's `first`
 * differs from the previous chapter's `last`, there is a gap between the two
 * chapters. */
struct corral_chapter {
    int64_t first, last;
    /* Start time in ms since the Unix epoch, by the server's clock. */
    int64_t began;
    enum corral_chapter_cause cause;
    int64_t bytes; /* disk usage; 0 unless the client is an administrator */
};

/* Flags that provide additional information about the result of a query. */
enum corral_page_note {
    /* The requested time occurred twice, because the leader's clock was set
     * back. The result refers to the first occurrence.
     *
     * The flag is also set if the clock skipped the requested time by jumping
     * ahead, and was then corrected. For example, if you request 12:30, and the
     * clock jumped from 12:00 to 13:00 and back to 12:05, the result refers to
     * 12:30 by the corrected clock. */
    CORRAL_PAGE_CLOCK_WENT_BACK = 1,
    /* After a FORGET request, the data is hidden but still present in files on
     * disk, usually the server's transaction log or checkpoint. */
    CORRAL_PAGE_STILL_ON_DISK = 4,
    /* The server has an archiveDir, which a FORGET request does not modify. */
    CORRAL_PAGE_HAS_ARCHIVE = 8,
    /* The requested zxid was probably mistyped: it is neither a transaction's
     * zxid nor such a zxid minus 1 (see CORRAL_AT_ZXID). */
    CORRAL_PAGE_NO_SUCH_ZXID = 16,
    /* FORGET: every server will apply the redaction, including servers that
     * join later. */
    CORRAL_PAGE_REPLICATED = 32,
    /* The query asked for a past value that the client may not read. A LOG
     * query marks such entries with CORRAL_ENTRY_WITHHELD. A STATE query, and a
     * LOG query with EXACT_ACLS, fail with NO_AUTH. A CHANGES query fails with
     * HISTORY_UNKNOWN. */
    CORRAL_PAGE_VALUES_WITHHELD = 64,
    /* A LOG query for a single transaction lists only some of its changes,
     * because the client may not see the others. */
    CORRAL_PAGE_PARTIAL_TRANSACTION = 128
};

/* One page of query results. code is any code that corral_get() can report, or
 * one of the following:
 *
 * - HISTORY_UNKNOWN: the point in time precedes the history or is in a gap.
 * - HISTORY_OFF: the history is disabled on the server.
 * - UNIMPLEMENTED: the server does not support history queries. */
struct corral_page {
    int code;
    int notes;          /* a mask of enum corral_page_note */
    const char *reason; /* a description of the error, or "" */
    /* The zxid that the requested point in time resolved to. For CHANGES, the
     * last transaction that has been reported completely. */
    int64_t zxid;
    const char *cluster; /* the cluster ID in hex; "" if there was no reply */
    /* The token for requesting the next page, or NULL on the last page. Pages
     * before the last one may be empty. */
    const char *next;
    const struct corral_entry *entries;
    size_t entries_count;
    /* The available chapters, oldest first. Set for CHAPTERS queries and when
     * code is HISTORY_UNKNOWN. */
    const struct corral_chapter *chapters;
    size_t chapters_count;
};

/* Receives a page, which is valid only during the call unless you retain it
 * with corral_page_keep(). */
typedef void corral_page_fn(void *arg, const struct corral_page *page);

/* Requests one page of the history of path. Returns the same codes as
 * corral_get(). */
CORRAL_SIZED int corral_history(struct corral *client, const char *path,
                                const struct corral_history_options *options,
                                corral_page_fn *done, void *arg);

/* Like corral_history(), but waits for the page and returns its code. The
 * caller must free *page with corral_page_free(). If the query cannot be
 * queued, returns that error and sets *page to NULL. */
CORRAL_SIZED int
corral_history_wait(struct corral *client, const char *path,
                    const struct corral_history_options *options,
                    struct corral_page **page);

/* Retains a page that was passed to a callback, for use after the callback
 * returns. The caller must free the result with corral_page_free(). */
CORRAL_API struct corral_page *corral_page_keep(const struct corral_page *page);

/* Frees a page from corral_history_wait() or corral_page_keep(). Accepts NULL
 * and is thread-safe. */
CORRAL_API void corral_page_free(struct corral_page *page);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int
corral_history_sized(struct corral *client, const char *path,
                     const struct corral_history_options *options,
                     corral_page_fn *done, void *arg, size_t size);
CORRAL_API int
corral_history_wait_sized(struct corral *client, const char *path,
                          const struct corral_history_options *options,
                          struct corral_page **page, size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_history(struct corral *client, const char *path,
                                const struct corral_history_options *options,
                                corral_page_fn *done, void *arg)
{
    return corral_history_sized(client, path, options, done, arg,
                                sizeof(*options));
}

CORRAL_SIZED int
corral_history_wait(struct corral *client, const char *path,
                    const struct corral_history_options *options,
                    struct corral_page **page)
{
    return corral_history_wait_sized(client, path, options, page,
                                     sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
