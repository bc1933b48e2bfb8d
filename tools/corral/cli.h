/* Declares what all commands share: the state of one invocation with its
 * options and connection, the command tables, and the helpers that read
 * arguments and wait for events.
 *
 * Everything runs on the main thread except the client's callbacks, which pass
 * their results to it through a mailbox (events.h) or a pipeline
 * (pipeline.h). */
#ifndef CORRAL_TOOLS_CORRAL_CLI_H
#define CORRAL_TOOLS_CORRAL_CLI_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <corral/corral.h>

#include "admin/security_options.h"
#include "client-lib/net/failure.h"
#include "tools/corral/events.h"

/* Exit statuses and their descriptions. Commands that run another program use
 * statuses of 120 and above, to avoid colliding with that program's
 * statuses. */
#define CLI_EXIT_MAP(X)                                                       \
    X(CLI_OK, 0, "success")                                                   \
    X(CLI_FAILED, 1, "failure for a reason that is not listed below")         \
    X(CLI_USAGE, 2, "invalid usage or input")                                 \
    X(CLI_NO_NODE, 3, "the znode does not exist")                             \
    X(CLI_EXISTS, 4, "the znode already exists")                              \
    X(CLI_BAD_VERSION, 5, "version mismatch")                                 \
    X(CLI_NO_AUTH, 6, "not authorized, or authentication failed")             \
    X(CLI_UNREACHABLE, 7, "no server is reachable, or the session has ended") \
    X(CLI_NOT_EMPTY, 8, "the znode has children")                             \
    X(CLI_QUOTA, 9,                                                           \
      "a quota was exceeded, or a server's disk or memory is full")           \
    X(CLI_READ_ONLY, 10, "the server is read-only")                           \
    X(CLI_UNKNOWN, 11, "the history does not cover the point in time")        \
    X(CLI_LOST, 120, "the lock was lost, and COMMAND was terminated")         \
    X(CLI_TIMED_OUT, 121, "the --wait timeout expired")                       \
    X(CLI_NOT_EXECUTABLE, 126, "COMMAND cannot be executed")                  \
    X(CLI_NOT_FOUND, 127, "COMMAND was not found")

enum cli_exit {
#define X(name, number, text) name = (number),
    CLI_EXIT_MAP(X)
#undef X
};

/* Returned instead of an exit status when an option such as --help has been
 * handled and no command needs to run. */
enum { CLI_HANDLED = -1 };

/* ---- invocation state ---------------------------------------------------- */

/* The client's request size limit. It is set high so that oversized requests
 * are rejected by the server, whose error states the actual limit. */
#define CLI_REQUEST_SIZE_MAX ((uint32_t)64 << 20)

#define CLI_DEFAULT_HOSTS "127.0.0.1:2181"
/* cli->hosts points to this string unless the user has specified servers. */
extern const char cli_default_hosts[];
#define CLI_INVALID_TIMEOUT \
    "invalid timeout: expected a duration from 1ms to 24d, such as 10s"

struct cli_auth {
    char *scheme, *cert;
};

struct cli_barrier; /* A barrier that the shell has entered but not yet left. */
struct cli_settings; /* The contents of the configuration file. */
struct cli_operator;
struct operator_link;

/* The connection failures of the newest client. */
struct cli_failures {
    /* Numbers of failed attempts: all of them, those with a permanent error
     * such as a bad certificate, those refused because nothing was listening,
     * and those that a server closed. */
    unsigned attempts, permanent, refused, closed;
    /* The failure to show. A single attempt is shown only until there is a
     * failure of another scope. */
    enum failure_scope scope;
    enum failure_cause cause;
    char note[260]; /* " (TEXT)", or "" if nothing has failed */
};

