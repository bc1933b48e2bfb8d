/* Implements corrald --downgrade, which converts a stopped server's data to the
 * format of an older release. */
#ifndef CORRAL_SERVER_MAINTENANCE_DOWNGRADE_H
#define CORRAL_SERVER_MAINTENANCE_DOWNGRADE_H

struct config;

/* Converts the data and prints the outcome. Blocks until it is done, and
 * returns the process's exit status. */
int downgrade_run(const struct config *config);

#endif
