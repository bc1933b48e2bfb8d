/* Starts jobs, enforces their deadlines, forwards signals, performs job control
 * and collects exit statuses. */
#include "tools/corral/recipes/supervisor.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/client.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/environment.h"
#include "tools/guard/service_manager.h"

enum {
    ANNOUNCE_MS = 5000, /* delay before reporting that processes remain */
    REFRESH_MS = 200,   /* timeout for a reply that extends the session */
    REFRESH_STEP_MS = 2
};

static struct job *job_from_link(struct list *link)
{
    return LIST_ENTRY(link, struct job, link);
}

/* Returns true if jobs are killed when this process dies, which is the case in
 * every mode except SUPERVISE_GUARD. */
static bool jobs_die_with_parent(const struct supervisor *supervisor)
{
    return supervisor->mode != SUPERVISE_GUARD;
}

/* ---- deadlines ----------------------------------------------------------- */

/* Returns the grace period between SIGTERM and SIGKILL for a lost job. After
 * the client considers a session lost, Corral waits at least a third of the
 * timeout before expiring the session, but ZooKeeper may wait only a twelfth.
 * SIGKILL must take effect before the session expires. */
static int grace_ms(const struct supervisor *supervisor)
{
    const struct corral *client = supervisor->cli->client;

    return corral_timeout_ms(client) /
           (client->conn.session.confirmed_by_old_server ? 16 : 6);
}

/* Returns the time left in a job's session. A renewed session must never extend
 * the job, because the job's resource belonged to the expired session. */
static int time_left_ms(const struct supervisor *supervisor,
                        uint64_t expirations)
{
    const struct corral *client = supervisor->cli->client;
    int left = corral_time_left_ms(client);

    return client_expirations(client) == expirations ? left : 0;
}

/* Returns the latest time at which a job must be killed. */
static int64_t deadline_ms(const struct supervisor *supervisor,
                           uint64_t expirations)
{
    /* Read the clock first. If this process is suspended between the two reads,
     * the deadline is then too early instead of too late. */
    int64_t now = clock_monotonic_ms();
    int left;

    if (supervisor->mode != SUPERVISE_HOLDER) {
        return INT64_MAX;
    }
    left = time_left_ms(supervisor, expirations);
    return left > 0 ? now + left + grace_ms(supervisor) : now;
}

void job_stop(struct job *job)
{
    job->stopping = true;
    reaper_forward_signal(&job->keeper,
                          (struct forwarded_signal){.number = SIGTERM});
}

void job_terminate_on_loss(const struct supervisor *supervisor, struct job *job)
{
    int64_t kill_ms = clock_monotonic_ms() + grace_ms(supervisor);

    if (!job->lost) {
        job->lost = true;
        job->kill_ms = kill_ms < job->kill_ms ? kill_ms : job->kill_ms;
        reaper_extend_deadline(&job->keeper, job->kill_ms);
        job_stop(job);
    }
}

static void renew_deadlines(struct supervisor *supervisor)
{
    if (supervisor->mode != SUPERVISE_HOLDER) {
        return;
    }
    LIST_EACH (&supervisor->jobs, at, after) {
        struct job *job = job_from_link(at);
        int64_t deadline = deadline_ms(supervisor, job->expirations);

        if (clock_monotonic_ms() >= job->kill_ms) {
            job_terminate_on_loss(supervisor, job);
            if (job->exit_ms == 0) {
                /* Kill the job directly, because the reaper process may be
                 * suspended. */
                (void)kill(-job->group, SIGKILL);
            }
        } else if (time_left_ms(supervisor, job->expirations) <= 0) {
            job_terminate_on_loss(supervisor, job);
        } else if (!job->lost && deadline > job->kill_ms) {
            job->kill_ms = deadline;
            reaper_extend_deadline(&job->keeper, deadline);
        }
    }
}

/* ---- forwarding ---------------------------------------------------------- */

