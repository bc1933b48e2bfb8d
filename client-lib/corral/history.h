/* The history that Corral's servers keep: who changed a node, and what was
 * there before. docs/history.md has the rules.
 *
 * Threads, ownership and answers are as in corral.h. A question sees at least
 * what the client's earlier requests have seen; later requests may overtake it.
 *
 * Servers without a history (Apache's, or Corral's up to release 0.2.0) are not
 * asked: the answer is CORRAL_UNIMPLEMENTED, and the connection stays. */
#ifndef CORRAL_HISTORY_H
#define CORRAL_HISTORY_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- questions ----------------------------------------------------------- */

enum corral_question {
    /* Changes up to the moment, newest first. */
    CORRAL_HISTORY_LOG = 1,
    /* The node at the moment, and those down to depth below it: parents first,
     * names in the order of their bytes. NO_NODE: it was not there then. */
    CORRAL_HISTORY_STATE,
    /* Changes after the moment, oldest first. */
    CORRAL_HISTORY_CHANGES,
    /* How far back the history of this server reaches. */
    CORRAL_HISTORY_CHAPTERS,
    /* Erases the values that were written up to the moment, on this server
     * only. For administrators. */
    CORRAL_HISTORY_FORGET
};

enum corral_moment {
    CORRAL_AT_NOW, /* the server's last transaction */
    /* After the transaction `at`, which need not be a real one: at - 1 is the
     * state before it. */
    CORRAL_AT_ZXID,
    CORRAL_AT_TIME, /* `at` in ms since 1970, by the leader's clock */
    /* STATE, CHANGES: the oldest moment from which the history reaches the
     * present without a gap. */
    CORRAL_AT_START
};

enum corral_history_flag {
    CORRAL_HISTORY_VALUES = 2, /* without it entries have no data */
    /* ACLs keep their hashes where corral_get_acl() would give them, then and
     * now. It takes them to create a node again. */
    CORRAL_HISTORY_EXACT_ACLS = 4,
    CORRAL_HISTORY_ONLY_DELETED = 8 /* LOG: deletions of missing nodes */
};

#define CORRAL_ALL_DEPTHS (-1)

/* Only question is required; everything else may be 0. */
struct corral_history_options {
    enum corral_question question;
    enum corral_moment moment;
    int64_t at;
    int flags; /* of enum corral_history_flag */
    /* 0: the node alone; CORRAL_ALL_DEPTHS: its subtree. Only STATE takes other
     * numbers. */
    int depth;
    int64_t since_zxid; /* LOG: only changes after this one */
    int64_t since_time; /* LOG: only changes since then, in ms since 1970 */
    const char *user;   /* LOG: only changes by this user */
    /* That of an earlier page. The answer is HISTORY_UNKNOWN if the data are of
     * another cluster now, as after a restore. */
    const char *cluster;
    /* That of the last page, with the same path and options. NULL: the first
     * page. */
    const char *next;
    int limit; /* of entries in this page; 0: as many as fit into a page */
    /* The client repeats the question while the server's index is behind, at
     * most this long; then the answer is OPERATION_TIMEOUT. 0: no limit. */
    int wait_ms;
};

/* ---- answers ------------------------------------------------------------- */

enum corral_entry_kind {
    CORRAL_ENTRY_NODE, /* STATE: zxid and time are of its last change */
    CORRAL_ENTRY_CREATED,
    CORRAL_ENTRY_SET,
    CORRAL_ENTRY_ACL_SET,
    CORRAL_ENTRY_DELETED,
    CORRAL_ENTRY_EXPIRED, /* an ephemeral node, deleted with its session */
    /* CHANGES: the client may read the node from here on. STATE at this zxid
     * has what is below it. */
    CORRAL_ENTRY_APPEARED,
    /* CHANGES: it may no longer read the node, or anything below it. */
    CORRAL_ENTRY_GONE,
    /* LOG: what happened up to this zxid is unknown, back to the next entry or
     * to the beginning. time is when the server began to keep changes. */
    CORRAL_ENTRY_GAP
};
/* "node", "created", "set", "acl-set" and so on. Static text. */
CORRAL_API const char *corral_entry_text(enum corral_entry_kind kind);

