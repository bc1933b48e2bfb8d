/* corrald --ephemeral: a server for one run of a test suite. Its data are in
 * memory, and go when it ends. */
#ifndef CORRAL_SERVER_PROCESS_EPHEMERAL_H
#define CORRAL_SERVER_PROCESS_EPHEMERAL_H

struct config;

/* Zeroed: the server is an ordinary one, and the functions do nothing. */
struct ephemeral {
    char *dir;      /* for its data */
    int fd;         /* of that directory; its lock shows that we live */
    int starter_fd; /* the process that reads our output; -1: none */
};

/* Makes the directory, and removes those of servers that were killed. -1: the
 * reason was printed. */
int ephemeral_begin(struct ephemeral *ephemeral);
void ephemeral_configure(struct config *config);
/* Ends the process as SIGTERM does when the one that started it has ended. */
void ephemeral_follow_starter(const struct ephemeral *ephemeral);
void ephemeral_end(struct ephemeral *ephemeral);

#endif
