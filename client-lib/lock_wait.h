/* Detects that the servers are holding back new locks after a recovery
 * (replica/clients/lock_wait.c). A single attempt to acquire a lock must ask
 * first, because a create request that is held back also delays all later
 * requests of the session. lock_wait_is_possible() and
 * lock_wait_handle_result() must be called on the client's thread. */
#ifndef CORRAL_CLIENT_LOCK_WAIT_H
#define CORRAL_CLIENT_LOCK_WAIT_H

#include <corral/corral.h>

/* The reason for OPERATION_TIMEOUT from a single attempt during the wait. */
#define LOCK_WAIT_REASON                                                       \
    "new locks are held back after a recovery, until the former lock holders " \
    "have timed out"

/* Returns false once a server has reported that there is no wait. The answer is
 * final, because a recovery that starts a wait closes all sessions. */
bool lock_wait_is_possible(struct corral *client);
/* Sends the query, which servers of any kind tolerate. */
int lock_wait_query(struct corral *client, corral_done_fn *done, void *arg);
/* Returns true if the result of the query says that locks are held back. */
bool lock_wait_is_reported(const struct corral_result *result);
/* Records the result of the query. Returns true if locks are held back. */
bool lock_wait_handle_result(struct corral *client,
                             const struct corral_result *result);
/* Queries the server, and blocks until it replies. Errors return false. */
bool lock_wait_is_active(struct corral *client);

#endif
