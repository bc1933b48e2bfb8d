/* What all commands share: the state of one run, its options and connection;
 * the table of commands; how a command reads its arguments and reports its
 * result.
 *
 * The main thread, except callbacks of the client, which hand their results
 * over through a mailbox (mail.h) or a pipe (pipe.h). */
#ifndef CORRAL_TOOLS_CORRAL_CLI_H
#define CORRAL_TOOLS_CORRAL_CLI_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <corral/corral.h>

#include "tools/corral/events.h"
#include "tools/security_options.h"

/* Exit statuses and their meaning. Those from 120 on are for commands that run
 * others, so that they do not collide with the others' own. */
#define CLI_EXIT_MAP(X)                                                   \
    X(CLI_OK, 0, "done")                                                  \
    X(CLI_FAILED, 1, "failed for another reason than those below")        \
    X(CLI_USAGE, 2, "wrong usage, or input that does not parse")          \
    X(CLI_NO_NODE, 3, "no such node")                                     \
    X(CLI_EXISTS, 4, "the node is there already")                         \
    X(CLI_BAD_VERSION, 5, "the version is another one")                   \
    X(CLI_NO_AUTH, 6, "not authorised, or credentials refused")           \
    X(CLI_UNREACHABLE, 7, "no server answered, or the session has ended") \
    X(CLI_NOT_EMPTY, 8, "the node has children")                          \
    X(CLI_QUOTA, 9, "over a quota, or a full disk")                       \
    X(CLI_READ_ONLY, 10, "the server is read-only")                       \
    X(CLI_UNKNOWN, 11, "the history does not reach there")                \
    X(CLI_LOST, 120, "lost what was held; the command was killed")        \
    X(CLI_TIMED_OUT, 121, "not within --wait")                            \
    X(CLI_NOT_EXECUTABLE, 126, "the command cannot be executed")          \
    X(CLI_NOT_FOUND, 127, "the command was not found")

enum cli_exit {
#define X(name, number, text) name = (number),
    CLI_EXIT_MAP(X)
#undef X
};

/* Instead of a status: the option needs no command, and is done. */
enum { CLI_ANSWERED = -1 };

/* ---- one run ------------------------------------------------------------- */

/* Large enough that the server refuses, because its message has the limit. */
#define CLI_REQUEST_SIZE_MAX ((uint32_t)64 << 20)

struct cli_auth {
    char *scheme, *cert;
};

struct cli_barrier; /* entered in the shell, not yet left */

struct cli {
    const struct cli_command *const *tables; /* of commands; NULL at the end */
    const char *hosts;
    char *hosts_variable; /* what the environment says; owned */
    int timeout_ms;
    bool timeout_given;
    bool read_only, json, quiet;
    /* --json is on the command line but may not have been parsed yet. */
    bool json_ahead;
    bool color;           /* of stdout */
    bool terminal;        /* stdout is one: data are escaped */
    bool shell;           /* runs commands one after the other */
    bool prompt;          /* and somebody types them at a terminal */
    bool leaving;         /* the shell ends */
    uint64_t line;        /* of standard input, for errors; 0: none */
    struct access access; /* TLS and SASL */
    struct cli_auth *auths;
    size_t auths_count, auths_capacity;
    struct corral *client; /* cli_client() */
    struct corral
        *root_client; /* the same without the chroot: cli_root_client() */
    /* Of the command that runs: the client needs a helper if it has a COMMAND.
     */
    bool wants_helper;
    int release_delay_ms;
    int helper_fd; /* its socket then, for keepers; -1: it did not start */
    bool alone;    /* we have no children but keepers and the helper */
    struct corral_result *answer; /* cli_answer() */
    struct cli_barrier *barriers;
    _Atomic bool connected; /* has the last client ever been? */
    struct mailbox mailbox;
    int signal_fd; /* -1: signals have their usual effect */
    sigset_t signals_before;
    int signal;        /* the signal that asks us to end, or 0 */
    bool ctrl_c;       /* INT came since this was cleared */
    bool interrupted;  /* the last command ended by INT */
    int fatal_signal;  /* the signal that has ended a command, or 0 */
    bool had_terminal; /* that command got the INT, and we did not */
    pthread_mutex_t log_mutex;
    char log_line[256]; /* the client's last warning */
    /* Attempts of the last client to connect; those that failed because of
     * certificates and the like, and because nobody listened. */
    unsigned attempts, hopeless, unheard;
};

