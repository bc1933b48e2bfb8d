/* Runs a client on the caller's libevent event_base. */
#include "client-lib/loop.h"

#include <event2/event.h>
#include <sys/socket.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "client-lib/client.h"

struct loop {
    struct corral *client;
    struct event_base *base;
    struct event *wake, *timer, *sleep, *socket;
    int fd;       /* the socket being watched, or -1 */
    short events; /* the EV_* flags of the socket event */
};

static void run_step(struct loop *loop, bool readable, bool writable);

static void on_wake(evutil_socket_t fd, short what, void *arg)
{
    struct loop *loop = arg;
    struct corral *client = loop->client;

    (void)what;
    if (fd == client->wake.fd) {
        drive_wake_fd_readable(client);
    }
    run_step(loop, false, false);
}

/* Removes the socket's event before the socket is closed, because the
 * descriptor number may be reused immediately. */
static void on_socket_closing(void *arg)
{
    struct loop *loop = arg;

    if (loop->socket != NULL) {
        event_free(loop->socket);
        loop->socket = NULL;
    }
    loop->fd = -1;
}

static void loop_free(struct loop *loop)
{
    struct event *events[] = {loop->wake, loop->timer, loop->sleep,
                              loop->socket};

    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        if (events[i] != NULL) {
            event_free(events[i]);
        }
    }
    mem_free(loop);
}

int loop_start(struct corral *client, struct event_base *base)
{
    static const struct timeval at_once = {0, 0};
    struct loop *loop = MEM_NEW(struct loop);

    loop->client = client;
    loop->base = base;
    loop->fd = -1;
    loop->wake =
        event_new(base, client->wake.fd, EV_READ | EV_PERSIST, on_wake, loop);
    loop->timer = event_new(base, -1, 0, on_wake, loop);
    loop->sleep = event_new(base, drive_suspend_timer_fd(client),
                            EV_READ | EV_PERSIST, on_wake, loop);
    if (loop->wake == NULL || loop->timer == NULL || loop->sleep == NULL ||
        event_add(loop->wake, NULL) != 0 || event_add(loop->sleep, NULL) != 0 ||
        event_add(loop->timer, &at_once) != 0) {
        loop_free(loop);
        return CORRAL_SYSTEM_ERROR;
    }
    client->loop = loop;
    client->hooks.fd_closing = on_socket_closing;
    client->hooks.arg = loop;
    return CORRAL_OK;
}

void loop_set_connector(struct corral *client, int (*fn)(void *arg), void *arg)
{
    client->hooks.connect = fn;
    client->hooks.connect_arg = arg;
}

void loop_abandon(struct corral *client, void (*closed)(void *arg), void *arg)
{
    /* Shut down the socket, because a closing client would otherwise wait for
     * pending replies. */
    if (client->conn.link.stream.fd >= 0) {
        (void)shutdown(client->conn.link.stream.fd, SHUT_RDWR);
    }
    client_request_close(client, &(struct close_request){.ending = ENDING_LEAVE,
                                                         .free_self = true,
                                                         .closed = closed,
                                                         .arg = arg});
}

static void on_socket(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    run_step(arg, (what & EV_READ) != 0, (what & EV_WRITE) != 0);
}

static void watch_socket(struct loop *loop, const struct drive_interest *wants)
{
    short events = (short)((wants->read ? EV_READ : 0) |
                           (wants->write ? EV_WRITE : 0) | EV_PERSIST);

    if (wants->fd < 0 || (wants->fd == loop->fd && events == loop->events)) {
        return;
    }
    if (loop->socket != NULL) {
        event_free(loop->socket);
    }
    loop->fd = wants->fd;
    loop->events = events;
    loop->socket = event_new(loop->base, wants->fd, events, on_socket, loop);
    if (loop->socket != NULL) {
        (void)event_add(loop->socket, NULL);
    }
}

static void destroy_closed_client(struct loop *loop)
{
    struct corral *client = loop->client;
    void (*closed)(void *arg) = client->close.closed;
    void *arg = client->close.arg;

    thread_cancel_disable();
    loop_free(loop);
    client_destroy(client);
    thread_cancel_restore();
    if (closed != NULL) {
        closed(arg);
    }
}

static void run_step(struct loop *loop, bool readable, bool writable)
{
    struct drive_interest wants;

    thread_cancel_disable();
    drive_step(loop->client, readable, writable);
    thread_cancel_restore();
    if (drive_is_closed(loop->client)) {
        destroy_closed_client(loop);
        return;
    }
    drive_get_poll_events(loop->client, &wants);
    watch_socket(loop, &wants);
    if (wants.timeout_ms >= 0) {
        struct timeval wait = {wants.timeout_ms / 1000,
                               wants.timeout_ms % 1000 * 1000L};

        (void)event_add(loop->timer, &wait);
    } else {
        (void)event_del(loop->timer);
    }
}
