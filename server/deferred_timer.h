/* A timer for what the replica wants to do a moment later. The loop's
 * thread. */
#ifndef CORRAL_SERVER_DEFERRED_TIMER_H
#define CORRAL_SERVER_DEFERRED_TIMER_H

#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>

struct due {
    struct event event;
    int64_t at_ms; /* the timer was set to this time last */
    bool came;
};

void due_init(struct due *due, struct event_base *base);
/* Sets the timer to this monotonic time; 0: to none. */
void due_set(struct due *due, int64_t at_ms, int64_t now_ms);
bool due_take(struct due *due); /* has the time come since the last call? */

#endif
