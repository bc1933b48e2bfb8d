/* Implements the helper process, which waits for a client program to exit and
 * then closes its session. */
#include "tools/guard/helper_main.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "client-lib/client.h"
#include "client-lib/guard/state_file.h"
#include "proto/frame.h"

enum {
    /* Time limit for closing the session. A service manager may be waiting for
     * this process. */
    END_MS = 5000,
    /* The helper's session timeout. At most half of it is spent on an
     * unresponsive server. */
    CLIENT_TIMEOUT_MS = 3000,
    POLL_MAX_MS = 1000,
};

/* The most recent message of each type that the client has sent. */
struct helper_state {
    struct buf options, hosts, session, auths, delay;
    long reapers; /* reapers whose processes may still be running */
};

static void replace_buffer(struct buf *kept, struct slice bytes)
{
    buf_wipe(kept);
    buf_append(kept, bytes);
}

static void handle_message(struct helper_state *state, struct slice message)
{
    struct slice bytes = slice_after(message, 1);

    switch ((enum helper_message)message.ptr[0]) {
        case HELPER_OPTIONS:
            /* Ignore all but the first options message. The client program may
             * drop its privileges later, and must not then control the more
             * privileged helper. */
            if (state->options.len == 0) {
                replace_buffer(&state->options, bytes);
            }
            return;
        case HELPER_HOSTS:
            replace_buffer(&state->hosts, bytes);
            return;
        case HELPER_SESSION:
            replace_buffer(&state->session, bytes);
            return;
        case HELPER_AUTHS:
            replace_buffer(&state->auths, bytes);
            return;
        case HELPER_DELAY:
            replace_buffer(&state->delay, bytes);
            return;
        case HELPER_REAPER_STARTED:
            state->reapers++;
            return;
        case HELPER_REAPER_FINISHED:
            state->reapers--;
            return;
    }
}

/* Reads messages until every process has closed the other end of the socket.
 * Returns false on a read error, which does not prove that the program has
 * exited. */
static bool read_messages_until_eof(struct helper_state *state)
{
    uint8_t *message = mem_alloc(HELPER_MESSAGE_MAX);
    ssize_t n;

    do {
        n = recv(STDIN_FILENO, message, HELPER_MESSAGE_MAX, 0);
        if (n > 0) {
            handle_message(state, slice_make(message, (size_t)n));
        }
    } while (n > 0 || (n < 0 && errno == EINTR));
    mem_free(message);
    return n == 0;
}

/* Polls until the process has exited. The closed socket is not enough, because
 * a program may close all of its descriptors and keep running. */
static void wait_for_process_exit(const struct saved_process *process)
{
    for (int ms = 1; saved_process_is_alive(process);
         ms = 2 * ms < POLL_MAX_MS ? 2 * ms : POLL_MAX_MS) {
        (void)poll(NULL, 0, ms);
    }
}

/* Returns true if the session has been removed from the state file. Either the
 * program's next run has closed it, or the program has handed it over after an
 * exec, when it could no longer notify the helper. */
static bool is_removed_from_state_file(const char *path, uint64_t id)
{
    struct session_file file = {0};
    struct buf text = {0};
    bool out = path != NULL &&
               text_file_read_raw(path, SESSION_FILE_SIZE_MAX, &text) == 0 &&
               session_file_parse(buf_bytes(&text), &file) == 0 &&
               session_file_find(&file, id) == NULL;

    session_file_deinit(&file);
    buf_wipe(&text);
    return out;
}

static void add_saved_credentials(struct corral *client, struct slice frames)
{
    struct client_request request;
    struct slice frame;
    size_t used;

    while (frame_next(frames, INT32_MAX, &frame, &used) == FRAME_COMPLETE &&
           client_request_decode(frame, client->conn.arena, &request) == 0 &&
           request.op == ZK_OP_AUTH) {
        char *scheme = text_copy(request.auth.scheme);

        /* Ignore errors. If the session cannot be closed for lack of
         * credentials, it still expires after the minimum timeout. */
        (void)corral_add_auth(client, scheme, request.auth.auth.ptr,
                              request.auth.auth.len, NULL, NULL);
        mem_free(scheme);
        frames = slice_after(frames, used);
    }
}

static void on_close_timeout(void *client)
{
    drive_close(client, true);
}

/* Closes a session in the same way as the program's next run would, by opening
 * a client that treats it as a stale session. */
static void close_stale_session(struct corral_options options,
                                struct slice auths,
                                const struct saved_session *session)
{
    struct corral *client;

    options.state_file = NULL;
    options.timeout_ms = CLIENT_TIMEOUT_MS;
    if (drive_open(&options, &client) != CORRAL_OK) {
        return;
    }
    client->guarded.own = own_sessions_create_with_stale(session);
    client->guarded.stale_only = true;
    add_saved_credentials(client, auths);
    corral_post(client, END_MS, on_close_timeout, client);
    while (client_phase(client) != CONN_OVER) {
        drive_wait(client);
    }
    drive_free(client);
}

static void close_session_after_exit(struct helper_state *state)
{
    struct corral_options options = {0};
    struct session_file file = {0};

    helper_parse_options(&state->options, &options);
    if (state->hosts.len > 0) {
        options.hosts = buf_text(&state->hosts);
    }
    if (session_file_parse(buf_bytes(&state->session), &file) == 0 &&
        file.count > 0) {
        wait_for_process_exit(&file.processes[0]);
        (void)poll(NULL, 0, (int)strtol(buf_text(&state->delay), NULL, 10));
        if (!is_removed_from_state_file(options.state_file,
                                        file.sessions[0].id)) {
            close_stale_session(options, buf_bytes(&state->auths),
                                &file.sessions[0]);
        }
    }
    session_file_deinit(&file);
}

int helper_main(char *const *args)
{
    struct helper_state state = {0};
    pid_t pid;

    /* Close all inherited descriptors, so that the helper does not keep pipes
     * open or locks held. */
    for (int fd = portable_close_range(STDOUT_FILENO, ~0U) == 0
                      ? STDERR_FILENO
                      : (int)sysconf(_SC_OPEN_MAX);
         fd > STDIN_FILENO; fd--) {
        (void)close(fd);
    }
    if (open("/dev/null", O_WRONLY) == STDOUT_FILENO) {
        (void)dup2(STDOUT_FILENO, STDERR_FILENO);
    }
    (void)prctl(PR_SET_NAME, HELPER_NAME);
    if (args[0] != NULL && strcmp(args[0], HELPER_DETACH) == 0) {
        pid = fork();
        if (pid != 0) {
            _exit(pid < 0 ? 1 : 0);
        }
        (void)send(STDIN_FILENO, "", 1, MSG_NOSIGNAL);
    }
    /* Do not close the session if a reaper was killed, because the processes
     * that it started may still be running. */
    if (read_messages_until_eof(&state) && state.reapers == 0) {
        close_session_after_exit(&state);
    }
    buf_wipe(&state.options);
    buf_wipe(&state.hosts);
    buf_wipe(&state.session);
    buf_wipe(&state.auths);
    buf_wipe(&state.delay);
    return 0;
}
