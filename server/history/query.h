/* The state of a history query while it is being answered, and the functions
 * that the query*.c files share. Results are returned in pages whose size and
 * cost are limited, so that an expensive query cannot delay other clients for
 * long. */
#ifndef CORRAL_SERVER_HISTORY_QUERY_H
#define CORRAL_SERVER_HISTORY_QUERY_H

#include "server/history/redact.h"

/* The maximum work for one page of results, in the units of
 * index_consume_work_count(). That much work takes a few tens of
 * milliseconds. */
#define PAGE_WORK (UINT64_C(24) << 20)

/* An ancestor_check records the progress of an expensive
 * access_allowed_to_ancestors() for one change, so that the connection's next
 * page can resume the check. */
#define ANCESTOR_CHECKS 64
struct ancestor_check {
    uint64_t conn_id;
    struct change_position position;
    /* The ancestors whose paths have at least this length have been checked and
     * are readable. */
    size_t checked_len;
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
    /* The path that the walk has reached. The client may read each of its
     * ancestors whose path is at least top_len bytes long. */
    struct buf path;
    bool finished; /* No entries remain at or below the path. */
    int64_t expires_ms;
};

/* The data and the long-lived state that all queries share. */
struct query_sources {
    struct retention retention;
    struct indexing_context indexing;
    struct redactor redactor;
    struct ancestor_check ancestor_checks[ANCESTOR_CHECKS];
    struct saved_walk saved_walks[SAVED_WALKS];
    bool skip_acl;
};

/* A read buffer for the file from which znode data was last read. */
struct value_window {
    uint64_t chapter;
    struct data_location last;
    int fd;
    struct buf bytes;
    uint64_t offset;
};

/* Caches the last parent znode that passed access_allowed_to_ancestors(). The
 * client may read this znode and its ancestors both now and at every zxid of
 * the chapter after `since`. */
