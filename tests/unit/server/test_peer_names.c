/* Tests of servers that are configured by host name. This program overrides
 * getaddrinfo(), so that a lookup succeeds immediately, hangs, or fails. */
#include <criterion/criterion.h>

#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "peer_rig.h"
#include "server/peers/peers_internal.h"

#define UP REPLICA_PEER_UP
#define DOWN REPLICA_PEER_DOWN
#define SILENT NULL
#define NO_SUCH_NAME ""

static char one[] = "one.test", two[] = "two.test";
static const char *_Atomic addresses[2]; /* an IP, SILENT or NO_SUCH_NAME */
static const char *_Atomic ipv6_addresses[2];
static pthread_mutex_t ipv4_answers =
    PTHREAD_MUTEX_INITIALIZER; /* Holding this mutex delays IPv4 lookups. */
static atomic_uint asked[2];
static struct rig rig;

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    int i = strcmp(name, two) == 0;
    const char *address;
    int (*libc)(const char *, const char *, const struct addrinfo *,
                struct addrinfo **);

    *(void **)&libc = dlsym(RTLD_NEXT, "getaddrinfo");
    if (strstr(name, ".test") == NULL ||
        (hints->ai_flags & AI_NUMERICHOST) != 0) {
        return libc(name, service, hints, found);
    }
    address = hints->ai_family == AF_INET ? addresses[i] : ipv6_addresses[i];
    if (hints->ai_family == AF_INET) {
        asked[i]++;
        (void)pthread_mutex_lock(&ipv4_answers);
        (void)pthread_mutex_unlock(&ipv4_answers);
    }
    while (address == SILENT) {
        (void)pause();
    }
    return strcmp(address, NO_SUCH_NAME) != 0
               ? libc(address, service, hints, found)
               : EAI_NONAME;
}

static void set_up(void)
{
    log_set_level(LOG_ERROR);
    rig_init(&rig);
    rig.lines[0].host = one;
    rig.lines[1].host = two;
    addresses[0] = "127.0.0.1";
    addresses[1] = "127.0.0.1";
}

static void tear_down(void)
{
    rig_finish(&rig);
}

TestSuite(peer_dns, .init = set_up, .fini = tear_down, .timeout = 120);

static struct loop *serve(uint64_t id)
{
    struct loop *loop = rig_server(&rig, id);

    rig_serve(&rig, id);
    return loop;
}

static void up(const struct loop *loop, uint64_t id, size_t times)
{
    RIG_UNTIL(&rig, rig_told(loop, UP, PEER_LINK_ELECTION, id) == times);
}

static void stop_one(const struct loop *two_loop)
{
    rig_stop(&rig, 1);
    RIG_UNTIL(&rig, rig_told(two_loop, DOWN, PEER_LINK_ELECTION, 1) == 1);
}

Test(peer_dns, cached_address_is_used_while_dns_does_not_respond)
{
    struct loop *loop = serve(2);

    (void)serve(1);
    up(loop, 1, 1);
    stop_one(loop);
    addresses[0] = SILENT;
    rig_server(&rig, 1)->config.quorum_listen_on_all = true;
    rig_serve(&rig, 1);
    up(loop, 1, 2);
}

Test(peer_dns, cached_address_is_used_when_the_name_no_longer_resolves)
{
    struct loop *loop = serve(2);

    (void)serve(1);
    up(loop, 1, 1);
    stop_one(loop);
    addresses[0] = NO_SUCH_NAME;
    rig_server(&rig, 1)->config.quorum_listen_on_all = true;
    rig_serve(&rig, 1);
    up(loop, 1, 2);
}

Test(peer_dns, peer_is_reconnected_after_its_address_changes)
{
    struct loop *loop = serve(2);

    (void)serve(1);
    up(loop, 1, 1);
    stop_one(loop);
    addresses[0] = "127.0.0.2";
    (void)serve(1);
    up(loop, 1, 2);
}

/* The server with the higher ID normally opens the election link, but any
 * server may need to connect to the leader. */
