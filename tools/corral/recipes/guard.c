/* Implements "corral guard". It runs a command whose ZooKeeper connections pass
 * through a local relay, and closes the command's sessions as soon as all of
 * its processes have exited. The sessions are recorded in a state file, so that
 * a restarted guard can close them or adopt a command that is still running. */
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/recipes/relay_options.h"
#include "tools/corral/recipes/supervisor.h"
#include "tools/corral/text.h"
#include "tools/corral/user_files.h"
#include "tools/guard/notify_relay.h"
#include "tools/proxy/relay.h"
#include "tools/proxy/timer.h"

enum {
    /* enough for the guard itself and a few connections */
    DESCRIPTORS_MIN = 32,
    /* The timeout for closing sessions. It is short because a service manager
     * waits for the guard. */
    CLOSE_SESSIONS_MS = 5000,
    /* how often to check whether a command that an earlier guard started is
     * still running, which its lock on the state file shows */
    LOCK_POLL_MS = 50,
};

enum { GUARD_LISTEN = CLI_OPTION_LAST, GUARD_STATE };

static const struct cli_option guard_options[] = {
    {GUARD_LISTEN, "listen", "127.0.0.1:PORT",
     .help = "listen address of the proxy; COMMAND receives this address in "
             "CORRAL_SERVERS (default: a free port)"},
    {GUARD_STATE, "state", "FILE",
     .help = "file that records the command's sessions, so that the\n"
             "next run can close stale ones\n"
             "(default: ~/.local/state/corral/guard/COMMAND)"},
    {CLI_OPTION_USERS, "user", "NAMES", CLI_LIST,
     .help = "other users who may connect to the proxy, such as\n"
             "kafka,www (default: only the current user)"},
    {CLI_OPTION_DELAY, "release-delay", "DURATION", CLI_TIME,
     .help = "wait this long after the command exits before closing\n"
             "its sessions (default: 0s)"},
    {0}};

struct guard {
    struct cli *cli;
    const struct cli_args *args;
    uint16_t port; /* the --listen port, or 0 for any free port */
    struct relay_options options;
    struct state state;
    struct event_base *base;
    struct relay *relay;
    struct notify_relay *notify_relay; /* NULL without a service manager */
    struct supervisor supervisor;
    struct job job;
    struct event *signals;
    struct event *timer;
    /* whether the command is yet to start, is running or has exited */
    enum { BEFORE, WHILE, AFTER } phase;
    bool may_stop; /* A signal may interrupt the current wait. */
    bool adopted;  /* The command was started by an earlier guard process. */
    /* job_finish() has not been called yet. */
    bool running;
    int status;
    int signal; /* the last signal received, or 0 */
};

/* ---- Options ---- */

static bool parse_listen(const char *text, uint16_t *port)
{
    const char *colon = strrchr(text, ':');
    size_t len = colon == NULL ? 0 : (size_t)(colon - text);
    struct slice host = slice_make(text, len);
    int64_t number;

    if (!cli_parse_int(colon == NULL ? text : colon + 1, 1, UINT16_MAX,
                       &number)) {
        return false;
    }
    *port = (uint16_t)number;
    return colon == NULL || slice_equal_text(host, "127.0.0.1") ||
           slice_equal_text(host, "localhost") ||
           slice_equal_text(host, "[::1]");
}

static int parse_guard_options(struct guard *guard)
{
    struct cli *cli = guard->cli;
    const char *listen = cli_opt_value(guard->args, GUARD_LISTEN);
    int status;

    if (cli->shell) {
        return cli_error(cli, CLI_USAGE,
                         "guard: not available in the corral shell (run "
                         "'corral guard' as a separate command)");
    }
    if (sysconf(_SC_OPEN_MAX) < DESCRIPTORS_MIN) {
        return cli_error(
            cli, CLI_FAILED,
            "guard: the open file limit must be at least %d (see ulimit -n)",
            DESCRIPTORS_MIN);
    }
    if (listen != NULL && !parse_listen(listen, &guard->port)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "guard: invalid --listen address (expected 127.0.0.1:PORT)",
            listen);
    }
    status = relay_options_parse_servers(&guard->options, guard->port);
    guard->options.users[guard->options.users_count++] = getuid();
    return status == CLI_OK ? relay_options_parse_users(
                                  &guard->options,
                                  cli_opt_value(guard->args, CLI_OPTION_USERS))
                            : status;
}

