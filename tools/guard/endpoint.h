/* One end of a relayed connection. It consists of a socket, a buffer of unsent
 * output, and the state that tracks frame boundaries in the input. */
#ifndef CORRAL_TOOLS_GUARD_ENDPOINT_H
#define CORRAL_TOOLS_GUARD_ENDPOINT_H

#include <event2/event.h>

#include "base/buf.h"
#include "io/stream.h"
#include "tools/guard/frames.h"

struct half {
    struct stream stream;
    bool broken; /* a send has failed */
    struct event *readable, *writable;
    struct buf unsent;
    /* number of bytes at the start of unsent that have been sent */
    size_t sent;
    struct frames frames;
};

struct half_events {
    struct event_base *base;
    event_callback_fn readable, writable;
    void *arg;
};

/* Takes ownership of the stream and starts reading. The writable callback runs
 * only while there is unsent data. */
void half_open(struct half *half, struct stream stream,
               const struct half_events *events);
void half_close(struct half *half); /* does nothing if already closed */
/* Reads like recv(). If errno is EPROTO, tls_reason() describes the error. */
ssize_t half_receive(struct half *half, void *bytes, size_t size);
/* Sends bytes, and buffers whatever the socket does not accept. A send error is
 * detected by the next read. */
void half_send(struct half *half, struct slice bytes);
/* Sends more of the buffered output. */
void half_flush(struct half *half);
bool half_has_unsent(const struct half *half);
/* Enables or disables the readable callback. */
void half_read(const struct half *half, bool on);

#endif
