/* Implements the timer that wakes the event loop at the time returned by
 * replica_due_ms(). */
#include "server/deferred_timer.h"

#include <event2/event.h>

#include "base/check.h"

static void on_due(evutil_socket_t fd, short what, void *arg)
{
    struct due *due = arg;

    (void)fd;
    (void)what;
    due->came = true;
    /* Allow the timer to be set to the same time again, because libevent's
     * clock is coarse and the timer may have fired slightly early. */
    due->at_ms = 0;
}

void due_init(struct due *due, struct event_base *base)
{
    CHECK(event_assign(&due->event, base, -1, 0, on_due, due) == 0);
}

void due_set(struct due *due, int64_t at_ms, int64_t now_ms)
{
    struct timeval left = {0, 0};

    if (at_ms == due->at_ms) {
        return;
    }
    due->at_ms = at_ms;
    if (at_ms == 0) {
        CHECK(event_del(&due->event) == 0);
        return;
    }
    if (at_ms > now_ms) {
        left.tv_sec = (at_ms - now_ms) / 1000;
        left.tv_usec = (at_ms - now_ms) % 1000 * 1000;
    }
    CHECK(event_add(&due->event, &left) == 0);
}

bool due_take(struct due *due)
{
    bool came = due->came;

    due->came = false;
    return came;
}
