/* One-shot timers that run on the client's thread. The timers of a client form
 * a binary heap, so starting or stopping a timer takes logarithmic time. All
 * functions must be called on the client's thread. */
#ifndef CORRAL_CLIENT_TIMER_H
#define CORRAL_CLIENT_TIMER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct corral;

/* A timer that is embedded in another struct, which must stay alive while the
 * timer runs. The owner sets fn and arg, and leaves the other fields zero. */
struct timer {
    void (*fn)(void *arg);
    void *arg;
    int64_t due_ms;    /* the deadline by clock_boot_ms() */
    uint64_t sequence; /* orders the timers that have the same deadline */
    size_t position;   /* the index in the heap, or 0 if the timer is stopped */
};

struct timer_heap {
    struct timer **items; /* items[1] is the earliest; items[0] is unused */
    size_t count, capacity;
    uint64_t next_sequence;
};

/* Starts a timer that is not running. If the client is closed before due_ms,
 * the timer's function runs early, during the close. */
void client_timer_start(struct corral *client, struct timer *timer,
                        int64_t due_ms);

/* Stops a timer. Returns true if the timer was running. */
bool client_timer_stop(struct corral *client, struct timer *timer);

/* Runs the timers that are due at now_ms. If a timer's function starts another
 * timer, the new timer does not run before the next call. */
void client_timers_run(struct corral *client, int64_t now_ms);

/* Returns the milliseconds until the next timer is due, or -1 if no timer is
 * running. */
int client_timers_wait_ms(const struct corral *client, int64_t now_ms);

#endif
