/* Starts a command, passes signals on to it, and outlives all that it starts.
 */
#include "guard/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/text_file.h"
#include "client-lib/helper.h"
#include "guard/helper_main.h"

#define CHILDREN_MAX ((size_t)1024 * 1024)
/* Its names in ps. A kill of all that is called corral does not hit them. */
#define FREE_NAME "guard-keeper"
#define BOUND_NAME "lock-keeper"

enum {
    AGAIN_MS = 20, /* no signal says that an orphan has become our child */
    /* For keepers and helpers among the processes that are killed, which free
     * the locks of those. */
    SPARE_MS = 1000,
    WAIT_MAX_MS = 3600000,
};

/* The keeper's own state. */
struct keeping {
    bool bound;
    pid_t starter;
    int starter_fd; /* -1: closed */
    int helper_fd;  /* -1: none */
    pid_t command;  /* 0: it has ended */
    pid_t group;    /* of a bound command */
    int status;
    int64_t until_ms;  /* what the starter has said last; 0: it is gone */
    int64_t killed_ms; /* when the killing began; 0: not yet */
};

void keeper_signals(sigset_t *set)
{
    static const int signals[] = {SIGHUP,  SIGINT,  SIGQUIT,  SIGUSR1,
                                  SIGUSR2, SIGTERM, SIGWINCH, SIGCHLD};

    CHECK(sigemptyset(set) == 0);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        CHECK(sigaddset(set, signals[i]) == 0);
    }
}

void keeper_adopt_orphans(bool adopt)
{
    CHECK(prctl(PR_SET_CHILD_SUBREAPER, adopt ? 1 : 0) == 0);
}

/* ---- children ------------------------------------------------------------ */

static bool frees_locks(pid_t pid)
{
    struct buf name = {0};
    char path[64];
    bool is;

    (void)snprintf(path, sizeof(path), "/proc/%d/comm", (int)pid);
    is = text_file_bytes(path, sizeof(path), &name) == 0 &&
         (slice_equal_text(buf_bytes(&name), BOUND_NAME "\n") ||
          slice_equal_text(buf_bytes(&name), HELPER_NAME "\n"));
    buf_finish(&name);
    return is;
}

/* Appends the pid_t of each. */
static void list_children(struct buf *pids)
{
    struct buf children = {0};
    char path[64];
    char *at, *end;
    siginfo_t info;
    pid_t pid;

    (void)snprintf(path, sizeof(path), "/proc/self/task/%d/children",
                   (int)getpid());
    if (text_file_bytes(path, CHILDREN_MAX, &children) == 0) {
        for (at = buf_text(&children); (pid = (pid_t)strtol(at, &end, 10)) > 0;
             at = end) {
            /* The /proc of another namespace has other numbers. */
            if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) ==
                0) {
                buf_append(pids, slice_make(&pid, sizeof(pid)));
            }
        }
    }
    buf_finish(&children);
}

static pid_t pid_at(const struct buf *pids, size_t at)
{
    pid_t pid;

    memcpy(&pid, pids->data + at, sizeof(pid));
    return pid;
}

/* How many got it or were spared: those of other users do not. */
static size_t signal_children(int number, bool spare)
{
    struct buf pids = {0};
    size_t count = 0;

    list_children(&pids);
    for (size_t at = 0; at < pids.len; at += sizeof(pid_t)) {
        pid_t pid = pid_at(&pids, at);

        if ((spare && frees_locks(pid)) || kill(pid, number) == 0) {
            count++;
        }
    }
    buf_finish(&pids);
    return count;
}

void keeper_kill_orphans(void)
{
    struct buf pids = {0};
    bool killed;

    do {
        killed = false;
        buf_clear(&pids);
        list_children(&pids);
        for (size_t at = 0; at < pids.len; at += sizeof(pid_t)) {
            pid_t pid = pid_at(&pids, at);

            if (!frees_locks(pid) && kill(pid, SIGKILL) == 0) {
                (void)waitpid(pid, NULL, 0);
                killed = true;
            }
        }
    } while (killed);
    buf_finish(&pids);
}