struct cli {
    /* NULL-terminated list of command tables. */
    const struct cli_command *const *tables;
    const char *hosts;
    char *hosts_variable; /* Owned copy of CORRAL_SERVERS. */
    int timeout_ms;
    int wait_ms; /* --wait if it also covers the first connection, or 0 */
    /* True if the command line or the environment specifies the setting. */
    bool hosts_given, timeout_given, auth_given;
    /* True if an option, and not the environment or the configuration file,
     * specifies servers, or credentials or TLS settings. */
    bool servers_option_given, credential_option_given;
    bool tls_option_given, sasl_option_given, auth_option_given;
    bool operator_requested; /* True after --operator or --socket. */
    /* True if connections are unencrypted although the configuration file asks
     * for TLS. See cli_check_password(). */
    bool refuses_passwords;
    char *socket_path; /* Owned value of --socket or CORRAL_SOCKET, or NULL. */
    /* The next two fields are NULL unless the operator socket is in use. See
     * operator.h. */
    const struct operator_link *operator_link;
    struct cli_operator *operator_state;
    /* The TLS settings for other servers while the operator socket is in use.
     */
    struct corral_options operator_options;
    struct cli_settings *settings; /* NULL until the file has been read. */
    /* If credentials or TLS settings from the configuration file are in effect,
     * the only servers that --servers may select. Otherwise NULL. */
    const char *permitted_hosts;
    /* Path of the configuration file if its credentials or TLS settings were
     * ignored because they are for other servers. Otherwise NULL. */
    const char *unused_config;
    char *error_prefix;   /* Owned "FILE:LINE: " for error messages, or NULL. */
    uint64_t expirations; /* the expirations of client that were reported */
    bool read_only, no_early_moves, renew_session, json, quiet;
    /* True to stop connecting once every server has failed, instead of waiting
     * for the timeout. */
    bool fails_fast;
    /* --json is on the command line but may not have been parsed yet. */
    bool json_ahead;
    bool color;    /* True if stdout is colored. */
    bool terminal; /* True if stdout is a terminal, so data must be escaped. */
    bool shell;    /* True if commands are run by the shell. */
    bool prompt;   /* True if the shell is interactive. */
    bool leaving;  /* True once the shell has been told to exit. */
    uint64_t line; /* Current line of stdin for error messages, or 0. */
    struct security_options access; /* TLS and SASL settings. */
    struct cli_auth *auths;
    size_t auths_count, auths_capacity;
    size_t
        environment_auths_count; /* CORRAL_AUTH supplies the first entries. */
    /* The entries before this index are meant for other servers than those of
     * the operator socket, and are not sent. */
    size_t auths_first;
    struct corral *client; /* Main client; see cli_get_client(). */
    struct corral *
        root_client; /* Client without the chroot; see cli_get_root_client(). */
    /* True if the current command runs another program, so the client needs a
     * helper process that closes the session if corral is killed. */
    bool wants_helper;
    int release_delay_ms;
    /* Socket to the helper process, which is passed on to reaper processes, or
     * -1 if the helper failed to start. */
    int helper_fd;
    /* True if corral has no child processes other than its own reaper and
     * helper processes. */
    bool alone;
    _Atomic bool connected; /* True if the newest client has ever connected. */
    /* Result of the last blocking call; see cli_reset_result_slot(). */
    struct corral_result *answer;
    struct cli_barrier *barriers;
    struct mailbox mailbox;
    /* The signalfd, or -1 if signals are not being intercepted. */
    int signal_fd;
    sigset_t signals_before;
    int signal;       /* Termination signal that was received, or 0. */
    int fatal_signal; /* Signal that terminated a command, or 0. */
    /* Set when SIGINT arrives, and cleared by the code that acts on it. */
    bool ctrl_c;
    bool interrupted; /* True if SIGINT terminated the last command. */
    /* True if the child process was in the terminal's foreground, so Ctrl-C
     * sent SIGINT only to the child. */
    bool had_terminal;
    pthread_mutex_t failures_mutex;
    struct cli_failures failures;
};

/* Returns the TLS and SASL settings for new connections. */
static inline struct corral_options cli_client_options(const struct cli *cli)
{
    return cli->operator_link != NULL ? cli->operator_options
                                      : security_client_options(&cli->access);
}
/* Returns a connected client that has sent its credentials, opening a new
 * session if the previous one has ended. On failure, reports the error, stores
 * the exit status in *status and returns NULL. */
struct corral *cli_get_client(struct cli *cli, int *status);
/* Returns a client like cli_get_client(), but without the chroot, for access to
 * /zookeeper. */
