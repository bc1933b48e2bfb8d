/* Routes connections to the local server through its operator socket. */
#include "admin/operator_link.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "io/unix_socket.h"

enum { ADDRESSES_MAX = 32 }; /* for one host name */

int operator_link_init(struct operator_link *link, const char *path,
                       int timeout_ms)
{
    int64_t deadline_ms = clock_monotonic_ms() + timeout_ms;
    struct failure why;
    int fd;

    *link = (struct operator_link){0};
    fd = unix_socket_connect(path, &link->server_uid);
    if (fd < 0) {
        return fd;
    }
    if (four_letter_send_on_socket(fd, OPERATOR_SOCKET_QUERY, timeout_ms,
                                   &link->reply, &why) != 0 ||
        !operator_info_decode(buf_bytes(&link->reply), &link->info)) {
        operator_link_deinit(link);
        return clock_monotonic_ms() >= deadline_ms ? -ETIMEDOUT : -EPROTO;
    }
    link->path = mem_copy_text(path);
    link->address = link->info.address != NULL ? link->info.address
                                               : link->info.tls_address;
    return 0;
}

void operator_link_deinit(struct operator_link *link)
{
    mem_free(link->path);
    buf_wipe(&link->reply);
    *link = (struct operator_link){0};
}

/* Returns true if address is the address of the interface. All of 127.0.0.0/8
 * and 0.0.0.0 lead to the loopback interface. */
static bool interface_has_address(const struct sockaddr *interface,
                                  const struct sockaddr_storage *address)
{
    const struct sockaddr_in6 *own_six = (const void *)interface;
    const struct sockaddr_in6 *six = (const void *)address;

    if (interface == NULL || interface->sa_family != address->ss_family) {
        return false;
    }
    if (address->ss_family == AF_INET) {
        const struct sockaddr_in *own = (const void *)interface;
        const struct sockaddr_in *four = (const void *)address;

        return four->sin_addr.s_addr == own->sin_addr.s_addr ||
               four->sin_addr.s_addr == htonl(INADDR_ANY) ||
               ntohl(four->sin_addr.s_addr) >> IN_CLASSA_NSHIFT ==
                   IN_LOOPBACKNET;
    }
    return IN6_ARE_ADDR_EQUAL(&own_six->sin6_addr, &six->sin6_addr);
}

static bool is_local_address(const struct sockaddr_storage *address)
{
    struct ifaddrs *all;
    bool local = false;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL && !local;
         at = at->ifa_next) {
        local = interface_has_address(at->ifa_addr, address);
    }
    freeifaddrs(all);
    return local;
}

/* Returns true if a listener on host accepts connections to address because
 * host is a wildcard. The IPv6 wildcard includes IPv4. */
static bool wildcard_includes(const char *host,
                              const struct sockaddr_storage *address)
{
    return (strcmp(host, "::") == 0 ||
            (strcmp(host, "0.0.0.0") == 0 && address->ss_family == AF_INET)) &&
           is_local_address(address);
}

/* Returns true if connecting to `name` reaches the client port `own`. */
static bool leads_to_port(const struct host_name *name,
                          const struct host_name *own)
{
    struct host_address named[ADDRESSES_MAX], owned[ADDRESSES_MAX];
    size_t named_count, owned_count;
    bool found = false;
    int error;

    if (name->port != own->port) {
        return false;
    }
    if (strcmp(name->name, own->name) == 0) {
        return true;
    }
    named_count =
        hosts_resolve(name, AF_UNSPEC, named, ARRAY_SIZE(named), &error);
    owned_count =
        hosts_resolve(own, AF_UNSPEC, owned, ARRAY_SIZE(owned), &error);
    for (size_t i = 0; i < named_count && !found; i++) {
        found = wildcard_includes(own->name, &named[i].addr);
        for (size_t k = 0; k < owned_count && !found; k++) {
            found = named[i].len == owned[k].len &&
                    memcmp(&named[i].addr, &owned[k].addr, named[i].len) == 0;
        }
    }
    return found;
}

/* Returns true if `servers` includes any client port in `ports`. Both are
 * connection strings, and `ports` may be NULL. */
static bool lists_port(const char *servers, const char *ports)
{
    struct hosts *listed, *own;
    const char *reason;
    bool found = false;

    if (ports == NULL || hosts_create(ports, &own, &reason) != 0) {
        return false;
    }
    if (hosts_create(servers, &listed, &reason) == 0) {
        size_t count, own_count;
        const struct host_name *own_names = hosts_names(own, &own_count);
        const struct host_name *names = hosts_names(listed, &count);

        for (size_t i = 0; i < count && !found; i++) {
            for (size_t k = 0; k < own_count && !found; k++) {
                found = leads_to_port(&names[i], &own_names[k]);
            }
        }
        hosts_destroy(listed);
    }
    hosts_destroy(own);
    return found;
}

