/* Implements "corral partition", which divides numbered partitions (called
 * shares in the API) among the members of a group, and runs a command for each
 * partition while this member owns it. */
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/recipe_support.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/supervisor.h"
#include "tools/corral/text.h"

enum {
    /* the delay before a command that has exited is restarted */
    RESTART_DELAY_MS = 1000
};

/* The local state of one partition. */
struct partition_slot {
    bool ours; /* This member owns the partition, so its command should run. */
    /* The partition must be handed over once its command has exited. */
    bool release_requested;
    bool running;
    int64_t start_at; /* the earliest restart time, by clock_monotonic_ms() */
    struct job job;
};

struct partition_runner {
    struct cli *cli;
    const struct cli_args *args;
    struct corral *client;
    struct corral_partition *partition;
    struct partition_slot *items;
    int count, running;
    struct supervisor supervisor;
    int null_fd;
    int error;  /* the error that ended the membership, or CORRAL_OK */
    int status; /* the exit status to return after stopping */
    bool stopping;
};

static void post_partition_event(void *arg, enum corral_share_change change,
                                 int share)
{
    struct cli *cli = arg;

    cli_event_post(&cli->mailbox,
                   &(struct cli_event){.type = CLI_EVENT_PARTITION,
                                       .code = (int)change,
                                       .number = share});
}

/* Prints a change of ownership. Prints nothing if a command is given, because
 * standard output then belongs to the command. */
static void print_ownership_change(const struct partition_runner *parts,
                                   int change, int number)
{
    static const char *const events[] = {"taken", "given", "lost"};

    if (parts->args->command != NULL) {
        return;
    }
    if (parts->cli->json) {
        struct json json = cli_json_begin("event", events[change]);

        json_bytes(&json, "path", slice_from_text(parts->args->words[0]));
        json_int(&json, "share", number);
        cli_print_json(&json);
    } else {
        cli_print(parts->cli, change == 0 ? CLI_GREEN : CLI_RED,
                  events[change]);
        (void)printf(" %d\n", number);
    }
    (void)fflush(stdout);
}

static void handle_ownership_change(struct partition_runner *parts, int change,
                                    int number)
{
    struct partition_slot *part = &parts->items[number];

    print_ownership_change(parts, change, number);
    switch ((enum corral_share_change)change) {
        case CORRAL_SHARE_TAKEN:
            part->ours = true;
            part->start_at = 0;
            return;
        case CORRAL_SHARE_ASKED:
            part->ours = false;
            part->release_requested = true;
            if (part->running) {
                job_stop(&part->job);
            }
            return;
        case CORRAL_SHARE_LOST:
            part->ours = false;
            part->release_requested = false;
            if (part->running) {
                job_terminate_on_loss(&parts->supervisor, &part->job);
            }
            return;
    }
}

static void process_events(struct partition_runner *parts)
{
    struct cli_event *mail;

    while ((mail = cli_event_pop(&parts->cli->mailbox)) != NULL) {
        if (mail->type == CLI_EVENT_PARTITION) {
            handle_ownership_change(parts, mail->code, (int)mail->number);
        } else if (mail->type == CLI_EVENT_CHANGED) {
            parts->error = mail->code;
            parts->stopping = true;
        }
        cli_event_free(mail);
    }
}

static void stop_all_commands(struct partition_runner *parts, int status)
{
    parts->stopping = true;
    parts->status = status;
    for (int i = 0; i < parts->count; i++) {
        if (parts->items[i].running && !parts->items[i].job.stopping) {
            job_stop(&parts->items[i].job);
        }
    }
}

static void start_partition_command(struct partition_runner *parts, int number)
{
    struct partition_slot *part = &parts->items[number];
    uint64_t expirations = client_expirations(parts->client);
    int64_t token = corral_partition_token(parts->partition, number);
    char *env[5] = {0};
    const struct job_options options = {.command = parts->args->command,
                                        .extra_env = env,
                                        .stdin_fd = parts->null_fd,
                                        .expirations = expirations};
    int status;

    if (token == 0 || corral_time_left_ms(parts->client) <= 0) {
        /* The partition was lost, and the event that reports this will
         * follow. */
        return;
    }
    env[0] = text_printf("CORRAL_SHARE=%d", number);
    env[1] = text_printf("CORRAL_SHARES=%d", parts->count);
    env[2] = text_printf("CORRAL_TOKEN=%" PRId64, token);
    env[3] = text_printf("CORRAL_PATH=%s", parts->args->words[0]);
    status = job_start(&parts->supervisor, &options, &part->job);
    for (size_t i = 0; env[i] != NULL; i++) {
        mem_free(env[i]);
    }
    if (status != CLI_OK) {
        stop_all_commands(parts, status);
        return;
    }
    part->running = true;
    parts->running++;
}