struct corral *cli_get_root_client(struct cli *cli, int *status);
/* Returns a client like cli_get_client(), but does not wait for it to connect.
 */
struct corral *cli_get_client_nowait(struct cli *cli);
/* Replaces a client whose session has expired while a command runs, without
 * waiting for the connection. Returns NULL after reporting an error. */
struct corral *cli_client_renew(struct cli *cli);
/* Reports a denied operation that needs an administrator who also meets the
 * given requirement, and asks the server which of the two is missing. Returns
 * the exit status. */
int cli_fail_needs_admin_with(struct cli *cli, const char *what,
                              const char *requirement);
/* Frees the previous result and returns &cli->answer, for use as the output
 * argument of a blocking call. The new result is valid until the next call or
 * the end of the command. */
struct corral_result **cli_reset_result_slot(struct cli *cli);
/* Returns the chroot suffix of the host list, such as "/app", or "" if there is
 * none. */
static inline const char *cli_get_chroot(const struct cli *cli)
{
    const char *slash = strchr(cli->hosts, '/');

    return slash == NULL || slash[1] == '\0' ? "" : slash;
}
void cli_add_auth(struct cli *cli, const char *scheme, const char *cert);
/* Erases all stored credentials except the first kept entries. */
void cli_drop_auths(struct cli *cli, size_t kept);
/* Closes the session. The next call to cli_get_client() opens a new one. */
void cli_close_session(struct cli *cli);
/* Closes the session and erases the stored credentials. */
void cli_client_close(struct cli *cli);

/* ---- commands ------------------------------------------------------------ */

/* Selects how the parser validates the value of an option. */
enum cli_type {
    CLI_TEXT, /* any text; also used for flags */
    /* Text that must not be empty, so that an unset shell variable does not
     * select everything. */
    CLI_FILTER,
    CLI_LIST,       /* a comma-separated list; must not be repeated */
    CLI_MOMENT,     /* a point in time; must not be repeated */
    CLI_INT,        /* an integer from min to max */
    CLI_TIME,       /* a duration from min to max milliseconds */
    CLI_SIZE,       /* a number of bytes with an optional unit */
    CLI_SIZE_LIMIT, /* a size, or an integer from min to max */
    CLI_CHOICE      /* one of the strings in choices, parsed as its index */
};

/* Defines an option for parsing, validation, help and completion. A table of
 * options ends with a zeroed row, and help lists the rows in order. The
 * fields are ordered so that a row can omit the names of the first ones. */
/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding) */
struct cli_option {
    int id;            /* a letter, or a number from 256 on */
    const char *name;  /* the long name without "--", or NULL */
    const char *value; /* the placeholder in help, or NULL for a flag */
    enum cli_type type;
    int64_t min, max;           /* a max of 0 means INT_MAX */
    const char *const *choices; /* ends with NULL */
    int excludes[6]; /* ids of the options that conflict with this one */
    /* The description, which is wrapped automatically. NULL hides the option,
     * and "" lists the option together with the next one. */
    const char *help;
    bool overwrites; /* the option has the effect of CLI_OVERWRITES */
};

enum {
    CLI_OPTIONS_MAX = 16, /* Maximum number of options of one command. */
    CLI_OPTION_WAIT = 256,
    CLI_OPTION_HEX,
    CLI_OPTION_BASE64,
    CLI_OPTION_LAYOUT,
    CLI_OPTION_DATA,
    CLI_OPTION_PRIORITY,
    CLI_OPTION_EACH_LINE,
    CLI_OPTION_REPEAT,
    CLI_OPTION_ATTEMPTS,
    CLI_OPTION_RETRY_DELAY,
    CLI_OPTION_FAIL_STATUS,
    CLI_OPTION_REVOCABLE,
    CLI_OPTION_REVOKE,
    CLI_OPTION_LINE,
    CLI_OPTION_SKIP,
    CLI_OPTION_OVERWRITE,
    CLI_OPTION_TO,
    CLI_OPTION_ADD,
    CLI_OPTION_REMOVE,
    CLI_OPTION_MEMBERS,
    CLI_OPTION_NO_ACL,
    CLI_OPTION_RENUMBER,
    CLI_OPTION_KEEP_NUMBERS,
    CLI_OPTION_DELAY,
    CLI_OPTION_USERS,
    CLI_OPTION_AT,
    CLI_OPTION_IGNORE_DIGEST,
    CLI_OPTION_LAST, /* First id for options that are private to one file. */
    CLI_OPTION_GLOBAL = 512, /* First id for global options. */
    /* Base id to which an enum security_option is added. */
    CLI_OPTION_ACCESS = 2048
};

