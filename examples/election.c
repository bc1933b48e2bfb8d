/* Elects one of several processes as the leader. If the leader exits or is
 * disconnected, another process takes over.
 *
 *     cc -o election election.c $(pkg-config --cflags --libs libcorral)
 *     ./election 127.0.0.1:2181 /leader alpha      # and beta, and gamma
 *
 * The leader writes its name to the znode PATH-heartbeat once per second. The
 * program survives expired sessions, and runs until you press Ctrl-C. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct corral *client;
static volatile sig_atomic_t stopping;

static void on_signal(int number)
{
    (void)number;
    stopping = 1;
    corral_interrupt(client); /* safe in a signal handler */
}

static void handle_signals(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

/* Reports the loss of leadership. A real leader must stop its work immediately,
 * because the servers may expire its session and let another process lead after
 * only one more third of the session timeout. */
static void on_leadership_change(void *arg, int code)
{
    (void)arg;
    if (code == CORRAL_LOST)
        printf("no longer the leader\n");
}

/* Writes the heartbeat only if this process still leads, even if an operator
 * has just deleted the leader's znode. */
static int write_heartbeat(struct corral_claim *leader, struct corral_op op)
{
    int code = corral_guarded_multi_wait(leader, NULL, &op, 1, NULL);
    if (code == CORRAL_NO_NODE) {
        op.type = CORRAL_OP_CREATE;
        code = corral_guarded_multi_wait(leader, NULL, &op, 1, NULL);
    }
    return code == CORRAL_LOST || code == CORRAL_CONNECTION_LOSS ? CORRAL_OK
                                                                 : code;
}

static int campaign(const char *path, const char *name)
{
    char heartbeat[1024];
    snprintf(heartbeat, sizeof(heartbeat), "%s-heartbeat", path);
    struct corral_op op = {.type = CORRAL_OP_SET,
                           .path = heartbeat,
                           .data = name,
                           .len = strlen(name),
                           .version = -1};
    struct corral_claim_options options = {.kind = CORRAL_LEADER,
                                           .data = name,
                                           .data_len = strlen(name),
                                           .changed = on_leadership_change};
    struct corral_claim *leader;
    int code = corral_claim_create(client, path, &options, &leader);
    while (code == CORRAL_OK && !stopping) {
        if (corral_claim_held(leader)) {
            code = write_heartbeat(leader, op);
            sleep(1);
        } else {
            code = corral_claim_acquire_wait(leader, CORRAL_WAIT_FOREVER);
            if (code == CORRAL_OK)
                printf("leading\n");
        }
    }
    /* Resign, so that the next candidate takes over immediately. */
    corral_claim_destroy(leader);
    return code;
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        fprintf(stderr, "usage: election HOSTS PATH NAME\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options options = {.hosts = argv[1], .renew_session = true};
    int code = corral_open(&options, &client);
    handle_signals(on_signal);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code == CORRAL_OK)
        code = campaign(argv[2], argv[3]);
    handle_signals(SIG_DFL); /* the handler must not use a closed client */
    corral_close(client);
    if (code == CORRAL_OK || code == CORRAL_INTERRUPTED)
        return 0;
    fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return 1;
}
