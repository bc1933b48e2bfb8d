/* Checks that opening and closing clients leaks no memory or descriptors.
 *
 *     client-cycles [COUNT [HOSTS]]
 *
 * COUNT defaults to 2,000. Without HOSTS, the program uses an in-process
 * server. It prints its resource usage before and after, and exits with status
 * 1 if the usage has grown. */
#include <corral/corral.h>
#include <dirent.h>
#include <event2/event.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "tests/support/fake_server.h"

#define COUNT 2000
/* Sanitizers retain freed memory, and detect leaks themselves. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED
#endif
#elif defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED
#endif
#ifdef SANITIZED
#define GROWTH_MAX_KB (1 << 20)
#else
#define GROWTH_MAX_KB 2048
#endif
#define KINDS 6
#define SETTLE_MS 5000

struct held {
    long rss_kb;
    int fds;
};

static struct held held(void)
{
    struct held now = {0};
    FILE *file = fopen("/proc/self/statm", "re");
    DIR *dir = opendir("/proc/self/fd");
    long pages;

    CHECK(file != NULL);
    CHECK(fscanf(file, "%*s %ld", &pages) == 1);
    (void)fclose(file);
    CHECK(dir != NULL);
    while (readdir(dir) != NULL) {
        now.fds++;
    }
    (void)closedir(dir);
    now.rss_kb = pages * (sysconf(_SC_PAGESIZE) / 1024);
    return now;
}

static void on_event(void *arg, const struct corral_event *event)
{
    (void)arg;
    (void)event;
}

static void post(void *arg)
{
    (void)sem_post(arg);
}

static void no_line(void *arg, enum corral_log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

static void on_base(struct corral_options *options)
{
    struct event_base *base = event_base_new();
    struct corral *client;
    sem_t closed;

    CHECK(sem_init(&closed, 0, 0) == 0);
    options->base = base;
    CHECK(corral_open(options, &client) == CORRAL_OK);
    CHECK(corral_sync(client, "/", NULL, NULL) == CORRAL_OK);
    corral_close_notify(client, post, &closed);
    CHECK(event_base_dispatch(base) >= 0);
    CHECK(sem_wait(&closed) == 0);
    event_base_free(base);
    (void)sem_destroy(&closed);
}

/* Opens and closes one client. The number selects the scenario. */
static void cycle(const char *hosts, long number)
{
    struct corral_options options = {
        .hosts = hosts, .timeout_ms = 10000, .log = no_line};
    struct corral_watch watch = {.fn = on_event};
    struct corral *client;

    if (number % KINDS == 5) {
        on_base(&options);
        return;
    }
    CHECK(corral_open(&options, &client) == CORRAL_OK);
    switch (number % KINDS) {
        case 0: /* closed before it is connected */
            break;
        case 1:
            CHECK(corral_connect_wait(client, 10000) == CORRAL_OK);
            break;
        case 2:
            CHECK(corral_connect_wait(client, 10000) == CORRAL_OK);
            CHECK(corral_add_auth_wait(client, "digest", "a:b", 3) ==
                  CORRAL_OK);
            CHECK(corral_get_wait(client, "/", &watch, NULL) == CORRAL_OK);
            break;
        case 3: /* closed with requests outstanding */
            for (int i = 0; i < 10; i++) {
                CHECK(corral_exists(client, "/", &watch, NULL, NULL) ==
                      CORRAL_OK);
            }
            break;
        default:
            CHECK(corral_connect_wait(client, 10000) == CORRAL_OK);
            (void)corral_listen(client, on_event, NULL);
            CHECK(corral_make_path_wait(client, "/a/b") == CORRAL_OK);
            break;
    }
    corral_close(client);
}

int main(int argc, char **argv)
{
    long count = argc > 1 ? strtol(argv[1], NULL, 10) : COUNT;
    long warm = count / 10 < 300 ? 300 : count / 10;
    struct fake *fake = argc > 2 ? NULL : fake_start(NULL);
    const char *hosts = fake == NULL ? argv[2] : fake_hosts(fake);
    int64_t begun_ms = clock_monotonic_ms(), settled_ms;
    struct held before = {0}, after;
    bool grown;

    for (long i = 0; i < warm + count; i++) {
        if (i == warm) {
            before = held();
        }
        cycle(hosts, i);
    }
    /* The in-process server may not have closed the last connection yet. */
    settled_ms = clock_monotonic_ms() + SETTLE_MS;
    do {
        after = held();
    } while (after.fds > before.fds && clock_monotonic_ms() < settled_ms &&
             usleep(1000) == 0);
    grown =
        after.fds > before.fds || after.rss_kb > before.rss_kb + GROWTH_MAX_KB;
    (void)printf("client cycles: %ld in %.1f s, rss %ld kB before, %ld kB "
                 "after, descriptors %d before, %d after: %s\n",
                 count, (double)(clock_monotonic_ms() - begun_ms) / 1000,
                 before.rss_kb, after.rss_kb, before.fds, after.fds,
                 grown ? "grown" : "ok");
    if (fake != NULL) {
        fake_stop(fake);
    }
    return grown ? 1 : 0;
}
