/* Changes a znode that it watches over TLS, and exits with status 0 when both
 * the watch event and the reply have arrived. It is compiled with the source of
 * Apache's C client.
 *
 * Usage: tls-event HOSTS CA,CERT,KEY,PASSWORD TIMEOUT_MS PATH */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include <zookeeper.h>

static sem_t connected, changed;

static void on_event(zhandle_t *zh, int type, int state, const char *path,
                     void *context)
{
    (void)zh, (void)path, (void)context;
    if (type == ZOO_SESSION_EVENT && state == ZOO_CONNECTED_STATE) {
        sem_post(&connected);
    } else if (type == ZOO_CHANGED_EVENT) {
        sem_post(&changed);
    }
}

static void check(const char *operation, int code)
{
    if (code != ZOK) {
        fprintf(stderr, "%s failed: %s\n", operation, zerror(code));
        exit(1);
    }
}

int main(int argc, char **argv)
{
    zhandle_t *zh;

    if (argc != 5) {
        return 2;
    }
    sem_init(&connected, 0, 0);
    sem_init(&changed, 0, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_WARN);
    zh = zookeeper_init_ssl(argv[1], argv[2], on_event, atoi(argv[3]), NULL,
                            NULL, 0);
    check("init", zh == NULL ? ZSYSTEMERROR : ZOK);
    sem_wait(&connected);
    check("create", zoo_create(zh, argv[4], "", 0, &ZOO_OPEN_ACL_UNSAFE,
                               ZOO_PERSISTENT, NULL, 0));
    check("exists", zoo_exists(zh, argv[4], 1, NULL));
    check("set", zoo_set(zh, argv[4], "x", 1, -1));
    sem_wait(&changed);
    return 0;
}
