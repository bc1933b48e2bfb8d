/* partition: runs a command for each share that is ours, while it is ours. */
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes.h"
#include "tools/corral/run.h"
#include "tools/corral/text.h"

enum {
    LOOK_EVERY_MS = 500,
    AGAIN_MS = 1000 /* before a command that has ended is started again */
};

/* One share. */
struct part {
    bool ours;  /* its command should run */
    bool asked; /* give it up when the command has ended */
    bool running, killed;
    int64_t start_at; /* by clock_monotonic_ms() */
    int64_t kill_at;  /* once it is lost; else INT64_MAX */
    struct cli_run run;
};

struct parts {
    struct cli *cli;
    const struct cli_args *args;
    struct corral *client;
    struct corral_partition *partition;
    struct part *items;
    int count, running;
    int64_t live_until;
    int null_fd;
    int over;   /* the code that ended it, or CORRAL_OK */
    int status; /* exit status, when stopping */
    bool stopping;
};

static void post_share(void *arg, enum corral_share_change change, int share)
{
    struct cli *cli = arg;

    mail_send(&cli->mailbox, &(struct mail){.type = MAIL_SHARE,
                                            .code = (int)change,
                                            .number = share});
}

/* As in cli_run_while(): TERM, then KILL before servers can give it away. */
static void lose(struct parts *parts, struct part *part)
{
    int64_t kill_at = clock_monotonic_ms() + cli_grace_ms(parts->client);

    if (part->running && part->kill_at == INT64_MAX) {
        part->kill_at =
            kill_at < parts->live_until ? kill_at : parts->live_until;
        cli_run_live_until(&part->run, part->kill_at);
        cli_run_signal(&part->run, SIGTERM);
    }
}

/* With a command, only its output goes to stdout. */
static void put_change(const struct parts *parts, int change, int number)
{
    static const char *const events[] = {"taken", "given", "lost"};

    if (parts->args->command != NULL) {
        return;
    }
    if (parts->cli->json) {
        struct json json = cli_json_begin("event", events[change]);

        json_bytes(&json, "path", slice_from_text(parts->args->words[0]));
        json_int(&json, "share", number);
        cli_put_json(&json);
    } else {
        cli_put(parts->cli, change == 0 ? CLI_GREEN : CLI_RED, events[change]);
        (void)printf(" %d\n", number);
    }
    (void)fflush(stdout);
}

static void take_change(struct parts *parts, int change, int number)
{
    struct part *part = &parts->items[number];

    put_change(parts, change, number);
    switch ((enum corral_share_change)change) {
        case CORRAL_SHARE_TAKEN:
            part->ours = true;
            part->start_at = 0;
            return;
        case CORRAL_SHARE_ASKED:
            part->ours = false;
            part->asked = true;
            if (part->running) {
                cli_run_signal(&part->run, SIGTERM);
            }
            return;
        case CORRAL_SHARE_LOST:
            part->ours = false;
            part->asked = false;
            lose(parts, part);
            return;
    }
}

static void read_mail(struct parts *parts)
{
    struct mail *mail;

    while ((mail = mail_take(&parts->cli->mailbox)) != NULL) {
        if (mail->type == MAIL_SHARE) {
            take_change(parts, mail->code, (int)mail->number);
        } else if (mail->type == MAIL_CHANGED) {
            parts->over = mail->code;
            parts->stopping = true;
        }
        mail_free(mail);
    }
}

/* Tells the keepers until when their commands may live, except those of lost
 * shares. */
static void watch_clock(struct parts *parts)
{
    int64_t now = clock_monotonic_ms(); /* first: see cli_safe_until_ms() */
    int left = corral_time_left_ms(parts->client);

    if (left > 0) {
        parts->live_until = now + left + cli_grace_ms(parts->client);
    }
    for (int i = 0; i < parts->count; i++) {
        struct part *part = &parts->items[i];

        if (left <= 0) {
            lose(parts, part);
        } else if (part->running && part->kill_at == INT64_MAX) {
            cli_run_live_until(&part->run, parts->live_until);
        }
    }
}

static void stop_all(struct parts *parts, int number, int status)
{
    parts->stopping = true;
    parts->status = status;
    for (int i = 0; i < parts->count; i++) {
        if (parts->items[i].running) {
            cli_run_signal(&parts->items[i].run, number);
        }
    }
}