Test(peer_dns, peer_address_is_resolved_before_the_peer_becomes_leader)
{
    struct loop *loop = serve(1);

    (void)serve(2);
    up(loop, 2, 1);
    RIG_UNTIL(&rig, asked[1] >= 2); /* once by each server */
    addresses[1] = SILENT;
    net_peer_connect(loop->net, 2, NULL);
    RIG_UNTIL(&rig, rig_told(loop, UP, PEER_LINK_LEADER, 2) == 1);
}

Test(peer_dns, server_waits_until_its_own_name_resolves_to_a_local_address)
{
    /* 203.0.113.77 stands for a stale record with the previous address. */
    static const char *const before[] = {NO_SUCH_NAME, "203.0.113.77"};

    for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
        struct loop *loop;

        addresses[0] = before[i];
        loop = serve(1);
        rig_run(&rig, 150);
        cr_assert_eq(loop->failure, 0);
        addresses[0] = "127.0.0.1";
        (void)serve(2);
        up(loop, 2, 1);
        rig_stop(&rig, 1);
        rig_stop(&rig, 2);
    }
}

/* Container images use this configuration. */
Test(peer_dns, own_server_line_can_use_the_wildcard_address)
{
    static char any[] = "0.0.0.0";
    struct sockaddr_in6 at = {.sin6_family = AF_INET6,
                              .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    bool has_six = bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0;

    rig.lines[0].host = any;
    (void)serve(1);
    (void)close(raw_connect(&rig, rig.quorum_ports[0]));
    at.sin6_port = htons(rig.election_ports[0]);
    cr_assert(!has_six || connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0);
    (void)close(fd);
}

static void wait_for_ipv4_port(uint16_t port)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons(port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    RIG_UNTIL(&rig, connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0);
    (void)close(fd);
}

Test(peer_dns, own_name_can_be_resolved_from_etc_hosts)
{
    static char host[] = "localhost";

    rig.lines[0].host = host;
    (void)serve(1);
    wait_for_ipv4_port(rig.election_ports[0]);
}

Test(peer_dns, server_also_listens_on_addresses_from_a_late_dns_reply)
{
    struct loop *loop;

    ipv6_addresses[0] = "::1";
    cr_assert_eq(pthread_mutex_lock(&ipv4_answers), 0);
    loop = serve(1);
    cr_assert_eq(pthread_mutex_unlock(&ipv4_answers), 0);
    wait_for_ipv4_port(rig.election_ports[0]);
    (void)close(raw_link(&rig, HELLO_QUORUM, 2, 1));
    cr_assert_eq(loop->failure, 0);
}

Test(peer_dns, port_in_use_is_fatal_after_a_delayed_name_resolution)
{
    int fd = raw_listen(rig.quorum_ports[0]);
    struct loop *loop;

    addresses[0] = NO_SUCH_NAME;
    loop = serve(1);
    rig_run(&rig, 150);
    cr_assert_eq(loop->failure, 0);
    addresses[0] = "127.0.0.1";
    RIG_UNTIL(&rig, loop->failure != 0);
    (void)close(fd);
}

/* Release 0.2.0 replicated the leader's own address 0.0.0.0 to all servers. */
Test(peer_dns, peer_with_a_wildcard_address_is_reached_at_its_source_address)
{
    static char any[] = "0.0.0.0", name[] = "localhost.test";
    struct sockaddr_storage from = {0};
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons(50000),
                             .sin_addr.s_addr = htonl(0x0a000001)};
    struct peer_member member = {.line.host = any}, other = {.line.host = name};

    peer_name_init(&member.name, any);
    memcpy(&from, &at, sizeof(at));
    peer_name_use_source_address(&member, &from);
    peer_name_use_source_address(&other, &from);
    at.sin_port = htons(2888);
    from = peer_name_address(&member.name, 0, 2888);
    cr_assert_eq(memcmp(&from, &at, sizeof(at)), 0);
    cr_assert_eq(member.name.count, 1);
    cr_assert_eq(other.name.count, 0);
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK); /* on the same machine */
    memcpy(&from, &at, sizeof(at));
    peer_name_use_source_address(&member, &from);
    cr_assert_not(peer_name_is_local(&member.name));
}
