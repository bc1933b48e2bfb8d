/* Implements ZooKeeper's zkServer.sh. */
#ifndef CORRAL_TOOLS_CONTAINER_ZKSERVER_H
#define CORRAL_TOOLS_CONTAINER_ZKSERVER_H

/* The command line, "[--config DIR] COMMAND [FILE]". */
struct zkserver_arguments {
    const char *dir;     /* NULL if it is missing */
    const char *command; /* "" if it is missing */
    const char *file;    /* NULL if it is missing */
};

/* Splits the arguments, which end with NULL. The result points into them. */
struct zkserver_arguments zkserver_parse(const char *const *args);
/* Runs the command and returns the exit status. */
int zkserver_run(struct zkserver_arguments arguments);

#endif