struct cli_args {
    const struct cli_option *options;
    /* Option values; "" for a flag, NULL if not given. */
    const char *values[CLI_OPTIONS_MAX];
    int64_t numbers[CLI_OPTIONS_MAX]; /* parsed values; see cli_opt_number() */
    /* Storage for the values that are decimal zxids, in hexadecimal. */
    char zxids[CLI_OPTIONS_MAX][20];
    const char *name; /* Name of the command. */
    char **words;
    int count;
    char **command; /* Program and arguments after "--", or NULL. */
    int wait_ms;    /* Value of --wait, or -1 if not given. */
    int delay_ms;   /* Value of --release-delay. */
    /* The second argument, if it directly follows a -s option of the command
     * itself. The user may have meant it as the value of -s (--servers). */
    const char *after_s;
    /* True if "-" as data means stdin; false in the shell. */
    bool dash_is_stdin;
};

/* Option definitions and help text shared by commands in several files. */
#define CLI_ROW(...) \
    {                \
        __VA_ARGS__  \
    }
#define CLI_STAT_OPTION \
    CLI_ROW('s', "stat", .help = "also print the metadata (stat)")
#define CLI_WATCH_OPTION \
    CLI_ROW('w', "watch", .help = "then wait for the next change and print it")
#define CLI_VERSION_OPTION(what)                     \
    CLI_ROW('v', "version", "N", CLI_INT, .min = -1, \
            .help = "fail unless the " what          \
                    " has version N (default: any version)")
#define CLI_WAIT_OPTION(more)                                                \
    CLI_ROW(CLI_OPTION_WAIT, "wait", "DURATION", CLI_TIME, .max = INT64_MAX, \
            .help = "give up after this time" more)
#define CLI_DELAY_OPTION                                                      \
    CLI_ROW(CLI_OPTION_DELAY, "release-delay", "DURATION", CLI_TIME,          \
            .help = "if corral is killed, wait this long before closing its " \
                    "session (default: 0s)")
#define CLI_AT_OPTION_WITH(text) \
    CLI_ROW(CLI_OPTION_AT, "at", "TIME|ZXID", CLI_MOMENT, .help = (text))
#define CLI_AT_OPTION                                                         \
    CLI_AT_OPTION_WITH("read the state at an earlier point in time, such as " \
                       "10m, 14:30 or a zxid (default: now)")
#define CLI_DATA_OPTIONS                                               \
    CLI_ROW('f', "file", "FILE",                                       \
            .help = "read the data from FILE (- for standard input)"), \
        CLI_ROW(CLI_OPTION_HEX, "hex",                                 \
                .help = "decode the data from hexadecimal"),           \
        CLI_ROW(CLI_OPTION_BASE64, "base64",                           \
                .help = "decode the data from base64")
#define CLI_CREATE_OPTIONS                                                   \
    CLI_ROW('e', "ephemeral", .excludes = {'c', 't'},                        \
            .help = "delete the znode when the session ends, that is, when " \
                    "this command or the corral shell exits"),               \
        CLI_ROW('s', "sequential",                                           \
                .help = "append a sequence number to the name"),             \
        CLI_ROW('c', "container", .excludes = {'s', 't'},                    \
                .help = "delete the znode after its last child is deleted"), \
        CLI_ROW('t', "ttl", "DURATION", CLI_TIME, .min = 1,                  \
                .max = CLI_TTL_MAX_MS,                                       \
                .help = "delete the znode if it has no children and is not " \
                        "modified for this long")
#define CLI_TTL_MAX_MS INT64_C(0xffffffffff)

