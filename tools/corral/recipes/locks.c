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
#include "client-lib/recipes/identity.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/lock_queue.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/run.h"
#include "tools/corral/text.h"

#define LOOK_EVERY_MS 200

/* The options and the synopsis that lock, semaphore and elect share. */
#define CLAIM_OPTIONS                                                       \
    CLI_WAIT_OPTION(" (status 121); 0: tries once"),                        \
        CLI_LAYOUT_OPTION(": whose locks it excludes"),                     \
        CLI_ROW(CLI_OPTION_DATA, "data", "DATA",                            \
                .help = "shown by 'corral line', in place of who runs it"), \
        CLI_ROW(CLI_OPTION_REVOCABLE, "revocable",                          \
                .help = "'corral revoke' ends the command"),                \
        CLI_DELAY_OPTION
#define CLAIM_USAGE                                          \
    "[--wait TIME] [--layout kazoo|curator] [--data DATA]\n" \
    "       [--revocable] [--release-delay TIME] PATH [-- COMMAND...]"

static const struct cli_option lock_options[] = {
    {'r', "read", .excludes = {'w'}, .help = "shares it with other readers"},
    {'w', "write", .help = "excludes readers and writers"},
    CLAIM_OPTIONS,
    {0}};
static const struct cli_option semaphore_options[] = {
    {'n', "leases", "LEASES", CLI_INT, .min = 1,
     .help = "how many may hold it at a time"},
    CLAIM_OPTIONS,
    {0}};
static const struct cli_option elect_options[] = {CLAIM_OPTIONS, {0}};

/* The state of one lock, semaphore or elect command. */
struct hold {
    struct cli *cli;
    const struct cli_args *args;
    struct corral *client;
    struct corral_claim *claim;
};

void cli_post_done(void *arg, int code)
{
    struct cli *cli = arg;

    mail_send(&cli->mailbox, &(struct mail){.type = MAIL_DONE, .code = code});
}

void cli_post_changed(void *arg, int code)
{
    struct cli *cli = arg;

    mail_send(&cli->mailbox,
              &(struct mail){.type = MAIL_CHANGED, .code = code});
}

/* Releases the lock and waits for the given number of MAIL_DONE events: one for
 * the release, and one more if the release cancels an acquisition. */
static int give_up(struct hold *hold, int ends)
{
    struct cli *cli = hold->cli;
    int code = corral_claim_release(hold->claim, cli_post_done, cli);

    if (code == CORRAL_INVALID_STATE) {
        return CLI_OK;
    }
    while (ends-- > 0 && (code == CORRAL_OK || code == CORRAL_REVOKED)) {
        code = cli_wait_gone(cli, hold->client);
    }
    if (code == CORRAL_OK || code == CORRAL_REVOKED) {
        return CLI_OK;
    }
    return code == INT_MIN
               ? cli_signalled(cli, cli->signal)
               : cli_fail(cli, code, "release", hold->args->words[0]);
}

/* Waits for MAIL_DONE and returns its code, or INT_MIN if a signal arrives.
 *
 * The last three arguments may be NULL. If client is set, the wait ends when
 * its session must have expired. what names the resource in a progress message
 * for long waits, and news reports who holds it. */
static int wait_done(struct cli *cli, const struct corral *client,
                     const char *what, struct line_news *news)
{
    int64_t end = INT64_MAX;
    bool tell = what != NULL && isatty(STDERR_FILENO) == 1;

    for (;;) {
        struct mail *mail;
        int64_t now = clock_monotonic_ms();
        int left = client == NULL ? 0 : corral_time_left_ms(client);
        int wake;

        while ((mail = mail_take(&cli->mailbox)) != NULL) {
            int code = mail->code;
            bool done = mail->type == MAIL_DONE;

            if (mail->type == MAIL_HOLDER && news != NULL) {
                line_news_take(news, mail);
                tell = tell && news->node == NULL;
            }
            mail_free(mail);
            if (done) {
                return code;
            }
        }
        /* The servers expire a session one third of the timeout after the
         * client considers it lost. */
        if (client != NULL && (left > 0 || end == INT64_MAX)) {
            end = now + left + corral_timeout_ms(client) / 3;
        }
        if (now >= end) {
            return CORRAL_CONNECTION_LOSS;
        }
        wake = cli_wait(cli, -1, client == NULL && !tell ? -1 : LOOK_EVERY_MS);
        if ((wake & CLI_WAKE_SIGNAL) != 0) {
            return INT_MIN;
        }
        if (wake == 0 && tell && news != NULL && !news->asked) {
            line_news_ask(news);
        } else if (wake == 0 && tell) {
            cli_notice(cli, "waiting for %s", what);
            tell = false;
        }
    }
}