void keeper_signal(pid_t pid, int number)
{
    if (pid > 0) {
        (void)kill(pid, number);
    } else {
        (void)signal_children(number, false);
    }
}

/* The children of the killed become ours, and are killed the next time. False:
 * we can kill none. */
static bool kill_tree(struct keeping *keeping)
{
    int64_t now_ms = clock_monotonic_ms();

    if (keeping->killed_ms == 0) {
        keeping->killed_ms = now_ms;
        (void)kill(-keeping->group, SIGKILL);
    }
    return signal_children(SIGKILL, now_ms < keeping->killed_ms + SPARE_MS) > 0;
}

static void tell_starter(const struct keeping *keeping, int number, int flags)
{
    if (keeping->starter_fd >= 0) {
        (void)send(keeping->starter_fd, &number, sizeof(number),
                   flags | MSG_NOSIGNAL);
    }
}

static void signal_starter(const struct keeping *keeping, int number)
{
    if (getppid() == keeping->starter) {
        (void)kill(keeping->starter, number);
    }
}

/* Collects the ended. False: no child is left. */
static bool reap(struct keeping *keeping)
{
    int how;
    pid_t pid;

    do {
        pid = waitpid(-1, &how, keeping->bound ? WNOHANG | WUNTRACED : WNOHANG);
        if (pid <= 0 || pid != keeping->command) {
            continue;
        }
        if (!WIFSTOPPED(how)) {
            keeping->command = 0;
            keeping->status =
                WIFSIGNALED(how) ? 128 + WTERMSIG(how) : WEXITSTATUS(how);
        }
        if (keeping->bound) {
            tell_starter(keeping, how, MSG_DONTWAIT);
            signal_starter(keeping, SIGCHLD);
        }
    } while (pid > 0 || (pid < 0 && errno == EINTR));
    return pid == 0;
}

/* ---- the command --------------------------------------------------------- */

static void execute(const struct keeping *keeping, char *const *command,
                    const sigset_t *mask, int failed_fd)
{
    int err;

    if (keeping->bound) {
        (void)setpgid(0, 0);
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    }
    CHECK(pthread_sigmask(SIG_SETMASK, mask, NULL) == 0);
    (void)execvp(command[0], command);
    err = errno;
    (void)!write(failed_fd, &err, sizeof(err));
    _exit(err == ENOENT ? 127 : 126);
}

/* Gives what the starter is told first. */
static int start_command(struct keeping *keeping, char *const *command,
                         const sigset_t *mask)
{
    int failed[2], err = 0;
    pid_t pid;

    if (pipe2(failed, O_CLOEXEC) != 0) {
        return -errno;
    }
    pid = fork();
    if (pid == 0) {
        execute(keeping, command, mask, failed[1]);
    }
    err = pid < 0 ? errno : 0;
    (void)close(failed[1]);
    if (pid > 0) {
        keeping->command = keeping->group = pid;
        (void)!read(failed[0], &err, sizeof(err));
    }
    (void)close(failed[0]);
    return err == 0 ? pid : -err;
}

/* A terminal's signals reach the command anyway, and so may those that somebody
 * sent to us all. So only the process that started us counts, while it lives.
 */
static void keep_free(struct keeping *keeping, const sigset_t *set)
{
    siginfo_t info;

    while (reap(keeping)) {
        if (sigwaitinfo(set, &info) > 0 && info.si_signo != SIGCHLD &&
            info.si_code != SI_KERNEL &&
            (info.si_pid == keeping->starter ||
             getppid() != keeping->starter)) {
            keeper_signal(keeping->command, info.si_signo);
        }
    }
}

/* ---- a bound command ----------------------------------------------------- */

static void read_orders(struct keeping *keeping)
{
    int64_t order;
    ssize_t n;

    while (keeping->starter_fd >= 0) {
        n = recv(keeping->starter_fd, &order, sizeof(order), MSG_DONTWAIT);
        if (n == sizeof(order)) {
            keeping->until_ms = order;
        } else if (n < 0 && errno == EAGAIN) {
            return;
        } else {
            (void)close(keeping->starter_fd);
            keeping->starter_fd = -1;
            /* A starter that has seen the command's end may not have waited. */
            if (keeping->until_ms != KEEPER_LEAVE_REST) {
                keeping->until_ms = 0;
            }
        }
    }
}

