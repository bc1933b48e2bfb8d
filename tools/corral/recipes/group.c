/* Implements the commands that join, list and watch a group. */
#include <stdio.h>
#include <string.h>

#include "tools/corral/ensemble/members.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/run.h"

static void print_membership_event(struct cli *cli, const struct cli_args *args,
                                   int code)
{
    const char *event = code == CORRAL_OK            ? "joined"
                        : code == CORRAL_NODE_EXISTS ? "taken"
                                                     : "lost";

    if (cli->json && args->command == NULL) {
        struct json json = cli_json_begin("event", event);

        json_bytes(&json, "path", slice_from_text(args->words[0]));
        json_bytes(&json, "member", slice_from_text(args->words[1]));
        cli_print_json(&json);
    } else if (args->command == NULL) {
        cli_print(cli, code == CORRAL_OK ? CLI_GREEN : CLI_RED, event);
        (void)putchar(' ');
        cli_println(cli, CLI_PLAIN, args->words[1]);
    } else if (code != CORRAL_OK) {
        cli_notice(cli, "membership: %s", event);
    }
    (void)fflush(stdout);
}

/* Reports membership changes until a signal arrives or the session ends. If
 * stop_when_in is true, also returns as soon as the group has been joined. */
static int wait_as_member(struct cli *cli, const struct cli_args *args,
                          bool stop_when_in)
{
    bool lost = false;

    while (!cli_is_interrupted(cli)) {
        struct cli_event *mail;

        while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
            bool changed = mail->type == CLI_EVENT_CHANGED;
            int code = mail->code;
            bool over = mail->type == CLI_EVENT_SESSION &&
                        (code == CORRAL_STATE_EXPIRED ||
                         code == CORRAL_STATE_AUTH_FAILED);

            cli_event_free(mail);
            if (changed) {
                bool was_lost = lost;

                /* Report a loss once, although an expired session delivers both
                 * LOST and SESSION_EXPIRED. */
                lost = code != CORRAL_OK && code != CORRAL_NODE_EXISTS;
                if (!lost || !was_lost) {
                    print_membership_event(cli, args, code);
                }
            }
            if (changed && code == CORRAL_OK && stop_when_in) {
                return CLI_OK;
            }
            if (changed && code != CORRAL_OK && code != CORRAL_LOST &&
                code != CORRAL_NODE_EXISTS) {
                return cli_fail(cli, code, "member join", args->words[0]);
            }
            if (over) {
                return cli_error(
                    cli, CLI_UNREACHABLE, "member join: %s",
                    code == CORRAL_STATE_EXPIRED
                        ? "the session has expired, so the membership has "
                          "ended (run the command again to rejoin)"
                        : "authentication failed (check the credentials)");
            }
        }
        if (!cli_flush_output()) {
            return CLI_FAILED;
        }
        (void)cli_wait(cli, -1, -1);
    }
    return stop_when_in ? cli_signal_exit_status(cli, cli->signal) : CLI_OK;
}

static int join_group(struct cli *cli, const struct cli_args *args,
                      struct corral_member **member)
{
    const char *data = cli_opt_value(args, CLI_OPTION_DATA);

    cli_explain_lock_wait_in_each_session(cli);
    return cli_fail(cli,
                    corral_member_join(cli->client, args->words[0],
                                       args->words[1], data,
                                       data == NULL ? 0 : strlen(data),
                                       cli_post_changed_event, cli, member),
                    "member join", args->words[0]);
}

/* Reports changes of the membership while the command runs, and joins again
 * after the session has expired. Returns an exit status other than CLI_OK if
 * the membership cannot be restored. */
static int maintain_membership(struct cli *cli, const struct cli_args *args,
                               struct corral_member **member)
{
    struct cli_event *mail;
    int status = CLI_OK;