int cli_wait_done(struct cli *cli, const char *what)
{
    return wait_done(cli, NULL, what, NULL);
}

static int acquire(struct hold *hold)
{
    struct cli *cli = hold->cli;
    const char *path = hold->args->words[0];
    int64_t end = clock_monotonic_ms() + hold->args->wait_ms;
    struct line_news news = {
        .cli = cli, .client = hold->client, .claim = hold->claim, .path = path};
    int code;

    do {
        int64_t left = end - clock_monotonic_ms();

        code = corral_claim_acquire(hold->claim,
                                    hold->args->wait_ms < 0 ? -1
                                    : left < 0              ? 0
                                                            : (int)left,
                                    cli_post_done, cli);
        if (code == CORRAL_OK) {
            code = wait_done(cli, NULL, path, &news);
        }
        /* If the position in the wait queue was lost, queue again at the
         * end. */
    } while (code == CORRAL_LOST &&
             (hold->args->wait_ms < 0 || clock_monotonic_ms() < end));
    line_news_finish(&news);
    /* A signal may have arrived just as the lock was acquired. */
    if (code == CORRAL_OK && !cli_interrupted(cli)) {
        return CLI_OK;
    }
    if (code == CORRAL_OK || code == INT_MIN) {
        int number = cli->signal;

        (void)give_up(hold, 2);
        return cli_signalled(cli, number);
    }
    if (code == CORRAL_OPERATION_TIMEOUT && hold->args->wait_ms >= 0) {
        return line_give_up(cli, hold->client, path);
    }
    return cli_fail(cli, code, hold->args->name, path);
}

static bool is_held(const void *claim)
{
    return corral_claim_held(claim);
}

static int run_held(struct hold *hold)
{
    char node[400];
    char *env[4] = {0};
    const struct cli_holding holding = {
        .held = is_held,
        .arg = hold->claim,
        .revocable = cli_has(hold->args, CLI_OPTION_REVOCABLE),
    };
    const struct job_options options = {
        .command = hold->args->command, .extra_env = env, .stdin_fd = -1};
    int status;

    corral_claim_node(hold->claim, node, sizeof(node));
    env[0] =
        text_printf("CORRAL_TOKEN=%" PRId64, corral_claim_token(hold->claim));
    env[1] = text_printf("CORRAL_NODE=%s", node);
    env[2] = text_printf("CORRAL_PATH=%s", hold->args->words[0]);
    status = cli_run_while(hold->cli, &holding, &options);
    for (size_t i = 0; env[i] != NULL; i++) {
        mem_free(env[i]);
    }
    return status;
}

static void put_hold(const struct hold *hold, const char *event)
{
    struct cli *cli = hold->cli;
    char node[400];

    corral_claim_node(hold->claim, node, sizeof(node));
    if (cli->json) {
        struct json json = cli_json_begin("event", event);

        json_bytes(&json, "path", slice_from_text(hold->args->words[0]));
        if (strcmp(event, "held") == 0) {
            cli_json_name(&json, "node", node);
            json_int(&json, "token", corral_claim_token(hold->claim));
        }
        cli_put_json(&json);
    } else {
        cli_put(cli, strcmp(event, "held") == 0 ? CLI_GREEN : CLI_RED, event);
        (void)putchar(' ');
        cli_put(cli, CLI_PLAIN, hold->args->words[0]);
        if (strcmp(event, "held") == 0) {
            (void)putchar(' ');
            cli_put(cli, CLI_PLAIN, node);
            (void)printf(" token=%" PRId64, corral_claim_token(hold->claim));
        }
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

/* Holds the lock without running a command, until a signal arrives or the lock
 * is lost or revoked. */
static int wait_held(struct hold *hold)
{
    struct cli *cli = hold->cli;
    bool revoked = false;

    put_hold(hold, "held");
    while (!cli_interrupted(cli) && !revoked) {
        struct mail *mail;
        int left = corral_time_left_ms(hold->client);

        if (!corral_claim_held(hold->claim) || left <= 0) {
            put_hold(hold, "lost");
            /* This call sets the error reason that cli_fail() prints. */
            (void)corral_claim_held(hold->claim);
            return cli_fail(cli, CORRAL_LOST, hold->args->name,
                            hold->args->words[0]);
        }
        while ((mail = mail_take(&cli->mailbox)) != NULL) {
            if (mail->type == MAIL_CHANGED && mail->code == CORRAL_REVOKED) {
                put_hold(hold, "revoked");
                revoked = cli_has(hold->args, CLI_OPTION_REVOCABLE);
            }
            mail_free(mail);
        }
        if (!revoked) {
            (void)cli_wait(cli, -1, left);
        }
    }
    return CLI_OK;
}

/* Records the wrapped command, instead of corral, as the program that owns the
 * lock. */
static void describe_owner(const struct hold *hold)
{
    if (hold->args->command != NULL) {
        char *identity = recipe_identity(hold->args->command[0]);

        claim_describe_owner(hold->claim, identity);
        mem_free(identity);
    }
}

static int run_hold(struct hold *hold, const struct corral_claim_options *given)
{
    struct cli *cli = hold->cli;
    const char *path = hold->args->words[0];
    struct corral_claim_options options = *given;
    int status, code;

    hold->client = cli_client(cli, &status);
    if (hold->client == NULL) {
        return status;
    }
    cli_forget_mail(cli);
    options.changed = cli_post_changed;
    options.changed_arg = cli;
    code = corral_claim_create(hold->client, path, &options, &hold->claim);
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, hold->args->name, path);
    }
    describe_owner(hold);
    cli_signals_take(cli);
    status = acquire(hold);
    if (status == CLI_OK) {
        status = hold->args->command != NULL ? run_held(hold) : wait_held(hold);
        /* Do not wait for the release of a lost lock. The library deletes its
         * znode once a server is reachable again. */
        if (status != CLI_LOST) {
            int freed = give_up(hold, 1);

            status = status == CLI_OK ? freed : status;
        }
    }
    corral_claim_destroy(hold->claim);
    cli_signals_end(cli);
    return status;
}

