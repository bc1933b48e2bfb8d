/* A client that uses the recipes on command, for tests/harness/recipe_agent.py.
 *
 * Usage: client-recipes HOSTS TIMEOUT_MS [base]
 *
 * Each input line is "ID COMMAND ARG...", and gets the reply "ID CODE WORD...".
 * If a command creates an object, its ID becomes the object's name. The
 * argument "-" means empty data. Callbacks print events of the form
 * "! WORD...". With "base", the program runs an event_base in its only thread.
 *
 * test_lock_contenders.py also builds it against the baseline release. */
#include <event2/event.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/client/test_recipes.h"

enum { OBJECTS_MAX = 65536, LINE_SIZE = 65536 };

struct corral *client;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t counted = PTHREAD_COND_INITIALIZER;
/* Slots are never reused, because callbacks can outlive their objects. */
static struct object objects[OBJECTS_MAX];
static _Atomic size_t objects_count;

void check(bool ok, const char *expectation)
{
    if (!ok) {
        fprintf(stderr, "client-recipes: expected %s\n", expectation);
        abort();
    }
}

void check_ok(int code, const char *operation)
{
    if (code != CORRAL_OK) {
        fprintf(stderr, "client-recipes: %s failed: %s\n", operation,
                corral_code_name(code));
        abort();
    }
}

static struct object *reserve(const char *name)
{
    struct object *object;

    pthread_mutex_lock(&mutex);
    check(objects_count < OBJECTS_MAX, "fewer objects");
    object = &objects[objects_count++];
    snprintf(object->name, sizeof(object->name), "%s", name);
    pthread_mutex_unlock(&mutex);
    return object;
}

/* Changes the object's type, and returns the previous type. */
static enum type set_type(struct object *object, enum type type)
{
    enum type previous;

    pthread_mutex_lock(&mutex);
    previous = object->type;
    object->type = type;
    pthread_mutex_unlock(&mutex);
    return previous;
}

struct object *target(const struct call *c)
{
    struct object *found = NULL;

    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < objects_count && found == NULL; i++) {
        if (objects[i].type != NONE &&
            strcmp(objects[i].name, c->args[0]) == 0) {
            found = &objects[i];
        }
    }
    pthread_mutex_unlock(&mutex);
    check(found != NULL, "the name of an object");
    return found;
}

static void drop(struct object *object)
{
    enum type type = set_type(object, NONE);

    if (type == CLAIM) {
        corral_claim_destroy(object->claim);
    } else if (type == QUEUE) {
        corral_queue_destroy(object->queue);
    } else if (type == ITEM) {
        (void)corral_item_return(object->item, NULL, NULL);
    } else if (type == BARRIER) {
        corral_double_barrier_destroy(object->barrier);
    } else if (type == MEMBER) {
        corral_member_leave(object->member);
    } else if (type == GROUP) {
        corral_group_destroy(object->group);
    } else if (type == CACHE) {
        corral_cache_destroy(object->cache);
    }
}

void on_done(void *arg, int code)
{
    struct tally *tally = arg;

    pthread_mutex_lock(&mutex);
    tally->done++;
    tally->failed += code != CORRAL_OK;
    pthread_cond_broadcast(&counted);
    pthread_mutex_unlock(&mutex);
}

void wait_done(const struct tally *tally, int count)
{
    pthread_mutex_lock(&mutex);
    while (tally->done < count) {
        pthread_cond_wait(&counted, &mutex);
    }
    pthread_mutex_unlock(&mutex);
}

size_t size(const char *data)
{
    return data == NULL || strcmp(data, "-") == 0 ? 0 : strlen(data);
}

const char *text(const void *data)
{
    return data == NULL ? "" : data;
}

static void append(struct call *c, const char *name, const void *data,
                   size_t len)
{
    fprintf(c->out, " %s=%.*s", name, (int)len, text(data));
}

void append_parts(struct call *c, struct corral_result *result)
{
    for (size_t i = 0; result != NULL && i < result->names_count; i++) {
        append(c, result->names[i], result->parts[i].data,
               result->parts[i].data_len);
    }
    corral_result_free(result);
}

enum corral_layout parse_layout(const char *name)
{
    if (strcmp(name, "kazoo-only") == 0) {
        return CORRAL_LAYOUT_KAZOO_ONLY;
    }
    return strcmp(name, "kazoo") == 0 ? CORRAL_LAYOUT_KAZOO
                                      : CORRAL_LAYOUT_CURATOR;
}

/* ---- queues -------------------------------------------------------------- */

static int do_queue(struct call *c)
{
    return corral_queue_create(client, c->args[0], &c->made->queue);
}

static int do_put(struct call *c)
{
    return corral_queue_put_wait(target(c)->queue, c->args[1], size(c->args[1]),
                                 atoi(c->args[2]));
}

