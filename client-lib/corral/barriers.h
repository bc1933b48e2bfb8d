/* Declares barriers and double barriers. Include recipes.h, whose rules apply
 * to these recipes. */
#ifndef CORRAL_BARRIERS_H
#define CORRAL_BARRIERS_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- barriers ------------------------------------------------------------ */

/* Raises a barrier by creating its znode. The barrier blocks waiting clients
 * for as long as the znode exists. Succeeds if it is already raised.
 *
 * Raising or lifting a barrier takes effect at most once. If a reply is lost
 * and the library cannot tell whether the request was applied, the call fails
 * with CONNECTION_LOSS. */
CORRAL_API int corral_barrier_raise(struct corral *client, const char *path,
                                    corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_raise_wait(struct corral *client,
                                         const char *path);

/* Lifts a barrier by deleting its znode. Succeeds if it is not raised. */
CORRAL_API int corral_barrier_lift(struct corral *client, const char *path,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_barrier_lift_wait(struct corral *client,
                                        const char *path);

/* Waits up to wait_ms until the barrier is lifted. The call succeeds even if
 * the barrier has been raised again by the time the client notices the lift.
 *
 * In the LOST state, the blocking form fails with CONNECTION_LOSS. To keep
 * waiting instead, set the client's renew_session option and a nonzero
 * wait_ms. The asynchronous form, corral_barrier_await(), always keeps
 * waiting. */
CORRAL_API int corral_barrier_await(struct corral *client, const char *path,
                                    int wait_ms, corral_code_fn *done,
                                    void *arg);
CORRAL_API int corral_barrier_wait(struct corral *client, const char *path,
                                   int wait_ms);

/* A double barrier lets a fixed number of members start a task together and
 * finish it together. Its znode names are compatible with kazoo and Curator. */
struct corral_double_barrier; /* an opaque handle for one member */

/* Creates a handle for a barrier of `count` members, without sending any
 * request. Returns BAD_ARGUMENTS unless `count` is between 1 and 5000.
 *
 * Each use of the barrier, from entering to leaving, is called a round. A
 * member that arrives during a round waits until all members of that round have
 * left or expired. To let a late member join the running round instead, create
 * its handle with corral_double_barrier_create_at_least(). */
CORRAL_API int
corral_double_barrier_create(struct corral *client, const char *path, int count,
                             struct corral_double_barrier **barrier);
CORRAL_API int
corral_double_barrier_create_at_least(struct corral *client, const char *path,
                                      int count,
                                      struct corral_double_barrier **barrier);

/* Removes this member from the barrier and frees the handle. Accepts NULL. */
CORRAL_API void
corral_double_barrier_destroy(struct corral_double_barrier *barrier);

/* Enters the barrier, and waits up to wait_ms until `count` members arrive. The
 * call then succeeds for all of them. After OPERATION_TIMEOUT, this member has
 * not entered. Fails with INVALID_STATE if this member has already entered.
 * The call can exceed wait_ms, because a server must confirm the timeout. A
 * member that has entered remains a member during an outage, until you leave,
 * destroy the handle or lose the session.
 *
 * If the call fails with LOST or INTERRUPTED, the library tries to withdraw the
 * member in the background, but the member may already have entered. Repeat the
 * call or destroy the handle. Otherwise, the other members may wait for this
 * member until its session expires.
 *
 * With renew_session, the call keeps waiting during an outage. If the outage
 * outlasts wait_ms, no server can confirm that the member has withdrawn, so the
 * call can fail with LOST instead of OPERATION_TIMEOUT.
 *
 * If the session is renewed during the wait, the member arrives again. If its
 * round has started in the meantime, or the servers have deleted the empty
 * barrier, the call fails with LOST instead. A later call then waits for the
 * next round, even with corral_double_barrier_create_at_least(). */
CORRAL_API int
corral_double_barrier_enter(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_enter_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);

/* Leaves the barrier and waits until the other members have also left. Fails
 * with INVALID_STATE if this member has not entered. After LOST or INTERRUPTED,
 * the member keeps leaving in the background. You can then repeat the call to
 * wait for the other members, or enter the next round.
 *
 * With renew_session and a nonzero wait_ms, the call keeps waiting for the
 * other members during an outage.
 *
 * If the session expired before this call, the member has already been removed
 * from the barrier, so the call does not wait. It fails with SESSION_EXPIRED,
 * or with LOST if renew_session is set. */
CORRAL_API int
corral_double_barrier_leave(struct corral_double_barrier *barrier, int wait_ms,
                            corral_code_fn *done, void *arg);
CORRAL_API int
corral_double_barrier_leave_wait(struct corral_double_barrier *barrier,
                                 int wait_ms);

#ifdef __cplusplus
}
#endif

#endif
