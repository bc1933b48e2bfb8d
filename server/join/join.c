/* Splits corrald --join into two processes. The child holds the credentials and
 * performs the join. The parent keeps its process ID and becomes the server, so
 * that the server needs no restart once it votes. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text.h"
#include "server/join/join_internal.h"
#include "server/log/log_writer.h"

/* The state of the parent. */
static int child_fd = -1;
static char *config_file;
static volatile sig_atomic_t runs_server;

/* Returns the data directory if the command line determines it, or NULL. The
 * caller must free the result. */
static char *find_data_dir(const struct join_options *options)
{
    struct config defaults;
    char *dir;

    if (options->data_dir != NULL) {
        return mem_copy_text(options->data_dir);
    }
    if (options->file != NULL) {
        return NULL;
    }
    config_init(&defaults);
    dir = mem_copy_text(defaults.data_dir);
    config_deinit(&defaults);
    return dir;
}

static int run_child(const struct join_options *options, pid_t parent, int fd)
{
    struct join join = {.options = options,
                        .parent = parent,
                        .parent_fd = fd,
                        .election_fd = -1,
                        .files.lock_fd = -1,
                        .ensemble.mutex = PTHREAD_MUTEX_INITIALIZER};
    int status = EXIT_FAILURE;

    join_catch_signals();
    (void)signal(SIGCHLD, SIG_DFL); /* to get the exit status of systemctl */
    join.ensemble.arena = arena_create(4096);
    config_init(&join.config);
    if (join_service_detect(&join)) {
        join.files.config =
            mem_copy_text(join.service.used ? join.service.file : config_file);
        join.files.data_dir = join.service.used ? NULL : find_data_dir(options);
        status = join_run(&join);
    }
    if (join.election_fd >= 0) {
        (void)close(join.election_fd);
    }
    join_ensemble_close(&join);
    join_files_close(&join);
    server_line_deinit(&join.line);
    config_deinit(&join.config);
    buf_wipe(&join.text);
    mem_free(join.service.file);
    return status;
}

/* Erases the credentials in the command line and in the environment. */
static void erase_credentials(const struct join_options *options)
{
    for (size_t i = 0; i < options->credentials_count; i++) {
        const struct join_credential *credential = &options->credentials[i];

        if (credential->option == JOIN_AUTH) {
            memset(credential->value, '*', strlen(credential->value));
        }
    }
    for (char **item = environ; *item != NULL; item++) {
        if (text_starts_with(*item, "CORRAL_AUTH=") ||
            security_is_env_variable(*item)) {
            char *value = strchr(*item, '=') + 1;

            explicit_bzero(value, strlen(value));
        }
    }
}

/* Handles a stop signal while the event loop is not running. The parent must
 * not exit while the child may have to roll back. Once the child has exited, a
 * starting server exits immediately, as it does without --join. */
static void forward_signal(int signal)
{
    int saved = errno;

    (void)signal;
    if (send(child_fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 &&
        errno == EPIPE && runs_server) {
        log_writer_flush(NULL, 0);
        _exit(EXIT_SUCCESS);
    }
    errno = saved;
}

/* Returns the next byte from the child, or EXIT_FAILURE if the child has been
 * killed. */
static int read_from_child(void)
{
    uint8_t byte;

    return read(child_fd, &byte, 1) == 1 ? byte : EXIT_FAILURE;
}

int join_start(const struct join_options *options, const char **file)
{
    struct sigaction forward = {.sa_handler = forward_signal,
                                .sa_flags = SA_RESTART};
    char *data_dir = find_data_dir(options);
    pid_t parent = getpid(), child = -1;
    int ends[2], status;

    config_file = options->file != NULL ? mem_copy_text(options->file)
                                        : text_printf("%s/zoo.cfg", data_dir);
    mem_free(data_dir);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0) {
        child = fork();
    }
    if (child < 0) {
        (void)join_fail("cannot start a process: %s", errno_text(errno));
        return EXIT_FAILURE;
    }
    (void)close(ends[child == 0 ? 0 : 1]);
    if (child == 0) {
        uint8_t byte = (uint8_t)run_child(options, parent, ends[1]);

        (void)send(ends[1], &byte, 1, MSG_NOSIGNAL);
        _exit(byte);
    }
    child_fd = ends[0];
    erase_credentials(options);
    CHECK(sigaction(SIGINT, &forward, NULL) == 0);
    CHECK(sigaction(SIGTERM, &forward, NULL) == 0);
    status = read_from_child();
    runs_server = status == JOIN_RUN_SERVER;
    *file = config_file;
    return status == JOIN_RUN_SERVER ? -1 : status;
}

int join_finish(int status)
{
    if (child_fd < 0) {
        return status;
    }
    runs_server = false;
    (void)shutdown(child_fd, SHUT_WR);
    return read_from_child() != EXIT_SUCCESS ? EXIT_FAILURE : status;
}
