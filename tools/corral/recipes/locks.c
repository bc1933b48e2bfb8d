/* Implements the commands lock, semaphore and elect, which acquire a lock, a
 * lease or leadership, and hold it while a command runs or until they are
 * interrupted. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/lock_wait.h"
#include "client-lib/recipes/common/identity.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/lock_queue.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/run.h"
#include "tools/corral/text.h"

#define POLL_INTERVAL_MS 200
/* If joining the wait queue takes this long, corral queries the reason. */
#define JOIN_SLOW_MS 1000
#define HELD_BACK INT_MAX /* a result of on_acquired() */

/* The options and the synopsis that lock, semaphore and elect share. */
#define CLAIM_OPTIONS                                                          \
    CLI_WAIT_OPTION(                                                           \
        " and exit with status 121; 0 tries only once (default: no limit)"),   \
        CLI_LAYOUT_OPTION(                                                     \
            ". By default, an exclusive lock creates a znode in each format, " \
            "so it works with either library, but not with both at once. "     \
            "Other locks need 'curator' to work with Curator. A third value, " \
            "'kazoo-only', creates only kazoo's znode"),                       \
        CLI_ROW(CLI_OPTION_DATA, "data", "DATA",                               \
                .help = "store DATA in this client's znode, to identify the\n" \
                        "client in the output of 'corral contenders'\n"        \
                        "(default: USER@HOST pid PID PROGRAM)"),               \
        CLI_ROW(CLI_OPTION_REVOCABLE, "revocable",                             \
                .help = "terminate the command when 'corral revoke' is run"),  \
        CLI_DELAY_OPTION
#define CLAIM_USAGE                                       \
    "[--wait DURATION] [--layout LAYOUT] [--data DATA]\n" \
    "       [--revocable] [--release-delay DURATION] PATH [-- COMMAND...]"

static const struct cli_option lock_options[] = {
    {'r', "read", .excludes = {'w'},
     .help = "acquire a read lock, shared with other readers"},
    {'w', "write",
     .help = "acquire a write lock, excluding readers and writers"},
    CLAIM_OPTIONS,
    {0}};
static const struct cli_option semaphore_options[] = {
    {'n', "leases", "LEASES", CLI_INT, .min = 1,
     .help = "maximum number of simultaneous holders (required)"},
    CLAIM_OPTIONS,
    {0}};
static const struct cli_option elect_options[] = {CLAIM_OPTIONS, {0}};

/* The state of one lock, semaphore or elect command. */
struct lock_command {
    struct cli *cli;
    const struct cli_args *args;
    struct corral *client;
    struct corral_claim *claim;
    const char *resource; /* the name of what is held, for messages */
    /* True if the servers hold back the request after a recovery. */
    bool held_back;
    int64_t began_ms, query_after_ms; /* see check_slow_join() */
};

void cli_post_done_event(void *arg, int code)
{
    struct cli *cli = arg;

    cli_event_post(&cli->mailbox,
                   &(struct cli_event){.type = CLI_EVENT_DONE, .code = code});
}

void cli_post_changed_event(void *arg, int code)
{
    struct cli *cli = arg;

    cli_event_post(&cli->mailbox, &(struct cli_event){.type = CLI_EVENT_CHANGED,
                                                      .code = code});
}

/* Releases the lock and waits for the given number of CLI_EVENT_DONE events:
 * one for the release, and one more if the release cancels an acquisition. */
static int release_lock(struct lock_command *hold, int ends)
{
    struct cli *cli = hold->cli;
    int code = corral_claim_release(hold->claim, cli_post_done_event, cli);

    if (code == CORRAL_INVALID_STATE) {
        return CLI_OK;
    }
    while (ends-- > 0 && (code == CORRAL_OK || code == CORRAL_REVOKED)) {
        code = cli_wait_done_or_expired(cli, hold->client);
    }
    if (code == CORRAL_OK || code == CORRAL_REVOKED) {
        return CLI_OK;
    }
    return code == INT_MIN
               ? cli_signal_exit_status(cli, cli->signal)
               : cli_fail(cli, code, "release", hold->args->words[0]);
}

static bool has_joined_queue(const struct lock_command *hold)
{
    char node[400];

    corral_claim_node(hold->claim, node, sizeof(node));
    return node[0] != '\0';
}

static void ignore_code(void *arg, int code)
{
    (void)arg;
    (void)code;
}

/* Cancels a pending acquisition. Does not wait for the servers if they have not
 * created the znode yet, because they may be holding back that request, or if
 * the session is lost. The library or the end of the session then deletes the
 * znode. */
static void cancel_acquisition(struct lock_command *hold)
{
    if (has_joined_queue(hold) &&
        corral_state(hold->client) != CORRAL_STATE_LOST) {
        (void)release_lock(hold, 2);
    } else if (corral_claim_release(hold->claim, ignore_code, NULL) ==
               CORRAL_OK) {
        (void)cli_wait_done_or_expired(hold->cli, hold->client);
    }
}

