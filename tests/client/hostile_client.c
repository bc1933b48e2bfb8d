/* Clients that keep asking a server that cannot be trusted: for
 * test_client_hostile.py. Each request is a piece of memory that its callback
 * frees, and each watch one that its release frees, so that a second call is
 * seen by a sanitizer, and one that never comes in the counts.
 *
 *     hostile-client HOSTS SECONDS
 *
 * Ends with "ok ..." and 0, or says what is wrong and ends with 1. */
#include <corral/corral.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"

#define CLIENTS 4
#define BATCH 40
#define BATCHES_OUTSTANDING 10
#define TIMEOUT_MS 1500
#define REPLY_MAX ((uint32_t)4 << 20)
#define CLOSE_MS_MAX 4000
#define TURN_US 2000

static atomic_ulong asked, called, answered, watched, released, told, ended;

struct request {
    uint64_t mark;
};

#define MARK UINT64_C(0x600d600d600d600d)

static struct request *request(void)
{
    struct request *made = malloc(sizeof(*made));

    CHECK(made != NULL);
    made->mark = MARK;
    return made;
}

static void check_texts(const struct corral_result *result)
{
    size_t len = result->path == NULL ? 0 : strlen(result->path);

    for (size_t i = 0; i < result->names_count; i++) {
        len += strlen(result->names[i]);
    }
    for (size_t i = 0; i < result->acl_count; i++) {
        len += strlen(result->acl[i].scheme) + strlen(result->acl[i].id);
    }
    for (size_t i = 0; i < result->parts_count; i++) {
        check_texts(&result->parts[i]);
    }
    CHECK(len < UINT32_MAX);
}

static void done(void *arg, const struct corral_result *result)
{
    struct request *one = arg;

    CHECK(one->mark == MARK);
    one->mark = 0;
    free(one);
    check_texts(result);
    atomic_fetch_add(&called, 1);
    if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        atomic_fetch_add(&answered, 1);
    }
}

static void on_event(void *arg, const struct corral_event *event)
{
    struct request *one = arg;

    CHECK(one->mark == MARK);
    CHECK(event->type == CORRAL_EVENT_SESSION || event->path[0] != '\0');
    atomic_fetch_add(&told, 1);
}

static void on_release(void *arg)
{
    struct request *one = arg;

    CHECK(one->mark == MARK);
    one->mark = 0;
    free(one);
    atomic_fetch_add(&released, 1);
}

static void count(struct request *one, int code)
{
    if (code == CORRAL_OK) {
        atomic_fetch_add(&asked, 1);
    } else {
        free(one);
    }
}

static struct corral_watch watch(void)
{
    return (struct corral_watch){.fn = on_event,
                                 .arg = request(),
                                 .release = on_release,
                                 .session_events = true};
}

static void count_watch(struct corral_watch *one, int code)
{
    if (code == CORRAL_OK) {
        atomic_fetch_add(&watched, 1);
    } else {
        free(one->arg);
    }
}

static void ask_plain(struct corral *client)
{
    static const struct corral_op writes[] = {
        {.type = CORRAL_OP_CREATE, .path = "/n/m"},
        {.type = CORRAL_OP_SET, .path = "/n", .data = "d", .len = 1},
        {.type = CORRAL_OP_DELETE, .path = "/n/m", .version = -1}};
    static const struct corral_op reads[] = {
        {.type = CORRAL_OP_GET, .path = "/n"},
        {.type = CORRAL_OP_CHILDREN, .path = "/n"}};
    struct request *ones[11];

    for (size_t i = 0; i < sizeof(ones) / sizeof(ones[0]); i++) {
        ones[i] = request();
    }
    count(ones[0], corral_create(client, "/n", "d", 1, NULL, done, ones[0]));
    count(ones[1], corral_set(client, "/n", "d", 1, -1, done, ones[1]));
    count(ones[2], corral_get_acl(client, "/n", done, ones[2]));
    count(ones[3], corral_sync(client, "/n", done, ones[3]));
    count(ones[4], corral_ephemerals(client, "/", done, ones[4]));
    count(ones[5], corral_count(client, "/", done, ones[5]));
    count(ones[6], corral_whoami(client, done, ones[6]));
    count(ones[7], corral_multi(client, writes, 3, done, ones[7]));
    count(ones[8], corral_multi(client, reads, 2, done, ones[8]));
    count(ones[9], corral_make_path(client, "/p/q", done, ones[9]));
    count(ones[10], corral_delete(client, "/n", -1, done, ones[10]));
}

typedef int ask_watched_fn(struct corral *client, const char *path,
                           const struct corral_watch *watch,
                           corral_done_fn *done, void *arg);

