/* Runs a client on the program's own libevent loop, without threads or mutexes.
 *
 *     cc -o loop loop.c $(pkg-config --cflags --libs libcorral libevent_core)
 *     ./loop 127.0.0.1:2181 /counter
 *
 * Every half second, the program increments a number in a znode by
 * compare-and-set. It exits after four attempts, or when the session is
 * over. */
#include <corral/corral.h>
#include <event2/event.h>

#include <stdio.h>
#include <stdlib.h>

struct program {
    struct event_base *base;
    struct corral *client;
    const char *path;
    struct event *timer;
    int rounds;
};

static void on_closed(void *arg)
{
    event_base_loopbreak(((struct program *)arg)->base);
}

/* Starts closing the client. The event loop must keep running until on_closed()
 * is called. */
static void close_client(struct program *p)
{
    event_del(p->timer);
    corral_close_notify(p->client, on_closed, p);
}

static void on_write_done(void *arg, const struct corral_result *result)
{
    struct program *p = arg;
    if (result->code == CORRAL_CLOSING)
        return;
    /* BAD_VERSION means that another client updated the znode first. The next
     * tick tries again. */
    if (result->code)
        printf("cannot increment the counter: %s\n",
               corral_code_text(result->code));
    else
        printf("added\n");
    if (++p->rounds == 4)
        close_client(p);
}

static void on_read_done(void *arg, const struct corral_result *result)
{
    struct program *p = arg;
    char text[24];
    if (result->code && result->code != CORRAL_NO_NODE) {
        on_write_done(p, result);
        return;
    }
    snprintf(text, sizeof(text), "%.*s", (int)result->data_len,
             result->data ? (const char *)result->data : "");
    long long value = strtoll(text, NULL, 10) % 1000000;
    int len = snprintf(text, sizeof(text), "%lld", value + 1);
    if (result->code == CORRAL_OK)
        corral_set(p->client, p->path, text, (size_t)len, result->stat->version,
                   on_write_done, p);
    else
        corral_create(p->client, p->path, text, (size_t)len, NULL,
                      on_write_done, p);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct program *p = arg;
    (void)fd, (void)what;
    int code = corral_get(p->client, p->path, NULL, on_read_done, p);
    /* The session is over. A call that fails immediately never invokes its
     * callback, so shut down here. */
    if (code) {
        fprintf(stderr, "%s: %s\n", p->path, corral_code_text(code));
        close_client(p);
    }
}

int main(int argc, char **argv)
{
    struct program p = {.base = event_base_new(),
                        .path = argc > 2 ? argv[2] : "/counter"};
    struct corral_options options = {
        .hosts = argc > 1 ? argv[1] : "127.0.0.1:2181", .base = p.base};
    /* This call returns immediately and connects in the background. */
    int code = corral_open(&options, &p.client);
    if (code) {
        fprintf(stderr, "%s: %s\n", options.hosts, corral_code_text(code));
        return 1;
    }
    p.timer = event_new(p.base, -1, EV_PERSIST, on_timer, &p);
    event_add(p.timer, &(struct timeval){.tv_usec = 500000});
    event_base_dispatch(p.base);
    event_free(p.timer);
    event_base_free(p.base);
    return p.rounds == 4 ? 0 : 1;
}
