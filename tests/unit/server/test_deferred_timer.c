/* Tests of the timer for work that the replica defers briefly. */
#include <criterion/criterion.h>

#include <event2/event.h>

#include "server/loop/deferred_timer.h"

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

TestSuite(deferred_timer, .init = begin, .fini = end, .timeout = 10);

Test(deferred_timer, timer_fires_once)
{
    deferred_timer_set(&due, 1002, 1000);
    cr_assert_not(deferred_timer_consume(&due));
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
    cr_assert_not(deferred_timer_consume(&due));
}

Test(deferred_timer, setting_a_deadline_of_zero_cancels_the_timer)
{
    deferred_timer_set(&due, 1002, 1000);
    deferred_timer_set(&due, 0, 1001);
    cr_assert_eq(event_base_get_num_events(base, EVENT_BASE_COUNT_ADDED), 0);
}

/* The timer may fire before the loop's own clock has reached the deadline. */
Test(deferred_timer, timer_can_be_rearmed_for_the_same_deadline)
{
    deferred_timer_set(&due, 1002, 1000);
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
    deferred_timer_set(&due, 1002, 1001);
    cr_assert_eq(event_base_loop(base, EVLOOP_ONCE), 0);
    cr_assert(deferred_timer_consume(&due));
}
