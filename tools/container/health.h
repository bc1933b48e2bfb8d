/* The health check of the image, "zkServer.sh status". */
#ifndef CORRAL_TOOLS_CONTAINER_HEALTH_H
#define CORRAL_TOOLS_CONTAINER_HEALTH_H

/* Prints the state of the local server, and returns the exit status 0 if the
 * server can serve clients. file is the server's zoo.cfg, or NULL to use the
 * file that the entrypoint has chosen. */
int health_check(const char *file);

#endif
