/* Runs other programs. In all functions, words is the command line, terminated
 * by NULL. */
#ifndef CORRAL_TOOLS_CONTAINER_PROGRAM_H
#define CORRAL_TOOLS_CONTAINER_PROGRAM_H

#include <stdbool.h>

#include "base/buf.h"

/* Makes the other functions prefer the programs in dir to those in PATH. dir
 * must remain valid. */
void program_prefer_directory(const char *dir);
/* Returns the name under which a program is executed. The caller must free the
 * result. */
char *program_find(const char *name);
/* Replaces this process. On failure, prints why and returns an exit status. */
int program_exec(const char *const *words);
/* Runs a child process and appends its standard output to output. Returns true
 * if it exits with status 0. */
bool program_succeeds(const char *const *words, struct buf *output);

#endif
