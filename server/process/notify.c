/* Sends sd_notify messages to the service manager.
 *
 * The protocol is implemented here because it is just a text datagram and is
 * guaranteed to be stable. Linking libsystemd would pull compression and
 * cryptography libraries into the process. */
#include "server/process/notify.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/check.h"
#include "base/log.h"

/* The watchdog timeout while no event loop runs. The data may be reloaded
 * during that time, and no keep-alive messages are sent. */
#define UNWATCHED_S 3600

/* The connection to the service manager. It is set up once, before any thread
 * starts. */
static struct {
    int fd; /* 0 if there is no service manager */
    socklen_t address_size;
    struct sockaddr_un address;
    uint64_t watchdog_us; /* the manager's watchdog timeout, or 0 if disabled */
} manager;

/* Messages that could not be sent because the manager's socket was full, oldest
 * first. The queue holds at most one each of STATUS, READY, RELOADING, STOPPING
 * and WATCHDOG_USEC. */
enum { UNSENT_MAX = 5, TEXT_SIZE = 480 };
static struct {
    pthread_mutex_t mutex;
    unsigned count;
    char texts[UNSENT_MAX][TEXT_SIZE];
} unsent = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void notify_init(void)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread yet */
    const char *path = getenv("NOTIFY_SOCKET");
    const char *watchdog_us = getenv("WATCHDOG_USEC");
    /* NOLINTEND(concurrency-mt-unsafe) */
    size_t len = path != NULL ? strlen(path) : 0;

    if (len == 0) {
        return;
    }
    if ((path[0] != '/' && path[0] != '@') ||
        len >= sizeof(manager.address.sun_path)) {
        struct log_line line;

        log_begin(&line, LOG_WARN, "notify_socket_bad");
        log_text(&line, "path", path);
        log_end(&line);
        return;
    }
    manager.address.sun_family = AF_UNIX;
    memcpy(manager.address.sun_path, path, len);
    if (path[0] == '@') { /* a socket in the abstract namespace */
        manager.address.sun_path[0] = '\0';
    }
    manager.address_size =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    manager.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (manager.fd < 0) {
        manager.fd = 0;
    }
    if (watchdog_us != NULL) {
        manager.watchdog_us = strtoull(watchdog_us, NULL, 10);
    }
}

bool notify_is_enabled(void)
{
    return manager.fd != 0;
}

/* Tries to send a message. Returns false if the manager's socket is full and
 * the message should be retried. */
static bool try_send(const char *text)
{
    return sendto(manager.fd, text, strlen(text), MSG_NOSIGNAL,
                  (const struct sockaddr *)&manager.address,
                  manager.address_size) >= 0 ||
           (errno != EAGAIN && errno != ENOBUFS);
}

static void remove_unsent(unsigned i)
{
    unsent.count--;
    memmove(unsent.texts[i], unsent.texts[i + 1],
            (unsent.count - i) * sizeof(unsent.texts[0]));
}

static void send_unsent(void)
{
    while (unsent.count > 0 && try_send(unsent.texts[0])) {
        remove_unsent(0);
    }
}

/* Queues a message for retry, replacing any older message of the same kind. */
static void queue_for_retry(const char *text)
{
    size_t kind = strcspn(text, "=") + 1;

    for (unsigned i = 0; i < unsent.count; i++) {
        if (strncmp(unsent.texts[i], text, kind) == 0) {
            remove_unsent(i);
            break;
        }
    }
    CHECK(unsent.count < UNSENT_MAX);
    (void)snprintf(unsent.texts[unsent.count++], TEXT_SIZE, "%s", text);
}

void notify_retry_unsent(void)
{
    CHECK(pthread_mutex_lock(&unsent.mutex) == 0);
    send_unsent();
    CHECK(pthread_mutex_unlock(&unsent.mutex) == 0);
}

void notify(const char *text)
{
    if (manager.fd == 0) {
        return;
    }
    CHECK(pthread_mutex_lock(&unsent.mutex) == 0);
    send_unsent();
    if (unsent.count > 0 || !try_send(text)) {
        queue_for_retry(text);
    }
    CHECK(pthread_mutex_unlock(&unsent.mutex) == 0);
}

/* ---- the service manager's watchdog ---- */

static void set_watchdog_timeout(uint64_t us)
{
    char text[48];

    (void)snprintf(text, sizeof(text), "WATCHDOG_USEC=%" PRIu64, us);
    if (manager.watchdog_us != 0) {
        notify(text);
    }
}

void notify_start_keepalive(int64_t period_ms)
{
    uint64_t least_us = (uint64_t)period_ms * 4000;

    set_watchdog_timeout(manager.watchdog_us > least_us ? manager.watchdog_us
                                                        : least_us);
}

void notify_send_keepalive(void)
{
    if (manager.watchdog_us != 0) {
        /* A lost message is harmless, because another follows soon. */
        (void)try_send("WATCHDOG=1");
    }
}

void notify_stop_keepalive(void)
{
    set_watchdog_timeout(UNWATCHED_S * UINT64_C(1000000));
}
