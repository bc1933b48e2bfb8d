/* A connection over a non-blocking socket, with or without TLS. The functions
 * behave like recv() and send(), including errno, and never raise SIGPIPE. The
 * caller is responsible for buffering, waiting and retrying. */
#ifndef CORRAL_IO_STREAM_H
#define CORRAL_IO_STREAM_H

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/portable.h"
#include "io/tls/tls.h"

struct stream {
    int fd;                 /* -1 if the stream is closed */
    struct tls_stream *tls; /* NULL for a plaintext connection */
};

static inline ssize_t stream_recv(struct stream *stream, void *bytes,
                                  size_t size)
{
    return stream->tls != NULL ? tls_recv(stream->tls, bytes, size)
                               : recv(stream->fd, bytes, size, 0);
}

static inline ssize_t stream_send(struct stream *stream, const void *bytes,
                                  size_t size)
{
    return stream->tls != NULL ? tls_send(stream->tls, bytes, size)
                               : send(stream->fd, bytes, size, MSG_NOSIGNAL);
}

/* Returns true if the TLS layer has buffered input, which poll() does not
 * report. */
static inline bool stream_has_input(const struct stream *stream)
{
    return stream->tls != NULL && tls_has_input(stream->tls);
}

/* Returns true if the TLS layer has buffered output that the socket has not
 * accepted yet. Call stream_flush() when the socket becomes writable. */
static inline bool stream_has_output(const struct stream *stream)
{
    return stream->tls != NULL && tls_has_output(stream->tls);
}

/* Sends the output that the TLS layer has buffered. Returns 0, or -1 with errno
 * set. */
static inline int stream_flush(struct stream *stream)
{
    return stream->tls != NULL ? tls_flush(stream->tls) : 0;
}

/* Describes the error of the call that has just failed. The text is valid until
 * the stream is used again. */
static inline const char *stream_error_text(const struct stream *stream)
{
    return stream->tls != NULL ? tls_error_message(stream->tls)
                               : errno_text(errno);
}

/* Ends TLS and closes the socket, unless the stream is already closed. */
static inline void stream_close(struct stream *stream)
{
    tls_stream_destroy(stream->tls);
    if (stream->fd >= 0) {
        (void)close(stream->fd);
    }
    *stream = (struct stream){.fd = -1};
}

#endif
