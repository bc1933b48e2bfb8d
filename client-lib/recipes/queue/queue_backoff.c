/* Implements retry delays, the isolation of items and the skipping of
 * unreadable items. queue_backoff.h describes the design. */
#include "client-lib/recipes/queue/queue_backoff.h"

#include <limits.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/recipes/queue/queue_attempts.h"

enum {
    DEFAULT_DELAY_MS = 5000,
    FAILING_ITEMS_MIN = 3, /* the number of items that pause the handle */
    ISOLATION_MS = 3600000,
    BATCH_ISOLATION_MS = 60000,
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
    int64_t first_ms = options->retry_delay_ms == 0 && options->max_attempts > 0
                           ? DEFAULT_DELAY_MS
                           : options->retry_delay_ms;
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
    if (queue->failing.count < FAILING_ITEMS_MIN) {
        queue_set_add(&queue->failing, recipe_basename(item->path));
    }
    /* After a last attempt, a delay serves only to pause the handle. */
    if (queue->recipe.ended || !corral_item_held(item) ||
        (queue_attempts_are_exhausted(item) &&
         queue->failing.count < FAILING_ITEMS_MIN) ||
        (item->disposal == DISPOSE_RETURN_BLOCKING &&
         client_interrupted(item->recipe.client))) {
        return 0;
    }
    return retry_delay_ms(&queue->options, item->attempt > queue->failures
                                               ? item->attempt
                                               : queue->failures);
}

static bool is_failing(const struct corral_queue *queue)
{
    return queue->failing.count >= FAILING_ITEMS_MIN &&
           !list_empty(&queue->delayed_items);
}

static void resume_after(struct corral_queue *queue, int64_t delay_ms)
{
    if (!queue->recipe.ended) {
        recipe_timer_set(&queue->resume_timer, (int)delay_ms);
    }
}

/* Makes the takes check whether failures still pause the handle. The end of an
 * isolation resumes the takes by itself. */
static void reconsider_pause(struct corral_queue *queue)
{
    if (is_failing(queue) && queue->isolated == NULL) {
        resume_after(queue, 0);
    }
}

void queue_backoff_end_delay(struct corral_item *item)
{
    reconsider_pause(item->queue);
    list_remove(&item->link);
}

void queue_backoff_count_finish(struct corral_queue *queue)
{
    reconsider_pause(queue);
    queue->failures = 0;
    queue_set_clear(&queue->failing);
}

const char *queue_backoff_pause_reason(const struct corral_queue *queue)
{
    if (queue->isolated != NULL) {
        return "an item must run alone, because its consumer has crashed";
    }
    return is_failing(queue)
               ? "the consumer is waiting for a retry delay to end"
               : NULL;
}

/* ---- isolation ----------------------------------------------------------- */

static int isolation_limit_ms(const struct corral_queue *queue)
{
    int limit_ms = queue->may_batch ? BATCH_ISOLATION_MS : ISOLATION_MS;

    return queue->options.retry_delay_max_ms > limit_ms
               ? queue->options.retry_delay_max_ms
               : limit_ms;
}

/* Returns the index of a thread in queue->holders, or queue->running if the
 * thread holds no item. */
static size_t find_holder(const struct corral_queue *queue, pthread_t thread)
{
    size_t i = 0;

    while (i < queue->running &&
           pthread_equal(queue->holders[i], thread) == 0) {
        i++;
    }
    return i;
}

void queue_backoff_note_take(const struct queue_take *take)
{
    struct corral_queue *queue = take->queue;

    if (queue->may_batch ||
        (take->blocking &&
         find_holder(queue, take->thread) == queue->running)) {
        return;
    }
    queue->may_batch = true;
    if (queue->isolated != NULL && queue->running > 0) {
        resume_after(queue, isolation_limit_ms(queue));
    }
}

/* Returns true if the isolated item must wait for the running items. The limit
 * belongs to the handle, so that it also applies to a series of short takes. */
static bool must_drain(struct corral_queue *queue, int limit_ms)
{
    int64_t now_ms = clock_boot_ms();

    if (queue->drain_start_ms == 0) {
        queue->drain_start_ms = now_ms;
    }
    if (queue->running == 0 || now_ms >= queue->drain_start_ms + limit_ms) {
        return false;
    }
    resume_after(queue, queue->drain_start_ms + limit_ms - now_ms);
    return true;
}

enum admission queue_backoff_admit(struct corral_item *item)
{
    struct corral_queue *queue = item->queue;
    int limit_ms = isolation_limit_ms(queue);

    if (queue->isolated != NULL && queue->isolated != item) {
        return ADMISSION_REFUSED;
    }
    if (queue_attempts_include_crash(item) &&
        queue_attempts_used(item) + 1 == queue->options.max_attempts) {
        queue->isolated = item;
        if (must_drain(queue, limit_ms)) {
            return ADMISSION_DELAYED;
        }
        resume_after(queue, limit_ms);
    }
    queue->drain_start_ms = 0;
    queue->holders = mem_grow(queue->holders, &queue->holders_capacity,
                              queue->running + 1, sizeof(queue->holders[0]));
    queue->holders[queue->running++] = item->holder = item->take->thread;
    item->running = true;
    return ADMISSION_GRANTED;
}

void queue_backoff_dismiss(struct corral_item *item)
{
    struct corral_queue *queue = item->queue;
    bool was_last = item->running && queue->running == 1;

    if (item->running) {
        size_t i = find_holder(queue, item->holder);

        queue->holders[i] = queue->holders[--queue->running];
        item->running = false;
    }
    if (was_last) {
        queue->drain_start_ms = 0;
    }
    if (queue->isolated == item) {
        queue->isolated = NULL;
        resume_after(queue, 0);
    } else if (queue->isolated != NULL && was_last) {
        resume_after(queue, 0);
    }
}

/* ---- unreadable items ---------------------------------------------------- */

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

    if ((queue->options.skip_unreadable == 0 &&
         queue->options.max_attempts == 0) ||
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