/* Gives a connected client that has sent its credentials; a new one after the
 * end of a session. NULL: reported, *status is the exit status. */
struct corral *cli_client(struct cli *cli, int *status);
/* The same without a chroot, for /zookeeper/... */
struct corral *cli_root_client(struct cli *cli, int *status);
/* The same without waiting for the connection. */
struct corral *cli_client_opened(struct cli *cli);
/* Replaces a client whose session has expired while a command runs, without
 * waiting for the connection. Returns NULL after reporting an error. */
struct corral *cli_client_renew(struct cli *cli);
/* Where a blocking call puts its answer, cli->answer: until the next one, or
 * the end of the command. */
struct corral_result **cli_answer(struct cli *cli);
/* The chroot in the list of hosts, such as "/app", or "". */
const char *cli_chroot(const struct cli *cli);
void cli_add_auth(struct cli *cli, const char *scheme, const char *cert);
/* Ends the session. cli_client() begins another one. */
void cli_client_end(struct cli *cli);
/* The same, and forgets the credentials. */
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
    CLI_CHOICE      /* one of choices; its number is the index */
};

/* Defines an option for parsing, validation, help and completion. A table of
 * options ends with a zeroed row, and help lists the rows in order. */
struct cli_option {
    int id;            /* a letter, or a number from 256 on */
    const char *name;  /* the long name without "--", or NULL */
    const char *value; /* the placeholder in help, or NULL for a flag */
    enum cli_type type;
    int64_t min, max;           /* a max of 0 means INT_MAX */
    const char *const *choices; /* ends with NULL */
    int excludes[6];            /* options that must not be used with it */
    /* The description, which may span lines. NULL hides the option, and ""
     * lists the option together with the next one. */
    const char *help;
};

enum {
    CLI_OPTIONS_MAX = 16, /* of one command */
    CLI_OPTION_WAIT = 256,
    CLI_OPTION_HEX,
    CLI_OPTION_BASE64,
    CLI_OPTION_LAYOUT,
    CLI_OPTION_DATA,
    CLI_OPTION_PRIORITY,
    CLI_OPTION_REPEAT,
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
    CLI_OPTION_LAST,         /* from here on: those of one file alone */
    CLI_OPTION_GLOBAL = 512, /* from here on: options before the command */
    CLI_OPTION_ACCESS = 2048 /* and enum access_option */
};

struct cli_args {
    const struct cli_option *options;
    const char *values[CLI_OPTIONS_MAX]; /* "" for a flag; NULL: not given */
    int64_t numbers[CLI_OPTIONS_MAX];    /* parsed values; see cli_number() */
    const char *name;                    /* of the command */
    char **words;
    int count;
    char **command; /* after "--", or NULL */
    int wait_ms;    /* --wait; -1: without it */
    int delay_ms;   /* --release-delay */
    /* The second argument, if it directly follows a command-specific -s
     * option. */
    const char *after_s;
    bool dash_is_stdin; /* "-" as data is stdin: not in the shell */
};

/* Rows and text that the commands of several files share. */
#define CLI_ROW(...) \
    {                \
        __VA_ARGS__  \
    }
#define CLI_STAT_OPTION CLI_ROW('s', "stat", .help = "prints the stat, too")
#define CLI_WATCH_OPTION \
    CLI_ROW('w', "watch", .help = "then waits for a change")
#define CLI_VERSION_OPTION(what)                     \
    CLI_ROW('v', "version", "N", CLI_INT, .min = -1, \
            .help = "only if the " what " still has this version")
#define CLI_WAIT_OPTION(more)                          \
    CLI_ROW(CLI_OPTION_WAIT, "wait", "TIME", CLI_TIME, \
            .help = "gives up after this time" more)
#define CLI_DELAY_OPTION                                         \
    CLI_ROW(CLI_OPTION_DELAY, "release-delay", "TIME", CLI_TIME, \
            .help = "if corral is killed, its session ends so much later")
#define CLI_AT_OPTION_WITH(text) \
    CLI_ROW(CLI_OPTION_AT, "at", "TIME|ZXID", CLI_MOMENT, .help = (text))
