/* A FIFO queue of requests that have not been answered yet. The requests in
 * flight come first, followed by the unsent requests. The queue is a growable
 * ring buffer that stores entries by value, so a request needs no allocation.
 * Only the client's thread uses it. */
#ifndef CORRAL_CLIENT_SENT_H
#define CORRAL_CLIENT_SENT_H

#include <corral/corral.h>

struct extra;

struct pending {
    corral_done_fn *done;
    void *arg;
    struct extra *extra; /* watch to set or remove, or NULL; owned */
    int64_t at_ms;       /* when queued; updated when sent */
    uint32_t size;       /* frame size, including the length prefix */
    int32_t xid;
    int32_t op;     /* enum zk_op */
    uint32_t parts; /* number of operations in a multi */
};

/* The ring buffer. head, unsent and tail are ever-increasing indexes with head
 * <= unsent <= tail. capacity is a power of two. */
struct sent {
    struct pending *items;
    size_t capacity;
    size_t head, unsent, tail;
    size_t bytes; /* total size of the requests in flight */
};

void sent_finish(struct sent *sent); /* the queue must be empty */
void sent_reserve(struct sent *sent, size_t more);
/* Frees the buffer if the queue is empty and has grown large during a burst. */
void sent_shrink(struct sent *sent);

static inline size_t sent_in_flight(const struct sent *sent)
{
    return sent->unsent - sent->head;
}

static inline bool sent_empty(const struct sent *sent)
{
    return sent->head == sent->tail;
}

static inline struct pending *sent_at(const struct sent *sent, size_t number)
{
    return &sent->items[number & (sent->capacity - 1)];
}

/* Appends a request. The caller must have reserved space with
 * sent_reserve(). */
static inline void sent_push(struct sent *sent, const struct pending *pending)
{
    *sent_at(sent, sent->tail++) = *pending;
}

/* Removes and returns the oldest request. The queue must not be empty. */
static inline struct pending sent_pop(struct sent *sent)
{
    struct pending oldest = *sent_at(sent, sent->head);

    if (sent->unsent == sent->head) {
        sent->unsent++;
    } else {
        sent->bytes -= oldest.size;
    }
    sent->head++;
    return oldest;
}

/* Marks the first unsent request as sent. */
static inline void sent_mark(struct sent *sent, int64_t now_ms)
{
    struct pending *next = sent_at(sent, sent->unsent++);

    next->at_ms = now_ms;
    sent->bytes += next->size;
}

#endif
