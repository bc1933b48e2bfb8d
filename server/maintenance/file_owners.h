/* Checks for corrald --check-config that the server can use its data files. A
 * copy or a restore by root often leaves files with the wrong owner. */
#ifndef CORRAL_SERVER_MAINTENANCE_FILE_OWNERS_H
#define CORRAL_SERVER_MAINTENANCE_FILE_OWNERS_H

#include <stdbool.h>

/* Reports the first of the server's files in dir that the server cannot use.
 * Returns false if this process runs as the server's user, which is the owner
 * of dir or the user "corral". Otherwise logs only a warning. dir need not
 * exist. */
bool file_owners_check(const char *dir);

#endif
