/* Sends and keeps bytes for one socket. */
#include "tools/guard/endpoint.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "io/tls/tls.h"

void half_open(struct half *half, int fd, struct tls_stream *tls,
               const struct half_events *events)
{
    CHECK(half->fd < 0);
    half->fd = fd;
    half->tls = tls;
    half->broken = false;
    half->readable = event_new(events->base, fd, EV_READ | EV_PERSIST,
                               events->readable, events->arg);
    half->writable = event_new(events->base, fd, EV_WRITE | EV_PERSIST,
                               events->writable, events->arg);
    CHECK(half->readable != NULL);
    CHECK(half->writable != NULL);
    half_read(half, true);
}

void half_close(struct half *half)
{
    if (half->fd < 0) {
        return;
    }
    event_free(half->readable);
    event_free(half->writable);
    tls_stream_destroy(half->tls);
    half->tls = NULL;
    (void)close(half->fd);
    half->fd = -1;
    half->sent = 0;
    buf_wipe(&half->unsent);
}

bool half_has_unsent(const struct half *half)
{
    return half->unsent.len > 0 ||
           (half->tls != NULL && !half->broken && tls_has_output(half->tls));
}

/* What TLS has taken from the socket already makes no event. */
static void look_for_input(const struct half *half)
{
    if (half->tls != NULL && tls_has_input(half->tls)) {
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
    ssize_t n;
    int err;

    if (half->tls == NULL) {
        return recv(half->fd, bytes, size, 0);
    }
    n = tls_recv(half->tls, bytes, size);
    err = errno;
    if (n > 0) {
        look_for_input(half);
    }
    wait_for_room(half); /* TLS may have answered */
    errno = err;
    return n;
}

/* As much as the socket takes. */
static size_t send_some(struct half *half, struct slice bytes)
{
    ssize_t n;

    do {
        n = half->tls == NULL
                ? send(half->fd, bytes.ptr, bytes.len, MSG_NOSIGNAL)
                : tls_send(half->tls, bytes.ptr, bytes.len);
    } while (n < 0 && errno == EINTR);
    if ((n < 0 && errno != EAGAIN) || (n == 0 && bytes.len > 0)) {
        half->broken = true;
        return bytes.len; /* nobody will read it */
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
