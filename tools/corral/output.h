/* Output for people and programs: results on stdout, as text or as one line of
 * JSON each; errors, notices and progress on stderr. Everything that comes from
 * servers is escaped. */
#ifndef CORRAL_TOOLS_CORRAL_OUTPUT_H
#define CORRAL_TOOLS_CORRAL_OUTPUT_H

#include <stdio.h>

#include "base/slice.h"
#include "client-lib/admin/json.h"
#include "tools/corral/cli.h"

/* Prints "corral: what: text of the code", or corral_reason() if there is one;
 * nothing for CORRAL_OK. Gives the exit status. path may be NULL; it is
 * escaped. */
int cli_fail(const struct cli *cli, int code, const char *what,
             const char *path);
/* The same with a text that says more than the code's: "corral: text: about".
 * about may be NULL. */
int cli_fail_as(const struct cli *cli, int code, const char *text,
                const char *about);
/* The exit status for a code of the client. */
int cli_exit_status(int code);
/* Prints "corral: ..." and gives status. Text from outside goes through
 * cli_error_about(). */
int cli_error(const struct cli *cli, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The servers refuse what, as only administrators may do it: says how to be
 * one. Gives CLI_NO_AUTH. */
int cli_fail_admin(const struct cli *cli, const char *what);
/* The same where only the superuser may. */
int cli_fail_superuser(const struct cli *cli, const char *what);
/* Prints "corral: text: about", about escaped, and gives status. */
int cli_error_about(const struct cli *cli, int status, const char *text,
                    const char *about);
/* Asks at the terminal whether to go on. Without one, or in the shell, it says
 * that --yes is needed. CLI_OK: the answer was yes. */
int cli_confirm(const struct cli *cli, const char *what);
/* Returns true if messages must be JSON. Unlike cli->json, the result is also
 * correct while the command line is being parsed. */
bool cli_wants_json(const struct cli *cli);
/* Prints a notice on stderr even with --quiet. */
void cli_warn(const struct cli *cli, const char *text);
/* On stderr, unless quiet. */
void cli_notice(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

enum cli_color { CLI_PLAIN, CLI_DIM, CLI_GREEN, CLI_RED, CLI_YELLOW, CLI_BLUE };
/* Prints a line of text, escaped, in color if that is on. */
void cli_line(const struct cli *cli, enum cli_color color, const char *text);
/* The same without the end of the line; blanks at the text's end are those of a
 * column. */
void cli_put(const struct cli *cli, enum cli_color color, const char *text);
/* A node's name or path, whose blanks are its own. */
void cli_put_name(const struct cli *cli, const char *name);
/* {"path":path,"key":number}, or for people the number alone. */
void cli_put_number(const struct cli *cli, const char *path, const char *key,
                    int64_t number);
/* Prints bytes as a part of a line, escaped. */
void cli_put_bytes(struct slice bytes);
/* Prints a node's data: unchanged, or on a terminal escaped and with an end of
 * line. Absent data print nothing. */
void cli_put_data(const struct cli *cli, struct slice data);
/* Call it before other output: ends the line if a node's data did not. Whatever
 * writes to stdout does so. */
void cli_end_data(void);
/* Prints the names of a result, each with its part's data, on a line each. In
 * JSON the name's key is key. first is the color of the first one. */
void cli_put_entries(const struct cli *cli, const struct corral_result *result,
                     const char *key, enum cli_color first);
void cli_put_stat(const struct cli *cli, const struct corral_stat *stat);
/* "2026-11-21T21:36:00.123Z" */
void cli_time_format(int64_t ms, char text[40]);

/* ---- JSON ---------------------------------------------------------------- */

/* An object with this field, unless key is NULL. Others are added to it. */
struct json cli_json_begin(const char *key, const char *text);
/* Prints it as a line on stdout, and frees it. */
void cli_put_json(struct json *json);
/* The same to another file. Control characters are escaped. */
void cli_write_json(FILE *file, struct json *json);
void cli_json_drop(struct json *json); /* frees it */
/* The same for an object that other code has written. */
void cli_put_object(struct slice object);
/* A name, escaped if it is not text; key NULL: in a list. */
void cli_json_name(struct json *json, const char *key, const char *name);

/* ---- progress ------------------------------------------------------------ */

/* A line on stderr that is overwritten. Only on a terminal. */
struct cli_progress {
    bool shown;     /* stderr is a terminal */
    bool printed;   /* the line is on the screen */
    int64_t due_ms; /* next time to print it */
};
void cli_progress_begin(const struct cli *cli, struct cli_progress *progress);
/* total 0: unknown. */
void cli_progress_set(struct cli_progress *progress, const char *what,
                      uint64_t done, uint64_t total);
void cli_progress_end(struct cli_progress *progress);

#endif
