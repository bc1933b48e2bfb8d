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
    {'R', "recursive", .help = "also of all nodes below"},
    {'n', "count", "EVENTS", CLI_INT, .min = 1,
     .help = "ends after as many changes"},
    {'m', .value = "MODE"}, /* zkCli's option for the watch mode. */
    {0}};

/* ---- events: on the client's thread */

static void post_event(void *arg, const struct corral_event *event)
{
    struct cli *cli = arg;
    struct mail mail = {
        .type = MAIL_EVENT, .code = (int)event->type, .number = event->zxid};

    /* Skip watch removal events, because the caller that removed the watch
     * already knows. */
    if (event->path != NULL && event->type < CORRAL_EVENT_DATA_WATCH_REMOVED) {
        mail.text = mem_copy_text(event->path);
        mail_send(&cli->mailbox, &mail);
        mem_free(mail.text);
    }
}

struct corral_watch cli_watch(struct cli *cli)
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

static void put_event(const struct cli *cli, const struct mail *mail)
{
    const char *name = corral_event_text((enum corral_event_type)mail->code);

    if (cli->json) {
        struct json json = cli_json_begin("event", name);

        json_bytes(&json, "path", slice_from_text(mail->text));
        if (mail->number >= 0) {
            json_int(&json, "zxid", mail->number);
        }
        cli_put_json(&json);
    } else {
        cli_put(cli, event_color(mail->code), name);
        (void)putchar(' ');
        cli_put_name(cli, mail->text);
        if (mail->number >= 0) {
            (void)printf(" 0x%" PRIx64, (uint64_t)mail->number);
        }
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

static void put_state(const struct cli *cli, const struct mail *mail)
{
    const char *name = corral_state_text((enum corral_state)mail->code);

    if (cli->json) {
        struct json json = cli_json_begin("event", "session");

        json_text(&json, "state", name);
        cli_put_json(&json);
        (void)fflush(stdout);
    } else {
        cli_notice(cli, "session: %s", name);
    }
}

static void put_member(const struct cli *cli, const struct mail *mail)
{
    static const char *const names[] = {
        [CORRAL_MEMBER_JOINED] = "joined",
        [CORRAL_MEMBER_LEFT] = "left",
        [CORRAL_MEMBER_CHANGED] = "changed",
        [CORRAL_MEMBERS_KNOWN] = "known",
    };
    static const enum cli_color colors[] = {CLI_GREEN, CLI_RED, CLI_YELLOW,
                                            CLI_DIM};
    const char *name = names[mail->code];
    struct slice data = slice_make(mail->data, mail->data_len);

    if (cli->json) {
        struct json json = cli_json_begin("event", name);

        if (mail->text != NULL) {
            json_bytes(&json, "member", slice_from_text(mail->text));
            json_bytes(&json, "data", data);
        }
        cli_put_json(&json);
    } else if (mail->text != NULL) {
        cli_put(cli, colors[mail->code], name);
        (void)putchar(' ');
        cli_put_name(cli, mail->text);
        if (data.len > 0) {
            (void)putchar(' ');
        }
        cli_put_bytes(data);
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

void cli_put_mail(struct cli *cli, const struct mail *mail)
{
    switch (mail->type) {
        case MAIL_EVENT:
            put_event(cli, mail);
            return;
        case MAIL_STATE:
            put_state(cli, mail);
            return;
        case MAIL_MEMBER:
            if (mail->code >= 0) {
                put_member(cli, mail);
            }
            return;
        case MAIL_DONE:
        case MAIL_CHANGED:
        case MAIL_SHARE:
        case MAIL_ITEM:
        case MAIL_HOLDER:
            return;
    }
}

/* ---- waiting ------------------------------------------------------------- */

/* Implements cli_follow() and cli_follow_group(). group is the path of the
 * watched group, or NULL. */
static int follow(struct cli *cli, int64_t events, const char *group)
{
    struct mail *mail;
    int status = CLI_OK;
    bool go_on = true;

    cli_signals_take(cli);
    while (go_on && !cli_interrupted(cli)) {
        while (go_on && (mail = mail_take(&cli->mailbox)) != NULL) {
            /* The initial "connected" state is not queued unless the shell is
             * interactive, so it is not printed here. */
            cli_put_mail(cli, mail);
            if (mail->type == MAIL_EVENT && events > 0) {
                events--;
                go_on = events > 0;
            }
            if (mail->type == MAIL_STATE &&
                result_of_state((enum corral_state)mail->code) != CORRAL_OK) {
                status = cli_error(cli, CLI_UNREACHABLE, "the session is over");
                go_on = false;
            }
            if (mail->type == MAIL_MEMBER && mail->code < 0) {
                status = cli_fail(cli, mail->code, "member watch", group);
                go_on = false;
            }
            mail_free(mail);
        }
        if (go_on) {
            (void)cli_wait(cli, -1, -1);
        }
    }
    cli->signal = cli->shell ? 0 : cli->signal;
    return status;
}

int cli_follow(struct cli *cli, int64_t events)
{
    return follow(cli, events, NULL);
}

int cli_follow_group(struct cli *cli, const char *path)
{
    return follow(cli, 0, path);
}

void cli_forget_mail(struct cli *cli)
{
    struct mail *mail;

    while ((mail = mail_take(&cli->mailbox)) != NULL) {
        mail_free(mail);
    }
}

int cli_watch_wait(struct cli *cli)
{
    (void)fflush(stdout);
    return cli->prompt ? CLI_OK : cli_follow(cli, 1);
}

static int run_watch(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct corral_watch watch = cli_watch(cli);
    const char *name = cli_value(args, 'm');
    enum corral_watch_mode mode = CORRAL_WATCH_PERSISTENT;
    struct corral *client;
    int status, code;

    if (name == NULL ? cli_has(args, 'R')
                     : strcasecmp(name, "PERSISTENT_RECURSIVE") == 0) {
        mode = CORRAL_WATCH_RECURSIVE;
    } else if (name != NULL && strcasecmp(name, "PERSISTENT") != 0) {
        return cli_error_about(cli, CLI_USAGE,
                               "not PERSISTENT or PERSISTENT_RECURSIVE", name);
    }
    client = cli_client(cli, &status);
    if (client == NULL) {
        return status;
    }
    if (!cli->prompt) {
        cli_forget_mail(cli);
    }
    code = corral_add_watch_wait(client, path, mode, &watch);
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "watch", path);
    }
    if (!cli->json) {
        cli_notice(cli, "watching %s", path);
    }
    status = cli_follow(cli, cli_number(args, 'n', 0));
    (void)corral_remove_watches_wait(
        client, path, CORRAL_WATCHES_ANY | CORRAL_WATCHES_LOCAL, &watch);
    return status;
}

const struct cli_command cli_watch_commands[] = {
    {"watch", "[-R] [-n EVENTS] PATH",
     "Prints each change of a node until it is ended; -R of all below, too.",
     watch_options, 1, 1, run_watch, .example = "watch -R /app"},
    {0}};
