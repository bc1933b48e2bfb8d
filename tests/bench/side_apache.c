/* Compiled against Apache's header and linked to Apache's library; with
 * LD_LIBRARY_PATH it measures the drop-in, too.
 *
 * As it comes, Apache's client resolves the servers' names each time it looks
 * at its socket. RESOLVE_SELDOM in the environment limits that to once a
 * minute, for a fair comparison. */
#include "client_side.h"

#include <semaphore.h>
#include <stdlib.h>
#include <time.h>

#define THREADED /* the header then shows the blocking calls */
#include <zookeeper/zookeeper.h>

const char *const side_name = "zookeeper";
static zhandle_t *handle;
static sem_t connected;

static void watcher(zhandle_t *zh, int type, int state, const char *path,
                    void *context)
{
    (void)zh, (void)path, (void)context;
    if (type == ZOO_SESSION_EVENT && state == ZOO_CONNECTED_STATE)
        sem_post(&connected);
}

bool side_open(const char *hosts, size_t outstanding)
{
    struct timespec deadline;
    (void)outstanding; /* no limit of its own */
    sem_init(&connected, 0, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    handle = zookeeper_init(hosts, watcher, 40000, NULL, NULL, 0);
    if (handle != NULL && getenv("RESOLVE_SELDOM") != NULL)
        zoo_set_servers_resolution_delay(handle, 60000);
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += 20;
    return handle != NULL && sem_timedwait(&connected, &deadline) == 0;
}

void side_close(void)
{
    zookeeper_close(handle);
}

bool side_create(const char *path, const void *data, size_t len)
{
    int code = zoo_create(handle, path, data, (int)len, &ZOO_OPEN_ACL_UNSAFE, 0,
                          NULL, 0);
    return code == ZOK || code == ZNODEEXISTS;
}

static void got(int code, const char *value, int len, const struct Stat *stat,
                const void *context)
{
    (void)value, (void)stat, (void)context;
    load_done(code, (size_t)len);
}

static void was_set(int code, const struct Stat *stat, const void *context)
{
    (void)stat, (void)context;
    load_done(code, 0);
}

bool side_get(const char *path)
{
    return zoo_aget(handle, path, 0, got, NULL) == ZOK;
}

bool side_set(const char *path, const void *data, size_t len)
{
    return zoo_aset(handle, path, data, (int)len, -1, was_set, NULL) == ZOK;
}