/* Opens the state file. Unless --state is given, the file is named after the
 * command. */
static int open_state_file(struct guard *guard)
{
    const char *given = cli_opt_value(guard->args, GUARD_STATE);
    const char *command = guard->args->command[0];
    const char *slash = strrchr(command, '/');
    const char *last = slash == NULL ? command : slash + 1;
    /* Use a placeholder if the command has no usable name. Starting such a
     * command fails later with its own error. */
    char *name =
        text_printf("guard/%s", last[strspn(last, ".")] == '\0' ? "_" : last);
    char *path =
        given == NULL ? cli_state_file_path(name) : mem_copy_text(given);
    int status = CLI_OK;
    const char *why;

    if (path == NULL) {
        status = cli_error(guard->cli, CLI_USAGE,
                           "guard: cannot locate the state file because HOME "
                           "is not set (use --state FILE)");
    } else if (state_open(path, &guard->state, &why) != 0) {
        status = cli_error(
            guard->cli, CLI_FAILED, "guard: cannot use state file %.512s: %s%s",
            path, why,
            given == NULL ? " (use --state to choose another file)" : "");
    }
    mem_free(path);
    mem_free(name);
    return status;
}

/* ---- Signals and process exits ---- */

static void stop_loop(void *arg)
{
    struct guard *guard = arg;

    (void)event_base_loopbreak(guard->base);
}

/* Reaps the children that are not part of the job, namely orphans adopted
 * inside a container or from a reaper process that was killed. Returns false if
 * no child is left. */
static bool reap_orphans(const struct guard *guard)
{
    for (;;) {
        siginfo_t info = {0};

        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
            return false;
        }
        if (info.si_pid == 0 ||
            supervisor_owns_process(&guard->supervisor, info.si_pid)) {
            return true;
        }
        (void)waitpid(info.si_pid, NULL, 0);
    }
}

/* Returns the PID of an adopted command's reaper process, or of the command
 * itself if the reaper has exited. Returns -1 if neither is running. */
static pid_t find_adopted_process(const struct guard *guard)
{
    for (size_t i = 0; i < SESSION_FILE_PROCESSES; i++) {
        const struct saved_process *process = &guard->state.file.processes[i];

        if (saved_process_is_alive(process)) {
            return (pid_t)process->pid;
        }
    }
    return -1;
}

/* Handles a signal that arrives while the supervisor has no job. */
static void handle_signal(struct guard *guard, struct forwarded_signal signal)
{
    if (signal.number == SIGWINCH &&
        (signal.from_terminal || guard->phase != WHILE)) {
        return;
    }
    guard->signal = signal.number;
    if (guard->phase != WHILE) {
        if (guard->may_stop) {
            stop_loop(guard);
        }
    } else if (guard->adopted) {
        pid_t process = find_adopted_process(guard);

        if (process > 0) {
            (void)kill(process, signal.number);
        }
    } else {
        /* Signal this process's own children. The reaper process was killed, so
         * this process has adopted the command's processes. */
        forwarder_signal_children(
            signal.number, signal.from_terminal ? signal.received_by : -1);
    }
}

