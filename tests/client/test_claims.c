/* Claims by hand: one client, driven line by line by
 * tests/system/client/test_client_recipes.py.
 *
 *     test_claims HOSTS TIMEOUT_MS [base]
 *
 * With base there is one thread, which runs an event_base; then nothing that
 * waits can be asked. Lines:
 *
 *     new NAME KIND LAYOUT LEASES PATH [DATA]   -> new NAME CODE
 *     acquire NAME WAIT_MS                      -> ok; acquired NAME CODE
 *     release NAME                              -> ok; released NAME CODE
 *     held NAME                                 -> held NAME 0|1 TOKEN NODE
 *     guarded NAME PATH [pause]                 -> [paused;] guarded CODE
 *     create PATH                               -> create CODE
 *     destroy NAME                              -> destroyed NAME
 *     line PATH                                 -> line CODE NAME=DATA ...
 *     revoke PATH                               -> revoke CODE
 *     contend NAME TIMES MARKS LIMIT COUNTER    -> contended NAME ERRORS
 *     storm PATH TIMES                          -> stormed ERRORS
 *     callbacks PATH                            -> callbacks ERRORS
 *     session                                   -> session ID PASSWORD
 *     late                    closes the client before the claims, and ends
 *     quit
 *
 * and at any time "changed NAME CODE" and "state TEXT". */
#include <event2/event.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <corral/corral.h>
#include <corral/recipes.h>

enum { NAMED_MAX = 64, TEXT_MAX = 512 };

struct named {
    char name[32];
    enum corral_claim_kind kind;
    struct corral_claim *claim;
};

static struct corral *client;
static struct named all[NAMED_MAX];
static pthread_mutex_t out_mutex = PTHREAD_MUTEX_INITIALIZER;

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
    va_list args;

    pthread_mutex_lock(&out_mutex);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
    fflush(stdout);
    pthread_mutex_unlock(&out_mutex);
}

static void check(bool ok, const char *what)
{
    if (!ok) {
        fprintf(stderr, "test_claims: %s\n", what);
        abort();
    }
}

static struct named *find(const char *name)
{
    for (size_t i = 0; i < NAMED_MAX; i++) {
        if (strcmp(all[i].name, name) == 0) {
            return &all[i];
        }
    }
    fprintf(stderr, "test_claims: no claim %s\n", name);
    exit(2);
}

/* ---- one claim ----------------------------------------------------------- */

static void on_changed(void *arg, int code)
{
    struct named *named = arg;

    /* Nobody may be told before it is so. */
    check(code != CORRAL_LOST || !corral_claim_held(named->claim),
          "held although lost");
    say("changed %s %s", named->name, corral_code_name(code));
}

static void on_acquired(void *arg, int code)
{
    struct named *named = arg;

    check(corral_on_thread(client), "a callback on another thread");
    say("acquired %s %s", named->name, corral_code_name(code));
}

static void on_released(void *arg, int code)
{
    struct named *named = arg;

    say("released %s %s", named->name, corral_code_name(code));
}

static enum corral_claim_kind kind_of(const char *text)
{
    static const char *const kinds[] = {"lock", "read", "write", "semaphore",
                                        "leader"};

    for (int i = 0; i < 5; i++) {
        if (strcmp(text, kinds[i]) == 0) {
            return (enum corral_claim_kind)i;
        }
    }
    exit(2);
}

static enum corral_layout layout_of(const char *text)
{
    if (strcmp(text, "kazoo-only") == 0) {
        return CORRAL_LAYOUT_KAZOO_ONLY;
    }
    return strcmp(text, "curator") == 0 ? CORRAL_LAYOUT_CURATOR
                                        : CORRAL_LAYOUT_KAZOO;
}

static void do_new(char **words, int count)
{
    struct named *named = find("");
    const char *data = count > 6 ? words[6] : NULL;
    struct corral_claim_options options = {.kind = kind_of(words[2]),
                                           .layout = layout_of(words[3]),
                                           .leases = atoi(words[4]),
                                           .data = data,
                                           .data_len =
                                               data == NULL ? 0 : strlen(data),
                                           .changed = on_changed,
                                           .changed_arg = named};
    int code;

    snprintf(named->name, sizeof(named->name), "%s", words[1]);
    named->kind = options.kind;
    code = corral_claim_create(client, words[5], &options, &named->claim);
    say("new %s %s", words[1], corral_code_name(code));
    if (code != CORRAL_OK) {
        named->name[0] = '\0';
    }
}

