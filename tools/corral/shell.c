/* Implements the corral shell. It is interactive at a terminal, and otherwise
 * runs the commands on stdin as a script. */
#include <errno.h>
#include <histedit.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>

#include "admin/line_reader.h"
#include "base/mem.h"
#include "tools/corral/complete.h"
#include "tools/corral/help.h"
#include "tools/corral/operator.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/settings.h"
#include "tools/corral/text.h"
#include "tools/corral/user_files.h"

#define HISTORY_LINES 1000

struct shell {
    struct cli *cli;
    const struct cli_dialect *dialect; /* may be NULL */
    EditLine *edit;
    History *history;
    HistEvent event;
    /* File for the command history, or NULL if it is not saved. */
    char *history_path;
    char prompt[128];
    bool interrupted, ended;
    mbstate_t decoding;
};

int cli_shell_run_words(struct cli *cli, char **words, int count)
{
    /* Save the global options, because options on a line apply only to that
     * command. */
    const bool json = cli->json, quiet = cli->quiet, color = cli->color;
    const bool read_only = cli->read_only;
    const bool no_early_moves = cli->no_early_moves;
    const char *const hosts = cli->hosts;
    const int timeout_ms = cli->timeout_ms;
    int status = cli_run_command(cli, words, count);

    cli->json = json;
    cli->quiet = quiet;
    cli->color = color;
    cli->read_only = read_only;
    cli->no_early_moves = no_early_moves;
    cli->hosts = hosts;
    cli->timeout_ms = timeout_ms;
    return status;
}

int cli_shell_run_line(struct cli *cli, const char *line)
{
    struct cli_words words;
    const char *reason;
    int status = CLI_OK;

    if (cli_words_split(line, &words, &reason) != 0) {
        return cli_error(cli, CLI_USAGE, "%s", reason);
    }
    if (words.count > 0) {
        status = cli_shell_run_words(cli, words.items, words.count);
    }
    cli_words_deinit(&words);
    return status;
}

static int run_line(struct cli *cli, const struct cli_dialect *dialect,
                    const char *line)
{
    return dialect != NULL ? dialect->run_line(dialect->arg, line)
                           : cli_shell_run_line(cli, line);
}

/* Runs one command per line of stdin. Continues after a failure, and returns
 * the exit status of the first failure, unless the dialect chooses another. */
static int run_script(struct cli *cli, const struct cli_dialect *dialect)
{
    struct line_reader lines;
    const char *line;
    size_t len;
    int one, status = CLI_OK;

    cli_signals_intercept(cli);
    line_reader_init(&lines, stdin);
    while (!cli->leaving && !cli_is_interrupted(cli) &&
           (line = line_reader_next(&lines, &len)) != NULL) {
        cli->line = lines.number;
        one = run_line(cli, dialect, line);
        (void)fflush(stdout);
        status = status == CLI_OK || dialect != NULL ? one : status;
    }
    cli->line = 0;
    one = cli_lines_close_and_report(cli, "standard input", &lines);
    status = status == CLI_OK ? one : status;
    return cli->signal != 0 ? cli_signal_exit_status(cli, cli->signal) : status;
}

static char *format_prompt(EditLine *edit)
{
    struct shell *shell = NULL;
    char server[64] = "";
    const struct corral *client;

    (void)el_get(edit, EL_CLIENTDATA, &shell);
    if (shell->dialect != NULL) {
        shell->dialect->format_prompt(shell->dialect->arg, shell->prompt,
                                      sizeof(shell->prompt));
        return shell->prompt;
    }
    client = shell->cli->client;
    if (client != NULL) {
        corral_server(client, server, sizeof(server));
    }
    if (server[0] != '\0' && shell->cli->operator_link != NULL) {
        (void)snprintf(server, sizeof(server), "operator");
    }
    (void)snprintf(shell->prompt, sizeof(shell->prompt), "corral %s> ",
                   client == NULL      ? "(no session)"
                   : server[0] == '\0' ? corral_state_text(corral_state(client))
                                       : server);
    return shell->prompt;
}

/* Prints events that arrive while the user is typing, above the input line.
 * Discards leftover completion events from earlier commands. */
static void print_pending_events(struct shell *shell)
{
    struct cli_event *message;
    bool shown = false;

    while ((message = cli_event_pop(&shell->cli->mailbox)) != NULL) {
        if (message->type == CLI_EVENT_WATCH ||
            message->type == CLI_EVENT_SESSION ||
            message->type == CLI_EVENT_MEMBER) {
            (void)fputs("\r\033[K", stdout);
            (void)fflush(stdout);
            cli_print_event(shell->cli, message);
            shown = true;
        }
        cli_event_free(message);
    }
    if (shown) {
        (void)el_set(shell->edit, EL_REFRESH);
    }
}

