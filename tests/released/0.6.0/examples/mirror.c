/* Caches a subtree across any number of sessions, and prints each change until
 * you press Ctrl-C. With Corral servers, a new session reads only the changes
 * that the program missed.
 *
 *     cc -o mirror mirror.c $(pkg-config --cflags --libs libcorral)
 *     ./mirror 127.0.0.1:2181 /app
 *
 * To try it, suspend the program with Ctrl-Z for a minute, change /app in the
 * meantime, and then type fg. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdio.h>

static void on_cache_change(void *arg, enum corral_cache_change change,
                            const char *path, const void *data, size_t len,
                            const struct corral_stat *stat)
{
    static const char *const words[] = {"added", "changed", "removed", "known",
                                        "stale"};
    (void)arg, (void)stat;
    printf("%s %s %.*s\n", words[change], path ? path : "-", (int)len,
           data ? (const char *)data : "");
}

int main(int argc, char **argv)
{
    struct corral_options options = {.renew_session = true};
    struct corral *client = NULL;
    struct corral_cache *cache = NULL;
    sigset_t signals;
    int number;
    if (argc != 3) {
        fprintf(stderr, "usage: mirror HOSTS PATH\n");
        return 2;
    }
    options.hosts = argv[1];
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    /* Block the signals before the client's thread is created. */
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = corral_open(&options, &client);
    if (code == CORRAL_OK)
        code =
            corral_cache_create(client, argv[2], on_cache_change, NULL, &cache);
    if (code == CORRAL_OK)
        sigwait(&signals, &number);
    else
        fprintf(stderr, "%s: %s\n", corral_code_text(code), corral_reason());
    corral_cache_destroy(cache);
    corral_close(client);
    return code != CORRAL_OK;
}
