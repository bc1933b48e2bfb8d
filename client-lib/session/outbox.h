/* The requests that are waiting to be sent or waiting for a reply, together
 * with their encoded frames. A frame is kept until its request has completed,
 * so that the request can be sent again on another connection (resume.h). Only
 * the client's thread uses the outbox. */
#ifndef CORRAL_CLIENT_OUTBOX_H
#define CORRAL_CLIENT_OUTBOX_H

#include "base/buf.h"
#include "base/map.h"
#include "client-lib/session/request_queue.h"

struct outbox {
    struct buf bytes; /* the encoded frames of the queued requests */
    size_t oldest_at; /* the offset of the oldest request's frame */
    size_t at;        /* the offset of the next byte to send */
    /* the number of bytes after offset `at` that flow control allows to be
     * sent */
    size_t sendable;
    struct request_queue sent;
    size_t window; /* maximum number of requests in flight */
    int64_t window_grown_ms;
    bool window_was_full;
    /* the queued requests that set watches (struct watch_action), by path */
    struct map watch_requests;
};

/* Moves the contents of `frames` to the end of the outbox. The caller must
 * queue the corresponding requests. */
void outbox_take_frames(struct outbox *outbox, struct buf *frames);
/* Indexes a request that sets a watch. The caller must queue the request. */
void outbox_add_watch_request(struct outbox *outbox, struct watch_action *set);
/* Iterates over the queued requests that set a watch on path. `previous` is
 * NULL in the first call. Returns NULL after the last request. */
struct watch_action *
outbox_next_watch_request(const struct outbox *outbox, struct slice path,
                          const struct watch_action *previous);
/* Removes and returns the oldest request, and discards its frame. The outbox
 * must not be empty. */
struct pending outbox_pop(struct outbox *outbox);
/* Returns the frame of the oldest request without its length prefix. The result
 * is valid until the outbox changes. */
struct slice outbox_oldest_frame(const struct outbox *outbox);
/* Marks all requests as unsent, because their connection has been closed. */
void outbox_rewind(struct outbox *outbox);

#endif