/* Asks the servers why the client has not joined the wait queue, at increasing
 * intervals. Returns true if the caller must call this function again. */
static bool check_slow_join(struct lock_command *hold)
{
    if (hold->held_back || has_joined_queue(hold)) {
        return false;
    }
    if (clock_monotonic_ms() - hold->began_ms >= hold->query_after_ms &&
        corral_state(hold->client) == CORRAL_STATE_CONNECTED) {
        hold->held_back = cli_report_lock_wait(hold->cli);
        hold->query_after_ms *= 2;
    }
    return !hold->held_back;
}

/* Waits for CLI_EVENT_DONE and returns its code, or INT_MIN if a signal
 * arrives.
 *
 * The last four arguments may be NULL. If client is set, the wait ends when
 * its session must have expired. what names the resource in a progress message
 * for long waits, and tracker reports who holds it. hold is the command that
 * is acquiring a lock. */
static int wait_for_completion(struct cli *cli, const struct corral *client,
                               const char *what, struct holder_tracker *tracker,
                               struct lock_command *hold)
{
    int64_t end = INT64_MAX;
    bool show_progress = what != NULL && isatty(STDERR_FILENO) == 1;

    for (;;) {
        struct cli_event *mail;
        int64_t now = clock_monotonic_ms();
        int left = client == NULL ? 0 : corral_time_left_ms(client);
        bool joining;
        int wake;

        while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
            int code = mail->code;
            bool done = mail->type == CLI_EVENT_DONE;

            if (mail->type == CLI_EVENT_HOLDER && tracker != NULL) {
                holder_tracker_handle_event(tracker, mail);
                show_progress = show_progress && tracker->node == NULL;
            }
            cli_event_free(mail);
            if (done) {
                return code;
            }
        }
        /* Wait until the session must have expired on the servers, which is one
         * third of the session timeout after the client considers it lost. */
        if (client != NULL && (left > 0 || end == INT64_MAX)) {
            end = now + left + corral_timeout_ms(client) / 3;
        }
        if (now >= end) {
            return CORRAL_CONNECTION_LOSS;
        }
        joining = hold != NULL && check_slow_join(hold);
        wake = cli_wait(
            cli, -1,
            client != NULL || show_progress || joining ? POLL_INTERVAL_MS : -1);
        if ((wake & CLI_WAKE_SIGNAL) != 0) {
            return INT_MIN;
        }
        if (wake == 0 && show_progress && tracker != NULL && !tracker->asked) {
            holder_tracker_query_holder(tracker);
        } else if (wake == 0 && show_progress) {
            cli_notice(cli, "waiting for %s", what);
            show_progress = false;
        }
    }
}

int cli_wait_done(struct cli *cli, const char *what)
{
    return wait_for_completion(cli, NULL, what, NULL, NULL);
}

static void on_acquired(void *cli, int code)
{
    bool held_back =
        code == CORRAL_OPERATION_TIMEOUT && reason_cause() == REASON_LOCK_WAIT;

    cli_post_done_event(cli, held_back ? HELD_BACK : code);
}

static int acquire_lock(struct lock_command *hold)
{
    struct cli *cli = hold->cli;
    const char *path = hold->args->words[0];
    int64_t end = clock_monotonic_ms() + hold->args->wait_ms;
    struct holder_tracker tracker = {
        .cli = cli, .client = hold->client, .claim = hold->claim, .path = path};
    int code;

    hold->began_ms = clock_monotonic_ms();
    hold->query_after_ms = JOIN_SLOW_MS;
    /* A short wait would end before check_slow_join() asks for the reason. */
    if (hold->args->wait_ms > 0 &&
        hold->args->wait_ms <= JOIN_SLOW_MS + POLL_INTERVAL_MS) {
        cli_explain_lock_wait(cli, hold->client);
    }
    do {
        int64_t left = end - clock_monotonic_ms();

        code = corral_claim_acquire(hold->claim,
                                    hold->args->wait_ms < 0 ? -1
                                    : left < 0              ? 0
                                                            : (int)left,
                                    on_acquired, cli);
        if (code == CORRAL_OK) {
            code = wait_for_completion(cli, NULL, path, &tracker, hold);
        }
        /* If the position in the wait queue was lost, queue again at the
         * end. */
    } while (code == CORRAL_LOST &&
             (hold->args->wait_ms < 0 || clock_monotonic_ms() < end));
    holder_tracker_deinit(&tracker);
    /* A signal may have arrived just as the lock was acquired. */
    if (code == CORRAL_OK && !cli_is_interrupted(cli)) {
        return CLI_OK;
    }
    if (code == CORRAL_OK || code == INT_MIN) {
        int number = cli->signal;

        if (code == CORRAL_OK) {
            (void)release_lock(hold, 1);
        } else {
            cancel_acquisition(hold);
        }
        return cli_signal_exit_status(cli, number);
    }
    if (code == HELD_BACK) {
        (void)cli_report_lock_wait(cli);
        return cli_error_about(cli, CLI_TIMED_OUT,
                               "cannot acquire a lock so soon after a recovery",
                               path);
    }
    if (code == CORRAL_OPERATION_TIMEOUT && hold->args->wait_ms >= 0) {
        return lock_queue_report_timeout(cli, hold->client, path);
    }
    return cli_fail(cli, code, hold->args->name, path);
}

