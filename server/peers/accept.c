/* Listens on the election, quorum and observer master ports, and accepts
 * connections from other servers. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/portable.h"
#include "io/socket.h"
#include "proto/address.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define BACKLOG 1024   /* the kernel limits it to net.core.somaxconn */
#define ACCEPTS_MAX 32 /* maximum connections accepted per port and wake-up */
#define ACCEPT_PAUSE_MS 100
#define LISTEN_AGAIN_MS 1000
/* Minimum interval between warnings that our host name does not resolve. */
#define LOG_INTERVAL_MS 30000

static void drop_oldest_unidentified(struct net_peer *net, const char *why)
{
    struct peer_conn *oldest =
        LIST_ENTRY(net->unidentified.next, struct peer_conn, in);

    peer_log_refused(oldest, 0, why, slice_make(NULL, 0));
    peer_link_free(oldest);
}

/* Converts an IPv4-mapped IPv6 address to IPv4. Dual-stack sockets report IPv4
 * peers in the mapped form (ipv6(7)), which a machine without IPv6 cannot
 * connect to. */
static struct sockaddr_storage
unmap_ipv4_address(const struct sockaddr_storage *from)
{
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)from;
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_storage at = *from;

    if (from->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&six->sin6_addr)) {
        four.sin_port = six->sin6_port;
        memcpy(&four.sin_addr, six->sin6_addr.s6_addr + 12, 4);
        memset(&at, 0, sizeof(at));
        memcpy(&at, &four, sizeof(four));
    }
    return at;
}

static void accept_connection(struct peer_listener *listener, int fd,
                              const struct sockaddr_storage *from)
{
    const int on = 1;
    struct net_peer *net = listener->net;
    struct peer_conn *conn;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (net->unidentified_count >= PEER_UNIDENTIFIED_MAX) {
        drop_oldest_unidentified(
            net, "too many connections with a pending handshake");
    }
    conn = peer_link_create(net, fd);
    conn->accepted = true;
    conn->to_feeder = listener->feeds;
    conn->at = unmap_ipv4_address(from);
    conn->link = listener->link == HELLO_ELECTION ? PEER_LINK_ELECTION
                                                  : PEER_LINK_LEARNER;
    peer_link_set_stage(conn, PEER_HANDSHAKE);
    peer_link_set_events(conn, true, false);
    if (peer_secure_handshake(conn)) {
        /* The hello usually arrives together with the connection. */
        peer_hello_read(conn);
    }
}

/* Handles running out of file descriptors. Members must still be able to
 * connect, so drops the oldest connection that has not sent a hello. If there
 * is none, uses the reserved descriptor to accept and close one connection, and
 * pauses accepting. */