static void do_held(struct named *named)
{
    char node[TEXT_MAX];
    bool held = corral_claim_held(named->claim);

    corral_claim_node(named->claim, node, sizeof(node));
    say("held %s %d %" PRId64 " %s", named->name, held,
        corral_claim_token(named->claim), node);
}

static void do_line(const char *path)
{
    struct corral_result *result = NULL;
    int code = corral_claim_line_wait(client, path, &result);
    char text[4096];
    size_t len = 0;

    text[0] = '\0';
    for (size_t i = 0; result != NULL && i < result->names_count; i++) {
        const struct corral_result *part = &result->parts[i];
        const char *data = part->data == NULL ? "" : part->data;

        len += (size_t)snprintf(text + len, sizeof(text) - len, " %s=%.*s",
                                result->names[i], (int)part->data_len, data);
    }
    corral_result_free(result);
    say("line %s%s", corral_code_name(code), text);
}

/* The data of those who hold, one behind the other. */
static void do_holders(const char *path)
{
    struct corral_result *result = NULL;
    int code = corral_claim_line_wait(client, path, &result);
    char text[4096] = "";
    size_t len = 0;

    for (size_t i = 0; result != NULL && i < result->parts_count; i++) {
        const struct corral_result *part = &result->parts[i];

        if (part->number != 0) {
            len +=
                (size_t)snprintf(text + len, sizeof(text) - len, "|%.*s",
                                 (int)part->data_len, (const char *)part->data);
        }
    }
    corral_result_free(result);
    say("holders %s%s", corral_code_name(code), text);
}

/* ---- guarded multis ------------------------------------------------------ */

static struct corral_op *guarded_op;

/* Pauses the thread that reads guarded_op until an empty line arrives. */
static void on_protected_read(int number)
{
    char byte;

    (void)number;
    (void)!write(STDOUT_FILENO, "paused\n", strlen("paused\n"));
    (void)!read(STDIN_FILENO, &byte, 1);
    mprotect(guarded_op, sizeof(*guarded_op), PROT_READ);
}

/* Creates path in a guarded multi. The library reads the operation after it has
 * checked the lock, so protecting the operation pauses the call at that point.
 */
