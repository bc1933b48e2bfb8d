/* Timers of libevent, in ms. */
#ifndef CORRAL_TOOLS_GUARD_TIMER_H
#define CORRAL_TOOLS_GUARD_TIMER_H

#include <event2/event.h>
#include <stdint.h>

#include "base/check.h"

/* Also the time-out of an event for a descriptor. */
static inline void timer_set(struct event *event, int64_t ms)
{
    const struct timeval timeout = {.tv_sec = ms / 1000,
                                    .tv_usec = ms % 1000 * 1000};

    CHECK(event_add(event, &timeout) == 0);
}

#endif
