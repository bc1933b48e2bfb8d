/* A per-connection queue that ensures that replies are sent in request order. A
 * write stays in the queue until its transaction is delivered. A read is
 * executed when it reaches the head of the queue. An error reply is ready
 * immediately, but is not sent until it reaches the head. Pings and auth
 * packets bypass the queue.
 *
 * The queue is owned by its connection and is not thread-safe. */
#ifndef CORRAL_SESSION_REPLY_QUEUE_H
#define CORRAL_SESSION_REPLY_QUEUE_H

#include "base/blob.h"
#include "base/slice.h"

enum reply_queue_type {
    /* A write or sync that is waiting for its reply, identified by
     * origin_request. */
    REPLY_QUEUE_WAITING,
    /* The frame of a read request, to be executed when it reaches the head. */
    REPLY_QUEUE_FRAME,
    REPLY_QUEUE_REPLY, /* A complete reply packet that is ready to send. */
};

struct reply_queue;

/* Creates an empty queue. The queue adds its size in bytes to the shared
 * counter *total and keeps the counter up to date, so the counter must outlive
 * the queue. */
struct reply_queue *reply_queue_create(size_t *total);
/* Frees the queue and its contents. Accepts NULL. */
void reply_queue_destroy(struct reply_queue *queue);
/* Returns true if the queue is empty, in which case a read can run
 * immediately. */
bool reply_queue_empty(const struct reply_queue *queue);
size_t reply_queue_count(const struct reply_queue *queue);
/* Returns the number of queued read requests. */
size_t reply_queue_read_count(const struct reply_queue *queue);
/* Returns the total size of the queued request frames and replies. */
size_t reply_queue_bytes(const struct reply_queue *queue);

/* Appends a placeholder for the reply to a write or sync. */
void reply_queue_push_placeholder(struct reply_queue *queue,
                                  uint64_t origin_request);
/* Appends a read request and takes ownership of the frame reference. */
void reply_queue_push_frame(struct reply_queue *queue, struct blob *frame);
/* Appends a finished reply and takes ownership of the packet reference. */
void reply_queue_push_reply(struct reply_queue *queue, struct blob *packet);

/* The item at the head of the queue. `bytes` is borrowed until
 * reply_queue_pop(). */
struct reply_queue_head {
    enum reply_queue_type type;
    uint64_t origin_request;
    struct blob *bytes;
};
/* Fills in *head with the first item. Returns false if the queue is empty. */
bool reply_queue_head(const struct reply_queue *queue,
                      struct reply_queue_head *head);
/* Removes and releases the first item. */
void reply_queue_pop(struct reply_queue *queue);
/* Replaces the placeholder of a write or sync with its reply. Returns false if
 * there is no such placeholder. Takes ownership of the packet reference in
 * either case. Usually runs in constant time, because it checks the head
 * first. */
bool reply_queue_set_reply(struct reply_queue *queue, uint64_t origin_request,
                           struct blob *packet);
/* Changes the request ID of an existing placeholder. Renumbering all
 * placeholders in order takes linear time in total. */
void reply_queue_renumber(struct reply_queue *queue, uint64_t old_id,
                          uint64_t new_id);
/* Iterates over the placeholders in order. *index must initially be 0. Returns
 * false after the last placeholder. */
bool reply_queue_next_placeholder(const struct reply_queue *queue,
                                  size_t *index, uint64_t *origin_request);

#endif
