/* What the commands on the history share: moments, the search for a server that
 * knows them, and nodes as they were for --at. */
#ifndef CORRAL_TOOLS_CORRAL_HISTORY_READ_AT_H
#define CORRAL_TOOLS_CORRAL_HISTORY_READ_AT_H

#include <corral/history.h>

#include "client-lib/admin/server_client.h"
#include "client-lib/history/moment_text.h"
#include "tools/corral/cli.h"

/* How to become the superuser, for the end of a message. */
#define CLI_AS_OPERATOR \
    "on a server's machine, --auth-file DATADIR/operator.auth"

/* Reads an option; the present without it. CLI_USAGE: the error was reported.
 */
int cli_moment_option(struct cli *cli, const struct cli_args *args, int id,
                      struct moment *moment);
/* Says on stderr which zxid a moment meant, unless that is plain. notes: of the
 * answer. */
void cli_moment_notice(const struct cli *cli, const struct moment *moment,
                       int64_t zxid, int notes);

/* A question to the history. The caller fills the first fields. */
struct cli_history {
    const char *what, *path; /* for errors */
    /* Asks one server. Of what it returns only code, reason and chapters count;
     * they must live until the next call. */
    struct corral_page (*attempt)(struct corral *client, void *arg);
    void *arg;
    struct corral *client;      /* of the server that has answered */
    struct server_client other; /* if that is not cli->client's */
};
/* Asks the server of this run and, if its history lacks the answer, the other
 * members. Gives the exit status; an error was reported. */
int cli_history_ask(struct cli *cli, struct cli_history *history);
/* Reports a later page that has failed. Gives the exit status. */
int cli_history_fail(const struct cli *cli, const struct cli_history *history,
                     const struct corral_page *page);
void cli_history_finish(struct cli_history *history);
/* As corral_history_wait(), but *page is freed before, and a refused call gives
 * a result, too. It lives as long as *page. */
struct corral_page cli_page_ask(struct corral *client, const char *path,
                                const struct corral_history_options *options,
                                struct corral_page **page);

/* A node at the moment of --at. */
struct cli_past {
    struct cli_history history;
    struct moment moment;
    int64_t zxid;
    int notes;
    struct corral_page *page;
    const struct corral_entry *node; /* with its data; NULL after an error */
};
/* Gives the exit status; an error was reported. Finish it in any case. */
int cli_past_open(struct cli *cli, const struct cli_args *args,
                  const char *path, struct cli_past *past);
/* Visits the node and those down to depth, parents first. flags: of enum
 * corral_history_flag. Gives the exit status. */
struct cli_past_walk {
    int depth, flags;
    void (*visit)(void *arg, const struct corral_entry *node);
    void *arg;
};
int cli_past_walk(struct cli *cli, const struct cli_past *past,
                  const struct cli_past_walk *walk);
/* Adds "zxid" and "clock_went_back"; nothing if past is NULL. */
struct json;
void cli_past_json(const struct cli_past *past, struct json *json);
void cli_past_finish(struct cli_past *past);
/* Why the entry has no value, or NULL if it has. Static text. */
const char *cli_value_missing(const struct corral_entry *entry);

#endif