static int read_char(EditLine *edit, wchar_t *character)
{
    struct shell *shell = NULL;

    (void)el_get(edit, EL_CLIENTDATA, &shell);
    for (;;) {
        int wake = cli_wait(shell->cli, STDIN_FILENO, -1);
        char byte;
        size_t n;

        if ((wake & CLI_WAKE_EVENT) != 0) {
            print_pending_events(shell);
        }
        if ((wake & CLI_WAKE_WINDOW) != 0) {
            el_resize(edit);
        }
        if ((wake & CLI_WAKE_SIGNAL) != 0) {
            shell->interrupted = shell->cli->signal == SIGINT;
            shell->ended = !shell->interrupted;
            return 0;
        }
        if ((wake & CLI_WAKE_FD) == 0) {
            continue;
        }
        if (read(STDIN_FILENO, &byte, 1) != 1) {
            return 0;
        }
        n = mbrtowc(character, &byte, 1, &shell->decoding);
        if (n == (size_t)-1) {
            memset(&shell->decoding, 0, sizeof(shell->decoding));
        } else if (n != (size_t)-2) {
            return 1;
        }
    }
}

static void list_candidates(const struct cli *cli,
                            const struct cli_paths *candidates)
{
    (void)putchar('\n');
    for (size_t i = 0; i < candidates->count; i++) {
        cli_println(cli, CLI_PLAIN, candidates->items[i]);
    }
    (void)fflush(stdout);
}

/* Inserts the common continuation of all candidates after partial. */
static unsigned char insert_completion(const struct shell *shell,
                                       const char *partial,
                                       const struct cli_paths *candidates)
{
    size_t have = strlen(partial);
    size_t common = cli_common_prefix_length(candidates);
    struct buf text, more;
    bool inserted;

    if (candidates->count == 0) {
        return CC_REFRESH_BEEP;
    }
    if (candidates->count > 1 && common <= have) {
        list_candidates(shell->cli, candidates);
        return CC_REDISPLAY;
    }
    buf_init(&text);
    buf_init(&more);
    buf_append(&text, slice_make(candidates->items[0] + have, common - have));
    buf_append(&text, slice_make("", 1));
    if (common > have) {
        cli_word_quote(&more, (const char *)text.data);
    }
    if (candidates->count == 1 && candidates->items[0][common - 1] != '/') {
        buf_append_text(&more, " ");
    }
    buf_append(&more, slice_make("", 1));
    /* Do not insert names that contain control characters. */
    text.len = 0;
    cli_escape(&text, slice_make(more.data, more.len - 1), CLI_ESCAPE_LINE);
    inserted =
        slice_equal(buf_bytes(&text), slice_make(more.data, more.len - 1)) &&
        el_insertstr(shell->edit, (const char *)more.data) == 0;
    buf_deinit(&text);
    buf_deinit(&more);
    return inserted ? CC_REFRESH : CC_REFRESH_BEEP;
}

static unsigned char on_tab_key(EditLine *edit, int key)
{
    const LineInfo *info = el_line(edit);
    size_t len = (size_t)(info->cursor - info->buffer);
    char *line = mem_alloc(len + 2);
    struct shell *shell = NULL;
    struct cli_paths candidates = {0};
    struct cli_words words;
    const char *reason, *partial;
    unsigned char how = CC_REFRESH_BEEP;
    int before;

    (void)key;
    (void)el_get(edit, EL_CLIENTDATA, &shell);
    memcpy(line, info->buffer, len);
    line[len] = '\0';
    if (cli_words_split(line, &words, &reason) == 0) {
        bool fresh = len == 0 || line[len - 1] == ' ';

        before = words.count - (fresh || words.count == 0 ? 0 : 1);
        partial = before < words.count ? words.items[before] : "";
        cli_complete(shell->cli, words.items, before, partial, &candidates);
        how = insert_completion(shell, partial, &candidates);
        cli_paths_deinit(&candidates);
        cli_words_deinit(&words);
    }
    mem_free(line);
    return how;
}

