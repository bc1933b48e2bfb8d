/* Runs a client on any event loop (corral/loop.h). An epoll instance combines
 * the client's socket, its eventfd and a timerfd into one descriptor. */
#include <corral/loop.h>

#include <errno.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/sized.h"

/* The delay before another attempt to add the socket to the epoll instance. */
enum { WATCH_RETRY_MS = 100 };

struct corral_loop {
    struct corral *client; /* NULL once the client has been freed */
    int epoll_fd, timer_fd;
    int socket_fd;          /* the socket being watched, or -1 */
    uint32_t socket_events; /* the events for which the socket is watched */
    bool running;           /* callbacks may be on the stack */
    bool destroyed;         /* a callback has called corral_loop_destroy() */
};

static bool watch_fd(const struct corral_loop *loop, int op, int fd,
                     uint32_t events)
{
    struct epoll_event event = {.events = events, .data.fd = fd};

    return epoll_ctl(loop->epoll_fd, op, fd, &event) == 0;
}

/* Removes the socket explicitly, because closing it has no effect on the epoll
 * instance while a child process has a copy. */
static void on_socket_closing(void *arg)
{
    struct corral_loop *loop = arg;

    if (loop->socket_fd >= 0) {
        (void)watch_fd(loop, EPOLL_CTL_DEL, loop->socket_fd, 0);
        loop->socket_fd = -1;
    }
}

/* Returns false if the kernel lacks the resources to watch the socket. */
static bool watch_socket(struct corral_loop *loop,
                         const struct drive_interest *wants)
{
    uint32_t events = (wants->read ? (uint32_t)EPOLLIN : 0) |
                      (wants->write ? (uint32_t)EPOLLOUT : 0);

    if (wants->fd < 0 ||
        (wants->fd == loop->socket_fd && events == loop->socket_events)) {
        return true;
    }
    if (!watch_fd(loop, loop->socket_fd < 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD,
                  wants->fd, events)) {
        return false;
    }
    loop->socket_fd = wants->fd;
    loop->socket_events = events;
    return true;
}

/* Makes the timerfd readable after timeout_ms, or never if timeout_ms is
 * negative. Also clears an earlier expiration. */
static void set_timer(const struct corral_loop *loop, int timeout_ms)
{
    struct itimerspec when = {0};

    if (timeout_ms >= 0) {
        /* Add a nanosecond, because a zero value disarms the timer. */
        when.it_value.tv_sec = timeout_ms / 1000;
        when.it_value.tv_nsec = timeout_ms % 1000 * 1000000L + 1;
    }
    (void)timerfd_settime(loop->timer_fd, 0, &when, NULL);
}

static void free_closed_client(struct corral_loop *loop)
{
    struct close_request request = loop->client->close;

    (void)watch_fd(loop, EPOLL_CTL_DEL, drive_wake_fd(loop->client), 0);
    set_timer(loop, -1);
    drive_free(loop->client);
    loop->client = NULL;
    if (request.closed != NULL) {
        request.closed(request.arg);
    }
}

static void run_step(struct corral_loop *loop)
{
    struct epoll_event events[3];
    int count = epoll_wait(loop->epoll_fd, events, ARRAY_SIZE(events), 0);
    uint32_t ready = 0;
    struct drive_interest wants;

    for (int i = 0; i < count; i++) {
        if (events[i].data.fd == loop->socket_fd) {
            ready = events[i].events;
        } else if (events[i].data.fd == drive_wake_fd(loop->client)) {
            drive_wake_fd_readable(loop->client);
        }
    }
    drive_step(loop->client, (ready & ~(uint32_t)EPOLLOUT) != 0,
               (ready & ~(uint32_t)EPOLLIN) != 0);
    if (drive_is_closed(loop->client)) {
        free_closed_client(loop);
        return;
    }
    drive_get_poll_events(loop->client, &wants);
    set_timer(loop,
              watch_socket(loop, &wants) ? wants.timeout_ms : WATCH_RETRY_MS);
}

