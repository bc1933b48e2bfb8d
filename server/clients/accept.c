/* Accepts clients within the limits, and distributes them among the threads. */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "io/socket.h"
#include "io/tls/tls.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"
#include "server/config/descriptors.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"

#define ACCEPTS_MAX 64 /* maximum connections accepted per wake-up */
#define ACCEPT_PAUSE_MS 100

static void set_listener_accepting(struct net_listener *listener, bool on)
{
    if (on) {
        CHECK(event_add(&listener->event, NULL) == 0);
    } else {
        (void)event_del(&listener->event);
    }
}

static void set_accepting(struct net_client *net, bool on)
{
    for (size_t i = 0; i < net->listeners_count; i++) {
        set_listener_accepting(&net->listeners[i], on);
    }
    if (net->operator_listener.net != NULL) {
        set_listener_accepting(&net->operator_listener, on);
    }
}

bool net_client_is_full(const struct net_client *net)
{
    return net->count - net->operators_count >= net->count_max ||
           net->fixed_bytes >= net->fixed_bytes_max;
}

/* Handles running out of file descriptors. Uses the reserved descriptor to
 * accept and close one connection, so that the client tries another server
 * immediately, and then pauses accepting. */
static void handle_fd_exhaustion(struct net_client *net, int listener)
{
    static const struct timeval pause = {0, ACCEPT_PAUSE_MS * 1000L};

    net->total.rejected++;
    net_log_refused(NULL, "out of file descriptors");
    if (net->reserve_fd >= 0) {
        int fd;

        (void)close(net->reserve_fd);
        fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd >= 0) {
            (void)close(fd);
        }
        net->reserve_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    set_accepting(net, false);
    CHECK(event_add(&net->pause, &pause) == 0);
}

/* Returns the reason why another connection would exceed a limit, or NULL if
 * the connection is allowed. */
static const char *check_connection_limits(const struct net_client *net,
                                           const struct net_address *address)
{
    uint32_t address_max = net->config->conns_per_address_max;

    if (net->fixed_bytes >= net->fixed_bytes_max) {
        return "too many connections for the memory (raise memoryMax or set "
               "maxCnxns)";
    }
    if (net_client_is_full(net)) {
        return "too many connections";
    }
    return address_max != 0 && address->count > address_max
               ? "too many connections from this address"
               : NULL;
}

/* Creates a connection, which takes ownership of fd. Closes fd and returns NULL
 * if a limit is exceeded. */
static struct client_conn *accept_client(struct net_client *net, int fd,
                                         enum client_socket_protocol protocol,
                                         const struct sockaddr_storage *from)
{
    struct net_address *address;
    struct client_conn *conn;
    const char *why;
    uint8_t key[16];
    uint16_t port;

    net_address_to_key(from, key, &port);
    address = net_address_acquire(net, key);
    why = check_connection_limits(net, address);
    if (why != NULL) {
        if (net_client_is_full(net)) {
            atomic_store_explicit(&net->total.full_ms, clock_monotonic_ms(),
                                  memory_order_relaxed);
        }
        net->total.rejected++;
        net_log_refused(&(struct net_from){address->key, port}, why);
        net_address_release(net, address);
        (void)close(fd);
        return NULL;
    }
    conn = client_conn_create(
        net, io_thread_choose(net, protocol != SOCKET_PLAIN), fd);
    conn->address = address;
    conn->sock->from = (struct net_from){address->key, port};
    conn->sock->protocol = protocol;
    conn->fixed_bytes =
        protocol == SOCKET_PLAIN ? PLAIN_CONN_BYTES : TLS_CONN_BYTES;
    net->fixed_bytes += conn->fixed_bytes;
    if (protocol != SOCKET_PLAIN) {
        conn->sock->context =
            tls_context_copy(net->certificates.files.current.accepts);
    }
    return conn;
}

/* Works like accept_client(), for a client of the operator socket. */
static struct client_conn *accept_operator(struct net_client *net, int fd)
{
    struct client_conn *conn;

    if (net->operators_count >= OPERATOR_CONNS_MAX) {
        net_log_refused(&(struct net_from){net_operator_key, 0},
                        "too many operator connections");
        (void)close(fd);
        return NULL;
    }
    conn = client_conn_create(net, io_thread_choose(net, false), fd);
    conn->address = net_address_acquire(net, net_operator_key);
    conn->sock->from = (struct net_from){conn->address->key, 0};
    conn->sock->protocol = SOCKET_PLAIN;
    conn->is_operator = conn->sock->is_operator = true;
    net->operators_count++;
    return conn;
}

static void start_connection(struct client_conn *conn)
{
    if (conn != NULL) {
        client_conn_send(conn, &(struct message){.type = SOCKET_OPEN});
    }
}