#define CLI_AT_OPTION \
    CLI_AT_OPTION_WITH("as it was then: 10m, 14:30, 2026-01-31T14:30Z, 0x...")
#define CLI_DATA_OPTIONS                                            \
    CLI_ROW('f', "file", "FILE",                                    \
            .help = "the data are the file's (-: standard input)"), \
        CLI_ROW(CLI_OPTION_HEX, "hex", .help = ""),                 \
        CLI_ROW(CLI_OPTION_BASE64, "base64",                        \
                .help = "the data are written so")
#define CLI_CREATE_OPTIONS                                                     \
    CLI_ROW('e', "ephemeral", .excludes = {'c', 't'},                          \
            .help = "deleted when the session ends: here at once, in the "     \
                    "shell\nwith the shell"),                                  \
        CLI_ROW('s', "sequential", .help = "adds a number to the name"),       \
        CLI_ROW('c', "container", .excludes = {'s', 't'},                      \
                .help = "deleted when its last child is gone"),                \
        CLI_ROW('t', "ttl", "TIME", CLI_TIME, .min = 1, .max = CLI_TTL_MAX_MS, \
                .help = "deleted after this time without a change")
#define CLI_TTL_MAX_MS INT64_C(0xffffffffff)
#define CLI_OPERATOR_AUTH "--auth-file /var/lib/corral/operator.auth "

enum cli_flags {
    CLI_RUNS = 1,       /* may end in "-- COMMAND..." */
    CLI_MUST_RUN = 2,   /* must end in it */
    CLI_SHELL = 4,      /* in the shell only */
    CLI_HIDDEN = 8,     /* not shown in help */
    CLI_OWN_WORDS = 16, /* parses its arguments itself */
    CLI_CLIENT = 32     /* runs when cli->client is connected */
};

struct cli_command {
    const char *name;  /* one or two words */
    const char *usage; /* of its arguments */
    const char *help;  /* one line */
    const struct cli_option *options;
    int words_min, words_max; /* -1: any number */
    int (*run)(struct cli *cli, const struct cli_args *args);
    int flags;
    const char *example; /* follows "corral " in help; may be NULL */
    const char *notes; /* lines that follow the options in help; may be NULL */
    int help_column;   /* where option descriptions begin; 0 for the default */
};

/* The tables, each ended by a command without a name. */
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
extern const struct cli_command cli_member_commands[];
extern const struct cli_command cli_migrate_commands[];
extern const struct cli_command cli_shell_commands[];
extern const struct cli_option cli_global_options[];

/* Whether help and completion show it. */
bool cli_command_is_shown(const struct cli *cli,
                          const struct cli_command *command);
/* The command with this index, NULL after the last. */
const struct cli_command *cli_command_at(const struct cli *cli, size_t index);
/* Finds a command by the first one or two words; *used: how many are its name.
 * NULL: unknown. */
const struct cli_command *cli_command_find(const struct cli *cli,
                                           char *const *words, int count,
                                           int *used);
/* Runs the command that words begin with. Gives the exit status. */
int cli_run_words(struct cli *cli, char **words, int count);
/* Prints help on all commands that begin with word. False: there is none. */
bool cli_help_group(const struct cli *cli, const char *word);
/* Overwrites a credential in value, because ps shows arguments. */
int cli_global_option(struct cli *cli, int id, char *value);
/* Takes the credentials in an environment variable. */
int cli_take_auths(struct cli *cli, const char *text);
void cli_help(const struct cli *cli, const struct cli_command *command);
void cli_put_version(const struct cli *cli);
int cli_shell(struct cli *cli);

/* Parses and validates the words that follow the name of a command. Options and
 * arguments may appear in any order up to "--". Reorders words. Returns
 * CLI_USAGE after reporting an error. */
int cli_args_parse(struct cli *cli, const struct cli_command *command,
                   char **words, int count, struct cli_args *args);
/* Takes the global options before the command; *used: their number of words. */
int cli_globals_parse(struct cli *cli, char **words, int count, int *used);
bool cli_has(const struct cli_args *args, int id);
const char *cli_value(const struct cli_args *args, int id); /* NULL: none */
/* Returns the parsed value of a numeric option or the index of a choice, or
 * fallback if the option was not given. */
