/* Contends for many locks, with a separate session for each lock.
 *
 *   lock_holder --hosts HOSTS --path PATH [OPTION...] TIMEOUT_MS...
 *
 * The Nth session timeout belongs to the lock PATH/N. For each lock, the
 * program opens a session, acquires the lock, holds it for several timeouts,
 * releases it, closes the session and starts again. With --keep, it never
 * releases a lock. The input line "calm" makes it acquire and release each lock
 * one last time, and it exits at the end of its input. With --one-thread, all
 * clients share an event loop, which allows thousands of sessions.
 *
 * The events on standard output have the format that worker.h describes. The
 * program uses only the public API of release 0.4.0, so that the tests can
 * compile it against that release (see tests/harness/lock_holder.py). */
#include <getopt.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <corral/corral.h>
#include <corral/recipes.h>
#include <event2/event.h>

enum {
    TEXT_SIZE = 512,
    START_SPREAD_MS = 1300,
    CHECKS_PER_EVENT = 100, /* an unchanged result is rarely logged */
    HOLD_TIMEOUTS_MIN = 2,
    HOLD_TIMEOUTS_MAX = 10
};

enum phase { IDLE, CONNECTING, WAITING, HOLDING, STOPPING, CLOSING, FINISHED };

/* One call of corral_claim_held(), with the times before and after it. */
struct check {
    int64_t before_us, after_us;
    bool held;
};

struct contender {
    int lock, timeout_ms;
    int attempt; /* identifies the session and its lock handle in the events */
    enum phase phase;
    int64_t until_us; /* the end of IDLE, HOLDING or STOPPING */
    struct corral *client;
    struct corral_claim *claim;
    struct check last;
    int checks;
    bool final; /* the lock was acquired after "calm" */
    /* The callbacks set these flags on the client's thread. */
    atomic_bool acquired, failed, closed;
};

static struct {
    const char *hosts, *path;
    int id, life, check_ms, attempts;
    bool keep;
    atomic_bool calm;
    struct event_base *base; /* NULL gives each client its own thread */
} program = {.check_ms = 10};

static int64_t now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000;
}

static int64_t random_us(int min_ms, int max_ms)
{
    return (min_ms + random() % (max_ms - min_ms + 1)) * INT64_C(1000);
}

static void require(int code, const char *operation)
{
    if (code != CORRAL_OK) {
        fprintf(stderr, "cannot %s: %s\n", operation, corral_code_text(code));
        abort();
    }
}

/* Logs an event with a single write(), so that threads do not mix lines. */
__attribute__((format(printf, 3, 4))) static void
log_event(const struct contender *c, const char *event, const char *format, ...)
{
    char fields[TEXT_SIZE], line[2 * TEXT_SIZE];
    va_list args;
    int len;

    va_start(args, format);
    vsnprintf(fields, sizeof fields, format, args);
    va_end(args);
    len = snprintf(line, sizeof line,
                   "{\"t\":%" PRId64 ",\"w\":%d,\"i\":%d,\"n\":%d,"
                   "\"lock\":%d,\"e\":\"%s\",%s}\n",
                   now_us(), program.id, program.life, c->attempt, c->lock,
                   event, fields);
    if (write(STDOUT_FILENO, line, (size_t)len) != len) {
        abort();
    }
}

static void log_check(const struct contender *c, struct check check)
{
    log_event(c, "look", "\"a\":%" PRId64 ",\"b\":%" PRId64 ",\"held\":%s",
              check.before_us, check.after_us, check.held ? "true" : "false");
}

static void on_state(void *arg, const struct corral_event *event)
{
    log_event(arg, "state", "\"state\":\"%s\"",
              corral_state_text(event->state));
}

static void on_lost(void *arg, int code)
{
    log_event(arg, "lost", "\"code\":\"%s\"", corral_code_name(code));
}

static void on_acquired(void *arg, int code)
{
    struct contender *c = arg;

    if (code == CORRAL_OK) {
        /* Decide first, so that a final "got" is logged after "calm". */
        c->final = program.calm;
        log_event(c, "got", "\"token\":%" PRId64 ",\"timeout\":%d",
                  corral_claim_token(c->claim), corral_timeout_ms(c->client));
        atomic_store(&c->acquired, true);
    } else {
        log_event(c, "failed", "\"code\":\"%s\"", corral_code_name(code));
        atomic_store(&c->failed, true);
    }
}

static void on_closed(void *arg)
{
    struct contender *c = arg;

    atomic_store(&c->closed, true);
}

static void open_session(struct contender *c)
{
    /* The first host is the server that shares this program's partitions. */
    const struct corral_options options = {.hosts = program.hosts,
                                           .base = program.base,
                                           .keep_order = true,
                                           .timeout_ms = c->timeout_ms,
                                           .listener = on_state,
                                           .listener_arg = c,
                                           .log_level = CORRAL_LOG_ERROR};

    c->attempt = ++program.attempts;
    c->checks = 0;
    atomic_store(&c->acquired, false);
    atomic_store(&c->failed, false);
    atomic_store(&c->closed, false);
    require(corral_open(&options, &c->client), "open a client");
    c->phase = CONNECTING;
}

static void close_session(struct contender *c)
{
    corral_claim_destroy(c->claim);
    c->claim = NULL;
    corral_close_notify(c->client, on_closed, c);
    c->phase = CLOSING;
}

