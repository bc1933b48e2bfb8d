/* The queue, with one priority and with three: everybody puts numbered items in
 * and takes them out, works on them for a while, and finishes them, gives them
 * back, or dies. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/client/worker.h"
#include "tests/client/worker_bugs.h"

enum {
    USUAL_PRIORITY = 100,
    TAKE_MS = 400,
    LOOK_MS = 5,
    RETRY_DELAY_MS = 20,
    DEATHS = 40,
    FAILS = 10, /* the percentage of finishes that fail the item instead */
    PUTS = 62   /* of a hundred steps: the queue grows */
};

static struct corral_queue *queue_of(struct worker *w)
{
    return w->state;
}

static void queue_begin(struct worker *w)
{
    struct corral_queue *queue;
    /* The limit makes every take count its attempt, but is never reached. */
    const struct corral_queue_options options = {
        .max_attempts = 1000, .retry_delay_ms = RETRY_DELAY_MS};
    int code = w->id % 2 == 0
                   ? corral_queue_open(w->client, w->path, &options, &queue)
                   : corral_queue_create(w->client, w->path, &queue);

    if (code != CORRAL_OK) {
        fprintf(stderr, "corral_queue_create: %s\n", corral_code_text(code));
        abort();
    }
    w->state = queue;
    if (has_bug(w, "stale-view")) {
        stale_view_begin(w);
    }
}

static void queue_end(struct worker *w)
{
    corral_queue_destroy(queue_of(w));
    w->state = NULL;
}

static void put(struct worker *w)
{
    char name[TEXT_SIZE];
    bool by_priority = strcmp(w->role->name, "priority") == 0;
    int priority = by_priority ? 50 * (1 + draw(w, 3)) : USUAL_PRIORITY;
    int used = has_bug(w, "one-priority") ? USUAL_PRIORITY : priority;
    int len =
        snprintf(name, sizeof name, "%d.%d.%d", w->id, w->life, w->number);
    int code;

    say(w, "put", "\"n\":%d,\"item\":\"%s\",\"priority\":%d", w->number, name,
        priority);
    if (has_bug(w, "put-twice")) {
        code = bug_put_twice(w, name, used);
    } else {
        code = corral_queue_put_wait(queue_of(w), name, (size_t)len, used);
    }
    say(w, "is-put", "\"n\":%d,\"item\":\"%s\",\"code\":\"%s\"", w->number,
        name, corral_code_name(code));
}

struct taken {
    struct corral_item *item;
    char data[TEXT_SIZE], name[TEXT_SIZE];
};

static bool look(struct worker *w, const struct taken *taken)
{
    int64_t before = now_us();
    bool held = corral_item_held(taken->item);

    say(w, "look",
        "\"n\":%d,\"item\":\"%s\",\"a\":%" PRId64 ",\"b\":%" PRId64
        ",\"held\":%s",
        w->number, taken->data, before, now_us(), held ? "true" : "false");
    return held;
}

static void work_on(struct worker *w, const struct taken *taken)
{
    bool calm = atomic_load(&w->calm);
    int ms = !calm && chance(w, 8) ? 200 + draw(w, 1500) : draw(w, 20);
    int64_t end = now_us() + ms * INT64_C(1000);

    if (!calm && draw(w, DEATHS) == 0) {
        die(w);
    }
    while (look(w, taken) && now_us() < end && !atomic_load(&w->stop)) {
        rest_ms(w, LOOK_MS);
    }
}

static void put_away(struct worker *w, struct taken *taken)
{
    bool finish = chance(w, 85);
    int code;

    say(w, finish ? "finish" : "return", "\"n\":%d,\"item\":\"%s\"", w->number,
        taken->data);
    if (!finish) {
        code = chance(w, 50) ? corral_item_return_wait(taken->item)
                             : corral_item_release_wait(taken->item);
    } else if (has_bug(w, "finish-unchecked")) {
        code = bug_finish_unchecked(w, taken->name);
        corral_item_return_wait(taken->item);
    } else if (chance(w, FAILS)) {
        /* The checker treats this like a finish, because both remove the entry.
         * Unlike a finish, this call may have taken effect after LOST. */
        code = corral_item_fail_wait(taken->item);
        code = code == CORRAL_LOST ? CORRAL_CONNECTION_LOSS : code;
    } else {
        code = corral_item_finish_wait(taken->item);
    }
    say(w, finish ? "finished" : "returned",
        "\"n\":%d,\"item\":\"%s\",\"code\":\"%s\"", w->number, taken->data,
        corral_code_name(code));
}

static void take(struct worker *w)
{
    struct taken taken = {0};
    const void *data;
    size_t len;
    int code;

    say(w, "take", "\"n\":%d", w->number);
    code = corral_queue_take_wait(queue_of(w), TAKE_MS, &taken.item);
    if (code != CORRAL_OK) {
        say_code(w, "not-taken", code);
        /* A take fails immediately while the session is presumed lost. */
        rest_ms(w, code == CORRAL_LOST ? TAKE_MS : 0);
        return;
    }
    data = corral_item_data(taken.item, &len);
    snprintf(taken.data, sizeof taken.data, "%.*s", (int)len,
             (const char *)data);
    snprintf(taken.name, sizeof taken.name, "%s", corral_item_name(taken.item));
    say(w, "taken", "\"n\":%d,\"item\":\"%s\",\"name\":\"%s\"", w->number,
        taken.data, taken.name);
    work_on(w, &taken);
    put_away(w, &taken);
}

static void queue_step(struct worker *w)
{
    w->number++;
    if (!atomic_load(&w->calm) && chance(w, PUTS)) {
        put(w);
        rest_ms(w, draw(w, 12));
    } else if (has_bug(w, "take-unmarked")) {
        bug_take_unmarked(w);
    } else if (has_bug(w, "stale-view")) {
        stale_view_take(w);
    } else {
        take(w);
    }
}

const struct role *queue_role(const char *name)
{
    static const struct role roles[] = {
        {"queue", queue_begin, queue_step, queue_end, NULL},
        {"priority", queue_begin, queue_step, queue_end, NULL}};

    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) {
        if (strcmp(name, roles[i].name) == 0) {
            return &roles[i];
        }
    }
    return NULL;
}