static bool init_line_editor(struct shell *shell)
{
    (void)setlocale(LC_CTYPE, "");
    shell->edit = el_init("corral", stdin, stdout, stderr);
    shell->history = history_init();
    if (shell->edit == NULL || shell->history == NULL) {
        return false;
    }
    (void)history(shell->history, &shell->event, H_SETSIZE, HISTORY_LINES);
    (void)history(shell->history, &shell->event, H_SETUNIQUE, 1);
    shell->history_path = cli_state_file_path("history");
    if (shell->history_path != NULL) {
        (void)history(shell->history, &shell->event, H_LOAD,
                      shell->history_path);
    }
    (void)el_set(shell->edit, EL_CLIENTDATA, shell);
    (void)el_set(shell->edit, EL_PROMPT, format_prompt);
    (void)el_set(shell->edit, EL_EDITOR, "emacs");
    (void)el_set(shell->edit, EL_SIGNAL, 0);
    (void)el_set(shell->edit, EL_HIST, history, shell->history);
    (void)el_set(shell->edit, EL_GETCFN, read_char);
    (void)el_set(shell->edit, EL_ADDFN, "corral-complete",
                 "Complete the current word", on_tab_key);
    (void)el_set(shell->edit, EL_BIND, "^I", "corral-complete", NULL);
    (void)el_set(shell->edit, EL_BIND, "^R", "em-inc-search-prev", NULL);
    (void)el_source(shell->edit, NULL);
    return true;
}

static void deinit_line_editor(struct shell *shell)
{
    if (shell->edit != NULL) {
        el_end(shell->edit);
    }
    if (shell->history != NULL) {
        history_end(shell->history);
    }
    mem_free(shell->history_path);
}

/* Returns true if the line may contain credentials, which must not be saved in
 * the history file. */
static bool contains_credentials(const char *line)
{
    return strcasestr(line, "addauth") != NULL ||
           strstr(line, "--auth") != NULL || strstr(line, "digest:") != NULL;
}

static void add_to_history(struct shell *shell, const char *line)
{
    if (line[strspn(line, " \t\n")] == '\0' || contains_credentials(line)) {
        return;
    }
    (void)history(shell->history, &shell->event, H_ENTER, line);
    if (shell->history_path != NULL) {
        (void)history(shell->history, &shell->event, H_SAVE,
                      shell->history_path);
    }
}

static int run_interactive(struct cli *cli, const struct cli_dialect *dialect)
{
    struct shell shell = {.cli = cli, .dialect = dialect};
    int status = CLI_OK;

    cli_signals_intercept(cli);
    /* Open the client now, so that session state changes are printed from the
     * start. */
    if (cli_get_client_nowait(cli) == NULL || !init_line_editor(&shell)) {
        deinit_line_editor(&shell);
        return CLI_USAGE;
    }
    cli_notice(cli, "type help to list the commands, or press Ctrl-D to exit");
    while (!shell.ended && !cli->leaving) {
        int count = 0;
        const char *line;

        shell.interrupted = false;
        cli->signal = 0;
        /* Set up the terminal before showing the prompt, so that an early
         * Ctrl-D is not lost. */
        (void)el_set(shell.edit, EL_PREP_TERM, 1);
        line = el_gets(shell.edit, &count);
        if (line != NULL && count > 0) {
            add_to_history(&shell, line);
            cli->interrupted = cli->ctrl_c = false;
            status = run_line(cli, dialect, line);
            shell.ended = cli->signal != 0 && cli->signal != SIGINT;
            if (cli->interrupted || cli->ctrl_c) {
                /* Start a new line after the terminal's ^C. */
                (void)putchar('\n');
            }
            (void)fflush(stdout);
        } else if (shell.interrupted) {
            (void)fputs("^C\n", stdout);
            el_reset(shell.edit);
        } else {
            (void)putchar('\n');
            shell.ended = true;
        }
    }
    deinit_line_editor(&shell);
    return status;
}

int cli_shell_prepare(struct cli *cli)
{
    int status = cli_settings_apply(cli, CLI_SETTINGS_ALL);

    return status == CLI_OK ? cli_operator_begin(cli, 0, 0) : status;
}

int cli_shell_loop(struct cli *cli, const struct cli_dialect *dialect)
{
    int status;

    cli->shell = true;
    cli->prompt = isatty(STDIN_FILENO) == 1 && cli->terminal;
    if (cli->prompt) {
        status = run_interactive(cli, dialect);
        /* Clear the flag so that corral does not re-raise SIGINT on exit.
         * Ctrl-C interrupted only a command, not the shell. */
        cli->interrupted = false;
    } else {
        status = run_script(cli, dialect);
    }
    cli_barriers_leave_all(cli);
    return status;
}

/* ---- commands of the shell ----------------------------------------------- */

