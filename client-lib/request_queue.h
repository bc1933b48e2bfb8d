/* Requests without an answer, oldest first: those in flight, then those not
 * sent yet. A ring that grows; entries are moved, never allocated. Used by the
 * client's thread. */
#ifndef CORRAL_CLIENT_SENT_H
#define CORRAL_CLIENT_SENT_H

#include <corral/corral.h>

struct extra;

struct pending {
    corral_done_fn *done;
    void *arg;
    struct extra *extra; /* owned; NULL for a plain request */
    int64_t at_ms;       /* when it was queued; later, when it was sent */
    uint32_t size;       /* of its frame, with the length */
    int32_t xid;
    int32_t op;     /* enum zk_op */
    uint32_t parts; /* of a multi */
};

/* Running numbers: head <= unsent <= tail; capacity is a power of two. */
struct sent {
    struct pending *items;
    size_t capacity;
    size_t head, unsent, tail;
    size_t bytes; /* of requests in flight */
};

void sent_finish(struct sent *sent); /* must be empty */
void sent_reserve(struct sent *sent, size_t more);
/* Frees memory after a peak; only while the ring is empty. */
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

/* There must be room. */
static inline void sent_push(struct sent *sent, const struct pending *pending)
{
    *sent_at(sent, sent->tail++) = *pending;
}

/* It must not be empty. */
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
