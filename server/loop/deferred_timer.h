/* A one-shot timer that wakes the event loop for work that the replica has
 * deferred. Use it only on the event loop thread. */
#ifndef CORRAL_SERVER_LOOP_DEFERRED_TIMER_H
#define CORRAL_SERVER_LOOP_DEFERRED_TIMER_H

#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>

struct deferred_timer {
    struct event event;
    int64_t at_ms; /* the current deadline, or 0 */
    bool fired;
};

void deferred_timer_init(struct deferred_timer *timer, struct event_base *base);
/* Sets the timer to fire at the monotonic time at_ms. A time of 0 cancels the
 * timer. */
void deferred_timer_set(struct deferred_timer *timer, int64_t at_ms,
                        int64_t now_ms);
/* Returns true if the timer has fired since the last call. */
bool deferred_timer_consume(struct deferred_timer *timer);

#endif
