/* Implements "corral watch", and prints watch events, session state changes and
 * group membership changes, one per line. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <corral/recipes.h>

#include "base/mem.h"
#include "client-lib/result.h"
#include "tools/corral/output.h"

static const struct cli_option watch_options[] = {
    {'R', "recursive", .help = "also watch all descendants"},
    {'n', "count", "EVENTS", CLI_INT, .min = 1,
     .help = "exit after this many events (default: no limit)"},
    {'m', .value = "MODE"}, /* zkCli's option for the watch mode. */
    {0}};

/* ---- events: on the client's thread */

static void post_event(void *arg, const struct corral_event *event)
{
    struct cli *cli = arg;
    struct cli_event message = {.type = CLI_EVENT_WATCH,
                                .code = (int)event->type,
                                .number = event->zxid};

    /* Skip watch removal events, because the caller that removed the watch
     * already knows. */
    if (event->path != NULL && (event->type < CORRAL_EVENT_DATA_WATCH_REMOVED ||
                                event->type == CORRAL_EVENT_GAP)) {
        message.text = mem_copy_text(event->path);
        cli_event_post(&cli->mailbox, &message);
        mem_free(message.text);
    }
}

struct corral_watch cli_make_watch(struct cli *cli)
{
    return (struct corral_watch){.fn = post_event, .arg = cli};
}

/* ---- events: on the main thread */

static enum cli_color event_color(int type)
{
    switch (type) {
        case CORRAL_EVENT_CREATED:
            return CLI_GREEN;
        case CORRAL_EVENT_DELETED:
            return CLI_RED;
        default:
            return CLI_YELLOW;
    }
}

