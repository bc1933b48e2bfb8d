/* Stops and restarts the ZooKeeper servers and reads their logs, by running
 * shell scripts on their machines with the --run command. Without --run, the
 * scripts run locally on copies of the data directories. Scripts are passed on
 * standard input to avoid quoting problems. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "proto/apache/txn.h"
#include "tools/corral/migrate/migrate.h"

#define CONNECT_MS 1000
/* How many times to check whether the election port has closed after ZooKeeper
 * was stopped. */
#define DOWN_TRIES 100

/* ---- Running scripts ---- */

/* Appends text to out, with the placeholders {host} and {id} replaced. */
static void expand_placeholders(const char *text,
                                const struct zookeeper_host *host,
                                struct buf *out)
{
    while (*text != '\0') {
        if (strncmp(text, "{host}", 6) == 0) {
            buf_append_text(out, host->name);
            text += 6;
        } else if (strncmp(text, "{id}", 4) == 0) {
            buf_printf(out, "%" PRId64, host->id);
            text += 4;
        } else {
            buf_append(out, slice_make(text++, 1));
        }
    }
}

/* Appends text to out as a single-quoted shell word. */
static void append_shell_quoted(struct slice text, struct buf *out)
{
    buf_append_text(out, "'");
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\'') {
            buf_append_text(out, "'\\''");
        } else {
            buf_append(out, slice_make(text.ptr + i, 1));
        }
    }
    buf_append_text(out, "'");
}

/* Starts command with /bin/sh, using in as its standard input and out as its
 * standard output. Returns 0 or an errno value. */
static int spawn_shell(char *command, int in, int out, pid_t *pid)
{
    char shell[] = "sh", option[] = "-c";
    char *const argv[] = {shell, option, command, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t signals, none;
    int err;

    CHECK(sigemptyset(&signals) == 0);
    CHECK(sigaddset(&signals, SIGPIPE) == 0);
    CHECK(posix_spawnattr_init(&attributes) == 0);
    CHECK(posix_spawnattr_setsigdefault(&attributes, &signals) == 0);
    /* Reset the signal mask, because the threads of thread_run_parallel() block
     * signals. */
    CHECK(sigemptyset(&none) == 0);
    CHECK(posix_spawnattr_setsigmask(&attributes, &none) == 0);
    CHECK(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF |
                                                    POSIX_SPAWN_SETSIGMASK) ==
          0);
    CHECK(posix_spawn_file_actions_init(&actions) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO) == 0);
    err = posix_spawn(pid, "/bin/sh", &actions, &attributes, argv, environ);
    CHECK(posix_spawnattr_destroy(&attributes) == 0);
    CHECK(posix_spawn_file_actions_destroy(&actions) == 0);
    return err;
}

static void read_all(int fd, struct buf *output)
{
    ssize_t got;

    do {
        uint8_t *to = buf_extend(output, 65536);

        got = read(fd, to, 65536);
        output->len -= 65536 - (got > 0 ? (size_t)got : 0);
    } while (got > 0 || (got < 0 && errno == EINTR));
}

/* Writes the script to the shell. This cannot deadlock, because the script fits
 * in the pipe's buffer. */
static void write_script(int fd, struct slice script)
{
    while (script.len > 0) {
        ssize_t put = write(fd, script.ptr, script.len);

        if (put < 0 && errno != EINTR) {
            /* Stop writing, because the shell has exited. Its exit status will
             * report the error. */
            return;
        }
        script = slice_after(script, put > 0 ? (size_t)put : 0);
    }
}

/* Runs command with script as its input, and collects its output. On failure,
 * returns false and sets host->why. */
static bool run_shell(struct zookeeper_host *host, char *command,
                      struct slice script, struct buf *output)
{
    int in[2], out[2], status = 0, err;
    pid_t pid;

