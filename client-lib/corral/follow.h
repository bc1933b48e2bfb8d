/* The feed: every change of a subtree with its value, in order, none missing
 * and none twice, also across reconnects. docs/history.md has the rules.
 *
 * A follower is a recipe, and the rules of recipes.h hold: stop it before you
 * close its client. It keeps at most two pages of history.h in memory, and asks
 * for the next one when their events have been taken. */
#ifndef CORRAL_FOLLOW_H
#define CORRAL_FOLLOW_H

#include <corral/history.h>

#ifdef __cplusplus
extern "C" {
#endif

struct corral_follower; /* opaque */

enum corral_feed_type {
    /* A node of the state (CORRAL_ENTRY_NODE), or a change. DELETED, EXPIRED
     * and GONE remove a node and all below it; they may name one that the feed
     * never had. Each node of a subtree that becomes readable is APPEARED. */
    CORRAL_FEED_ENTRY,
    /* Only an id: where the changes begin, after the state; then every mark_ms,
     * and after a transaction whose last entry had none. */
    CORRAL_FEED_MARK,
    /* A mark, and the server has no more changes: once at the beginning, and
     * once after each STALE. */
    CORRAL_FEED_CURRENT,
    CORRAL_FEED_STALE, /* no connection: changes may be late */
    /* The last event. Its code is either an error from history.h or an error
     * that indicates the end of the session. HISTORY_UNKNOWN means that the
     * cursor is too old for this server, that the data was restored, or that
     * the cursor was issued for credentials that the client does not have. In
     * these cases, read the state again. */
    CORRAL_FEED_END
};

#define CORRAL_FEED_ID_SIZE 96 /* enough for each id and its NUL */

struct corral_feed_event {
    enum corral_feed_type type;
    int code;                         /* of END */
    const char *reason;               /* of END: a sentence, or "" */
    const struct corral_entry *entry; /* of ENTRY */
    /* The place to go on from once this event is handled, on any server of the
     * ensemble. NULL: the state or the transaction has more events. */
    const char *id;
};

/* The event is valid until it returns. False: the follower delivers nothing but
 * the end of its session until corral_follow_resume(). */
typedef bool corral_feed_fn(void *arg, const struct corral_feed_event *event);

/* All may be 0: the changes from now on, for corral_follow_next(). */
struct corral_follow_options {
    const char *id; /* of an earlier event; instead of moment and at */
    int64_t at;
    enum corral_moment moment;
    int with_state; /* not 0: first all nodes as they were at that place */
    corral_feed_fn *fn;
    void *arg;
    int mark_ms; /* 0: 15 s; at most 30 s */
    /* The feed ends with OPERATION_TIMEOUT if the server's index stays behind
     * for this long. 0: no limit. */
    int wait_ms;
};

/* Follows path and all below it that the client may read. The node need not
 * exist. options may be NULL. *follower is set before the first callback.
 * BAD_ARGUMENTS, or why there is no session. */
CORRAL_SIZED int corral_follow(struct corral *client, const char *path,
                               const struct corral_follow_options *options,
                               struct corral_follower **follower);
/* Frees the follower; no callback follows. NULL is fine. */
CORRAL_API void corral_follow_stop(struct corral_follower *follower);
CORRAL_API void corral_follow_resume(struct corral_follower *follower);

/* The blocking form, of a follower without fn, for one thread at a time. The
 * event is valid until the next call for this follower; END repeats itself.
 * wait_ms negative: no limit. OK, OPERATION_TIMEOUT, WOULD_DEADLOCK. */
CORRAL_API int corral_follow_next(struct corral_follower *follower, int wait_ms,
                                  const struct corral_feed_event **event);

/* After END: gives a follower on another client, with the same chroot and
 * credentials, whose first event is the one that was next, also inside a
 * transaction. The ended one must still be stopped. INVALID_STATE: it has not
 * ended, or was continued already. */
CORRAL_API int corral_follow_continue(struct corral *client,
                                      struct corral_follower *ended,
                                      struct corral_follower **follower);

/* ---- functions that read options: as in corral.h ------------------------- */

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
