/* Resolves the members' host names. Lookups run in the background while
 * connection attempts use the last known addresses, so an election is not
 * delayed by a name server that is slow or has failed together with the
 * leader. */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "io/resolver.h"
#include "proto/address.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define LOOKUP_INTERVAL_MS 1000
/* How long to wait for our own name at startup. It usually resolves immediately
 * from /etc/hosts. */
#define START_MS 500

enum { FAMILIES = 2 };
static const int families[FAMILIES] = {AF_INET, AF_INET6};

/* ---- Addresses ---- */

static struct sockaddr_storage
address_from_addrinfo(const struct addrinfo *found)
{
    struct sockaddr_storage at;

    memset(&at, 0, sizeof(at));
    memcpy(&at, found->ai_addr, found->ai_addrlen);
    return at;
}

void peer_name_init(struct peer_name *name, const char *host)
{
    static const struct addrinfo number = {.ai_socktype = SOCK_STREAM,
                                           .ai_flags = AI_NUMERICHOST};
    struct addrinfo *found = NULL;

    if (getaddrinfo(host, NULL, &number, &found) == 0) {
        name->at[0] = address_from_addrinfo(found);
        name->count = 1;
        name->is_number = true;
        freeaddrinfo(found);
    }
}

static bool is_local_address(const struct sockaddr_storage *at)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    uint8_t bytes[16];

    if (at->ss_family == AF_INET) {
        memcpy(bytes, mapped, sizeof(mapped));
        memcpy(bytes + sizeof(mapped),
               &((const struct sockaddr_in *)at)->sin_addr, 4);
    } else {
        memcpy(bytes, &((const struct sockaddr_in6 *)at)->sin6_addr, 16);
    }
    return address_is_local(bytes);
}

bool peer_name_is_local(const struct peer_name *name)
{
    for (size_t i = 0; i < name->count; i++) {
        if (!is_local_address(&name->at[i])) {
            return false;
        }
    }
    return name->count > 0;
}

/* Returns true if the address belongs to another machine, which is the case if
 * no socket can be bound to it. */
