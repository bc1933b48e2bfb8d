/* Opens the listening sockets for clients, and converts client addresses to
 * keys and text. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/portable.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "proto/address.h"
#include "proto/operator_socket.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

#define BACKLOG 4096 /* the kernel limits it to net.core.somaxconn */
#define LOG_EVERY_S 30

static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

const uint8_t net_operator_key[16] = {0};

static int log_listen_failure(const struct net_endpoint *endpoint,
                              const char *reason)
{
    struct log_line line;

    log_begin(&line, LOG_ERROR, "listen_failed");
    log_text(&line, "address",
             endpoint->address != NULL ? endpoint->address : "*");
    log_int(&line, "port", endpoint->port);
    log_text(&line, "reason", reason);
    log_end(&line);
    return ERR_IO;
}

static unsigned socket_options(const struct config *config)
{
    return SOCKET_NO_DELAY | (config->tcp_keep_alive ? SOCKET_KEEP_ALIVE : 0);
}

static int listen_backlog(const struct config *config)
{
    return config->listen_backlog > 0 ? config->listen_backlog : BACKLOG;
}

void net_address_to_key(const struct sockaddr_storage *from, uint8_t key[16],
                        uint16_t *port)
{
    if (from->ss_family == AF_INET) {
        struct sockaddr_in four;

        memcpy(&four, from, sizeof(four));
        memcpy(key, mapped, sizeof(mapped));
        memcpy(key + sizeof(mapped), &four.sin_addr, 4);
        *port = ntohs(four.sin_port);
    } else {
        struct sockaddr_in6 six;

        memcpy(&six, from, sizeof(six));
        memcpy(key, &six.sin6_addr, 16);
        *port = ntohs(six.sin6_port);
    }
}

static bool is_duplicate_address(const struct addrinfo *all,
                                 const struct addrinfo *at)
{
    for (; all != at; all = all->ai_next) {
        if (all->ai_addrlen == at->ai_addrlen &&
            memcmp(all->ai_addr, at->ai_addr, at->ai_addrlen) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns a listening socket, or a negative errno value. */
static int listen_on_address(const struct config *config,
                             const struct addrinfo *at, uint16_t port)
{
    struct sockaddr_storage address = {0};

    memcpy(&address, at->ai_addr, at->ai_addrlen);
    resolver_set_port((struct sockaddr *)&address, port);
    return socket_listen(&address, at->ai_addrlen, socket_options(config),
                         listen_backlog(config));
}

/* Listens on the same port at each resolved address. Skips addresses that this
 * machine does not have, because /etc/hosts often lists ::1 even without IPv6.
 * Returns the number of sockets, or a negative errno value. */
static int listen_on_addresses(const struct net_endpoint *endpoint,
                               const struct addrinfo *found,
                               int fds[NET_LISTENERS_MAX])
{
    uint16_t port = endpoint->port;
    int count = 0, fd = -EADDRNOTAVAIL;

    for (const struct addrinfo *at = found;
         at != NULL && count < NET_LISTENERS_MAX; at = at->ai_next) {
        if (is_duplicate_address(found, at)) {
            continue;
        }
        fd = listen_on_address(endpoint->config, at, port);
        if (fd >= 0) {
            fds[count++] = fd;
            port = socket_port(fd);
        } else if (fd != -EADDRNOTAVAIL && fd != -EAFNOSUPPORT) {
            while (count > 0) {
                (void)close(fds[--count]);
            }
            return fd;
        }
    }
    return count > 0 ? count : fd;
}

/* Resolves the host name and listens on its addresses. Returns the number of
 * sockets or a negative errno value, or 0 if the name does not resolve to an
 * address of this machine. Sets *why on failure. */
static int listen_on_host_name(const struct net_endpoint *endpoint,
                               int fds[NET_LISTENERS_MAX], const char **why)
{
    struct addrinfo *found;
    int count, err = resolve(endpoint->address, 0, -1, -1, &found);

    if (err != 0) {
        *why = gai_strerror(err);
        return 0;
    }
    count = listen_on_addresses(endpoint, found, fds);
    freeaddrinfo(found);
    *why = count < 0 ? errno_text(-count) : NULL;
    return count == -EADDRNOTAVAIL ? 0 : count;
}

/* Calls listen_on_host_name(), and on an ensemble member retries until the name
 * resolves to a local address. Kubernetes publishes a pod's name or new address
 * only some time after the pod starts. */
static int listen_on_host_name_with_retry(const struct net_endpoint *endpoint,
                                          int fds[NET_LISTENERS_MAX],
                                          const char **why)
{
    static const struct timespec second = {1, 0};
    int count = listen_on_host_name(endpoint, fds, why);

    for (int i = 0; count == 0 && endpoint->waits_for_name; i++) {
        if (i % LOG_EVERY_S == 0) {
            struct log_line line;

            log_begin(&line, LOG_WARN, "own_name_unknown");
            log_text(&line, "host", endpoint->address);
            log_text(&line, "reason", *why);
            log_end(&line);
        }
        (void)nanosleep(&second, NULL);
        count = listen_on_host_name(endpoint, fds, why);
    }
    return count;
}

/* Logs a warning if the host name unexpectedly resolves only to loopback
 * addresses. Debian's installer maps the machine's own name to 127.0.1.1 in
 * /etc/hosts. */
static void warn_if_loopback_only(const struct net_endpoint *endpoint,
                                  const int *fds, int count)
{
    struct log_line line;

    for (int i = 0; i < count; i++) {
        struct sockaddr_storage at = {0};
        socklen_t len = sizeof(at);
        uint8_t key[16];
        uint16_t port;

        CHECK(getsockname(fds[i], (struct sockaddr *)&at, &len) == 0);
        net_address_to_key(&at, key, &port);
        if (!address_is_local(key)) {
            return;
        }
    }
    if (count > 0 && !address_host_is_local(endpoint->address)) {
        log_begin(&line, LOG_WARN, "own_name_local");
        log_text(&line, "host", endpoint->address);
        log_text(&line, "reason",
                 "the host name resolves only to loopback addresses (check "
                 "/etc/hosts), so remote clients cannot connect");
        log_end(&line);
    }
}

int net_listen_open(const struct net_endpoint *endpoint,
                    int fds[NET_LISTENERS_MAX], uint16_t *port)
{
    const char *why;
    int count;

    if (endpoint->address == NULL ||
        config_is_wildcard_address(endpoint->address)) {
        fds[0] =
            socket_listen_any(endpoint->port, socket_options(endpoint->config),
                              listen_backlog(endpoint->config));
        count = fds[0] >= 0 ? 1 : 0;
        why = fds[0] < 0 ? errno_text(-fds[0]) : NULL;
    } else {
        count = listen_on_host_name_with_retry(endpoint, fds, &why);
        warn_if_loopback_only(endpoint, fds, count);
    }
    if (count <= 0) {
        return log_listen_failure(endpoint, why);
    }
    *port = socket_port(fds[0]);
    return count;
}

void net_address_format(const uint8_t key[16], char *text, size_t size)
{
    bool four = memcmp(key, mapped, sizeof(mapped)) == 0;

    if (memcmp(key, net_operator_key, sizeof(net_operator_key)) == 0) {
        (void)snprintf(text, size, OPERATOR_SOCKET_ADDRESS);
    } else if (inet_ntop(four ? AF_INET : AF_INET6, four ? key + 12 : key, text,
                         (socklen_t)size) == NULL) {
        text[0] = '\0';
    }
}