static void forward_signal(struct supervisor *supervisor,
                           struct forwarded_signal signal)
{
    bool stops =
        forwarder_is_stop_signal(jobs_die_with_parent(supervisor), signal);

    if (stops) {
        /* Suspended jobs will resume, because the reaper processes send SIGCONT
         * along with a termination signal. */
        supervisor->suspended = false;
        supervisor->cli->signal = signal.number;
        /* Record the signal as the cause of termination, because a shell or a
         * nested wrapper would report it only as an exit status. */
        supervisor->cli->fatal_signal = signal.number;
        supervisor->cli->ctrl_c |= signal.number == SIGINT;
    }
    LIST_EACH (&supervisor->jobs, at, after) {
        job_from_link(at)->stopping |= stops;
        reaper_forward_signal(&job_from_link(at)->keeper, signal);
    }
}

/* Returns true if the command performs job control itself, as an interactive
 * shell does. */
static bool is_interactive_shell(const struct job *job)
{
    return job->exit_ms == 0 &&
           process_ignores_signal(job->keeper.command, SIGTSTP) &&
           process_ignores_signal(job->keeper.command, SIGTTIN);
}

/* Forwards a signal that the terminal has sent only to one job's process group,
 * so that it takes effect as if this process had received it. */
static void forward_job_terminal_signal(struct supervisor *supervisor,
                                        const struct job *job, int number)
{
    /* Ignore keyboard signals if the job is an interactive shell, where Ctrl-C
     * only discards the current line. */
    if (number != 0 && sigismember(&supervisor->signals, number) == 1 &&
        (number == SIGHUP || !is_interactive_shell(job))) {
        forward_signal(supervisor,
                       (struct forwarded_signal){.number = number,
                                                 .from_terminal = true,
                                                 .received_by = job->group});
    }
}

/* Determines whether the terminal sent a signal, and which process group has
 * already received it. */
static struct forwarded_signal
classify_signal(const struct signalfd_siginfo *info)
{
    int number = (int)info->ssi_signo;
    bool from_terminal =
        info->ssi_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT ||
                                        number == SIGHUP || number == SIGWINCH);
    /* On a terminal hangup, the kernel sends SIGHUP only to the session leader,
     * so the rest of its process group has not received it. */
    bool alone = number == SIGHUP && getsid(0) == getpid();

    return (struct forwarded_signal){
        .number = number,
        .from_terminal = from_terminal,
        .received_by = alone ? -1 : getpgrp(),
        .from_manager = info->ssi_code == SI_USER &&
                        is_service_manager_pid((pid_t)info->ssi_pid)};
}

/* ---- job control --------------------------------------------------------- */

/* Sends a job control signal directly to the job, so that the order of these
 * signals does not depend on when the reaper process runs. */
static void send_job_control_signal(const struct job *job, int number)
{
    if (job->group != getpgrp()) {
        (void)kill(-job->group, number);
    } else if (job->exit_ms == 0 && job->keeper.command != 0) {
        (void)kill(job->keeper.command, number);
    }
}

/* Returns true if no other process is likely to need the terminal. This is the
 * case if corral leads its process group (so it was not started by a script)
 * and is not part of a pipeline. */
static bool is_only_terminal_user(void)
{
    return getpgrp() == getpid() && isatty(STDIN_FILENO) == 1 &&
           isatty(STDOUT_FILENO) == 1;
}

/* Moves a job to the foreground before the job tries to use the terminal,
 * because some programs fail or hide their progress output in the
 * background. */
static void move_job_to_foreground(struct supervisor *supervisor,
                                   const struct job *job)
{
    if (job->foreground && job->monitor != 0 &&
        terminal_is_in_foreground(&supervisor->terminal)) {
        (void)terminal_set_foreground(&supervisor->terminal, job->group);
    }
}

static void reclaim_terminal(struct supervisor *supervisor,
                             const struct job *job)
{
    if (terminal_is_held_by_job(&supervisor->terminal, job->group)) {
        supervisor->cli->had_terminal = true;
        terminal_take_back(&supervisor->terminal);
    }
}

