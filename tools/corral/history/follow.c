/* Implements "corral subscribe", which subscribes to the change feed of a
 * subtree and prints each change. If the session expires, the subscription
 * resumes in a new session. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/history_json.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/history/feed.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"

enum { OPTION_FROM = CLI_OPTION_LAST, OPTION_STATE, OPTION_ONCE };
enum { SIGNALS_EVERY_MS = 200, CONNECT_MS = 3000 };

static const struct cli_option follow_options[] = {
    {OPTION_FROM, "from", "CURSOR", CLI_MOMENT,
     .help = "where to start: a cursor from an earlier run, a zxid,\n"
             "a time, 'start' or 'now' (default: now)"},
    {OPTION_STATE, "state",
     .help = "first print all znodes as of the starting point"},
    {OPTION_ONCE, "once", .help = "exit after catching up with the present"},
    {'n', "count", "CHANGES", CLI_INT, .min = 1,
     .help = "exit after this many changes, at the end of a\n"
             "transaction (default: no limit)"},
    {0}};

struct subscription {
    struct cli *cli;
    const char *path;
    struct corral_follower *follower;
    /* Suffix of the host list that has not been tried yet. */
    const char *untried;
    bool once, was_stale;
    int64_t left; /* Number of changes to print before exiting. */
    /* Resume token of the last printed event that had one, or "". */
    char id[CORRAL_FEED_ID_SIZE];
    /* True if the event with the resume token in id is the last one printed. */
    bool at_id;
};

/* ---- output -------------------------------------------------------------- */

static void print_entry(const struct cli *cli, const struct corral_entry *entry)
{
    bool removes = entry->kind == CORRAL_ENTRY_DELETED ||
                   entry->kind == CORRAL_ENTRY_EXPIRED ||
                   entry->kind == CORRAL_ENTRY_GONE;
    bool adds = entry->kind == CORRAL_ENTRY_CREATED ||
                entry->kind == CORRAL_ENTRY_APPEARED;

    (void)printf("0x%" PRIx64 " ", (uint64_t)entry->zxid);
    cli_print(cli,
              removes ? CLI_RED
              : adds  ? CLI_GREEN
                      : CLI_YELLOW,
              corral_entry_text(entry->kind));
    (void)putchar(' ');
    cli_print_name(cli, entry->path);
    if (removes) {
        /* Omit the last value of a deleted znode, which would look like a new
         * value. */
    } else if ((entry->flags & CORRAL_ENTRY_FORGOTTEN) != 0) {
        cli_print(cli, CLI_DIM, " (redacted)");
    } else if ((entry->flags & CORRAL_ENTRY_NOT_RECORDED) != 0) {
        cli_print(cli, CLI_DIM, " (not recorded)");
    } else if ((entry->flags & CORRAL_ENTRY_DATA_LOST) != 0) {
        cli_print(cli, CLI_DIM, " (corrupt)");
    } else if (entry->data_len > 0) {
        (void)putchar(' ');
        cli_print_bytes(slice_make(entry->data, entry->data_len));
    }
    (void)putchar('\n');
}

static void print_event(struct subscription *subscription,
                        const struct corral_feed_event *event)
{
    const struct cli *cli = subscription->cli;

    if (cli->json) {
        struct json json = cli_json_begin("event", feed_event_name(event));

        json_feed_event(&json, event);
        cli_print_json(&json);
    } else if (event->entry != NULL) {
        print_entry(cli, event->entry);
    } else if (event->type == CORRAL_FEED_STALE) {
        subscription->was_stale = true;
        cli_notice(
            cli,
            "connection lost; changes will be delivered after reconnecting");
    } else if (event->type == CORRAL_FEED_CURRENT && !subscription->once) {
        (void)fflush(stdout);
        cli_notice(cli, subscription->was_stale ? "caught up"
                                                : "waiting for changes");
    }
    if (event->id != NULL) {
        (void)snprintf(subscription->id, sizeof(subscription->id), "%s",
                       event->id);
    }
    if (event->id != NULL || event->entry != NULL) {
        subscription->at_id = event->id != NULL;
    }
}

/* ---- subscription -------------------------------------------------------- */

/* Resumes the subscription on a new client that the caller has opened. Returns
 * the exit status. */
static int resume_subscription(struct subscription *subscription,
                               struct corral *client)
{
    struct corral_follower *ended = subscription->follower;
    int code;

    if (client == NULL) {
        return CLI_USAGE;
    }
    cli_history_show_progress(subscription->cli, client);
    code = corral_follow_continue(client, ended, &subscription->follower);
    corral_follow_stop(ended);
    return cli_fail(subscription->cli, code, "subscribe", subscription->path);
}

/* Connects cli->client to the next untried server. Returns false if none is
 * left. Each server retains different parts of the history, so a resume token
 * is reported as too old only after every server has rejected it. */