    CHECK(pipe2(in, O_CLOEXEC) == 0);
    CHECK(pipe2(out, O_CLOEXEC) == 0);
    err = spawn_shell(command, in[0], out[1], &pid);
    (void)close(in[0]);
    (void)close(out[1]);
    if (err == 0) {
        write_script(in[1], script);
    }
    (void)close(in[1]);
    if (err == 0) {
        read_all(out[0], output);
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
        }
    }
    (void)close(out[0]);
    host->why[0] = '\0';
    if (err != 0) {
        (void)snprintf(host->why, sizeof(host->why), "%s", errno_text(err));
    } else if (status != 0) {
        (void)snprintf(host->why, sizeof(host->why),
                       "the shell command exited with status %d",
                       WIFEXITED(status) ? WEXITSTATUS(status)
                                         : 128 + WTERMSIG(status));
    }
    return host->why[0] == '\0';
}

/* A shell function that succeeds if the ZooKeeper server is disabled, meaning
 * that its myid file does not contain a number, which prevents it from
 * starting. Servers are disabled in this way because container images re-create
 * a deleted myid. */
static const char is_away[] = "is_away() {\n"
                              "    id=\n"
                              "    { read -r id <\"$D/myid\"; } 2>/dev/null\n"
                              "    case $id in [0-9]*) return 1 ;; esac\n"
                              "}\n";

/* Appends shell code that sets a variable to a path. */
static void append_path_variable(const char *name, const char *path,
                                 const struct zookeeper_host *host,
                                 struct buf *script)
{
    struct buf expanded = {0};

    expand_placeholders(path, host, &expanded);
    buf_printf(script, "%s=", name);
    append_shell_quoted(buf_bytes(&expanded), script);
    buf_append_text(script, "\n");
    buf_deinit(&expanded);
}

/* Appends shell code that sets $C to the server's zoo.cfg, and defines the
 * function key(), which prints a value from that file. */
static void append_config_variable(const struct migration *migration,
                                   const struct zookeeper_host *host,
                                   struct buf *script)
{
    append_path_variable("C", migration->config, host, script);
    buf_append_text(
        script,
        "[ -r \"$C\" ] || { echo \"cannot read $C\" >&2; exit 3; }\n"
        "key() {\n"
        "    sed -n -e 's/[[:space:]]*$//' \\\n"
        "        -e \"s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p\" \"$C\" |"
        " tail -n 1\n"
        "}\n");
}

/* Appends shell code that sets $D to dataDir and $L to dataLogDir. With --run,
 * they are read from the server's zoo.cfg. Otherwise, both refer to the local
 * copy. */
static void append_directory_variables(const struct migration *migration,
                                       const struct zookeeper_host *host,
                                       struct buf *script)
{
    if (migration->run == NULL) {
        append_path_variable("D", migration->copies, host, script);
        buf_append_text(script, "L=$D\n[ -d \"$D\" ] || exit 3\n");
        return;
    }
    append_config_variable(migration, host, script);
    buf_append_text(script, "D=$(key dataDir) L=$(key dataLogDir)\n"
                            "L=${L:-$D}\n");
}

/* Runs the script in body for a host, and frees body. output may be NULL to
 * discard the output. Returns true on success. */
static bool run_script(const struct migration *migration,
                       struct zookeeper_host *host, struct buf *body,
                       struct buf *output)
{
    struct buf command = {0}, script = {0}, unread = {0};
    bool done;

    append_directory_variables(migration, host, &script);
    buf_append_text(&script, is_away);
    buf_append(&script, buf_bytes(body));
    expand_placeholders(migration->run != NULL ? migration->run : "sh", host,
                        &command);
    done = run_shell(host, buf_text(&command), buf_bytes(&script),
                     output == NULL ? &unread : output);
    buf_deinit(&command);
    buf_deinit(&script);
    buf_deinit(&unread);
    buf_deinit(body);
    return done;
}

/* ---- ZooKeeper's configuration files ---- */

/* Prints the membership from zoo.cfg, from the dynamicConfigFile, whose name
 * ends with its version, and from the file in which ZooKeeper stores a proposed
 * configuration. Other keys are omitted, because they can contain passwords.
 * Each line starts with "config", and the last line of each file says whether
 * the configuration is committed. */