static void resume_jobs(struct supervisor *supervisor)
{
    supervisor->suspended = false;
    LIST_EACH (&supervisor->jobs, at, after) {
        struct job *job = job_from_link(at);

        move_job_to_foreground(supervisor, job);
        /* If the job shares this process's group, the shell has already
         * continued it. A second, delayed SIGCONT could undo the user's next
         * Ctrl-Z. */
        if (job->group != getpgrp() || job->paused) {
            send_job_control_signal(job, SIGCONT);
        }
        job->paused = false;
    }
}

/* Sends SIGTSTP to all jobs, except those in one process group. */
static void suspend_jobs(const struct supervisor *supervisor, pid_t except)
{
    LIST_EACH (&supervisor->jobs, at, after) {
        if (job_from_link(at)->group != except) {
            job_from_link(at)->paused = true;
            send_job_control_signal(job_from_link(at), SIGTSTP);
        }
    }
}

/* Returns how long this process can be suspended before its session is at risk
 * of expiring, or -1 if there is no session. First sends a request to extend
 * the session. */
static int suspension_limit_ms(struct supervisor *supervisor)
{
    struct corral *client = supervisor->cli->client;
    int left;

    if (client == NULL) {
        return -1;
    }
    left = corral_time_left_ms(client);
    (void)corral_sync(client, "/", NULL, NULL);
    for (int ms = 0; ms < REFRESH_MS && corral_time_left_ms(client) <= left;
         ms += REFRESH_STEP_MS) {
        (void)poll(NULL, 0, REFRESH_STEP_MS);
    }
    renew_deadlines(supervisor);
    left = corral_time_left_ms(client) - grace_ms(supervisor);
    return left > 0 ? left : 0;
}

/* Suspends this process after a job has been suspended, so that the shell
 * regains control. */
static void suspend_supervisor(struct supervisor *supervisor, int number,
                               bool whole_group)
{
    enum suspension result;

    if (sigismember(&supervisor->signals, number) != 1) {
        /* This process cannot be suspended, because it ignores the signal. The
         * jobs stay suspended until the user runs "fg". */
        supervisor->suspended = true;
        return;
    }
    result = suspend_self(number, whole_group, suspension_limit_ms(supervisor));
    if (result == SUSPENSION_TIMED_OUT) {
        supervisor->suspended = true;
        cli_notice(supervisor->cli,
                   "the command stays suspended while corral keeps its session "
                   "alive; continue it with fg or with kill -CONT %d",
                   (int)getpid());
    } else if (result == SUSPENSION_CONTINUED || number == SIGTSTP ||
               !whole_group) {
        resume_jobs(supervisor);
    } else if (!supervisor->hung_up) {
        /* The process group is orphaned, so no shell can give the terminal to
         * the job. Send SIGHUP, as the kernel does for a suspended process in
         * an orphaned process group. */
        supervisor->hung_up = true;
        forward_signal(supervisor,
                       (struct forwarded_signal){.number = SIGHUP,
                                                 .from_terminal = true,
                                                 .received_by = -1});
    } else {
        supervisor->suspended = true;
    }
}

static bool has_lent_terminal(const struct supervisor *supervisor)
{
    LIST_EACH (&supervisor->jobs, at, after) {
        if (terminal_is_held_by_job(&supervisor->terminal,
                                    job_from_link(at)->group)) {
            return true;
        }
    }
    return false;
}

/* Handles a SIGTSTP, SIGTTIN or SIGTTOU that this process has received. */
static void on_suspend_signal(struct supervisor *supervisor,
                              const struct signalfd_siginfo *info)
{
    int number = (int)info->ssi_signo;
    bool lent = has_lent_terminal(supervisor);

    if (lent) {
        terminal_take_back(&supervisor->terminal);
    }
    if (number != SIGTSTP && terminal_is_in_foreground(&supervisor->terminal)) {
        /* Another process in the pipeline, such as a pager, needs the terminal.
         * Let that process keep the terminal until the job tries to use it
         * again. */
        terminal_wait_for_group_signal();
        (void)kill(0, SIGCONT);
        return;
    }
    suspend_jobs(supervisor, info->ssi_code == SI_KERNEL ? getpgrp() : -1);
    suspend_supervisor(supervisor, number, false);
}

