/* The files that a server in a container needs, made of its variables. */
#ifndef CORRAL_TOOLS_CONTAINER_PREPARE_H
#define CORRAL_TOOLS_CONTAINER_PREPARE_H

#include <stdbool.h>

/* Set in the environment: the files are there, and may have been changed. */
#define PREPARED_VARIABLE "CORRAL_CONTAINER_PREPARED"

/* Writes zoo.cfg, myid and what else is missing. Gives the path of the zoo.cfg;
 * NULL: the server cannot start, and the reason was printed. serves: the
 * process becomes the user that the server runs as, if it is root. */
char *prepare(bool serves);
/* The path of the zoo.cfg that the server has. Writes nothing. */
char *prepare_find(void);
/* Gives a variable as the server reads it, also from NAME_FILE. NULL: unset. */
char *prepare_variable(const char *name);
/* Prints the zoo.cfg that the variables mean. Returns the exit status. */
int prepare_check(void);

#endif
