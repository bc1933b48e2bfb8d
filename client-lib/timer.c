/* Implements the client's timers as a binary min-heap. */
#include "client-lib/timer.h"

#include "base/check.h"
#include "base/mem.h"
#include "client-lib/client.h"

static bool is_earlier(const struct timer *a, const struct timer *b)
{
    return a->due_ms != b->due_ms ? a->due_ms < b->due_ms
                                  : a->sequence < b->sequence;
}

static void store(struct timer_heap *heap, size_t position, struct timer *timer)
{
    heap->items[position] = timer;
    timer->position = position;
}

/* Fills a vacant position with timer, and moves the timer up or down until the
 * heap is ordered. */
static void fill_vacancy(struct timer_heap *heap, size_t position,
                         struct timer *timer)
{
    while (position > 1 && is_earlier(timer, heap->items[position / 2])) {
        store(heap, position, heap->items[position / 2]);
        position /= 2;
    }
    for (size_t child = position * 2; child <= heap->count; child *= 2) {
        if (child < heap->count &&
            is_earlier(heap->items[child + 1], heap->items[child])) {
            child++;
        }
        if (!is_earlier(heap->items[child], timer)) {
            break;
        }
        store(heap, position, heap->items[child]);
        position = child;
    }
    store(heap, position, timer);
}

void client_timer_start(struct corral *client, struct timer *timer,
                        int64_t due_ms)
{
    struct timer_heap *heap = &client->work.timers;

    CHECK(timer->position == 0);
    if (heap->count + 2 > heap->capacity) {
        heap->items = mem_grow(heap->items, &heap->capacity, heap->count + 2,
                               sizeof(struct timer *));
    }
    timer->due_ms = due_ms;
    timer->sequence = heap->next_sequence++;
    fill_vacancy(heap, ++heap->count, timer);
    /* An application's event loop can start a timer between two steps, after
     * the timeout of the loop has been computed. */
    if (!atomic_load(&client->stepping)) {
        client_wake(client);
    }
}

bool client_timer_stop(struct corral *client, struct timer *timer)
{
    struct timer_heap *heap;
    struct timer *last;

    if (timer->position == 0) {
        return false;
    }
    heap = &client->work.timers;
    last = heap->items[heap->count--];
    if (last != timer) {
        fill_vacancy(heap, timer->position, last);
    }
    timer->position = 0;
    return true;
}

void client_timers_run(struct corral *client, int64_t now_ms)
{
    const struct timer_heap *heap = &client->work.timers;
    uint64_t first_new = heap->next_sequence;

    while (heap->count > 0 && heap->items[1]->due_ms <= now_ms &&
           heap->items[1]->sequence < first_new) {
        struct timer *timer = heap->items[1];

        (void)client_timer_stop(client, timer);
        /* Clear the corral_reason() text left by an earlier callback. */
        reason_set("");
        timer->fn(timer->arg);
    }
}

int client_timers_wait_ms(const struct corral *client, int64_t now_ms)
{
    const struct timer_heap *heap = &client->work.timers;
    int64_t left_ms;

    if (heap->count == 0) {
        return -1;
    }
    /* The difference fits in an int, because every delay is an int. */
    left_ms = heap->items[1]->due_ms - now_ms;
    return left_ms < 0 ? 0 : (int)left_ms;
}
