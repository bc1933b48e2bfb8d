/* Tests host names whose lookup is slow, fails, or stops succeeding. This
 * program has its own resolver for names that end in ".test". */
#include <criterion/criterion.h>

#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "tests/unit/client/fake.h"

static atomic_int asked; /* lookups of "once-..." names */

static _Noreturn void wait_for_ever(void)
{
    for (;;) {
        (void)pause();
    }
}

/* Simulates these names. A lookup of "silent.test" never returns. "once-N.test"
 * resolves to 127.0.0.1 once, and then fails with the netdb.h error -N.
 * "never-N.test" always fails with that error. "moves.test" resolves to
 * 127.0.0.1 once, and then to 127.0.0.2. Only "both.test" has an IPv6 address,
 * and the IPv6 lookup of "four.test" never returns. */
int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    int (*libc)(const char *, const char *, const struct addrinfo *,
                struct addrinfo **);
    int error = 0;

    *(void **)&libc = dlsym(RTLD_NEXT, "getaddrinfo");
    if (strstr(name, ".test") == NULL) {
        return libc(name, service, hints, found);
    }
    if (strcmp(name, "silent.test") == 0 ||
        (strcmp(name, "four.test") == 0 && hints->ai_family != AF_INET)) {
        wait_for_ever();
    }
    if (hints->ai_family == AF_INET6) {
        return strcmp(name, "both.test") == 0
                   ? libc("::1", service, hints, found)
                   : EAI_NODATA;
    }
    if (strcmp(name, "moves.test") == 0) {
        return libc(atomic_fetch_add(&asked, 1) == 0 ? "127.0.0.1"
                                                     : "127.0.0.2",
                    service, hints, found);
    }
    if (sscanf(name, "once-%d.test", &error) == 1) {
        return atomic_fetch_add(&asked, 1) == 0
                   ? libc("127.0.0.1", service, hints, found)
                   : -error;
    }
    if (sscanf(name, "never-%d.test", &error) == 1) {
        (void)atomic_fetch_add(&asked, 1);
        return -error;
    }
    return libc("127.0.0.1", service, hints, found);
}

static void open_names(struct fake *fake, const char *format)
{
    char hosts[128];

    fake_init(fake);
    (void)snprintf(hosts, sizeof(hosts), format, (unsigned)fake->port);
    fake_open(fake,
              (struct corral_options){.hosts = hosts, .timeout_ms = 3000});
}

static void up(struct fake *fake)
{
    (void)fake_accept(fake);
    fake_welcome(fake, 3000);
    fake_until(fake, CORRAL_STATE_CONNECTED);
}

/* Waits until the resolver has been called the given number of times, and the
 * client has processed the result. */
static void until_asked(struct fake *fake, int times)
{
    int64_t until = clock_monotonic_ms() + DEADLINE_MS;

    while (atomic_load(&asked) < times) {
        cr_assert_lt(clock_monotonic_ms(), until, "asked %d times", asked);
        fake_turn(fake, 10);
    }
    fake_drive(fake, 50);
}

static void set_hosts(struct fake *fake, const char *name)
{
    char hosts[128];

    (void)snprintf(hosts, sizeof(hosts), "%s:1", name);
    cr_assert_eq(corral_set_hosts(fake->client, hosts), CORRAL_OK);
}

Test(client_dns, hanging_lookup_does_not_delay_other_hosts)
{
    struct fake fake;
    int64_t began = clock_monotonic_ms();

    open_names(&fake, "silent.test:1,good.test:%u");
    up(&fake);
    cr_assert_lt(clock_monotonic_ms() - began, 2000);
    fake_finish(&fake);
}

Test(client_dns, more_names_than_resolver_threads_are_all_looked_up)
{
    char format[1024] = "";
    struct fake fake;

    for (int i = 0; i < 40; i++) {
        (void)snprintf(format + strlen(format), sizeof(format) - strlen(format),
                       "never-%d.test:1,", -EAI_NONAME);
    }
    (void)strcat(format, "good.test:%u");
    fake_init(&fake);
    (void)snprintf(format + strlen(format) - 2, 8, "%u", (unsigned)fake.port);
    fake_open(&fake,
              (struct corral_options){.hosts = format, .timeout_ms = 3000});
    up(&fake);
    cr_assert_eq(atomic_load(&asked), 40);
    fake_finish(&fake);
}