enum cli_flags {
    CLI_RUNS = 1,      /* Accepts a trailing "-- COMMAND...". */
    CLI_MUST_RUN = 2,  /* Requires a trailing "-- COMMAND...". */
    CLI_SHELL = 4,     /* Available only in the shell. */
    CLI_HIDDEN = 8,    /* not shown in help */
    CLI_RAW_ARGS = 16, /* parses its arguments itself */
    CLI_CLIENT = 32,   /* cli->client is connected before the command runs. */
    /* Uses the operator socket by default. ACLs then do not apply, so this
       flag is only for commands that normally require an administrator. */
    CLI_ADMIN = 512,
    /* Changes nothing, so the command may select the system service even if
       that server is not at the default address. */
    CLI_INSPECTS = 1024,
    CLI_NO_SESSION = 2048, /* Opens no session, and so sends no password. */
    /* Deletes or overwrites what is at its path, and therefore rejects a path
     * with a trailing slash. */
    CLI_OVERWRITES = 4096,
    /* The remaining flags restrict the use of the configuration file. */
    CLI_LOCAL = 64, /* Needs no connection settings. */
    CLI_OWN_SERVERS =
        128,        /* Connects to the servers in its arguments, if any. */
    CLI_PROXY = 256 /* Connects on behalf of other programs or users. */
};

struct cli_command {
    const char *name;  /* Command name of one or two words. */
    const char *usage; /* Synopsis of the arguments. */
    const char *help;  /* One-line description. */
    const struct cli_option *options;
    /* Allowed number of arguments; a maximum of -1 means no limit. */
    int words_min, words_max;
    int (*run)(struct cli *cli, const struct cli_args *args);
    int flags;
    const char *example; /* follows "corral " in help; may be NULL */
    /* Paragraphs that follow the options in help; may be NULL. Indented lines
     * are not wrapped. */
    const char *notes;
};

/* The command tables. Each ends with an entry whose name is NULL. */
extern const struct cli_command cli_node_commands[];
extern const struct cli_command cli_tree_commands[];
extern const struct cli_command cli_find_commands[];
extern const struct cli_command cli_admin_commands[];
extern const struct cli_command cli_fence_commands[];
extern const struct cli_command cli_session_commands[];
extern const struct cli_command cli_top_commands[];
extern const struct cli_command cli_usage_commands[];
extern const struct cli_command cli_watch_commands[];
extern const struct cli_command cli_follow_commands[];
extern const struct cli_command cli_multi_commands[];
extern const struct cli_command cli_copy_commands[];
extern const struct cli_command cli_log_commands[];
extern const struct cli_command cli_revert_commands[];
extern const struct cli_command cli_claim_commands[];
extern const struct cli_command cli_recipe_commands[];
extern const struct cli_command cli_guard_commands[];
extern const struct cli_command cli_proxy_commands[];
extern const struct cli_command cli_member_commands[];
extern const struct cli_command cli_migrate_commands[];
extern const struct cli_command cli_cert_commands[];
extern const struct cli_command cli_shell_commands[];
extern const struct cli_option cli_global_options[];

/* Returns true if the command appears in help and completion. */
bool cli_command_is_shown(const struct cli *cli,
                          const struct cli_command *command);
/* Returns the command at this index across all tables, or NULL if the index is
 * past the end. */
const struct cli_command *cli_command_at(const struct cli *cli, size_t index);
/* Finds the command named by the first one or two words, and stores the number
 * of words in its name in *used. Returns NULL if there is no such command. */
const struct cli_command *cli_command_find(const struct cli *cli,
                                           char *const *words, int count,
                                           int *used);
/* Returns the second word of the command's name if the first word is group, as
 * "put" for "queue". Otherwise returns NULL. */
const char *cli_subcommand_name(const struct cli_command *command,
                                const char *group);
/* Reports an unknown command. If the first word names a group such as "queue",
 * lists the group's commands. Otherwise suggests a similar name. */
int cli_report_unknown_command(struct cli *cli, char *const *words, int count);
/* Flushes stdout, and reports and clears any write error. Such an error also
 * ends the shell. Returns status, or CLI_FAILED if status was CLI_OK and output
 * has been lost. */