bool operator_link_is_listed(const struct operator_link *link,
                             const char *servers)
{
    const struct operator_info *info = &link->info;

    if (info->network == NULL ||
        strtoull(info->network, NULL, 10) != unix_socket_network_id()) {
        return false;
    }
    if (info->listeners != NULL) {
        return lists_port(servers, info->listeners);
    }
    return lists_port(servers, info->address) ||
           lists_port(servers, info->tls_address) ||
           lists_port(servers, info->loopback_address);
}

/* Returns a connected socket or a negative errno value. Fails if another user
 * has taken over the path since the server stopped. */
static int connect_to_socket(void *arg)
{
    const struct operator_link *link = arg;
    uid_t uid;
    int fd = unix_socket_connect(link->path, &uid);

    if (fd >= 0 && uid != link->server_uid) {
        (void)close(fd);
        return -EPERM;
    }
    return fd;
}

/* Opens a client of the socket, which needs neither TLS nor SASL. */
static int open_local_client(const struct operator_link *link,
                             const struct corral_options *given,
                             struct failure_observer observer,
                             struct corral **client)
{
    const struct drive_hooks hooks = {.connect = connect_to_socket,
                                      .connect_arg = (void *)(uintptr_t)link,
                                      .observer = observer};
    struct corral_options options = *given;
    /* Use a numeric host, because the client waits for name resolution even
     * though it does not connect to the result. */
    char *hosts = text_printf("127.0.0.1%s", strrchr(link->address, ':'));
    int code;

    options.hosts = hosts;
    options.tls = CORRAL_TLS_OFF;
    options.tls_ca = options.tls_cert = NULL;
    options.tls_key = options.tls_password = NULL;
    options.sasl = options.sasl_user = options.sasl_password = NULL;
    options.sasl_service = options.sasl_keytab = NULL;
    code = client_open_with_hooks(&options, &hooks, client);
    mem_free(hosts);
    return code;
}

int operator_link_open_client(const struct operator_link *link,
                              const struct corral_options *options,
                              struct failure_observer observer,
                              struct corral **client)
{
    struct corral_options remote = *options;
    struct buf hosts = {0};
    int code;

    if (link != NULL && strcmp(options->hosts, link->address) == 0) {
        return open_local_client(link, options, observer, client);
    }
    code = link == NULL ? CORRAL_OK
                        : tls_upgrade_apply(&link->upgrade, &remote, &hosts);
    if (code == CORRAL_OK) {
        code = client_open_with_hooks(
            &remote, &(struct drive_hooks){.observer = observer}, client);
    }
    buf_deinit(&hosts);
    if (code == CORRAL_OK && link != NULL && link->info.credentials != NULL) {
        /* A failure closes the session, and the next call reports it. */
        (void)corral_add_auth(*client, "digest", link->info.credentials,
                              strlen(link->info.credentials), NULL, NULL);
    }
    return code;
}

static bool is_local_server(const struct operator_link *link,
                            const struct host_name *name)
{
    char *address =
        text_printf(strchr(name->name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                    name->name, (unsigned)name->port);
    bool local = strcmp(address, link->address) == 0;

    mem_free(address);
    return local;
}

/* Returns true if the local client port accepts both TLS and plaintext. */
static bool has_unified_port(const struct operator_link *link)
{
    return link->info.address != NULL && link->info.tls_address != NULL &&
           strcmp(link->info.address, link->info.tls_address) == 0;
}

int operator_link_send_word(const struct operator_link *link,
                            const struct host_name *name,
                            const struct secure *secure, const char *word,
                            int timeout_ms, struct buf *answer,
                            struct failure *why)
{
    int fd;

    if (link == NULL || !is_local_server(link, name)) {
        int err = four_letter_send_to_host(name, secure, word, timeout_ms,
                                           answer, why);

        /* Four-letter commands contain no secrets, and must also reach the
         * servers that have not been switched to TLS yet. */
        return err != 0 && link != NULL && secure != NULL &&
                       has_unified_port(link) && why->cause == FAILURE_CLOSED
                   ? four_letter_send_to_host(name, NULL, word, timeout_ms,
                                              answer, why)
                   : err;
    }
    fd = connect_to_socket((void *)(uintptr_t)link);
    if (fd < 0) {
        int error = fd == -ENOENT ? ECONNREFUSED : -fd;

        *why = failure_from_errno(error);
        why->text = unix_socket_error_text(-error);
        return ERR_IO;
    }
    return four_letter_send_on_socket(fd, word, timeout_ms, answer, why);
}