static bool is_held(const void *claim)
{
    return corral_claim_held(claim);
}

static int run_command_with_lock(struct lock_command *hold)
{
    char node[400];
    char *env[4] = {0};
    const struct cli_holding holding = {
        .name = hold->resource,
        .held = is_held,
        .arg = hold->claim,
        .revocable = cli_has_opt(hold->args, CLI_OPTION_REVOCABLE),
    };
    const struct job_options options = {
        .command = hold->args->command, .extra_env = env, .stdin_fd = -1};
    int status;

    corral_claim_node(hold->claim, node, sizeof(node));
    env[0] =
        text_printf("CORRAL_TOKEN=%" PRId64, corral_claim_token(hold->claim));
    env[1] = text_printf("CORRAL_NODE=%s", node);
    env[2] = text_printf("CORRAL_PATH=%s", hold->args->words[0]);
    status = cli_run_while_held(hold->cli, &holding, &options);
    for (size_t i = 0; env[i] != NULL; i++) {
        mem_free(env[i]);
    }
    return status;
}

static void print_lock_event(const struct lock_command *hold, const char *event)
{
    struct cli *cli = hold->cli;
    char node[400];

    corral_claim_node(hold->claim, node, sizeof(node));
    if (cli->json) {
        struct json json = cli_json_begin("event", event);

        json_bytes(&json, "path", slice_from_text(hold->args->words[0]));
        if (strcmp(event, "held") == 0) {
            cli_json_add_name(&json, "node", node);
            json_int(&json, "token", corral_claim_token(hold->claim));
        }
        cli_print_json(&json);
    } else {
        cli_print(cli, strcmp(event, "held") == 0 ? CLI_GREEN : CLI_RED, event);
        (void)putchar(' ');
        cli_print(cli, CLI_PLAIN, hold->args->words[0]);
        if (strcmp(event, "held") == 0) {
            (void)putchar(' ');
            cli_print(cli, CLI_PLAIN, node);
            (void)printf(" token=%" PRId64, corral_claim_token(hold->claim));
        }
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

/* Holds the lock without running a command, until a signal arrives or the lock
 * is lost or revoked. */
static int hold_until_interrupted(struct lock_command *hold)
{
    struct cli *cli = hold->cli;
    bool revoked = false;

    print_lock_event(hold, "held");
    while (!cli_is_interrupted(cli) && !revoked) {
        struct cli_event *mail;
        int left = corral_time_left_ms(hold->client);

        if (!corral_claim_held(hold->claim) || left <= 0) {
            print_lock_event(hold, "lost");
            /* This call sets the error reason that cli_fail() prints. */
            (void)corral_claim_held(hold->claim);
            return cli_fail(cli, CORRAL_LOST, hold->args->name,
                            hold->args->words[0]);
        }
        while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
            if (mail->type == CLI_EVENT_CHANGED &&
                mail->code == CORRAL_REVOKED) {
                print_lock_event(hold, "revoked");
                revoked = cli_has_opt(hold->args, CLI_OPTION_REVOCABLE);
            }
            cli_event_free(mail);
        }
        if (!cli_flush_output()) {
            return CLI_FAILED;
        }
        if (!revoked) {
            (void)cli_wait(cli, -1, left);
        }
    }
    return CLI_OK;
}

/* Records the wrapped command, instead of corral, as the program that owns the
 * lock. */
static void describe_owner(const struct lock_command *hold)
{
    if (hold->args->command != NULL) {
        char *identity = recipe_describe_process(hold->args->command[0]);

        claim_set_owner_description(hold->claim, identity);
        mem_free(identity);
    }
}

static int acquire_run_and_release(struct lock_command *hold,
                                   const struct corral_claim_options *given)
{
    struct cli *cli = hold->cli;
    const char *path = hold->args->words[0];
    struct corral_claim_options options = *given;
    int status, code;

    hold->client = cli_get_client(cli, &status);
    if (hold->client == NULL) {
        return status;
    }
    cli_discard_events(cli);
    options.changed = cli_post_changed_event;
    options.changed_arg = cli;
    code = corral_claim_create(hold->client, path, &options, &hold->claim);
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, hold->args->name, path);
    }
    describe_owner(hold);
    cli_signals_intercept(cli);
    status = acquire_lock(hold);
    if (status == CLI_OK) {
        status = hold->args->command != NULL ? run_command_with_lock(hold)
                                             : hold_until_interrupted(hold);
        /* Do not wait for the release of a lost lock. The library deletes its
         * znode once a server is reachable again. */
        if (status != CLI_LOST) {
            int freed = release_lock(hold, 1);

            status = status == CLI_OK ? freed : status;
        }
    }
    corral_claim_destroy(hold->claim);
    cli_signals_end_command(cli);
    return status;
}

