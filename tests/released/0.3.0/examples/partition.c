/* Eight shares of a job, spread over all processes that run.
 *
 *     cc -o partition partition.c $(pkg-config --cflags --libs libcorral)
 *     ./partition 127.0.0.1:2181 /jobs/mail
 *
 * Run it in several shells, end some, kill -9 others: no share is ever worked
 * on by two, and none is left out for long. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { SHARES = 8 };

static atomic_bool asked[SHARES]; /* another is to have it */

static void changed(void *arg, enum corral_share_change change, int share)
{
    static const char *const words[] = {"ours", "asked for", "lost"};
    (void)arg;
    asked[share] = change == CORRAL_SHARE_ASKED;
    printf("share %d: %s\n", share, words[change]);
}

/* The session is over: the supervisor starts us again. */
static void ended(void *arg, int code)
{
    (void)arg;
    fprintf(stderr, "%s\n", corral_code_text(code));
    kill(getpid(), SIGTERM); /* main waits for it */
}

/* A step of each share's work, then the next. A share is given up between two
 * steps, and no step begins that might be somebody else's. */
static void work(struct corral_partition *partition, const sigset_t *signals)
{
    const struct timespec pause = {.tv_nsec = 200000000};
    do {
        for (int share = 0; share < SHARES; share++) {
            if (atomic_exchange(&asked[share], false))
                corral_partition_give(partition, share, NULL, NULL);
            else if (corral_partition_held(partition, share))
                printf("working on %d with token 0x%llx\n", share,
                       (long long)corral_partition_token(partition, share));
        }
    } while (sigtimedwait(signals, NULL, &pause) < 0);
}

int main(int argc, char **argv)
{
    struct corral_partition_options options = {
        .count = SHARES, .changed = changed, .ended = ended};
    struct corral_partition *partition;
    struct corral *client;
    sigset_t signals;
    if (argc != 3) {
        fprintf(stderr, "usage: partition HOSTS PATH\n");
        return 2;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL); /* for the client's thread */
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = corral_connect(argv[1], 10000, &client);
    if (code == CORRAL_OK) {
        code = corral_partition_join(client, argv[2], &options, &partition);
        if (code == CORRAL_OK) {
            work(partition, &signals);
            corral_partition_leave(partition);
        }
        corral_close(client);
    }
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