int64_t cli_number(const struct cli_args *args, int id, int64_t fallback);

/* Reads a command's data: word itself, stdin for "-", decoded with --hex and
 * --base64, or --file's content. NULL and no file: absent data. The caller
 * frees memory. */
struct cli_data {
    const void *data;
    size_t len;
    void *memory;
};
int cli_read_data(struct cli *cli, const struct cli_args *args,
                  const char *word, struct cli_data *data);
/* CLI_USAGE: the error was reported, and there is nothing to finish. */
struct cli_acl;
int cli_read_acl(const struct cli *cli, const char *text, struct cli_acl *acl);
/* Parses a subtree ACL. Only Corral has subtree ACLs, and Corral supports only
 * SHA-1 digests, so a secret that resembles a longer hash is treated as a
 * password. */
int cli_read_fence_acl(const struct cli *cli, const char *text,
                       struct cli_acl *acl);
/* Returns the kind of znode that CLI_CREATE_OPTIONS select. */
struct corral_create_options cli_create_kind(const struct cli_args *args);
/* Creates the parents of path. Gives the exit status. */
int cli_make_parents(struct cli *cli, struct corral *client, const char *path,
                     const char *what);
/* Opens a file to read it; "-": stdin. NULL: reported, CLI_USAGE. */
FILE *cli_open(const struct cli *cli, const char *name);
void cli_close(FILE *file); /* but stdin; NULL is fine */
/* Reads a file, "-" for stdin. Gives its bytes and a NUL. */
int cli_read_file(struct cli *cli, const char *name, char **text, size_t *len);
/* Reads a text file as lines.h does. Gives. */
int cli_read_text(struct cli *cli, const char *name, char **text);
struct cli_lines;
/* Ends the reading of a text file and reports an error. CLI_USAGE, or CLI_OK if
 * all was read. */
int cli_lines_end(struct cli *cli, const char *name, struct cli_lines *lines);

/* A watch whose events become MAIL_EVENT. */
struct corral_watch cli_watch(struct cli *cli);
/* Prints events of watches, states of the session and changes of a group.
 * Ignores other mail. */
void cli_put_mail(struct cli *cli, const struct mail *mail);
/* After setting a watch: waits for its event and prints it, except at a prompt,
 * where it is printed when it comes. */
int cli_watch_wait(struct cli *cli);
/* Prints mail until this number of events of watches has come (0: no limit), a
 * signal asks us to end, or the session ends. */
int cli_follow(struct cli *cli, int64_t events);
/* Like cli_follow(), but prints changes to the members of a group. Also returns
 * if watching the group fails. */
int cli_follow_group(struct cli *cli, const char *path);
void cli_forget_mail(struct cli *cli);

/* ---- signals and waiting ------------------------------------------------- */

/* Makes cli_wait() receive SIGINT, SIGTERM, SIGHUP, SIGQUIT and SIGWINCH,
 * except for signals that are ignored. If any of these signals other than
 * SIGWINCH remains unread for three seconds, the process is terminated. */
void cli_signals_take(struct cli *cli);
void cli_signals_give(struct cli *cli); /* signals as before */
/* At the end of a command that took them: the shell keeps them. */
void cli_signals_end(struct cli *cli);
/* Removes from set the signals that this process ignores, such as SIGHUP under
 * nohup(1). This is necessary because a blocked signal is queued even if it is
 * ignored. */
void cli_signals_omit_ignored(sigset_t *set);

enum cli_wake {
    CLI_WAKE_MAIL = 1,
    CLI_WAKE_FD = 2,
    CLI_WAKE_SIGNAL = 4, /* cli->signal says which */
    CLI_WAKE_WINDOW = 8
};
/* Waits for events; fd and timeout_ms may be -1. 0: the time is over. */
int cli_wait(struct cli *cli, int fd, int timeout_ms);
/* The exit status for a signal that ended us or our command: 128 and its
 * number. A shell ends its loop on Ctrl-C only if the program died of INT:
 * corral does so after it has cleaned up. */
int cli_signalled(struct cli *cli, int number);
/* True: a signal asks us to end. Does not wait. */
bool cli_interrupted(struct cli *cli);

#endif
