/* Caches a subtree of feature flags in memory, and checks one flag before each
 * unit of work without contacting a server. Runs until you press Ctrl-C.
 *
 *     cc -o cache cache.c $(pkg-config --cflags --libs libcorral)
 *     ./cache 127.0.0.1:2181 /switches new-checkout
 *
 * To try it, run these commands in another shell:
 *
 *     corral create -p /switches/new-checkout on
 *     corral set /switches/new-checkout off */
#include <corral/recipes.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

static const char *const change_names[] = {
    [CORRAL_CACHE_ADDED] = "added",
    [CORRAL_CACHE_CHANGED] = "changed",
    [CORRAL_CACHE_REMOVED] = "removed",
    [CORRAL_CACHE_KNOWN] = "the cache is up to date",
    [CORRAL_CACHE_STALE] = "disconnected: the cache may be stale",
};

static void on_cache_change(void *arg, enum corral_cache_change change,
                            const char *path, const void *data, size_t len,
                            const struct corral_stat *stat)
{
    (void)arg, (void)data, (void)len, (void)stat;
    printf("%s%s%s\n", change_names[change], path ? ": " : "",
           path ? path : "");
}

static int flag_is_on(const struct corral_cache *cache, const char *path)
{
    struct corral_result *result = NULL;
    int on = corral_cache_get(cache, path, &result) == CORRAL_OK &&
             result->data_len == 2 && memcmp(result->data, "on", 2) == 0;
    corral_result_free(result);
    return on;
}

/* Checks the flag every 10 ms and prints each change, until a signal
 * arrives. */
static void poll_flag(const struct corral_cache *cache, const char *path,
                      const sigset_t *signals)
{
    const struct timespec piece = {.tv_nsec = 10000000};
    int before = -1;
    while (sigtimedwait(signals, NULL, &piece) < 0) {
        int on = flag_is_on(cache, path);
        if (on != before)
            printf("feature flag %s is %s\n", path, on ? "on" : "off");
        before = on;
    }
}

int main(int argc, char **argv)
{
    struct corral *client;
    struct corral_cache *cache;
    char path[1024];
    sigset_t signals;
    if (argc != 4) {
        fprintf(stderr, "usage: cache HOSTS PATH SWITCH\n");
        return 2;
    }
    snprintf(path, sizeof(path), "%s/%s", argv[2], argv[3]);
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    /* Block the signals before the client's thread is created. */
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options settings = {.hosts = argv[1], .renew_session = true};
    int code = corral_open(&settings, &client);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code) {
        fprintf(stderr, "%s: %s\n", argv[1], corral_code_text(code));
        corral_close(client);
        return 1;
    }
    code = corral_cache_create(client, argv[2], on_cache_change, NULL, &cache);
    if (code == CORRAL_OK)
        code = corral_cache_wait(cache, 30000);
    if (code == CORRAL_OK)
        poll_flag(cache, path, &signals);
    else
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    corral_cache_destroy(cache);
    corral_close(client);
    return code != CORRAL_OK;
}