/* Replies with the number of failures. */
static int do_put_many(struct call *c)
{
    struct tally tally = {0};
    int count = atoi(c->args[2]);

    for (int i = 0; i < count; i++) {
        char data[64];
        int len = snprintf(data, sizeof(data), "%s%d", c->args[1], i);

        if (corral_queue_put(target(c)->queue, data, (size_t)len,
                             atoi(c->args[3]), on_done, &tally) != CORRAL_OK) {
            on_done(&tally, CORRAL_CLOSING);
        }
    }
    wait_done(&tally, count);
    fprintf(c->out, " %d", tally.failed);
    return CORRAL_OK;
}

static int do_take(struct call *c)
{
    int code = corral_queue_take_wait(target(c)->queue, atoi(c->args[1]),
                                      &c->made->item);

    if (code == CORRAL_OK) {
        size_t len;
        const void *data = corral_item_data(c->made->item, &len);

        append(c, corral_item_name(c->made->item), data, len);
    }
    return code;
}

static void on_taken(void *arg, int code, struct corral_item *item)
{
    struct object *object = arg;
    size_t len;
    const char *data = corral_item_data(item, &len);

    object->item = item;
    set_type(object, code == CORRAL_OK ? ITEM : NONE);
    printf("! %s %s %.*s\n", object->name, corral_code_name(code), (int)len,
           text(data));
}

static void on_take_started(void *tally)
{
    on_done(tally, CORRAL_OK);
}

/* Completes once the client's thread has accepted the take, and reports the
 * result of the take as an event. */
static int do_start_take(struct call *c)
{
    struct tally started = {0};
    int code = corral_queue_take(target(c)->queue, atoi(c->args[1]), on_taken,
                                 reserve(c->id));

    if (code == CORRAL_OK) {
        corral_post(client, 0, on_take_started, &started);
        wait_done(&started, 1);
    }
    return code;
}

/* Returns the item that the first argument names. The caller must end it. */
static struct corral_item *remove_item(struct call *c)
{
    struct object *object = target(c);

    set_type(object, NONE);
    return object->item;
}

static int do_finish(struct call *c)
{
    return corral_item_finish_wait(remove_item(c));
}

static int do_return(struct call *c)
{
    return corral_item_return_wait(remove_item(c));
}

static int do_held(struct call *c)
{
    fputs(corral_item_held(target(c)->item) ? " yes" : " no", c->out);
    return CORRAL_OK;
}

static int do_count(struct call *c)
{
    fprintf(c->out, " %d", corral_queue_count_wait(target(c)->queue));
    return CORRAL_OK;
}

/* ---- barriers ------------------------------------------------------------ */

static int do_raise(struct call *c)
{
    return corral_barrier_raise_wait(client, c->args[0]);
}

static int do_lift(struct call *c)
{
    return corral_barrier_lift_wait(client, c->args[0]);
}

static int do_barrier(struct call *c)
{
    return corral_barrier_wait(client, c->args[0], atoi(c->args[1]));
}

static int do_double(struct call *c)
{
    return corral_double_barrier_create(client, c->args[0], atoi(c->args[1]),
                                        &c->made->barrier);
}

static int do_double_at_least(struct call *c)
{
    return corral_double_barrier_create_at_least(
        client, c->args[0], atoi(c->args[1]), &c->made->barrier);
}

static int do_enter(struct call *c)
{
    return corral_double_barrier_enter_wait(target(c)->barrier,
                                            atoi(c->args[1]));
}

static int do_leave(struct call *c)
{
    return corral_double_barrier_leave_wait(target(c)->barrier,
                                            atoi(c->args[1]));
}

/* ---- groups -------------------------------------------------------------- */

static void on_member(void *name, int code)
{
    printf("! %s %s\n", (const char *)name, corral_code_name(code));
}

static int do_join(struct call *c)
{
    return corral_member_join(client, c->args[0], c->args[1], c->args[2],
                              size(c->args[2]), on_member, c->made->name,
                              &c->made->member);
}

static int do_member_wait(struct call *c)
{
    return corral_member_wait(target(c)->member, atoi(c->args[1]));
}

static int do_member_set(struct call *c)
{
    return corral_member_set_wait(target(c)->member, c->args[1],
                                  size(c->args[1]));
}

static int do_members(struct call *c)
{
    struct corral_result *result = NULL;
    int code = corral_members_wait(client, c->args[0], &result);

    append_parts(c, result);
    return code;
}

static void on_group(void *arg, enum corral_member_change change,
                     const char *name, const void *data, size_t len)
{
    static const char *const texts[] = {"joined", "left", "changed", "known"};

    printf("! %s %s %s %.*s\n", (const char *)arg, texts[change],
           name == NULL ? "-" : name, (int)len, text(data));
}

