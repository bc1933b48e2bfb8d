/* Identifies the service manager by the variables of systemd.exec(5). */
#include "tools/guard/service_manager.h"

#include <stdlib.h>

bool is_service_manager_pid(pid_t pid)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): corral never sets these variables */
    const char *user_manager = getenv("MANAGERPID");
    bool in_unit = getenv("INVOCATION_ID") != NULL;
    /* NOLINTEND(concurrency-mt-unsafe) */

    return in_unit && pid > 0 &&
           pid == (user_manager != NULL ? strtol(user_manager, NULL, 10) : 1);
}
