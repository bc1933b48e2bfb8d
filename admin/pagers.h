/* Fetches the children of a znode or the results of a history query, one page
 * at a time. The caller owns a pager, which must remain valid while a page is
 * in progress. The caller sets the first group of fields and zeroes the rest.
 */
#ifndef CORRAL_ADMIN_PAGERS_H
#define CORRAL_ADMIN_PAGERS_H

#include "client-lib/history/history.h"

struct children_pager {
    struct corral *client;
    const char *path;
    const struct corral_watch *watch; /* prevents paging unless it is NULL */
    const char *after; /* the name that precedes the next page, or NULL */

    bool paged; /* true if the list does not fit in one reply */
    corral_done_fn *done;
    void *arg;
};

/* Lists all children like corral_children() if they fit in one reply, in which
 * case `after` is ignored. Otherwise, sets `paged` and lists one page like
 * corral_children_page(). Fails with MARSHALLING_ERROR if the list is too long
 * and the server cannot list in pages. */
int children_pager_next(struct children_pager *pager, corral_done_fn *done,
                        void *arg);
/* Unsafe under thread cancellation, because the call continues to use pager. */
int children_pager_next_wait(struct children_pager *pager,
                             struct corral_result **result);

struct history_pager {
    struct corral *client;
    const char *path;
    /* After each page, options.next is NULL unless another page follows. */
    struct corral_history_options options;

    char *next; /* owns options.next after the first page */
    char cluster[CLUSTER_TEXT_SIZE];
    corral_page_fn *done;
    void *arg;
};

/* Requests the next page like corral_history(), except that the callback must
 * not retain the page with corral_page_keep(). The page has an error code if
 * it comes from another ensemble than the first page, or if a STATE query
 * returns a znode outside the subtree. */
int history_pager_next(struct history_pager *pager, corral_page_fn *done,
                       void *arg);
/* Like history_pager_next(), but waits. Frees *kept and replaces it with the
 * page, which the caller must free. Returns a shallow copy that is valid as
 * long as *kept, or an empty page with an error code. */
struct corral_page history_pager_next_wait(struct history_pager *pager,
                                           struct corral_page **kept);
/* Moves the pager past a page, as the two functions above do. Returns a shallow
 * copy of the page, or an empty page with an error code. */
struct corral_page history_pager_advance(struct history_pager *pager,
                                         const struct corral_page *page);
void history_pager_deinit(struct history_pager *pager);

#endif
