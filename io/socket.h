/* Creates TCP sockets. Every socket is non-blocking and close-on-exec.
 *
 * The functions that create a socket return its descriptor, which the caller
 * must close, or a negative errno value. */
#ifndef CORRAL_IO_SOCKET_H
#define CORRAL_IO_SOCKET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/* Flags for the options parameter. Accepted sockets inherit the options of the
 * listening socket. */
enum {
    SOCKET_NO_DELAY = 1,   /* TCP_NODELAY */
    SOCKET_KEEP_ALIVE = 2, /* SO_KEEPALIVE */
    SOCKET_V6_ONLY = 4,    /* an IPv6 listener does not accept IPv4 clients */
};

/* Creates a socket that is neither bound nor connected. */
int socket_open(int family, unsigned options);

/* Starts a connection attempt to a struct sockaddr of any family. When the
 * socket becomes writable, socket_error() returns the result. */
int socket_connect(const void *address, socklen_t len, unsigned options);
/* Returns 0 if the connection attempt succeeded, or an errno value. */
int socket_error(int fd);
/* Returns the kernel's smoothed round-trip time of a TCP connection, or 0 if
 * the time is unknown. */
uint32_t socket_round_trip_ms(int fd);
/* Returns true if the peer has closed or reset the connection, or has shut down
 * its sending side, even if some of its data is still unread. */
bool socket_peer_has_closed(int fd);
/* Makes close() discard any data that the peer has not acknowledged. The kernel
 * would otherwise deliver that data when the network recovers. */
void socket_discard_unsent_on_close(int fd);
/* Returns the number of written bytes that the peer has not acknowledged. */
uint32_t socket_queued_bytes(int fd);
/* Returns true if the kernel has TCP data that it has not sent even once. */
bool socket_has_unsent_bytes(int fd);
uint32_t socket_unread_bytes(int fd);
/* Returns the kernel's memory for the data in both buffers of a socket. */
uint32_t socket_memory(int fd);
/* Limits the data that the kernel buffers before sending it, but not the data
 * in flight. 0 selects the default. Accepted sockets inherit the limit. */
void socket_limit_unsent(int fd, size_t bytes);

/* The usual initial size of a receive buffer (net.ipv4.tcp_rmem). Like the
 * following sizes, it includes the kernel's overhead. */
#define SOCKET_RECEIVE_DEFAULT ((size_t)128 * 1024)
size_t socket_receive_buffer(int fd);
/* Sets the size with which accepted sockets start. Needs Linux 5.15. */
void socket_set_initial_receive_buffer(int listener, size_t size);
/* Stops the autotuning of a connection's receive buffer, and resizes the buffer
 * as far as possible. Returns the new size, or 0 if the protocol is not TCP. */
size_t socket_resize_receive_buffer(int fd, size_t size);
/* Turns the autotuning of the receive buffer on or off. Returns false before
 * Linux 5.15. */
bool socket_set_autotuning(int fd, bool on);

/* Creates a listening socket with SO_REUSEADDR. */
int socket_listen(const void *address, socklen_t len, unsigned options,
                  int backlog);
/* Listens on all addresses with one IPv6 socket, or with an IPv4 socket if the
 * machine has no IPv6. */
int socket_listen_any(uint16_t port, unsigned options, int backlog);
/* Returns the local port of a bound socket. */
uint16_t socket_port(int fd);

#endif
