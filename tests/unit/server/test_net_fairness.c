/* Tests that waiting sockets are served in turn by client identity, and that
 * subscriptions are charged to their connection. */
#include <criterion/criterion.h>
#include <poll.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "net_rig.h"
#include "server/clients/round_robin.h"

/* The most sockets with little data that one turn covers. */
#define TURN 64

/* Connects clients of one identity, followed by a client of another identity.
 * Each receives a reply, which makes its identity known. */
static void connect_two_identities(struct loop *loop, int *fds, uint64_t *ids,
                                   size_t count)
{
    char reply[5];

    for (size_t i = 0; i < count; i++) {
        fds[i] = rig_connect(loop);
        RIG_UNTIL(loop, loop->opened == i + 1);
        ids[i] = loop->last_id;
        loop->quiet_id = i == count - 1 ? ids[i] : 0;
        rig_write_frame(fds[i], "x");
        cr_assert_eq(rig_read(loop, fds[i], reply, 5), 5);
    }
    rig_turn(
        loop); /* The kernel lists a socket as ready until the next poll. */
    buf_clear(&loop->received);
}

static void close_all(struct loop *loop, const int *fds, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        (void)close(fds[i]);
    }
    rig_destroy(loop);
}

static int count_polled_events(struct loop *loop)
{
    return event_base_get_num_events(loop->base, EVENT_BASE_COUNT_ADDED);
}

Test(net_fairness, ready_sockets_are_read_fairly_and_not_polled_while_they_wait)
{
    enum { CONNS = 200 };
    struct loop *loop = rig_create();
    int fds[CONNS], polled;
    uint64_t ids[CONNS];

    connect_two_identities(loop, fds, ids, CONNS);
    polled = count_polled_events(loop);
    loop->frames_max = 2;
    for (size_t i = 0; i < CONNS; i++) {
        rig_write_frame(fds[i], i == CONNS - 1 ? "q" : "b");
    }
    RIG_UNTIL(loop, loop->received.len >= 2);
    cr_assert_eq(count_polled_events(loop), polled);
    RIG_UNTIL(loop, loop->received.len >= CONNS / 2);
    cr_assert_eq(count_polled_events(loop), polled - CONNS / 2);
    cr_assert_not_null(memchr(loop->received.data, 'q', TURN + 1));
    RIG_UNTIL(loop, loop->received.len == CONNS);
    cr_assert_eq(count_polled_events(loop), polled);
    close_all(loop, fds, CONNS);
}

Test(net_fairness, a_turn_serves_many_pings_but_only_one_large_read)
{
    enum { PINGS = 3 * TURN };
    struct list pipeline, pings[PINGS], *next;
    struct round_robin queue;
    size_t pipeline_turns = 0;

    round_robin_init(&queue, 1);
    round_robin_push(&queue, 1, &pipeline);
    for (size_t i = 0; i < PINGS; i++) {
        round_robin_push(&queue, 2, &pings[i]);
    }
    while ((next = round_robin_pop(&queue)) != &pings[PINGS - 1]) {
        if (next == &pipeline) {
            round_robin_charge(&queue, 65536);
            round_robin_push(&queue, 1, &pipeline);
            pipeline_turns++;
        }
    }
    cr_expect_eq(pipeline_turns, 3);
    round_robin_deinit(&queue);
}

Test(net_fairness, buffered_frames_are_delivered_fairly_across_identities)
{
    enum { CONNS = 2 * TURN };
    struct loop *loop = rig_create();
    int fds[CONNS];
    uint64_t ids[CONNS];

    connect_two_identities(loop, fds, ids, CONNS);
    loop->pause_after = 1;
    for (size_t i = 0; i < CONNS; i++) {
        rig_write(fds[i],
                  i == CONNS - 1 ? "\0\0\0\1x\0\0\0\1q" : "\0\0\0\1x\0\0\0\1b",
                  10);
    }
    RIG_UNTIL(loop, loop->received.len == CONNS);
    buf_clear(&loop->received);
    for (size_t i = 0; i < CONNS; i++) {
        net_client_pause(loop->net, ids[i], false);
    }
    RIG_UNTIL(loop, loop->received.len == CONNS);
    cr_assert_not_null(memchr(loop->received.data, 'q', TURN + 1));
    close_all(loop, fds, CONNS);
}

Test(net_fairness,
     reply_backlog_of_one_identity_does_not_delay_another_identity)
{
    enum { CONNS = 2100 }; /* more than one flush can write */
    static int fds[CONNS];
    static uint64_t ids[CONNS];
    struct loop *loop;
    struct pollfd quiet = {.events = POLLIN};
    struct rlimit files;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    loop = rig_create();
    connect_two_identities(loop, fds, ids, CONNS);
    /* Only the second flush includes a reply to the quiet client. */
    for (size_t count = CONNS - 1; count <= CONNS; count++) {
        for (size_t i = 0; i < count; i++) {
            net_client_send(loop->net, ids[i], SLICE_LITERAL("\0\0\0\1x"));
        }
        net_client_flush(loop->net, &loop->bytes);
    }
    cr_assert(net_client_has_work(loop->net));
    quiet.fd = fds[CONNS - 1];
    cr_assert_eq(poll(&quiet, 1, 5000), 1);
    close_all(loop, fds, CONNS);
}

Test(net_fairness,
     subscriptions_count_toward_the_memory_limit_until_the_connection_closes)
{
    struct loop *loop = rig_new();
    struct net_memory memory;
    int fds[2];
    uint64_t ids[2];

    loop->config.client_memory_max = 4 << 20;
    cr_assert_eq(rig_listen(loop), 0);
    connect_two_identities(loop, fds, ids, 2);
    cr_assert(net_client_charge_subscriptions(loop->net, ids[0], 3 << 20));
    cr_assert(net_client_charge_subscriptions(loop->net, ids[0], 1000));
    cr_assert(net_client_charge_subscriptions(loop->net, ids[1], 3 << 20));
    cr_assert_eq(loop->closed, 0);
    cr_assert(net_client_charge_subscriptions(loop->net, ids[1], 4 << 20));
    cr_assert(rig_at_end(loop, fds[1]));
    cr_assert_eq(loop->unsubscribed_id, ids[1]);
    cr_assert_not(net_client_charge_subscriptions(loop->net, ids[1], 1));
    net_client_get_memory_usage(loop->net, &memory);
    cr_assert_eq(memory.held, 1000);
    close_all(loop, fds, 2);
}