/* Handles a job that was suspended because it used the terminal from the
 * background. Most jobs get the terminal only on demand, because another
 * process of the same pipeline or script may need it instead. */
static void on_terminal_request(struct supervisor *supervisor,
                                const struct job *job, int number)
{
    if (terminal_is_in_foreground(&supervisor->terminal) ||
        has_lent_terminal(supervisor)) {
        (void)terminal_set_foreground(&supervisor->terminal, job->group);
        send_job_control_signal(job, SIGCONT);
    } else if (!supervisor->suspended) {
        /* This process is in the background too, so suspend its whole process
         * group. If another corral process is running this one, that asks it
         * for the terminal. */
        suspend_supervisor(supervisor, number, true);
    }
}

/* Handles a job that was suspended in the foreground, either by Ctrl-Z or by
 * itself. */
static void on_job_suspended(struct supervisor *supervisor,
                             const struct job *job, int number)
{
    if (number == SIGTSTP && job->exit_ms == 0 &&
        process_ignores_signal(job->keeper.command, SIGTSTP)) {
        /* The command ignores SIGTSTP, as an interactive shell does. Only the
         * monitor process was suspended, so resume it. */
        (void)kill(job->monitor, SIGCONT);
    } else if (terminal_is_held_by_job(&supervisor->terminal, job->group)) {
        terminal_take_back(&supervisor->terminal);
        suspend_jobs(supervisor, job->group);
        suspend_supervisor(supervisor, SIGTSTP, true);
    }
}

/* Starts a monitor process (see terminal.h) in the job's process group if none
 * is running, unless this process is in the same group. */
static void ensure_monitor(struct supervisor *supervisor, struct job *job)
{
    pid_t group = job->exit_ms != 0 || job->keeper.command == 0
                      ? -1
                      : getpgid(job->keeper.command);

    job->group = group > 1 ? group : job->group;
    if (supervisor->terminal.fd < 0 || job->group == getpgrp() ||
        job->group == job->monitored) {
        return;
    }
    forward_job_terminal_signal(supervisor, job,
                                terminal_monitor_stop(&job->monitor));
    job->monitored = job->group;
    job->monitor = terminal_monitor_start(job->group);
    if (job->monitor != 0) {
        /* Continue the job, so that a process that was already waiting for the
         * terminal tries again and the monitor notices. */
        send_job_control_signal(job, SIGCONT);
    } else if (job->exit_ms != 0) {
        /* Take the terminal back, because the job's process group is empty and
         * Ctrl-C would no longer reach any process. */
        reclaim_terminal(supervisor, job);
    }
}

static void handle_monitor_signal(struct supervisor *supervisor,
                                  struct job *job)
{
    int number = terminal_monitor_poll(&job->monitor);

    if (number == SIGTTIN || number == SIGTTOU) {
        on_terminal_request(supervisor, job, number);
    } else if (number == SIGTSTP || number == SIGSTOP) {
        on_job_suspended(supervisor, job, number);
    } else if (number != 0) {
        forward_job_terminal_signal(supervisor, job, number);
        job->monitored = 0; /* The monitor has exited and must be replaced. */
    }
}

/* ---- polling ------------------------------------------------------------- */

static struct forwarded_signal read_signals(struct supervisor *supervisor)
{
    struct signalfd_siginfo info;