Test(client_dns, cached_address_is_used_during_a_temporary_dns_failure)
{
    struct fake fake;
    char format[64];

    (void)snprintf(format, sizeof(format), "once-%d.test:%%u", -EAI_AGAIN);
    open_names(&fake, format);
    up(&fake);
    fake_hang_up(&fake);
    up(&fake);
    until_asked(&fake, 2);
    fake_finish(&fake);
}

Test(client_dns, cached_address_is_dropped_when_the_name_no_longer_exists)
{
    struct fake fake;
    char format[64];
    unsigned before;

    (void)snprintf(format, sizeof(format), "once-%d.test:%%u", -EAI_NONAME);
    open_names(&fake, format);
    up(&fake);
    fake_hang_up(&fake);
    until_asked(&fake, 4);
    before = fake.accepted;
    cr_assert_leq(before, 2); /* one reconnect during the lookup */
    until_asked(&fake, 6);
    cr_assert_eq(fake.accepted, before);
    cr_assert(fake.fd < 0 || fake.gone);
    fake_finish(&fake);
}

Test(client_dns, new_address_is_tried_while_the_old_one_is_unresponsive)
{
    struct fake fake;
    struct sockaddr_in there = {.sin_family = AF_INET,
                                .sin_addr.s_addr = htonl(0x7f000002)};
    int64_t until = clock_monotonic_ms() + DEADLINE_MS;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), found = -1;
    char hosts[64];

    fake_init(&fake);
    there.sin_port = htons(fake.port);
    cr_assert_eq(bind(fd, (const struct sockaddr *)&there, sizeof(there)), 0);
    cr_assert_eq(listen(fd, 1), 0);
    (void)snprintf(hosts, sizeof(hosts), "moves.test:%u", fake.port);
    fake_open(&fake, (struct corral_options){.hosts = hosts,
                                             .timeout_ms = FAKE_TIMEOUT_MS});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    fake_hang_up(&fake);
    while (found < 0) {
        cr_assert_lt(clock_monotonic_ms(), until);
        fake_turn(&fake, 10);
        found = accept(fd, NULL, NULL);
    }
    (void)close(found);
    (void)close(fd);
    fake_finish(&fake);
}

Test(client_dns, hanging_ipv6_lookup_does_not_block_an_ipv4_connection)
{
    struct fake fake;

    open_names(&fake, "four.test:%u");
    up(&fake);
    fake_finish(&fake);
}

Test(client_dns, failed_lookup_counts_as_a_failed_connection_attempt)
{
    struct fake fake;
    struct call get = {.count = 0}, auth = {.count = 0};
    int64_t began = clock_monotonic_ms();
    char hosts[64];

    fake_init(&fake);
    (void)snprintf(hosts, sizeof(hosts), "never-%d.test", -EAI_NONAME);
    fake_open(&fake, (struct corral_options){.hosts = hosts,
                                             .timeout_ms = FAKE_TIMEOUT_MS,
                                             .fail_fast = true});
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &get), 0);
    cr_assert_eq(
        corral_add_auth(fake.client, "digest", "u:p", 3, call_done, &auth), 0);
    fake_until_called(&fake, &get);
    fake_until_called(&fake, &auth);
    call_was(&get, CORRAL_CONNECTION_LOSS);
    call_was(&auth, CORRAL_CONNECTION_LOSS);
    cr_assert_lt(clock_monotonic_ms() - began, FAKE_TIMEOUT_MS / 2);
    fake_finish(&fake);
}

Test(client_dns, set_hosts_disconnects_only_if_the_server_is_definitely_removed)
{
    struct fake fake;
    char name[64];

    fake_start(&fake, 3000);
    (void)snprintf(name, sizeof(name), "never-%d.test", -EAI_AGAIN);
    set_hosts(&fake, name);
    until_asked(&fake, 1);
    cr_assert_not(fake.gone);
    set_hosts(&fake, "good.test");
    fake_until_gone(&fake);
    fake_finish(&fake);
}

/* "localhost" behaves like this if the server listens on only one family. */
Test(client_dns, unreachable_address_family_does_not_fail_requests)
{
    for (int i = 0; i < 8; i++) { /* The address order is random. */
        struct fake fake;
        struct call get = {.count = 0};
        char hosts[64];

        fake_init(&fake);
        (void)snprintf(hosts, sizeof(hosts), "both.test:%u", fake.port);
        fake_open(&fake, (struct corral_options){.hosts = hosts,
                                                 .timeout_ms = 3000,
                                                 .fail_fast = true});
        cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &get), 0);
        up(&fake);
        fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "x");
        fake_until_called(&fake, &get);
        call_was(&get, CORRAL_OK);
        fake_finish(&fake);
    }
}