static void do_guarded(struct named *named, const char *path, bool pauses)
{
    struct sigaction action = {.sa_handler = on_protected_read}, before;
    int code;

    guarded_op = mmap(NULL, sizeof(*guarded_op), PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    check(guarded_op != MAP_FAILED, "mmap");
    *guarded_op = (struct corral_op){.type = CORRAL_OP_CREATE, .path = path};
    sigaction(SIGSEGV, pauses ? &action : NULL, &before);
    mprotect(guarded_op, sizeof(*guarded_op), pauses ? PROT_NONE : PROT_READ);
    code = corral_guarded_multi_wait(named->claim, NULL, guarded_op, 1, NULL);
    sigaction(SIGSEGV, &before, NULL);
    munmap(guarded_op, sizeof(*guarded_op));
    say("guarded %s", corral_code_name(code));
}

/* ---- many hold, one after the other -------------------------------------- */

/* Who holds puts a mark where all can see it; then nobody else's mark, of those
 * that exclude one another, may be there. */
struct contest {
    struct named *named;
    int times;
    const char *marks;
    int limit; /* marks at once; of a semaphore */
    const char *counter;
    int errors;
};

static void wrong(struct contest *contest, const char *what, int code)
{
    contest->errors++;
    fprintf(stderr, "test_claims: %s: %s %s\n", contest->named->name, what,
            corral_code_name(code));
}

static int writers_among(const struct corral_result *marks)
{
    int writers = 0;

    for (size_t i = 0; i < marks->names_count; i++) {
        writers += marks->names[i][0] == 'w';
    }
    return writers;
}

static void look_at_marks(struct contest *contest)
{
    struct corral_result *marks = NULL;
    int code = corral_children_wait(client, contest->marks, NULL, &marks);

    if (code != CORRAL_OK) {
        wrong(contest, "marks", code);
    } else if (contest->named->kind == CORRAL_SEMAPHORE) {
        if (marks->names_count > (size_t)contest->limit) {
            wrong(contest, "too many hold", code);
        }
    } else if (contest->named->kind == CORRAL_READ_LOCK) {
        if (writers_among(marks) != 0) {
            wrong(contest, "a writer beside a reader", code);
        }
    } else if (marks->names_count != 1) {
        wrong(contest, "not alone", code);
    }
    corral_result_free(marks);
}

/* The counter has the token of the last who held it alone: ours is greater. */
static void count_up(struct contest *contest)
{
    struct corral_result *result = NULL;
    int code = corral_get_wait(client, contest->counter, NULL, &result);
    int64_t token = corral_claim_token(contest->named->claim);
    int64_t last = 0, value = 0;
    char text[64] = "";

    if (code != CORRAL_OK) {
        wrong(contest, "get", code);
        return;
    }
    snprintf(text, sizeof(text), "%.*s", (int)result->data_len,
             (const char *)result->data);
    sscanf(text, "%" SCNd64 " %" SCNd64, &value, &last);
    if (token <= last) {
        wrong(contest, "a token that does not grow", code);
    }
    snprintf(text, sizeof(text), "%" PRId64 " %" PRId64, value + 1, token);
    code = corral_set_wait(client, contest->counter, text, strlen(text),
                           result->stat->version, NULL);
    if (code != CORRAL_OK) {
        wrong(contest, "set", code);
    }
    corral_result_free(result);
}

static void hold_once(struct contest *contest)
{
    bool alone = contest->named->kind != CORRAL_READ_LOCK &&
                 contest->named->kind != CORRAL_SEMAPHORE;
    struct corral_create_options options = {.kind =
                                                CORRAL_EPHEMERAL_SEQUENTIAL};
    struct corral_result *made = NULL;
    char path[TEXT_MAX];
    int code = corral_claim_acquire_wait(contest->named->claim, -1);

    if (code != CORRAL_OK) {
        wrong(contest, "acquire", code);
        return;
    }
    snprintf(path, sizeof(path), "%s/%c-", contest->marks, alone ? 'w' : 'r');
    code = corral_create_wait(client, path, NULL, 0, &options, &made);
    if (code != CORRAL_OK) {
        wrong(contest, "mark", code);
    } else {
        look_at_marks(contest);
        if (alone) {
            count_up(contest);
        }
        code = corral_delete_wait(client, made->path, -1);
        if (code != CORRAL_OK) {
            wrong(contest, "unmark", code);
        }
    }
    corral_result_free(made);
    if (!corral_claim_held(contest->named->claim)) {
        wrong(contest, "not held", code);
    }
    code = corral_claim_release_wait(contest->named->claim);
    if (code != CORRAL_OK) {
        wrong(contest, "release", code);
    }
}

static void *run_contest(void *arg)
{
    struct contest *contest = arg;

    for (int i = 0; i < contest->times; i++) {
        hold_once(contest);
    }
    say("contended %s %d", contest->named->name, contest->errors);
    free((void *)(uintptr_t)contest->marks);
    free((void *)(uintptr_t)contest->counter);
    free(contest);
    return NULL;
}

static void do_contend(char **words)
{
    struct contest *contest = calloc(1, sizeof(*contest));
    pthread_t thread;

    contest->named = find(words[1]);
    contest->times = atoi(words[2]);
    contest->marks = strdup(words[3]);
    contest->limit = atoi(words[4]);
    contest->counter = strdup(words[5]);
    pthread_create(&thread, NULL, run_contest, contest);
    pthread_detach(thread);
}

/* ---- many threads, one claim --------------------------------------------- */

struct storm {
    const char *path;
    int times;
    unsigned seed;
    struct corral_claim *claim; /* shared by all */
    pthread_mutex_t *mutex;
    int *called, *asked;
};

static void on_storm(void *arg, int code)
{
    struct storm *storm = arg;

    (void)code;
    pthread_mutex_lock(storm->mutex);
    ++*storm->called;
    pthread_mutex_unlock(storm->mutex);
}

static void *run_storm(void *arg)
{
    struct storm *storm = arg;
    int asked = 0;

    for (int i = 0; i < storm->times; i++) {
        switch (rand_r(&storm->seed) % 5) {
            case 0:
            case 1:
                asked += corral_claim_acquire(storm->claim,
                                              rand_r(&storm->seed) % 4 - 1,
                                              on_storm, storm) == CORRAL_OK;
                break;
            case 2:
            case 3:
                asked += corral_claim_release(storm->claim, on_storm, storm) ==
                         CORRAL_OK;
                break;
            default:
                (void)corral_claim_token(storm->claim);
                break;
        }
        nanosleep(&(struct timespec){.tv_nsec = rand_r(&storm->seed) % 200000},
                  NULL);
    }
    pthread_mutex_lock(storm->mutex);
    *storm->asked += asked;
    pthread_mutex_unlock(storm->mutex);
    return NULL;
}

/* Each call that was accepted is called back once, whoever destroys it. */
static void do_storm(const char *path, int times)
{
    enum { THREADS = 4 };
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    struct storm storms[THREADS];
    pthread_t threads[THREADS];
    int called = 0, asked = 0;
    struct corral_claim *claim;

    check(corral_claim_create(client, path, &options, &claim) == CORRAL_OK,
          "create");
    for (int i = 0; i < THREADS; i++) {
        storms[i] = (struct storm){.path = path,
                                   .times = times,
                                   .seed = (unsigned)i + 1,
                                   .claim = claim,
                                   .mutex = &mutex,
                                   .called = &called,
                                   .asked = &asked};
        pthread_create(&threads[i], NULL, run_storm, &storms[i]);
    }
    for (int i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
    }
    corral_claim_destroy(claim);
    say("stormed %d %d", asked, called);
}

/* ---- calls from callbacks -------------------------------------------------
 */

struct inside {
    pthread_mutex_t mutex;
    pthread_cond_t cond;
    struct corral_claim *claim;
    int calls; /* of the claim, until it is destroyed */
    bool destroyed;
};

static void inside_done(void *arg, int code)
{
    struct inside *inside = arg;

    check(!inside->destroyed, "called after destroy");
    check(code == CORRAL_CLOSING, "a release that ended otherwise");
    inside->calls++;
}

static void inside_acquired(void *arg, int code)
{
    struct inside *inside = arg;

    check(code == CORRAL_OK, "acquire");
    inside->calls++;
    check(corral_claim_acquire(inside->claim, -1, NULL, NULL) ==
              CORRAL_INVALID_STATE,
          "acquired twice");
    check(corral_claim_acquire_wait(inside->claim, -1) == CORRAL_WOULD_DEADLOCK,
          "a wait on the client's thread");
    check(corral_claim_release(inside->claim, inside_done, inside) == CORRAL_OK,
          "release in a callback");
    check(!corral_claim_held(inside->claim), "held after release");
    corral_claim_destroy(inside->claim);
    pthread_mutex_lock(&inside->mutex);
    inside->destroyed = true;
    pthread_cond_signal(&inside->cond);
    pthread_mutex_unlock(&inside->mutex);
}

static void do_callbacks(const char *path)
{
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    struct inside inside = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                            .cond = PTHREAD_COND_INITIALIZER};
    struct corral_claim *lock;

    check(corral_claim_create(client, path, &options, &inside.claim) ==
              CORRAL_OK,
          "create");
    check(corral_claim_release(inside.claim, NULL, NULL) ==
              CORRAL_INVALID_STATE,
          "released what was not held");
    check(corral_claim_acquire(inside.claim, -1, inside_acquired, &inside) ==
              CORRAL_OK,
          "acquire");
    pthread_mutex_lock(&inside.mutex);
    while (!inside.destroyed) {
        pthread_cond_wait(&inside.cond, &inside.mutex);
    }
    pthread_mutex_unlock(&inside.mutex);
    check(inside.calls == 2, "not all was called back before destroy ended");
    /* The node goes in the background: the next is not kept out. */
    check(corral_lock(client, path, &lock) == CORRAL_OK, "lock");
    check(corral_claim_token(lock) > 0, "token");
    check(corral_unlock(lock) == CORRAL_OK, "unlock");
    corral_claim_destroy(NULL);
    say("callbacks 0");
}

