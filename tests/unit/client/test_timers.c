/* Tests the order and the cancellation of the client's timers. */
#include <criterion/criterion.h>

#include "base/prng.h"
#include "client-lib/client.h"

enum { COUNT = 1000 };

static struct corral *client;
static struct timer timers[COUNT];
static const struct timer *previous;
static size_t fired;

static void open_client(void)
{
    cr_assert_eq(
        drive_open(&(struct corral_options){.hosts = "127.0.0.1:1"}, &client),
        CORRAL_OK);
}

static void free_client(void)
{
    drive_free(client);
}

TestSuite(timers, .init = open_client, .fini = free_client);

static void check_order(void *arg)
{
    const struct timer *timer = arg;

    cr_assert_neq((timer - timers) % 3, 0, "a stopped timer has fired");
    cr_assert(previous == NULL || previous->due_ms < timer->due_ms ||
              (previous->due_ms == timer->due_ms && previous < timer));
    previous = timer;
    fired++;
}

Test(timers, timers_fire_in_deadline_order_and_ties_fire_in_start_order)
{
    struct prng prng;
    size_t stopped = 0;

    prng_init(&prng, 1);
    for (size_t i = 0; i < COUNT; i++) {
        timers[i] = (struct timer){.fn = check_order, .arg = &timers[i]};
        client_timer_start(client, &timers[i],
                           1 + (int64_t)prng_below(&prng, 100));
    }
    for (size_t i = 0; i < COUNT; i += 3) {
        cr_assert(client_timer_stop(client, &timers[i]));
        cr_assert_not(client_timer_stop(client, &timers[i]));
        stopped++;
    }
    for (int64_t now_ms = 0; now_ms <= 100; now_ms++) {
        client_timers_run(client, now_ms);
        cr_assert(previous == NULL || previous->due_ms <= now_ms);
        cr_assert_neq(client_timers_wait_ms(client, now_ms), 0);
    }
    cr_assert_eq(fired, COUNT - stopped);
    cr_assert_eq(client_timers_wait_ms(client, 100), -1);
}

static void restart_and_stop_other(void *arg)
{
    (void)arg;
    fired++;
    (void)client_timer_stop(client, &timers[1]);
    client_timer_start(client, &timers[0], 5);
}

Test(timers, callback_can_restart_its_timer_and_stop_a_due_timer)
{
    for (size_t i = 0; i < 2; i++) {
        timers[i].fn = restart_and_stop_other;
        client_timer_start(client, &timers[i], 5);
    }
    client_timers_run(client, 5);
    cr_assert_eq(fired, 1);
    cr_assert(client_timer_stop(client, &timers[0]));
    cr_assert_eq(client_timers_wait_ms(client, 5), -1);
}
