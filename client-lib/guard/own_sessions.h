/* Tracks this process's sessions in its state file (options.state_file). The
 * file also lists stale sessions, which no client uses any longer but which
 * still have to be closed. Clients that specify the same file share one
 * instance. These functions are thread-safe. */
#ifndef CORRAL_CLIENT_OWN_SESSIONS_H
#define CORRAL_CLIENT_OWN_SESSIONS_H

#include "proto/session_file.h"

struct own_sessions;

/* Opens and locks a state file, and marks the sessions left by the previous run
 * as stale. Appends any warnings from state_append_warnings() to the last
 * argument. Returns BAD_ARGUMENTS if the file is unusable, or BUSY if another
 * process has locked it, with details in corral_reason(). */
int own_sessions_open(const char *path, struct own_sessions **own,
                      struct buf *warnings);
/* Creates an instance that has no file and contains only the given stale
 * session. */
struct own_sessions *
own_sessions_create_with_stale(const struct saved_session *stale);
/* Drops a reference, and unlocks the file when the last client has closed it.
 * Accepts NULL. */
void own_sessions_close(struct own_sessions *own);

/* Records a session as being in use, so that it is not stale. Returns false and
 * sets errno if the file could not be written. */
bool own_sessions_add(struct own_sessions *own,
                      const struct saved_session *session);
/* Removes a session that has ended or now belongs to another program. */
void own_sessions_remove(struct own_sessions *own, uint64_t id);
/* Marks a session as stale, because its client was destroyed without being able
 * to close the session. */
void own_sessions_mark_stale(struct own_sessions *own, uint64_t id);
/* Copies out one stale session, or returns false if there is none. The session
 * stays in the list until own_sessions_remove() is called. */
bool own_sessions_peek_stale(struct own_sessions *own,
                             struct saved_session *stale);

#endif