    while (status == CLI_OK && (mail = cli_event_pop(&cli->mailbox)) != NULL) {
        int code = mail->code;

        if (mail->type != CLI_EVENT_CHANGED || code == CORRAL_SESSION_EXPIRED) {
            /* Ignore this event. An expired session is detected below from the
             * client's state. */
        } else if (code == CORRAL_OK || code == CORRAL_LOST ||
                   code == CORRAL_NODE_EXISTS) {
            print_membership_event(cli, args, code);
        } else {
            reason_restore(&mail->reason);
            status = cli_fail(cli, code, "member join", args->words[0]);
        }
        cli_event_free(mail);
    }
    if (status != CLI_OK || corral_state(cli->client) != CORRAL_STATE_EXPIRED) {
        return status;
    }
    cli_notice(cli, "the session has expired; joining again in a new session");
    corral_member_leave(*member);
    *member = NULL;
    return cli_client_renew(cli) == NULL ? CLI_UNREACHABLE
                                         : join_group(cli, args, member);
}

/* Runs the command of a member. The command keeps running while the membership
 * is interrupted, because members do not exclude one another. */
static int run_as_member(struct cli *cli, const struct cli_args *args,
                         struct corral_member **member)
{
    const struct job_options options = {.command = args->command,
                                        .stdin_fd = -1};
    struct supervisor supervisor;
    struct job job;
    int status, failure = CLI_OK;

    supervisor_begin(&supervisor, cli, SUPERVISE_MEMBER);
    status = job_start(&supervisor, &options, &job);
    if (status == CLI_OK) {
        while (!job_is_done(&supervisor, &job)) {
            supervisor_wait(&supervisor);
            (void)supervisor_poll(&supervisor);
            if (failure != CLI_OK) {
                cli_discard_events(cli);
            } else if ((failure = maintain_membership(cli, args, member)) !=
                       CLI_OK) {
                job_stop(&job);
            }
        }
        status = job_finish(&supervisor, &job);
    }
    supervisor_end(&supervisor);
    return failure != CLI_OK ? failure : status;
}

int cli_group_join(struct cli *cli, const struct cli_args *args)
{
    struct corral_member *member = NULL;
    int status;

    cli_discard_events(cli);
    cli_signals_intercept(cli);
    status = join_group(cli, args, &member);
    if (status == CLI_OK) {
        status = wait_as_member(cli, args, args->command != NULL);
    }
    if (status == CLI_OK && args->command != NULL) {
        status = run_as_member(cli, args, &member);
    }
    corral_member_leave(member);
    cli_signals_end_command(cli);
    return status;
}

int cli_group_list(struct cli *cli, const struct cli_args *args)
{
    int status;
    struct corral *client;

    if (args->count == 0) {
        return cli_members_list(cli, args);
    }
    client = cli_get_client(cli, &status);
    if (client != NULL) {
        status = cli_fail(cli,
                          corral_members_wait(client, args->words[0],
                                              cli_reset_result_slot(cli)),
                          "member list", args->words[0]);
    }
    if (status == CLI_OK) {
        cli_print_entries(cli, cli->answer, "member", CLI_PLAIN);
    }
    return status;
}

static void post_member_event(void *arg, enum corral_member_change change,
                              const char *name, const void *data, size_t len)
{
    struct cli *cli = arg;

    cli_event_post(
        &cli->mailbox,
        &(struct cli_event){.type = CLI_EVENT_MEMBER,
                            .code = (int)change,
                            .text = (char *)(uintptr_t)name,
                            .data = len == 0 ? NULL : (void *)(uintptr_t)data,
                            .data_len = len});
}

static void post_group_error(void *arg, int code)
{
    struct cli *cli = arg;

    cli_event_post(&cli->mailbox,
                   &(struct cli_event){.type = CLI_EVENT_MEMBER, .code = code});
}

int cli_group_watch(struct cli *cli, const struct cli_args *args)
{
    struct corral_group *group = NULL;
    int status;

    cli_discard_events(cli);
    status = cli_fail(cli,
                      corral_group_subscribe(cli->client, args->words[0],
                                             post_member_event,
                                             post_group_error, cli, &group),
                      "member watch", args->words[0]);
    if (status == CLI_OK) {
        status = cli_stream_group_events(cli, args->words[0]);
        corral_group_destroy(group);
    }
    return status;
}