static void acquire(struct contender *c)
{
    const struct corral_claim_options options = {.changed = on_lost,
                                                 .changed_arg = c};
    char path[TEXT_SIZE];
    int code;

    snprintf(path, sizeof path, "%s/%d", program.path, c->lock);
    require(corral_claim_create(c->client, path, &options, &c->claim),
            "create a lock handle");
    log_event(c, "ask", "\"kind\":\"lock\"");
    c->phase = WAITING;
    code = corral_claim_acquire(c->claim, CORRAL_WAIT_FOREVER, on_acquired, c);
    if (code != CORRAL_OK) {
        on_acquired(c, code);
    }
}

/* Returns whether the lock is held. Logs the checks on both sides of a change,
 * because they bound the period in which the program relied on the lock. */
static bool check_lock(struct contender *c)
{
    struct check check = {.before_us = now_us()};
    bool changed;

    check.held = corral_claim_held(c->claim);
    check.after_us = now_us();
    changed = c->checks > 0 && check.held != c->last.held;
    if (changed) {
        log_check(c, c->last);
    }
    if (c->checks++ % CHECKS_PER_EVENT == 0 || changed) {
        log_check(c, check);
    }
    c->last = check;
    return check.held;
}

static void hold(struct contender *c)
{
    if (!check_lock(c)) {
        /* Act like an application that needs a third of the timeout to stop.
         * Closing the session earlier would release the lock. */
        c->phase = STOPPING;
        c->until_us = now_us() + c->timeout_ms * INT64_C(1000) / 3;
    } else if (!program.keep && (program.calm || now_us() >= c->until_us)) {
        log_check(c, c->last);
        log_event(c, "release", "\"calm\":%d", program.calm);
        close_session(c);
    }
}

static void step(struct contender *c)
{
    switch (c->phase) {
        case IDLE:
            if (now_us() >= c->until_us) {
                open_session(c);
            }
            break;
        case CONNECTING:
            if (corral_state(c->client) == CORRAL_STATE_CONNECTED) {
                acquire(c);
            } else if (corral_state(c->client) >= CORRAL_STATE_EXPIRED) {
                close_session(c);
            }
            break;
        case WAITING:
            if (atomic_load(&c->acquired)) {
                c->phase = HOLDING;
                c->until_us =
                    now_us() + random_us(HOLD_TIMEOUTS_MIN * c->timeout_ms,
                                         HOLD_TIMEOUTS_MAX * c->timeout_ms);
            } else if (atomic_load(&c->failed)) {
                close_session(c);
            }
            break;
        case HOLDING:
            hold(c);
            break;
        case STOPPING:
            (void)check_lock(c); /* a lost lock must remain lost */
            if (now_us() >= c->until_us) {
                close_session(c);
            }
            break;
        case CLOSING:
            if (atomic_load(&c->closed)) {
                c->phase = c->final ? FINISHED : IDLE;
                c->until_us = 0;
            }
            break;
        case FINISHED:
            break;
    }
}

/* Waits until the next check is due. Returns false at the end of the input. */
static bool wait_for_input(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char text[TEXT_SIZE];

    if (program.base != NULL) {
        const struct timeval pause = {program.check_ms / 1000,
                                      program.check_ms % 1000 * 1000L};

        event_base_loopexit(program.base, &pause);
        event_base_dispatch(program.base);
    }
    if (poll(&input, 1, program.base != NULL ? 0 : program.check_ms) <= 0) {
        return true;
    }
    program.calm = true; /* "calm" is the only command */
    return read(STDIN_FILENO, text, sizeof text) > 0;
}

static bool parse_options(int argc, char **argv)
{
    static const struct option options[] = {
        {"hosts", 1, NULL, 'h'}, {"path", 1, NULL, 'p'},
        {"id", 1, NULL, 'i'},    {"life", 1, NULL, 'l'},
        {"seed", 1, NULL, 's'},  {"check-ms", 1, NULL, 'c'},
        {"keep", 0, NULL, 'k'},  {"one-thread", 0, NULL, 'o'},
        {NULL, 0, NULL, 0}};
    int option;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        switch (option) {
            case 'h':
                program.hosts = optarg;
                break;
            case 'p':
                program.path = optarg;
                break;
            case 'i':
                program.id = atoi(optarg);
                break;
            case 'l':
                program.life = atoi(optarg);
                break;
            case 's':
                srandom((unsigned)strtoull(optarg, NULL, 10));
                break;
            case 'c':
                program.check_ms = atoi(optarg);
                break;
            case 'k':
                program.keep = true;
                break;
            case 'o':
                program.base = event_base_new();
                break;
            default:
                return false;
        }
    }
    return program.hosts != NULL && program.path != NULL && optind < argc;
}

int main(int argc, char **argv)
{
    struct contender *contenders;
    int count;

    if (!parse_options(argc, argv)) {
        fprintf(stderr, "usage: lock_holder --hosts HOSTS --path PATH [--id N "
                        "--life N --seed N --check-ms MS --keep --one-thread] "
                        "TIMEOUT_MS...\n");
        return 2;
    }
    count = argc - optind;
    contenders = calloc((size_t)count, sizeof *contenders);
    if (contenders == NULL) {
        abort();
    }
    for (int i = 0; i < count; i++) {
        contenders[i].lock = i;
        contenders[i].timeout_ms = atoi(argv[optind + i]);
        /* The first delay spreads the holders' pings over time. The random
         * delay spreads the locks over the competing programs. */
        contenders[i].until_us = now_us() +
                                 START_SPREAD_MS * INT64_C(1000) * i / count +
                                 random_us(0, START_SPREAD_MS);
    }
    while (wait_for_input()) {
        for (int i = 0; i < count; i++) {
            step(&contenders[i]);
        }
    }
    _exit(0); /* the threads of open clients still use the contenders */
}
