/* Valid arguments for every function of the drop-in libraries. The generated
 * table of calls includes this file. */
#include <poll.h>
#include <string.h>
#include <sys/wait.h>
#include <zookeeper/zookeeper.h>

#include "api_calls.h"

static zhandle_t *shared;
static char ephemeral[64];
static void *output[64];

/* Stands in for every type of callback. */
static void ignore(void)
{
}

static void run_briefly(zhandle_t *zh)
{
#ifdef THREADED
    (void)zh;
    usleep(500);
#else
    struct pollfd socket = {.events = POLLIN};
    struct timeval wait;
    int interest;

    MUST(zookeeper_interest(zh, &socket.fd, &interest, &wait) == ZOK);
    socket.events |= (interest & ZOOKEEPER_WRITE) != 0 ? POLLOUT : 0;
    (void)poll(&socket, 1, 5);
    (void)zookeeper_process(
        zh, ((socket.revents & POLLIN) != 0 ? ZOOKEEPER_READ : 0) |
                ((socket.revents & POLLOUT) != 0 ? ZOOKEEPER_WRITE : 0));
#endif
}

static zhandle_t *new_client(void)
{
    zhandle_t *zh =
        zookeeper_init(hosts, (watcher_fn)ignore, 30000, NULL, NULL, 0);

    MUST(zh != NULL);
    while (zoo_state(zh) != ZOO_CONNECTED_STATE) {
        run_briefly(zh);
    }
    return zh;
}

static int *buffer_size(void)
{
    static int size;

    size = sizeof(output);
    return &size;
}

static const zoo_op_t *operation(void)
{
    static zoo_op_t op;

    zoo_check_op_init(&op, "/", -1);
    return &op;
}

static void keep_code(int code, const struct Stat *stat, const void *kept)
{
    (void)stat;
    __atomic_store_n((int *)kept, code, __ATOMIC_SEQ_CST);
}

static void check_session(zhandle_t *zh, const char *path)
{
    int code = 1;

    MUST(zoo_aexists(zh, path, 0, keep_code, &code) == ZOK);
    while (__atomic_load_n(&code, __ATOMIC_SEQ_CST) == 1) {
        run_briefly(zh);
    }
    MUST(code == ZOK);
}

void fixture_check(void)
{
    check_session(shared, ephemeral);
}

void fixture_open(void)
{
    shared = new_client();
    snprintf(ephemeral, sizeof(ephemeral), "%s", new_path());
    MUST(zoo_acreate(shared, ephemeral, "", 0, &ZOO_OPEN_ACL_UNSAFE,
                     ZOO_EPHEMERAL, NULL, NULL) == ZOK);
    fixture_check();
}

static void pause_thread(int code, const void *data)
{
    (void)code;
    (void)data;
    usleep(5000);
}

/* Only this completion runs on the thread that receives the replies. */
void fixture_delay_replies(void)
{
    MUST(zoo_add_auth(shared, "digest", "a:b", 3, pause_thread, NULL) == ZOK);
}

const char *fixture_reason(void)
{
    return "";
}

/* A worker process closes what it has inherited and opens its own handle. */
static void reopen_in_child(void)
{
    pid_t child = fork();
    int status;

    if (child == 0) {
        alarm(30);
        MUST(zookeeper_close(shared) == ZOK);
        fixture_open();
        MUST(zookeeper_close(shared) == ZOK);
        _exit(0);
    }
    MUST(waitpid(child, &status, 0) == child && status == 0);
}

#ifndef THREADED
/* A daemon takes a handle of libzookeeper_st with it into the child. */
static void continue_in_child(void)
{
    zhandle_t *zh = new_client();
    pid_t child = fork();
    int status;

    if (child == 0) {
        alarm(30);
        check_session(zh, "/");
        MUST(zookeeper_close(zh) == ZOK);
        _exit(0);
    }
    MUST(waitpid(child, &status, 0) == child && status == 0);
}
#endif

void fixture_special_cases(const char *mode)
{
    if (strcmp(mode, "fork") == 0) {
        reopen_in_child();
#ifndef THREADED
        continue_in_child();
#endif
    }
}
