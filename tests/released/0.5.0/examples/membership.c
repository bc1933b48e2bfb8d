/* Joins a group and prints its members as they join and leave, until you press
 * Ctrl-C.
 *
 *     cc -o membership membership.c $(pkg-config --cflags --libs libcorral)
 *     ./membership 127.0.0.1:2181 /workers alpha "on port 8080"
 *
 * Run it in several shells with different names. If you kill one process with
 * kill -9, the other processes report that it has left when its session
 * expires. */
#include <corral/recipes.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void on_group_change(void *arg, enum corral_member_change change,
                            const char *name, const void *data, size_t len)
{
    static const char *const words[] = {"joined", "left", "changed", "all"};
    (void)arg;
    if (change == CORRAL_MEMBERS_KNOWN)
        printf("end of the member list\n");
    else
        printf("%s: %s: %.*s\n", words[change], name, (int)len,
               len ? (const char *)data : "");
}

/* Prints changes to this process's own membership. CORRAL_LOST needs no action,
 * because the library rejoins automatically while the session is alive. */
static void on_membership_change(void *arg, int code)
{
    (void)arg;
    printf("membership: %s\n",
           code == CORRAL_OK ? "joined" : corral_code_text(code));
}

/* The list of members is no longer updated, so the program exits. */
static void on_watch_failed(void *arg, int code)
{
    (void)arg;
    fprintf(stderr, "cannot watch the group: %s\n", corral_code_text(code));
    kill(getpid(), SIGTERM);
}

static int join_and_watch(struct corral *client, char **argv,
                          const sigset_t *signals)
{
    struct corral_group *group = NULL;
    struct corral_member *member = NULL;
    int number;
    int code =
        corral_member_join(client, argv[2], argv[3], argv[4], strlen(argv[4]),
                           on_membership_change, NULL, &member);
    if (code == CORRAL_OK)
        code = corral_member_wait(member, 30000);
    if (code == CORRAL_OK)
        code = corral_group_subscribe(client, argv[2], on_group_change,
                                      on_watch_failed, NULL, &group);
    if (code == CORRAL_OK)
        sigwait(signals, &number);
    corral_group_destroy(group);
    corral_member_leave(member);
    return code;
}

/* Exits when the session expires. An expired session cannot be resumed, so this
 * program relies on its supervisor to restart it. */
static void on_session_event(void *arg, const struct corral_event *event)
{
    (void)arg;
    fprintf(stderr, "session: %s\n", corral_state_text(event->state));
    if (event->state == CORRAL_STATE_EXPIRED)
        kill(getpid(), SIGTERM); /* wake main(), which then exits */
}

int main(int argc, char **argv)
{
    struct corral *client;
    sigset_t signals;
    if (argc != 5) {
        fprintf(stderr, "usage: membership HOSTS PATH NAME DATA\n");
        return 2;
    }
    /* Block the signals before the client's thread is created. */
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options options = {.hosts = argv[1],
                                     .listener = on_session_event};
    int code = corral_open(&options, &client);
    if (code == CORRAL_OK) {
        code = corral_connect_wait(client, 10000);
        if (code == CORRAL_OK)
            code = join_and_watch(client, argv, &signals);
        corral_close(client);
    }
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
