/* Sends the writes of availability.py with libcorral. That module describes the
 * arguments and the output. */
#include <corral/corral.h>

#include <poll.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
    SESSION_TIMEOUT_MS = 30000,
    CLIENTS_MAX = 100,
    PATH_SIZE = 128,
    NS_PER_S = 1000000000
};

struct request {
    long index;
    long long start_ns;
};

static const char value[100];
static struct corral *clients[CLIENTS_MAX];
static char paths[CLIENTS_MAX][PATH_SIZE];
static sem_t completed;

static long long now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (long long)now.tv_sec * NS_PER_S + now.tv_nsec;
}

static void sleep_until(long long due_ns)
{
    const struct timespec due = {.tv_sec = due_ns / NS_PER_S,
                                 .tv_nsec = due_ns % NS_PER_S};

    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
}

static void must(int code, const char *operation)
{
    if (code != CORRAL_OK) {
        fprintf(stderr, "cannot %s: %s\n", operation, corral_code_text(code));
        _exit(1);
    }
}

/* Prints the outcome of a request, and frees the request. */
static void complete(struct request *request, int code)
{
    printf("%ld %lld %lld %s\n", request->index, request->start_ns, now_ns(),
           code == CORRAL_OK ? "ok" : corral_code_text(code));
    free(request);
    sem_post(&completed);
}

static void on_done(void *request, const struct corral_result *result)
{
    complete(request, result->code);
}

static void send_write(long index)
{
    struct request *request = malloc(sizeof(*request));

    if (!request) {
        abort();
    }
    *request = (struct request){.index = index, .start_ns = now_ns()};
    int code = corral_set(clients[index], paths[index], value, sizeof(value),
                          -1, on_done, request);
    if (code != CORRAL_OK) {
        complete(request, code);
    }
}

int main(int argc, char **argv)
{
    const long count = argc == 5 ? strtol(argv[3], NULL, 10) : 0;
    const long rate = argc == 5 ? strtol(argv[4], NULL, 10) : 0;
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    long sent = 0;

    if (count < 1 || count > CLIENTS_MAX || rate < 1) {
        fputs("usage: libcorral-writer SERVERS PREFIX CLIENTS RATE\n", stderr);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    sem_init(&completed, 0, 0);
    for (long i = 0; i < count; i++) {
        snprintf(paths[i], PATH_SIZE, "%s%ld", argv[2], i);
        must(corral_connect(argv[1], SESSION_TIMEOUT_MS, &clients[i]),
             "connect");
        must(corral_create_wait(clients[i], paths[i], value, sizeof(value),
                                NULL, NULL),
             "create a znode");
    }
    for (long long due_ns = now_ns(); poll(&input, 1, 0) == 0; sent++) {
        due_ns += NS_PER_S / rate;
        sleep_until(due_ns);
        send_write(sent % count);
    }
    for (; sent > 0; sent--) {
        sem_wait(&completed);
    }
    for (long i = 0; i < count; i++) {
        corral_close(clients[i]);
    }
    return 0;
}