static void on_supervisor_event(evutil_socket_t fd, short what, void *arg)
{
    struct guard *guard = arg;
    struct forwarded_signal signal = supervisor_poll(&guard->supervisor);

    (void)fd;
    (void)what;
    if (signal.number != 0 && !guard->running) {
        handle_signal(guard, signal);
    }
    if (guard->running && job_is_done(&guard->supervisor, &guard->job)) {
        guard->running = false;
        guard->status = job_finish(&guard->supervisor, &guard->job);
    }
    if (!reap_orphans(guard) && guard->phase == WHILE && !guard->adopted &&
        !guard->running) {
        stop_loop(guard);
    }
}

static void start_signal_handling(struct guard *guard)
{
    supervisor_begin(&guard->supervisor, guard->cli, SUPERVISE_GUARD);
    guard->signals =
        event_new(guard->base, guard->supervisor.signal_fd,
                  EV_READ | EV_PERSIST, on_supervisor_event, guard);
    timer_set(guard->signals, SUPERVISOR_POLL_MS);
}

/* ---- Starting the command ---- */

/* Returns a setting of the variable that points the command at the relay. The
 * caller must free the result.
 *
 * The relay is listed twice, because the Java client waits one second before
 * retrying a single address. The second entry is "localhost" because
 * ZooKeeper's C client does not accept an IPv6 address there. */
static char *make_servers_variable(const struct guard *guard, const char *name)
{
    struct slice chroot = hosts_chroot(guard->options.hosts);
    unsigned port = relay_port(guard->relay);

    return text_printf("%s=127.0.0.1:%u,localhost:%u%.*s", name, port, port,
                       (int)chroot.len, (const char *)chroot.ptr);
}

/* Returns true if a variable must be removed from the command's environment.
 * The command needs none of the guard's credentials or TLS settings, because it
 * connects to the relay in plaintext. A WATCHDOG_PID that names the guard would
 * stop the command from sending systemd's watchdog notifications. */
static bool is_hidden_variable(const char *variable)
{
    char watchdog[32];

    (void)snprintf(watchdog, sizeof(watchdog), "WATCHDOG_PID=%d",
                   (int)getpid());
    return security_is_env_variable(variable) ||
           strcmp(variable, watchdog) == 0 ||
           slice_starts_with(slice_from_text(variable),
                             SLICE_LITERAL("CORRAL_AUTH="));
}

static int start_command(struct guard *guard)
{
    struct session_file *file = &guard->state.file;
    char *env[] = {make_servers_variable(guard, "CORRAL_SERVERS"),
                   make_servers_variable(guard, CLI_GUARD_VARIABLE),
                   guard->notify_relay != NULL
                       ? notify_relay_env_variable(guard->notify_relay)
                       : NULL,
                   NULL};
    const struct job_options options = {.command = guard->args->command,
                                        .extra_env = env,
                                        .hides_variable = is_hidden_variable,
                                        .stdin_fd = -1,
                                        .state_fd = guard->state.fd};
    int status = job_start(&guard->supervisor, &options, &guard->job);

    if (status == CLI_OK) {
        guard->running = true;
        file->processes[0] = saved_process_from_pid(guard->job.keeper.pid);
        file->processes[1] = saved_process_from_pid(guard->job.keeper.command);
    }
    mem_free(env[0]);
    mem_free(env[1]);
    return status;
}

/* ---- Lifecycle ---- */

static int start_relay(struct guard *guard)
{
    struct relay_settings settings =
        relay_options_settings(&guard->options, guard->base);
    const char *why;

    settings.state = &guard->state;
    settings.port = guard->adopted ? guard->state.file.port : guard->port;
    if (relay_create(&settings, &guard->relay, &why) == 0) {
        return CLI_OK;
    }
    return cli_error(
        guard->cli, CLI_FAILED, "guard: cannot listen on 127.0.0.1:%u: %s%s",
        (unsigned)settings.port, why,
        guard->adopted ? " (another guard may be running this command; use "
                         "--state to run a second instance)"
                       : "");
}

