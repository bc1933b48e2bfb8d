/* A consumer's view of a queue: the sorted names of the entries and of their
 * locks. A consumer refreshes the view for every take, which normally needs one
 * round trip.
 *
 * A refresh normally reads only the *front* of the queue, with unlockedEntries:
 * the unlocked entries that the takes want or that may be reserved for other
 * consumers, and a few more. The view then contains no locks.
 *
 * If the server lacks that request, the refresh lists the locks, and reads a
 * front that includes the locked entries, with firstChildren.
 *
 * If the server lacks both requests, or the front is too long for them, the
 * refresh lists all locks and all entries. If a handle refreshes the view of a
 * long queue in this way repeatedly, the view *subscribes*: it adds a
 * persistent recursive watch on `entries`, lists the entries one more time, and
 * from then on applies the watch events to the names.
 *
 * The refresh of a subscribed view reads only the stat of `entries`. The server
 * sends the events of earlier changes before the reply, so the view is then as
 * recent as a listing would be. The stat's cversion counts the creations and
 * deletions of children, so it also reveals whether any event was missed, for
 * example because of an ACL. In that case, the view lists the entries again.
 *
 * Every subscriber receives two events for each item. The view therefore
 * unsubscribes when the consumer has to wait for an item, and when the events
 * between two refreshes cost more than a listing.
 *
 * These functions must be called on the client's thread. */
#ifndef CORRAL_RECIPES_QUEUE_VIEW_H
#define CORRAL_RECIPES_QUEUE_VIEW_H

#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/queue/queue_set.h"

enum queue_refresh {
    /* Read the locks, the tickets and the entries in one round trip, and
     * subscribe if the queue is long. */
    QUEUE_REFRESH_TAKE,
    /* List the locks only if there are entries. Used by waiting consumers. */
    QUEUE_REFRESH_POLL,
    /* Like QUEUE_REFRESH_POLL, and refresh again after each change. */
    QUEUE_REFRESH_WATCH
};

struct queue_view {
    /* The owner sets these six fields, and zeroes the rest. */
    struct recipe *recipe;
    const char *entries_path, *taken_path;
    /* Receives the result of each refresh. May destroy the recipe. */
    corral_code_fn *refreshed;
    /* Returns the number of unlocked entries that a refresh must find, if the
     * queue has that many. */
    size_t (*count_wanted)(const void *recipe);
    /* Requests the listing of the tickets for QUEUE_REFRESH_TAKE, and returns
     * false if none is needed. `sample` allows the use of childrenSample. */
    bool (*list_tickets)(void *recipe, bool sample);

    enum queue_refresh mode; /* the mode of the latest refresh */
    bool refreshing;         /* queue_view_refresh() has not completed yet */
    bool reads_front;        /* the latest refresh has used unlockedEntries */
    struct queue_set entries, locks;
    /* While reads_front is true, these reads return no names. They either watch
     * for changes, or mark the end of the listing of the tickets. */
    struct recipe_watch *entries_read, *locks_read;
    int locks_code; /* the error of locks_read, or OK */
    /* The request for the front or for a page of a listing that does not fit
     * into one reply, and the last name of the previous page. */
    struct retry *page;
    char *page_after;
    /* The number of children that the latest refresh needed at the front, and
     * the number that it has requested. */
    size_t front_needed, front_requested;
    size_t ignored;        /* the number of non-entries in the front */
    size_t children;       /* the number of children of `entries` */
    bool has_more;         /* more children follow the front */
    bool front_unusable;   /* the front is of no use on this connection */
    bool front_has_locked; /* the server lacks unlockedEntries */

    struct entries_watch *subscription; /* NULL unless subscribed */
    /* The czxid and the cversion that the `entries` znode has if the view has
     * missed nothing. */
    int64_t czxid;
    uint32_t cversion;
    /* The state at the latest refresh: the cversion, the number of changes
     * since the refresh before it, and the number of unlocked entries. */
    uint32_t refreshed_cversion, changes;
    size_t available;
    /* The number of consecutive attempts to subscribe that have not succeeded,
     * and the number of listings before the next attempt. */
    unsigned subscribe_attempts;
    uint64_t subscribe_delay;
};

/* Starts a refresh. Must not be called while view->refreshing is true. */
void queue_view_refresh(struct queue_view *view, enum queue_refresh mode);

/* Returns the first unlocked entry that follows `after`, which is NULL to start
 * at the front of the queue. Returns NULL if there is no such entry. May be
 * called only from the `refreshed` callback. */
const char *queue_view_next(const struct queue_view *view, const char *after);

/* Returns true if the view refreshes itself after each change. This is false
 * even after QUEUE_REFRESH_WATCH if the entries were listed in pages, because a
 * page cannot set a watch. */
bool queue_view_is_watching(const struct queue_view *view);

/* Removes the persistent watch, if there is one. */
void queue_view_unsubscribe(struct queue_view *view);

/* Must be called when the connection is lost, because the next server may
 * repeat or omit events, and may support other requests. */
void queue_view_handle_disconnect(struct queue_view *view);

/* Releases the watches and the memory that are needed only while a take is
 * waiting. A subscription remains. */
void queue_view_release(struct queue_view *view);

/* Cancels the refresh, removes all watches and frees all memory. */
void queue_view_reset(struct queue_view *view);

#endif
