/* One question while it is answered, and the files that answer it. */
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

/* The progress of a state query that was interrupted before it found the first
 * entry of its page. The next attempt continues from here. */
#define SAVED_WALKS 8
struct saved_walk {
    uint64_t key; /* a hash of the request */
    uint64_t conn_id;
    zxid_t zxid;
    size_t top_len; /* the length of the request's path */
    /* The client may read all ancestors of this path from top_len on. */
    struct buf path;
    bool finished; /* No entries remain at or below the path. */
    int64_t expires_ms;
};

/* What questions are answered from. */
struct sources {
    struct shelf shelf;
    struct indexing indexing;
    struct forgotten forgotten;
    struct ancestor_check ancestor_checks[ANCESTOR_CHECKS];
    struct saved_walk saved_walks[SAVED_WALKS];
    bool skip_acl;
};

/* Bytes of the file from which values were last read. */
struct value_window {
    uint64_t chapter;
    struct place last;
    int fd;
    struct buf bytes;
    uint64_t offset;
};

/* The last parent that the client may read with all above it: then, for all
 * moments of the chapter after since, and now. */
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

struct asking {
    struct sources *sources;
    const struct history_question *question;
    struct zk_history_request request;
    struct zk_history_response response;
    enum zk_code code;
    /* ERR_BUSY: an index is behind; ERR_IO: it cannot be built. Then the answer
     * does not count. */
    int err;
    struct chapter *live;
    bool super;
    struct arena *arena;
    struct zk_history_entry *entries;
    size_t entries_capacity, bytes;
    size_t steps; /* changes or names that it has looked at */
    struct value_window window;
    struct open_parent parent;
    struct unfenced_path unfenced_then, unfenced_now;
    /* The cache of rights_now(): the last deleted path that was checked, the
     * path length of its nearest existing ancestor, and whether the client may
     * read that ancestor. */
    struct buf deleted;
    size_t ancestor_len;
    bool ancestor_readable;
    bool interrupted;      /* See rights_parents(). */
    struct arena *scratch; /* Holds temporary paths. */
    uint64_t work;         /* In the units of index_take_work(). */
};

/* ---- asking.c */

void asking_init(struct asking *asking, struct sources *sources,
                 const struct history_question *question);
void asking_finish(struct asking *asking);
/* The chapter's index, if it is complete. NULL: asking->err is set. */
struct index *asking_index(struct asking *asking, struct chapter *chapter);
/* Sets asking->live. False: there is none, or its index is not complete. */
bool asking_find_live(struct asking *asking);
/* Drops indexes that have failed meanwhile, and sets asking->err then. Ends the
 * lifetime of the entries' ACLs. */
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
bool asking_covers(const struct asking *asking, struct slice path);
/* Sets the outcome ZK_HISTORY_UNKNOWN. */
void asking_unknown(struct asking *asking, const char *reason);

/* ---- moment.c */

/* Sets the response's zxid to what the request means. False: it is unknown, or
 * an index is behind. */
bool moment_resolve(struct asking *asking);
/* The newest chapter that has the state at zxid, with its index complete.
 * NULL: as above. */
struct chapter *moment_chapter(struct asking *asking, zxid_t zxid);

/* ---- rights.c: what the client may read. Each is true for the super user. */

/* A node of some moment. */
struct sight {
    struct chapter *chapter;
    struct position position;
    struct slice path;
};
bool rights_acl(struct asking *asking, struct chapter *chapter, uint64_t acl,
                enum zk_perm perm);
bool rights_fences(struct asking *asking, struct sight sight,
                   enum zk_perm perm);
/* By fences and ACL now; of a deleted node, by its last ACL and by READ on its
 * nearest living parent. */
bool rights_now(struct asking *asking, struct slice path, enum zk_perm perm);
/* The node in this state, then and now. */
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

/* ---- page.c */

/* False: the page is full, and has at least one entry. node NULL: the entry has
 * only a name. */
bool page_has_room(const struct asking *asking, struct slice path,
                   const struct past_node *node);
struct zk_history_entry *page_add(struct asking *asking,
                                  enum zk_history_kind kind, struct sight sight,
                                  const struct past_node *node);
/* With time, session and who. */
struct zk_history_entry *page_add_change(struct asking *asking,
                                         struct sight sight,
                                         const struct past_change *change,
                                         bool name_only);
/* ptr NULL: unknown. Valid until the index is used again. */
struct slice page_who(struct asking *asking, struct sight sight,
                      const struct past_change *change);
/* Where the page begins, if the request has a next. False: it is malformed, and
 * the code is set. */
bool page_position(struct asking *asking, struct position *position);
void page_set_next(struct asking *asking, struct position position);

/* ---- answer_log.c, answer_state.c, answer_changes.c */

void answer_log(struct asking *asking);
void answer_state(struct asking *asking);
/* quiet: nothing is to be told from the request's moment up to there; or 0. */
void answer_changes(struct asking *asking, zxid_t quiet);

#endif
