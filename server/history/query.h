/* The state of a history query while it is being answered, and the functions
 * that the query*.c files share. Results are returned in pages whose size and
 * cost are limited, so that an expensive query cannot delay other clients for
 * long. */
#ifndef CORRAL_SERVER_HISTORY_QUERY_H
#define CORRAL_SERVER_HISTORY_QUERY_H

#include "server/history/redact.h"

/* The work limit of one page, which takes a few tens of milliseconds. */
#define PAGE_WORK (UINT64_C(24) << 20)

/* An ancestor_check records the progress of an expensive rights_parents() for
 * one change, so that the connection's next page can resume the check. */
#define ANCESTOR_CHECKS 64
struct ancestor_check {
    uint64_t conn_id;
    struct position position;
    size_t checked_len; /* Ancestors of this length or more are readable. */
    int64_t expires_ms;
};

/* The number of slots for saving the progress of a state query that was
 * interrupted before it found the first entry of its page. The next attempt
 * continues from the saved position. */
#define SAVED_WALKS 8
struct saved_walk {
    uint64_t key; /* A hash of the request. */
    uint64_t conn_id;
    zxid_t zxid;
    size_t top_len; /* The length of the request's path. */
    /* The client may read all ancestors of this path from top_len on. */
    struct buf path;
    bool finished; /* No entries remain at or below the path. */
    int64_t expires_ms;
};

/* The data and the long-lived state that all queries share. */
struct sources {
    struct shelf shelf;
    struct indexing indexing;
    struct forgotten forgotten;
    struct ancestor_check ancestor_checks[ANCESTOR_CHECKS];
    struct saved_walk saved_walks[SAVED_WALKS];
    bool skip_acl;
};

/* A read buffer for the file from which znode data was last read. */
struct value_window {
    uint64_t chapter;
    struct place last;
    int fd;
    struct buf bytes;
    uint64_t offset;
};

/* Caches the last parent znode that passed rights_parents(). The client may
 * read this znode and its ancestors both now and at every zxid of the chapter
 * after `since`. */
struct open_parent {
    const struct chapter *chapter;
    struct buf path;
    zxid_t since;
};

/* The last path to which no subtree ACL denied access. Checks of related paths
 * skip the ancestors that they share with this path. */
struct unfenced_path {
    const struct chapter *chapter;
    zxid_t zxid;
    enum zk_perm perm;
    struct buf path;
};

/* The state of one attempt to answer a query. */
struct asking {
    struct sources *sources;
    const struct history_question *question;
    struct zk_history_request request;
    struct zk_history_response response;
    enum zk_code code;
    /* ERR_BUSY if an index is not up to date yet, or ERR_IO if an index cannot
     * be built. In both cases, the response must be discarded. */
    int err;
    struct chapter *live;
    bool super;
    struct arena *arena;
    struct zk_history_entry *entries;
    size_t entries_capacity, bytes;
    size_t steps; /* The number of changes or child names examined so far. */
    struct value_window window;
    struct open_parent parent;
    struct unfenced_path unfenced_then, unfenced_now;
    /* The cache of rights_now(): the last deleted path that was checked, the
     * path length of its nearest existing ancestor, and whether the client may
     * read that ancestor. */
    struct buf deleted;
    size_t ancestor_len;
    bool ancestor_readable;
    /* True if rights_parents() has reached the page's work limit. */
    bool interrupted;
    struct arena *scratch; /* Holds temporary paths. */
    /* The work done so far, in the units of index_take_work(). */
    uint64_t work;
};

/* ---- query.c */

void asking_init(struct asking *asking, struct sources *sources,
                 const struct history_question *question);
void asking_finish(struct asking *asking);
/* Returns the chapter's index if it is up to date. Otherwise does some
 * indexing, sets asking->err and returns NULL. */
struct index *asking_index(struct asking *asking, struct chapter *chapter);
/* Sets asking->live to the current chapter. Returns false if there is no
 * current chapter, or if its index is not up to date. */
bool asking_find_live(struct asking *asking);
/* Deletes any index that has failed during the query, and sets asking->err in
 * that case. Also trims the caches, which invalidates the ACL pointers in the
 * response's entries. */