    while (read(supervisor->signal_fd, &info, sizeof(info)) == sizeof(info)) {
        int number = (int)info.ssi_signo;

        /* Ignore signals that this process caused: a SIGCONT that it sent, or a
         * SIGPIPE from writing a notice to a closed pipe. */
        if (number == SIGCHLD || info.ssi_code == SI_TIMER ||
            (pid_t)info.ssi_pid == getpid()) {
            continue;
        }
        if (number == SIGCONT) {
            resume_jobs(supervisor);
        } else if (number == SIGTSTP || number == SIGTTIN ||
                   number == SIGTTOU) {
            on_suspend_signal(supervisor, &info);
        } else {
            forward_signal(supervisor, classify_signal(&info));
            return classify_signal(&info);
        }
    }
    return (struct forwarded_signal){0};
}

static void on_command_exit(struct supervisor *supervisor, struct job *job,
                            const struct reaper_report *report)
{
    job->exit_ms = clock_monotonic_ms();
    job->how = report->value;
    if (report->stop_signal != 0 && !job->stopping) {
        /* The command has died from a forwarded signal such as SIGUSR1. */
        job->stopping = true;
        supervisor->cli->signal = report->stop_signal;
    }
    /* Stop the monitor process and forward any signal that it has not reported
     * yet, because the command may have died from a Ctrl-C. */
    forward_job_terminal_signal(supervisor, job,
                                terminal_monitor_stop(&job->monitor));
    job->monitored = 0;
}

static void read_reaper_reports(struct supervisor *supervisor, struct job *job)
{
    struct reaper_report report;
    int result = 0;

    while (!job->keeper_died &&
           (result = reaper_read_report(&job->keeper, &report)) > 0) {
        if (report.event == REAPER_EXITED) {
            on_command_exit(supervisor, job, &report);
        } else {
            job->tree_empty = true;
        }
    }
    job->keeper_died |= result < 0;
}

static void report_remaining_processes(const struct supervisor *supervisor,
                                       struct job *job)
{
    if (job->stopping && job->exit_ms != 0 && !job->announced &&
        clock_monotonic_ms() >= job->exit_ms + ANNOUNCE_MS) {
        job->announced = true;
        cli_notice(supervisor->cli,
                   "the command has exited; waiting for the processes that it "
                   "started (the children of process %d)",
                   (int)job->keeper.pid);
    }
}

/* Returns true if a signal is waiting to be read. */
static bool has_pending_signal(const struct supervisor *supervisor)
{
    struct pollfd signals = {.fd = supervisor->signal_fd, .events = POLLIN};

    return poll(&signals, 1, 0) > 0;
}

struct forwarded_signal supervisor_poll(struct supervisor *supervisor)
{
    /* Read the signals first, so that a SIGCHLD for any later change stays
     * pending and wakes the caller. */
    struct forwarded_signal signal = read_signals(supervisor);

    renew_deadlines(supervisor);
    LIST_EACH (&supervisor->jobs, at, after) {
        struct job *job = job_from_link(at);

        read_reaper_reports(supervisor, job);
        handle_monitor_signal(supervisor, job);
        if (!job->tree_empty && !job->keeper_died &&
            (job->exit_ms == 0 || job->stopping)) {
            ensure_monitor(supervisor, job);
            report_remaining_processes(supervisor, job);
        }
    }
    /* Resume the jobs if this process is back in the foreground or the terminal
     * is gone. SIGCONT cannot be relied on, because a shell's "fg" does not
     * send it to a running process. */
    if (supervisor->suspended &&
        (terminal_is_in_foreground(&supervisor->terminal) ||
         terminal_is_disconnected(&supervisor->terminal))) {
        resume_jobs(supervisor);
    }
    return signal;
}

void supervisor_wait(const struct supervisor *supervisor)
{
    struct pollfd fds[] = {
        {.fd = supervisor->cli->mailbox.fd, .events = POLLIN},
        {.fd = supervisor->signal_fd, .events = POLLIN}};
    int ms = SUPERVISOR_POLL_MS;

    if (supervisor->mode == SUPERVISE_HOLDER) {
        int left = corral_time_left_ms(supervisor->cli->client);

        ms = left > 0 && left < ms ? left : ms;
    }
    (void)poll(fds, 2, ms);
}

