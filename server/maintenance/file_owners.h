/* Checks for corrald --check-config that the server can use its data files. A
 * copy or a restore by root often leaves files with the wrong owner. */
#ifndef CORRAL_SERVER_MAINTENANCE_FILE_OWNERS_H
#define CORRAL_SERVER_MAINTENANCE_FILE_OWNERS_H

#include <stdbool.h>

/* Reports the first of the server's files in dir that the server cannot read
 * and write. Returns false after an error. Logs only a warning if the server
 * probably runs as another user than this process. dir need not exist. */
bool file_owners_check(const char *dir);

#endif
