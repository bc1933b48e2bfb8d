/* Prints a znode's data now and whenever it changes, until you press Ctrl-C.
 * Use this pattern to reload a configuration without restarting.
 *
 *     cc -o config config.c $(pkg-config --cflags --libs libcorral)
 *     ./config 127.0.0.1:2181 /config/web
 *
 * Each read sets a one-shot watch, so a change between two reads is never
 * missed. The watch survives a reconnect or an expired session, and then
 * reports any change that happened in the meantime. The program always sees the
 * latest data, but may skip intermediate versions. */
#include <corral/corral.h>

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static struct corral *client;
static const char *path;

static void read_config(void);

static void on_config_changed(void *arg, const struct corral_event *event)
{
    (void)arg, (void)event;
    read_config();
}
static const struct corral_watch watch = {.fn = on_config_changed};

/* Handles a failed read. After a connection loss, retries the read, which waits
 * for the next connection. Exits on any permanent error. */
static void handle_read_error(int code)
{
    if (code == CORRAL_CONNECTION_LOSS) {
        read_config();
    } else if (code != CORRAL_CLOSING) {
        fprintf(stderr, "%s: %s\n", path, corral_code_text(code));
        kill(getpid(), SIGUSR1); /* main() then exits with status 1 */
    }
}

static void on_exists(void *arg, const struct corral_result *result)
{
    (void)arg;
    if (result->code == CORRAL_NO_NODE)
        printf("the znode does not exist yet\n"); /* the watch is still set */
    else if (result->code == CORRAL_OK)
        read_config(); /* the znode was created in the meantime */
    else
        handle_read_error(result->code);
}

static void on_data(void *arg, const struct corral_result *result)
{
    int code = result->code;
    (void)arg;
    if (code == CORRAL_OK)
        printf("version %d: %.*s\n", result->stat->version,
               (int)result->data_len,
               result->data ? (const char *)result->data : "");
    else if (code == CORRAL_NO_NODE)
        code = corral_exists(client, path, &watch, on_exists, NULL);
    if (code)
        handle_read_error(code);
}

static void read_config(void)
{
    int code = corral_get(client, path, &watch, on_data, NULL);
    if (code)
        handle_read_error(code);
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
    sigaddset(&signals, SIGUSR1);
    /* Block the signals before the client's thread is created. */
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options settings = {.hosts = hosts, .renew_session = true};
    int code = corral_open(&settings, &client);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code) {
        fprintf(stderr, "%s: %s\n", hosts, corral_code_text(code));
        corral_close(client);
        return 1;
    }
    read_config();
    sigwait(&signals, &number);
    corral_close(client);
    return number == SIGUSR1;
}
