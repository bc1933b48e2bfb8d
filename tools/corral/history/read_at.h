/* Provides the helpers shared by commands that read the history. They parse
 * points in time, find a server whose history covers the requested time, and
 * read historical znodes for the --at option. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_READ_AT_H
#define CORRAL_TOOLS_CORRAL_HISTORY_READ_AT_H

#include <corral/history.h>

#include "admin/pagers.h"
#include "admin/server_client.h"
#include "client-lib/history/moment_text.h"
#include "proto/operator_socket.h"
#include "tools/corral/cli.h"

/* Hint appended to error messages that explains how to authenticate as the
 * superuser. */
#define CLI_AS_OPERATOR "on a server host, " OPERATOR_ADVICE

/* Parses the option id as a point in time, which defaults to the present.
 * Returns CLI_OK, or CLI_USAGE after reporting an error. */
int cli_parse_time_option(struct cli *cli, const struct cli_args *args, int id,
                          struct moment *moment);
/* Prints to stderr the zxid to which a point in time was resolved, unless that
 * is obvious. notes holds the flags from the server's reply. */
void cli_report_resolved_zxid(const struct cli *cli,
                              const struct moment *moment, int64_t zxid,
                              int notes);

/* A history query that can be retried on other servers. The caller sets what,
 * path, attempt and arg. */
struct cli_history {
    const char *what, *path; /* Command name and path for error messages. */
    /* Runs the query on one server. Only the code, reason and chapters of the
     * returned page are used, and they must remain valid until the next
     * call. */
    struct corral_page (*attempt)(struct corral *client, void *arg);
    void *arg;
    struct corral *client; /* Client connected to the server that replied. */
    /* The connection behind the client field, if a server other than that of
     * cli->client replied. */
    struct server_client other;
};
/* Runs the query on the current server and, if its history cannot answer it, on
 * the other servers of the ensemble. Reports any error and returns the exit
 * status. */
int cli_history_query(struct cli *cli, struct cli_history *history);
/* Reports the error in page, if any, such as a failure to fetch a subsequent
 * page. Returns the exit status. */
int cli_history_report_error(const struct cli *cli,
                             const struct cli_history *history,
                             const struct corral_page *page);
void cli_history_deinit(struct cli_history *history);
/* Makes the client print notices while a history query waits for the server. */
void cli_history_show_progress(struct cli *cli, struct corral *client);
/* Like history_pager_next_wait(), for a query that needs only one page. */
struct corral_page
cli_fetch_history_page(struct corral *client, const char *path,
                       const struct corral_history_options *options,
                       struct corral_page **page);

/* A znode as it was at the point in time given by --at. */
struct cli_read_at {
    struct cli_history history;
    struct moment moment;
    int64_t zxid;
    int flags, notes;
    struct corral_page *page;
    /* The znode, or NULL after an error. */
    const struct corral_entry *node;
};
/* Reads the znode at path as of the --at option. flags is CORRAL_HISTORY_VALUES
 * to include the znode's data, or 0. Reports any error and returns
 * the exit status. The caller must call cli_read_at_deinit() even after an
 * error. */
int cli_read_at_open(struct cli *cli, const struct cli_args *args,
                     const char *path, int flags, struct cli_read_at *past);
/* Parameters of cli_read_at_walk(), which visits the historical znode and its
 * descendants down to depth, parents first, and returns the exit status. flags
 * is a mask of enum corral_history_flag. */
struct cli_read_at_walk {
    int depth, flags;
    void (*visit)(void *arg, const struct corral_entry *node);
    void *arg;
};
int cli_read_at_walk(struct cli *cli, const struct cli_read_at *past,
                     const struct cli_read_at_walk *walk);
/* cli_read_at_add_json() adds the fields "zxid" and "clock_went_back" to json.
 * It does nothing if past is NULL. */
struct json;
void cli_read_at_add_json(const struct cli_read_at *past, struct json *json);
/* Prints a notice if the znode's stat lacks the length of a withheld value. */
void cli_read_at_report_withheld_length(const struct cli *cli,
                                        const struct cli_read_at *past);
void cli_read_at_deinit(struct cli_read_at *past);
/* Returns a static string that explains why the entry's value is unavailable,
 * or NULL if the value is available. */
const char *cli_missing_value_reason(const struct corral_entry *entry);

#endif
