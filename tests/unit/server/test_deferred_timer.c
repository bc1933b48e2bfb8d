/* The timer for what the replica does a moment later. */
#include <criterion/criterion.h>

#include <event2/event.h>

#include "server/deferred_timer.h"

static struct event_base *base;
static struct deferred_timer due;

static void begin(void)
{
    base = event_base_new();
    due = (struct deferred_timer){0};
    deferred_timer_init(&due, base);
}

static void end(void)
{
    event_base_free(base);
}

TestSuite(due, .init = begin, .fini = end, .timeout = 10);

Test(due, comes_once)
{
    deferred_timer_set(&due, 1002, 1000);
    cr_assert_not(deferred_timer_consume(&due));
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
    cr_assert_not(deferred_timer_consume(&due));
}

Test(due, does_not_come_when_it_is_not_wanted)
{
    deferred_timer_set(&due, 1002, 1000);
    deferred_timer_set(&due, 0, 1001);
    cr_assert_eq(event_base_get_num_events(base, EVENT_BASE_COUNT_ADDED), 0);
}

/* When it came, the time may not be there by the loop's own clock. */
Test(due, comes_again_for_the_same_time)
{
    deferred_timer_set(&due, 1002, 1000);
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
    deferred_timer_set(&due, 1002, 1001);
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
}