/* ---- Waiting for a release ---- */

int cli_wait_done_or_expired(struct cli *cli, const struct corral *client)
{
    return wait_for_completion(cli, client, NULL, NULL, NULL);
}

/* ---- Commands ---- */

const char *const cli_layouts[] = {[CORRAL_LAYOUT_KAZOO] = "kazoo",
                                   [CORRAL_LAYOUT_CURATOR] = "curator",
                                   [CORRAL_LAYOUT_KAZOO_ONLY] = "kazoo-only",
                                   NULL};

enum corral_layout cli_get_layout_option(const struct cli_args *args)
{
    return (enum corral_layout)cli_opt_number(args, CLI_OPTION_LAYOUT,
                                              CORRAL_LAYOUT_KAZOO);
}

static int run_lock_command(struct cli *cli, const struct cli_args *args,
                            enum corral_claim_kind kind)
{
    struct lock_command hold = {.cli = cli,
                                .args = args,
                                .resource = kind == CORRAL_LEADER ? "leadership"
                                            : kind == CORRAL_SEMAPHORE
                                                ? "semaphore lease"
                                                : "lock"};
    const char *data = cli_opt_value(args, CLI_OPTION_DATA);
    const struct corral_claim_options options = {
        .kind = kind,
        .layout = cli_get_layout_option(args),
        .leases = (int)cli_opt_number(args, 'n', 0),
        .data = data,
        .data_len = data == NULL ? 0 : strlen(data)};

    return acquire_run_and_release(&hold, &options);
}

static int run_lock(struct cli *cli, const struct cli_args *args)
{
    return run_lock_command(cli, args,
                            cli_has_opt(args, 'r')   ? CORRAL_READ_LOCK
                            : cli_has_opt(args, 'w') ? CORRAL_WRITE_LOCK
                                                     : CORRAL_LOCK);
}

static int run_semaphore(struct cli *cli, const struct cli_args *args)
{
    if (!cli_has_opt(args, 'n')) {
        return cli_error(cli, CLI_USAGE,
                         "semaphore: missing required option -n LEASES");
    }
    return run_lock_command(cli, args, CORRAL_SEMAPHORE);
}

static int run_elect(struct cli *cli, const struct cli_args *args)
{
    return run_lock_command(cli, args, CORRAL_LEADER);
}

const struct cli_command cli_claim_commands[] = {
    {"lock", "[-r | -w] " CLAIM_USAGE, "Run a command while holding a lock.",
     lock_options, 1, 1, run_lock, CLI_RUNS,
     .example = "lock /locks/deploy -- ./deploy.sh",
     .notes = "By default, the lock is exclusive. COMMAND receives the fencing "
              "token in CORRAL_TOKEN. If the lock is lost, corral terminates "
              "COMMAND and exits with status 120. If you omit COMMAND, corral "
              "holds the lock until it receives SIGINT or SIGTERM.\n"
              "\n"
              "With --renew-session, corral queues again if the session "
              "expires during the wait for the lock.\n"},
    {"semaphore", "-n LEASES " CLAIM_USAGE,
     "Run a command while holding a semaphore lease.", semaphore_options, 1, 1,
     run_semaphore, CLI_RUNS, .example = "semaphore -n 3 /locks/build -- make",
     .notes = "COMMAND is optional, and runs under the same rules as with "
              "'corral lock'.\n"},
    {"elect", CLAIM_USAGE, "Wait to be elected leader, then run a command.",
     elect_options, 1, 1, run_elect, CLI_RUNS,
     .example = "elect /leader -- ./serve",
     .notes = "COMMAND is optional, and runs under the same rules as with "
              "'corral lock'.\n"},
    {"contenders", "PATH", "List the holders and waiters of a lock, in order.",
     NULL, 1, 1, cli_lock_queue_list, CLI_CLIENT,
     .example = "contenders /locks/deploy"},
    {"revoke", "PATH", "Ask the holder of a lock to release it.", NULL, 1, 1,
     cli_lock_revoke, CLI_CLIENT, .example = "revoke /locks/deploy"},
    {0}};
