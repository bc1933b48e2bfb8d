/* Uses a double barrier to make several processes start a task together and
 * finish it together.
 *
 *     cc -o barrier barrier.c $(pkg-config --cflags --libs libcorral)
 *     ./barrier 127.0.0.1:2181 /steps/1 3      # in three shells */
#include <corral/recipes.h>

#include <stdio.h>
#include <stdlib.h>

static int enter_and_leave(struct corral *client, const char *path, int count)
{
    struct corral_double_barrier *barrier;
    int code = corral_double_barrier_create(client, path, count, &barrier);
    if (code)
        return code;
    printf("waiting for %d participants\n", count);
    /* If this call times out, the process has not entered the barrier, and the
     * other processes do not count it. */
    code = corral_double_barrier_enter_wait(barrier, 60000);
    if (code == CORRAL_OK) {
        printf("all participants have entered\n");
        /* Do the work here. If a process crashes now, its znode is deleted with
         * its session, so the other processes stop waiting for it. */
        code = corral_double_barrier_leave_wait(barrier, 60000);
    }
    if (code == CORRAL_OK)
        printf("all participants have left\n");
    corral_double_barrier_destroy(barrier);
    return code;
}

int main(int argc, char **argv)
{
    struct corral *client;
    int count = argc == 4 ? atoi(argv[3]) : 0;
    if (count < 1) {
        fprintf(stderr, "usage: barrier HOSTS PATH COUNT\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = corral_connect(argv[1], 10000, &client);
    if (code == CORRAL_OK) {
        code = enter_and_leave(client, argv[2], count);
        corral_close(client);
    }
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