static int run_help(struct cli *cli, const struct cli_args *args)
{
    const struct cli_command *command = NULL;
    int used;

    if (args->count > 0) {
        command = cli_command_find(cli, args->words, args->count, &used);
        if (command == NULL && args->count == 1 &&
            (cli_print_group_help(cli, args->words[0], false) ||
             cli_print_topic(cli, args->words[0]))) {
            return CLI_OK;
        }
        if (command == NULL) {
            return cli_error_about(
                cli, CLI_USAGE,
                "unknown command or help topic (see 'corral help')",
                args->words[0]);
        }
    }
    cli_help(cli, command);
    return CLI_OK;
}

static int run_quit(struct cli *cli, const struct cli_args *args)
{
    (void)args;
    cli->leaving = true;
    return CLI_OK;
}

/* Reads a line from the terminal with echo disabled. Returns false if no line
 * could be read. */
static bool read_secret(char *text, size_t size)
{
    struct termios before, silent;
    bool there;

    (void)fputs("Credential: ", stderr);
    if (tcgetattr(STDIN_FILENO, &before) != 0) {
        return false;
    }
    silent = before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    there = fgets(text, (int)size, stdin) != NULL;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    (void)fputs("\n", stderr);
    if (there) {
        text[strcspn(text, "\n")] = '\0';
    }
    return there;
}

static int run_addauth(struct cli *cli, const struct cli_args *args)
{
    const char *scheme = args->words[0];
    char typed[1024];
    const char *cert = args->count > 1 ? args->words[1] : typed;
    /* Refuse before the prompt if no password at all may be sent. */
    int status = cli_check_password(cli, scheme, ""), code;
    struct corral *client =
        status == CLI_OK ? cli_get_client(cli, &status) : NULL;

    if (client == NULL) {
        return status;
    }
    if (args->count < 2 &&
        (!cli->prompt || !read_secret(typed, sizeof(typed)))) {
        return cli_error(
            cli, CLI_USAGE,
            "addauth: missing credential (use addauth SCHEME CRED)");
    }
    status = cli_check_password(cli, scheme, cert);
    if (status != CLI_OK) {
        explicit_bzero(typed, sizeof(typed));
        return status;
    }
    code = corral_add_auth_wait(client, scheme, cert, strlen(cert));
    if (code == CORRAL_OK) {
        cli->credential_option_given = cli->auth_option_given = true;
        cli_add_auth(cli, scheme, cert);
    }
    explicit_bzero(typed, sizeof(typed));
    return code == CORRAL_OK ? CLI_OK : cli_fail(cli, code, "addauth", scheme);
}

/* Implements "_complete", which prints the completion candidates for its last
 * argument. */
static int run_complete(struct cli *cli, const struct cli_args *args)
{
    struct cli_paths candidates = {0};
    int used = 0;

    if (args->count == 0 ||
        cli_globals_parse(cli, args->words, args->count - 1, &used) != CLI_OK) {
        return CLI_USAGE;
    }
    /* Only paths need a server, so an invalid file does not affect the rest. */
    if (args->words[args->count - 1][0] == '/' &&
        cli_settings_apply(cli, CLI_SETTINGS_ALL) != CLI_OK) {
        return CLI_USAGE;
    }
    cli_complete(cli, args->words + used, args->count - 1 - used,
                 args->words[args->count - 1], &candidates);
    for (size_t i = 0; i < candidates.count; i++) {
        const char *text = candidates.items[i];

        /* Print the candidates unescaped, because bash quotes them. The output
         * has one candidate per line, so skip those that contain a newline. */
        if (strchr(text, '\n') == NULL) {
            (void)puts(text);
        }
    }
    cli_paths_deinit(&candidates);
    return CLI_OK;
}

static int run_describe(struct cli *cli, const struct cli_args *args)
{
    (void)args;
    cli_describe(cli);
    return CLI_OK;
}

const struct cli_command cli_shell_commands[] = {
    {"help", "[COMMAND | TOPIC]",
     "List the commands, or describe a command or a topic.", NULL, 0, 2,
     run_help, CLI_LOCAL, .example = "help lock"},
    {"addauth", "SCHEME [CRED]", "Add credentials to the session.", NULL, 1, 2,
     run_addauth, CLI_SHELL,
     .notes = "If you omit CRED, the shell prompts for it without echoing the "
              "input.\n"},
    {"quit", "", "Exit the shell.", NULL, 0, 0, run_quit, .flags = CLI_SHELL},
    {"exit", "", "Exit the shell.", NULL, 0, 0, run_quit, .flags = CLI_SHELL},
    {"_complete", "WORDS", "Print completion candidates for bash.", NULL, 0, -1,
     run_complete, .flags = CLI_HIDDEN | CLI_RAW_ARGS},
    {"_describe", "", "Print the input of the documentation generator.", NULL,
     0, 0, run_describe, .flags = CLI_HIDDEN | CLI_LOCAL},
    {0}};
