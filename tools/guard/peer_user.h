/* Who is at the other end of a TCP connection within this machine: the kernel
 * tells any user whose a socket is (sock_diag). */
#ifndef CORRAL_TOOLS_GUARD_PEER_USER_H
#define CORRAL_TOOLS_GUARD_PEER_USER_H

#include <stdbool.h>
#include <sys/types.h>

/* The user who created the socket at the other end of fd. False: the kernel
 * does not know it (errno; ENOENT: it is closed already). */
bool peer_user(int fd, uid_t *user);

#endif
