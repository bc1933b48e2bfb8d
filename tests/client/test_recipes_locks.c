/* The commands of client-recipes for locks, semaphores and elections. */
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "tests/client/test_recipes.h"

static void on_changed(void *arg, int code)
{
    struct object *object = arg;

    check(code != CORRAL_LOST || !corral_claim_held(object->claim),
          "a lost lock not to be held");
    printf("! changed %s %s\n", object->name, corral_code_name(code));
}

static void on_acquired(void *name, int code)
{
    check(corral_on_thread(client), "a callback on the client's thread");
    printf("! acquired %s %s\n", (const char *)name, corral_code_name(code));
}

static void on_released(void *name, int code)
{
    printf("! released %s %s\n", (const char *)name, corral_code_name(code));
}

static int do_claim(struct call *c)
{
    static const char *const kinds[] = {"lock", "read", "write", "semaphore",
                                        "leader"};
    struct corral_claim_options options = {.layout = parse_layout(c->args[2]),
                                           .leases = atoi(c->args[3]),
                                           .data = c->args[4],
                                           .data_len = size(c->args[4]),
                                           .changed = on_changed,
                                           .changed_arg = c->made};

    while (strcmp(kinds[options.kind], c->args[0]) != 0) {
        check(options.kind++ != CORRAL_LEADER, "a kind of lock");
    }
    c->made->kind = options.kind;
    return corral_claim_create(client, c->args[1], &options, &c->made->claim);
}

static int do_acquire(struct call *c)
{
    struct object *object = target(c);

    return corral_claim_acquire(object->claim, atoi(c->args[1]), on_acquired,
                                object->name);
}

static int do_release(struct call *c)
{
    struct object *object = target(c);

    return corral_claim_release(object->claim, on_released, object->name);
}

static int do_claim_held(struct call *c)
{
    struct corral_claim *claim = target(c)->claim;
    bool held = corral_claim_held(claim);
    char node[512];

    corral_claim_node(claim, node, sizeof(node));
    fprintf(c->out, " %d %" PRId64 " %s", held, corral_claim_token(claim),
            node);
    return CORRAL_OK;
}

static int do_line(struct call *c)
{
    struct corral_result *result = NULL;
    int code = corral_claim_line_wait(client, c->args[0], &result);

    append_parts(c, result);
    return code;
}

/* Replies with "|DATA" for each holder, because the data can contain spaces. */
static int do_holders(struct call *c)
{
    struct corral_result *result = NULL;
    int code = corral_claim_line_wait(client, c->args[0], &result);

    fputc(' ', c->out);
    for (size_t i = 0; result != NULL && i < result->parts_count; i++) {
        const struct corral_result *part = &result->parts[i];

        if (part->number != 0) {
            fprintf(c->out, "|%.*s", (int)part->data_len, text(part->data));
        }
    }
    corral_result_free(result);
    return code;
}

static int do_revoke(struct call *c)
{
    return corral_claim_revoke_wait(client, c->args[0]);
}

static struct corral_op *guarded_op;

/* Pauses the thread that reads guarded_op until an empty line arrives. */
static void on_protected_read(int number)
{
    char byte;

    (void)number;
    (void)!write(STDOUT_FILENO, "! paused\n", strlen("! paused\n"));
    (void)!read(STDIN_FILENO, &byte, 1);
    mprotect(guarded_op, sizeof(*guarded_op), PROT_READ);
}

/* Creates a znode in a guarded multi. The library reads the operation after it
 * has checked the lock, so protecting the operation pauses the call there. */
