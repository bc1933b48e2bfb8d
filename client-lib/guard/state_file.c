/* Opens, locks and writes the state file that records a program's sessions. */
#include "client-lib/guard/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/portable.h"
#include "base/text_file.h"

/* The lowest number for inherited descriptors. Programs allocate descriptors
 * from 0 upward, and shells use numbers up to 255. */
#define DESCRIPTOR_MIN 300
#define EXIT_WAIT_MS 500
#define READ_SIZE ((size_t)64 * 1024)

int descriptor_move_to_high_fd(int fd)
{
    int moved = fcntl(fd, F_DUPFD_CLOEXEC, DESCRIPTOR_MIN);

    if (moved < 0) {
        return fd;
    }
    (void)close(fd);
    return moved;
}

/* Discards recorded data that does not apply to this file or this boot. A
 * copied file does not share the original's lock, so its sessions may belong to
 * a running program. The same is true on a clone of the disk, which cannot be
 * told from a reboot. */
static void discard_foreign_records(struct state *state,
                                    const struct stat *status)
{
    struct session_file *file = &state->file;
    struct buf boot = {0};
    const char *why;

    state->copied = file->inode != 0 && file->inode != status->st_ino;
    if (state->copied) {
        session_file_deinit(file);
    }
    if (text_file_read_first_line("/proc/sys/kernel/random/boot_id", &boot,
                                  &why) == 0) {
        if (file->boot[0] != '\0' && strcmp(file->boot, buf_text(&boot)) != 0) {
            session_file_deinit(file);
        }
        (void)snprintf(file->boot, sizeof(file->boot), "%s", buf_text(&boot));
    }
    file->inode = status->st_ino;
    buf_deinit(&boot);
}

static int read_and_parse(struct state *state, const char **why)
{
    struct buf text = {0};
    ssize_t n;
    int err;

    do {
        uint8_t *to = buf_extend(&text, READ_SIZE);

        n = pread(state->fd, to, READ_SIZE, (off_t)(text.len - READ_SIZE));
        text.len -= READ_SIZE - (n > 0 ? (size_t)n : 0);
    } while (n > 0 && text.len < SESSION_FILE_SIZE_MAX);
    state->written = 0;
    session_file_deinit(&state->file);
    err = n < 0 ? ERR_IO : session_file_parse(buf_bytes(&text), &state->file);
    *why = n < 0 ? errno_text(errno) : "not a Corral state file";
    buf_wipe(&text);
    return err;
}

/* Reads the file, replacing the contents held in state. */
static int read_file(struct state *state, const char **why)
{
    struct stat status;
    int err;

    if (fstat(state->fd, &status) != 0) {
        *why = errno_text(errno);
        return ERR_IO;
    }
    if (!S_ISREG(status.st_mode)) {
        *why = "not a regular file";
        return ERR_MALFORMED;
    }
    err = read_and_parse(state, why);
    if (err != 0) {
        return err;
    }
    /* Make the file private, because its passwords allow anyone to take over
     * the sessions. */
    if ((status.st_mode & 077) != 0 && fchmod(state->fd, 0600) != 0) {
        *why =
            "accessible to other users, and its mode cannot be changed to 0600";
        return ERR_IO;
    }
    discard_foreign_records(state, &status);
    return 0;
}

void state_append_warnings(const struct state *state, struct buf *text)
{
    if (state->copied) {
        buf_append_text(text, "the file is a copy of another state file, so "
                              "the sessions listed in it will not be closed");
    } else if (state->file.bad_line != 0) {
        buf_printf(text,
                   "line %zu is malformed (expected \"session 0xID PASSWORD "
                   "TIMEOUT\" and a newline), so that session will remain open "
                   "until it times out",
                   state->file.bad_line);
    }
}

int state_open(const char *path, struct state *state, const char **why)
{
    int err;

    *state = (struct state){
        .fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600)};
    if (state->fd < 0) {
        *why = errno_text(errno);
        return ERR_IO;
    }
    state->fd = descriptor_move_to_high_fd(state->fd);
    err = read_file(state, why);
    if (err != 0) {
        state_close(state);
    }
    return err;
}

