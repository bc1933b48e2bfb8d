/* What a client library costs: one connection, requests pipelined.
 *
 *     client-load-corral HOSTS get|set DEPTH SECONDS callback|main
 *     client-load-corral HOSTS hold-get|hold-set COUNT
 *
 * The first keeps DEPTH requests on their way, each asked for by the callback
 * of an earlier one, or by the main thread. The second prints "ready", waits
 * for a line (in which the server is stopped), asks COUNT times and prints what
 * memory that took. Both print one JSON object. tests/bench/client.py runs
 * them. */
#include "client_side.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { KEYS = 1000, SIZE = 100, PATH_SIZE = 32 };

static char paths[KEYS][PATH_SIZE];
static char data[SIZE];
static bool sets, from_callbacks;
static atomic_bool stopping;
static atomic_ullong asked, answered, errors;
static sem_t room; /* posted when half of what the main thread asked for is
                      answered and it waits for that */
static unsigned long long depth;
static atomic_bool waits;

/* What does not do what it should is not measured any further. */
static void failed(void)
{
    atomic_fetch_add(&errors, 1);
    atomic_store(&stopping, true);
}

static bool ask(void)
{
    unsigned long long number =
        atomic_fetch_add_explicit(&asked, 1, memory_order_relaxed);
    const char *path = paths[number % KEYS];
    if (sets ? side_set(path, data, SIZE) : side_get(path))
        return true;
    failed();
    atomic_fetch_add(&answered, 1);
    return false;
}

/* Half of the depth at a time, so that what is measured is not how two threads
 * wake each other for each single request. */
static bool has_room(void)
{
    return atomic_load(&asked) - atomic_load(&answered) <= depth / 2;
}

void load_done(int code, size_t len)
{
    if (code != 0 || (!sets && len != SIZE))
        failed();
    if (from_callbacks &&
        !atomic_load_explicit(&stopping, memory_order_relaxed))
        (void)ask(); /* counted as an error when refused */
    atomic_fetch_add(&answered, 1);
    if (!from_callbacks && has_room() && atomic_exchange(&waits, false))
        sem_post(&room);
}

struct moment {
    double s, user_us, system_us;
    unsigned long long answered;
};

static double micros(struct timeval t)
{
    return (double)t.tv_sec * 1e6 + (double)t.tv_usec;
}

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct moment now(void)
{
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    return (struct moment){.s = now_s(),
                           .user_us = micros(usage.ru_utime),
                           .system_us = micros(usage.ru_stime),
                           .answered = atomic_load(&answered)};
}

/* Asks on from here until then, or lets the callbacks do so. */
static void run_until(double end_s)
{
    while (from_callbacks && now_s() < end_s && !atomic_load(&stopping))
        nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    while (!from_callbacks && now_s() < end_s && !atomic_load(&stopping)) {
        while (atomic_load(&asked) - atomic_load(&answered) < depth && ask())
            ;
        atomic_store(&waits, true);
        if (!has_room() || !atomic_exchange(&waits, false))
            sem_wait(&room);
    }
}

static int run(double seconds)
{
    sem_init(&room, 0, 0);
    for (unsigned i = 0; from_callbacks && i < depth; i++)
        (void)ask();
    run_until(now_s() + seconds / 4); /* to warm up */
    struct moment a = now();
    run_until(a.s + seconds);
    struct moment b = now();
    bool did = !atomic_exchange(&stopping, true);
    while (atomic_load(&answered) < atomic_load(&asked))
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    side_close();
    double n = (double)(b.answered - a.answered);
    printf("{\"client\": \"%s\", \"operations\": %.0f, \"per_second\": %.1f, "
           "\"user_us\": %.4f, \"system_us\": %.4f, \"errors\": %llu}\n",
           side_name, n, n / (b.s - a.s), (b.user_us - a.user_us) / n,
           (b.system_us - a.system_us) / n, atomic_load(&errors));
    return did ? 0 : 1;
}

static double resident_bytes(void)
{
    long pages = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    if (file == NULL || fscanf(file, "%*d %ld", &pages) != 1)
        abort();
    fclose(file);
    return (double)pages * (double)sysconf(_SC_PAGESIZE);
}

/* The library may still be busy with the last of them. */
static double settled_bytes(void)
{
    double before, after = resident_bytes();
    do {
        before = after;
        nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL);
        after = resident_bytes();
    } while (after != before);
    return after;
}

static int hold(unsigned long count)
{
    char line[16];
    double before = settled_bytes();
    puts("ready");
    fflush(stdout);
    if (fgets(line, sizeof(line), stdin) == NULL)
        return 1;
    for (unsigned long i = 0; i < count; i++)
        (void)ask();
    double each = (settled_bytes() - before) / (double)count;
    printf("{\"client\": \"%s\", \"outstanding\": %llu, \"bytes_each\": %.1f, "
           "\"errors\": %llu}\n",
           side_name, atomic_load(&asked) - atomic_load(&answered), each,
           atomic_load(&errors));
    fflush(stdout);
    _exit(atomic_load(&errors) ? 1 : 0); /* nobody would answer a close */
}

static bool make_nodes(void)
{
    if (!side_create("/client-load", NULL, 0))
        return false;
    memset(data, 'x', sizeof(data));
    for (int i = 0; i < KEYS; i++) {
        snprintf(paths[i], PATH_SIZE, "/client-load/%06d", i);
        if (!side_create(paths[i], data, SIZE))
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    bool holds = argc == 4 && strncmp(argv[2], "hold-", 5) == 0;
    if (!holds && argc != 6) {
        fprintf(stderr,
                "usage: %s HOSTS get|set DEPTH SECONDS callback|main\n"
                "       %s HOSTS hold-get|hold-set COUNT\n",
                argv[0], argv[0]);
        return 2;
    }
    unsigned long count = strtoul(argv[3], NULL, 10);
    sets = strcmp(argv[2] + (holds ? 5 : 0), "set") == 0;
    from_callbacks = !holds && strcmp(argv[5], "callback") == 0;
    if (!side_open(argv[1], count + KEYS) || !make_nodes()) {
        fprintf(stderr, "%s: no server, or it does not do\n", argv[1]);
        return 1;
    }
    if (holds)
        return hold(count);
    depth = count;
    return run(atof(argv[4]));
}
