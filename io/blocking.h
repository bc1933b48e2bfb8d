/* Blocking operations on a stream, for threads that have no event loop.
 *
 * The functions return ERR_BUSY after a timeout, ERR_CLOSED if they were
 * cancelled through stop_fd, and ERR_IO if the connection failed. In the last
 * case, stream_error_text() describes the error. */
#ifndef CORRAL_IO_BLOCKING_H
#define CORRAL_IO_BLOCKING_H

#include "io/stream.h"

/* Limits how long an operation waits for the socket. */
struct wait_limit {
    /* If not 0, all waits end at this value of clock_monotonic_ms(). */
    int64_t deadline_ms;
    /* The limit for each wait if there is no deadline, or -1 for no limit. */
    int timeout_ms;
    int stop_fd; /* cancels the operation when it is readable; may be -1 */
};

/* Opens a plaintext connection, with the options of io/socket.h. The caller
 * must close the stream, even after a failure. */
int blocking_connect(struct stream *stream, const void *address, socklen_t len,
                     unsigned options, struct wait_limit limit);
/* Completes the handshake of stream->tls. */
int blocking_handshake(struct stream *stream, struct wait_limit limit);
/* Returns the number of bytes received, which is 0 at the end of the stream. */
ssize_t blocking_recv(struct stream *stream, void *bytes, size_t size,
                      struct wait_limit limit);
/* Returns 0 when the socket has accepted all bytes. */
int blocking_send(struct stream *stream, struct slice bytes,
                  struct wait_limit limit);

/* Connects to an address and closes the connection at once. Unlike the other
 * functions, returns 0 or an errno value such as ECONNREFUSED or ETIMEDOUT. */
int blocking_probe(const void *address, socklen_t len, int timeout_ms);

#endif