static const char print_configs[] =
    "members() {\n"
    "    [ -r \"$1\" ] || return 0\n"
    "    sed -n -e 's/^[[:space:]]*//' -e 's/^/config /' \\\n"
    "        -e '/^config server\\./p' -e '/^config group\\./p' \\\n"
    "        -e '/^config weight\\./p' -e '/^config version/p' \"$1\"\n"
    "    printf '\\nconfig %s\\nconfig %s\\n' \"$3\" \"$2\"\n"
    "}\n"
    "F=$(key dynamicConfigFile)\n"
    "members \"$C\" committed\n"
    "members \"$F\" committed \"version=${F##*.}\"\n"
    "members \"$C.dynamic.next\" proposed\n";

/* Runs a script like run_script(), and keeps the host's configuration files for
 * add_host_configs(). */
static bool run_script_with_configs(const struct migration *migration,
                                    struct zookeeper_host *host,
                                    struct buf *body, struct buf *output)
{
    struct buf script = {0};
    struct slice rest;
    bool done;

    buf_append_text(&script, migration->run != NULL ? print_configs : "");
    buf_append(&script, buf_bytes(body));
    buf_deinit(body);
    done = run_script(migration, host, &script, output);
    for (rest = buf_bytes(output); rest.len > 0;) {
        struct slice line = parse_field(&rest, '\n');

        if (slice_starts_with(line, SLICE_LITERAL("config "))) {
            buf_append(&host->config_lines, line);
            buf_append_text(&host->config_lines, "\n");
        }
    }
    return done;
}

/* Records the configurations that print_configs has printed on the hosts. */
static void add_host_configs(struct migration *migration)
{
    struct buf text = {0};

    for (size_t i = 0; i < migration->hosts_count; i++) {
        struct slice rest = buf_bytes(&migration->hosts[i].config_lines);

        buf_clear(&text);
        while (rest.len > 0) {
            struct slice line = parse_field(&rest, '\n');
            bool committed;

            (void)parse_field(&line, ' '); /* Skip "config". */
            committed = slice_equal_text(line, "committed");
            if (committed || slice_equal_text(line, "proposed")) {
                migration_add_config(migration, buf_bytes(&text), committed);
                buf_clear(&text);
            } else {
                buf_append(&text, line);
                buf_append_text(&text, "\n");
            }
        }
        buf_clear(&migration->hosts[i].config_lines);
    }
    buf_deinit(&text);
}

void migration_read_local_configs(struct migration *migration)
{
    for (size_t i = 0; i < migration->hosts_count; i++) {
        struct zookeeper_host *host = &migration->hosts[i];
        struct buf script = {0};
        char shell[] = "sh";

        append_config_variable(migration, host, &script);
        buf_append_text(&script, print_configs);
        /* The script reports an unreadable file on standard error. */
        (void)run_shell(host, shell, buf_bytes(&script), &host->config_lines);
        buf_deinit(&script);
    }
    add_host_configs(migration);
}

/* ---- Operations on ZooKeeper hosts ---- */

static void check_host(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];
    struct buf script = {0}, output = {0};

    if (migration->run != NULL) {
        buf_append_text(&script,
                        "[ -w \"$D\" ] || "
                        "{ echo \"cannot write to $D\" >&2; exit 4; }\n");
    }
    buf_append_text(&script, "[ -d \"$L/version-2\" ] || exit 4\n"
                             "if is_away; then echo away; fi\n");
    host->reached = run_script_with_configs(migration, host, &script, &output);
    host->disabled = host->reached && slice_ends_with(buf_bytes(&output),
                                                      SLICE_LITERAL("away\n"));
    buf_deinit(&output);
}

void migration_check_hosts(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count, check_host);
    add_host_configs(migration);
}

/* Appends the operator's command to the script. The command runs in a subshell
 * with redirected input and output, so that it cannot consume or terminate the
 * rest of the script, and so that daemons that it starts do not keep the output
 * pipe open. */
