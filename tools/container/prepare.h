/* Generates the files that the server needs from the container's environment
 * variables. A zoo.cfg that the user has mounted takes precedence over the
 * variables, but Java properties apply in either case. */
#ifndef CORRAL_TOOLS_CONTAINER_PREPARE_H
#define CORRAL_TOOLS_CONTAINER_PREPARE_H

#include <stdbool.h>

/* An environment variable that is set once the files have been generated. They
 * must not be regenerated then, because a script may have edited them. */
#define PREPARED_VARIABLE "CORRAL_CONTAINER_PREPARED"
/* An environment variable that is set if the scripts run outside the image.
 * ZOOCFGDIR and ZOOCFG then select the zoo.cfg, and nothing is written. */
#define PREPARE_HOST_VARIABLE "CORRAL_ON_HOST"

/* Creates the directories, zoo.cfg, myid and the credentials files as needed,
 * and puts the Java properties into the environment for corrald. If serves is
 * true and the process is root, also switches to the server's user. Returns the
 * path of zoo.cfg, which the caller must free, or NULL after printing why the
 * server cannot start. selected is the file that the command line names in
 * place of that zoo.cfg, or NULL. */
char *prepare_container(bool serves, const char *selected);
/* Returns the path of the server's zoo.cfg, without writing any files. Also
 * puts the Java properties into the environment for config_read(). The
 * caller must free the result. */
char *prepare_find_config(void);
/* Returns the value of an environment variable, which may come from the file
 * named by NAME_FILE, from zookeeper-env.sh or from java.env, or NULL if it is
 * unset. The caller must free the result. */
char *prepare_get_variable(const char *name);
/* Prints and validates the zoo.cfg that would be generated from the variables.
 * Returns the exit status. */
int prepare_print_and_check(void);

#endif