static void handle_fd_exhaustion(struct peer_listener *listener)
{
    static const struct timeval pause = {0, ACCEPT_PAUSE_MS * 1000L};
    struct net_peer *net = listener->net;

    if (!list_empty(&net->unidentified)) {
        drop_oldest_unidentified(net, "out of file descriptors");
        return;
    }
    peer_log_refused(NULL, 0, "out of file descriptors", slice_make(NULL, 0));
    if (net->port.reserve_fd >= 0) {
        int fd;

        (void)close(net->port.reserve_fd);
        fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
        if (fd >= 0) {
            (void)close(fd);
        }
        net->port.reserve_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    for (size_t i = 0; i < net->port.listeners_count; i++) {
        (void)event_del(&net->port.listeners[i].event);
    }
    CHECK(event_add(&net->port.pause, &pause) == 0);
}

static void on_accept(evutil_socket_t fd, short what, void *arg)
{
    struct peer_listener *listener = arg;

    (void)what;
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        struct sockaddr_storage from = {0};
        socklen_t len = sizeof(from);
        int got = accept4(fd, (struct sockaddr *)&from, &len,
                          SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (got >= 0) {
            accept_connection(listener, got, &from);
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
                   errno == ENOMEM) {
            handle_fd_exhaustion(listener);
            return;
        } else if (errno != ECONNABORTED && errno != EINTR) {
            return;
        }
    }
}

static void add_listener(struct net_peer *net, int fd, enum hello_link link)
{
    struct peer_listener *listener =
        &net->port.listeners[net->port.listeners_count++];

    listener->net = net;
    listener->fd = fd;
    listener->link = link;
    CHECK(event_assign(&listener->event, net->base, fd, EV_READ | EV_PERSIST,
                       on_accept, listener) == 0);
}

/* Listens on all addresses with one dual-stack socket, or an IPv4 socket if the
 * machine has no IPv6. Returns 0 or a negative errno value. */
static int listen_on_all(struct net_peer *net, uint16_t port,
                         enum hello_link link)
{
    int fd = socket_listen_any(port, 0, BACKLOG);

    if (fd < 0) {
        return fd;
    }
    add_listener(net, fd, link);
    return 0;
}

static bool listens_on_all_addresses(const struct net_peer *net)
{
    return net->config->quorum_listen_on_all || net->membership->own_was_any ||
           net->port.name_is_local ||
           config_is_wildcard_address(net->members[net->self].line.host);
}

/* Listens on each local address that our host name resolves to. Returns 0 or a
 * negative errno value. */
static int listen_on_name(struct net_peer *net, uint16_t port,
                          enum hello_link link)
{
    const struct peer_name *name = &net->members[net->self].name;
    size_t before = net->port.listeners_count;
    int err = -EADDRNOTAVAIL;

    for (size_t i = 0;
         i < name->count && net->port.listeners_count < PEER_LISTENERS_MAX;
         i++) {
        struct sockaddr_storage at = peer_name_address(name, i, port);
        int fd = socket_listen(&at, sizeof(at), SOCKET_V6_ONLY, BACKLOG);

        if (fd >= 0) {
            add_listener(net, fd, link);
        } else if (fd != -EADDRNOTAVAIL) {
            err = fd;
        }
    }
    return net->port.listeners_count > before ? 0 : err;
}

static void close_listeners(struct net_peer *net)
{
    for (size_t i = 0; i < net->port.listeners_count; i++) {
        (void)event_del(&net->port.listeners[i].event);
        (void)close(net->port.listeners[i].fd);
    }
    net->port.listeners_count = 0;
}

static void log_listen_failure(const struct net_peer *net, uint16_t port,
                               int err)
{
    struct log_line line;

    log_begin(&line, LOG_ERROR, "listen_failed");
    log_text(&line, "address",
             listens_on_all_addresses(net) ? "*"
                                           : net->members[net->self].line.host);
    log_int(&line, "port", port);
    log_text(&line, "reason", errno_text(-err));
    log_end(&line);
}

/* Periodically logs that our host name has no local address yet. Kubernetes
 * publishes a pod's name or new address only some time after the pod starts. */
static void warn_own_name_unresolved(struct net_peer *net, int64_t now_ms)
{
    const struct peer_member *self = &net->members[net->self];
    struct log_line line;

    if ((self->name.count == 0 && self->name.why == NULL) ||
        (net->port.name_noted_ms != 0 &&
         now_ms - net->port.name_noted_ms < LOG_INTERVAL_MS)) {
        return;
    }
    net->port.name_noted_ms = now_ms;
    log_begin(&line, LOG_WARN, "own_name_unknown");
    log_text(&line, "host", self->line.host);
    log_text(
        &line, "reason",
        self->name.count > 0
            ? "the host name does not resolve to an address of this machine"
            : self->name.why);
    log_end(&line);
}

/* Returns the number of ports to listen on. A voter also needs
 * observerMasterPort, because it serves observers when it is a follower. */
static int ports_count(const struct net_peer *net)
{
    return net->config->observer_port != 0 && !peer_uses_observer_master(net)
               ? 3
               : 2;
}

static uint16_t port_number(const struct net_peer *net, int which)
{
    const struct server_line *line = &net->members[net->self].line;
    const uint16_t ports[] = {line->election_port, line->quorum_port,
                              net->config->observer_port};

    return ports[which];
}

/* Opens the listeners for one port. Returns 0 or a negative errno value. */
static int listen_on_port(struct net_peer *net, int which)
{
    enum hello_link link = which == 0 ? HELLO_ELECTION : HELLO_QUORUM;
    uint16_t port = port_number(net, which);
    size_t first = net->port.listeners_count;
    int err = listens_on_all_addresses(net) ? listen_on_all(net, port, link)
                                            : listen_on_name(net, port, link);

    for (; first < net->port.listeners_count; first++) {
        net->port.listeners[first].feeds = which == 2;
    }
    return err;
}

/* Opens either all ports or none. Returns 0 on success, and also if our host
 * name has no local address yet. */
static int try_open_listeners(struct net_peer *net)
{
    const struct peer_member *self = &net->members[net->self];

    net->port.name_changed = false;
    for (int i = 0; i < ports_count(net); i++) {
        int err = listen_on_port(net, i);

        if (err != 0) {
            close_listeners(net);
            if (err == -EADDRNOTAVAIL && !listens_on_all_addresses(net) &&
                !self->name.is_number) {
                warn_own_name_unresolved(net, clock_monotonic_ms());
                return 0;
            }
            log_listen_failure(net, port_number(net, i), err);
            return ERR_IO;
        }
    }
    return 0;
}

/* Counts a failed attempt to bind, and returns true once electionPortBindRetry
 * attempts have been made. Attempts are one second apart. */
static bool count_failed_bind_attempt(struct net_peer *net)
{
    return ++net->port.tries == net->config->election_bind_retries;
}

void peer_start_accepting(struct net_peer *net)
{
    for (size_t i = 0; i < net->port.listeners_count; i++) {
        CHECK(event_add(&net->port.listeners[i].event, NULL) == 0);
    }
}

static void on_accept_pause_expired(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    peer_start_accepting(arg);
}

void peer_listeners_init(struct net_peer *net)
{
    net->port.reserve_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    CHECK(event_assign(&net->port.pause, net->base, -1, 0,
                       on_accept_pause_expired, net) == 0);
}

int peer_listeners_open(struct net_peer *net)
{
    static const struct timespec second = {1, 0};

    net->port.must_listen = true;
    peer_name_start_lookup(net, net->self);
    peer_name_wait(net, net->self);
    while (try_open_listeners(net) != 0) {
        if (count_failed_bind_attempt(net)) {
            return ERR_IO;
        }
        (void)nanosleep(&second, NULL);
    }
    return 0;
}

/* Returns true if we listen only on loopback addresses although some members
 * are on other machines. */
static bool is_unreachable_by_members(const struct net_peer *net)
{
    if (listens_on_all_addresses(net) ||
        !peer_name_is_local(&net->members[net->self].name)) {
        return false;
    }
    for (size_t i = 0; i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];

        if (i != net->self && member->named && member->name.count > 0 &&
            !peer_name_is_local(&member->name)) {
            return true;
        }
    }
    return false;
}

