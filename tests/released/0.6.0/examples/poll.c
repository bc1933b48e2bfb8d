/* Holds a lock from the program's own poll() loop, without threads.
 *
 *     cc -o poll poll.c $(pkg-config --cflags --libs libcorral)
 *     ./poll 127.0.0.1:2181 /locks/demo
 *
 * The program holds the lock until you press Enter or the lock is lost. */
#include <corral/loop.h>
#include <corral/recipes.h>

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

/* Receives both the result of the acquisition and later events. */
static void on_lock(void *arg, int code)
{
    int *error = arg;
    if (code == CORRAL_OK)
        printf("acquired\n");
    else if (code != CORRAL_CLOSING)
        *error = code;
}

static int hold_lock(struct corral *client, struct corral_loop *loop,
                     const char *path)
{
    int error = CORRAL_OK;
    struct corral_claim_options options = {.changed = on_lock,
                                           .changed_arg = &error};
    struct corral_claim *lock;
    /* The descriptor never changes, and it also covers the client's timers. */
    struct pollfd fds[] = {{.fd = corral_loop_fd(loop), .events = POLLIN},
                           {.fd = STDIN_FILENO, .events = POLLIN}};
    int code = corral_claim_create(client, path, &options, &lock);
    if (code == CORRAL_OK)
        code = corral_claim_acquire(lock, CORRAL_WAIT_FOREVER, on_lock, &error);
    while (code == CORRAL_OK && error == CORRAL_OK && !fds[1].revents) {
        if (poll(fds, 2, -1) < 0 && errno != EINTR)
            code = CORRAL_SYSTEM_ERROR;
        else if (fds[0].revents)
            code = corral_loop_step(loop);
    }
    corral_claim_destroy(lock);
    return code ? code : error;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: poll HOSTS PATH\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options options = {.hosts = argv[1]};
    struct corral *client;
    struct corral_loop *loop;
    int code = corral_loop_open(&options, &client, &loop);
    if (code == CORRAL_OK) {
        code = hold_lock(client, loop, argv[2]);
        corral_loop_destroy(loop); /* also closes the client */
    }
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
