/* A load that verifies every result and every watch event while
 * tests/system/client/test_restarts.py restarts and kills servers.
 *
 * Each writer pipelines a fixed cycle of writes in its own subtree, so the
 * program knows which result and which event must come next. A write that is
 * applied twice or not at all changes a version or a sequence number.
 *
 * Usage: restart_load HOSTS. For each line on stdin, the program waits until
 * the fast writers have made progress, and prints "running". At the end of the
 * input, it waits for all events and prints the totals. At the first violation,
 * it exits with status 1. */
#include <corral/corral.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

/* The writers before DROP_IN use libcorral and watch all writers. SLOW writes
 * so rarely that its watchers are idle during most faults. */
enum { DROP_IN = 3, SLOW, WRITERS };
enum { WINDOW = 16, SLOW_PAUSE_MS = 700, TIMEOUT_MS = 30000 };
/* The watchers that do not write. Half of them watch only SLOW. */
enum { PASSIVE = 6, WATCHERS = DROP_IN + PASSIVE };
enum step { CREATE, CREATE_SEQUENTIAL, SET, MULTI, STEPS };
enum { EVENTS_PER_CYCLE = 6, PATH_SIZE = 64 };

struct writer {
    int index;
    struct corral *client; /* NULL for DROP_IN */
    zhandle_t *handle;
    atomic_long sent, done;
    /* The drop-in library stores the results of a multi here. */
    zoo_op_result_t results[WINDOW][3];
};

struct watcher {
    int index;
    bool only_slow;
    atomic_long events[WRITERS];
    int64_t zxid;
    _Atomic uint64_t order; /* a hash of the order of all events */
};

struct paths {
    char own[PATH_SIZE], node[PATH_SIZE], prefix[PATH_SIZE], item[PATH_SIZE];
};

static struct writer writers[WRITERS];
static struct watcher watchers[WATCHERS];
static atomic_bool stopping;
static atomic_long connections;

__attribute__((format(printf, 2, 3))) static void
require(bool condition, const char *format, ...)
{
    va_list args;

    if (!condition) {
        va_start(args, format);
        vprintf(format, args);
        va_end(args);
        puts("");
        fflush(stdout);
        _exit(1);
    }
}

static void require_ok(int code)
{
    require(code == CORRAL_OK, "a call failed: %s", corral_code_name(code));
}

static struct paths paths_of(int writer, long cycle)
{
    struct paths paths;

    snprintf(paths.own, PATH_SIZE, "/load/%d", writer);
    snprintf(paths.node, PATH_SIZE, "/load/%d/node%ld", writer, cycle);
    snprintf(paths.prefix, PATH_SIZE, "/load/%d/queue/", writer);
    snprintf(paths.item, PATH_SIZE, "/load/%d/queue/%010ld", writer, cycle);
    return paths;
}

/* ---- Writers ---- */

static void send_next(void *arg);

/* path is NULL and version is -1 if the result has no such field. */
static void check_result(struct writer *writer, int code, const char *path,
                         int32_t version)
{
    long number = writer->done, cycle = number / STEPS;
    struct paths paths = paths_of(writer->index, cycle);
    enum step step = number % STEPS;

    require(code == CORRAL_OK, "write %ld of writer %d failed: %s (%s)", number,
            writer->index, corral_code_name(code), corral_reason());
    if (step == CREATE || step == CREATE_SEQUENTIAL) {
        require(path != NULL &&
                    strcmp(path, step == CREATE ? paths.node : paths.item) == 0,
                "write %ld of writer %d created %s", number, writer->index,
                path != NULL ? path : "nothing");
    } else if (step == SET) {
        require(version == 2 * cycle + 1,
                "write %ld of writer %d returned version %d", number,
                writer->index, version);
    }
    if (writer->index == SLOW) {
        corral_post(writer->client, SLOW_PAUSE_MS, send_next, writer);
    } else {
        send_next(writer);
    }
    writer->done++;
}

static void on_result(void *arg, const struct corral_result *result)
{
    check_result(arg, result->code, result->path,
                 result->stat != NULL ? result->stat->version : -1);
}

