/* Starts and stops a server in the background, with the PID file and the output
 * of ZooKeeper's zkServer.sh. Both functions return the exit status. */
#ifndef CORRAL_TOOLS_CONTAINER_DAEMON_H
#define CORRAL_TOOLS_CONTAINER_DAEMON_H

/* Runs the command line in words, which ends with NULL, and appends its output
 * to log_file. Fails if pid_file names a running process. */
int daemon_start(const char *const *words, const char *pid_file,
                 const char *log_file);
/* Terminates the process that pid_file names, which may also be ZooKeeper, and
 * waits until it has exited. */
int daemon_stop(const char *pid_file);

#endif
