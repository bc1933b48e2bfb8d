/* Watches what a command depends on, and ends the command when that is lost. */
#include <inttypes.h>

#include "base/clock.h"
#include "tools/corral/output.h"
#include "tools/corral/run.h"

#define LOOK_EVERY_MS 500

/* Servers may end the session one time-out after we sent the last request that
 * they answered. We count it as lost after two thirds of that. Half of the rest
 * is for the command to end after TERM; the other half makes sure that KILL
 * comes in time. */
int64_t cli_grace_ms(struct corral *client)
{
    return corral_timeout_ms(client) / 6;
}

/* Reads the clock first: if this process is stopped in between, the result is
 * too early, not too late. */
int64_t cli_safe_until_ms(struct corral *client)
{
    int64_t now = clock_monotonic_ms();

    return now + corral_time_left_ms(client);
}

/* The state of the tenure at one moment. */
struct look {
    struct cli *cli;
    const struct cli_holding *holding;
    struct cli_run run;
    int64_t safe_until, kill_at;
    bool lost, killed;
};

static void find_loss(struct look *look)
{
    const struct cli_holding *holding = look->holding;
    int64_t now = clock_monotonic_ms(); /* first: see cli_safe_until_ms() */
    bool held = holding->held(holding->arg);
    int left = corral_time_left_ms(holding->client);

    if (holding->outlives) {
        look->safe_until = INT64_MAX;
        return;
    }
    if (held && left > 0) {
        look->safe_until = now + left;
        look->kill_at = look->safe_until + cli_grace_ms(holding->client);
        cli_run_live_until(&look->run, look->kill_at);
        return;
    }
    look->lost = true;
    /* Lost for another reason than time: somebody else may hold it already. */
    if (look->kill_at > now + cli_grace_ms(holding->client)) {
        look->kill_at = now + cli_grace_ms(holding->client);
    }
    cli_run_signal(&look->run, SIGTERM);
    (void)cli_error(look->cli, CLI_LOST, "lost: the command is ended");
}

static void read_mail(struct look *look)
{
    struct mail *mail;

    while ((mail = mail_take(&look->cli->mailbox)) != NULL) {
        if (mail->type == MAIL_CHANGED && mail->code == CORRAL_REVOKED) {
            if (look->holding->revocable) {
                cli_run_signal(&look->run, SIGTERM);
            }
            cli_notice(look->cli, "somebody asks for it%s",
                       look->holding->revocable ? ": the command is ended"
                                                : "");
        }
        mail_free(mail);
    }
}

/* How long we may wait. */
static int patience_ms(const struct look *look)
{
    int64_t until = look->lost ? look->kill_at : look->safe_until;
    int64_t left = until - clock_monotonic_ms();

    if (look->killed || left > LOOK_EVERY_MS) {
        return LOOK_EVERY_MS;
    }
    return left < 0 ? 0 : (int)left;
}

int cli_run_while(struct cli *cli, const struct cli_holding *holding,
                  struct cli_run_options *options)
{
    struct look look = {.cli = cli, .holding = holding};
    int status, wake;

    look.safe_until = cli_safe_until_ms(holding->client);
    look.kill_at = holding->outlives
                       ? INT64_MAX
                       : look.safe_until + cli_grace_ms(holding->client);
    if (!holding->outlives && (!holding->held(holding->arg) ||
                               look.safe_until <= clock_monotonic_ms())) {
        return cli_error(cli, CLI_LOST, "lost before the command was started");
    }
    options->live_until_ms = look.kill_at;
    cli_signals_stop(true); /* a holder of a lock must not be stopped */
    status = cli_run_start(cli, options, &look.run);
    if (status != CLI_OK) {
        cli_signals_stop(false);
        return status;
    }
    while (!cli_run_ended(cli, &look.run, &status)) {
        if (!look.lost) {
            find_loss(&look);
        } else if (!look.killed && clock_monotonic_ms() >= look.kill_at) {
            look.killed = true;
            cli_run_signal(&look.run, SIGKILL);
        }
        wake = cli_wait(cli, -1, patience_ms(&look));
        if ((wake & CLI_WAKE_SIGNAL) != 0) {
            cli_run_signal(&look.run, cli->signal);
        }
        if ((wake & CLI_WAKE_TERMINAL) != 0) {
            cli_run_share_terminal(&look.run);
        }
        read_mail(&look);
    }
    /* If this process was stopped for long, the keeper has ended the command.
     */
    look.lost = look.lost || clock_monotonic_ms() >= look.kill_at;
    cli_run_finish(cli, &look.run, look.lost);
    cli_signals_stop(false);
    return look.lost ? CLI_LOST : status;
}