static int add_stays(struct corral *client, const char *path,
                     const struct corral_watch *watch, corral_done_fn *done,
                     void *arg)
{
    return corral_add_watch(client, path, CORRAL_WATCH_PERSISTENT, watch, done,
                            arg);
}

static int add_recursive(struct corral *client, const char *path,
                         const struct corral_watch *watch, corral_done_fn *done,
                         void *arg)
{
    return corral_add_watch(client, path, CORRAL_WATCH_RECURSIVE, watch, done,
                            arg);
}

static void ask_watching(struct corral *client, ask_watched_fn *ask,
                         const char *path)
{
    struct request *one = request();
    struct corral_watch with = watch();
    int code = ask(client, path, &with, done, one);

    count(one, code);
    count_watch(&with, code);
}

/* The rarer ones, each now and then. */
static void ask_turn(struct corral *client, int turn)
{
    char path[32];
    struct request *one;

    (void)snprintf(path, sizeof(path), "/n%d", turn % 100);
    ask_watching(client, corral_get, path);
    ask_watching(client, corral_exists, path);
    ask_watching(client, corral_children, path);
    if (turn % 10 == 0) {
        ask_watching(client, add_stays, path);
        ask_watching(client, add_recursive, path);
    }
    if (turn % 10 == 5) {
        one = request();
        count(one, corral_remove_watches(client, path, CORRAL_WATCHES_ANY, NULL,
                                         done, one));
    }
    if (turn % 50 == 7) {
        one = request();
        count(one, corral_add_auth(client, "digest", "u:p", 3, done, one));
    }
}

static void no_log(void *arg, enum corral_log_level level, const char *line)
{
    (void)arg, (void)level;
    CHECK(strlen(line) < 4096);
}

static struct corral *opened(const char *hosts, int number)
{
    struct corral_options options = {.hosts = hosts,
                                     .timeout_ms = TIMEOUT_MS,
                                     .read_only = number == 1,
                                     .fail_fast = number == 2,
                                     .reply_size_max = REPLY_MAX,
                                     .outstanding_max =
                                         BATCH * BATCHES_OUTSTANDING,
                                     .log = no_log,
                                     .log_level = CORRAL_LOG_DEBUG};
    struct corral *client;

    CHECK(corral_open(&options, &client) == CORRAL_OK);
    return client;
}

/* Whatever the server does, it is over soon, and everything is called. */
static void closed(struct corral *client)
{
    int64_t began = clock_monotonic_ms();

    corral_close(client);
    CHECK(clock_monotonic_ms() - began < CLOSE_MS_MAX);
}

static long memory_peak_kb(void)
{
    FILE *status = fopen("/proc/self/status", "r");
    char line[256];
    long kb = -1;

    CHECK(status != NULL);
    while (fgets(line, sizeof(line), status) != NULL) {
        if (strncmp(line, "VmHWM:", 6) == 0) {
            kb = strtol(line + 6, NULL, 10);
        }
    }
    (void)fclose(status);
    return kb;
}

static void run(const char *hosts, int64_t seconds)
{
    struct corral *clients[CLIENTS];
    int64_t until = clock_monotonic_ms() + seconds * 1000;

    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = opened(hosts, i);
    }
    for (int turn = 0; clock_monotonic_ms() < until; turn++) {
        struct corral **client = &clients[turn % CLIENTS];
        enum corral_state state = corral_state(*client);

        /* An end, or once in a while without one. */
        if (state == CORRAL_STATE_EXPIRED ||
            state == CORRAL_STATE_AUTH_FAILED || turn % 1000 == 999) {
            atomic_fetch_add(&ended, 1);
            closed(*client);
            *client = opened(hosts, turn % CLIENTS);
        }
        ask_plain(*client);
        ask_turn(*client, turn);
        (void)usleep(TURN_US);
    }
    for (int i = 0; i < CLIENTS; i++) {
        closed(clients[i]);
    }
}

int main(int argc, char **argv)
{
    bool fine;

    if (argc != 3) {
        (void)fprintf(stderr, "usage: hostile-client HOSTS SECONDS\n");
        return 2;
    }
    run(argv[1], strtol(argv[2], NULL, 10));
    fine = asked == called && watched == released;
    printf("%s asked=%lu called=%lu answered=%lu watched=%lu released=%lu "
           "told=%lu ended=%lu peak_kb=%ld\n",
           fine ? "ok" : "WRONG", asked, called, answered, watched, released,
           told, ended, memory_peak_kb());
    return fine ? 0 : 1;
}
