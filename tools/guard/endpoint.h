/* One end of a relayed connection: its socket, what that has not taken yet, and
 * the frames that were read from it. */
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
    size_t sent; /* of unsent */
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
void half_close(struct half *half); /* also if it is closed */
/* As recv(). EPROTO: see tls_reason(). */
ssize_t half_receive(struct half *half, void *bytes, size_t size);
/* Sends, and keeps what the socket does not take. An error shows when it is
 * read. */
void half_send(struct half *half, struct slice bytes);
/* Sends more of what was kept. */
void half_flush(struct half *half);
bool half_has_unsent(const struct half *half);
void half_read(const struct half *half, bool on);

#endif