/* ---- lines ----------------------------------------------------------------
 */

static void do_session(void)
{
    struct corral_session session = corral_session(client);
    char password[33] = "";

    for (int i = 0; i < 16; i++) {
        snprintf(password + 2 * i, 3, "%02x", session.password[i]);
    }
    say("session %" PRIx64 " %s", (uint64_t)session.id, password);
}

static void do_claim(char **words, int count)
{
    struct named *named = find(words[1]);
    int code;

    if (strcmp(words[0], "acquire") == 0 && count == 3) {
        code = corral_claim_acquire(named->claim, atoi(words[2]), on_acquired,
                                    named);
        say("%s", code == CORRAL_OK ? "ok" : corral_code_name(code));
    } else if (strcmp(words[0], "release") == 0) {
        code = corral_claim_release(named->claim, on_released, named);
        say("%s", code == CORRAL_OK ? "ok" : corral_code_name(code));
    } else if (strcmp(words[0], "held") == 0) {
        do_held(named);
    } else if (strcmp(words[0], "guarded") == 0 && count >= 3) {
        do_guarded(named, words[2], count > 3);
    } else if (strcmp(words[0], "destroy") == 0) {
        corral_claim_destroy(named->claim);
        say("destroyed %s", named->name);
        named->name[0] = '\0';
    } else {
        exit(2);
    }
}