bool supervisor_owns_process(const struct supervisor *supervisor, pid_t pid)
{
    LIST_EACH (&supervisor->jobs, at, after) {
        if (pid == job_from_link(at)->keeper.pid ||
            pid == job_from_link(at)->monitor) {
            return true;
        }
    }
    return false;
}

/* ---- the start and the end of a job -------------------------------------- */

/* Makes this process adopt the children of a reaper process that is killed.
 * Adoption is disabled if a shell has executed corral in its place, because the
 * adopted processes could be confused with that shell's jobs. Does nothing for
 * the guard, which manages this setting separately. */
static void adopt_orphans(const struct supervisor *supervisor, bool adopt)
{
    if (jobs_die_with_parent(supervisor)) {
        reaper_adopt_orphans(adopt && supervisor->cli->alone);
    }
}

/* Stops the job's reaper process and monitor, removes the job from the list,
 * and returns the wait status of the reaper process. */
static int stop_reaper(struct supervisor *supervisor, struct job *job,
                       bool kill_rest)
{
    int how = 0;

    kill_rest = kill_rest && jobs_die_with_parent(supervisor);
    /* Do not adopt daemons that are meant to keep running. */
    adopt_orphans(supervisor, kill_rest);
    if (job->keeper.pid != 0) {
        how = reaper_stop_and_wait(&job->keeper, kill_rest);
    }
    reclaim_terminal(supervisor, job);
    (void)terminal_monitor_stop(&job->monitor);
    list_remove(&job->link);
    if (WIFSIGNALED(how) && jobs_die_with_parent(supervisor) &&
        supervisor->cli->alone) {
        /* Stop the monitors first, because they are also children of this
         * process. The next poll restarts them. */
        LIST_EACH (&supervisor->jobs, at, after) {
            (void)terminal_monitor_stop(&job_from_link(at)->monitor);
            job_from_link(at)->monitored = 0;
        }
        reaper_kill_orphans();
    }
    adopt_orphans(supervisor, !list_empty(&supervisor->jobs));
    return how;
}

/* Sets up the terminal for the newest job, whose command is about to run. */
static void prepare_job_terminal(void *arg, pid_t group)
{
    struct supervisor *supervisor = arg;
    struct job *job = job_from_link(supervisor->jobs.prev);

    job->group = group;
    ensure_monitor(supervisor, job);
    move_job_to_foreground(supervisor, job);
}

int job_start(struct supervisor *supervisor, const struct job_options *options,
              struct job *job)
{
    struct cli *cli = supervisor->cli;
    bool bound = jobs_die_with_parent(supervisor);
    /* The guard's command connects through the proxy, as its own identity. */
    char **env = job_environment_create(
        supervisor->mode == SUPERVISE_GUARD ? NULL : cli, options);
    const struct reaper_options keeper = {
        .command = options->command,
        .env = env,
        .mask = bound ? &cli->signals_before : &supervisor->mask_before,
        .stdin_fd = options->stdin_fd,
        .fd = bound ? cli->helper_fd : options->state_fd,
        .bound = bound,
        .live_until_ms = deadline_ms(supervisor, options->expirations),
        .prepare = prepare_job_terminal,
        .arg = supervisor};
    int err;

    *job = (struct job){.group = getpgrp(),
                        .kill_ms = keeper.live_until_ms,
                        .expirations = options->expirations,
                        .foreground = bound && options->stdin_fd < 0 &&
                                      is_only_terminal_user()};
    cli->had_terminal = false;
    list_push_back(&supervisor->jobs, &job->link);
    adopt_orphans(supervisor, true);
    (void)fflush(stdout);
    err = reaper_start(&keeper, &job->keeper);
    job_environment_free(env);
    if (err == 0) {
        return CLI_OK;
    }
    (void)stop_reaper(supervisor, job, true);
    /* Report a failure to create a process, as opposed to a failure to execute
     * the command. E2BIG counts as the latter even if the reaper process did
     * not start, because the command's arguments caused it. */
    if (err == EAGAIN || err == ECHILD ||
        (job->keeper.pid == 0 && err != E2BIG)) {
        return cli_error(cli, CLI_FAILED, "cannot create a process: %s",
                         strerror(err));
    }
    return cli_error(cli, err == ENOENT ? CLI_NOT_FOUND : CLI_NOT_EXECUTABLE,
                     "%.512s: %s", options->command[0], strerror(err));
}

