/* corrald --downgrade: writes a stopped server's data for an older release. */
#ifndef CORRAL_SERVER_MAINTENANCE_DOWNGRADE_H
#define CORRAL_SERVER_MAINTENANCE_DOWNGRADE_H

struct config;

/* Prints what it did, or why not. Gives the process's exit status. Blocks. */
int downgrade_run(const struct config *config);

#endif
