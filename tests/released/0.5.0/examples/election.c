/* Elects one of several processes as the leader. If the leader exits or is
 * disconnected, another process takes over.
 *
 *     cc -o election election.c $(pkg-config --cflags --libs libcorral)
 *     ./election 127.0.0.1:2181 /leader alpha      # and beta, and gamma
 *
 * The program runs until you press Ctrl-C. The election uses only asynchronous
 * calls. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct corral_claim *candidate; /* shared by main() and the callbacks */

static void campaign(void);

/* Handles the result of a campaign. Campaigns again if the position in the wait
 * queue was lost. Exits on a permanent error, such as an expired session or
 * missing permissions. */
static void on_campaign_result(void *arg, int code)
{
    (void)arg;
    if (code == CORRAL_OK) {
        printf("leading\n");
    } else if (code == CORRAL_LOST) {
        campaign();
    } else if (code != CORRAL_CLOSING && code != CORRAL_OPERATION_TIMEOUT) {
        fprintf(stderr, "election: %s\n", corral_code_text(code));
        kill(getpid(), SIGTERM); /* wake main(), which then exits */
    }
}

/* Handles the loss of leadership. A real leader must stop its work immediately,
 * because the servers may expire its session and let another process lead after
 * only one more third of the session timeout. */
static void on_leadership_change(void *arg, int code)
{
    (void)arg;
    if (code != CORRAL_LOST)
        return;
    printf("no longer the leader\n");
    campaign();
}

static void campaign(void)
{
    int code = corral_claim_acquire(candidate, CORRAL_WAIT_FOREVER,
                                    on_campaign_result, NULL);
    if (code)
        on_campaign_result(NULL, code);
}

int main(int argc, char **argv)
{
    struct corral *client;
    sigset_t signals;
    int number;
    if (argc != 4) {
        fprintf(stderr, "usage: election HOSTS PATH NAME\n");
        return 2;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    /* Block the signals before the client's thread is created. */
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_claim_options options = {.kind = CORRAL_LEADER,
                                           .data = argv[3],
                                           .data_len = strlen(argv[3]),
                                           .changed = on_leadership_change};
    int code = corral_connect(argv[1], 10000, &client);
    if (code == CORRAL_OK) {
        code = corral_claim_create(client, argv[2], &options, &candidate);
        if (code == CORRAL_OK) {
            campaign();
            sigwait(&signals, &number);
            /* Resign, so that the next candidate takes over immediately. */
            corral_claim_destroy(candidate);
        }
        corral_close(client);
    }
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