static void release_partition(struct partition_runner *parts, int number)
{
    parts->items[number].release_requested = false;
    /* Errors are ignored, because losing the partition has the same effect. */
    (void)corral_partition_give(parts->partition, number, NULL, NULL);
}

/* Reaps the partition's command if it has exited, and then hands the partition
 * over or restarts the command as needed. */
static void update_partition(struct partition_runner *parts, int number)
{
    struct partition_slot *part = &parts->items[number];
    int64_t now = clock_monotonic_ms();

    if (part->running && job_is_done(&parts->supervisor, &part->job)) {
        int status = job_finish(&parts->supervisor, &part->job);

        part->running = false;
        parts->running--;
        part->start_at = now + RESTART_DELAY_MS;
        if (part->ours && !part->job.lost && !parts->stopping) {
            cli_notice(parts->cli,
                       "partition %d: the command exited with status %d; "
                       "restarting it",
                       number, status);
        }
    }
    if (!part->running && part->release_requested) {
        release_partition(parts, number);
    }
    if (!part->running && part->ours && !parts->stopping &&
        now >= part->start_at && parts->args->command != NULL) {
        start_partition_command(parts, number);
    }
}

static void run_partition_loop(struct partition_runner *parts)
{
    struct cli *cli = parts->cli;

    for (;;) {
        if (parts->args->command != NULL) {
            (void)supervisor_poll(&parts->supervisor);
        }
        process_events(parts);
        if (cli->signal != 0 && !parts->stopping) {
            stop_all_commands(parts, CLI_OK);
        }
        if (!parts->stopping && !cli_flush_output()) {
            stop_all_commands(parts, CLI_FAILED);
        }
        for (int i = 0; i < parts->count; i++) {
            update_partition(parts, i);
        }
        if (parts->stopping && parts->running == 0) {
            return;
        }
        if (parts->args->command != NULL) {
            supervisor_wait(&parts->supervisor);
        } else {
            (void)cli_wait(cli, -1, -1);
        }
    }
}

int cli_partition(struct cli *cli, const struct cli_args *args)
{
    const char *data = cli_opt_value(args, CLI_OPTION_DATA);
    struct corral_partition_options options = {
        .data = data,
        .data_len = data == NULL ? 0 : strlen(data),
        .changed = post_partition_event,
        .ended = cli_post_changed_event,
        .arg = cli};
    struct partition_runner parts = {.cli = cli, .args = args, .null_fd = -1};
    int64_t count;
    int status, code;

    if (!cli_parse_int(args->words[1], 1, INT_MAX, &count)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "invalid number of partitions (expected a positive integer)",
            args->words[1]);
    }
    parts.client = cli_get_client(cli, &status);
    if (parts.client == NULL) {
        return status;
    }
    options.count = parts.count = (int)count;
    cli_discard_events(cli);
    cli_signals_intercept(cli);
    cli_explain_lock_wait_in_each_session(cli);
    code = corral_partition_join(parts.client, args->words[0], &options,
                                 &parts.partition);
    if (code != CORRAL_OK) {
        parts.status = cli_fail(cli, code, "partition", args->words[0]);
    } else {
        parts.items = MEM_ARRAY(struct partition_slot, (size_t)count);
        parts.null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (args->command != NULL) {
            supervisor_begin(&parts.supervisor, cli, SUPERVISE_HOLDER);
        }
        run_partition_loop(&parts);
        if (args->command != NULL) {
            supervisor_end(&parts.supervisor);
        }
        corral_partition_leave(parts.partition);
        (void)close(parts.null_fd);
        mem_free(parts.items);
    }
    cli_signals_end_command(cli);
    return parts.error == CORRAL_OK
               ? parts.status
               : cli_fail(cli, parts.error, "partition", args->words[0]);
}
