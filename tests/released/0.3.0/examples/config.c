/* Shows a node's data, and again whenever they change, until Ctrl-C: a
 * program's configuration that takes effect without a restart.
 *
 *     cc -o config config.c $(pkg-config --cflags --libs libcorral)
 *     ./config 127.0.0.1:2181 /config/web
 *
 * Each read sets a one-shot watch, so no change between two reads is missed;
 * the watch survives reconnects, and reports afterwards what changed meanwhile.
 * Only the newest data are seen, not each that ever was. */
#include <corral/corral.h>

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static struct corral *client;
static const char *path;

static void read_it(void);

static void changed(void *arg, const struct corral_event *event)
{
    (void)arg, (void)event;
    read_it();
}
static const struct corral_watch watch = {.fn = changed};

/* What a read may end with besides an answer. Asked again it waits for the next
 * connection by itself; what cannot get better ends the program. */
static void failed(int code)
{
    if (code == CORRAL_CONNECTION_LOSS) {
        read_it();
    } else if (code != CORRAL_CLOSING) {
        fprintf(stderr, "%s: %s\n", path, corral_code_text(code));
        kill(getpid(), SIGTERM); /* main waits for it */
    }
}

static void looked(void *arg, const struct corral_result *result)
{
    (void)arg;
    if (result->code == CORRAL_NO_NODE)
        printf("nothing there yet\n"); /* the watch is set all the same */
    else if (result->code == CORRAL_OK)
        read_it(); /* it was made meanwhile */
    else
        failed(result->code);
}

static void got(void *arg, const struct corral_result *result)
{
    int code = result->code;
    (void)arg;
    if (code == CORRAL_OK)
        printf("version %d: %.*s\n", result->stat->version,
               (int)result->data_len,
               result->data ? (const char *)result->data : "");
    else if (code == CORRAL_NO_NODE)
        code = corral_exists(client, path, &watch, looked, NULL);
    if (code)
        failed(code);
}

static void read_it(void)
{
    int code = corral_get(client, path, &watch, got, NULL);
    if (code)
        failed(code);
}

int main(int argc, char **argv)
{
    const char *hosts = argc > 1 ? argv[1] : "127.0.0.1:2181";
    sigset_t signals;
    int number;
    path = argc > 2 ? argv[2] : "/config";
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL); /* for the client's thread */
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = corral_connect(hosts, 10000, &client);
    if (code) {
        fprintf(stderr, "%s: %s\n", hosts, corral_code_text(code));
        return 1;
    }
    read_it();
    sigwait(&signals, &number);
    corral_close(client);
    return 0;
}
