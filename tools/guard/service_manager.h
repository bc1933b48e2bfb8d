/* Recognizes systemd, which stops a service by signaling all of its processes
 * and which treats an exit status of 128 plus a signal number as a failure. */
#ifndef CORRAL_TOOLS_GUARD_SERVICE_MANAGER_H
#define CORRAL_TOOLS_GUARD_SERVICE_MANAGER_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns true if pid is the systemd instance that runs this process's unit. */
bool is_service_manager_pid(pid_t pid);

#endif
