/* Exits or forks while libcorral's threads use OpenSSL. The exit status is 0 if
 * the scenario succeeds.
 *
 * Usage: tls-host HOSTS CA CERT SCENARIO [NUMBER] */
#include <corral/corral.h>
#include <corral/recipes.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHILD_DEADLINE_S 20

static struct corral_options options;
static struct corral *client;

static void check(const char *operation, int code)
{
    if (code != CORRAL_OK) {
        fprintf(stderr, "%s failed: %s: %s\n", operation,
                corral_code_text(code), corral_reason());
        _exit(1);
    }
}

static struct corral *open_client(void)
{
    struct corral *opened;

    check("open", corral_open(&options, &opened));
    return opened;
}

static void use_new_client(void)
{
    struct corral *opened = open_client();

    check("sync", corral_sync_wait(opened, "/"));
    corral_close(opened);
}

static void close_client(void)
{
    corral_close(client);
}

static void expect_refusal(void)
{
    struct corral *opened;

    if (corral_open(&options, &opened) == CORRAL_OK ||
        strstr(corral_reason(), "exiting") == NULL) {
        _exit(1);
    }
}

/* Gives the client's thread the opportunity to connect. The outcome depends on
 * how far the connection had come, so only a crash is a failure. */
static void linger(void)
{
    (void)corral_barrier_wait(client, "/absent", 200);
    corral_close(client);
}

static void *use_clients_forever(void *arg)
{
    for (;;) {
        use_new_client();
    }
    return arg;
}

static void fork_children(int count, int busy_threads)
{
    pthread_t thread;

    for (int i = 0; i < busy_threads; i++) {
        pthread_create(&thread, NULL, use_clients_forever, NULL);
    }
    for (int i = 0; i < count; i++) {
        pid_t child = fork();
        int status;

        if (child == 0) {
            alarm(CHILD_DEADLINE_S);
            use_new_client();
            _exit(0);
        }
        if (waitpid(child, &status, 0) != child || status != 0) {
            fprintf(stderr, "child %d hung or failed\n", i);
            _exit(1);
        }
    }
    _exit(0);
}

static void exit_on_signal(int number)
{
    (void)number;
    exit(0);
}

static void fork_on_signal(int number)
{
    pid_t child = fork();
    int status;

    (void)number;
    if (child == 0) {
        _exit(0);
    }
    _exit(waitpid(child, &status, 0) != child || status != 0);
}

/* Signals the main thread when it has read a byte from the FIFO. Any earlier,
 * the thread could be in malloc(), where no handler can exit or fork. */
static void *interrupt_loading(void *main_thread)
{
    int fd = open(options.tls_ca, O_WRONLY), unread = 1;

    if (write(fd, "-", 1) != 1) {
        _exit(1);
    }
    while (unread > 0 && ioctl(fd, FIONREAD, &unread) == 0) {
        sched_yield();
    }
    pthread_kill(*(pthread_t *)main_thread, SIGUSR1);
    return NULL;
}

/* Runs the handler while the library is using OpenSSL on this thread. */
static void signal_during_open(void (*handler)(int))
{
    static char fifo[4096];
    pthread_t self = pthread_self(), thread;

    snprintf(fifo, sizeof(fifo), "%s.%d", options.tls_ca, (int)getpid());
    if (mkfifo(fifo, 0600) != 0) {
        _exit(1);
    }
    options.tls_ca = fifo;
    OPENSSL_init_ssl(0, NULL);
    signal(SIGUSR1, handler);
    alarm(CHILD_DEADLINE_S);
    pthread_create(&thread, NULL, interrupt_loading, &self);
    pthread_detach(thread);
    (void)open_client();
    _exit(1);
}

/* Exit handlers run in reverse order, so those that are registered here run
 * after OpenSSL's own handler. */
int main(int argc, char **argv)
{
    const char *scenario = argv[4];

    options = (struct corral_options){.hosts = argv[1],
                                      .timeout_ms = 600000,
                                      .tls = CORRAL_TLS_ON,
                                      .tls_ca = argv[2],
                                      .tls_cert = argv[3]};
    if (strcmp(scenario, "fork") == 0 && argc == 6) {
        fork_children((int)strtol(argv[5], NULL, 10), 3);
    } else if (strcmp(scenario, "fork-after-use") == 0) {
        use_new_client();
        fork_children(2, 0);
    } else if (strcmp(scenario, "connect-at-exit") == 0) {
        atexit(use_new_client);
        use_new_client();
    } else if (strcmp(scenario, "connecting-at-cleanup") == 0) {
        atexit(linger);
        OPENSSL_init_ssl(0, NULL);
        client = open_client();
    } else if (strcmp(scenario, "holding-at-cleanup") == 0) {
        struct corral_create_options ephemeral = {.kind = CORRAL_EPHEMERAL};

        /* OpenSSL 4 remains usable in exit handlers. */
        atexit(OPENSSL_VERSION_MAJOR < 4 ? expect_refusal : use_new_client);
        atexit(close_client);
        OPENSSL_init_ssl(0, NULL);
        client = open_client();
        check("create",
              corral_create_wait(client, "/held", "", 0, &ephemeral, NULL));
    } else if (strcmp(scenario, "exit-on-signal") == 0) {
        signal_during_open(exit_on_signal);
    } else if (strcmp(scenario, "fork-on-signal") == 0) {
        signal_during_open(fork_on_signal);
    } else {
        return 2;
    }
    return 0;
}