void state_close(struct state *state)
{
    if (state->fd >= 0) {
        (void)close(state->fd);
    }
    state->fd = -1;
    session_file_deinit(&state->file);
}

/* Writes text at offset `at` and truncates the file after it. Wipes and frees
 * text. */
static int write_and_truncate(struct state *state, struct buf *text, size_t at)
{
    size_t size = at + text->len;
    ssize_t n;

    do {
        n = pwrite(state->fd, text->data, text->len, (off_t)at);
    } while (n < 0 && errno == EINTR);
    if (n >= 0 && (size_t)n < text->len) {
        errno = ENOSPC;
        n = -1;
    }
    if (n >= 0 && ftruncate(state->fd, (off_t)size) != 0) {
        n = -1;
    }
    buf_wipe(text);
    state->written = n < 0 ? 0 : size;
    return n < 0 ? ERR_IO : 0;
}

int state_save(struct state *state)
{
    struct buf text = {0};

    session_file_format(&state->file, &text);
    return write_and_truncate(state, &text, 0);
}

int state_add_session(struct state *state, const struct saved_session *session)
{
    const struct saved_session *old =
        session_file_find(&state->file, session->id);
    bool is_new = old == NULL;
    bool same =
        !is_new && old->timeout_ms == session->timeout_ms &&
        memcmp(old->password, session->password, SESSION_PASSWORD_SIZE) == 0;
    struct buf text = {0};

    session_file_add(&state->file, session);
    if (state->written == 0 || (!is_new && !same)) {
        return state_save(state);
    }
    if (same) {
        return 0;
    }
    session_file_format_line(session, &text);
    buf_append_text(&text, SESSION_FILE_END);
    return write_and_truncate(state, &text,
                              state->written - strlen(SESSION_FILE_END));
}

/* ---- processes ----------------------------------------------------------- */

/* Returns true if /proc belongs to this process's PID namespace. In another
 * namespace's /proc, the same PIDs refer to different processes. */
static bool procfs_matches_namespace(void)
{
    char self[32] = "";

    return readlink("/proc/self", self, sizeof(self) - 1) > 0 &&
           strtol(self, NULL, 10) == getpid();
}

struct saved_process saved_process_from_pid(int64_t pid)
{
    struct saved_process process = {0};
    struct buf text = {0};
    char path[64], state;
    const char *rest;

    (void)snprintf(path, sizeof(path), "/proc/%" PRId64 "/stat", pid);
    if (pid > 0 && procfs_matches_namespace() &&
        text_file_read_raw(path, 4096, &text) == 0 &&
        (rest = strrchr(buf_text(&text), ')')) != NULL &&
        sscanf(rest,
               ") %c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d "
               "%*d %*d %*d %*d %" SCNu64,
               &state, &process.started) == 2 &&
        state != 'Z' && state != 'X') {
        process.pid = pid;
    }
    buf_deinit(&text);
    return process;
}

bool saved_process_is_alive(const struct saved_process *process)
{
    struct saved_process alive = saved_process_from_pid(process->pid);

    return alive.pid != 0 && alive.started == process->started;
}

bool state_lock(struct state *state)
{
    const char *why;

    if (flock(state->fd, LOCK_EX | LOCK_NB) != 0) {
        return false;
    }
    for (size_t i = 0; i < SESSION_FILE_PROCESSES; i++) {
        /* Getting the file lock does not prove that the previous owner has
         * exited, because a process can close its descriptor and keep running.
         * Check the recorded processes too. */
        if (saved_process_is_alive(&state->file.processes[i])) {
            (void)flock(state->fd, LOCK_UN);
            return false;
        }
    }
    /* Reread the file, because the previous lock holder may have changed it. */
    return read_file(state, &why) == 0;
}

bool state_lock_wait(struct state *state)
{
    int64_t until = clock_monotonic_ms() + EXIT_WAIT_MS;

    while (!state_lock(state)) {
        if (clock_monotonic_ms() >= until) {
            return false;
        }
        (void)poll(NULL, 0, EXIT_WAIT_MS / 50);
    }
    return true;
}
