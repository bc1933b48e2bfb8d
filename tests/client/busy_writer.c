/* The C client of tests/harness/busy_writers.py, which describes the
 * arguments, the commands and the requests. The program uses libcorral, or
 * Apache's C client if APACHE_CLIENT is defined. */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifdef APACHE_CLIENT
#define THREADED
#include <zookeeper/zookeeper.h>
#else
#include <corral/corral.h>
#endif

enum { SESSION_TIMEOUT_MS = 40000, CONNECTIONS_MAX = 16, PATH_SIZE = 256 };
enum { NO_NODE = -101, BAD_VERSION = -103, NODE_EXISTS = -110 };
enum request_kind { CREATE, CREATE_SEQUENTIAL, SET, DELETE, SYNC, EXISTS };

struct connection {
    char name[64], host[64];
    int depth;
    void *client;
    sem_t permits; /* limits the outstanding requests to depth */
    atomic_bool failed;
    pthread_t thread;
};

struct request {
    struct connection *connection;
    long number;
};

static char root[64];
static atomic_bool stopped;

static void complete(struct request *request, int code, const char *path)
{
    struct connection *connection = request->connection;

    printf("%s.0 %ld %d %s\n", connection->name, request->number, code,
           code == 0 && path != NULL ? path : "-");
    if (code != 0 && code != NO_NODE && code != BAD_VERSION &&
        code != NODE_EXISTS) {
        connection->failed = true;
    }
    free(request);
    sem_post(&connection->permits);
}

#ifdef APACHE_CLIENT
static void *open_client(const char *host)
{
    zoo_set_debug_level(0);
    return zookeeper_init(host, NULL, SESSION_TIMEOUT_MS, NULL, NULL, 0);
}

static bool responds(void *client)
{
    return zoo_exists(client, "/", 0, NULL) == ZOK;
}

static void on_path(int code, const char *path, const void *request)
{
    complete((struct request *)request, code, path);
}

static void on_code(int code, const void *request)
{
    on_path(code, NULL, request);
}

static void on_stat(int code, const struct Stat *stat, const void *request)
{
    (void)stat;
    on_code(code, request);
}

static int submit(void *client, enum request_kind kind, const char *path,
                  struct request *request)
{
    if (kind == DELETE) {
        return zoo_adelete(client, path, -1, on_code, request);
    }
    if (kind == SET) {
        return zoo_aset(client, path, "", 0, 0, on_stat, request);
    }
    if (kind == EXISTS) {
        return zoo_aexists(client, path, 0, on_stat, request);
    }
    if (kind == SYNC) {
        return zoo_async(client, path, on_path, request);
    }
    return zoo_acreate(client, path, "", 0, &ZOO_OPEN_ACL_UNSAFE,
                       kind == CREATE ? ZOO_PERSISTENT
                                      : ZOO_PERSISTENT_SEQUENTIAL,
                       on_path, request);
}
#else
static void *open_client(const char *host)
{
    struct corral_options options = {.hosts = host,
                                     .timeout_ms = SESSION_TIMEOUT_MS,
                                     .log_level = CORRAL_LOG_ERROR};
    struct corral *client;

    return corral_open(&options, &client) == CORRAL_OK ? client : NULL;
}

static bool responds(void *client)
{
    return corral_exists_wait(client, "/", NULL, NULL) == CORRAL_OK;
}

static void on_result(void *request, const struct corral_result *result)
{
    complete(request, result->code, result->path);
}

static int submit(void *client, enum request_kind kind, const char *path,
                  struct request *request)
{
    struct corral_create_options options = {
        .kind =
            kind == CREATE ? CORRAL_PERSISTENT : CORRAL_PERSISTENT_SEQUENTIAL};

    if (kind == DELETE) {
        return corral_delete(client, path, -1, on_result, request);
    }
    if (kind == SET) {
        return corral_set(client, path, "", 0, 0, on_result, request);
    }
    if (kind == EXISTS) {
        return corral_exists(client, path, NULL, on_result, request);
    }
    if (kind == SYNC) {
        return corral_sync(client, path, on_result, request);
    }
    return corral_create(client, path, "", 0, &options, on_result, request);
}
#endif

/* Returns the kind of a request, and writes the request's path to path. */
static enum request_kind choose_request(const char *name, long number,
                                        char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/contended", root);
    switch (number % 20) {
        case 9:
            snprintf(path, PATH_SIZE, "%s/%s.0/%ld-%010ld", root, name,
                     number + 1, number / 20 * 15 + 9);
            return getenv("READS") != NULL ? EXISTS : DELETE;
        case 11:
            return CREATE;
        case 14:
            return SET;
        case 17:
            return DELETE;
        case 19:
            return SYNC;
        default:
            snprintf(path, PATH_SIZE, "%s/%s.0/%ld-", root, name, number);
            return CREATE_SEQUENTIAL;
    }
}

static void send_request(struct connection *connection, long number)
{
    struct request *request = malloc(sizeof(*request));
    char path[PATH_SIZE];
    enum request_kind kind = choose_request(connection->name, number, path);
    int code;

    if (request == NULL) {
        abort();
    }
    *request = (struct request){connection, number};
    code = submit(connection->client, kind, path, request);
    if (code != 0) {
        complete(request, code, NULL);
    }
}

static void *write_until_stopped(void *arg)
{
    struct connection *connection = arg;

    connection->failed = false;
    for (int i = 0; i < connection->depth; i++) {
        sem_post(&connection->permits);
    }
    for (long number = 0;; number++) {
        sem_wait(&connection->permits);
        if (stopped || connection->failed) {
            break;
        }
        send_request(connection, number);
    }
    for (int i = 1; i < connection->depth; i++) {
        sem_wait(&connection->permits);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    static struct connection connections[CONNECTIONS_MAX];
    int count = argc - 1;
    char line[128];

    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 0; i < count; i++) {
        struct connection *connection = &connections[i];

        if (count > CONNECTIONS_MAX ||
            sscanf(argv[i + 1], "%63[^,],%63[^,],%d", connection->name,
                   connection->host, &connection->depth) != 3 ||
            (connection->client = open_client(connection->host)) == NULL) {
            fprintf(stderr, "cannot open the connection %s\n", argv[i + 1]);
            return 2;
        }
        sem_init(&connection->permits, 0, 0);
    }
    for (;;) {
        for (int i = 0; i < count; i++) {
            while (!responds(connections[i].client)) {
                usleep(20000);
            }
        }
        puts("idle");
        if (fgets(line, sizeof(line), stdin) == NULL ||
            sscanf(line, "%63s", root) != 1) {
            return 0;
        }
        stopped = false;
        for (int i = 0; i < count; i++) {
            if (pthread_create(&connections[i].thread, NULL,
                               write_until_stopped, &connections[i]) != 0) {
                abort();
            }
        }
        if (fgets(line, sizeof(line), stdin) == NULL) {
            return 0;
        }
        stopped = true;
        for (int i = 0; i < count; i++) {
            pthread_join(connections[i].thread, NULL);
        }
    }
}
