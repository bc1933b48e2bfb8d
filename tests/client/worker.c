/* The worker's life: options, sessions, the lines it writes, what it is told.
 */
#include <getopt.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "tests/client/worker.h"

enum { LINE_SIZE = 16384, CONNECT_MS = 500, INPUT_SIZE = 256, STEP_MS = 20 };

int64_t now_us(void)
{
    return clock_monotonic_us();
}

void say(struct worker *w, const char *event, const char *more, ...)
{
    static _Thread_local char line[LINE_SIZE];
    int at = snprintf(line, sizeof line,
                      "{\"t\":%" PRId64 ",\"w\":%d,\"i\":%d,\"s\":\"%llx\","
                      "\"e\":\"%s\",",
                      now_us(), w->id, w->life,
                      (unsigned long long)atomic_load(&w->session), event);
    va_list args;

    va_start(args, more);
    at += vsnprintf(line + at, sizeof line - (size_t)at, more, args);
    va_end(args);
    if (at + 3 > LINE_SIZE) {
        fprintf(stderr, "a line of %d bytes\n", at);
        abort();
    }
    memcpy(line + at, "}\n", 2);
    at += 2;
    if (write(STDOUT_FILENO, line, (size_t)at) != at) {
        perror("write");
        abort();
    }
}

void say_event(struct worker *w, const char *event)
{
    say(w, event, "\"n\":%d", w->number);
}

void say_code(struct worker *w, const char *event, int code)
{
    say(w, event, "\"n\":%d,\"code\":\"%s\"", w->number,
        corral_code_name(code));
}

bool has_bug(const struct worker *w, const char *name)
{
    return strcmp(w->bug, name) == 0;
}

int draw(struct worker *w, int bound)
{
    return (int)prng_below(&w->prng, (uint64_t)bound);
}

bool chance(struct worker *w, int percent)
{
    return draw(w, 100) < percent;
}

void rest_ms(struct worker *w, int ms)
{
    int64_t end = now_us() + ms * INT64_C(1000);

    while (!atomic_load(&w->stop)) {
        int64_t left = end - now_us();
        struct timespec part = {0};

        if (left <= 0) {
            return;
        }
        part.tv_nsec = (left < STEP_MS * 1000 ? left : STEP_MS * 1000) * 1000;
        (void)nanosleep(&part, NULL); /* looked at again */
    }
}

void die(struct worker *w)
{
    say(w, "die", "\"n\":%d", w->number);
    raise(SIGKILL);
    abort();
}

void below(const struct worker *w, const char *name, char path[PATH_SIZE])
{
    if (snprintf(path, PATH_SIZE, "%s/%s", w->path, name) >= PATH_SIZE) {
        abort();
    }
}

bool session_over(const struct worker *w)
{
    return corral_state(w->client) >= CORRAL_STATE_EXPIRED;
}

/* ---- what it is told ----------------------------------------------------- */

static void obey(struct worker *w, const char *word)
{
    if (strcmp(word, "calm") == 0) {
        atomic_store(&w->calm, true);
    } else if (strcmp(word, "dump") == 0) {
        atomic_store(&w->dump, true);
    }
}

static void *listen_input(void *arg)
{
    struct worker *w = arg;
    char word[INPUT_SIZE];

    while (fgets(word, sizeof word, stdin) != NULL) {
        word[strcspn(word, "\n")] = '\0';
        obey(w, word);
    }
    atomic_store(&w->stop, true);
    return NULL;
}

static void on_session(void *arg, const struct corral_event *event)
{
    struct worker *w = arg;

    atomic_store(&w->session, corral_session(w->client).id);
    say(w, "state", "\"state\":\"%s\"", corral_state_text(event->state));
}

/* ---- sessions ------------------------------------------------------------ */

static bool connected(struct worker *w)
{
    while (!atomic_load(&w->stop) && !session_over(w)) {
        if (corral_connect_wait(w->client, CONNECT_MS) == CORRAL_OK) {
            atomic_store(&w->session, corral_session(w->client).id);
            return true;
        }
    }
    return false;
}

static void dump_if_asked(struct worker *w)
{
    if (atomic_exchange(&w->dump, false) && w->role->dump != NULL) {
        w->role->dump(w);
    }
}

