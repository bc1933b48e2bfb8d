/* A follower's place in the history: says which question is next, and turns the
 * pages into events. It knows no client, so it outlives a session. Pure; one
 * thread at a time. recipes/follower.c drives it. */
#ifndef CORRAL_CLIENT_FEED_H
#define CORRAL_CLIENT_FEED_H

#include <corral/follow.h>

struct feed;

/* Does the text have the form of an id? */
bool feed_is_id(const char *text);
/* Reads an id, or a moment as moment_parse() does, into options that are 0
 * otherwise. NULL, or static text that says what is wrong. */
const char *feed_parse_beginning(const char *text, int64_t now_ms,
                                 struct corral_follow_options *options);
/* "change", "mark", "current", "stale", "too-old" or "failed". */
const char *feed_event_name(const struct corral_feed_event *event);

/* Copies what it needs. The id in options is valid, or NULL. */
struct feed *feed_create(const char *path,
                         const struct corral_follow_options *options);
void feed_destroy(struct feed *feed); /* NULL is fine */

/* Valid until the next call. NULL: the feed needs an answer first. */
const struct corral_feed_event *feed_next(struct feed *feed);
/* Has the last answer said that the server has no more changes? */
bool feed_is_at_end(const struct feed *feed);
/* After feed_next() gave NULL. Returns the path to ask about. */
const char *feed_question(const struct feed *feed,
                          struct corral_history_options *options);

/* Sets the credentials of the feed. Call this function before feed_take(), with
 * the tags from client_history_credentials(). Returns false if earlier events
 * were read with credentials that the client does not have, because the server
 * would then omit changes to znodes that the subscriber has already seen. */
bool feed_use_credentials(struct feed *feed, const uint16_t *tags,
                          size_t count);

enum feed_outcome {
    FEED_TAKEN,
    FEED_AHEAD,  /* the server has not come to the place to begin at */
    FEED_REFUSED /* the page's code says why */
};
/* Takes the answer to that question, and keeps the page if it needs it. */
enum feed_outcome feed_take(struct feed *feed, const struct corral_page *page);

/* These ask for an event: STALE, if the feed was current; a MARK after the next
 * page. */
void feed_want_stale(struct feed *feed);
void feed_want_mark(struct feed *feed);

#endif