int cli_check_output(struct cli *cli, int status);
/* Runs the command line in words, which starts with the command's name. Returns
 * the exit status. */
int cli_run_command(struct cli *cli, char **words, int count);
/* Prints help for all two-word commands whose first word is word. Returns false
 * if there are none. If follows_help is true, starts with an empty line. */
bool cli_print_group_help(const struct cli *cli, const char *word,
                          bool follows_help);
/* Applies a global option. If value is a credential, it is overwritten
 * afterward so that ps does not show it. */
int cli_apply_global_option(struct cli *cli, int id, char *value);
/* Adds the credentials in text, which has one SCHEME:CRED per line and comes
 * from an environment variable or a file. */
int cli_parse_credentials(struct cli *cli, const char *text);
/* Adds the credentials in a file. Returns the exit status. */
int cli_read_auth_file(struct cli *cli, const char *path);
/* Returns true if every server in the list hosts is also in the list all.
 * Chroots are ignored, and names are not resolved. */
bool cli_hosts_are_subset(const char *hosts, const char *all);
/* Prints the help of a command, or the list of commands if command is NULL. */
void cli_help(const struct cli *cli, const struct cli_command *command);
/* Prints the "Usage:" line of a command. */
void cli_print_usage(const struct cli *cli, const struct cli_command *command,
                     FILE *file);
void cli_print_version(const struct cli *cli);
/* Rejects a misspelling of CORRAL_SERVERS in the environment, such as
 * CORRAL_SERVER. Otherwise, commands would silently go to the default servers.
 * Returns the exit status. */
int cli_check_hosts_variable(const struct cli *cli);

/* Replaces the command language of the shell. */
struct cli_dialect {
    /* Runs a line, and returns the shell's exit status so far. */
    int (*run_line)(void *arg, const char *line);
    void (*format_prompt)(void *arg, char *text, size_t size);
    void *arg;
};
/* Applies the connection settings for a shell. Returns the exit status. */
int cli_shell_prepare(struct cli *cli);
/* Runs the lines of standard input after cli_shell_prepare(), and returns the
 * exit status. dialect is NULL for corral's own commands. */
int cli_shell_loop(struct cli *cli, const struct cli_dialect *dialect);
/* These functions run one command of corral, whose global options apply only to
 * that command. They return the exit status. */
int cli_shell_run_line(struct cli *cli, const char *line);
int cli_shell_run_words(struct cli *cli, char **words, int count);

/* Parses and validates the words that follow the name of a command. Options and
 * arguments may appear in any order up to "--". Reorders words. Returns
 * CLI_USAGE after reporting an error. */
int cli_args_parse(struct cli *cli, const struct cli_command *command,
                   char **words, int count, struct cli_args *args);
/* Parses the global options that precede the command, and stores the number of
 * words consumed in *used. */
int cli_globals_parse(struct cli *cli, char **words, int count, int *used);
bool cli_has_opt(const struct cli_args *args, int id);
/* Returns the option's value, or NULL if it was not given. */
const char *cli_opt_value(const struct cli_args *args, int id);
/* Returns the parsed value of a numeric option or the index of a choice, or
 * fallback if the option was not given. */
int64_t cli_opt_number(const struct cli_args *args, int id, int64_t fallback);

/* The data argument of a command. cli_read_data() reads it from word, from
 * stdin if word is "-", or from --file, and decodes it if --hex or --base64 is
 * given. If word is NULL and there is no file, data is NULL. The caller must
 * free the memory field. */
struct cli_data {
    const void *data;
    size_t len;
    void *memory;
};
int cli_read_data(struct cli *cli, const struct cli_args *args,
                  const char *word, struct cli_data *data);
/* Returns true if standard input is a file with data, or a pipe that has data
 * or is still open. Neither waits nor consumes the data. */
bool cli_stdin_may_have_data(void);
/* cli_read_acl() parses an ACL and hashes its passwords. It connects to the
 * server if a secret is ambiguous. Unless it returns CLI_OK, the error has been
 * reported and acl needs no cleanup. */
