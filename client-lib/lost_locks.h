/* Rejects a client's writes while the application may believe that it holds a
 * lock that is gone. The writes with which the recipes maintain their own
 * znodes are exempt. All functions are thread-safe. */
#ifndef CORRAL_CLIENT_LOST_LOCKS_H
#define CORRAL_CLIENT_LOST_LOCKS_H

#include <corral/corral.h>

#include "base/list.h"

/* An entry in the client's list of lost locks, owned by the lock's handle. */
struct lost_lock {
    struct list link;
    const char *path;
};

/* Makes writes fail with CORRAL_LOST until every added lock has been removed.
 * A lock must not be added twice. */
void lost_locks_add(struct corral *client, struct lost_lock *lock);
void lost_locks_remove(struct corral *client, struct lost_lock *lock);

/* Returns OK, or CORRAL_LOST with a reason that names a lost lock. */
int lost_locks_check(struct corral *client);
/* Like lost_locks_check(), for a caller that holds the client's lock. Returns
 * OK if this thread's writes are exempt. */
int lost_locks_check_write_locked(const struct corral *client);

/* Selects whether this thread's writes are exempt, and returns the previous
 * setting, which the caller must restore. */
bool lost_locks_set_exempt(bool exempt);
bool lost_locks_is_exempt(void);

#endif