static int start_notify_relay(struct guard *guard)
{
    int err =
        notify_relay_create(guard->base, guard->options.users,
                            guard->options.users_count, &guard->notify_relay);

    return err == 0 ? CLI_OK
                    : cli_error(guard->cli, CLI_FAILED,
                                "guard: cannot create a socket for the "
                                "command's messages to systemd: %s",
                                strerror(err));
}

/* Closes the sessions that are recorded in the state file. Returns false if
 * some remain because no server replied in time. */
static bool close_recorded_sessions(struct guard *guard)
{
    if (guard->state.file.count > 0) {
        relay_end_sessions(guard->relay, CLOSE_SESSIONS_MS, stop_loop, guard);
        (void)event_base_dispatch(guard->base);
    }
    return guard->state.file.count == 0;
}

static void start_accepting_connections(void *arg)
{
    const struct guard *guard = arg;

    relay_start_accepting(guard->relay);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct guard *guard = arg;

    (void)fd;
    (void)what;
    if (guard->phase == AFTER || state_lock(&guard->state)) {
        stop_loop(guard);
    } else {
        timer_set(guard->timer, LOCK_POLL_MS);
    }
}

/* Closes the sessions that the previous run left behind, and initializes the
 * state file for this run. */
static int clean_up_previous_run(struct guard *guard)
{
    struct session_file *file = &guard->state.file;
    size_t count = file->count;
    struct buf warnings = {0};

    state_append_warnings(&guard->state, &warnings);
    if (warnings.len > 0) {
        cli_notice(guard->cli, "guard: state file: %s", buf_text(&warnings));
    }
    buf_deinit(&warnings);
    guard->may_stop = true;
    (void)close_recorded_sessions(guard);
    guard->may_stop = false;
    if (guard->signal != 0) {
        return cli_signal_exit_status(guard->cli, guard->signal);
    }
    if (file->count > 0) {
        cli_notice(guard->cli,
                   "guard: cannot close the previous run's sessions yet (%zu "
                   "remaining); the command's connections will wait until they "
                   "are closed",
                   file->count);
    } else if (count > 0) {
        cli_notice(guard->cli,
                   "guard: stale sessions from the previous run that were "
                   "closed or left to expire: %zu",
                   count);
    }
    session_file_set_command(file, guard->args->command);
    memset(file->processes, 0, sizeof(file->processes));
    file->port = relay_port(guard->relay);
    return state_save(&guard->state) == 0
               ? CLI_OK
               : cli_error(guard->cli, CLI_FAILED,
                           "guard: cannot write the state file: %s",
                           strerror(errno));
}

/* Starts or adopts the command, and relays its connections until all of its
 * processes have exited. */
static int run_command(struct guard *guard)
{
    int status = CLI_OK;

    if (!guard->adopted) {
        status = clean_up_previous_run(guard);
        status = status == CLI_OK ? start_notify_relay(guard) : status;
        status = status == CLI_OK ? start_command(guard) : status;
    }
    if (status != CLI_OK) {
        return status;
    }
    /* The command has already started, so it keeps its original limit. */
    relay_raise_descriptor_limit();
    guard->phase = WHILE;
    if (guard->adopted) {
        relay_start_accepting(guard->relay);
        timer_set(guard->timer, LOCK_POLL_MS);
    } else {
        /* The result is ignored because the relay warns if saving fails. */
        (void)state_save(&guard->state);
        relay_end_sessions(guard->relay, INT32_MAX, start_accepting_connections,
                           guard);
    }
    (void)event_base_dispatch(guard->base);
    (void)event_del(guard->timer);
    guard->phase = AFTER;
    return CLI_OK;
}

