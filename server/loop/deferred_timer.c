/* Implements the timer that wakes the event loop at the time returned by
 * replica_next_deadline_ms(). */
#include "server/loop/deferred_timer.h"

#include <event2/event.h>

#include "base/check.h"

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct deferred_timer *timer = arg;

    (void)fd;
    (void)what;
    timer->fired = true;
    /* Allow the timer to be set to the same time again, because libevent's
     * clock is coarse and the timer may have fired slightly early. */
    timer->at_ms = 0;
}

void deferred_timer_init(struct deferred_timer *timer, struct event_base *base)
{
    CHECK(event_assign(&timer->event, base, -1, 0, on_timer, timer) == 0);
}

void deferred_timer_set(struct deferred_timer *timer, int64_t at_ms,
                        int64_t now_ms)
{
    struct timeval left = {0, 0};

    if (at_ms == timer->at_ms) {
        return;
    }
    timer->at_ms = at_ms;
    if (at_ms == 0) {
        CHECK(event_del(&timer->event) == 0);
        return;
    }
    if (at_ms > now_ms) {
        left.tv_sec = (at_ms - now_ms) / 1000;
        left.tv_usec = (at_ms - now_ms) % 1000 * 1000;
    }
    CHECK(event_add(&timer->event, &left) == 0);
}

bool deferred_timer_consume(struct deferred_timer *timer)
{
    bool fired = timer->fired;

    timer->fired = false;
    return fired;
}
