/* Implements buffered, non-blocking I/O for one socket of a relayed
 * connection. */
#include "tools/guard/endpoint.h"

#include <errno.h>

#include "base/check.h"

void half_open(struct half *half, struct stream stream,
               const struct half_events *events)
{
    CHECK(half->stream.fd < 0);
    half->stream = stream;
    half->broken = false;
    half->readable = event_new(events->base, stream.fd, EV_READ | EV_PERSIST,
                               events->readable, events->arg);
    half->writable = event_new(events->base, stream.fd, EV_WRITE | EV_PERSIST,
                               events->writable, events->arg);
    CHECK(half->readable != NULL);
    CHECK(half->writable != NULL);
    half_read(half, true);
}

void half_close(struct half *half)
{
    if (half->stream.fd < 0) {
        return;
    }
    event_free(half->readable);
    event_free(half->writable);
    stream_close(&half->stream);
    half->sent = 0;
    buf_wipe(&half->unsent);
}

bool half_has_unsent(const struct half *half)
{
    return half->unsent.len > 0 ||
           (!half->broken && stream_has_output(&half->stream));
}

/* Triggers the read callback if the TLS layer has buffered input, for which the
 * socket would not become readable. */
static void look_for_input(const struct half *half)
{
    if (stream_has_input(&half->stream)) {
        event_active(half->readable, EV_READ, 0);
    }
}

static void wait_for_room(const struct half *half)
{
    if (half_has_unsent(half)) {
        CHECK(event_add(half->writable, NULL) == 0);
    }
}

ssize_t half_receive(struct half *half, void *bytes, size_t size)
{
    ssize_t n = stream_recv(&half->stream, bytes, size);
    int err = errno;

    if (half->stream.tls == NULL) {
        return n;
    }
    if (n > 0) {
        look_for_input(half);
    }
    /* Reading may have produced TLS output that must be sent. */
    wait_for_room(half);
    errno = err;
    return n;
}

/* Sends as much as the socket accepts, and returns the number of bytes
 * consumed. */
static size_t send_some(struct half *half, struct slice bytes)
{
    ssize_t n;

    do {
        n = stream_send(&half->stream, bytes.ptr, bytes.len);
    } while (n < 0 && errno == EINTR);
    if ((n < 0 && errno != EAGAIN) || (n == 0 && bytes.len > 0)) {
        half->broken = true;
        /* Discard the data, because the connection is broken. */
        return bytes.len;
    }
    return n < 0 ? 0 : (size_t)n;
}

void half_send(struct half *half, struct slice bytes)
{
    size_t n = half_has_unsent(half) ? 0 : send_some(half, bytes);

    if (n < bytes.len) {
        buf_append(&half->unsent, slice_after(bytes, n));
    }
    wait_for_room(half);
}

void half_flush(struct half *half)
{
    half->sent +=
        send_some(half, slice_after(buf_bytes(&half->unsent), half->sent));
    if (half->sent == half->unsent.len) {
        half->sent = 0;
        buf_clear(&half->unsent);
    }
    if (!half_has_unsent(half)) {
        CHECK(event_del(half->writable) == 0);
    }
}

void half_read(const struct half *half, bool on)
{
    CHECK((on ? event_add(half->readable, NULL) : event_del(half->readable)) ==
          0);
    if (on) {
        look_for_input(half);
    }
}
