/* Implements corrald --ephemeral, a server for a single run of a test suite.
 * The data is kept in an in-memory file system and is deleted when the server
 * exits. */
#ifndef CORRAL_SERVER_PROCESS_EPHEMERAL_H
#define CORRAL_SERVER_PROCESS_EPHEMERAL_H

struct config;

/* The state of an ephemeral server. For an ordinary server the structure is
 * zeroed, and the cleanup functions do nothing. */
struct ephemeral {
    char *dir;      /* the temporary directory */
    char *data_dir; /* the data directory, which is inside dir */
    int fd;         /* holds a lock on dir while the server runs */
    int parent_fd;  /* pidfd of the parent that reads stdout, or -1 */
};

/* Creates the data directory and deletes those left by killed servers. Returns
 * 0, or -1 after printing the reason. */
int ephemeral_create_dir(struct ephemeral *ephemeral);
void ephemeral_configure(struct config *config);
/* Starts a thread that sends SIGTERM to this process when the parent process
 * exits. */
void ephemeral_exit_with_parent(const struct ephemeral *ephemeral);
void ephemeral_remove_dir(struct ephemeral *ephemeral);

#endif
