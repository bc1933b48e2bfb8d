/* Implements blocking stream operations with poll(). */
#include "io/blocking.h"

#include <poll.h>

#include "base/clock.h"
#include "base/err.h"
#include "io/socket.h"

static int wait_for_socket(const struct stream *stream, short events,
                           struct wait_limit limit)
{
    struct pollfd fds[] = {{.fd = limit.stop_fd, .events = POLLIN},
                           {.fd = stream->fd, .events = events}};
    int ready;

    do {
        if (limit.deadline_ms != 0) {
            limit.timeout_ms = (int)(limit.deadline_ms - clock_monotonic_ms());
            if (limit.timeout_ms <= 0) {
                return ERR_BUSY;
            }
        }
        ready = poll(fds, 2, limit.timeout_ms);
    } while (ready < 0 && errno == EINTR);
    if (ready <= 0) {
        return ready == 0 ? ERR_BUSY : ERR_IO;
    }
    return fds[0].revents != 0 ? ERR_CLOSED : 0;
}

/* Handles a failed call on the stream. Returns 0 when the caller can retry. */
static int wait_to_retry(const struct stream *stream, short events,
                         struct wait_limit limit)
{
    return errno == EAGAIN || errno == EINTR
               ? wait_for_socket(stream, events, limit)
               : ERR_IO;
}

int blocking_connect(struct stream *stream, const void *address, socklen_t len,
                     unsigned options, struct wait_limit limit)
{
    int fd = socket_connect(address, len, options), err;

    *stream = (struct stream){.fd = fd < 0 ? -1 : fd};
    if (fd < 0) {
        errno = -fd;
        return ERR_IO;
    }
    err = wait_for_socket(stream, POLLOUT, limit);
    if (err != 0) {
        return err;
    }
    errno = socket_error(fd);
    return errno == 0 ? 0 : ERR_IO;
}

int blocking_handshake(struct stream *stream, struct wait_limit limit)
{
    int err;

    while ((err = tls_handshake(stream->tls)) == ERR_BUSY) {
        err = wait_for_socket(
            stream, stream_has_output(stream) ? POLLIN | POLLOUT : POLLIN,
            limit);
        if (err != 0) {
            return err;
        }
    }
    return err == 0 ? 0 : ERR_IO;
}

ssize_t blocking_recv(struct stream *stream, void *bytes, size_t size,
                      struct wait_limit limit)
{
    ssize_t received;

    while ((received = stream_recv(stream, bytes, size)) < 0) {
        int err = wait_to_retry(stream, POLLIN, limit);

        if (err != 0) {
            return err;
        }
    }
    return received;
}

int blocking_send(struct stream *stream, struct slice bytes,
                  struct wait_limit limit)
{
    int err = 0;

    while (err == 0 && (bytes.len > 0 || stream_has_output(stream))) {
        ssize_t sent = bytes.len > 0 ? stream_send(stream, bytes.ptr, bytes.len)
                                     : stream_flush(stream);

        if (sent >= 0) {
            bytes = slice_after(bytes, (size_t)sent);
        } else {
            err = wait_to_retry(stream, POLLOUT, limit);
        }
    }
    return err;
}

int blocking_probe(const void *address, socklen_t len, int timeout_ms)
{
    struct wait_limit limit = {.timeout_ms = timeout_ms, .stop_fd = -1};
    struct stream stream;
    int err = blocking_connect(&stream, address, len, 0, limit);
    int error = err == ERR_BUSY ? ETIMEDOUT : errno;

    stream_close(&stream);
    return err == 0 ? 0 : error;
}
