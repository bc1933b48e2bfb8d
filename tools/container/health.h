/* The health checks of ZooKeeper's images. Each function returns the exit
 * status. file is the server's zoo.cfg. */
#ifndef CORRAL_TOOLS_CONTAINER_HEALTH_H
#define CORRAL_TOOLS_CONTAINER_HEALTH_H

/* Implements "zkServer.sh status", which prints the server's role and succeeds
 * if the server can serve clients. */
int health_print_status(const char *file);
/* Implements Bitnami's healthcheck.sh, which succeeds if the server's process
 * responds, even if the ensemble has no quorum. */
int health_check_liveness(const char *file);

#endif
