/* Searches a subtree for find, du and usage, one page of results at a time. A
 * Corral server runs the search itself. With other servers, the client reads
 * every znode. The caller controls the pace, and stops the search by not
 * requesting another page. */
#ifndef CORRAL_ADMIN_SEARCH_H
#define CORRAL_ADMIN_SEARCH_H

#include "admin/find_results.h"
#include "client-lib/reason.h"
#include "client-lib/walk.h"

struct search {
    /* The caller sets these fields and zeroes the others. */
    struct corral *client;
    const char *path;
    struct zk_find_request request; /* may be narrowed between pages */
    int64_t limit; /* the maximum number of znodes, or INT64_MAX for no limit */
    /* The caller sets walk.window and may set walk.list_leaves. */
    struct walk walk;
    size_t queue_max; /* limits the bytes in walk.queue, unless it is 0 */
    /* Optional. Reports that walk.queue has grown while a page is in progress.
     * arg is the argument of search_next_page(). */
    void (*queue_grew)(void *arg);
    /* Optional. Reports a znode that the client could not read or list while it
     * was reading every znode. */
    void (*denied)(void *arg, const char *path);

    /* The current page, which may be empty even if it is not the last page. */
    struct found *page;
    size_t page_count;
    bool finished;
    /* True if the client reads every znode. The search delivers an empty page
     * when it switches to this mode, before it reads any znode. Results are
     * then in breadth-first order instead of depth-first order. */
    bool walking;
    struct found_sums total; /* the size of all results so far */
    int64_t visited, unreadable;
    char *denied_path; /* the first znode that the client could not read */
    char *failed_path; /* the znode that caused the search to fail */

    struct arena *arena; /* holds the paths and stats of the page */
    size_t page_capacity, page_reads;
    int code;
    struct reason reason;
    corral_done_fn *done;
    void *arg;
};

/* Replaces the page with the next page and calls done, whose result contains
 * only a code. Must not be called after an error or after the last page. */
void search_next_page(struct search *search, corral_done_fn *done, void *arg);
/* Unsafe under thread cancellation, because the call keeps using search. */
int search_next_page_wait(struct search *search);
/* Makes the page that is in progress fail with CLOSING, and frees the queued
 * paths immediately. Must be called on the client's thread. */
void search_cancel(struct search *search);
/* Frees the search's memory. No page may be in progress. */
void search_deinit(struct search *search);

#endif
