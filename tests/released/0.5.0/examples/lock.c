/* Uses a lock to ensure that only one process at a time performs a task.
 *
 *     cc -o lock lock.c $(pkg-config --cflags --libs libcorral)
 *     ./lock 127.0.0.1:2181 /locks/deploy 4
 *
 * Run it in two shells. The second process starts working when the first one
 * finishes or crashes. */
#include <corral/recipes.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Performs the work that the lock protects. A real program should send the
 * fencing token with every write to its data store. If the store rejects tokens
 * smaller than the largest that it has seen, the data is safe even if a former
 * holder was paused in the middle of a step. */
static int do_locked_work(const struct corral_claim *lock, int steps)
{
    for (int step = 1; step <= steps; step++) {
        if (!corral_claim_held(lock)) { /* a cheap, local check */
            printf("lock lost before step %d: stopping\n", step);
            return CORRAL_LOST;
        }
        printf("step %d with token 0x%" PRIx64 "\n", step,
               (uint64_t)corral_claim_token(lock));
        nanosleep(&(struct timespec){.tv_nsec = 250000000}, NULL);
    }
    return CORRAL_OK;
}

/* Runs on the client's thread as soon as the lock is lost or revoked. It only
 * prints a message, because do_locked_work() checks the lock before each step.
 */
static void on_lock_change(void *arg, int code)
{
    (void)arg;
    fprintf(stderr, "lock state changed: %s\n", corral_code_text(code));
}

static int run_with_lock(struct corral *client, const char *path, int steps)
{
    struct corral_claim_options options = {
        .kind = CORRAL_LOCK,
        .data = "examples/lock", /* shown to operators by `corral contenders` */
        .data_len = strlen("examples/lock"),
        .changed = on_lock_change,
    };
    struct corral_claim *lock;
    int code = corral_claim_create(client, path, &options, &lock);
    if (code)
        return code;
    code = corral_claim_acquire_wait(lock, 60000);
    if (code == CORRAL_OK) {
        printf("held\n");
        code = do_locked_work(lock, steps);
    }
    if (code == CORRAL_OK)
        code = corral_claim_release_wait(lock);
    if (code == CORRAL_OK)
        printf("released\n");
    corral_claim_destroy(lock); /* also releases the lock if still held */
    return code;
}

int main(int argc, char **argv)
{
    const char *hosts = argc > 1 ? argv[1] : "127.0.0.1:2181";
    const char *path = argc > 2 ? argv[2] : "/locks/deploy";
    struct corral *client;
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = corral_connect(hosts, 10000, &client);
    if (code == CORRAL_OK) {
        code = run_with_lock(client, path, argc > 3 ? atoi(argv[3]) : 4);
        corral_close(client);
    }
    if (code)
        fprintf(stderr, "%s: %s\n", path, corral_code_text(code));
    return code ? 1 : 0;
}
