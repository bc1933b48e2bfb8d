/* Maintains the queues of waiting work. wait.h describes the design. */
#include "base/check.h"
#include "replica/replica_internal.h"

void source_init(struct source *source)
{
    for (unsigned i = 0; i < RESOURCES_COUNT; i++) {
        list_init(&source->queues[i].waiters);
        list_init(&source->queues[i].link);
    }
}

void source_deinit(struct replica *r, struct source *source)
{
    for (unsigned i = 0; i < RESOURCES_COUNT; i++) {
        CHECK(list_empty(&source->queues[i].waiters));
        list_remove(&source->queues[i].link);
        if (r->waiting.current == &source->queues[i]) {
            r->waiting.current = NULL;
        }
    }
}

void waiting_init(struct replica *r)
{
    for (unsigned i = 0; i < WAIT_CONNECTION; i++) {
        list_init(&r->waiting.lists[i]);
    }
    source_init(&r->waiting.own);
    source_init(&r->waiting.handshakes);
}

void waiter_init(struct waiter *waiter, enum waiter_type type)
{
    list_init(&waiter->link);
    waiter->type = type;
}

struct source *conn_source(struct replica *r, const struct conn *conn)
{
    return conn->state == CONN_NEW ? &r->waiting.handshakes
                                   : &conn->identity->source;
}

static struct source *waiter_source(struct replica *r, struct waiter *waiter)
{
    switch (waiter->type) {
        case WAITER_FRAMES:
            return conn_source(r, LIST_ENTRY(waiter, struct conn, frames));
        case WAITER_READS:
            return conn_source(r, LIST_ENTRY(waiter, struct conn, reads));
        case WAITER_FORWARDER:
            return &LIST_ENTRY(waiter, struct forwarder, waiter)->source;
        case WAITER_ROUND:
            break;
    }
    return &r->waiting.own;
}

/* A smaller deficit costs no turn. It is kept until it has grown. */
static bool must_skip_turn(const struct replica *r,
                           const struct wait_queue *queue)
{
    return queue->deficit >= r->config.slice_units;
}

void wait_queue_schedule(struct replica *r, struct wait_queue *queue,
                         enum wait_kind resource)
{
    if (list_empty(&queue->link) && !queue->suspended &&
        (!list_empty(&queue->waiters) || must_skip_turn(r, queue))) {
        list_push_back(&r->waiting.lists[resource], &queue->link);
    }
}

void wait_for(struct replica *r, struct waiter *waiter, enum wait_kind reason)
{
    list_remove(&waiter->link);
    if (reason < RESOURCES_COUNT) {
        struct wait_queue *queue = &waiter_source(r, waiter)->queues[reason];

        list_push_back(&queue->waiters, &waiter->link);
        wait_queue_schedule(r, queue, reason);
    } else if (reason != WAIT_CONNECTION) {
        list_push_back(&r->waiting.lists[reason], &waiter->link);
    }
}

void wake(struct replica *r, enum wait_kind event)
{
    struct list *waiters = &r->waiting.lists[event];

    while (!list_empty(waiters)) {
        wait_for(r, LIST_ENTRY(waiters->next, struct waiter, link), WAIT_CPU);
    }
}

bool source_may_use(const struct replica *r, const struct source *source,
                    enum wait_kind resource)
{
    const struct wait_queue *queue = &source->queues[resource];

    return queue == r->waiting.current ||
           (list_empty(&queue->waiters) && !must_skip_turn(r, queue));
}

void source_charge(struct replica *r, struct source *source,
                   enum wait_kind resource, uint64_t units)
{
    source->queues[resource].deficit += units;
    wait_queue_schedule(r, &source->queues[resource], resource);
}
