/* The state file, in which libcorral and the session guard record a program's
 * sessions. The program and all of its descendants inherit a lock on the file,
 * so the lock is released only when all of them have exited. */
#ifndef CORRAL_CLIENT_STATE_FILE_H
#define CORRAL_CLIENT_STATE_FILE_H

#include "proto/session_file.h"

struct state {
    int fd;
    /* The parsed contents of the file. Call state_save() after changing
     * them. */
    struct session_file file;
    /* The size of the file if this process wrote its current contents, or 0. */
    size_t written;
    /* True if the file is a copy of another state file, in which case its
     * contents were discarded. */
    bool copied;
};

/* Opens and reads a state file, creating it if necessary. Returns ERR_IO, or
 * ERR_MALFORMED if it is not a state file. On failure, *why is set to a message
 * that is valid at least until this thread's next error. */
int state_open(const char *path, struct state *state, const char **why);
/* Appends a warning to text if the file was a copy or contained a malformed
 * line. */
void state_append_warnings(const struct state *state, struct buf *text);
void state_close(struct state *state);
/* Rewrites the file in place, because replacing it would lose the lock. Returns
 * ERR_IO and sets errno on failure. The file is not synced, because any
 * sessions lost in a power failure will have timed out by the next start. */
int state_save(struct state *state);
/* Adds or replaces a session and updates the file, appending to it when
 * possible. */
int state_add_session(struct state *state, const struct saved_session *session);
/* Locks the file without blocking and rereads it. Returns false if a process
 * recorded in the file, or one of its descendants, is still running, or if the
 * file cannot be read. */
bool state_lock(struct state *state);
/* Like state_lock(), but retries briefly to let recently killed processes
 * exit. */
bool state_lock_wait(struct state *state);

/* Moves fd to a high number that child processes are unlikely to use for their
 * own files, and returns the new descriptor. Returns fd unchanged if the
 * descriptor limit is too low. */
int descriptor_move_to_high_fd(int fd);

/* Returns true if the process is still running. Compares the start time to
 * detect a reused PID. */
bool saved_process_is_alive(const struct saved_process *process);
/* Returns the PID and start time of a process, for recording in the state file.
 * The result's pid is 0 if the process has exited. */
struct saved_process saved_process_from_pid(int64_t pid);

#endif