static void append_operator_command(const char *command,
                                    const struct zookeeper_host *host,
                                    struct buf *script)
{
    buf_append_text(script, "(\n");
    expand_placeholders(command, host, script);
    buf_append_text(script, "\n) </dev/null >/dev/null\n");
}

/* Stops one ZooKeeper server, disables its myid file, and waits until its
 * election port is closed. */
static void stop_zookeeper_server(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];
    struct buf script = {0};

    buf_printf(&script, "echo %" PRIx32 " >\"$D/myid.attempt\" || exit 5\n",
               migration->attempt);
    if (!host->disabled || !migration_host_is_down(host, CONNECT_MS)) {
        append_operator_command(migration->stop, host, &script);
    }
    buf_append_text(&script,
                    "is_away || mv \"$D/myid\" \"$D/myid.corral\" || exit 5\n"
                    "echo 'moved to Corral' >\"$D/myid\" || exit 5\n");
    host->reached = run_script(migration, host, &script, NULL);
    host->disabled = host->reached;
    for (int i = 0; host->reached && !host->stopped && i < DOWN_TRIES; i++) {
        host->stopped = migration_host_is_down(host, CONNECT_MS);
        if (!host->stopped) {
            (void)usleep(20000); /* The server may still be shutting down. */
        }
    }
    if (host->reached && !host->stopped) {
        (void)snprintf(host->why, sizeof(host->why),
                       "ZooKeeper is still listening on port %u",
                       host->election_port);
    }
}

void migration_stop_zookeeper(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count,
                           stop_zookeeper_server);
}

/* Restores the myid file of one ZooKeeper server and starts the server. */
static void restart_zookeeper_server(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];
    struct buf script = {0}, output = {0};

    /* Do not restart the server if the new migration attempt has stopped it,
     * because a concurrent "corral migrate finish" then relies on the server
     * staying down. */
    buf_printf(
        &script,
        "a=\n"
        "{ read -r a <\"$D/myid.attempt\"; } 2>/dev/null\n"
        "if [ \"$a\" = %" PRIx32 " ]; then\n"
        "    echo \"another 'corral migrate finish' stopped this server\" >&2\n"
        "    exit 6\n"
        "fi\n"
        "rm -f \"$D/myid.attempt\"\n"
        "[ ! -e \"$D/myid.corral\" ] || mv \"$D/myid.corral\" \"$D/myid\"\n"
        "if is_away; then exit 5; fi\n",
        migration->attempt);
    append_operator_command(migration->start, host, &script);
    host->reached = run_script_with_configs(migration, host, &script, &output);
    host->disabled = host->disabled && !host->reached;
    buf_deinit(&output);
}

void migration_restart_zookeeper(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count,
                           restart_zookeeper_server);
    add_host_configs(migration);
}

static void read_host_logs(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];
    struct buf script = {0}, output = {0};
    int err = 0;

    for (bool first = true; err == 0 && (host->reached || host->stopped);
         first = false) {
        buf_clear(&output);
        migration_log_build_script(&host->log, &script);
        host->reached =
            first ? run_script_with_configs(migration, host, &script, &output)
                  : run_script(migration, host, &script, &output);
        err = host->reached
                  ? migration_log_parse_output(&host->log, migration->known,
                                               buf_bytes(&output), host->why)
                  : ERR_IO;
    }
    host->reached = err == ERR_NOT_FOUND;
    buf_deinit(&output);
}

/* Records the reconfigurations in a log. They may not have been committed. */
static void add_logged_configs(struct migration *migration,
                               const struct zookeeper_log *log)
{
    struct slice rest = buf_bytes(&log->txns), config;

    while (rest.len > 0) {
        struct slice txn = slice_make(rest.ptr + 4, bytes_load32(rest.ptr));

        if (apache_txn_get_config(txn, &config)) {
            migration_add_config(migration, config, false);
        }
        rest = slice_after(rest, 4 + txn.len);
    }
}

void migration_read_logs(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count, read_host_logs);
    add_host_configs(migration);
    for (size_t i = 0; i < migration->hosts_count; i++) {
        add_logged_configs(migration, &migration->hosts[i].log);
    }
}
