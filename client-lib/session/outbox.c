/* Manages the frames of the requests in the outbox. */
#include "client-lib/session/outbox.h"

#include <string.h>

#include "client-lib/client.h"

#define LENGTH_SIZE 4
#define KEPT_BYTES ((size_t)1 << 20)

void outbox_take_frames(struct outbox *outbox, struct buf *frames)
{
    struct buf *bytes = &outbox->bytes;
    /* A faulty server can answer a request before it has been sent in full. */
    size_t unused = min_size(outbox->oldest_at, outbox->at);

    if (bytes->len == 0) {
        struct buf empty = *bytes;

        *bytes = *frames;
        *frames = empty;
        return;
    }
    if (unused > bytes->len / 2) {
        memmove(bytes->data, bytes->data + unused, bytes->len - unused);
        bytes->len -= unused;
        outbox->oldest_at -= unused;
        outbox->at -= unused;
    }
    buf_append(bytes, buf_bytes(frames));
    buf_clear(frames);
}

struct watch_action *
outbox_next_watch_request(const struct outbox *outbox, struct slice path,
                          const struct watch_action *previous)
{
    struct map_link *oldest = map_find_bytes(&outbox->watch_requests, path);
    struct watch_action *next;

    if (previous == NULL) {
        return oldest == NULL ? NULL
                              : MAP_ENTRY(oldest, struct watch_action, link);
    }
    next = LIST_ENTRY(previous->same_path.next, struct watch_action, same_path);
    return &next->link == oldest ? NULL : next;
}

void outbox_add_watch_request(struct outbox *outbox, struct watch_action *set)
{
    struct slice path = slice_make(set->path, set->path_len);
    struct watch_action *oldest = outbox_next_watch_request(outbox, path, NULL);

    list_init(&set->same_path);
    if (oldest == NULL) {
        map_add_bytes(&outbox->watch_requests, &set->link, path);
    } else {
        list_push_back(&oldest->same_path, &set->same_path);
    }
}

static void remove_watch_request(struct outbox *outbox,
                                 struct watch_action *oldest)
{
    struct watch_action *next =
        LIST_ENTRY(oldest->same_path.next, struct watch_action, same_path);

    map_remove(&outbox->watch_requests, &oldest->link);
    if (next != oldest) {
        list_remove(&oldest->same_path);
        map_add_bytes(&outbox->watch_requests, &next->link,
                      slice_make(next->path, next->path_len));
    }
}

struct pending outbox_pop(struct outbox *outbox)
{
    bool unsent = request_queue_in_flight(&outbox->sent) == 0;
    struct pending oldest = request_queue_pop(&outbox->sent);

    outbox->oldest_at += oldest.size;
    if (unsent) {
        outbox->at = outbox->oldest_at;
        outbox->sendable = 0;
    }
    if (oldest.extra != NULL && oldest.extra->kind == WATCH_ACTION_SET) {
        remove_watch_request(outbox, oldest.extra);
    }
    if (request_queue_empty(&outbox->sent) && outbox->sendable == 0) {
        outbox->at = outbox->oldest_at = 0;
        buf_clear(&outbox->bytes);
        if (outbox->bytes.capacity > KEPT_BYTES) {
            buf_deinit(&outbox->bytes);
        }
    }
    return oldest;
}

struct slice outbox_oldest_frame(const struct outbox *outbox)
{
    const struct request_queue *sent = &outbox->sent;

    return slice_make(outbox->bytes.data + outbox->oldest_at + LENGTH_SIZE,
                      request_queue_at(sent, sent->head)->size - LENGTH_SIZE);
}

void outbox_rewind(struct outbox *outbox)
{
    outbox->at = outbox->oldest_at;
    outbox->sendable = 0;
    outbox->sent.unsent = outbox->sent.head;
    outbox->sent.bytes = 0;
}
