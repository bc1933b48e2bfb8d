/* The sessions of this process in its file (options.state_file), and the ghosts
 * there: sessions that nobody uses any more, and that still have to be ended.
 * Clients that name the same file share one. Any thread. */
#ifndef CORRAL_CLIENT_OWN_SESSIONS_H
#define CORRAL_CLIENT_OWN_SESSIONS_H

#include "proto/session_file.h"

struct own_sessions;

/* What the last run has left in the file is ghosts. BAD_ARGUMENTS: the file
 * cannot be used; BUSY: another process has it. See corral_reason(). Appends to
 * doubts as state_doubts() does. */
int own_sessions_open(const char *path, struct own_sessions **own,
                      struct buf *doubts);
/* Without a file: has just this ghost. */
struct own_sessions *own_sessions_of_ghost(const struct saved_session *ghost);
void own_sessions_close(struct own_sessions *own); /* NULL is fine */

/* A client uses it: it is no ghost. False: the file was not written; errno. */
bool own_sessions_add(struct own_sessions *own,
                      const struct saved_session *session);
/* It has ended, or is somebody else's. */
void own_sessions_remove(struct own_sessions *own, uint64_t id);
/* Its client is gone, and could not end it. */
void own_sessions_abandon(struct own_sessions *own, uint64_t id);
/* False: there is none. It stays one until it is removed. */
bool own_sessions_ghost(struct own_sessions *own, struct saved_session *ghost);

#endif