/* Returns true if the job's remaining processes must be killed immediately. */
static bool must_kill_remaining_processes(const struct job *job)
{
    return job->lost || job->keeper_died ||
           (WIFSIGNALED(job->how) && WTERMSIG(job->how) == SIGKILL);
}

bool job_is_done(const struct supervisor *supervisor, const struct job *job)
{
    if (job->keeper_died || job->tree_empty) {
        return true;
    }
    if (!jobs_die_with_parent(supervisor) || job->exit_ms == 0) {
        return false;
    }
    /* Unless its processes must be killed, the job is not done while a signal
     * is unread. A service manager signals all processes at once, so that
     * signal may be what terminated the command. */
    return must_kill_remaining_processes(job) ||
           (!job->stopping && !has_pending_signal(supervisor));
}

int job_finish(struct supervisor *supervisor, struct job *job)
{
    struct cli *cli = supervisor->cli;
    int keeper_how, how;

    if (job->keeper_died && jobs_die_with_parent(supervisor)) {
        (void)kill(-job->group, SIGKILL);
    }
    keeper_how =
        stop_reaper(supervisor, job, must_kill_remaining_processes(job));
    /* Determine the command's wait status. If the reaper process died before
     * reporting it, a command that dies with its parent was killed with
     * SIGKILL. */
    how = job->exit_ms != 0                  ? job->how
          : jobs_die_with_parent(supervisor) ? WAIT_STATUS_SIGNALED(SIGKILL)
                                             : keeper_how;
    return WIFSIGNALED(how) ? cli_signal_exit_status(cli, WTERMSIG(how))
                            : WEXITSTATUS(how);
}

/* ---- the supervisor ------------------------------------------------------ */

void supervisor_begin(struct supervisor *supervisor, struct cli *cli,
                      enum supervision mode)
{
    sigset_t *signals = &supervisor->signals;

    *supervisor = (struct supervisor){.cli = cli, .mode = mode};
    list_init(&supervisor->jobs);
    terminal_open(&supervisor->terminal);
    /* Restore the default action, because waitpid() cannot report exit statuses
     * while SIGCHLD is ignored. */
    (void)signal(SIGCHLD, SIG_DFL);
    forwarder_fill_signal_set(signals);
    CHECK(sigaddset(signals, SIGTSTP) == 0);
    CHECK(sigaddset(signals, SIGTTIN) == 0);
    CHECK(sigaddset(signals, SIGTTOU) == 0);
    cli_signals_omit_ignored(signals);
    CHECK(sigaddset(signals, SIGCHLD) == 0);
    CHECK(sigaddset(signals, SIGCONT) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, signals, &supervisor->mask_before) == 0);
    supervisor->signal_fd = signalfd(-1, signals, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(supervisor->signal_fd >= 0);
}

void supervisor_end(struct supervisor *supervisor)
{
    sigset_t late = supervisor->signals;

    CHECK(list_empty(&supervisor->jobs));
    /* Discard signals that arrived too late to be forwarded. They would
     * terminate this process before it has released the jobs' resources, such
     * as locks. */
    for (int number = 1; number < NSIG; number++) {
        if (sigismember(&supervisor->mask_before, number) == 1) {
            (void)sigdelset(&late, number);
        }
    }
    while (sigtimedwait(&late, NULL, &(struct timespec){0}) > 0) {
    }
    (void)close(supervisor->signal_fd);
    terminal_close(&supervisor->terminal);
    CHECK(pthread_sigmask(SIG_SETMASK, &supervisor->mask_before, NULL) == 0);
}