static bool one_session(struct worker *w)
{
    /* Disable the replay in half of the workers, so that the recipes' own
     * recovery is tested too. Several deliberate bugs need a connection loss.
     */
    const struct corral_options options = {.hosts = w->hosts,
                                           .timeout_ms = w->timeout_ms,
                                           .log_level = CORRAL_LOG_ERROR,
                                           .renew_session = w->renew,
                                           .no_replay =
                                               !has_bug(w, "") || w->even_seed};
    int code = corral_open(&options, &w->client);

    if (code != CORRAL_OK) {
        fprintf(stderr, "corral_open: %s\n", corral_code_text(code));
        return false;
    }
    if (corral_listen(w->client, on_session, w) == NULL) {
        abort();
    }
    if (connected(w)) {
        say(w, "session", "\"timeout\":%d", corral_timeout_ms(w->client));
        w->role->begin(w);
        while (!atomic_load(&w->stop) && !session_over(w)) {
            w->role->step(w);
            dump_if_asked(w);
        }
        say_event(w, "over");
        w->role->end(w);
    }
    corral_close(w->client);
    return true;
}

/* ---- options ------------------------------------------------------------- */

static const struct role *find_role(const char *name)
{
    const struct role *(*const find[])(const char *) = {
        claim_role, queue_role, barrier_role, group_role, partition_role};

    for (size_t i = 0; i < sizeof find / sizeof *find; i++) {
        const struct role *role = find[i](name);

        if (role != NULL) {
            return role;
        }
    }
    fprintf(stderr, "no recipe \"%s\"\n", name);
    exit(2);
}

static void set_option(struct worker *w, int option, const char *value)
{
    switch (option) {
        case 'r':
            w->role = find_role(value);
            break;
        case 'h':
            w->hosts = value;
            break;
        case 'p':
            w->path = value;
            break;
        case 'b':
            w->bug = value;
            break;
        case 'i':
            w->id = atoi(value);
            break;
        case 'l':
            w->life = atoi(value);
            break;
        case 't':
            w->timeout_ms = atoi(value);
            break;
        case 'c':
            w->count = atoi(value);
            break;
        case 's':
            prng_init(&w->prng, strtoull(value, NULL, 10));
            w->even_seed = strtoull(value, NULL, 10) % 2 == 0;
            break;
        case 'n':
            w->no_revoke = true;
            break;
        case 'e':
            w->renew = true;
            break;
        case 'y':
            w->layout = strcmp(value, "curator") == 0 ? CORRAL_LAYOUT_CURATOR
                                                      : CORRAL_LAYOUT_KAZOO;
            break;
        default:
            exit(2); /* getopt has said why */
    }
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        {"recipe", 1, NULL, 'r'},    {"hosts", 1, NULL, 'h'},
        {"path", 1, NULL, 'p'},      {"bug", 1, NULL, 'b'},
        {"id", 1, NULL, 'i'},        {"life", 1, NULL, 'l'},
        {"timeout", 1, NULL, 't'},   {"count", 1, NULL, 'c'},
        {"seed", 1, NULL, 's'},      {"layout", 1, NULL, 'y'},
        {"no-revoke", 0, NULL, 'n'}, {"renew", 0, NULL, 'e'},
        {NULL, 0, NULL, 0}};
    static struct worker w = {.bug = "", .timeout_ms = 1000, .count = 3};
    pthread_t listener;
    int option;

    prng_init(&w.prng, 1);
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        set_option(&w, option, optarg);
    }
    if (w.role == NULL || w.hosts == NULL || w.path == NULL) {
        fprintf(stderr,
                "usage: client-worker --recipe R --hosts H --path P "
                "[--id N --life N --timeout MS --count N --seed N "
                "--layout kazoo|curator --no-revoke --renew --bug NAME]\n");
        return 2;
    }
    if (pthread_create(&listener, NULL, listen_input, &w) != 0) {
        return 1;
    }
    say(&w, "start", "\"recipe\":\"%s\",\"pid\":%d", w.role->name,
        (int)getpid());
    while (!atomic_load(&w.stop) && one_session(&w)) {
    }
    (void)pthread_join(listener, NULL); /* the input has ended */
    say_event(&w, "end");
    return 0;
}
