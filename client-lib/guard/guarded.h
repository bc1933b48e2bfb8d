/* Closes a client's session soon after its program dies, instead of waiting for
 * the session timeout. There are two mechanisms: a state file, from which the
 * program's next run closes stale sessions, and a helper process, which closes
 * the session immediately. If neither is configured, these functions do
 * nothing. */
#ifndef CORRAL_CLIENT_GUARDED_H
#define CORRAL_CLIENT_GUARDED_H

#include <stdatomic.h>

#include "client-lib/guard/helper.h"
#include "client-lib/guard/own_sessions.h"

struct guarded {
    struct own_sessions *own; /* NULL if there is no state file */
    /* The helper process, or NULL. The corral command may attach a helper after
     * the client has been created. */
    _Atomic(struct helper *) helper;
    /* The ID of the session recorded in the state file and the helper, or 0. */
    _Atomic uint64_t session;
    /* True for the helper process's own client, which only closes stale
     * sessions and never creates a session. */
    bool stale_only;
};

/* Opens the state file and starts the helper, according to options->state_file
 * and options->helper. If the client can continue without one of them, appends
 * the reason to warning. Otherwise, returns BAD_ARGUMENTS or SYSTEM_ERROR on
 * failure, with details in corral_reason(). */
int guarded_init(struct guarded *guarded, const struct corral_options *options,
                 struct buf *warning);
/* Stops the helper and closes the state file. A session that is still recorded
 * remains in the file as a stale session. */
void guarded_deinit(struct guarded *guarded);

/* Records the client's current session in the state file and the helper.
 * Returns false and sets errno if the file could not be written. */
bool guarded_record_session(struct guarded *guarded,
                            const struct corral_session *session,
                            int timeout_ms);
/* Removes the session from the state file and the helper, because the session
 * has ended or has been handed over to another client. This function is
 * thread-safe. */
void guarded_remove_session(struct guarded *guarded);

#endif
