/* Divides the process's file descriptors among their users. The store's
 * descriptors are always reserved, because the server exits if it cannot open a
 * log file. */
#ifndef CORRAL_SERVER_CONFIG_DESCRIPTORS_H
#define CORRAL_SERVER_CONFIG_DESCRIPTORS_H

#include <stdbool.h>
#include <stddef.h>

struct config;

/* The maximum number of connections on the operator socket. They do not count
 * toward any other limit. */
#define OPERATOR_CONNS_MAX 12

struct descriptors {
    size_t clients; /* client connections, including those of the HTTP API */
    size_t http, metrics; /* connections to the admin and metrics listeners */
    size_t http_sessions; /* sessions of the HTTP API */
    size_t deleted_files; /* files that the deleter thread keeps open */
};

/* Computes each limit from the process's current RLIMIT_NOFILE. A server in an
 * ensemble also reserves descriptors for its peers. */
struct descriptors descriptors_get_limits(const struct config *config,
                                          bool ensemble);

#endif
