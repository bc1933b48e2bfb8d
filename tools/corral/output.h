/* Formats all output. Results go to stdout, as text or as one line of JSON
 * each. Errors, notices and progress go to stderr. Text that comes from servers
 * is escaped. */
#ifndef CORRAL_TOOLS_CORRAL_OUTPUT_H
#define CORRAL_TOOLS_CORRAL_OUTPUT_H

#include <stdio.h>

#include "admin/json.h"
#include "base/slice.h"
#include "tools/corral/cli.h"

/* Reports a client error as "corral: what: message: path", including
 * corral_reason() where it applies, and returns the exit status. Prints nothing
 * for CORRAL_OK. path is escaped and may be NULL. */
int cli_fail(const struct cli *cli, int code, const char *what,
             const char *path);
/* Reports a client error with a custom message, as "corral: text: about", and
 * returns the exit status for code. about may be NULL. */
int cli_fail_with_text(const struct cli *cli, int code, const char *text,
                       const char *about);
/* Reports a client error whose cause is known, as "corral: cannot verb path:
 * cause", and returns the exit status for code. */
int cli_fail_because(const struct cli *cli, int code, const char *verb,
                     const char *path, const char *cause);
/* Returns the exit status that corresponds to a client result code. */
int cli_exit_status(int code);
/* Prints "corral: " and a formatted error message, and returns status. Use
 * cli_error_about() for untrusted text. */
int cli_error(const struct cli *cli, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports that the operation named by what requires an administrator, and
 * explains how to authenticate as one. Returns CLI_NO_AUTH. */
int cli_fail_needs_admin(const struct cli *cli, const char *what);
/* Reports that the operation named by what requires the superuser. Returns
 * CLI_NO_AUTH. */
int cli_fail_needs_superuser(const struct cli *cli, const char *what);
/* Returns advice to append to a connection error if the server closed the
 * connection without a reply. Otherwise returns "". */
const char *cli_cut_off_hint(const struct cli *cli, enum failure_cause cause);
/* Prints "corral: text: about" with about escaped, and returns status. */
int cli_error_about(const struct cli *cli, int status, const char *text,
                    const char *about);
/* Returns true if corral runs in the foreground of a terminal, with standard
 * input and standard error connected to a terminal. */
bool cli_can_prompt(void);
/* Prompts for confirmation and returns CLI_OK if the user types "yes". */
int cli_ask_confirmation(struct cli *cli, const char *what);
/* Like cli_ask_confirmation(), but fails with a message that --yes is required
 * if there is no terminal, or in the shell. */
int cli_confirm(struct cli *cli, const char *what);
/* Returns true if messages must be JSON. Unlike cli->json, the result is also
 * correct while the command line is being parsed. */
bool cli_wants_json(const struct cli *cli);
/* Prints a notice on stderr even with --quiet. */
void cli_warn(const struct cli *cli, const char *text);
/* Prints a formatted notice on stderr unless --quiet is set. */
void cli_notice(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

enum cli_color { CLI_PLAIN, CLI_DIM, CLI_GREEN, CLI_RED, CLI_YELLOW, CLI_BLUE };
/* Prints escaped text and a newline, in color if color is enabled. */
void cli_println(const struct cli *cli, enum cli_color color, const char *text);
/* Prints escaped text without a newline. Trailing spaces are treated as column
 * padding and are not escaped. */
void cli_print(const struct cli *cli, enum cli_color color, const char *text);
/* Prints a znode's name or path. Trailing spaces are treated as part of the
 * name. */
void cli_print_name(const struct cli *cli, const char *name);
/* Prints a number by itself, or as {"path":path,"key":number} in JSON mode. */
void cli_print_number(const struct cli *cli, const char *path, const char *key,
                      int64_t number);
/* Prints {"path":path} in JSON mode if status is CLI_OK, as the result of a
 * command that prints no text. Returns status. */
int cli_print_done(const struct cli *cli, int status, const char *path);
/* Prints bytes as a part of a line, escaped. */
void cli_print_bytes(struct slice bytes);
/* Prints a znode's data unchanged or, on a terminal, escaped and followed by a
 * newline. Prints nothing for NULL data. */
void cli_print_data(const struct cli *cli, struct slice data);
/* Prints a newline if the preceding znode data did not end with one. Code that
 * writes to stdout must call this function first. */
void cli_ensure_newline(void);
/* Flushes stdout. Returns false if any output of the current command could not
 * be written. A command that receives false must stop, but need not report the
 * error, because cli_check_output() runs after every command. */
bool cli_flush_output(void);
/* Prints each name in a result on its own line, followed by the data of the
 * corresponding part. key is the JSON key for the name, and first is the color
 * of the first name. */
void cli_print_entries(const struct cli *cli,
                       const struct corral_result *result, const char *key,
                       enum cli_color first);
void cli_print_stat(const struct cli *cli, const struct corral_stat *stat);
/* Formats milliseconds since the Unix epoch in UTC, as in
 * "2026-11-21T21:36:00.123Z". */
void cli_time_format(int64_t ms, char text[40]);

/* ---- JSON ---------------------------------------------------------------- */

/* Starts a JSON object to which the caller can add fields. Unless key is NULL,
 * the first field is key with the value text. */
struct json cli_json_begin(const char *key, const char *text);
/* Closes the object, prints it as one line on stdout, and frees it. */
void cli_print_json(struct json *json);
/* Closes the object, writes it as one line to file with control characters
 * escaped, and frees it. */
void cli_write_json(FILE *file, struct json *json);
/* Frees the object without printing it. */
void cli_json_discard(struct json *json);
/* Prints an already serialized JSON object as one line on stdout. */
void cli_print_raw_json(struct slice object);
/* Adds a znode name to json, escaping it if it is not valid text. key is NULL
 * inside an array. */
void cli_json_add_name(struct json *json, const char *key, const char *name);

/* ---- progress ------------------------------------------------------------ */

/* A progress indicator that overwrites one line on stderr. It appears only on a
 * terminal. */
struct cli_progress {
    bool shown;     /* True if progress output is enabled. */
    bool printed;   /* True if the line is currently on the screen. */
    int64_t due_ms; /* Earliest time of the next update. */
};
void cli_progress_begin(const struct cli *cli, struct cli_progress *progress);
/* Updates the progress line. total is 0 if it is unknown. */
void cli_progress_set(struct cli_progress *progress, const char *what,
                      uint64_t done, uint64_t total);
void cli_progress_end(struct cli_progress *progress);

#endif
