/* Distributes eight partitions of a job over all running processes.
 *
 *     cc -o partition partition.c $(pkg-config --cflags --libs libcorral)
 *     ./partition 127.0.0.1:2181 /jobs/mail
 *
 * Run it in several shells, and then stop some processes with Ctrl-C or
 * `kill -9`. Two processes never work on the same partition, and no partition
 * stays unassigned for long. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum { SHARES = 8 };

/* True for each partition that this process has been asked to release. */
static atomic_bool asked[SHARES];
static atomic_int failure;

static void on_partition_change(void *arg, enum corral_share_change change,
                                int share)
{
    static const char *const words[] = {"acquired", "release requested",
                                        "lost"};
    (void)arg;
    asked[share] = change == CORRAL_SHARE_ASKED;
    printf("partition %d: %s\n", share, words[change]);
}

/* Exits after a permanent error, such as NO_AUTH. */
static void on_membership_ended(void *arg, int code)
{
    (void)arg;
    failure = code;
    kill(getpid(), SIGTERM); /* wake main(), which then exits */
}

/* Performs one unit of work on each held partition in turn, until a signal
 * arrives. Partitions are released only between units of work, and ownership is
 * checked before each unit. */
static void process_partitions(struct corral_partition *partition,
                               const sigset_t *signals)
{
    const struct timespec pause = {.tv_nsec = 200000000};
    do {
        for (int share = 0; share < SHARES; share++) {
            if (atomic_exchange(&asked[share], false))
                corral_partition_give(partition, share, NULL, NULL);
            else if (corral_partition_held(partition, share))
                printf("working on partition %d with token 0x%llx\n", share,
                       (long long)corral_partition_token(partition, share));
        }
    } while (sigtimedwait(signals, NULL, &pause) < 0);
}

int main(int argc, char **argv)
{
    struct corral_partition_options options = {.count = SHARES,
                                               .changed = on_partition_change,
                                               .ended = on_membership_ended};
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
    /* Block the signals before the client's thread is created. */
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options settings = {.hosts = argv[1], .renew_session = true};
    int code = corral_open(&settings, &client);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code == CORRAL_OK)
        code = corral_partition_join(client, argv[2], &options, &partition);
    if (code == CORRAL_OK) {
        process_partitions(partition, &signals);
        corral_partition_leave(partition);
        code = failure;
    }
    corral_close(client);
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