struct cli_acl;
int cli_read_acl(struct cli *cli, const char *text, struct cli_acl *acl);
/* Parses a subtree ACL. Only Corral has subtree ACLs, and Corral supports only
 * SHA-1 digests, so a secret that resembles a longer hash is treated as a
 * password. */
int cli_read_fence_acl(struct cli *cli, const char *text, struct cli_acl *acl);
/* Returns the kind of znode that CLI_CREATE_OPTIONS select. */
struct corral_create_options
cli_create_options_from_args(const struct cli_args *args);
/* Creates the missing ancestors of path. Returns the exit status. */
int cli_make_parents(struct cli *cli, struct corral *client, const char *path,
                     const char *what);
/* Opens a file for reading, or returns stdin for "-". Returns NULL after
 * reporting a usage error. */
FILE *cli_open_input(const struct cli *cli, const char *name);
void cli_close_input(FILE *file); /* Closes file unless it is stdin or NULL. */
/* Reads a whole file ("-" means stdin) into *text and appends a NUL. The caller
 * must free *text. Returns the exit status. */
int cli_read_file(struct cli *cli, const char *name, char **text, size_t *len);
/* Reads a whole text file into *text, converting its encoding and line endings
 * as described in text_file.h. The caller must free *text. Returns the exit
 * status. */
int cli_read_text(struct cli *cli, const char *name, char **text);
struct line_reader;
/* Releases a line reader and reports any read error. Returns CLI_USAGE after an
 * error, and CLI_OK otherwise. */
int cli_lines_close_and_report(struct cli *cli, const char *name,
                               struct line_reader *lines);

/* Returns a watch that posts its events to the mailbox as CLI_EVENT_WATCH. */
struct corral_watch cli_make_watch(struct cli *cli);
/* Prints a watch event, a session state change or a group membership change.
 * Ignores other event types. */
void cli_print_event(struct cli *cli, const struct cli_event *message);
/* Waits for the watch that was just set to fire, and prints the event. In an
 * interactive shell it returns immediately, and the shell prints the event when
 * it arrives. */
int cli_wait_for_watch_event(struct cli *cli);
/* Prints events until the given number of watch events has arrived (0 means no
 * limit), a termination signal is received, or the session ends. */
int cli_stream_events(struct cli *cli, int64_t events);
/* Like cli_stream_events(), but prints changes to the members of a group. Also
 * returns if watching the group fails. */
int cli_stream_group_events(struct cli *cli, const char *path);

/* ---- signals and waiting ------------------------------------------------- */

/* Makes cli_wait() receive SIGINT, SIGTERM, SIGHUP, SIGQUIT and SIGWINCH,
 * except for signals that are ignored. If any of these signals other than
 * SIGWINCH remains unread for three seconds, the process is terminated. */
void cli_signals_intercept(struct cli *cli);
/* Restores the signal handling that cli_signals_intercept() replaced. */
void cli_signals_restore(struct cli *cli);
/* Clears the received signal at the end of a command, and restores normal
 * signal handling unless the shell is running. */
void cli_signals_end_command(struct cli *cli);
/* Removes from set the signals that this process ignores, such as SIGHUP under
 * nohup(1). This is necessary because a blocked signal is queued even if it is
 * ignored. */
void cli_signals_omit_ignored(sigset_t *set);

enum cli_wake {
    CLI_WAKE_EVENT = 1,
    CLI_WAKE_FD = 2,
    CLI_WAKE_SIGNAL = 4, /* The signal's number is in cli->signal. */
    CLI_WAKE_WINDOW = 8
};
/* Waits for a mailbox event, a signal or input on fd. fd and timeout_ms may be
 * -1. Returns a mask of enum cli_wake, or 0 on timeout. */
int cli_wait(struct cli *cli, int fd, int timeout_ms);
/* Records that a signal terminated the command and returns the exit status, 128
 * plus the signal number. For SIGINT, corral re-raises the signal after
 * cleanup, because a shell aborts a loop on Ctrl-C only if the program died
 * from that signal. */
int cli_signal_exit_status(struct cli *cli, int number);
/* Returns true if a termination signal has been received. Does not block. */
bool cli_is_interrupted(struct cli *cli);

#endif