static void start(struct parts *parts, int number)
{
    struct part *part = &parts->items[number];
    int64_t token = corral_partition_token(parts->partition, number);
    char *env[5] = {0};
    struct cli_run_options options = {.command = parts->args->command,
                                      .extra_env = env,
                                      .stdin_fd = parts->null_fd,
                                      .live_until_ms = parts->live_until};
    int status;

    if (token == 0) {
        return; /* its mail will come */
    }
    env[0] = text_printf("CORRAL_SHARE=%d", number);
    env[1] = text_printf("CORRAL_SHARES=%d", parts->count);
    env[2] = text_printf("CORRAL_TOKEN=%" PRId64, token);
    env[3] = text_printf("CORRAL_PATH=%s", parts->args->words[0]);
    status = cli_run_start(parts->cli, &options, &part->run);
    for (size_t i = 0; env[i] != NULL; i++) {
        mem_free(env[i]);
    }
    if (status != CLI_OK) {
        stop_all(parts, SIGTERM, status);
        return;
    }
    part->running = true;
    part->killed = false;
    part->kill_at = INT64_MAX;
    parts->running++;
}

static void give(struct parts *parts, int number)
{
    parts->items[number].asked = false;
    /* If it is lost meanwhile, that is fine, too. */
    (void)corral_partition_give(parts->partition, number, NULL, NULL);
}

static void watch_part(struct parts *parts, int number)
{
    struct part *part = &parts->items[number];
    int64_t now = clock_monotonic_ms();
    int status;

    if (part->running && cli_run_ended(parts->cli, &part->run, &status)) {
        bool lost = part->kill_at != INT64_MAX;

        part->running = false;
        parts->running--;
        cli_run_finish(parts->cli, &part->run, lost);
        part->start_at = now + AGAIN_MS;
        if (part->ours && !lost && !parts->stopping) {
            cli_notice(parts->cli,
                       "share %d: the command has ended with status %d: again",
                       number, status);
        }
    }
    if (part->running && now >= part->kill_at && !part->killed) {
        part->killed = true;
        cli_run_signal(&part->run, SIGKILL);
    }
    if (!part->running && part->asked) {
        give(parts, number);
    }
    if (!part->running && part->ours && !parts->stopping &&
        now >= part->start_at && parts->args->command != NULL) {
        start(parts, number);
    }
}

static void work(struct parts *parts)
{
    struct cli *cli = parts->cli;

    while (!parts->stopping || parts->running > 0) {
        int wake;

        read_mail(parts);
        watch_clock(parts);
        for (int i = 0; i < parts->count; i++) {
            watch_part(parts, i);
        }
        if (parts->stopping && parts->running == 0) {
            return;
        }
        wake = cli_wait(cli, -1, LOOK_EVERY_MS);
        if ((wake & CLI_WAKE_SIGNAL) != 0) {
            stop_all(parts, cli->signal, CLI_OK);
        }
    }
}

int cli_partition(struct cli *cli, const struct cli_args *args)
{
    const char *data = cli_value(args, CLI_OPTION_DATA);
    struct corral_partition_options options = {
        .data = data,
        .data_len = data == NULL ? 0 : strlen(data),
        .changed = post_share,
        .ended = cli_post_changed,
        .arg = cli};
    struct parts parts = {.cli = cli, .args = args, .null_fd = -1};
    int64_t count;
    int status, code;

    if (!cli_parse_int(args->words[1], 1, INT_MAX, &count)) {
        return cli_error_about(cli, CLI_USAGE, "not a number of shares",
                               args->words[1]);
    }
    parts.client = cli_client(cli, &status);
    if (parts.client == NULL) {
        return status;
    }
    options.count = parts.count = (int)count;
    cli_forget_mail(cli);
    cli_signals_take(cli);
    code = corral_partition_join(parts.client, args->words[0], &options,
                                 &parts.partition);
    if (code != CORRAL_OK) {
        parts.status = cli_fail(cli, code, "partition", args->words[0]);
    } else {
        parts.items = MEM_ARRAY(struct part, (size_t)count);
        parts.null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        cli_signals_stop(true); /* a holder of shares must not be stopped */
        work(&parts);
        cli_signals_stop(false);
        corral_partition_leave(parts.partition);
        (void)close(parts.null_fd);
        mem_free(parts.items);
    }
    cli_signals_end(cli);
    return parts.over == CORRAL_OK
               ? parts.status
               : cli_fail(cli, parts.over, "partition", args->words[0]);
}