static int do_guarded(struct call *c)
{
    struct sigaction action = {.sa_handler = on_protected_read}, before;
    bool pauses = c->args[2] != NULL;
    int code;

    guarded_op = mmap(NULL, sizeof(*guarded_op), PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    check(guarded_op != MAP_FAILED, "mmap() to succeed");
    *guarded_op =
        (struct corral_op){.type = CORRAL_OP_CREATE, .path = c->args[1]};
    sigaction(SIGSEGV, pauses ? &action : NULL, &before);
    mprotect(guarded_op, sizeof(*guarded_op), pauses ? PROT_NONE : PROT_READ);
    code =
        corral_guarded_multi_wait(target(c)->claim, NULL, guarded_op, 1, NULL);
    sigaction(SIGSEGV, &before, NULL);
    munmap(guarded_op, sizeof(*guarded_op));
    return code;
}

static void check_marks(enum corral_claim_kind kind, const char *path,
                        size_t leases)
{
    struct corral_result *marks;

    check_ok(corral_children_wait(client, path, NULL, &marks), "children");
    if (kind == CORRAL_SEMAPHORE) {
        check(marks->names_count <= leases, "no more holders than leases");
    } else if (kind == CORRAL_READ_LOCK) {
        for (size_t i = 0; i < marks->names_count; i++) {
            check(marks->names[i][0] != 'w', "no writer alongside a reader");
        }
    } else {
        check(marks->names_count == 1, "only one holder");
    }
    corral_result_free(marks);
}

/* Updates a znode that stores a count and the previous holder's token. */
static void increment_counter(const char *path, int64_t token)
{
    struct corral_result *result;
    int64_t last = 0, value = 0;
    char data[64];

    check_ok(corral_get_wait(client, path, NULL, &result), "get");
    snprintf(data, sizeof(data), "%.*s", (int)result->data_len,
             text(result->data));
    sscanf(data, "%" SCNd64 " %" SCNd64, &value, &last);
    check(token > last, "the fencing tokens to increase");
    snprintf(data, sizeof(data), "%" PRId64 " %" PRId64, value + 1, token);
    check_ok(corral_set_wait(client, path, data, strlen(data),
                             result->stat->version, NULL),
             "set");
    corral_result_free(result);
}

/* Acquires the lock repeatedly. Each holder creates a child of MARKS, and
 * checks that no conflicting holder has a child there. */
static int do_contend(struct call *c)
{
    struct corral_create_options options = {.kind =
                                                CORRAL_EPHEMERAL_SEQUENTIAL};
    struct object *lock = target(c);
    bool exclusive =
        lock->kind != CORRAL_READ_LOCK && lock->kind != CORRAL_SEMAPHORE;
    char path[512];

    snprintf(path, sizeof(path), "%s/%c-", c->args[2], exclusive ? 'w' : 'r');
    for (int i = 0; i < atoi(c->args[1]); i++) {
        struct corral_result *mark;

        check_ok(corral_claim_acquire_wait(lock->claim, -1), "acquire");
        check_ok(corral_create_wait(client, path, NULL, 0, &options, &mark),
                 "create");
        check_marks(lock->kind, c->args[2], (size_t)atoi(c->args[3]));
        if (exclusive) {
            increment_counter(c->args[4], corral_claim_token(lock->claim));
        }
        check_ok(corral_delete_wait(client, mark->path, -1), "delete");
        corral_result_free(mark);
        check(corral_claim_held(lock->claim), "the lock to remain held");
        check_ok(corral_claim_release_wait(lock->claim), "release");
    }
    return CORRAL_OK;
}

struct storm {
    pthread_t thread;
    struct corral_claim *claim;
    struct tally *tally;
    unsigned seed;
    int times, accepted;
};

static void *run_storm(void *arg)
{
    struct storm *s = arg;

    for (int i = 0; i < s->times; i++) {
        int choice = rand_r(&s->seed) % 5;

        if (choice < 2) {
            s->accepted +=
                corral_claim_acquire(s->claim, rand_r(&s->seed) % 4 - 1,
                                     on_done, s->tally) == CORRAL_OK;
        } else if (choice < 4) {
            s->accepted +=
                corral_claim_release(s->claim, on_done, s->tally) == CORRAL_OK;
        } else {
            (void)corral_claim_token(s->claim);
        }
        nanosleep(&(struct timespec){.tv_nsec = rand_r(&s->seed) % 200000},
                  NULL);
    }
    return NULL;
}

/* Uses one lock from several threads, and destroys it. Replies with the numbers
 * of accepted calls and of callbacks. */
static int do_storm(struct call *c)
{
    enum { THREADS = 4 };
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    struct storm storms[THREADS];
    struct tally tally = {0};
    struct corral_claim *claim;
    int accepted = 0;

    check_ok(corral_claim_create(client, c->args[0], &options, &claim),
             "create");
    for (unsigned i = 0; i < THREADS; i++) {
        storms[i] = (struct storm){.claim = claim,
                                   .tally = &tally,
                                   .seed = i + 1,
                                   .times = atoi(c->args[1])};
        pthread_create(&storms[i].thread, NULL, run_storm, &storms[i]);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        pthread_join(storms[i].thread, NULL);
        accepted += storms[i].accepted;
    }
    corral_claim_destroy(claim);
    fprintf(c->out, " %d %d", accepted, tally.done);
    return CORRAL_OK;
}

struct nested {
    struct corral_claim *claim;
    struct tally destroyed;
    int callbacks;
};

static void on_nested_released(void *arg, int code)
{
    struct nested *n = arg;

    check(n->destroyed.done == 0, "no callback after destroy");
    check(code == CORRAL_CLOSING, "destroy to cancel the release");
    n->callbacks++;
}

static void on_nested_acquired(void *arg, int code)
{
    struct nested *n = arg;

    check_ok(code, "acquire");
    n->callbacks++;
    check(corral_claim_acquire(n->claim, -1, NULL, NULL) ==
              CORRAL_INVALID_STATE,
          "a second acquire to fail");
    check(corral_claim_acquire_wait(n->claim, -1) == CORRAL_WOULD_DEADLOCK,
          "a wait on the client's thread to fail");
    check_ok(corral_claim_release(n->claim, on_nested_released, n), "release");
    check(!corral_claim_held(n->claim), "a released lock not to be held");
    corral_claim_destroy(n->claim);
    on_done(&n->destroyed, CORRAL_OK);
}

/* Releases and destroys a lock from its own callback. */
static int do_callbacks(struct call *c)
{
    struct corral_claim_options options = {.kind = CORRAL_LOCK};
    struct nested n = {0};
    struct corral_claim *lock;

    check_ok(corral_claim_create(client, c->args[0], &options, &n.claim),
             "create");
    check(corral_claim_release(n.claim, NULL, NULL) == CORRAL_INVALID_STATE,
          "the release of an idle lock to fail");
    check_ok(corral_claim_acquire(n.claim, -1, on_nested_acquired, &n),
             "acquire");
    wait_done(&n.destroyed, 1);
    check(n.callbacks == 2, "all callbacks before destroy returns");
    /* The znode is deleted in the background, and must not block this lock. */
    check_ok(corral_lock(client, c->args[0], &lock), "lock");
    check(corral_claim_token(lock) > 0, "a fencing token");
    corral_claim_destroy(NULL);
    return corral_unlock(lock);
}

const struct command lock_commands[] = {
    {"claim", 4, do_claim, INLINE, CLAIM}, /* KIND PATH LAYOUT LEASES [DATA] */
    {"acquire", 2, do_acquire, INLINE, NONE},
    {"release", 1, do_release, INLINE, NONE},
    {"claim-held", 1, do_claim_held, INLINE, NONE},
    {"line", 1, do_line, INLINE, NONE},
    {"holders", 1, do_holders, INLINE, NONE},
    {"revoke", 1, do_revoke, INLINE, NONE},
    {"guarded", 2, do_guarded, INLINE, NONE}, /* LOCK PATH [pause] */
    {"contend", 5, do_contend, THREAD, NONE}, /* LOCK N MARKS LEASES COUNTER */
    {"storm", 2, do_storm, THREAD, NONE},
    {"callbacks", 1, do_callbacks, THREAD, NONE},
    {0}};