static bool is_remote_address(struct sockaddr_storage at)
{
    int fd = socket(at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool remote;

    if (fd < 0) {
        return false;
    }
    if (at.ss_family == AF_INET) {
        ((struct sockaddr_in *)&at)->sin_port = 0;
    } else {
        ((struct sockaddr_in6 *)&at)->sin6_port = 0;
    }
    remote = bind(fd, (const struct sockaddr *)&at, sizeof(at)) != 0 &&
             errno == EADDRNOTAVAIL;
    (void)close(fd);
    return remote;
}

bool net_peer_has_remote_member(const struct net_peer *net)
{
    for (size_t i = 0; net != NULL && i < net->members_count; i++) {
        const struct peer_conn *conn =
            net->members[i].links[PEER_LINK_ELECTION];

        if (net->members[i].named && conn != NULL &&
            !is_local_address(&conn->at) && is_remote_address(conn->at)) {
            return true;
        }
    }
    return false;
}

struct sockaddr_storage peer_name_address(const struct peer_name *name,
                                          size_t i, uint16_t port)
{
    struct sockaddr_storage at = name->at[i];

    resolver_set_port((struct sockaddr *)&at, port);
    return at;
}

void peer_name_use_source_address(struct peer_member *member,
                                  const struct sockaddr_storage *from)
{
    struct peer_name *name = &member->name;

    if (address_host_is_local(member->line.host) && !is_local_address(from)) {
        name->at[0] = *from;
        name->at[0] = peer_name_address(name, 0, 0);
        name->count = 1;
    }
}

static void swap_addresses(struct sockaddr_storage *a,
                           struct sockaddr_storage *b)
{
    struct sockaddr_storage was = *a;

    *a = *b;
    *b = was;
}

void peer_name_prefer_address(struct peer_name *name,
                              const struct sockaddr_storage *address)
{
    for (size_t i = 1; i < name->count; i++) {
        if (memcmp(&name->at[i], address, sizeof(*address)) == 0) {
            swap_addresses(&name->at[0], &name->at[i]);
            return;
        }
    }
}

/* ---- Lookup results ---- */

/* Replaces the name's addresses of one family with a lookup result, and returns
 * true if they changed. If no address would remain, keeps the old ones. Stale
 * addresses are harmless, because the hello identifies the server. */
static bool update_addresses(struct peer_name *name, int family,
                             const struct addrinfo *found)
{
    struct sockaddr_storage at[PEER_ADDRESSES_MAX];
    size_t count = 0;
    bool changed;

    memset(at, 0, sizeof(at));
    for (; found != NULL && count < PEER_ADDRESSES_MAX;
         found = found->ai_next) {
        at[count++] = address_from_addrinfo(found);
    }
    for (size_t i = 0; i < name->count && count < PEER_ADDRESSES_MAX; i++) {
        if (name->at[i].ss_family != family) {
            at[count++] = name->at[i];
        }
    }
    if (count == 0) {
        return false;
    }
    for (size_t i = 1; i < count && name->count > 0; i++) {
        if (memcmp(&at[i], &name->at[0], sizeof(at[i])) == 0) {
            swap_addresses(&at[0], &at[i]);
        }
    }
    changed = count != name->count || memcmp(at, name->at, sizeof(at)) != 0;
    memcpy(name->at, at, sizeof(at));
    name->count = count;
    return changed;
}

static void release_lookup(struct peer_lookup *lookup)
{
    if (lookup->lookup != NULL) {
        (void)event_del(&lookup->answered);
        lookup_release(lookup->lookup);
        lookup->lookup = NULL;
    }
}

void peer_name_deinit(struct peer_name *name)
{
    for (int i = 0; i < FAMILIES; i++) {
        release_lookup(&name->lookups[i]);
    }
    memset(name, 0, sizeof(*name));
}

bool peer_name_is_resolving(const struct peer_name *name)
{
    return name->lookups[0].lookup != NULL || name->lookups[1].lookup != NULL;
}

static void handle_lookup_result(struct net_peer *net, size_t member, int which)
{
    struct peer_name *name = &net->members[member].name;
    struct peer_lookup *lookup = &name->lookups[which];
    const struct addrinfo *found;
    bool changed = false;
    int error;

    if (lookup->lookup == NULL ||
        !lookup_get_result(lookup->lookup, &error, &found)) {
        return;
    }
    if (error == 0 || lookup_error_is_not_found(error)) {
        changed = update_addresses(name, families[which], found);
    }
    /* Do not report a missing IPv6 address as the reason, because most names
     * have none. */
    if (error != 0 && (which == 0 || !lookup_error_is_not_found(error))) {
        name->why = gai_strerror(error);
    }
    release_lookup(lookup);
    if (changed && member == net->self) {
        net->port.name_changed = true;
    }
    peer_dial_on_resolved(&net->members[member].dial, changed);
    if (net->leader_dial.member == member) {
        peer_dial_on_resolved(&net->leader_dial, changed);
    }
}

static void on_lookup_done(evutil_socket_t fd, short what, void *arg)
{
    struct net_peer *net = arg;

    (void)what;
    for (size_t i = 0; i < net->members_count; i++) {
        for (int j = 0; j < FAMILIES; j++) {
            const struct lookup *lookup =
                net->members[i].name.lookups[j].lookup;

            if (lookup != NULL && lookup_fd(lookup) == fd) {
                handle_lookup_result(net, i, j);
                return;
            }
        }
    }
}

/* ---- Starting lookups ---- */

/* Detects changes to resolv.conf and hosts. After a change, lookups that are
 * stuck on an unresponsive name server are restarted, because the files may now
 * provide another name server or the address itself. */
static void check_dns_files(struct net_peer *net)
{
    static const char *const names[2] = {"/etc/resolv.conf", "/etc/hosts"};

    for (int i = 0; i < 2; i++) {
        struct stat now = {0};

        /* A missing file is treated as an empty one. */
        (void)stat(names[i], &now);
        if (now.st_ino != net->dns.files[i].st_ino ||
            now.st_size != net->dns.files[i].st_size ||
            now.st_mtim.tv_sec != net->dns.files[i].st_mtim.tv_sec ||
            now.st_mtim.tv_nsec != net->dns.files[i].st_mtim.tv_nsec) {
            net->dns.changes++;
        }
        net->dns.files[i] = now;
    }
}

static void start_lookup(struct net_peer *net, size_t member, int which)
{
    struct peer_name *name = &net->members[member].name;
    struct peer_lookup *lookup = &name->lookups[which];

    if (lookup->lookup != NULL && lookup->dns_changes == net->dns.changes) {
        return;
    }
    release_lookup(lookup);
    lookup->dns_changes = net->dns.changes;
    lookup->lookup =
        lookup_start(net->members[member].line.host, families[which]);
    if (lookup->lookup == NULL) {
        name->why =
            "cannot resolve the host name: out of threads or file descriptors";
        return;
    }
    CHECK(event_assign(&lookup->answered, net->base, lookup_fd(lookup->lookup),
                       EV_READ | EV_PERSIST, on_lookup_done, net) == 0);
    CHECK(event_add(&lookup->answered, NULL) == 0);
}

void peer_name_start_lookup(struct net_peer *net, size_t member)
{
    struct peer_name *name = &net->members[member].name;
    int64_t now_ms = clock_monotonic_ms();

    if (name->is_number || *net->members[member].line.host == '\0' ||
        (name->count > 0 && now_ms - name->asked_ms < LOOKUP_INTERVAL_MS)) {
        return;
    }
    check_dns_files(net);
    name->asked_ms = now_ms;
    for (int i = 0; i < FAMILIES; i++) {
        start_lookup(net, member, i);
    }
}

void peer_name_wait(struct net_peer *net, size_t member)
{
    const struct peer_name *name = &net->members[member].name;
    int64_t until_ms = clock_monotonic_ms() + START_MS;
    int64_t left_ms = START_MS;

    while (name->count == 0 && peer_name_is_resolving(name) && left_ms > 0) {
        struct pollfd fds[FAMILIES];

        for (int i = 0; i < FAMILIES; i++) {
            const struct lookup *lookup = name->lookups[i].lookup;

            fds[i] =
                (struct pollfd){.fd = lookup != NULL ? lookup_fd(lookup) : -1,
                                .events = POLLIN};
        }
        (void)poll(fds, FAMILIES, (int)left_ms);
        for (int i = 0; i < FAMILIES; i++) {
            handle_lookup_result(net, member, i);
        }
        left_ms = until_ms - clock_monotonic_ms();
    }
}

void peer_resolve_missing_addresses(struct net_peer *net, int64_t now_ms)
{
    for (size_t i = 0; i < net->members_count; i++) {
        const struct peer_name *name = &net->members[i].name;

        if (net->members[i].named && name->count == 0 &&
            now_ms - name->asked_ms >= LOOKUP_INTERVAL_MS) {
            peer_name_start_lookup(net, i);
        }
    }
}
