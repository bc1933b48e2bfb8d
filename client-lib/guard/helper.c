/* Starts the helper process and sends it the information that it needs to close
 * a session. */
#include "client-lib/guard/helper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/guard/state_file.h"
#include "client-lib/net/operator_password.h"
#include "client-lib/reason.h"

#define START_MS 10000

/* The string options that the helper needs. Each is sent as a NUL-terminated
 * NAME=VALUE. */
#define TEXT_OPTIONS(X) \
    X(hosts)            \
    X(tls_ca)           \
    X(tls_cert)         \
    X(tls_key)          \
    X(tls_password)     \
    X(sasl)             \
    X(sasl_user)        \
    X(sasl_password)    \
    X(sasl_service)     \
    X(sasl_keytab)      \
    X(state_file)

struct helper {
    int fd;
    pid_t child; /* 0 if the helper is not a child of this process */
};

/* ---- messages ------------------------------------------------------------ */

static void append_option(struct buf *text, const char *name, const char *value)
{
    if (value != NULL) {
        buf_printf(text, "%s=%s", name, value);
        buf_append(text, slice_make("", 1));
    }
}

static void match_option(const char *item, const char *name, const char **value)
{
    size_t len = strlen(name);

    if (strncmp(item, name, len) == 0 && item[len] == '=') {
        *value = item + len + 1;
    }
}

void helper_parse_options(struct buf *text, struct corral_options *options)
{
    const char *item = buf_text(text), *end = item + text->len;
    const char *tls = "0", *protects = NULL;

    for (; item < end; item += strlen(item) + 1) {
#define X(name) match_option(item, #name, &options->name);
        TEXT_OPTIONS(X)
#undef X
        match_option(item, "tls", &tls);
        match_option(item, "protects_password", &protects);
    }
    operator_password_set_protected(protects != NULL);
    options->tls = (enum corral_tls)strtol(tls, NULL, 10);
}

/* Sends a message to the helper, ignoring errors. If the helper has been
 * killed, the session simply expires after its timeout. */
static void send_message(const struct helper *helper, enum helper_message type,
                         struct slice bytes, int flags)
{
    struct buf message = {0};

    if (helper == NULL || bytes.len >= HELPER_MESSAGE_MAX) {
        return;
    }
    *buf_extend(&message, 1) = (uint8_t)type;
    buf_append(&message, bytes);
    while (send(helper->fd, message.data, message.len, flags | MSG_NOSIGNAL) <
               0 &&
           errno == EINTR) {
    }
    buf_wipe(&message);
}

void helper_send(const struct helper *helper, enum helper_message type,
                 struct slice bytes)
{
    send_message(helper, type, bytes, MSG_DONTWAIT);
}

void helper_send_session(const struct helper *helper,
                         const struct saved_session *session)
{
    struct session_file file = {0};
    struct buf text = {0};

    if (helper == NULL) {
        return;
    }
    if (session != NULL) {
        file.processes[0] = saved_process_from_pid(getpid());
        session_file_add(&file, session);
    }
    session_file_format(&file, &text);
    /* A NULL session tells the helper not to close the session, so block until
     * that message is sent. If it were dropped, the helper could close a
     * session that now belongs to another client. */
    send_message(helper, HELPER_SESSION, buf_bytes(&text),
                 session == NULL ? 0 : MSG_DONTWAIT);
    buf_wipe(&text);
    session_file_deinit(&file);
}

static void send_options(const struct helper *helper,
                         const struct corral_options *options)
{
    struct buf text = {0};

#define X(name) append_option(&text, #name, options->name);
    TEXT_OPTIONS(X)
#undef X
    append_option(&text, "protects_password",
                  operator_password_is_protected() ? "1" : NULL);
    buf_printf(&text, "tls=%d", (int)options->tls);
    helper_send(helper, HELPER_OPTIONS, buf_bytes(&text));
    buf_wipe(&text);
}

/* ---- the process --------------------------------------------------------- */