struct readable_parent {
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
struct query_context {
    struct query_sources *sources;
    const struct history_client_query *question;
    struct zk_history_request request;
    struct zk_history_response response;
    enum zk_code code;
    /* ERR_BUSY if an index is not up to date yet, or ERR_IO if an index cannot
     * be built. In both cases, the response must be discarded. */
    int err;
    /* The chapter whose index or summary the query is waiting for, or NULL. */
    struct chapter *awaited;
    bool awaits_summary;
    /* True if a path index that includes `scope` can answer the query. */
    bool has_scope;
    struct index_scope scope;
    struct chapter *live;
    bool super;
    /* The zxid since which the client is known to have been following the
     * requested path, or ZK_HISTORY_NOW. */
    zxid_t followed_since;
    /* True if the client's subscription began at another IP address. */
    bool address_changed;
    /* True if an ACL may have given another result at that address. */
    bool address_matters;
    struct arena *arena;
    struct zk_history_entry *entries;
    size_t entries_capacity, bytes;
    size_t steps; /* The number of changes or child names examined so far. */
    struct value_window window;
    struct readable_parent parent;
    struct unfenced_path unfenced_then, unfenced_now;
    /* The cache of access_allowed_now(): the last deleted path that was
     * checked, the path length of its nearest existing ancestor, and whether
     * the client may read that ancestor. */
    struct buf deleted;
    size_t ancestor_len;
    bool ancestor_readable;
    /* True if access_allowed_to_ancestors() has reached the page's work limit.
     */
    bool interrupted;
    struct arena *scratch; /* Holds temporary paths. */
    /* The work done so far, in the units of index_consume_work_count(). */
    uint64_t work;
};

/* ---- query.c */

void query_context_init(struct query_context *query,
                        struct query_sources *sources,
                        const struct history_client_query *question);
void query_context_deinit(struct query_context *query);
/* Selects an index that serves the scope, which is NULL for the full index, and
 * returns the result of chapter_update_index(). */
int query_update_index(struct query_sources *sources, struct chapter *chapter,
                       const struct index_scope *scope);
/* Returns the chapter's index if it is up to date. Otherwise does some
 * indexing, sets query->err and returns NULL. */
struct index *query_get_index(struct query_context *query,
                              struct chapter *chapter);
/* Returns the summary of a finished chapter. Returns NULL if the caller must
 * use the index instead, or, after setting query->err, if the summary is not
 * complete yet. */
const struct chapter_summary *query_get_summary(struct query_context *query,
                                                struct chapter *chapter);
/* Sets query->live to the current chapter. Returns false if there is no current
 * chapter, or if its index is not up to date. */
bool query_find_current_chapter(struct query_context *query);
/* Deletes any index that has failed during the query, and sets query->err in
 * that case. Also trims the caches, which invalidates the ACL pointers in the
 * response's entries. */
void query_check_indexes(struct query_context *query);
/* Returns the work that the query has done so far. */
uint64_t query_total_work(struct query_context *query);
/* Returns true if the query has exceeded `pages` times the work limit of a
 * page. Counting steps is not enough, because long paths and ACLs make the cost
 * of a step vary widely. */
bool query_exceeds_work_limit(struct query_context *query, unsigned pages);
/* Returns true if the ACL grants perm to the client. Adds the cost of the check
 * to the query's total work. */
bool query_acl_allows(struct query_context *query, const struct zk_acl *acl,
                      size_t count, enum zk_perm perm);
/* Like query_acl_allows() for the READ permission, but considers only entries
 * that name an authenticated identity, unlike those of the schemes `world` and
 * `ip`. */
bool query_acl_names_client(struct query_context *query,
                            const struct zk_acl *acl, size_t count);
/* Returns true if path is the requested znode, or lies in the requested
 * subtree. */
bool query_covers_path(const struct query_context *query, struct slice path);
/* Sets the outcome to ZK_HISTORY_UNKNOWN, which tells the client that this
 * server's history cannot answer the query. */
void query_set_outcome_unknown(struct query_context *query, const char *reason);

/* ---- query_time.c */

/* Runs a search, in which only time_ms is set, through all chapters. Returns
 * the chapter of the result. The caller must check query->err. */
struct chapter *query_search_time(struct query_context *query,
                                  struct time_search *search);
/* Resolves the requested point in time to a zxid, and stores it in the
 * response. Returns false if the history does not cover that point, or if an
 * index is not up to date. */
bool query_resolve_zxid(struct query_context *query);
/* Returns the newest chapter that contains the state at zxid, with an
 * up-to-date index. Returns NULL in the same cases in which
 * query_resolve_zxid() fails. */
struct chapter *query_find_chapter(struct query_context *query, zxid_t zxid);

/* ---- query_access.c: permission checks. The superuser passes all of them. */

/* Identifies a znode at a position in the history. */
struct node_ref {
    struct chapter *chapter;
    struct change_position position;
    struct slice path;
};
/* Returns true if the chapter's ACL with the given number grants perm to the
 * client. */
bool access_allowed_by_acl(struct query_context *query, struct chapter *chapter,
                           uint64_t acl, enum zk_perm perm);
/* Returns true if no subtree ACL denies perm on the znode at that position. */
bool access_allowed_by_fences(struct query_context *query, struct node_ref ref,
                              enum zk_perm perm);
/* Returns true if the current subtree ACLs and the znode's current ACL grant
 * perm. For a deleted znode, uses its last ACL, and also requires READ
 * permission on its nearest existing ancestor. */
bool access_allowed_now(struct query_context *query, struct slice path,
                        enum zk_perm perm);
/* Returns true if the client has perm on the znode both in the given historical
 * state and now. */
bool access_allowed_then_and_now(struct query_context *query,
                                 struct node_ref ref,
                                 const struct historical_node *node,
                                 enum zk_perm perm);
/* Returns true if the client has READ permission on every ancestor of ref.path
 * within the requested subtree, both at ref.position and now. If the check
 * alone exceeds the work limit of a page, returns false and sets
 * query->interrupted. The caller must then end the page before this change. */
bool access_allowed_to_ancestors(struct query_context *query,
                                 struct node_ref ref);
/* Returns true if the client may read the znode's data in the given historical
 * state. This check is in addition to the others, and concerns values that have
 * been replaced or deleted. */
bool access_allowed_to_value(struct query_context *query, struct node_ref ref,
                             const struct historical_node *node);

/* ---- fences.c */

/* Returns true if a subtree ACL that covers ref.path at ref.position names the
 * client. */
bool fences_name_client(struct query_context *query, struct node_ref ref);
/* Returns the path length of the outermost subtree ACL that denies access to
 * ref.path after the transaction at ref.position, or 0 if access is allowed. */
size_t fences_find_denying(struct query_context *query, struct node_ref ref,
                           enum zk_perm perm);

/* ---- query_page.c */

/* Returns true if the page has space for another entry. An empty page always
 * has space. Pass NULL as node for an entry that contains only a name. */
bool page_has_space(struct query_context *query, struct node_ref ref,
                    const struct historical_node *node);
struct zk_history_entry *page_add_entry(struct query_context *query,
                                        enum zk_history_kind kind,
                                        struct node_ref ref,
                                        const struct historical_node *node);
/* Adds an entry for a change to the page. The entry includes the time and, for
 * administrators, the session and the author. */
struct zk_history_entry *page_add_change(struct query_context *query,
                                         struct node_ref ref,
                                         const struct historical_change *change,
                                         bool name_only);
/* Returns the author of a change, or a slice with a NULL pointer if the author
 * is unknown. The result is valid until the index is used again. */
struct slice page_find_author(struct query_context *query, struct node_ref ref,
                              const struct historical_change *change);
/* Sets *position from the request's page cursor (`next`), if it has one. If the
 * cursor is malformed, sets an error code and returns false. */
bool page_parse_cursor(struct query_context *query,
                       struct change_position *position);
void page_set_cursor(struct query_context *query,
                     struct change_position position);

/* ---- query_subscription.c */

/* Sets query->followed_since and query->address_changed, and adds a renewed
 * grant to the response if the request has a subscription. Returns false if the
 * subscription belongs to other credentials. */
bool query_accept_subscription(struct query_context *query);

/* ---- query_log.c, query_state.c, query_changes.c */

void query_answer_log(struct query_context *query);
void query_answer_state(struct query_context *query);
/* Answers a change feed query that starts at the present while the index is not
 * up to date, with an empty page that fixes the starting point. Otherwise the
 * subscriber would miss the changes that are made during indexing. */
void query_answer_feed_start(struct query_context *query);
/* Answers a change feed query. If `quiet` is not 0, the caller guarantees that
 * there is nothing to report between the requested zxid and `quiet`, so that
 * range is skipped. */
void query_answer_changes(struct query_context *query, zxid_t quiet);

#endif