void peer_listeners_reset(struct net_peer *net)
{
    close_listeners(net);
    net->port.must_listen = false;
    net->port.due_ms = 0;
    net->port.name_is_local = false;
    net->port.loopback_warned = false;
}

/* Warns if remote members cannot reach us, and switches to listening on all
 * addresses if that was unintended. Debian's installer maps the machine's own
 * name to 127.0.1.1 in /etc/hosts, while other machines see its real address.
 * An explicit loopback address or "localhost" in the server line is
 * respected. */
static void check_loopback_only(struct net_peer *net)
{
    const char *host = net->members[net->self].line.host;
    bool meant = address_host_is_local(host);
    struct log_line line;

    if (net->port.loopback_warned || !is_unreachable_by_members(net)) {
        return;
    }
    if (!meant) {
        peer_listeners_reset(net);
        net->port.name_is_local = true;
    }
    net->port.loopback_warned = true;
    log_begin(&line, LOG_WARN, "own_name_local");
    log_text(&line, "host", host);
    log_text(&line, "reason",
             meant ? "this is a loopback address, so servers on other machines "
                     "cannot connect; use an address that they can reach, or "
                     "set quorumListenOnAllIPs=true"
                   : "the host name resolves only to loopback addresses (check "
                     "/etc/hosts); listening on all addresses");
    log_end(&line);
}

/* Adds listeners for addresses that were resolved after listening began. IPv4
 * and IPv6 results arrive separately, and we listen as soon as the first
 * arrives. Binding an address that we already listen on fails harmlessly. */
static void listen_on_new_addresses(struct net_peer *net)
{
    if (!net->port.name_changed || net->port.listeners_count == 0 ||
        listens_on_all_addresses(net)) {
        return;
    }
    net->port.name_changed = false;
    for (int i = 0; i < ports_count(net); i++) {
        (void)listen_on_port(net, i);
    }
    peer_start_accepting(net);
}

void peer_listeners_update(struct net_peer *net, int64_t now_ms)
{
    const struct peer_name *name = &net->members[net->self].name;

    check_loopback_only(net);
    listen_on_new_addresses(net);
    if (net->port.listeners_count > 0 || now_ms < net->port.due_ms) {
        return;
    }
    peer_name_start_lookup(net, net->self);
    if (name->count == 0) {
        warn_own_name_unresolved(net, now_ms);
        return;
    }
    net->port.due_ms = now_ms + LISTEN_AGAIN_MS;
    if (try_open_listeners(net) != 0 && net->port.must_listen &&
        count_failed_bind_attempt(net)) {
        loop_fail(net->loop, ERR_IO);
    }
    peer_start_accepting(net);
}

void peer_listeners_close(struct net_peer *net)
{
    close_listeners(net);
    (void)event_del(&net->port.pause);
    if (net->port.reserve_fd >= 0) {
        (void)close(net->port.reserve_fd);
    }
}