/* Spawns the helper with fd as its standard input. The helper blocks all
 * signals and leaves the process group, so that signals meant for the program
 * do not kill it. Returns 0 or an errno value. */
static int spawn_helper(const char *program, enum helper_kind kind, int fd,
                        pid_t *pid)
{
    char name[] = "corral", word[] = HELPER_SUBCOMMAND,
         detach[] = HELPER_DETACH;
    char *argv[] = {name, word, kind == HELPER_DETACHED ? detach : NULL, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t all;
    int err;

    /* Require an absolute path in a set-user-ID program, whose PATH and working
     * directory are controlled by an untrusted user. */
    if (program[0] != '/' && getauxval(AT_SECURE) != 0) {
        return EPERM;
    }
    CHECK(sigfillset(&all) == 0);
    CHECK(posix_spawnattr_init(&attributes) == 0);
    CHECK(posix_spawnattr_setsigmask(&attributes, &all) == 0);
    CHECK(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK |
                                                    POSIX_SPAWN_SETSID) == 0);
    CHECK(posix_spawn_file_actions_init(&actions) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO) == 0);
    err = posix_spawnp(pid, program, &actions, &attributes, argv,
                       getauxval(AT_SECURE) != 0 ? (char *[]){NULL} : environ);
    CHECK(posix_spawn_file_actions_destroy(&actions) == 0);
    CHECK(posix_spawnattr_destroy(&attributes) == 0);
    return err;
}

/* Waits for a child process to exit. Ignores errors, because the application
 * may already have reaped the child. */
static void reap_child(pid_t child)
{
    while (waitpid(child, NULL, 0) < 0 && errno == EINTR) {
    }
}

/* Waits for the byte that the helper sends once it has detached. Returns false
 * on a timeout or an unexpected reply. */
static bool wait_until_detached(const struct helper *helper)
{
    struct pollfd answer = {.fd = helper->fd, .events = POLLIN};
    char byte;
    int ready;

    do {
        ready = poll(&answer, 1, START_MS);
    } while (ready < 0 && errno == EINTR);
    return ready > 0 && recv(helper->fd, &byte, 1, 0) == 1 && byte == '\0';
}

void helper_stop(struct helper *helper)
{
    if (helper == NULL) {
        return;
    }
    helper_send_session(helper, NULL);
    /* Call shutdown(), because close() alone does not signal EOF to the helper
     * while child processes still have the socket open. */
    (void)shutdown(helper->fd, SHUT_WR);
    (void)close(helper->fd);
    /* Kill the helper instead of waiting, because it may not have started
     * reading yet. */
    if (helper->child != 0 && waitpid(helper->child, NULL, WNOHANG) == 0) {
        (void)kill(helper->child, SIGKILL);
        reap_child(helper->child);
    }
    mem_free(helper);
}

static int report_start_failure(const char *program, const char *why)
{
    (void)reason_bad_arguments("cannot start the helper process: %s: %s", why,
                               program);
    return CORRAL_SYSTEM_ERROR;
}

int helper_start(const char *program, enum helper_kind kind,
                 const struct corral_options *options, struct helper **helper)
{
    struct helper *made;
    pid_t child;
    int fds[2], err;

    *helper = NULL;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0) {
        return report_start_failure(program, errno_text(errno));
    }
    err = spawn_helper(program, kind, fds[1], &child);
    (void)close(fds[1]);
    if (err != 0) {
        (void)close(fds[0]);
        return report_start_failure(program, errno_text(err));
    }
    made = MEM_NEW(struct helper);
    *made = (struct helper){.fd = descriptor_move_to_high_fd(fds[0]),
                            .child = child};
    if (kind == HELPER_DETACHED) {
        if (!wait_until_detached(made)) {
            helper_stop(made);
            return report_start_failure(
                program, "the program is not a current version of corral");
        }
        reap_child(child);
        made->child = 0;
        CHECK(fcntl(made->fd, F_SETFD, 0) == 0);
    }
    send_options(made, options);
    *helper = made;
    return CORRAL_OK;
}

int helper_fd(const struct helper *helper)
{
    return helper->fd;
}