static void on_accept(evutil_socket_t fd, short what, void *arg)
{
    struct net_listener *listener = arg;
    struct net_client *net = listener->net;

    (void)what;
    for (int i = 0; i < ACCEPTS_MAX && !loop_budget_exhausted(net->loop); i++) {
        struct sockaddr_storage from = {0};
        socklen_t len = sizeof(from);
        int accepted = accept4(fd, (struct sockaddr *)&from, &len,
                               SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (accepted >= 0) {
            start_connection(
                listener == &net->operator_listener
                    ? accept_operator(net, accepted)
                    : accept_client(net, accepted, listener->protocol, &from));
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
                   errno == ENOMEM) {
            handle_fd_exhaustion(net, fd);
            return;
        } else if (errno == EAGAIN) {
            return;
        } /* Any other error means that the client has disconnected. */
    }
}

static int add_listeners(struct net_client *net,
                         const struct net_endpoint *endpoint,
                         enum client_socket_protocol protocol)
{
    int fds[NET_LISTENERS_MAX];
    uint16_t port;
    int count = net_listen_open(endpoint, fds, &port);

    for (int i = 0; i < count; i++) {
        struct net_listener *listener = &net->listeners[net->listeners_count++];

        listener->net = net;
        listener->protocol = protocol;
        CHECK(event_assign(&listener->event, net->base, fds[i],
                           EV_READ | EV_PERSIST, on_accept, listener) == 0);
    }
    net->port = net->port == 0 && count > 0 ? port : net->port;
    return count > 0 ? 0 : count;
}

void net_client_listen_for_operators(struct net_client *net, int fd)
{
    struct net_listener *listener = &net->operator_listener;

    listener->net = net;
    CHECK(event_assign(&listener->event, net->base, fd, EV_READ | EV_PERSIST,
                       on_accept, listener) == 0);
}

static void on_accept_pause_expired(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    set_accepting(arg, true);
}

int net_open_listeners(struct net_client *net)
{
    const struct config *config = net->config;
    const struct membership *membership = loop_membership(net->loop);
    int err = 0;

    net->reserve_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    CHECK(event_assign(&net->pause, net->base, -1, 0, on_accept_pause_expired,
                       net) == 0);
    if (membership->follows_sources) {
        /* Do not open the client ports during a migration, because ZooKeeper
         * may still be using them. */
        return 0;
    }
    if (config->client_port_given || config->secure_port == 0) {
        err = add_listeners(
            net,
            &(struct net_endpoint){config, config->client_address,
                                   config->client_port, membership->ensemble},
            config_client_port_requires_tls(config) ? SOCKET_TLS
            : config->client_port_unified           ? SOCKET_EITHER
                                                    : SOCKET_PLAIN);
    }
    if (err == 0 && config->secure_port != 0) {
        err = add_listeners(
            net,
            &(struct net_endpoint){config, config->secure_address,
                                   config->secure_port, membership->ensemble},
            SOCKET_TLS);
    }
    return err;
}

void net_client_stop_listening(struct net_client *net)
{
    set_accepting(net, false);
    (void)event_del(&net->pause);
    for (size_t i = 0; i < net->listeners_count; i++) {
        (void)close(event_get_fd(&net->listeners[i].event));
    }
    net->listeners_count = 0;
    if (net->operator_listener.net != NULL) {
        (void)close(event_get_fd(&net->operator_listener.event));
        net->operator_listener.net = NULL;
    }
}

void net_close_listeners(struct net_client *net)
{
    net_client_stop_listening(net);
    if (net->reserve_fd >= 0) {
        (void)close(net->reserve_fd);
    }
}

bool net_client_listener(const struct net_client *net, size_t index,
                         struct sockaddr_storage *address, bool *tls_only)
{
    socklen_t len = sizeof(*address);

    if (index >= net->listeners_count) {
        return false;
    }
    CHECK(getsockname(event_get_fd(&net->listeners[index].event),
                      (struct sockaddr *)address, &len) == 0);
    *tls_only = net->listeners[index].protocol == SOCKET_TLS;
    return true;
}

void net_client_start_accepting(struct net_client *net)
{
    (void)event_del(&net->pause);
    net->serving = true;
    set_accepting(net, true);
}

void net_client_adopt(struct net_client *net, int fd,
                      const struct sockaddr_storage *from, const char *id)
{
    struct client_conn *conn;

    if (!net->serving) { /* The client will retry later. */
        (void)close(fd);
        return;
    }
    conn = accept_client(net, fd, SOCKET_PLAIN, from);
    if (conn != NULL) {
        conn->internal = true;
        conn->sock->id = id == NULL ? NULL : mem_copy_text(id);
    }
    start_connection(conn);
}