enum corral_entry_flag {
    CORRAL_ENTRY_NAME_ONLY = 1,  /* not readable: no data, ACL or stat */
    CORRAL_ENTRY_FORGOTTEN = 2,  /* its data were erased */
    CORRAL_ENTRY_DATA_LOST = 4,  /* the file with its data is damaged */
    CORRAL_ENTRY_ACL_MASKED = 8, /* hashes are replaced by "x" */
    CORRAL_ENTRY_ENDS_TXN = 16,  /* CHANGES: the last entry of its zxid */
    CORRAL_ENTRY_BY_SERVER = 32, /* a container or TTL node that timed out */
    /* Set together with DATA_LOST if the znode is the usage counter of a quota.
     * The servers compute the data of such a znode, so the history does not
     * record that data. */
    CORRAL_ENTRY_NOT_RECORDED = 64
};

/* A node after a change; of DELETED and EXPIRED, before it. */
struct corral_entry {
    enum corral_entry_kind kind;
    int flags; /* of enum corral_entry_flag */
    int64_t zxid;
    int64_t time;     /* ms since 1970, by the leader's clock */
    const char *path; /* below the chroot; may be "" in a GAP */
    /* Who made the change, for administrators only. 0 and NULL: not known. */
    int64_t session;
    const char *address;
    const char *users; /* with commas between them; "": it had no login */
    const void *data;  /* NULL: no data at all, or see flags */
    size_t data_len;
    struct corral_acl_list acl;
    struct corral_stat stat;
    enum corral_kind node_kind; /* PERSISTENT, EPHEMERAL, CONTAINER or TTL */
    int64_t ttl_ms;
};

enum corral_chapter_cause {
    CORRAL_CHAPTER_BEGAN = 1, /* there was none, or the last one has a gap */
    CORRAL_CHAPTER_CONTINUED, /* the last one was long enough */
    CORRAL_CHAPTER_REPLACED   /* by a copy from the leader, or by a restore */
};

/* Every state from the zxid first to last is known. There is a gap before a
 * chapter whose first is not the last of the one before. */
struct corral_chapter {
    int64_t first, last;
    int64_t began; /* ms since 1970, by the server's own clock */
    enum corral_chapter_cause cause;
    int64_t bytes; /* on disk; 0 unless the client administers */
};

enum corral_page_note {
    /* The leader's clock passed this time more than once. The answer is for the
     * first time. */
    CORRAL_PAGE_CLOCK_WENT_BACK = 1,
    /* FORGET: the values are hidden, but files still have them, mostly the
     * server's own log or checkpoint. */
    CORRAL_PAGE_STILL_ON_DISK = 4,
    CORRAL_PAGE_HAS_ARCHIVE = 8, /* FORGET: it leaves archiveDir alone */
    /* No transaction had the zxid, or the one behind it: a slip, probably. */
    CORRAL_PAGE_NO_SUCH_ZXID = 16,
    /* FORGET: every server will apply the redaction, including servers that
     * join later. If this flag is not set, only the connected server has
     * applied the redaction. */
    CORRAL_PAGE_REPLICATED = 32
};

/* code is that of a get, or:
 *   HISTORY_UNKNOWN  the moment is before the history, or in a gap
 *   HISTORY_OFF      the server keeps no history
 *   UNIMPLEMENTED    the server does not know of histories */
struct corral_page {
    int code;
    int notes;          /* of enum corral_page_note */
    const char *reason; /* a sentence about a code that is not OK, or "" */
    /* What the moment meant. CHANGES: the last transaction of which nothing is
     * left to tell. */
    int64_t zxid;
    const char *cluster; /* hexadecimal; "" if the server did not answer */
    const char *next;    /* NULL in the last page; other pages may be empty */
    const struct corral_entry *entries;
    size_t entries_count;
    /* Oldest first: for CHAPTERS, and with HISTORY_UNKNOWN. */
    const struct corral_chapter *chapters;
    size_t chapters_count;
};

typedef void corral_page_fn(void *arg, const struct corral_page *page);

/* Asks for one page about path. Returns as corral_get() does. */
CORRAL_SIZED int corral_history(struct corral *client, const char *path,
                                const struct corral_history_options *options,
                                corral_page_fn *done, void *arg);
/* Returns the page's code, or what the call returned: *page is NULL then. */
CORRAL_SIZED int
corral_history_wait(struct corral *client, const char *path,
                    const struct corral_history_options *options,
                    struct corral_page **page);
/* Keeps a callback's page beyond the callback: the caller frees it. */
CORRAL_API struct corral_page *corral_page_keep(const struct corral_page *page);
/* Frees a page of the two functions above. NULL is fine. Any thread. */
CORRAL_API void corral_page_free(struct corral_page *page);

/* ---- functions that read options: as in corral.h ------------------------- */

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