void asking_check(struct asking *asking);
/* Returns the work that the query has done so far. */
uint64_t asking_work(struct asking *asking);
/* Returns true if the query has exceeded `pages` times the work limit of a
 * page. Counting steps is not enough, because long paths and ACLs make the cost
 * of a step vary widely. */
bool asking_has_worked(struct asking *asking, unsigned pages);
/* Checks an ACL against the client's identities, and charges for the work. */
bool asking_acl_allows(struct asking *asking, const struct zk_acl *acl,
                       size_t count, enum zk_perm perm);
/* Returns true if path is the requested znode, or lies in the requested
 * subtree. */
bool asking_covers(const struct asking *asking, struct slice path);
/* Sets the outcome to ZK_HISTORY_UNKNOWN, which tells the client that this
 * server's history cannot answer the query. */
void asking_unknown(struct asking *asking, const char *reason);

/* ---- query_time.c */

/* Resolves the requested point in time to a zxid, and stores it in the
 * response. Returns false if the history does not cover that point, or if an
 * index is not up to date. */
bool moment_resolve(struct asking *asking);
/* Returns the newest chapter that contains the state at zxid, with an
 * up-to-date index. Returns NULL in the same cases in which moment_resolve()
 * fails. */
struct chapter *moment_chapter(struct asking *asking, zxid_t zxid);

/* ---- query_access.c: permission checks. The superuser passes all of them. */

/* Identifies a znode at a position in the history. */
struct sight {
    struct chapter *chapter;
    struct position position;
    struct slice path;
};
/* Returns true if the chapter's ACL with the given number grants perm to the
 * client. */
bool rights_acl(struct asking *asking, struct chapter *chapter, uint64_t acl,
                enum zk_perm perm);
/* Returns true if no subtree ACL denies perm on the znode at that position. */
bool rights_fences(struct asking *asking, struct sight sight,
                   enum zk_perm perm);
/* Returns true if the current subtree ACLs and the znode's current ACL grant
 * perm. For a deleted znode, uses its last ACL, and also requires READ
 * permission on its nearest existing ancestor. */
bool rights_now(struct asking *asking, struct slice path, enum zk_perm perm);
/* Returns true if the client has perm on the znode both in the given historical
 * state and now. */
bool rights_node(struct asking *asking, struct sight sight,
                 const struct past_node *node, enum zk_perm perm);
/* Returns true if the client has READ permission on every ancestor of
 * sight.path within the requested subtree, both at sight.position and now. If
 * the check alone exceeds the work limit of a page, returns false and sets
 * asking->interrupted. The caller must then end the page before this change. */
bool rights_parents(struct asking *asking, struct sight sight);

/* ---- fences.c */

/* Returns the path length of the outermost subtree ACL that denies access to
 * sight.path after the transaction at sight.position, or 0 if access is
 * allowed. */
size_t fences_refusing(struct asking *asking, struct sight sight,
                       enum zk_perm perm);

/* ---- query_page.c */

/* Returns true if the page has space for another entry. An empty page always
 * has space. Pass NULL as node for an entry that contains only a name. */
bool page_has_room(const struct asking *asking, struct slice path,
                   const struct past_node *node);
struct zk_history_entry *page_add(struct asking *asking,
                                  enum zk_history_kind kind, struct sight sight,
                                  const struct past_node *node);
/* Adds an entry for a change to the page. The entry includes the time and, for
 * administrators, the session and the author. */
struct zk_history_entry *page_add_change(struct asking *asking,
                                         struct sight sight,
                                         const struct past_change *change,
                                         bool name_only);
/* Returns the author of a change, or a slice with a NULL pointer if the author
 * is unknown. The result is valid until the index is used again. */
struct slice page_who(struct asking *asking, struct sight sight,
                      const struct past_change *change);
/* Sets *position from the request's page cursor (`next`), if it has one. If the
 * cursor is malformed, sets an error code and returns false. */
bool page_position(struct asking *asking, struct position *position);
void page_set_next(struct asking *asking, struct position position);

/* ---- query_log.c, query_state.c, query_changes.c */

void answer_log(struct asking *asking);
void answer_state(struct asking *asking);
/* Answers a change feed query. If `quiet` is not 0, the caller guarantees that
 * there is nothing to report between the requested zxid and `quiet`, so that
 * range is skipped. */
void answer_changes(struct asking *asking, zxid_t quiet);

#endif
