/* Calls getaddrinfo() on detached threads. */
#include "io/resolver.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "io/thread.h"

/* How long to wait for the second address family once the first has returned an
 * address. */
#define LATE_MS 1000

/* A lookup is shared by its owner and its thread, and is freed when both have
 * released it. */
struct lookup {
    pthread_mutex_t mutex;
    char *host;
    int family;
    int fd; /* eventfd that signals completion */
    int users;
    bool answered;
    int error;
    struct addrinfo *found;
};

static atomic_int lookups; /* number of lookup threads that are running */

/* Releases a reference, and frees the lookup if it was the last. The caller
 * must hold the mutex, which this function unlocks. */
static void unlock_and_release(struct lookup *lookup)
{
    bool last = --lookup->users == 0;

    CHECK(pthread_mutex_unlock(&lookup->mutex) == 0);
    if (!last) {
        return;
    }
    if (lookup->found != NULL) {
        freeaddrinfo(lookup->found);
    }
    (void)pthread_mutex_destroy(&lookup->mutex);
    (void)close(lookup->fd);
    mem_free(lookup->host);
    mem_free(lookup);
}

static void *lookup_thread_main(void *arg)
{
    static const uint64_t one = 1;
    struct lookup *lookup = arg;
    const struct addrinfo hints = {.ai_family = lookup->family,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int error = getaddrinfo(lookup->host, NULL, &hints, &found);

    CHECK(pthread_mutex_lock(&lookup->mutex) == 0);
    lookup->answered = true;
    lookup->error = error;
    lookup->found = error == 0 ? found : NULL;
    CHECK(write(lookup->fd, &one, sizeof(one)) == sizeof(one));
    unlock_and_release(lookup);
    (void)atomic_fetch_sub(&lookups, 1);
    return NULL;
}

void lookup_release(struct lookup *lookup)
{
    if (lookup != NULL) {
        CHECK(pthread_mutex_lock(&lookup->mutex) == 0);
        unlock_and_release(lookup);
    }
}

struct lookup *lookup_start(const char *host, int family)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct lookup *lookup;
    pthread_t thread;

    if (fd < 0) {
        return NULL;
    }
    lookup = MEM_NEW(struct lookup);
    CHECK(pthread_mutex_init(&lookup->mutex, NULL) == 0);
    lookup->host = mem_copy_text(host);
    lookup->family = family;
    lookup->fd = fd;
    lookup->users = 2;
    if (atomic_fetch_add(&lookups, 1) >= LOOKUPS_MAX ||
        !thread_try_start(&thread, lookup_thread_main, lookup)) {
        (void)atomic_fetch_sub(&lookups, 1);
        lookup->users = 1;
        lookup_release(lookup);
        return NULL;
    }
    /* Never join the thread, because getaddrinfo() can block for a long
     * time. */
    CHECK(pthread_detach(thread) == 0);
    return lookup;
}

int lookup_fd(const struct lookup *lookup)
{
    return lookup->fd;
}

bool lookup_get_result(struct lookup *lookup, int *error,
                       const struct addrinfo **found)
{
    bool answered;

    CHECK(pthread_mutex_lock(&lookup->mutex) == 0);
    answered = lookup->answered;
    *error = lookup->error;
    *found = lookup->found;
    CHECK(pthread_mutex_unlock(&lookup->mutex) == 0);
    return answered;
}

bool lookup_error_is_not_found(int error)
{
    return error == EAI_NONAME || error == EAI_NODATA ||
           error == EAI_ADDRFAMILY;
}

/* ---- blocking interface ---- */

enum { IPV4, IPV6, FAMILIES };

/* Waits until both lookups have completed, or until LATE_MS after one has
 * returned an address. Returns 0 or an EAI_* code. */
static int wait_for_lookups(struct lookup *const asked[FAMILIES],
                            int64_t until_ms, int stop_fd)
{
    /* The initial value is the error for a lookup that could not be started. */
    int errors[FAMILIES] = {EAI_MEMORY, EAI_MEMORY};
    bool known = false;

    for (;;) {
        struct pollfd fds[1 + FAMILIES] = {{.fd = stop_fd, .events = POLLIN}};
        int64_t now_ms = clock_monotonic_ms();
        int waiting = 0;
        bool has = false;

        for (int i = 0; i < FAMILIES; i++) {
            const struct addrinfo *found = NULL;
            bool waits = asked[i] != NULL &&
                         !lookup_get_result(asked[i], &errors[i], &found);

            fds[1 + i].fd = waits ? lookup_fd(asked[i]) : -1;
            fds[1 + i].events = POLLIN;
            waiting += waits ? 1 : 0;
            has = has || found != NULL;
        }
        if (waiting == 0) {
            /* If no address was found, report the IPv4 error, unless it only
             * means "not found". The IPv6 error may then be more
             * informative. */
            return has ? 0
                       : errors[lookup_error_is_not_found(errors[IPV4]) ? IPV6
                                                                        : IPV4];
        }
        if (has && !known) {
            known = true;
            until_ms =
                until_ms < now_ms + LATE_MS ? until_ms : now_ms + LATE_MS;
        }
        if (now_ms >= until_ms) {
            return known ? 0 : EAI_AGAIN;
        }
        if (poll(fds, 1 + FAMILIES,
                 until_ms == INT64_MAX ? -1 : (int)(until_ms - now_ms)) > 0 &&
            fds[0].revents != 0) {
            return EAI_INTR;
        }
    }
}

static struct addrinfo *take_addresses(struct lookup *lookup)
{
    struct addrinfo *found;

    if (lookup == NULL) {
        return NULL;
    }
    CHECK(pthread_mutex_lock(&lookup->mutex) == 0);
    found = lookup->found;
    lookup->found = NULL;
    CHECK(pthread_mutex_unlock(&lookup->mutex) == 0);
    return found;
}

void resolver_set_port(struct sockaddr *address, uint16_t port)
{
    if (address->sa_family == AF_INET) {
        ((struct sockaddr_in *)(void *)address)->sin_port = htons(port);
    } else {
        ((struct sockaddr_in6 *)(void *)address)->sin6_port = htons(port);
    }
}

int resolve(const char *host, uint16_t port, int timeout_ms, int stop_fd,
            struct addrinfo **found)
{
    struct lookup *const asked[FAMILIES] = {lookup_start(host, AF_INET),
                                            lookup_start(host, AF_INET6)};
    struct addrinfo **end = found;
    int error = wait_for_lookups(
        asked, timeout_ms < 0 ? INT64_MAX : clock_monotonic_ms() + timeout_ms,
        stop_fd);

    *found = NULL;
    for (int i = 0; i < FAMILIES; i++) {
        *end = error == 0 ? take_addresses(asked[i]) : NULL;
        for (; *end != NULL; end = &(*end)->ai_next) {
            resolver_set_port((*end)->ai_addr, port);
        }
        lookup_release(asked[i]);
    }
    return error;
}
