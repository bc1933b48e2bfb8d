/* Creates connecting and listening TCP sockets. */
#include "io/socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"

/* Older C libraries lack these options of Linux 4.12 and 5.15. */
#ifndef SO_MEMINFO
#define SO_MEMINFO 55
#endif
#ifndef SO_BUF_LOCK
#define SO_BUF_LOCK 72
#endif
/* glibc defines this request only in the kernel's headers. */
#ifndef SIOCOUTQNSD
#define SIOCOUTQNSD 0x894B
#endif

/* Sets an integer socket option. Ignores errors, because the socket also works
 * without the option. */
static void set_option(int fd, int level, int name, int value)
{
    (void)setsockopt(fd, level, name, &value, sizeof(value));
}

/* Closes the socket after a failed call, and returns that call's errno as a
 * negative value. */
static int close_and_return_errno(int fd)
{
    int error = errno;

    (void)close(fd);
    return -error;
}

int socket_open(int family, unsigned options)
{
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return -errno;
    }
    if ((options & SOCKET_NO_DELAY) != 0) {
        set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    }
    if ((options & SOCKET_KEEP_ALIVE) != 0) {
        set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    }
    return fd;
}

int socket_connect(const void *address, socklen_t len, unsigned options)
{
    const struct sockaddr *remote = address;
    int fd = socket_open(remote->sa_family, options);

    if (fd >= 0 && connect(fd, remote, len) != 0 && errno != EINPROGRESS) {
        return close_and_return_errno(fd);
    }
    return fd;
}

uint32_t socket_round_trip_ms(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0) {
        return 0;
    }
    return info.tcpi_rtt / 1000;
}

bool socket_peer_has_closed(int fd)
{
    struct pollfd entry = {.fd = fd, .events = POLLRDHUP};

    return poll(&entry, 1, 0) > 0;
}

uint32_t socket_queued_bytes(int fd)
{
    int bytes = 0;

    return ioctl(fd, TIOCOUTQ, &bytes) == 0 ? (uint32_t)bytes : 0;
}

bool socket_has_unsent_bytes(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);
    int bytes = 0;

    /* A reset discards the data, but the kernel keeps reporting its size. */
    return ioctl(fd, SIOCOUTQNSD, &bytes) == 0 && bytes > 0 &&
           getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_state != TCP_CLOSE;
}

uint32_t socket_unread_bytes(int fd)
{
    int bytes = 0;

    return ioctl(fd, FIONREAD, &bytes) == 0 ? (uint32_t)bytes : 0;
}

uint32_t socket_memory(int fd)
{
    enum { RMEM_ALLOC = 0, WMEM_QUEUED = 5, FIELDS }; /* See sock_diag(7). */
    uint32_t info[FIELDS] = {0};
    socklen_t len = sizeof(info);

    if (getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &len) != 0) {
        return socket_queued_bytes(fd);
    }
    return info[RMEM_ALLOC] + info[WMEM_QUEUED];
}

void socket_limit_unsent(int fd, size_t bytes)
{
    set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, (int)bytes);
}

size_t socket_receive_buffer(int fd)
{
    int size = 0;
    socklen_t len = sizeof(size);

    (void)getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, &len);
    return (size_t)size;
}

bool socket_set_autotuning(int fd, bool on)
{
    const int locks = on ? 0 : 2; /* SOCK_RCVBUF_LOCK */

    return setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &locks, sizeof(locks)) == 0;
}

/* Without autotuning, the handshake would choose a window scale that is too
 * small for a larger buffer. The kernel doubles the value of SO_RCVBUF. */
void socket_set_initial_receive_buffer(int listener, size_t size)
{
    if (socket_set_autotuning(listener, true)) {
        set_option(listener, SOL_SOCKET, SO_RCVBUF, (int)(size / 2));
        (void)socket_set_autotuning(listener, true);
    }
}

size_t socket_resize_receive_buffer(int fd, size_t size)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);
    size_t old = socket_receive_buffer(fd), min;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0) {
        return 0;
    }
    /* A sender waits for a timer if the window shrinks below one segment. */
    min = 2 * (size_t)info.tcpi_advmss + 4096;
    min = min < old ? min : old;
    set_option(fd, SOL_SOCKET, SO_RCVBUF, (int)((size > min ? size : min) / 2));
    size = socket_receive_buffer(fd);
    set_option(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, (int)size);
    return size;
}

void socket_discard_unsent_on_close(int fd)
{
    const struct linger reset = {.l_onoff = 1};

    /* Prefer an ordinary close, because a lost reset is not retransmitted. */
    if (socket_queued_bytes(fd) > 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    }
}

int socket_error(int fd)
{
    int error = 0;
    socklen_t len = sizeof(error);

    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 ? error
                                                                   : errno;
}

int socket_listen(const void *address, socklen_t len, unsigned options,
                  int backlog)
{
    const struct sockaddr *local = address;
    int fd = socket_open(local->sa_family, options);

    if (fd < 0) {
        return fd;
    }
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (local->sa_family == AF_INET6) {
        set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY,
                   (options & SOCKET_V6_ONLY) != 0);
    }
    if (bind(fd, local, len) != 0 || listen(fd, backlog) != 0) {
        return close_and_return_errno(fd);
    }
    return fd;
}

int socket_listen_any(uint16_t port, unsigned options, int backlog)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6,
                              .sin6_port = htons(port)};
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket_listen(&v6, sizeof(v6), options, backlog);

    if (fd == -EAFNOSUPPORT || fd == -EADDRNOTAVAIL) {
        fd = socket_listen(&v4, sizeof(v4), options, backlog);
    }
    return fd;
}

uint16_t socket_port(int fd)
{
    struct sockaddr_in6 local = {0};
    socklen_t len = sizeof(local);

    CHECK(getsockname(fd, (struct sockaddr *)&local, &len) == 0);
    return ntohs(local.sin6_port); /* IPv4 has the port at the same offset. */
}
