/* A socket with time-outs, and with TLS when ZooKeeper's servers use it. */
#include "server/migrate/link.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/resolver.h"
#include "io/tls/tls.h"
#include "server/config/config.h"

#define CONNECT_MS 2000
#define LOOKUP_MS 5000
#define SEND_MS 10000
#define READ_SIZE ((size_t)128 * 1024)
/* The most that jute.maxbuffer is known to be raised to, and a multi of it. */
#define PACKET_MAX ((size_t)1024 * 1024 * 1024)

static int fail(struct link *link, const char *why)
{
    (void)snprintf(link->why, sizeof(link->why), "%s", why);
    return ERR_IO;
}

/* Waits for the socket; fd -1: only for the time or the stop. */
static int wait_for(struct link *link, int fd, short events, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = link->stop_fd, .events = POLLIN},
                           {.fd = fd, .events = events}};
    int ready;

    do {
        ready = poll(fds, 2, timeout_ms);
    } while (ready < 0 && errno == EINTR);
    CHECK(ready >= 0);
    if (fds[0].revents != 0) {
        (void)fail(link, "stopped");
        return ERR_CLOSED;
    }
    return ready > 0 ? 0 : ERR_BUSY;
}

/* ---- connecting ---- */

static int connect_to(struct link *link, const struct addrinfo *at)
{
    const int on = 1;
    socklen_t len = sizeof(int);
    int err = 0;

    link->fd =
        socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (link->fd < 0) {
        return fail(link, errno_text(errno));
    }
    (void)setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (connect(link->fd, at->ai_addr, at->ai_addrlen) < 0 &&
        errno != EINPROGRESS) {
        return fail(link, errno_text(errno));
    }
    err = wait_for(link, link->fd, POLLOUT, CONNECT_MS);
    if (err != 0) {
        return err == ERR_BUSY ? fail(link, "no connection in time") : err;
    }
    if (getsockopt(link->fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0 ||
        err != 0) {
        return fail(link, errno_text(err));
    }
    return 0;
}

static int secure(struct link *link, const char *host,
                  const struct tls_context *tls, bool check_name)
{
    int err;

    link->tls = tls_stream_create(tls, link->fd, check_name ? host : NULL);
    while ((err = tls_handshake(link->tls)) == ERR_BUSY) {
        short events = tls_has_output(link->tls) ? POLLIN | POLLOUT : POLLIN;

        err = wait_for(link, link->fd, events, CONNECT_MS);
        if (err != 0) {
            return err == ERR_BUSY ? fail(link, "no TLS in time") : err;
        }
    }
    return err == 0 ? 0 : fail(link, tls_reason(link->tls));
}

void link_close(struct link *link)
{
    tls_stream_destroy(link->tls);
    if (link->fd >= 0) {
        (void)close(link->fd);
    }
    buf_finish(&link->input);
    buf_finish(&link->output);
    link->tls = NULL;
    link->fd = -1;
    link->taken = 0;
}

int link_open(struct link *link, const struct server_line *server,
              const struct tls_context *tls, bool check_name)
{
    struct addrinfo *found = NULL;
    int err;

    link->fd = -1;
    err = resolve(server->host, server->quorum_port, LOOKUP_MS, link->stop_fd,
                  &found);
    if (err != 0) {
        (void)fail(link, err == EAI_INTR ? "stopped" : gai_strerror(err));
        return err == EAI_INTR ? ERR_CLOSED : ERR_IO;
    }
    err = ERR_IO;
    for (const struct addrinfo *at = found; at != NULL && err == ERR_IO;
         at = at->ai_next) {
        link_close(link);
        err = connect_to(link, at);
    }
    freeaddrinfo(found);
    if (err == 0 && tls != NULL) {
        err = secure(link, server->host, tls, check_name);
    }
    return err;
}

/* ---- bytes ---- */

static ssize_t receive(struct link *link, void *bytes, size_t size)
{
    return link->tls != NULL ? tls_recv(link->tls, bytes, size)
                             : recv(link->fd, bytes, size, 0);
}

int link_fill(struct link *link, int timeout_ms)
{
    size_t left = link->input.len - link->taken;
    ssize_t got;
    int err;

    if (link->taken > 0) {
        memmove(link->input.data, link->input.data + link->taken, left);
        link->input.len = left;
        link->taken = 0;
    }
    for (;;) {
        (void)buf_extend(&link->input, READ_SIZE);
        link->input.len = left;
        got = receive(link, link->input.data + left, READ_SIZE);
        if (got > 0) {
            link->input.len += (size_t)got;
            return 0;
        }
        if (got == 0) {
            return fail(link, "it closed the connection");
        }
        if (errno != EAGAIN && errno != EINTR) {
            return fail(link, link->tls != NULL ? tls_reason(link->tls)
                                                : errno_text(errno));
        }
        err = wait_for(link, link->fd, POLLIN, timeout_ms);
        if (err != 0) {
            return err;
        }
    }
}

struct slice link_bytes(const struct link *link)
{
    return slice_after(buf_bytes(&link->input), link->taken);
}

void link_take(struct link *link, size_t n)
{
    CHECK(n <= link->input.len - link->taken);
    link->taken += n;
}

/* ---- packets ---- */

int link_receive(struct link *link, struct quorum_packet *packet,
                 int timeout_ms)
{
    for (;;) {
        struct slice bytes = link_bytes(link);
        size_t before = bytes.len;
        int err = quorum_packet_decode(&bytes, PACKET_MAX, packet);

        if (err == 0) {
            link_take(link, before - bytes.len);
            return 0;
        }
        if (err != ERR_NOT_FOUND) {
            return fail(link, "it sends what is no packet of ZooKeeper's "
                              "servers");
        }
        err = link_fill(link, timeout_ms);
        if (err != 0) {
            return err;
        }
    }
}

static ssize_t send_some(struct link *link, struct slice bytes)
{
    return link->tls != NULL
               ? tls_send(link->tls, bytes.ptr, bytes.len)
               : send(link->fd, bytes.ptr, bytes.len, MSG_NOSIGNAL);
}

int link_write(struct link *link, struct slice left)
{
    while (left.len > 0 || (link->tls != NULL && tls_has_output(link->tls))) {
        ssize_t sent =
            left.len > 0 ? send_some(link, left) : tls_flush(link->tls);
        int err = 0;

        if (sent >= 0) {
            left = slice_after(left, (size_t)sent);
        } else if (errno == EAGAIN || errno == EINTR) {
            err = wait_for(link, link->fd, POLLOUT, SEND_MS);
        } else {
            return fail(link, errno_text(errno));
        }
        if (err != 0) {
            return err == ERR_BUSY ? fail(link, "it takes no bytes") : err;
        }
    }
    return 0;
}

int link_send(struct link *link, const struct quorum_packet *packet)
{
    buf_clear(&link->output);
    quorum_packet_encode(packet, &link->output);
    return link_write(link, buf_bytes(&link->output));
}
