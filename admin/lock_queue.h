/* Describes the holders and waiters in a lock's wait queue, for the CLI and the
 * HTTP gateway. */
#ifndef CORRAL_ADMIN_LOCK_QUEUE_H
#define CORRAL_ADMIN_LOCK_QUEUE_H

#include "admin/session_list.h"

/* In the functions below, node describes one holder or waiter of the lock. It
 * is an element of the parts array that corral_claim_line() returns. */

/* Returns the age of the znode, or SESSION_UNKNOWN if the client may not read
 * it. */
int64_t lock_queue_node_age_ms(const struct corral_result *node);
/* Returns the session in list that owns the znode, or NULL if it is not listed.
 * list may be NULL. */
const struct listed_session *
lock_queue_find_session(const struct corral_result *node,
                        const struct session_list *list);
/* Writes the znode and its client to the current JSON object. session may be
 * NULL. */
void lock_queue_write_znode_json(const struct corral_result *node,
                                 const struct listed_session *session,
                                 struct json *json);

#endif
