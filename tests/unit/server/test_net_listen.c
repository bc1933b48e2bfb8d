/* Tests of the addresses on which the server listens for clients. In this
 * program, "two.test" has two addresses, and the IPv6 lookup of "half.test"
 * hangs. */
#include <criterion/criterion.h>

#include <arpa/inet.h>
#include <dlfcn.h>
#include <netdb.h>
#include <semaphore.h>
#include <unistd.h>

#include "base/clock.h"
#include "net_rig.h"

static sem_t answer; /* blocks the IPv6 lookup of half.test */

int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **found)
{
    int (*libc)(const char *, const char *, const struct addrinfo *,
                struct addrinfo **);
    int err;

    *(void **)&libc = dlsym(RTLD_NEXT, "getaddrinfo");
    if (strcmp(name, "half.test") == 0) {
        if (hints->ai_family == AF_INET) {
            return libc("127.0.0.4", service, hints, found);
        }
        (void)sem_wait(&answer);
        return EAI_AGAIN;
    }
    if (strcmp(name, "two.test") != 0) {
        return libc(name, service, hints, found);
    }
    if (hints->ai_family == AF_INET6) {
        return EAI_NODATA;
    }
    err = libc("127.0.0.2", service, hints, found);
    return err != 0 ? err
                    : libc("127.0.0.3", service, hints, &(*found)->ai_next);
}

/* Returns true if the server accepts a connection on this address. */
static bool answers(struct loop *loop, const char *address)
{
    struct sockaddr_in four = {.sin_family = AF_INET,
                               .sin_port = htons(net_client_port(loop->net))};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6,
                               .sin6_port = four.sin_port};
    bool is_six = inet_pton(AF_INET6, address, &six.sin6_addr) == 1;
    int fd = socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM, 0);
    size_t before = loop->opened;
    bool there;

    cr_assert(is_six || inet_pton(AF_INET, address, &four.sin_addr) == 1);
    there =
        connect(fd, is_six ? (struct sockaddr *)&six : (struct sockaddr *)&four,
                is_six ? sizeof(six) : sizeof(four)) == 0;
    if (there) {
        RIG_UNTIL(loop, loop->opened > before);
    }
    (void)close(fd);
    return there;
}

static struct loop *listen_on(char *address)
{
    struct loop *loop = rig_new();

    loop->config.client_address = address;
    cr_assert_eq(rig_listen(loop), 0);
    return loop;
}

static bool has_six(void)
{
    struct sockaddr_in6 six = {.sin6_family = AF_INET6,
                               .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    bool has = bind(fd, (struct sockaddr *)&six, sizeof(six)) == 0;

    (void)close(fd);
    return has;
}

Test(net_listen, hung_ipv6_lookup_does_not_block_listening, .timeout = 30)
{
    char name[] = "half.test";
    struct loop *loop;

    cr_assert_eq(sem_init(&answer, 0, 0), 0);
    loop = listen_on(name);
    cr_expect(answers(loop, "127.0.0.4"));
    rig_destroy(loop);
    (void)sem_post(&answer);
}

Test(net_listen, wildcard_address_listens_on_ipv4_and_ipv6)
{
    char any[][8] = {"0.0.0.0", "::"};

    for (int i = 0; i < 2; i++) {
        struct loop *loop = listen_on(any[i]);

        cr_expect(answers(loop, "127.0.0.1"));
        cr_expect(!has_six() || answers(loop, "::1"));
        rig_destroy(loop);
    }
}

Test(net_listen, server_listens_on_exactly_the_addresses_of_its_host_name)
{
    char name[] = "two.test";
    struct loop *loop = listen_on(name);

    cr_expect(answers(loop, "127.0.0.2"));
    cr_expect(answers(loop, "127.0.0.3"));
    cr_expect_not(answers(loop, "127.0.0.1"));
    rig_destroy(loop);
}
