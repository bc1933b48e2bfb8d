/* Manages the memory of the ring buffer of pending requests. */
#include "client-lib/request_queue.h"

#include "base/check.h"
#include "base/mem.h"

#define FIRST_CAPACITY 64
#define KEPT_CAPACITY 4096

void sent_finish(struct sent *sent)
{
    CHECK(sent_empty(sent));
    mem_free(sent->items);
    *sent = (struct sent){0};
}

void sent_reserve(struct sent *sent, size_t more)
{
    size_t count = sent->tail - sent->head;
    size_t capacity = sent->capacity == 0 ? FIRST_CAPACITY : sent->capacity;
    struct pending *items;

    while (capacity < count + more) {
        capacity *= 2;
    }
    if (capacity == sent->capacity) {
        return;
    }
    items = MEM_ARRAY(struct pending, capacity);
    for (size_t at = sent->head; at != sent->tail; at++) {
        items[at & (capacity - 1)] = *sent_at(sent, at);
    }
    mem_free(sent->items);
    sent->items = items;
    sent->capacity = capacity;
}

void sent_shrink(struct sent *sent)
{
    if (sent_empty(sent) && sent->capacity > KEPT_CAPACITY) {
        sent_finish(sent);
    }
}
