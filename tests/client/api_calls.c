/* Calls every public function of a client library in a difficult situation.
 *
 * Usage: PROGRAM HOSTS null|fork|cancel [special]
 *
 * Prints "FUNCTION ARGUMENT RESULT REASON" for each call. The function is
 * printed first, so the last line names a call that crashes or hangs. With
 * `special`, only the fixture's special cases run. */
#include "api_calls.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define STACK_SIZE (1 << 20)
#define DEADLINE_S 30

const char *hosts;

const char *new_path(void)
{
    static char paths[16][64];
    static unsigned count;
    char *path = paths[++count % 16];

    snprintf(path, sizeof(paths[0]), "/api-%d-%u", (int)getpid(), count);
    return path;
}

struct job {
    void (*fn)(void *arg);
    void *arg;
};

static void *run_job(void *arg)
{
    const struct job *job = arg;
    int state;

    MUST(pthread_cancel(pthread_self()) == 0);
    job->fn(job->arg);
    MUST(pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &state) == 0);
    MUST(state == PTHREAD_CANCEL_ENABLE);
    return NULL;
}

bool run_canceled(void (*fn)(void *arg), void *arg)
{
    struct job job = {fn, arg};
    void *stack = mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    pthread_attr_t attributes;
    pthread_t thread;
    void *result;

    MUST(stack != MAP_FAILED && pthread_attr_init(&attributes) == 0);
    MUST(pthread_attr_setstack(&attributes, stack, STACK_SIZE) == 0);
    MUST(pthread_create(&thread, &attributes, run_job, &job) == 0);
    MUST(pthread_join(thread, &result) == 0);
    MUST(pthread_attr_destroy(&attributes) == 0);
    /* The address range stays reserved, so that any later access crashes. */
    MUST(mmap(stack, STACK_SIZE, PROT_NONE,
              MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == stack);
    return result == PTHREAD_CANCELED;
}

static void begin(const struct api_call *call, int argument, intptr_t *args)
{
    alarm(DEADLINE_S);
    printf("%s %d ", call->name, argument);
    fflush(stdout);
    call->prepare(args);
}

static void call_and_print(const struct api_call *call, const intptr_t *args)
{
    intptr_t result = call->call(args);

    printf("%jd %s\n", (intmax_t)result, fixture_reason());
    fflush(stdout);
}

static void with_nulls(const struct api_call *call)
{
    intptr_t args[ARGS_MAX];

    for (int i = 0; i < ARGS_MAX; i++) {
        if ((call->pointers >> i & 1) != 0) {
            begin(call, i, args);
            args[i] = 0;
            call_and_print(call, args);
        }
    }
}

static void in_child(const struct api_call *call)
{
    intptr_t args[ARGS_MAX];
    pid_t child;
    int status;

    begin(call, -1, args);
    child = fork();
    if (child == 0) {
        alarm(DEADLINE_S);
        call_and_print(call, args);
        _exit(0);
    }
    MUST(waitpid(child, &status, 0) == child && status == 0);
}

struct prepared {
    const struct api_call *call;
    intptr_t args[ARGS_MAX];
};

static void call_prepared(void *arg)
{
    const struct prepared *prepared = arg;

    (void)prepared->call->call(prepared->args);
}

static void while_canceled(const struct api_call *call)
{
    struct prepared prepared = {.call = call};
    bool canceled;

    begin(call, -1, prepared.args);
    fixture_delay_replies();
    canceled = run_canceled(call_prepared, &prepared);
    fixture_check();
    printf("%d\n", canceled);
}

int main(int argc, char **argv)
{
    MUST(argc == 3 || argc == 4);
    hosts = argv[1];
    alarm(DEADLINE_S);
    fixture_open();
    for (size_t i = 0; argc == 3 && i < api_calls_count; i++) {
        (strcmp(argv[2], "null") == 0   ? with_nulls
         : strcmp(argv[2], "fork") == 0 ? in_child
                                        : while_canceled)(&api_calls[i]);
    }
    fflush(stdout);
    alarm(DEADLINE_S);
    fixture_special_cases(argv[2]);
    fixture_check();
    _exit(0); /* the fixtures are still open */
}
