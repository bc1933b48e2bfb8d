/* What people want to know of a node in a lock's line. Used by corral, too. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_LOCK_QUEUE_H
#define CORRAL_CLIENT_LIB_ADMIN_LOCK_QUEUE_H

#include "client-lib/admin/session_list.h"

/* node: a part of corral_claim_line(). */

/* How long it has been there; SESSION_UNKNOWN: we may not read it. */
int64_t lock_line_age_ms(const struct corral_result *node);
/* What is known of its session; NULL: nothing. list may be NULL. */
const struct listed_session *lock_line_session(const struct corral_result *node,
                                               const struct session_list *list);
/* Adds fields to an object. session may be NULL. */
void lock_line_json(const struct corral_result *node,
                    const struct listed_session *session, struct json *json);

#endif