/* Closes the client if it is still open, and frees the handle. */
static void free_loop(struct corral_loop *loop)
{
    if (loop->client != NULL) {
        loop->running = true;
        drive_close(loop->client, false);
        while (!drive_is_closed(loop->client)) {
            drive_wait(loop->client);
        }
        free_closed_client(loop);
    }
    if (loop->epoll_fd >= 0) {
        (void)close(loop->epoll_fd);
    }
    if (loop->timer_fd >= 0) {
        (void)close(loop->timer_fd);
    }
    mem_free(loop);
}

/* Returns OK, or SYSTEM_ERROR if the descriptors cannot be set up. */
static int attach_client(struct corral_loop *loop, struct corral *client)
{
    loop->socket_fd = -1;
    loop->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    /* Use a clock that keeps running while the system is suspended. */
    loop->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (loop->epoll_fd < 0 || loop->timer_fd < 0 ||
        !watch_fd(loop, EPOLL_CTL_ADD, loop->timer_fd, EPOLLIN) ||
        !watch_fd(loop, EPOLL_CTL_ADD, drive_wake_fd(client), EPOLLIN)) {
        (void)reason_bad_arguments("cannot create a file descriptor: %s",
                                   errno_text(errno));
        return CORRAL_SYSTEM_ERROR;
    }
    loop->client = client;
    client->hooks.fd_closing = on_socket_closing;
    client->hooks.arg = loop;
    set_timer(loop, 0);
    return CORRAL_OK;
}

static int open_loop(const struct corral_options *options,
                     struct corral **client, struct corral_loop **loop)
{
    struct corral *new_client;
    struct corral_loop *new_loop;
    int code = client_create(options, DRIVER_BASE, &new_client);

    if (code != CORRAL_OK) {
        return code;
    }
    new_loop = MEM_NEW(struct corral_loop);
    code = attach_client(new_loop, new_client);
    if (code != CORRAL_OK) {
        new_client->options.listener = NULL;
        drive_free(new_client);
        free_loop(new_loop);
        return code;
    }
    *client = new_client;
    *loop = new_loop;
    return CORRAL_OK;
}

int corral_loop_open_sized(const struct corral_options *options,
                           struct corral **client, struct corral_loop **loop,
                           size_t size)
{
    struct corral_options full;
    int code;

    if (client != NULL) {
        *client = NULL;
    }
    if (loop != NULL) {
        *loop = NULL;
    }
    if (client == NULL || loop == NULL) {
        return reason_null_argument(client == NULL ? "client" : "loop");
    }
    code = sized_copy(&full, sizeof(full), options, size);
    if (code != CORRAL_OK) {
        return code;
    }
    if (full.base != NULL) {
        return reason_bad_arguments("options->base must be NULL (to use a "
                                    "libevent loop, call corral_open())");
    }
    thread_cancel_disable();
    code = open_loop(&full, client, loop);
    thread_cancel_restore();
    return code;
}

int corral_loop_fd(const struct corral_loop *loop)
{
    return loop == NULL ? -1 : loop->epoll_fd;
}

int corral_loop_step(struct corral_loop *loop)
{
    bool closed;

    if (loop == NULL) {
        return reason_null_argument("loop");
    }
    if (loop->running) {
        reason_set("cannot run a step from a callback of the same client");
        return CORRAL_INVALID_STATE;
    }
    thread_cancel_disable();
    if (loop->client != NULL) {
        loop->running = true;
        run_step(loop);
        loop->running = false;
    }
    closed = loop->client == NULL || loop->destroyed;
    if (loop->destroyed) {
        free_loop(loop);
    }
    thread_cancel_restore();
    reason_set("");
    return closed ? CORRAL_CLOSING : CORRAL_OK;
}

void corral_loop_destroy(struct corral_loop *loop)
{
    if (loop == NULL) {
        return;
    }
    loop->destroyed = true;
    if (!loop->running) {
        thread_cancel_disable();
        free_loop(loop);
        thread_cancel_restore();
    }
}
