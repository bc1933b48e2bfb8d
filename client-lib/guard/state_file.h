/* The file of a program's sessions, as libcorral and the guard keep it. The
 * program and all that it starts inherit a lock on it, so it is free when they
 * are gone. */
#ifndef CORRAL_CLIENT_STATE_FILE_H
#define CORRAL_CLIENT_STATE_FILE_H

#include "proto/session_file.h"

struct state {
    int fd;
    struct session_file file; /* state_save() after changes */
    size_t written; /* the size of the file, if its text is ours; else 0 */
    bool copied;    /* from another file: file has nothing of it */
};

/* Creates the file if it is missing. ERR_IO, ERR_MALFORMED (another kind of
 * file): *why says it, static or until this thread's next error. */
int state_open(const char *path, struct state *state, const char **why);
/* Appends what the user should know of the file as it was read, if anything. */
void state_doubts(const struct state *state, struct buf *text);
void state_close(struct state *state);
/* Writes the file in place, as the lock belongs to it. ERR_IO: errno. No sync:
 * after a power cut the time-outs have passed for what is lost. */
int state_save(struct state *state);
/* Adds or replaces a session, and writes no more than that needs. */
int state_add(struct state *state, const struct saved_session *session);
/* Takes the lock, and reads the file again. False: one of the processes, or of
 * those that they have started, lives. */
bool state_lock(struct state *state);
/* The same, but gives processes that were just killed a moment to end. */
bool state_lock_wait(struct state *state);

/* For a descriptor that children inherit: gives one in its place among the
 * numbers that their own files will not take, if the limit allows it. */
int descriptor_move_up(int fd);

/* True: the process lives, and it is no later one with the same number. */
bool saved_process_lives(const struct saved_process *process);
/* For the file; pid 0 if it has ended. */
struct saved_process saved_process_of(int64_t pid);

#endif
