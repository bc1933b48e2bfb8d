/* Recipes where it is tight: clients that may have few requests under way,
 * others that write to the same nodes all the time, a process that stood still.
 * Run by tests/harness/recipe_servers.py.
 *
 *     client-pressed HOSTS TEST */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <corral/corral.h>
#include <corral/recipes.h>

#define CHECK(condition)                                         \
    do {                                                         \
        if (!(condition)) {                                      \
            (void)printf("line %d: %s\n", __LINE__, #condition); \
            exit(1);                                             \
        }                                                        \
    } while (0)

static const char *hosts;
static char path[64];
static atomic_bool done;

static struct corral *connected(int timeout_ms, size_t outstanding_max)
{
    struct corral_options options = {.hosts = hosts,
                                     .timeout_ms = timeout_ms,
                                     .outstanding_max = outstanding_max};
    struct corral *client;

    CHECK(corral_open(&options, &client) == CORRAL_OK);
    CHECK(corral_connect_wait(client, 10000) == CORRAL_OK);
    return client;
}

/* ---- a semaphore that others ask for all the time ------------------------ */

static void *ask_for_it(void *client)
{
    while (!atomic_load(&done)) {
        (void)corral_claim_revoke_wait(client, path);
    }
    return NULL;
}

static void revoked_semaphore(void)
{
    enum { REVOKERS = 4, TIMES = 300 };
    const struct corral_claim_options options = {.kind = CORRAL_SEMAPHORE,
                                                 .leases = 2};
    struct corral *ours = connected(10000, 0), *theirs = connected(10000, 0);
    struct corral_claim *claim;
    pthread_t threads[REVOKERS];

    CHECK(corral_claim_create(ours, path, &options, &claim) == CORRAL_OK);
    for (int i = 0; i < REVOKERS; i++) {
        CHECK(pthread_create(&threads[i], NULL, ask_for_it, theirs) == 0);
    }
    for (int i = 0; i < TIMES; i++) {
        CHECK(corral_claim_acquire_wait(claim, 10000) == CORRAL_OK);
        CHECK(corral_claim_release_wait(claim) == CORRAL_OK);
    }
    atomic_store(&done, true);
    for (int i = 0; i < REVOKERS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    corral_claim_destroy(claim);
    corral_close(theirs);
    corral_close(ours);
}

/* ---- a queue whose consumers may ask little at once ---------------------- */

enum { ITEMS = 300, CONSUMERS = 8 };

static atomic_int holders[ITEMS], finished;

static void *consume(void *queue)
{
    struct corral_item *item;

    while (corral_queue_take_wait(queue, 1500, &item) == CORRAL_OK) {
        char text[16] = "";
        size_t len;
        const void *data = corral_item_data(item, &len);
        int number;

        CHECK(len < sizeof(text));
        memcpy(text, data, len);
        number = atoi(text);
        CHECK(atomic_fetch_add(&holders[number], 1) == 0);
        (void)usleep(2000); /* the work */
        (void)atomic_fetch_sub(&holders[number], 1);
        CHECK(corral_item_finish_wait(item) == CORRAL_OK);
        (void)atomic_fetch_add(&finished, 1);
    }
    return NULL;
}

static void narrow_queue(void)
{
    struct corral *clients[] = {connected(10000, 0), connected(10000, 5)};
    struct corral_queue *queues[2];
    pthread_t threads[CONSUMERS];

    for (int i = 0; i < 2; i++) {
        CHECK(corral_queue_create(clients[i], path, &queues[i]) == CORRAL_OK);
    }
    for (int i = 0; i < ITEMS; i++) {
        char text[16];
        int len = snprintf(text, sizeof(text), "%d", i);

        CHECK(corral_queue_put_wait(queues[0], text, (size_t)len, 100) ==
              CORRAL_OK);
    }
    for (int i = 0; i < CONSUMERS; i++) {
        CHECK(pthread_create(&threads[i], NULL, consume, queues[i % 2]) == 0);
    }
    for (int i = 0; i < CONSUMERS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    CHECK(atomic_load(&finished) == ITEMS);
    for (int i = 0; i < 2; i++) {
        corral_queue_destroy(queues[i]);
        corral_close(clients[i]);
    }
}

/* ---- caches -------------------------------------------------------------- */

enum { CHILDREN = 200 };

static char hot[80]; /* the only child of path, and the parent of many */

static void make_many(struct corral *client)
{
    CHECK(corral_make_path_wait(client, hot) == CORRAL_OK);
    for (int i = 0; i < CHILDREN; i++) {
        char child[100];

        (void)snprintf(child, sizeof(child), "%s/%d", hot, i);
        CHECK(corral_make_path_wait(client, child) == CORRAL_OK);
    }
}

static void whole_cache(struct corral *client)
{
    struct corral_cache *cache;

    CHECK(corral_cache_create(client, path, NULL, NULL, &cache) == CORRAL_OK);
    CHECK(corral_cache_wait(cache, 10000) == CORRAL_OK);
    CHECK(corral_cache_count(cache) == CHILDREN + 2);
    corral_cache_destroy(cache);
}

static void *write_hot(void *client)
{
    while (!atomic_load(&done)) {
        CHECK(corral_set_wait(client, hot, "x", 1, -1, NULL) == CORRAL_OK);
    }
    return NULL;
}

static void busy_cache(void)
{
    enum { WRITERS = 3, TIMES = 150 };
    struct corral *ours = connected(10000, 0), *theirs = connected(10000, 0);
    pthread_t threads[WRITERS];

    make_many(theirs);
    for (int i = 0; i < WRITERS; i++) {
        CHECK(pthread_create(&threads[i], NULL, write_hot, theirs) == 0);
    }
    for (int i = 0; i < TIMES; i++) {
        whole_cache(ours);
    }
    atomic_store(&done, true);
    for (int i = 0; i < WRITERS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    corral_close(theirs);
    corral_close(ours);
}

static void narrow_cache(void)
{
    struct corral *client = connected(10000, 32);

    make_many(client);
    whole_cache(client);
    corral_close(client);
}

/* ---- a member that may ask one thing at a time --------------------------- */

static void narrow_member(void)
{
    struct corral *ours = connected(10000, 1), *theirs = connected(10000, 0);
    struct corral_member *member;
    size_t left = 1;

    CHECK(corral_member_join(ours, path, "me", "", 0, NULL, NULL, &member) ==
          CORRAL_OK);
    CHECK(corral_member_wait(member, 10000) == CORRAL_OK);
    corral_member_leave(member);
    for (int i = 0; i < 500 && left > 0; i++) {
        struct corral_result *result;

        CHECK(corral_children_wait(theirs, path, NULL, &result) == CORRAL_OK);
        left = result->names_count;
        corral_result_free(result);
        (void)usleep(10000); /* polling for a condition, 5 s at most */
    }
    CHECK(left == 0);
    corral_close(theirs);
    corral_close(ours);
}

/* ---- a holder that stood still ------------------------------------------- */

/* Works on, past the end of its session, and is told when it unlocks. */
static void hold_too_long(int told)
{
    struct corral *client = connected(2000, 0);
    struct corral_claim *lock;
    struct timespec began, now;

    CHECK(corral_lock(client, path, &lock) == CORRAL_OK);
    CHECK(write(told, "x", 1) == 1);
    (void)clock_gettime(CLOCK_BOOTTIME, &began);
    do { /* awake: it must be the first to run when the process goes on */
        (void)clock_gettime(CLOCK_BOOTTIME, &now);
    } while (now.tv_sec - began.tv_sec < 4);
    CHECK(corral_unlock(lock) == CORRAL_LOST);
    exit(0);
}

static void stopped_holder(void)
{
    struct corral *client;
    struct corral_claim *lock;
    int ends[2], status;
    char byte;
    pid_t child;

    CHECK(pipe(ends) == 0);
    child = fork();
    if (child == 0) {
        hold_too_long(ends[1]);
    }
    CHECK(read(ends[0], &byte, 1) == 1);
    CHECK(kill(child, SIGSTOP) == 0);
    client = connected(2000, 0);
    CHECK(corral_lock(client, path, &lock) == CORRAL_OK);
    (void)sleep(3); /* until the child's work is over, as its clock has it */
    CHECK(kill(child, SIGCONT) == 0);
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    CHECK(corral_unlock(lock) == CORRAL_OK);
    corral_close(client);
}

int main(int argc, char **argv)
{
    static const struct test {
        const char *name;
        void (*run)(void);
    } tests[] = {
        {"revoked-semaphore", revoked_semaphore},
        {"narrow-queue", narrow_queue},
        {"busy-cache", busy_cache},
        {"narrow-cache", narrow_cache},
        {"narrow-member", narrow_member},
        {"stopped-holder", stopped_holder},
    };

    CHECK(argc == 3);
    hosts = argv[1];
    (void)snprintf(path, sizeof(path), "/pressed-%d", (int)getpid());
    (void)snprintf(hot, sizeof(hot), "%s/hot", path);
    for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++) {
        if (strcmp(argv[2], tests[i].name) == 0) {
            tests[i].run();
            return 0;
        }
    }
    (void)printf("no such test: %s\n", argv[2]);
    return 2;
}
