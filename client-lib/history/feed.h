/* The state machine of the change feed. A feed tracks a subscriber's position
 * in the history, chooses the next query, and converts the resulting pages into
 * events. It performs no I/O and holds no reference to a client, so it can
 * outlive a session. recipes/subscription.c sends the queries. Only one thread
 * at a time may use a feed. */
#ifndef CORRAL_CLIENT_FEED_H
#define CORRAL_CLIENT_FEED_H

#include <corral/follow.h>

#include "proto/history.h"

struct credential_tags;
struct feed;

/* Returns true if text has the format of a change feed cursor. */
bool feed_is_cursor(const char *text);
/* Parses a starting position, which is either a cursor or a point in time (see
 * parse_point_in_time()), into options, and zeroes the other fields. Returns
 * NULL on success, or a static error message. */
const char *feed_parse_start(const char *text, int64_t now_ms,
                             struct corral_follow_options *options);
/* Returns the name of an event: "change", "mark", "current", "stale", "too-old"
 * or "failed". */
const char *feed_event_name(const struct corral_feed_event *event);

/* Creates a feed for the subtree at path, copying the arguments. options->id
 * must be a valid cursor or NULL. The caller must free the result with
 * feed_destroy(), which accepts NULL. */
struct feed *feed_create(const char *path,
                         const struct corral_follow_options *options);
void feed_destroy(struct feed *feed);

/* Returns the next event, which is valid until the next call. Returns NULL if
 * the feed needs another page from the server first. */
const struct corral_feed_event *feed_next(struct feed *feed);
/* Returns true if the last page indicated that the server has no more
 * changes. */
bool feed_is_at_end(const struct feed *feed);
/* Fills options with the next query and returns the path to query. Call this
 * function after feed_next() has returned NULL. */
const char *feed_next_query(const struct feed *feed,
                            struct corral_history_options *options);
/* Returns the subscription that accompanies the next query. */
struct history_subscription feed_subscription(const struct feed *feed);

/* Sets the credentials of the feed. Call this function before
 * feed_handle_page(), with the tags from client_history_credential_tags().
 * Returns false if earlier events were read with other credentials. With fewer
 * credentials, the server would omit changes to znodes that the subscriber has
 * seen. With more, it would report changes to znodes that the subscriber has
 * not seen. */
bool feed_try_set_credentials(struct feed *feed, const struct corral_page *page,
                              const struct credential_tags *names,
                              const struct credential_tags *full);

enum feed_outcome {
    FEED_ACCEPTED,
    FEED_AHEAD,   /* the server has not reached the starting zxid yet */
    FEED_FOREIGN, /* the cursor belongs to a different ensemble */
    FEED_LOST,    /* the ensemble has lost the transaction at the cursor */
    /* The server no longer has the key to check the cursor's passwords. */
    FEED_UNVERIFIABLE,
    FEED_REFUSED /* the query failed; see the page's error code */
};
/* Processes the result of the query from feed_next_query(). The feed retains
 * its own reference to the page if necessary. */
enum feed_outcome feed_handle_page(struct feed *feed,
                                   const struct corral_page *page);

/* feed_request_stale_event() requests a STALE event, which is emitted only if
 * the feed was up to date. feed_request_bookmark() requests a bookmark (MARK)
 * event after the next page. */
void feed_request_stale_event(struct feed *feed);
void feed_request_bookmark(struct feed *feed);

#endif
