/* Monitors the resource that a command depends on, such as a lock, and stops
 * the command when the resource is lost or revoked. */
#include "tools/corral/recipes/run.h"

#include "client-lib/recipe_support.h"
#include "tools/corral/output.h"

static void handle_revocations(struct cli *cli,
                               const struct cli_holding *holding,
                               struct job *job)
{
    struct cli_event *mail;

    while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
        if (mail->type == CLI_EVENT_CHANGED && mail->code == CORRAL_REVOKED) {
            if (holding->revocable) {
                job_stop(job);
            }
            cli_notice(cli, "another client has requested a release%s",
                       holding->revocable ? "; terminating the command" : "");
        }
        cli_event_free(mail);
    }
}

static void report_loss(const struct cli *cli,
                        const struct cli_holding *holding,
                        const struct job *job)
{
    const char *cause = "no server confirmed the session in time";

    if (corral_state(cli->client) == CORRAL_STATE_EXPIRED ||
        client_expirations(cli->client) != job->expirations) {
        cause = "the session expired";
    } else if (corral_time_left_ms(cli->client) > 0) {
        cause = "its znode was deleted or became inaccessible";
    }
    (void)cli_error(cli, CLI_LOST,
                    "%s lost because %s; terminating the command",
                    holding->name, cause);
}

static int supervise_while_held(struct supervisor *supervisor,
                                const struct cli_holding *holding,
                                struct job *job)
{
    bool reported = false;
    int status;

    for (;;) {
        (void)supervisor_poll(supervisor);
        if (!job_is_done(supervisor, job) && !holding->held(holding->arg)) {
            job_terminate_on_loss(supervisor, job);
        }
        if (job->lost && !reported) {
            reported = true;
            report_loss(supervisor->cli, holding, job);
        }
        if (job_is_done(supervisor, job)) {
            break;
        }
        supervisor_wait(supervisor);
        handle_revocations(supervisor->cli, holding, job);
    }
    status = job_finish(supervisor, job);
    return job->lost ? CLI_LOST : status;
}

int cli_run_while_held(struct cli *cli, const struct cli_holding *holding,
                       const struct job_options *options)
{
    struct job_options bound = *options;
    struct supervisor supervisor;
    struct job job;
    int status;

    bound.expirations = client_expirations(cli->client);
    if (!holding->held(holding->arg) || corral_time_left_ms(cli->client) <= 0) {
        return cli_error(cli, CLI_LOST,
                         "%s lost before the command could start",
                         holding->name);
    }
    supervisor_begin(&supervisor, cli, SUPERVISE_HOLDER);
    status = job_start(&supervisor, &bound, &job);
    if (status == CLI_OK) {
        status = supervise_while_held(&supervisor, holding, &job);
        if (holding->completed != NULL) {
            *holding->completed = !job.lost;
        }
    }
    supervisor_end(&supervisor);
    return status;
}
