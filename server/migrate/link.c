/* Implements a blocking connection to a ZooKeeper server, with timeouts and
 * optional TLS. */
#include "server/migrate/link.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/blocking.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "io/tls/tls.h"
#include "server/config/config.h"

#define CONNECT_MS 2000
#define LOOKUP_MS 5000
#define SEND_MS 10000
#define READ_SIZE ((size_t)128 * 1024)
/* Large enough for a multi at the highest jute.maxbuffer known to be in use. */
#define PACKET_MAX ((size_t)1024 * 1024 * 1024)

static int set_link_error(struct link *link, const char *why)
{
    (void)snprintf(link->why, sizeof(link->why), "%s", why);
    return ERR_IO;
}

/* Returns a wait limit that combines the timeout with the link's stop_fd. */
static struct wait_limit make_wait_limit(const struct link *link,
                                         int timeout_ms)
{
    return (struct wait_limit){.timeout_ms = timeout_ms,
                               .stop_fd = link->stop_fd};
}

/* Sets link->why for a result of io/blocking.h, and turns a timeout into
 * ERR_IO. */
static int record_io_error(struct link *link, int err, const char *timeout_text)
{
    if (err == ERR_CLOSED) {
        (void)set_link_error(link, "stopped");
    } else if (err != 0) {
        return set_link_error(link, err == ERR_BUSY
                                        ? timeout_text
                                        : stream_error_text(&link->stream));
    }
    return err;
}

/* ---- Connecting ---- */

void link_close(struct link *link)
{
    stream_close(&link->stream);
    buf_deinit(&link->input);
    buf_deinit(&link->output);
    link->taken = 0;
}

int link_open(struct link *link, const struct server_line *server,
              const struct tls_context *tls, bool check_name)
{
    struct wait_limit limit = make_wait_limit(link, CONNECT_MS);
    struct addrinfo *found = NULL;
    int err;

    link->stream.fd = -1;
    err = resolve(server->host, server->quorum_port, LOOKUP_MS, link->stop_fd,
                  &found);
    if (err != 0) {
        (void)set_link_error(link,
                             err == EAI_INTR ? "stopped" : gai_strerror(err));
        return err == EAI_INTR ? ERR_CLOSED : ERR_IO;
    }
    err = ERR_IO;
    for (const struct addrinfo *at = found; at != NULL && err == ERR_IO;
         at = at->ai_next) {
        link_close(link);
        err = blocking_connect(&link->stream, at->ai_addr, at->ai_addrlen,
                               SOCKET_NO_DELAY, limit);
        err = record_io_error(link, err, "connection timed out");
    }
    freeaddrinfo(found);
    if (err == 0 && tls != NULL) {
        link->stream.tls = tls_stream_create(tls, link->stream.fd,
                                             check_name ? server->host : NULL);
        err = record_io_error(link, blocking_handshake(&link->stream, limit),
                              "TLS handshake timed out");
    }
    return err;
}

/* ---- Raw input ---- */

int link_fill(struct link *link, int timeout_ms)
{
    size_t left = link->input.len - link->taken;
    ssize_t got;

    if (link->taken > 0) {
        memmove(link->input.data, link->input.data + link->taken, left);
        link->input.len = left;
        link->taken = 0;
    }
    got = blocking_recv(&link->stream, buf_extend(&link->input, READ_SIZE),
                        READ_SIZE, make_wait_limit(link, timeout_ms));
    link->input.len = left;
    if (got > 0 && link->is_revoked != NULL &&
        link->is_revoked(link->arg, link->stream.tls)) {
        return set_link_error(link, "ZooKeeper's key has been revoked");
    }
    link->input.len += got > 0 ? (size_t)got : 0;
    if (got >= 0) {
        return got > 0
                   ? 0
                   : set_link_error(link, "ZooKeeper closed the connection");
    }
    return got == ERR_BUSY ? ERR_BUSY : record_io_error(link, (int)got, NULL);
}

struct slice link_bytes(const struct link *link)
{
    return slice_after(buf_bytes(&link->input), link->taken);
}

void link_consume(struct link *link, size_t n)
{
    CHECK(n <= link->input.len - link->taken);
    link->taken += n;
}

/* ---- Packets ---- */

int link_receive(struct link *link, struct quorum_packet *packet,
                 int timeout_ms)
{
    for (;;) {
        struct slice bytes = link_bytes(link);
        size_t before = bytes.len;
        int err = quorum_packet_decode(&bytes, PACKET_MAX, packet);

        if (err == 0) {
            link_consume(link, before - bytes.len);
            return 0;
        }
        if (err != ERR_NOT_FOUND) {
            return set_link_error(
                link, "received data that is not a ZooKeeper quorum packet");
        }
        err = link_fill(link, timeout_ms);
        if (err != 0) {
            return err;
        }
    }
}

int link_write(struct link *link, struct slice left)
{
    int err =
        blocking_send(&link->stream, left, make_wait_limit(link, SEND_MS));

    return err == ERR_IO
               ? set_link_error(link, errno_text(errno))
               : record_io_error(link, err, "timed out sending to ZooKeeper");
}

int link_send(struct link *link, const struct quorum_packet *packet)
{
    buf_clear(&link->output);
    quorum_packet_encode(packet, &link->output);
    return link_write(link, buf_bytes(&link->output));
}
