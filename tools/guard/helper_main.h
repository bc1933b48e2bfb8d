/* The helper process of a client (see client-lib/guard/helper.h). It waits
 * until the client program and all of its reaper processes have exited, and
 * then closes the session, using the client's TLS settings and credentials. */
#ifndef CORRAL_TOOLS_GUARD_HELPER_MAIN_H
#define CORRAL_TOOLS_GUARD_HELPER_MAIN_H

/* The helper's name in ps. It does not contain "corral", so that killing
 * processes by that name spares the helper. */
#define HELPER_NAME "lock-helper"

/* Runs the helper with the command-line arguments that follow
 * HELPER_SUBCOMMAND, and returns its exit status. */
int helper_main(char *const *args);

#endif
