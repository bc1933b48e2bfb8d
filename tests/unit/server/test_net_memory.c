/* Tests the limit on the total memory of client connections. */
#include <criterion/criterion.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "net_rig.h"

static int begin_request(struct loop *loop, size_t size)
{
    static const uint8_t bytes[1000000];
    int fd = rig_connect(loop);
    char reply[5];

    rig_write_frame(fd, "x");
    cr_assert_eq(rig_read(loop, fd, reply, 5), 5);
    rig_write(fd, "\0\x0f\xff\xff", 4);
    for (size_t at = 0; at < size;) {
        at += rig_write_some(fd, bytes, size - at);
        rig_turn(loop);
    }
    return fd;
}

static struct net_memory memory_of(const struct loop *loop)
{
    struct net_memory memory;

    net_client_get_memory_usage(loop->net, &memory);
    return memory;
}

/* Omits the kernel's buffers, because they shrink while the server reads. */
static size_t held_by_server(const struct loop *loop)
{
    struct net_memory memory = memory_of(loop);

    return memory.held - memory.kernel;
}

Test(server_net,
     the_connection_using_the_most_memory_is_closed_at_the_memory_limit)
{
    struct loop *loop = rig_new();
    int fds[20], count = 0, large;

    loop->config.client_memory_max = 5 << 20;
    cr_assert_eq(rig_listen(loop), 0);
    fds[count++] = begin_request(loop, 300000);
    large = begin_request(loop, 1000000);
    cr_assert_eq(loop->closed, 0);
    RIG_UNTIL(loop, held_by_server(loop) >= 1300000);
    while (memory_of(loop).closed == 0) {
        size_t wanted = held_by_server(loop) + 300000;

        cr_assert_lt(count, 20);
        fds[count++] = begin_request(loop, 300000);
        RIG_UNTIL(loop,
                  held_by_server(loop) >= wanted || memory_of(loop).closed > 0);
    }
    cr_assert(rig_at_end(loop, large));
    RIG_UNTIL(loop, loop->closed == 1);
    cr_assert_eq(memory_of(loop).closed, 1);
    cr_assert_leq(memory_of(loop).held, 5 << 20);
    (void)close(large);
    while (count > 0) {
        (void)close(fds[--count]);
    }
    RIG_UNTIL(loop, net_client_count(loop->net) == 0);
    cr_assert_eq(memory_of(loop).held, 0);
    rig_destroy(loop);
}

Test(server_net, total_memory_for_unread_replies_is_limited)
{
    enum { CLIENTS = 12, SIZE = 10 << 20 };
    struct loop *loop = rig_new();
    int fds[CLIENTS], other;
    char reply[5];

    loop->config.client_memory_max = 20 << 20;
    cr_assert_eq(rig_listen(loop), 0);
    other = rig_connect(loop);
    for (size_t i = 0; i < CLIENTS; i++) {
        fds[i] = rig_connect(loop);
        loop->reply_size = SIZE;
        rig_write_frame(fds[i], "x");
        RIG_UNTIL(loop, loop->frames == 2 * i + 1);
        RIG_UNTIL(loop, memory_of(loop).held <= 20 << 20);
        loop->reply_size = 0;
        rig_write_frame(other, "y"); /* is served as ever */
        cr_assert_eq(rig_read(loop, other, reply, 5), 5);
    }
    cr_assert_gt(loop->closed, 0);
    cr_assert_lt(loop->closed, CLIENTS);
    for (size_t i = 0; i < CLIENTS; i++) {
        (void)close(fds[i]);
    }
    (void)close(other);
    rig_destroy(loop);
}

/* However long its request: it goes on, and those that stand still go. */
Test(server_net, stalled_connections_are_evicted_before_active_ones)
{
    enum { HALVES = 5 };
    struct loop *loop = rig_new();
    int fds[HALVES], other;
    static const uint8_t bytes[10000];
    int64_t until_ms;

    loop->config.client_memory_max = 6 << 20;
    cr_assert_eq(rig_listen(loop), 0);
    other = begin_request(loop, 1000000);
    for (int i = 0; i < HALVES; i++) {
        fds[i] = begin_request(loop, 400000);
    }
    cr_assert_eq(loop->closed, 0);
    until_ms = clock_monotonic_ms() + 1100;
    while (clock_monotonic_ms() < until_ms) { /* slowly, but it comes */
        cr_assert_eq(poll(NULL, 0, 50), 0);
        rig_write(other, bytes, 100);
        rig_turn(loop);
    }
    loop->held_each = 800000;
    rig_write(other, bytes, 100);
    RIG_UNTIL(loop, loop->closed > 0);
    cr_assert_lt(loop->closed, HALVES);
    cr_assert_eq(recv(other, (char[1]){0}, 1, 0), -1); /* still there */
    (void)close(other);
    for (int i = 0; i < HALVES; i++) {
        (void)close(fds[i]);
    }
    rig_destroy(loop);
}

Test(server_net, memory_held_by_the_replica_counts_toward_the_limit)
{
    struct loop *loop = rig_new();
    int fds[5];

    loop->config.client_memory_max = 4 << 20;
    cr_assert_eq(rig_listen(loop), 0);
    loop->held_each = 1 << 20;
    for (int i = 0; i < 5; i++) {
        fds[i] = rig_connect(loop);
        RIG_UNTIL(loop, loop->opened == (size_t)i + 1);
    }
    rig_write_frame(fds[0], "x");
    RIG_UNTIL(loop, loop->closed > 0);
    cr_assert_eq(memory_of(loop).closed, 2); /* one, and some room */
    for (int i = 0; i < 5; i++) {
        (void)close(fds[i]);
    }
    rig_destroy(loop);
}
