/* Implements the inbox, a per-connection queue that holds client frames until
 * they can be processed. */
#include "base/mem.h"
#include "replica/replica_internal.h"

#define BLOCK_SIZE_MAX ((size_t)4096)

static size_t held_frame_size(const struct client_frame *frame)
{
    size_t len = frame->blob != NULL ? 0 : frame->bytes.len;
    size_t align = _Alignof(struct held_frame);

    return (sizeof(struct held_frame) + len + align - 1) / align * align;
}

/* Allocates space for a frame. Pipelined frames share blocks whose size grows
 * with the inbox, because a separate allocation would cost more than processing
 * the request. */
static struct held_frame *alloc_held_frame(struct conn *conn, size_t size)
{
    size_t block_size =
        max_size(size, min_size(conn->inbox_bytes, BLOCK_SIZE_MAX));
    struct held_frame *held;

    if (!list_empty(&conn->inbox)) {
        struct held_frame *last =
            LIST_ENTRY(conn->inbox.prev, struct held_frame, link);

        if (last->spare_bytes >= size) {
            held = (void *)((uint8_t *)last + held_frame_size(&last->frame));
            held->block = last->block;
            held->spare_bytes = (uint32_t)(last->spare_bytes - size);
            last->block = NULL;
            return held;
        }
    }
    held = mem_alloc(block_size);
    held->block = held;
    held->spare_bytes = (uint32_t)(block_size - size);
    return held;
}

void inbox_add(struct replica *r, struct conn *conn,
               const struct client_frame *frame)
{
    size_t len = frame->bytes.len;
    struct held_frame *held = alloc_held_frame(conn, held_frame_size(frame));

    held->frame = *frame;
    held->prefetched = false;
    if (frame->blob != NULL) {
        (void)blob_ref(frame->blob);
    } else {
        held->frame.bytes = slice_make(held->bytes, len);
        if (len > 0) {
            memcpy(held->bytes, frame->bytes.ptr, len);
        }
    }
    if (list_empty(&conn->in_inboxes)) {
        list_push_back(&r->conns.inboxes, &conn->in_inboxes);
    }
    list_push_back(&conn->inbox, &held->link);
    conn->inbox_bytes += sizeof(*held) + len;
    r->conns.held += sizeof(*held) + len;
}

void inbox_free_frame(struct replica *r, struct conn *conn,
                      struct held_frame *held)
{
    conn->inbox_bytes -= sizeof(*held) + held->frame.bytes.len;
    r->conns.held -= sizeof(*held) + held->frame.bytes.len;
    blob_unref(held->frame.blob);
    mem_free(held->block);
}

void inbox_drop_all_frames(struct replica *r, struct conn *conn)
{
    while (!list_empty(&conn->inbox)) {
        struct held_frame *held =
            LIST_ENTRY(conn->inbox.next, struct held_frame, link);

        /* An abandoned handshake is not a request. */
        r->counts.traffic.stale_dropped += conn->session_id != 0;
        list_remove(&held->link);
        inbox_free_frame(r, conn, held);
    }
    list_remove(&conn->in_inboxes);
}