static int send_with_libcorral(struct writer *writer, enum step step,
                               const struct paths *paths, int32_t version)
{
    const struct corral_create_options sequential = {
        .kind = CORRAL_PERSISTENT_SEQUENTIAL};
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_SET, .path = paths->own, .version = version + 1},
        {.type = CORRAL_OP_DELETE, .path = paths->node},
        {.type = CORRAL_OP_DELETE, .path = paths->item}};
    struct corral *client = writer->client;

    switch (step) {
        case CREATE:
            return corral_create(client, paths->node, "", 0, NULL, on_result,
                                 writer);
        case CREATE_SEQUENTIAL:
            return corral_create(client, paths->prefix, "", 0, &sequential,
                                 on_result, writer);
        case SET:
            return corral_set(client, paths->own, "", 0, version, on_result,
                              writer);
        default:
            return corral_multi(client, ops, 3, on_result, writer);
    }
}

static void on_path(int code, const char *path, const void *arg)
{
    check_result((void *)arg, code, path, -1);
}

static void on_stat(int code, const struct Stat *stat, const void *arg)
{
    check_result((void *)arg, code, NULL, stat != NULL ? stat->version : -1);
}

static void on_void(int code, const void *arg)
{
    check_result((void *)arg, code, NULL, -1);
}

static int send_with_drop_in(struct writer *writer, long number,
                             const struct paths *paths, int32_t version)
{
    zhandle_t *handle = writer->handle;
    zoo_op_t ops[3];

    switch (number % STEPS) {
        case CREATE:
            return zoo_acreate(handle, paths->node, "", 0, &ZOO_OPEN_ACL_UNSAFE,
                               0, on_path, writer);
        case CREATE_SEQUENTIAL:
            return zoo_acreate(handle, paths->prefix, "", 0,
                               &ZOO_OPEN_ACL_UNSAFE, ZOO_SEQUENCE, on_path,
                               writer);
        case SET:
            return zoo_aset(handle, paths->own, "", 0, version, on_stat,
                            writer);
        default:
            zoo_set_op_init(&ops[0], paths->own, "", 0, version + 1, NULL);
            zoo_delete_op_init(&ops[1], paths->node, 0);
            zoo_delete_op_init(&ops[2], paths->item, 0);
            return zoo_amulti(handle, 3, ops,
                              writer->results[number / STEPS % WINDOW], on_void,
                              writer);
    }
}

/* Runs on the thread of the writer's callbacks, and fills its window. A writer
 * stops only at the end of a cycle. */
static void send_next(void *arg)
{
    struct writer *writer = arg;
    long window = writer->index == SLOW ? 1 : WINDOW;

    do {
        long number = writer->sent;
        struct paths paths = paths_of(writer->index, number / STEPS);
        int32_t version = (int32_t)(2 * (number / STEPS));

        if (stopping && number % STEPS == 0) {
            return;
        }
        writer->sent++;
        require_ok(
            writer->index == DROP_IN
                ? send_with_drop_in(writer, number, &paths, version)
                : send_with_libcorral(writer, number % STEPS, &paths, version));
    } while (writer->sent - writer->done < window);
}

static void on_synced(int code, const char *path, const void *arg)
{
    (void)path;
    require_ok(code);
    send_next((void *)arg);
}

/* ---- Watchers ---- */

static void check_event(void *arg, const struct corral_event *event)
{
    static const enum corral_event_type types[EVENTS_PER_CYCLE] = {
        CORRAL_EVENT_CREATED, CORRAL_EVENT_CREATED, CORRAL_EVENT_DATA,
        CORRAL_EVENT_DATA,    CORRAL_EVENT_DELETED, CORRAL_EVENT_DELETED};
    struct watcher *watcher = arg;
    int writer = atoi(event->path + strlen("/load/"));
    long number = watcher->events[writer];
    struct paths paths = paths_of(writer, number / EVENTS_PER_CYCLE);
    const char *expected[EVENTS_PER_CYCLE] = {
        paths.node, paths.item, paths.own, paths.own, paths.node, paths.item};
    int at = number % EVENTS_PER_CYCLE;

    require(event->type == types[at] && strcmp(event->path, expected[at]) == 0,
            "watcher %d received %s %s instead of %s %s", watcher->index,
            corral_event_text(event->type), event->path,
            corral_event_text(types[at]), expected[at]);
    require(event->zxid >= watcher->zxid, "the zxid of watcher %d decreased",
            watcher->index);
    watcher->zxid = event->zxid;
    watcher->order = watcher->order * 1000003 + (uint64_t)event->zxid;
    watcher->events[writer]++;
}