static int do_group(struct call *c)
{
    return corral_group_subscribe(client, c->args[0], on_group, NULL,
                                  c->made->name, &c->made->group);
}

/* ---- counters and caches ------------------------------------------------- */

static int do_add(struct call *c)
{
    int64_t value = 0;
    int code =
        corral_counter_add_wait(client, c->args[0], parse_layout(c->args[1]),
                                atoll(c->args[2]), &value);

    fprintf(c->out, " %" PRId64, value);
    return code;
}

static void on_cache(void *arg, enum corral_cache_change change,
                     const char *path, const void *data, size_t len,
                     const struct corral_stat *stat)
{
    static const char *const texts[] = {"added", "changed", "removed", "known",
                                        "stale"};

    (void)stat;
    printf("! %s %s %s %.*s\n", (const char *)arg, texts[change],
           path == NULL ? "-" : path, (int)len, text(data));
}

static int do_cache(struct call *c)
{
    return corral_cache_create(client, c->args[0], on_cache, c->made->name,
                               &c->made->cache);
}

static int do_cache_wait(struct call *c)
{
    return corral_cache_wait(target(c)->cache, atoi(c->args[1]));
}

static int do_cache_get(struct call *c)
{
    struct corral_result *result;
    int code = corral_cache_get(target(c)->cache, c->args[1], &result);

    if (code == CORRAL_OK) {
        append(c, "data", result->data, result->data_len);
        for (size_t i = 0; i < result->names_count; i++) {
            append(c, result->names[i], "", 0);
        }
    }
    corral_result_free(result);
    return code;
}

static int do_cache_count(struct call *c)
{
    fprintf(c->out, " %zu", corral_cache_count(target(c)->cache));
    return CORRAL_OK;
}

/* ---- the client ---------------------------------------------------------- */

static void on_watch_event(void *name, const struct corral_event *event)
{
    if (event->type == CORRAL_EVENT_CHILDREN) {
        printf("! %s children\n", (const char *)name);
    }
}

static int do_watch_children(struct call *c)
{
    struct corral_watch watch = {.fn = on_watch_event, .arg = c->made->name};

    return strcmp(c->args[1], "once") == 0
               ? corral_children_wait(client, c->args[0], &watch, NULL)
               : corral_add_watch_wait(client, c->args[0],
                                       CORRAL_WATCH_PERSISTENT, &watch);
}

static int do_create(struct call *c)
{
    return corral_create_wait(client, c->args[0], NULL, 0, NULL, NULL);
}

/* Replies with the ID and the password, both in hexadecimal. */
static int do_session(struct call *c)
{
    struct corral_session session = corral_session(client);

    fprintf(c->out, " %" PRIx64 " ", (uint64_t)session.id);
    for (size_t i = 0; i < sizeof(session.password); i++) {
        fprintf(c->out, "%02x", session.password[i]);
    }
    return CORRAL_OK;
}

static int do_drop(struct call *c)
{
    drop(target(c));
    return CORRAL_OK;
}

static int do_close(struct call *c)
{
    (void)c;
    corral_close(client);
    client = NULL;
    return CORRAL_OK;
}

/* ---- the command loop ---------------------------------------------------- */

static const struct command commands[] = {
    {"queue", 1, do_queue, THREAD, QUEUE},
    {"put", 3, do_put, THREAD, NONE},
    {"put-many", 4, do_put_many, THREAD, NONE}, /* QUEUE PREFIX N PRIORITY */
    {"take", 2, do_take, THREAD, ITEM},
    {"start-take", 2, do_start_take, THREAD, NONE},
    {"finish", 1, do_finish, THREAD, NONE},
    {"return", 1, do_return, THREAD, NONE},
    {"held", 1, do_held, THREAD, NONE},
    {"count", 1, do_count, THREAD, NONE},
    {"raise", 1, do_raise, THREAD, NONE},
    {"lift", 1, do_lift, THREAD, NONE},
    {"barrier", 2, do_barrier, THREAD, NONE},
    {"double", 2, do_double, THREAD, BARRIER},
    {"double-at-least", 2, do_double_at_least, THREAD, BARRIER},
    {"enter", 2, do_enter, THREAD, NONE},
    {"leave", 2, do_leave, THREAD, NONE},
    {"join", 3, do_join, THREAD, MEMBER},
    {"member-wait", 2, do_member_wait, THREAD, NONE},
    {"member-set", 2, do_member_set, THREAD, NONE},
    {"member-leave", 1, do_drop, THREAD, NONE},
    {"members", 1, do_members, THREAD, NONE},
    {"group", 1, do_group, THREAD, GROUP},
    {"add", 3, do_add, THREAD, NONE},
    {"cache", 1, do_cache, THREAD, CACHE},
    {"cache-wait", 2, do_cache_wait, THREAD, NONE},
    {"cache-get", 2, do_cache_get, THREAD, NONE},
    {"cache-count", 1, do_cache_count, THREAD, NONE},
    {"watch-children", 2, do_watch_children, THREAD, WATCH},
    {"create", 1, do_create, INLINE, NONE},
    {"session", 0, do_session, INLINE, NONE},
    {"drop", 1, do_drop, THREAD, NONE},
    {"close", 0, do_close, INLINE, NONE},
    {0}};