static void print_watch_event(const struct cli *cli,
                              const struct cli_event *message)
{
    const char *name = corral_event_text((enum corral_event_type)message->code);

    if (message->code == CORRAL_EVENT_GAP) {
        /* Use stderr, because scripts do not expect this event on stdout. */
        cli_warn(cli, "gap: the watch may have missed events while the "
                      "client was disconnected");
    } else if (cli->json) {
        struct json json = cli_json_begin("event", name);

        json_bytes(&json, "path", slice_from_text(message->text));
        if (message->number >= 0) {
            json_int(&json, "zxid", message->number);
        }
        cli_print_json(&json);
    } else {
        cli_print(cli, event_color(message->code), name);
        (void)putchar(' ');
        cli_print_name(cli, message->text);
        if (message->number >= 0) {
            (void)printf(" 0x%" PRIx64, (uint64_t)message->number);
        }
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

static void print_session_state(const struct cli *cli,
                                const struct cli_event *message)
{
    const char *name = corral_state_text((enum corral_state)message->code);

    if (cli->json) {
        struct json json = cli_json_begin("event", "session");

        json_text(&json, "state", name);
        cli_print_json(&json);
        (void)fflush(stdout);
    } else {
        cli_notice(cli, "session: %s", name);
    }
}

static void print_member_event(const struct cli *cli,
                               const struct cli_event *message)
{
    static const char *const names[] = {
        [CORRAL_MEMBER_JOINED] = "joined",
        [CORRAL_MEMBER_LEFT] = "left",
        [CORRAL_MEMBER_CHANGED] = "changed",
        [CORRAL_MEMBERS_KNOWN] = "known",
    };
    static const enum cli_color colors[] = {CLI_GREEN, CLI_RED, CLI_YELLOW,
                                            CLI_DIM};
    const char *name = names[message->code];
    struct slice data = slice_make(message->data, message->data_len);

    if (cli->json) {
        struct json json = cli_json_begin("event", name);

        if (message->text != NULL) {
            json_bytes(&json, "member", slice_from_text(message->text));
            json_bytes(&json, "data", data);
        }
        cli_print_json(&json);
    } else if (message->text != NULL) {
        cli_print(cli, colors[message->code], name);
        (void)putchar(' ');
        cli_print_name(cli, message->text);
        if (data.len > 0) {
            (void)putchar(' ');
        }
        cli_print_bytes(data);
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

void cli_print_event(struct cli *cli, const struct cli_event *message)
{
    switch (message->type) {
        case CLI_EVENT_WATCH:
            print_watch_event(cli, message);
            return;
        case CLI_EVENT_SESSION:
            print_session_state(cli, message);
            return;
        case CLI_EVENT_MEMBER:
            if (message->code >= 0) {
                print_member_event(cli, message);
            }
            return;
        case CLI_EVENT_DONE:
        case CLI_EVENT_CHANGED:
        case CLI_EVENT_PARTITION:
        case CLI_EVENT_ITEM:
        case CLI_EVENT_HOLDER:
            return;
    }
}

/* ---- waiting ------------------------------------------------------------- */

/* Implements cli_stream_events() and cli_stream_group_events(). group is the
 * path of the watched group, or NULL. */
static int print_events_until_done(struct cli *cli, int64_t events,
                                   bool counts_gaps, const char *group)
{
    struct cli_event *message;
    int status = CLI_OK;
    bool go_on = true;

    cli_signals_intercept(cli);
    while (go_on && !cli_is_interrupted(cli)) {
        while (go_on && (message = cli_event_pop(&cli->mailbox)) != NULL) {
            /* The initial "connected" state is not queued unless the shell is
             * interactive, so it is not printed here. */
            cli_print_event(cli, message);
            if (message->type == CLI_EVENT_WATCH &&
                (counts_gaps || message->code != CORRAL_EVENT_GAP) &&
                events > 0) {
                events--;
                go_on = events > 0;
            }
            if (message->type == CLI_EVENT_SESSION &&
                result_code_for_state((enum corral_state)message->code) !=
                    CORRAL_OK) {
                status =
                    cli_error(cli, CLI_UNREACHABLE, "the session has ended");
                go_on = false;
            }
            if (message->type == CLI_EVENT_MEMBER && message->code < 0) {
                status = cli_fail(cli, message->code, "member watch", group);
                go_on = false;
            }
            cli_event_free(message);
        }
        if (!cli_flush_output()) {
            status = CLI_FAILED;
            go_on = false;
        }
        if (go_on) {
            (void)cli_wait(cli, -1, -1);
        }
    }
    cli->signal = cli->shell ? 0 : cli->signal;
    return status;
}

int cli_stream_events(struct cli *cli, int64_t events)
{
    return print_events_until_done(cli, events, false, NULL);
}

int cli_stream_group_events(struct cli *cli, const char *path)
{
    return print_events_until_done(cli, 0, false, path);
}

int cli_wait_for_watch_event(struct cli *cli)
{
    (void)fflush(stdout);
    /* Return after a gap too, so that a script reads the znode again. */
    return cli->prompt ? CLI_OK : print_events_until_done(cli, 1, true, NULL);
}

static int run_watch(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct corral_watch watch = cli_make_watch(cli);
    const char *name = cli_opt_value(args, 'm');
    enum corral_watch_mode mode = CORRAL_WATCH_PERSISTENT;
    struct corral *client;
    int status, code;

    if (name == NULL ? cli_has_opt(args, 'R')
                     : strcasecmp(name, "PERSISTENT_RECURSIVE") == 0) {
        mode = CORRAL_WATCH_RECURSIVE;
    } else if (name != NULL && strcasecmp(name, "PERSISTENT") != 0) {
        return cli_error_about(
            cli, CLI_USAGE,
            "invalid watch mode: expected PERSISTENT or PERSISTENT_RECURSIVE",
            name);
    }
    client = cli_get_client(cli, &status);
    if (client == NULL) {
        return status;
    }
    if (!cli->prompt) {
        cli_discard_events(cli);
    }
    code = corral_add_watch_wait(client, path, mode, &watch);
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "watch", path);
    }
    if (!cli->json) {
        cli_notice(cli, "watching %s", path);
    }
    status = cli_stream_events(cli, cli_opt_number(args, 'n', 0));
    /* Only the shell keeps its session. Elsewhere, the removal would merely
     * delay the exit during an outage. */
    if (cli->shell) {
        (void)corral_remove_watches_wait(
            client, path, CORRAL_WATCHES_ANY | CORRAL_WATCHES_LOCAL, &watch);
    }
    return status;
}

const struct cli_command cli_watch_commands[] = {
    {"watch", "[-R] [-n EVENTS] PATH",
     "Print watch events for a znode until interrupted.", watch_options, 1, 1,
     run_watch, .example = "watch -R /app",
     .notes =
         "The command also prints changes of the session state. After a "
         "reconnection, Corral servers normally replay the missed events. If "
         "they cannot, the command reports a gap on standard error. If you "
         "cannot afford to miss a change, use 'subscribe'.\n"},
    {0}};