/* The starter signals the command's group itself. What the command sends to its
 * parent is meant for the starter. */
static void read_signals(const struct keeping *keeping, int fd)
{
    struct signalfd_siginfo info;

    while (read(fd, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_code == SI_USER && keeping->command != 0 &&
            (pid_t)info.ssi_pid == keeping->command) {
            signal_starter(keeping, (int)info.ssi_signo);
        }
    }
}

/* Until the starter is done with the command. If it is gone instead, until the
 * last process is, also one that we cannot kill. */
static void keep_bound(struct keeping *keeping, int signal_fd)
{
    for (;;) {
        struct pollfd fds[2] = {{.fd = signal_fd, .events = POLLIN},
                                {.events = POLLIN}};
        int64_t wait_ms;
        bool left, killed = false;

        read_signals(keeping, signal_fd);
        read_orders(keeping);
        if (keeping->until_ms == KEEPER_LEAVE_REST) {
            return;
        }
        left = reap(keeping);
        wait_ms = keeping->until_ms - clock_monotonic_ms();
        if (left && (wait_ms <= 0 || keeping->killed_ms != 0)) {
            killed = kill_tree(keeping);
            wait_ms = killed ? AGAIN_MS : SPARE_MS;
        }
        if ((keeping->until_ms == KEEPER_KILL_REST && !killed) ||
            (keeping->starter_fd < 0 && !left)) {
            return;
        }
        fds[1].fd = keeping->starter_fd;
        (void)poll(fds, 2,
                   !left || wait_ms > WAIT_MAX_MS ? WAIT_MAX_MS : (int)wait_ms);
    }
}

static void tell_helper(const struct keeping *keeping, enum helper_message type)
{
    const char byte = (char)type;

    if (keeping->helper_fd >= 0) {
        (void)send(keeping->helper_fd, &byte, 1, MSG_NOSIGNAL);
    }
}

/* ---- the process --------------------------------------------------------- */

/* False: keeper_start() has not written them. */
static bool take_words(struct keeping *keeping, char *const *words)
{
    for (int i = 0; i < 4; i++) {
        if (words[i] == NULL) {
            return false;
        }
    }
    keeping->bound = strcmp(words[0], "bound") == 0;
    keeping->starter_fd = (int)strtol(words[1], NULL, 10);
    keeping->helper_fd = keeping->bound ? (int)strtol(words[2], NULL, 10) : -1;
    (void)fcntl(keeping->helper_fd, F_SETFD, FD_CLOEXEC);
    return fcntl(keeping->starter_fd, F_SETFD, FD_CLOEXEC) == 0;
}

int keeper_main(char *const *words)
{
    struct keeping keeping = {.starter = getppid(), .status = 1};
    sigset_t set, before;
    int signal_fd;

    if (!take_words(&keeping, words)) {
        (void)fputs("corral: " KEEPER_WORD " is for corral itself\n", stderr);
        return 2;
    }
    keeper_signals(&set);
    if (keeping.bound) {
        CHECK(sigfillset(&set) == 0);
    }
    CHECK(pthread_sigmask(SIG_BLOCK, &set, &before) == 0);
    (void)signal(SIGCHLD, SIG_DFL); /* when ignored, children leave no status */
    (void)prctl(PR_SET_NAME, keeping.bound ? BOUND_NAME : FREE_NAME);
    keeper_adopt_orphans(true);
    signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(signal_fd >= 0);
    tell_helper(&keeping, HELPER_KEEPER_BEGINS);
    tell_starter(&keeping, start_command(&keeping, words + 3, &before), 0);
    if (keeping.bound) {
        keep_bound(&keeping, signal_fd);
    } else {
        keep_free(&keeping, &set);
    }
    tell_helper(&keeping, HELPER_KEEPER_ENDS);
    return keeping.status;
}
