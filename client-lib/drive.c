/* Implements one step of the client's event loop: I/O, timeouts and
 * callbacks. */
#include "client-lib/drive.h"

#include <poll.h>
#include <sys/timerfd.h>

#include "base/clock.h"
#include "client-lib/client.h"

/* Limits the iterations per step, so that callbacks that keep submitting
 * requests cannot prevent the step from returning. */
#define ROUNDS_MAX 16
/* The timer that detects system suspend is armed only for timeouts of at least
 * this many milliseconds. */
#define SLEEP_LEAST_MS 100

int drive_open(const struct corral_options *options, struct corral **client)
{
    return client_create(options, DRIVER_MANUAL, client);
}

/* Arms the suspend-aware timer. A timer that is already set to an earlier time
 * is left alone, because a busy client's deadline moves with every reply and an
 * early wakeup is harmless. */
static void arm_sleep_timer(struct corral *client, int timeout_ms,
                            int64_t now_ms)
{
    bool is_over = client->sleep.due_ms != 0 && client->sleep.due_ms <= now_ms;
    int64_t due_ms = timeout_ms < SLEEP_LEAST_MS ? 0 : now_ms + timeout_ms;
    struct itimerspec when = {
        .it_value = {due_ms / 1000, due_ms % 1000 * 1000000}};

    if (is_over || (due_ms != 0 && (client->sleep.due_ms == 0 ||
                                    due_ms < client->sleep.due_ms))) {
        client->sleep.due_ms = due_ms;
        (void)timerfd_settime(client->sleep.fd, TFD_TIMER_ABSTIME, &when, NULL);
    }
}

static int min_timeout(int a, int b)
{
    if (a < 0 || b < 0) {
        return a < 0 ? b : a;
    }
    return a < b ? a : b;
}

/* Converts a deadline to a poll() timeout. INT64_MAX means no deadline. */
static int ms_until(int64_t due_ms, int64_t now_ms)
{
    return due_ms == INT64_MAX
               ? -1
               : (int)earlier(later(due_ms - now_ms, 0), INT32_MAX);
}

void drive_get_poll_events(struct corral *client, struct drive_interest *wants)
{
    const struct conn *conn = &client->conn;
    int64_t now_ms = clock_boot_ms();

    wants->fd = conn->link.stream.fd;
    wants->read = conn->link.stream.fd >= 0 && conn->phase != CONN_DIALING;
    wants->write = conn_wants_write(conn);
    wants->timeout_ms = -1;
    if (client->closed) {
        return;
    }
    if (client->work.left) {
        wants->timeout_ms = 0;
        return;
    }
    wants->timeout_ms = min_timeout(conn_wait_ms(client, now_ms),
                                    client_ms_until_next_post(client, now_ms));
    wants->timeout_ms = min_timeout(
        wants->timeout_ms,
        ms_until(earlier(silence_due_ms(client), early_move_due_ms(client)),
                 now_ms));
    if (client->closing) {
        wants->timeout_ms = min_timeout(
            wants->timeout_ms, ms_until(client->close_until_ms, now_ms));
    }
    arm_sleep_timer(client, wants->timeout_ms, now_ms);
}

void drive_step(struct corral *client, bool readable, bool writable)
{
    bool settled = false;

    if (client->closed) {
        return;
    }
    atomic_store(&client->stepper, pthread_self());
    atomic_store(&client->stepping, true);
    client_drain_inbox(client);
    conn_handle_io(client, readable, writable);
    for (int rounds = 0; rounds < ROUNDS_MAX && !settled; rounds++) {
        int64_t now_ms = clock_boot_ms();

        client_handle_interrupt(client);
        input_complete_withheld(client);
        client_run_posted_functions(client, now_ms);
        conn_tick(client, now_ms);
        silence_tick(client, now_ms);
        early_move_tick(client, now_ms);
        conn_continue_close(client, now_ms);
        if (client->closing && conn_close_can_complete(client, now_ms)) {
            client_finish_shutdown(client);
            break;
        }
        conn_flush(client);
        settled = client_prepare_to_sleep(client);
        if (!settled) {
            client_drain_inbox(client);
        }
    }
    client->work.left =
        !settled || client->conn.link.input_left || client->conn.link.held;
    atomic_store(&client->stepping, false);
}

void drive_wait(struct corral *client)
{
    struct drive_interest wants;
    struct pollfd fds[3];

    drive_get_poll_events(client, &wants);
    fds[0] = (struct pollfd){.fd = client->wake.fd, .events = POLLIN};
    fds[1] = (struct pollfd){.fd = wants.fd};
    fds[2] = (struct pollfd){.fd = client->sleep.fd, .events = POLLIN};
    if (wants.read) {
        fds[1].events |= POLLIN;
    }
    if (wants.write) {
        fds[1].events |= POLLOUT;
    }
    if (poll(fds, 3, wants.timeout_ms) < 0) {
        fds[1].revents = 0;
    }
    /* corral_interrupt() cannot lock the client to record its wakeup. */
    if (fds[0].revents != 0) {
        drive_wake_fd_readable(client);
    }
    drive_step(client, (fds[1].revents & ~POLLOUT) != 0,
               (fds[1].revents & ~POLLIN) != 0);
}

void drive_flush_requests(struct corral *client)
{
    struct conn *conn = &client->conn;
    bool only_requests;

    (void)pthread_mutex_lock(&client->lock);
    only_requests =
        client->new_hosts == NULL && client->close.ending == ENDING_NONE;
    (void)pthread_mutex_unlock(&client->lock);
    if (conn->phase != CONN_UP || !only_requests) {
        return;
    }
    client_drain_inbox(client);
    conn->pushing = true;
    conn_flush(client);
    conn->pushing = false;
    client->work.left = !client_prepare_to_sleep(client) ||
                        conn->link.input_left || conn->link.held;
}

int drive_wake_fd(const struct corral *client)
{
    return client->wake.fd;
}

void drive_wake_fd_readable(struct corral *client)
{
    (void)pthread_mutex_lock(&client->lock);
    client->wake.signaled = true;
    (void)pthread_mutex_unlock(&client->lock);
}

int drive_suspend_timer_fd(const struct corral *client)
{
    return client->sleep.fd;
}

void drive_close(struct corral *client, bool leave)
{
    struct close_request request = {.ending =
                                        leave ? ENDING_LEAVE : ENDING_CLOSE};

    client_request_close(client, &request);
}

bool drive_is_closed(const struct corral *client)
{
    return client->closed;
}

void drive_free(struct corral *client)
{
    if (client != NULL) {
        client_destroy(client);
    }
}
