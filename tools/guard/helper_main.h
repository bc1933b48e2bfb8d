/* The helper of a client (client-lib/guard/helper.h), as a process of its own.
 * It sleeps until the client's program and all its keepers are gone, and then
 * ends the session, with the client's own TLS and logins. */
#ifndef CORRAL_TOOLS_GUARD_HELPER_MAIN_H
#define CORRAL_TOOLS_GUARD_HELPER_MAIN_H

/* Its name in ps. A kill of all that is called corral does not hit it. */
#define HELPER_NAME "lock-helper"

/* words: those behind HELPER_WORD. Gives the exit status. */
int helper_main(char *const *words);

#endif