static bool do_words(char **words, int count)
{
    if (count == 0 || strcmp(words[0], "quit") == 0) {
        return false;
    }
    if (strcmp(words[0], "late") == 0) {
        corral_close(client);
        client = NULL;
        return false;
    }
    if (strcmp(words[0], "new") == 0 && count >= 6) {
        do_new(words, count);
    } else if (strcmp(words[0], "line") == 0 && count == 2) {
        do_line(words[1]);
    } else if (strcmp(words[0], "holders") == 0 && count == 2) {
        do_holders(words[1]);
    } else if (strcmp(words[0], "create") == 0 && count == 2) {
        say("create %s", corral_code_name(corral_create_wait(
                             client, words[1], NULL, 0, NULL, NULL)));
    } else if (strcmp(words[0], "revoke") == 0 && count == 2) {
        say("revoke %s",
            corral_code_name(corral_claim_revoke_wait(client, words[1])));
    } else if (strcmp(words[0], "contend") == 0 && count == 6) {
        do_contend(words);
    } else if (strcmp(words[0], "storm") == 0 && count == 3) {
        do_storm(words[1], atoi(words[2]));
    } else if (strcmp(words[0], "callbacks") == 0 && count == 2) {
        do_callbacks(words[1]);
    } else if (strcmp(words[0], "session") == 0) {
        do_session();
    } else if (count >= 2) {
        do_claim(words, count);
    } else {
        exit(2);
    }
    return true;
}

static void on_state(void *arg, const struct corral_event *event)
{
    (void)arg;
    say("state %s", corral_state_text(event->state));
}

static bool do_line_text(char *text)
{
    char *words[8];
    char *rest = text;
    int count = 0;

    while (count < 8 && (words[count] = strtok_r(rest, " \n", &rest)) != NULL) {
        count++;
    }
    return do_words(words, count);
}

static void destroy_all(void)
{
    for (size_t i = 0; i < NAMED_MAX; i++) {
        if (all[i].name[0] != '\0') {
            corral_claim_destroy(all[i].claim);
        }
    }
}

/* ---- on an event_base ------------------------------------------------------
 */

struct based {
    struct event_base *base;
    struct event *input;
    char text[TEXT_MAX];
    size_t len;
};

static void on_closed(void *arg)
{
    struct based *based = arg;

    event_base_loopbreak(based->base);
}

static void on_input(evutil_socket_t fd, short what, void *arg)
{
    struct based *based = arg;
    ssize_t got = read(fd, based->text + based->len,
                       sizeof(based->text) - 1 - based->len);
    bool more = got > 0;
    char *end;

    (void)what;
    based->len += more ? (size_t)got : 0;
    based->text[based->len] = '\0';
    while (more && (end = strchr(based->text, '\n')) != NULL) {
        *end = '\0';
        more = do_line_text(based->text);
        based->len -= (size_t)(end + 1 - based->text);
        memmove(based->text, end + 1, based->len + 1);
    }
    if (!more) {
        event_del(based->input);
        destroy_all();
        corral_close_notify(client, on_closed, based);
    }
}

static int run_on_base(struct corral_options *options)
{
    struct based based = {.base = event_base_new()};

    options->base = based.base;
    if (corral_open(options, &client) != CORRAL_OK) {
        return 2;
    }
    based.input =
        event_new(based.base, 0, EV_READ | EV_PERSIST, on_input, &based);
    event_add(based.input, NULL);
    event_base_dispatch(based.base);
    event_free(based.input);
    event_base_free(based.base);
    return 0;
}

int main(int argc, char **argv)
{
    struct corral_options options = {0};
    char text[TEXT_MAX];

    if (argc != 3 && argc != 4) {
        fprintf(stderr, "usage: test_claims HOSTS TIMEOUT_MS [base]\n");
        return 2;
    }
    options.hosts = argv[1];
    options.timeout_ms = atoi(argv[2]);
    options.listener = on_state;
    options.log_level = CORRAL_LOG_ERROR; /* what is cut is cut on purpose */
    options.no_replay = getenv("NO_REPLAY") != NULL;
    options.renew_session = getenv("RENEW_SESSION") != NULL;
    if (argc == 4) {
        return run_on_base(&options);
    }
    if (corral_open(&options, &client) != CORRAL_OK) {
        return 2;
    }
    while (fgets(text, sizeof(text), stdin) != NULL && do_line_text(text)) {
    }
    destroy_all();
    corral_close(client);
    return 0;
}
