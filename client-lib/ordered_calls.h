/* Keeps a call that takes several requests, such as a queue's put, in its place
 * among the client's requests. Until such a call ends or is opened, the client
 * holds back all later requests and ordered calls. Every call delays closing
 * the session. Held requests fail whenever the requests in the outbox do.
 *
 * Unless stated otherwise, these functions must be called on the client's
 * thread. */
#ifndef CORRAL_CLIENT_ORDERED_CALLS_H
#define CORRAL_CLIENT_ORDERED_CALLS_H

#include <corral/corral.h>

#include "base/list.h"

struct inbox;

/* The owner sets `start` and `merges`, and zeroes the other fields. */
struct ordered_call {
    struct list link;
    /* Called once all earlier requests have been queued for sending. `previous`
     * is the running call that this call merges with, or NULL. */
    void (*start)(struct ordered_call *call, struct ordered_call *previous);
    /* The requests between this call and the next call, or NULL. */
    struct inbox *held;
    uint64_t acl_changes; /* the number of earlier setACL requests */
    /* If true, the call can start while the preceding calls are running, if
     * they also merge and no request lies between them. The owner must then
     * keep these calls in order. */
    bool merges;
    bool is_open;  /* see ordered_call_open() */
    bool canceled; /* see ordered_calls_cancel() */
};

/* A client's ordered calls. The client's lock protects all fields. */
struct ordered_calls {
    struct list running, waiting;
    uint64_t acl_changes; /* the number of submitted setACL requests */
    int close_delays;     /* see ordered_calls_delay_close() */
    bool start_is_posted;
};

/* Appends a call. Returns OK, or an error if the client accepts no more
 * requests. May be called on any thread. */
int ordered_call_add(struct corral *client, struct ordered_call *call);

/* Ends a call that has started, and releases the requests that follow it. A
 * blocking call can end as soon as it starts, because its thread cannot make a
 * later request. */
void ordered_call_end(struct corral *client, struct ordered_call *call);

/* Returns true if a running call is the first that holds requests back, and a
 * request is waiting behind it or behind one of the next few calls. */
bool ordered_call_is_obstacle(struct corral *client,
                              const struct ordered_call *call);

/* Lets later requests follow such a call, which must have submitted its last
 * request. The call holds requests back again after a disconnection. */
void ordered_call_open(struct corral *client, struct ordered_call *call);

/* Undoes ordered_call_open() for all calls. */
void ordered_calls_hold_again(struct corral *client);

/* Selects whether this thread's requests belong to an ordered call, so that
 * they are not held back. Returns the previous setting, which the caller must
 * restore. Defined in submit.c. */
bool ordered_calls_set_bypass(bool bypass);
bool ordered_calls_is_bypassed(void);

/* Removes all held requests, and returns them. The caller must pass the result,
 * which may be NULL, to ordered_calls_fail_held(). */
struct inbox *ordered_calls_take_held(struct corral *client);
void ordered_calls_fail_held(struct corral *client, struct inbox *held,
                             int code);

/* Like ordered_calls_take_held(), but also marks the waiting calls as canceled.
 * A running call uses this function when it gives up, so that no later write is
 * applied without it. On a read-only connection, the held requests are sent
 * instead. */
struct inbox *ordered_calls_cancel(struct corral *client);

/* Marks the held requests that cannot move to another connection. */
void ordered_calls_on_disconnect(struct corral *client);

/* Delays closing the session as a call does, but holds no request back. Each
 * call with `delays` true must be followed by a call with `delays` false. */
void ordered_calls_delay_close(struct corral *client, bool delays);

/* Returns true if a call has not ended, the close is delayed, or a request has
 * not reached the outbox. */
bool ordered_calls_pending(struct corral *client);

#endif