/* Closes the command's sessions after the optional --release-delay. */
static void close_sessions_after_delay(struct guard *guard)
{
    if (guard->args->delay_ms > 0) {
        guard->may_stop = true;
        guard->signal = 0;
        timer_set(guard->timer, guard->args->delay_ms);
        (void)event_base_dispatch(guard->base);
        guard->may_stop = false;
        if (guard->signal != 0) {
            /* A signal interrupted the delay. Leave the sessions to expire, or
             * to be closed by the next run. */
            return;
        }
    }
    if (!close_recorded_sessions(guard)) {
        cli_notice(guard->cli,
                   "guard: timed out closing sessions (%zu remaining); they "
                   "will expire or be closed by the next run",
                   guard->state.file.count);
    }
}

static int compute_exit_status(struct guard *guard, int signalled)
{
    if (!guard->adopted) {
        return guard->status == 128 + SIGINT
                   ? cli_signal_exit_status(guard->cli, SIGINT)
                   : guard->status;
    }
    return signalled != 0
               ? cli_signal_exit_status(guard->cli, signalled)
               : cli_error(guard->cli, CLI_FAILED,
                           "guard: the command has exited; its exit status is "
                           "unknown because an earlier guard started it");
}

static int run_command_under_guard(struct guard *guard)
{
    char ours[SESSION_FILE_COMMAND_MAX + 1];
    struct session_file text = {0};
    int status, signalled;

    session_file_set_command(&text, guard->args->command);
    memcpy(ours, text.command, sizeof(ours));
    guard->adopted = !state_lock_wait(&guard->state);
    if (guard->adopted && strcmp(ours, guard->state.file.command) != 0) {
        return cli_error_about(
            guard->cli, CLI_FAILED,
            "guard: the state file is in use by another command (use --state "
            "to give each command its own file)",
            guard->state.file.command);
    }
    status = start_relay(guard);
    if (status == CLI_OK && guard->adopted) {
        cli_notice(guard->cli, "guard: the command is still running from an "
                               "earlier guard; resuming its proxy");
    }
    status = status == CLI_OK ? run_command(guard) : status;
    if (guard->phase != AFTER) {
        return status;
    }
    signalled = guard->signal;
    close_sessions_after_delay(guard);
    return compute_exit_status(guard, signalled);
}

static int run_guard(struct cli *cli, const struct cli_args *args)
{
    struct guard guard = {.cli = cli,
                          .args = args,
                          .options = {.cli = cli, .command = "guard"},
                          .state = {.fd = -1}};
    int status = parse_guard_options(&guard);

    status = status == CLI_OK ? relay_options_load_credentials(&guard.options)
                              : status;
    status = status == CLI_OK ? open_state_file(&guard) : status;
    if (status == CLI_OK) {
        guard.base = event_base_new();
        CHECK(guard.base != NULL);
        guard.timer = evtimer_new(guard.base, on_timer, &guard);
        reaper_adopt_orphans(true);
        start_signal_handling(&guard);
        status = run_command_under_guard(&guard);
        notify_relay_destroy(guard.notify_relay);
        relay_destroy(guard.relay);
        event_free(guard.signals);
        event_free(guard.timer);
        event_base_free(guard.base);
        supervisor_end(&guard.supervisor);
    }
    state_close(&guard.state);
    relay_options_deinit(&guard.options);
    return status;
}

const struct cli_command cli_guard_commands[] = {
    {"guard",
     "[--listen 127.0.0.1:PORT] [--state FILE] [--user NAMES]\n"
     "       [--release-delay DURATION] -- COMMAND...",
     "Run a program and close its sessions when it exits.", guard_options, 0, 0,
     run_guard, CLI_RUNS | CLI_MUST_RUN | CLI_PROXY,
     .example = "guard -s alpha:2181,beta:2181 -- ./worker",
     .notes =
         "To track sessions, corral runs a local proxy. COMMAND must connect "
         "to the proxy's address, which is in CORRAL_SERVERS. Once all "
         "processes of COMMAND have exited, corral closes their sessions. The "
         "proxy connects with the TLS, SASL and --auth options, so COMMAND "
         "itself needs no TLS support or credentials.\n"},
    {0}};
