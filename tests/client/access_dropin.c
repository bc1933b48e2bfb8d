/* A program of zookeeper.h that connects by TLS or with SASL and looks whether
 * a megabyte comes back. Compiled for each of the drop-ins.
 *
 * Usage: access-dropin HOSTS tls CA,CERT,KEY,PASSWORD
 *        access-dropin HOSTS sasl USER PASSWORD_FILE */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <zookeeper/zookeeper.h>

enum { SIZE = 1000000 };

static char data[SIZE];
static _Atomic int state;

#ifdef THREADED
#include <semaphore.h>

static sem_t changed;

static void tell(void)
{
    sem_post(&changed);
}

static void wait_for(zhandle_t *zh, const _Atomic int *flag)
{
    (void)zh;
    while (*flag == 0) {
        sem_wait(&changed);
    }
}
#else
static void tell(void)
{
}

static void wait_for(zhandle_t *zh, const _Atomic int *flag)
{
    while (*flag == 0) {
        struct pollfd wait = {.fd = -1};
        struct timeval most;
        int interest = 0, events = 0;

        zookeeper_interest(zh, &wait.fd, &interest, &most);
        wait.events = (short)((interest & ZOOKEEPER_READ ? POLLIN : 0) |
                              (interest & ZOOKEEPER_WRITE ? POLLOUT : 0));
        if (*flag == 0) {
            poll(&wait, 1, (int)(most.tv_sec * 1000 + most.tv_usec / 1000));
        }
        events = (wait.revents & (POLLIN | POLLHUP) ? ZOOKEEPER_READ : 0) |
                 (wait.revents & POLLOUT ? ZOOKEEPER_WRITE : 0);
        zookeeper_process(zh, events);
    }
}
#endif

static void watcher(zhandle_t *zh, int type, int now, const char *path,
                    void *context)
{
    (void)zh, (void)path, (void)context;
    if (type == ZOO_SESSION_EVENT && (now == ZOO_CONNECTED_STATE || now < 0)) {
        state = now;
        tell();
    }
}

static void was_set(int code, const struct Stat *stat, const void *flag)
{
    (void)stat;
    *(_Atomic int *)(size_t)flag = code == ZOK ? 1 : code;
    tell();
}

static void was_got(int code, const char *value, int len,
                    const struct Stat *stat, const void *flag)
{
    (void)stat;
    *(_Atomic int *)(size_t)flag =
        code != ZOK                                     ? code
        : len == SIZE && memcmp(value, data, SIZE) == 0 ? 1
                                                        : 2;
    tell();
}

int main(int argc, char **argv)
{
    zhandle_t *zh = NULL;
    _Atomic int set = 0, got = 0;

#ifdef THREADED
    sem_init(&changed, 0, 0);
#endif
    zoo_set_debug_level(ZOO_LOG_LEVEL_WARN);
    memset(data, 'x', SIZE);
    if (argc == 4) {
        zh =
            zookeeper_init_ssl(argv[1], argv[3], watcher, 10000, NULL, NULL, 0);
    } else if (argc == 5) {
        zoo_sasl_params_t params = {.service = "zookeeper",
                                    .host = "zk-sasl-md5",
                                    .mechlist = "DIGEST-MD5"};
        struct sasl_callback *callbacks =
            zoo_sasl_make_basic_callbacks(argv[3], NULL, argv[4]);

        params.callbacks = callbacks;
        zh = zookeeper_init_sasl(argv[1], watcher, 10000, NULL, NULL, 0, NULL,
                                 &params);
        free(callbacks);
    }
    if (zh == NULL) {
        printf("errno %d\n", errno);
        return 1;
    }
    wait_for(zh, &state);
    printf("state %d\n", (int)state);
    if (state == ZOO_CONNECTED_STATE) {
        zoo_aset(zh, "/access", data, SIZE, -1, was_set, &set);
        wait_for(zh, &set);
        zoo_aget(zh, "/access", 0, was_got, &got);
        wait_for(zh, &got);
        printf("set %d, got %d\n", (int)set, (int)got);
    }
    zookeeper_close(zh);
    return 0;
}
