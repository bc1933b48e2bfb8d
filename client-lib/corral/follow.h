/* The change feed delivers every change to a subtree, with its data, in order
 * and exactly once, even across reconnects and session renewals. See
 * docs/develop/change-feed.md for the guarantees.
 *
 * A subscriber to the feed (struct corral_follower) is a recipe, so the rules
 * in recipes.h apply. In particular, call corral_follow_stop() before you close
 * the subscriber's client. */
#ifndef CORRAL_FOLLOW_H
#define CORRAL_FOLLOW_H

#include <corral/history.h>

#ifdef __cplusplus
extern "C" {
#endif

struct corral_follower; /* an opaque subscription handle */

enum corral_feed_type {
    /* Delivers either a znode of the initial state (CORRAL_ENTRY_NODE) or a
     * change. DELETED, EXPIRED and GONE entries remove a znode and its
     * descendants, and may refer to a znode that the feed never reported. When
     * a subtree becomes readable, each of its znodes is reported as
     * APPEARED. */
    CORRAL_FEED_ENTRY,
    /* A bookmark, which carries only a cursor: a position, in the event's `id`
     * field, from which you can resume the feed. A bookmark arrives between the
     * initial state and the first change, and periodically (see the mark_ms
     * option). It also follows any transaction whose last entry has no cursor,
     * as happens when a subtree becomes readable. */
    CORRAL_FEED_MARK,
    /* A bookmark that also indicates that the subscriber has caught up with the
     * server. It is delivered once after the start and once after each STALE
     * event. */
    CORRAL_FEED_CURRENT,
    CORRAL_FEED_STALE, /* disconnected, so changes may be delayed */
    /* The last event. Its code is either an error from history.h or an error
     * that indicates the end of the session.
     *
     * HISTORY_UNKNOWN means that the feed cannot resume from the cursor: the
     * cursor is too old for this server, the data was restored, your
     * credentials have changed (a cursor is tied to the subscriber's
     * credentials), or you may not read a value from before the subscription
     * began. To reload the state, call corral_follow() with the
     * with_state option and no cursor. */
    CORRAL_FEED_END
};

/* The buffer size for a cursor, including the terminating NUL. A cursor (the
 * `id` field of an event) is a position from which the feed can resume. */
#define CORRAL_FEED_ID_SIZE 96

struct corral_feed_event {
    enum corral_feed_type type;
    int code;           /* the error code of an END event */
    const char *reason; /* details of an END event's error, or "" */
    const struct corral_entry *entry; /* set only in ENTRY events */
    /* The cursor from which to resume after this event has been processed. It
     * is valid on any server of the ensemble. NULL if more events of the
     * initial state or of the same transaction follow. */
    const char *id;
};

/* Receives an event, which is valid only during the call. Return false to pause
 * the feed until corral_follow_resume() is called. While the feed is paused,
 * the callback is called only if the session ends. */
typedef bool corral_feed_fn(void *arg, const struct corral_feed_event *event);

/* The options of corral_follow(). If all fields are 0, the feed starts at the
 * current state, and the caller reads events with corral_follow_next(). */
struct corral_follow_options {
    /* The cursor (id) of an earlier event to resume from, as an alternative to
     * `moment` and `at`. */
    const char *id;
    int64_t at;
    enum corral_moment moment;
    /* If nonzero, first deliver all znodes as they were at the starting
     * point. */
    int with_state;
    corral_feed_fn *fn;
    void *arg;
    int mark_ms; /* the bookmark interval (default 15 s, at most 30 s) */
    /* How long to wait for the server's history index to catch up before the
     * feed fails with OPERATION_TIMEOUT. 0 selects CORRAL_WAIT_FOREVER. */
    int wait_ms;
};

/* Subscribes to the changes of path and of all its descendants that the client
 * may read. The znode does not need to exist, and options may be NULL.
 * *follower is set before the first callback runs, and must be freed with
 * corral_follow_stop(). Returns BAD_ARGUMENTS if an argument is invalid, or an
 * error such as SESSION_EXPIRED if the client is no longer usable. */
CORRAL_SIZED int corral_follow(struct corral *client, const char *path,
                               const struct corral_follow_options *options,
                               struct corral_follower **follower);

/* Stops and frees a subscriber. No callbacks run afterward. Accepts NULL. */
CORRAL_API void corral_follow_stop(struct corral_follower *follower);

/* Resumes a subscriber whose callback returned false. */
CORRAL_API void corral_follow_resume(struct corral_follower *follower);

/* Waits up to wait_ms for the next event, or indefinitely if wait_ms is
 * negative. Returns OK, OPERATION_TIMEOUT or WOULD_DEADLOCK. *event is valid
 * until the next call for this subscriber. After the END event, every call
 * returns that event again. After corral_interrupt(), a call that would have to
 * wait returns INTERRUPTED, and no event is lost.
 *
 * Use this function only if the subscriber was created without a callback
 * (options->fn). Only one thread at a time may call it for a given
 * subscriber. */
CORRAL_API int corral_follow_next(struct corral_follower *follower, int wait_ms,
                                  const struct corral_feed_event **event);

/* Creates a subscriber that continues the feed of an old subscriber (`ended`)
 * on another client, after the old subscriber has delivered its END event. The
 * new client must have the same chroot and credentials as the old client. The
 * new subscriber starts with the next undelivered event, even in the middle of
 * a transaction. The caller must still stop the old subscriber. Returns
 * INVALID_STATE if the old subscriber has not ended or has already been
 * continued. */
CORRAL_API int corral_follow_continue(struct corral *client,
                                      struct corral_follower *ended,
                                      struct corral_follower **follower);

/* ---- functions that take the size of their options (see corral.h) -------- */

CORRAL_API int corral_follow_sized(struct corral *client, const char *path,
                                   const struct corral_follow_options *options,
                                   struct corral_follower **follower,
                                   size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_follow(struct corral *client, const char *path,
                               const struct corral_follow_options *options,
                               struct corral_follower **follower)
{
    return corral_follow_sized(client, path, options, follower,
                               sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