/* ---- Waiting for a release ---- */

int cli_wait_gone(struct cli *cli, const struct corral *client)
{
    return wait_done(cli, client, NULL, NULL);
}

/* ---- Commands ---- */

const char *const cli_layouts[] = {
    [CORRAL_LAYOUT_KAZOO] = "kazoo", [CORRAL_LAYOUT_CURATOR] = "curator", NULL};

enum corral_layout cli_layout(const struct cli_args *args)
{
    return (enum corral_layout)cli_number(args, CLI_OPTION_LAYOUT,
                                          CORRAL_LAYOUT_KAZOO);
}

static int claim(struct cli *cli, const struct cli_args *args,
                 enum corral_claim_kind kind)
{
    struct hold hold = {.cli = cli, .args = args};
    const char *data = cli_value(args, CLI_OPTION_DATA);
    const struct corral_claim_options options = {
        .kind = kind,
        .layout = cli_layout(args),
        .leases = (int)cli_number(args, 'n', 0),
        .data = data,
        .data_len = data == NULL ? 0 : strlen(data)};

    return run_hold(&hold, &options);
}

static int run_lock(struct cli *cli, const struct cli_args *args)
{
    return claim(cli, args,
                 cli_has(args, 'r')   ? CORRAL_READ_LOCK
                 : cli_has(args, 'w') ? CORRAL_WRITE_LOCK
                                      : CORRAL_LOCK);
}

static int run_semaphore(struct cli *cli, const struct cli_args *args)
{
    if (!cli_has(args, 'n')) {
        return cli_error(cli, CLI_USAGE, "semaphore: -n LEASES is wanted");
    }
    return claim(cli, args, CORRAL_SEMAPHORE);
}

static int run_elect(struct cli *cli, const struct cli_args *args)
{
    return claim(cli, args, CORRAL_LEADER);
}

const struct cli_command cli_claim_commands[] = {
    {"lock", "[-r | -w] " CLAIM_USAGE,
     "Runs a command while holding a lock; -r to read, -w to write.",
     lock_options, 1, 1, run_lock, CLI_RUNS,
     .example = "lock /locks/deploy -- ./deploy.sh"},
    {"semaphore", "-n LEASES " CLAIM_USAGE,
     "Runs a command while holding one of so many leases.", semaphore_options,
     1, 1, run_semaphore, CLI_RUNS,
     .example = "semaphore -n 3 /locks/build -- make"},
    {"elect", CLAIM_USAGE,
     "Waits to be the leader; runs a command while it is.", elect_options, 1, 1,
     run_elect, CLI_RUNS, .example = "elect /leader -- ./serve"},
    {"line", "PATH", "Lists who holds, since when, and who waits, in order.",
     NULL, 1, 1, cli_line_list, CLI_CLIENT, .example = "line /locks/deploy"},
    {"revoke", "PATH", "Asks whoever holds to give up.", NULL, 1, 1,
     cli_line_revoke, CLI_CLIENT, .example = "revoke /locks/deploy"},
    {0}};
