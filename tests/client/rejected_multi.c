/* Sends multis that the server rejects as a whole, and prints the code that
 * Apache's C client returns for each. It is linked with Apache's library.
 *
 * Usage: rejected-multi HOSTS OPERATIONS:DATA_BYTES...
 * Operation N of each multi sets the data of the znode /N. */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include <zookeeper/zookeeper.h>

#define OPERATIONS_MAX 10001

static sem_t ready;
static int async_code;
static zoo_op_t operations[OPERATIONS_MAX];
static zoo_op_result_t results[OPERATIONS_MAX];
static char paths[OPERATIONS_MAX][16];
static char data[1 << 20];

static void on_event(zhandle_t *zh, int type, int state, const char *path,
                     void *context)
{
    (void)zh, (void)path, (void)context;
    if (type == ZOO_SESSION_EVENT &&
        (state == ZOO_CONNECTED_STATE || state == ZOO_READONLY_STATE)) {
        sem_post(&ready);
    }
}

static void on_reply(int code, const void *context)
{
    (void)context;
    async_code = code;
    sem_post(&ready);
}

int main(int argc, char **argv)
{
    zhandle_t *zh;

    sem_init(&ready, 0, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    zh = zookeeper_init(argv[1], on_event, 30000, NULL, NULL, ZOO_READONLY);
    if (zh == NULL) {
        return 1;
    }
    sem_wait(&ready);
    for (int arg = 2; arg < argc; arg++) {
        char *end;
        int count = (int)strtol(argv[arg], &end, 10);
        int bytes = (int)strtol(end + 1, NULL, 10);

        for (int i = 0; i < count; i++) {
            snprintf(paths[i], sizeof(paths[i]), "/%d", i);
            zoo_set_op_init(&operations[i], paths[i], data, bytes, -1, NULL);
        }
        printf("%d ", zoo_multi(zh, count, operations, results));
        if (zoo_amulti(zh, count, operations, results, on_reply, NULL) != ZOK) {
            return 1;
        }
        sem_wait(&ready);
        printf("%d\n", async_code);
    }
    fflush(stdout);
    _Exit(0); /* Apache's client leaks the unused results. */
}
