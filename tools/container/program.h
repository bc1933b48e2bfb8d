/* Runs the other programs of the image. In both functions, words is the command
 * line, terminated by NULL. */
#ifndef CORRAL_TOOLS_CONTAINER_PROGRAM_H
#define CORRAL_TOOLS_CONTAINER_PROGRAM_H

#include <stdbool.h>

/* Replaces this process. On failure, prints why and returns an exit status. */
int program_exec(const char *const *words);
/* Runs a child process, and returns true if it exits with status 0. */
bool program_succeeds(const char *const *words);

#endif
