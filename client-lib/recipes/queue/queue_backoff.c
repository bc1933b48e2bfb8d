/* Implements the options retry_delay_ms and skip_unreadable. */
#include "client-lib/recipes/queue/queue_backoff.h"

#include <limits.h>

#include "base/mem.h"

enum {
    DEFAULT_MAX_FACTOR = 6, /* retry_delay_max_ms / retry_delay_ms */
    DOUBLINGS_MAX = 31,
    UNREADABLE_RETRY_MS = 30000,
    /* More unreadable items suggest that the consumer has the wrong
       credentials, which must not go unnoticed. */
    UNREADABLE_MAX = 100
};

static int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int retry_delay_ms(const struct corral_queue_options *options,
                          int failures)
{
    int64_t first_ms = options->retry_delay_ms;
    int64_t max_ms = options->retry_delay_max_ms > 0
                         ? options->retry_delay_max_ms
                         : smaller(first_ms * DEFAULT_MAX_FACTOR, INT_MAX);

    return (int)smaller(first_ms << smaller(failures - 1, DOUBLINGS_MAX),
                        max_ms);
}

int queue_backoff_count_return(const struct corral_item *item)
{
    struct corral_queue *queue = item->queue;

    if (item->disposal != DISPOSE_RETURN &&
        item->disposal != DISPOSE_RETURN_BLOCKING) {
        return 0;
    }
    queue->failures += queue->failures <= DOUBLINGS_MAX;
    if (queue->recipe.ended || !corral_item_held(item) ||
        (item->disposal == DISPOSE_RETURN_BLOCKING &&
         client_interrupted(item->recipe.client))) {
        return 0;
    }
    return retry_delay_ms(&queue->options, item->attempt > queue->failures
                                               ? item->attempt
                                               : queue->failures);
}

void queue_forget_removed_entries(struct corral_queue *queue)
{
    const char *name = queue->unreadable.count < UNREADABLE_MAX
                           ? NULL
                           : queue_set_next(&queue->unreadable, NULL);

    while (name != NULL) {
        char *copy = mem_copy_text(name);

        if (!queue_set_contains(&queue->view.entries, copy)) {
            queue_set_remove(&queue->unreadable, copy);
        }
        name = queue_set_next(&queue->unreadable, copy);
        mem_free(copy);
    }
}

bool queue_skip_unreadable(const struct corral_item *item, int code)
{
    struct corral_queue *queue = item->queue;

    if (queue->options.skip_unreadable == 0 ||
        (code != CORRAL_NO_AUTH && code != CORRAL_MARSHALLING_ERROR) ||
        queue->unreadable.count >= UNREADABLE_MAX) {
        return false;
    }
    if (queue->unreadable.count == 0) {
        recipe_timer_set(&queue->unreadable_timer, UNREADABLE_RETRY_MS);
    }
    queue_set_add(&queue->unreadable, recipe_basename(item->path));
    client_warn(item->recipe.client, "skipping the unreadable item", item->path,
                code);
    return true;
}