static bool try_next_server(struct subscription *subscription)
{
    struct cli *cli = subscription->cli;
    const char *all = cli->hosts;
    bool connected = false;

    /* Do not switch servers in the shell, whose session must stay open. */
    if (cli->shell || strchr(all, ',') == NULL) {
        return false;
    }
    while (!connected && *subscription->untried != '\0' &&
           !cli_is_interrupted(cli)) {
        const char *host = subscription->untried;
        size_t len = strcspn(host, ",");
        const char *chroot =
            memchr(host, '/', len) != NULL ? "" : cli_get_chroot(cli);
        char *one = text_printf("%.*s%s", (int)len, host, chroot);

        subscription->untried += len + (host[len] == ',');
        cli_close_session(cli);
        cli->hosts = one;
        connected = cli_get_client_nowait(cli) != NULL &&
                    corral_connect_wait(cli->client, CONNECT_MS) == CORRAL_OK &&
                    corral_set_hosts(cli->client, all) == CORRAL_OK;
        cli->hosts = all;
        mem_free(one);
    }
    return connected;
}

static int report_feed_error(struct subscription *subscription,
                             const struct corral_feed_event *end)
{
    const char *why =
        end->reason[0] != '\0' ? end->reason : corral_code_text(end->code);
    char text[REASON_SIZE * 2];

    if (subscription->cli->json) {
        print_event(subscription, end);
    }
    (void)fflush(stdout);
    subscription->id[0] = '\0';
    (void)snprintf(text, sizeof(text), "subscribe: %s%.*s%s",
                   end->code == CORRAL_HISTORY_UNKNOWN
                       ? "starting point is too old or unknown: "
                       : "",
                   REASON_SIZE, why,
                   end->code == CORRAL_HISTORY_UNKNOWN
                       ? "; to resynchronize, use --state without --from"
                       : "");
    return cli_fail_with_text(subscription->cli, end->code, text,
                              subscription->path);
}

/* Counts the event and returns true if the command should exit. The command
 * exits only at the end of a transaction, so that a later run can resume from
 * there. */
static bool should_stop_after_event(struct subscription *subscription,
                                    const struct corral_feed_event *event)
{
    if (event->entry != NULL && event->entry->kind != CORRAL_ENTRY_NODE) {
        subscription->left--;
    }
    return (subscription->left <= 0 && event->id != NULL) ||
           (subscription->once && event->type == CORRAL_FEED_CURRENT);
}

static int print_events(struct subscription *subscription)
{
    struct cli *cli = subscription->cli;
    const struct corral_feed_event *event;
    int status = CLI_OK;

    while (status == CLI_OK && !cli_is_interrupted(cli)) {
        if (corral_follow_next(subscription->follower, 0, &event) !=
            CORRAL_OK) {
            if (!cli_flush_output()) {
                return CLI_FAILED;
            }
            cli_discard_events(cli);
            (void)corral_follow_next(subscription->follower, SIGNALS_EVERY_MS,
                                     &event);
        }
        if (event == NULL) {
            continue;
        }
        if (event->code == CORRAL_SESSION_EXPIRED) {
            cli_close_session(cli);
            status =
                resume_subscription(subscription, cli_get_client_nowait(cli));
        } else if (event->code == CORRAL_HISTORY_UNKNOWN &&
                   try_next_server(subscription)) {
            status = resume_subscription(subscription, cli->client);
        } else if (event->type == CORRAL_FEED_END) {
            status = report_feed_error(subscription, event);
        } else {
            if (event->entry != NULL || event->type == CORRAL_FEED_CURRENT) {
                subscription->untried = cli->hosts;
            }
            print_event(subscription, event);
            if (ferror(stdout) ||
                should_stop_after_event(subscription, event)) {
                break;
            }
        }
    }
    return status;
}

static int run_follow(struct cli *cli, const struct cli_args *args)
{
    struct subscription subscription = {
        .cli = cli,
        .path = args->count > 0 ? args->words[0] : "/",
        .once = cli_has_opt(args, OPTION_ONCE),
        .untried = cli->hosts,
        .left = cli_opt_number(args, 'n', INT64_MAX)};
    const char *from = cli_opt_value(args, OPTION_FROM);
    struct corral_follow_options options;
    struct corral *client;
    int status;

    if (feed_parse_start(from == NULL ? "now" : from, clock_wall_ms(),
                         &options)) {
        return cli_error_about(cli, CLI_USAGE,
                               "invalid --from value (expected a cursor, a "
                               "zxid such as 0x1f, a time, 'now' or 'start')",
                               from);
    }
    client = cli_get_client(cli, &status);
    if (client == NULL) {
        return status;
    }
    cli_history_show_progress(cli, client);
    options.with_state = cli_has_opt(args, OPTION_STATE);
    status = cli_fail(cli,
                      corral_follow(client, subscription.path, &options,
                                    &subscription.follower),
                      "subscribe", subscription.path);
    if (status != CLI_OK) {
        return status;
    }
    cli_signals_intercept(cli);
    cli_ensure_newline();
    status = print_events(&subscription);
    corral_follow_stop(subscription.follower);
    if (cli_flush_output() && !cli->json && subscription.id[0] != '\0') {
        cli_notice(cli, "to resume%s, use --from %s",
                   subscription.at_id ? ""
                                      : " from before the last transaction",
                   subscription.id);
    }
    cli->signal = cli->shell ? 0 : cli->signal;
    return status;
}

const struct cli_command cli_follow_commands[] = {
    {"subscribe", "[--from CURSOR] [--state] [--once] [-n CHANGES] [PATH]",
     "Stream every change to a subtree, with its data.", follow_options, 0, 1,
     run_follow, .example = "subscribe --from 10m /app",
     .notes = "When the command exits, it prints a cursor that you can pass to "
              "--from to resume.\n"},
    {0}};
