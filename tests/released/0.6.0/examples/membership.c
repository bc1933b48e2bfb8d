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
#include <stdatomic.h>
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

static atomic_int failure;

/* Makes the program exit after a permanent error, such as NO_AUTH. */
static void on_failure(void *arg, int code)
{
    (void)arg;
    failure = code;
    kill(getpid(), SIGTERM);
}

/* Prints changes to this process's membership. After LOST or NODE_EXISTS, the
 * library joins again as soon as it can, in a new session if necessary. */
static void on_membership_change(void *arg, int code)
{
    printf("membership: %s\n",
           code == CORRAL_OK ? "joined" : corral_code_text(code));
    if (code != CORRAL_OK && code != CORRAL_LOST && code != CORRAL_NODE_EXISTS)
        on_failure(arg, code);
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
                                      on_failure, NULL, &group);
    if (code == CORRAL_OK)
        sigwait(signals, &number);
    corral_group_destroy(group);
    corral_member_leave(member);
    return code ? code : failure;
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
    struct corral_options options = {.hosts = argv[1], .renew_session = true};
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