/* Ignores gaps, because check_event() finds every event that was missed. */
static void on_event(void *arg, const struct corral_event *event)
{
    if (event->type != CORRAL_EVENT_GAP) {
        check_event(arg, event);
    }
}

static void watch(struct corral *client, int index, bool only_slow)
{
    struct paths paths = paths_of(SLOW, 0);

    watchers[index].index = index;
    watchers[index].only_slow = only_slow;
    require_ok(corral_sync_wait(client, "/"));
    require_ok(corral_add_watch_wait(
        client, only_slow ? paths.own : "/load", CORRAL_WATCH_RECURSIVE,
        &(struct corral_watch){.fn = on_event, .arg = &watchers[index]}));
}

/* ---- The main thread ---- */

static void on_state(void *arg, const struct corral_event *event)
{
    (void)arg;
    require(event->state == CORRAL_STATE_CONNECTED ||
                event->state == CORRAL_STATE_CONNECTING,
            "a client is %s", corral_state_text(event->state));
    connections += event->state == CORRAL_STATE_CONNECTED;
}

static struct corral *open_client(const char *hosts)
{
    struct corral_options options = {.hosts = hosts,
                                     .timeout_ms = TIMEOUT_MS,
                                     .listener = on_state,
                                     .log_level = CORRAL_LOG_INFO};
    struct corral *client;

    require_ok(corral_open(&options, &client));
    require_ok(corral_connect_wait(client, TIMEOUT_MS));
    return client;
}

static void start(const char *hosts)
{
    for (int i = 0; i < WRITERS; i++) {
        char queue[PATH_SIZE];

        writers[i].index = i;
        writers[i].client = i == DROP_IN ? NULL : open_client(hosts);
        snprintf(queue, sizeof(queue), "/load/%d/queue", i);
        require_ok(corral_make_path_wait(writers[0].client, queue));
    }
    for (int i = 0; i < WATCHERS; i++) {
        watch(i < DROP_IN ? writers[i].client : open_client(hosts), i,
              i >= DROP_IN + PASSIVE / 2);
    }
    for (int i = 0; i < WRITERS; i++) {
        if (i != DROP_IN) {
            corral_post(writers[i].client, 0, send_next, &writers[i]);
        }
    }
    writers[DROP_IN].handle =
        zookeeper_init(hosts, NULL, TIMEOUT_MS, NULL, NULL, 0);
    require_ok(
        zoo_async(writers[DROP_IN].handle, "/", on_synced, &writers[DROP_IN]));
}

static void await(const atomic_long *counter, long least, const char *what,
                  int index)
{
    for (int ms = 0; *counter < least; ms++) {
        require(ms < TIMEOUT_MS, "%s %d is stuck at %ld of %ld", what, index,
                (long)*counter, least);
        usleep(1000);
    }
}

static void finish(void)
{
    long cycles[WRITERS], writes = 0, events = 0;

    /* A writer that has not seen the flag yet may still begin one cycle. */
    stopping = true;
    for (int i = 0; i < WRITERS; i++) {
        do {
            cycles[i] = (writers[i].sent + STEPS - 1) / STEPS;
            await(&writers[i].done, cycles[i] * STEPS, "writer", i);
        } while (writers[i].sent != cycles[i] * STEPS);
        writes += cycles[i] * STEPS;
    }
    for (struct watcher *w = watchers; w < watchers + WATCHERS; w++) {
        for (int i = w->only_slow ? SLOW : 0; i < WRITERS; i++) {
            await(&w->events[i], cycles[i] * EVENTS_PER_CYCLE, "watcher",
                  w->index);
            events += w->events[i];
        }
    }
    for (struct watcher *w = watchers; w < watchers + WATCHERS; w++) {
        require(w->order == watchers[w->only_slow ? WATCHERS - 1 : 0].order,
                "watcher %d received the events in another order", w->index);
    }
    printf("%ld writes, %ld events, %ld connections\n", writes, events,
           (long)connections);
}

int main(int argc, char **argv)
{
    char line[16];

    require(argc == 2, "usage: restart_load HOSTS");
    setvbuf(stdout, NULL, _IOLBF, 0);
    start(argv[1]);
    while (fgets(line, sizeof(line), stdin) != NULL) {
        for (int i = 0; i < SLOW; i++) {
            await(&writers[i].done, writers[i].sent + 1, "writer", i);
        }
        puts("running");
    }
    finish();
    _exit(0); /* The clients' threads are still running. */
}
