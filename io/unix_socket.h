/* Creates Unix domain stream sockets. Every socket is non-blocking and
 * close-on-exec.
 *
 * The functions that create a socket return its descriptor, which the caller
 * must close, or a negative errno value. */
#ifndef CORRAL_IO_UNIX_SOCKET_H
#define CORRAL_IO_UNIX_SOCKET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Listens on a new socket file that only its owner and root can connect to.
 * Replaces a stale socket. Returns -EADDRINUSE if a process is using the
 * socket, and -ENOTSOCK if another kind of file exists at path. */
int unix_socket_listen(const char *path);
/* Connects to a socket, and stores the user ID of the listening process in
 * *peer_uid. */
int unix_socket_connect(const char *path, uid_t *peer_uid);
/* Returns true if path is a socket file that no process is using. A process
 * that is using the socket does not notice the check. */
bool unix_socket_is_stale(const char *path);
/* Describes a negative errno value that one of these functions returned. */
const char *unix_socket_error_text(int err);

/* Returns true if path is a directory, and not a symbolic link, that belongs to
 * this process's user and that other users cannot modify. */
bool unix_socket_dir_is_private(const char *path);
/* Returns a number that identifies this process's network namespace, or 0 if
 * the namespace is unknown. Processes that share a socket file can be in
 * different namespaces, and then have different loopback interfaces. */
uint64_t unix_socket_network_id(void);

#endif
