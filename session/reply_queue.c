/* Implements the per-connection queue that keeps replies in request order. */
#include "session/reply_queue.h"

#include "base/check.h"
#include "base/mem.h"

/* Number of items that fit without a separate allocation. Most sessions have
 * few outstanding requests. */
#define INLINE_ITEMS ((size_t)2)

struct reply_queue_item {
    uint64_t origin_request;
    struct blob *bytes;
    enum reply_queue_type type;
};

/* A ring buffer. Positions increase over the lifetime of the connection, and
 * position p is stored in items[p % capacity]. */
struct reply_queue {
    struct reply_queue_item *items;
    size_t capacity; /* Always a power of two. */
    uint64_t first, end;
    /* Position at which to start searching for the next reply's request, since
     * replies usually arrive in request order. */
    uint64_t answer_from;
    size_t frames, bytes;
    size_t *total;
    struct reply_queue_item inline_items[INLINE_ITEMS];
};

static void use_inline_storage(struct reply_queue *queue)
{
    queue->items = queue->inline_items;
    queue->capacity = INLINE_ITEMS;
}

struct reply_queue *reply_queue_create(size_t *total)
{
    struct reply_queue *queue = MEM_NEW(struct reply_queue);

    queue->total = total;
    use_inline_storage(queue);
    return queue;
}

bool reply_queue_empty(const struct reply_queue *queue)
{
    return queue->first == queue->end;
}

static struct reply_queue_item *item_at(const struct reply_queue *queue,
                                        uint64_t position)
{
    return &queue->items[position % queue->capacity];
}

void reply_queue_pop(struct reply_queue *queue)
{
    struct reply_queue_item *item;

    CHECK(!reply_queue_empty(queue));
    item = item_at(queue, queue->first);
    if (item->type == REPLY_QUEUE_FRAME) {
        queue->frames--;
    }
    if (item->bytes != NULL) {
        size_t len = blob_bytes(item->bytes).len;

        queue->bytes -= len;
        *queue->total -= len;
        blob_unref(item->bytes);
    }
    queue->first++;
    if (reply_queue_empty(queue) && queue->items != queue->inline_items) {
        mem_free(queue->items);
        use_inline_storage(queue);
    }
}

void reply_queue_destroy(struct reply_queue *queue)
{
    if (queue == NULL) {
        return;
    }
    while (!reply_queue_empty(queue)) {
        reply_queue_pop(queue);
    }
    mem_free(queue);
}

size_t reply_queue_count(const struct reply_queue *queue)
{
    return (size_t)(queue->end - queue->first);
}

size_t reply_queue_read_count(const struct reply_queue *queue)
{
    return queue->frames;
}

size_t reply_queue_bytes(const struct reply_queue *queue)
{
    return queue->bytes;
}

static void push_item(struct reply_queue *queue, struct reply_queue_item item)
{
    size_t count = reply_queue_count(queue);

    if (count == queue->capacity) {
        size_t capacity = queue->capacity < 8 ? 8 : queue->capacity * 2;
        struct reply_queue_item *items =
            MEM_ARRAY(struct reply_queue_item, capacity);

        for (uint64_t at = queue->first; at < queue->end; at++) {
            items[at % capacity] = *item_at(queue, at);
        }
        if (queue->items != queue->inline_items) {
            mem_free(queue->items);
        }
        queue->items = items;
        queue->capacity = capacity;
    }
    *item_at(queue, queue->end) = item;
    queue->end++;
}

void reply_queue_push_placeholder(struct reply_queue *queue,
                                  uint64_t origin_request)
{
    push_item(queue,
              (struct reply_queue_item){.type = REPLY_QUEUE_WAITING,
                                        .origin_request = origin_request});
}

static void account_bytes(struct reply_queue *queue, const struct blob *bytes)
{
    size_t len = blob_bytes(bytes).len;

    queue->bytes += len;
    *queue->total += len;
}

void reply_queue_push_frame(struct reply_queue *queue, struct blob *frame)
{
    CHECK(frame != NULL);
    push_item(queue, (struct reply_queue_item){.type = REPLY_QUEUE_FRAME,
                                               .bytes = frame});
    queue->frames++;
    account_bytes(queue, frame);
}

void reply_queue_push_reply(struct reply_queue *queue, struct blob *packet)
{
    CHECK(packet != NULL);
    push_item(queue, (struct reply_queue_item){.type = REPLY_QUEUE_REPLY,
                                               .bytes = packet});
    account_bytes(queue, packet);
}

bool reply_queue_head(const struct reply_queue *queue,
                      struct reply_queue_head *head)
{
    const struct reply_queue_item *item;

    if (reply_queue_empty(queue)) {
        return false;
    }
    item = item_at(queue, queue->first);
    *head = (struct reply_queue_head){.type = item->type,
                                      .origin_request = item->origin_request,
                                      .bytes = item->bytes};
    return true;
}

static bool item_awaits_request(const struct reply_queue *queue,
                                uint64_t position, uint64_t origin_request)
{
    const struct reply_queue_item *item;

    if (position >= queue->end) {
        return false;
    }
    item = item_at(queue, position);
    return item->type == REPLY_QUEUE_WAITING &&
           item->origin_request == origin_request;
}

static bool find_waiting(const struct reply_queue *queue,
                         uint64_t origin_request, uint64_t *position)
{
    uint64_t from = queue->answer_from;

    if (from < queue->first || from > queue->end) {
        from = queue->first;
    }
    if (item_awaits_request(queue, queue->first, origin_request)) {
        *position = queue->first;
        return true;
    }
    for (uint64_t at = from; at < queue->end; at++) {
        if (item_awaits_request(queue, at, origin_request)) {
            *position = at;
            return true;
        }
    }
    for (uint64_t at = queue->first; at < from; at++) {
        if (item_awaits_request(queue, at, origin_request)) {
            *position = at;
            return true;
        }
    }
    return false;
}

bool reply_queue_set_reply(struct reply_queue *queue, uint64_t origin_request,
                           struct blob *packet)
{
    uint64_t position;

    CHECK(packet != NULL);
    if (!find_waiting(queue, origin_request, &position)) {
        blob_unref(packet);
        return false;
    }
    *item_at(queue, position) =
        (struct reply_queue_item){.type = REPLY_QUEUE_REPLY, .bytes = packet};
    account_bytes(queue, packet);
    queue->answer_from = position + 1;
    return true;
}

void reply_queue_renumber(struct reply_queue *queue, uint64_t old_id,
                          uint64_t new_id)
{
    uint64_t position = 0;

    CHECK(find_waiting(queue, old_id, &position));
    item_at(queue, position)->origin_request = new_id;
    queue->answer_from = position + 1;
}

bool reply_queue_next_placeholder(const struct reply_queue *queue,
                                  size_t *index, uint64_t *origin_request)
{
    while (*index < reply_queue_count(queue)) {
        const struct reply_queue_item *item =
            item_at(queue, queue->first + (*index)++);

        if (item->type == REPLY_QUEUE_WAITING) {
            *origin_request = item->origin_request;
            return true;
        }
    }
    return false;
}