static struct event_base *base;

/* Runs the call, prints the reply, and frees the call. */
static void *run(void *arg)
{
    struct call *c = arg;
    char *words;
    size_t len;
    int code;

    c->out = open_memstream(&words, &len);
    c->made = c->command->makes == NONE ? NULL : reserve(c->id);
    code = c->command->run(c);
    fclose(c->out);
    /* The mutex also shows ThreadSanitizer that this command precedes the
     * commands that are sent after its reply. */
    pthread_mutex_lock(&mutex);
    if (c->made != NULL && code == CORRAL_OK) {
        c->made->type = c->command->makes;
    }
    pthread_mutex_unlock(&mutex);
    printf("%s %s%s\n", c->id, corral_code_name(code), words);
    free(words);
    free(c);
    return NULL;
}

/* Returns the table's terminator if the name is unknown. */
static const struct command *find_command(const struct command *row,
                                          const char *name)
{
    while (row->name != NULL && strcmp(row->name, name) != 0) {
        row++;
    }
    return row;
}

static struct call *parse(const char *line)
{
    struct call *c = calloc(1, sizeof(*c) + strlen(line) + 1);
    char *name, *rest;
    int count = 0;

    c->id = strtok_r(strcpy(c->line, line), " \n", &rest);
    name = strtok_r(NULL, " \n", &rest);
    while (count < ARGS_MAX &&
           (c->args[count] = strtok_r(NULL, " \n", &rest)) != NULL) {
        count++;
    }
    c->command = find_command(commands, text(name));
    if (c->command->name == NULL) {
        c->command = find_command(lock_commands, text(name));
    }
    check(c->command->name != NULL && count >= c->command->args,
          "a known command with all its arguments");
    return c;
}

/* Starts the next command. At the end of the input, destroys all objects and
 * returns false. */
static bool start_next(void)
{
    static char line[LINE_SIZE];
    pthread_t thread;
    struct call *c;

    if (fgets(line, sizeof(line), stdin) == NULL) {
        for (size_t i = 0; i < objects_count; i++) {
            drop(&objects[i]);
        }
        return false;
    }
    c = parse(line);
    if (c->command->mode == INLINE || base != NULL) {
        run(c);
    } else {
        check(pthread_create(&thread, NULL, run, c) == 0, "a new thread");
        pthread_detach(thread);
    }
    return true;
}

static void on_closed(void *arg)
{
    (void)arg;
    event_base_loopbreak(base);
}

static void on_input(evutil_socket_t fd, short what, void *input)
{
    (void)fd;
    (void)what;
    if (!start_next()) {
        event_del(input);
        corral_close_notify(client, on_closed, NULL);
    }
}

static void run_on_base(void)
{
    struct event *input = event_new(base, STDIN_FILENO, EV_READ | EV_PERSIST,
                                    on_input, event_self_cbarg());

    /* A buffer would hide the next line from the event loop. */
    setvbuf(stdin, NULL, _IONBF, 0);
    event_add(input, NULL);
    event_base_dispatch(base);
    event_free(input);
    event_base_free(base);
}

static void on_state(void *arg, const struct corral_event *event)
{
    (void)arg;
    printf("! state %s\n", corral_state_text(event->state));
}

int main(int argc, char **argv)
{
    /* Omit the warnings, because the tests break connections on purpose. */
    struct corral_options options = {.listener = on_state,
                                     .keep_order = true,
                                     .log_level = CORRAL_LOG_ERROR};

    check(argc == 3 || argc == 4, "the arguments HOSTS TIMEOUT_MS [base]");
    options.hosts = argv[1];
    options.timeout_ms = atoi(argv[2]);
    options.base = base = argc == 4 ? event_base_new() : NULL;
    options.no_replay = getenv("NO_REPLAY") != NULL;
    options.renew_session = getenv("RENEW_SESSION") != NULL;
    setvbuf(stdout, NULL, _IOLBF, 0);
    check_ok(corral_open(&options, &client), "open");
    if (base != NULL) {
        run_on_base();
        return 0;
    }
    while (start_next()) {
    }
    corral_close(client);
    return 0;
}
