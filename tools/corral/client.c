/* Connects to the servers, and reconnects when the session has ended. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/operator_link.h"
#include "admin/tls_probe.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/client.h"
#include "client-lib/report.h"
#include "client-lib/result.h"
#include "proto/operator_socket.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/guard/reaper.h"

enum { WHY_SIZE = 256 + 4, POLL_INTERVAL_MS = 100, NOTICE_AFTER_MS = 600 };

static void discard_log_line(void *arg, enum corral_log_level level,
                             const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

static void record_failure(void *arg, enum failure_scope scope,
                           struct failure failure)
{
    struct cli *cli = arg;
    struct cli_failures *failures = &cli->failures;

    (void)pthread_mutex_lock(&cli->failures_mutex);
    if (scope == FAILED_ATTEMPT) {
        failures->attempts++;
        failures->permanent += failure.cause == FAILURE_TLS ||
                               failure.cause == FAILURE_CERTIFICATE_EXPIRED;
        failures->refused += failure.cause == FAILURE_REFUSED;
        failures->closed += failure.cause == FAILURE_CLOSED;
    }
    /* A stopped server does not explain why the other servers have failed. */
    if (scope != FAILED_ATTEMPT || (failures->scope == FAILED_ATTEMPT &&
                                    failure.cause != FAILURE_REFUSED)) {
        failures->scope = scope;
        failures->cause = failure.cause;
        (void)snprintf(failures->note, sizeof(failures->note), " (%.255s)",
                       failure.text);
    }
    (void)pthread_mutex_unlock(&cli->failures_mutex);
}

static struct cli_failures copy_failures(struct cli *cli)
{
    struct cli_failures failures;

    (void)pthread_mutex_lock(&cli->failures_mutex);
    failures = cli->failures;
    (void)pthread_mutex_unlock(&cli->failures_mutex);
    return failures;
}

/* Posts session state changes to the mailbox. The initial connection is posted
 * only in an interactive shell. */
static void post_session_state(void *arg, const struct corral_event *event)
{
    struct cli *cli = arg;
    bool connects = event->state == CORRAL_STATE_CONNECTED ||
                    event->state == CORRAL_STATE_READ_ONLY;
    bool begins = !atomic_load(&cli->connected) &&
                  (connects || event->state == CORRAL_STATE_CONNECTING);

    if (connects) {
        atomic_store(&cli->connected, true);
    }
    if (begins && !cli->prompt) {
        return;
    }
    cli_event_post(&cli->mailbox,
                   &(struct cli_event){.type = CLI_EVENT_SESSION,
                                       .code = (int)event->state});
}

/* Returns true if the shell is running an administrative command in a separate
 * session, whose events must not be mistaken for those of the shell's session.
 */
static bool is_side_session(const struct cli *cli)
{
    return cli->shell && cli->operator_link != NULL && !cli->operator_requested;
}

/* Opens a client with all signals blocked, so that only the main thread
 * receives them. Returns NULL after reporting an error. */
static struct corral *open_client(struct cli *cli, const char *hosts)
{
    const char *refusal = cli_session_refusal(cli, hosts);
    struct corral_options options;
    struct corral *client = NULL;
    sigset_t all, before;
    int code;

    if (refusal != NULL) {
        (void)cli_error(cli, CLI_USAGE, "%s", refusal);
        return NULL;
    }
    if (cli->operator_link == NULL) {
        security_prompt_for_password(&cli->access);
    }
    options = cli_client_options(cli);
    options.hosts = hosts;
    options.timeout_ms = cli->timeout_ms;
    options.read_only = cli->read_only;
    options.no_early_moves = cli->no_early_moves;
    options.renew_session = cli->renew_session;
    options.request_size_max = CLI_REQUEST_SIZE_MAX;
    options.listener = is_side_session(cli) ? NULL : post_session_state;
    options.listener_arg = cli;
    options.log = discard_log_line;
    (void)pthread_mutex_lock(&cli->failures_mutex);
    cli->failures = (struct cli_failures){.scope = FAILED_ATTEMPT};
    (void)pthread_mutex_unlock(&cli->failures_mutex);
    if (!is_side_session(cli)) {
        atomic_store(&cli->connected, false);
    }
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    code = operator_link_open_client(
        cli->operator_link, &options,
        (struct failure_observer){record_failure, cli}, &client);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (code == CORRAL_CONNECTION_LOSS) {
        (void)cli_error(cli, CLI_UNREACHABLE, "cannot connect to %.300s: %s",
                        hosts, corral_reason());
        return NULL;
    }
    if (code != CORRAL_OK && reason_cause() == REASON_SECURITY_OPTIONS) {
        (void)cli_error(cli, CLI_USAGE, "%s", corral_reason());
        return NULL;
    }
    if (code == CORRAL_BAD_ARGUMENTS) {
        char text[WHY_SIZE];

        (void)snprintf(text, sizeof(text), "invalid server list (%s)",
                       corral_reason());
        (void)cli_error_about(cli, CLI_USAGE, text, hosts);
        return NULL;
    }
    if (code != CORRAL_OK) {
        (void)cli_fail(cli, code, "cannot open a client", NULL);
        return NULL;
    }
    for (size_t i = cli->auths_first; i < cli->auths_count; i++) {
        const struct cli_auth *auth = &cli->auths[i];

        /* Ignore the result, because an authentication failure is detected
         * later through the client's state. */
        (void)corral_add_auth(client, auth->scheme, auth->cert,
                              strlen(auth->cert), NULL, NULL);
    }
    return client;
}

static void close_if_session_ended(struct cli *cli, struct corral **client)
{
    if (*client != NULL &&
        result_code_for_state(corral_state(*client)) != CORRAL_OK) {
        cli_notice(cli, "the session has ended (%s); opening a new session",
                   corral_state_text(corral_state(*client)));
        if (client == &cli->client) {
            cli_barriers_leave_all(cli);
        }
        corral_close(*client);
        *client = NULL;
    }
}

enum outage { OUTAGE_TRANSIENT, OUTAGE_REFUSED, OUTAGE_PERMANENT };

/* Classifies the failed connection attempts after each server has been tried
 * once. */
static enum outage classify_outage(const struct cli *cli,
                                   const struct cli_failures *failures)
{
    if (failures->scope != FAILED_ROUND || failures->attempts == 0) {
        return OUTAGE_TRANSIENT;
    }
    if (cli->fails_fast) {
        return OUTAGE_PERMANENT;
    }
    return failures->refused == failures->attempts     ? OUTAGE_REFUSED
           : failures->permanent == failures->attempts ? OUTAGE_PERMANENT
                                                       : OUTAGE_TRANSIENT;
}

static int connect_limit_ms(const struct cli *cli)
{
    return (int)later(cli->wait_ms, cli->timeout_ms);
}

/* Returns true if waiting for a connection is pointless. A refused connection
 * counts only at a terminal without a time limit, because scripts may be
 * waiting for a server that is still starting. */
static bool should_stop_waiting(const struct cli *cli, enum outage outage)
{
    return outage == OUTAGE_PERMANENT ||
           (outage == OUTAGE_REFUSED && !cli->timeout_given &&
            cli->wait_ms == 0 && isatty(STDERR_FILENO) == 1);
}

static void print_waiting_notice(struct cli *cli,
                                 const struct cli_failures *failures)
{
    if (cli->json && isatty(STDERR_FILENO) != 1) {
        /* Print nothing, because a script that uses --json expects the final
         * error to be the only JSON value on stderr. */
        return;
    }
    if (classify_outage(cli, failures) == OUTAGE_REFUSED) {
        cli_notice(cli,
                   "no server is listening at %.300s; retrying for up to %g s",
                   cli->hosts, connect_limit_ms(cli) / 1000.0);
    } else if (isatty(STDERR_FILENO) == 1) {
        cli_notice(cli, "waiting for a server%s", failures->note);
    }
}

/* Returns true if the servers close the connections because the command does
 * not use TLS. Blocks while it tests their ports. */
static bool is_tls_missing(const struct cli *cli,
                           const struct cli_failures *failures)
{
    return failures->closed > 0 && cli->operator_link == NULL &&
           !atomic_load(&cli->connected) &&
           cli_client_options(cli).tls == CORRAL_TLS_OFF &&
           tls_probe_all_require_tls(cli->hosts);
}

/* Waits for the client to connect. Returns the client's result code, or INT_MIN
 * if a termination signal arrived. It polls for signals because those read by
 * cli_wait() do not interrupt blocking calls. */
static int wait_connected(struct cli *cli, struct corral *client,
                          bool *tls_missing)
{
    int64_t now = clock_monotonic_ms();
    int64_t notice = now + NOTICE_AFTER_MS, end = now + connect_limit_ms(cli);
    /* The recorded failures may be those of an earlier outage. */
    int64_t earliest = cli->fails_fast ? notice : now;
    struct cli_failures failures;
    enum outage outage;

    for (;;) {
        int64_t left = end - now;
        int code = corral_connect_wait(
            client, left < POLL_INTERVAL_MS ? (int)left : POLL_INTERVAL_MS);

        if (code != CORRAL_OPERATION_TIMEOUT || left <= POLL_INTERVAL_MS) {
            return code;
        }
        if (cli_is_interrupted(cli)) {
            return INT_MIN;
        }
        now = clock_monotonic_ms();
        failures = copy_failures(cli);
        outage = classify_outage(cli, &failures);
        if (now >= notice && is_tls_missing(cli, &failures)) {
            *tls_missing = true;
            /* A server that is still starting may accept plaintext. */
            if (failures.refused == 0 ||
                should_stop_waiting(cli, OUTAGE_REFUSED)) {
                return code;
            }
        }
        if (should_stop_waiting(cli, outage) &&
            now >= (outage == OUTAGE_PERMANENT ? earliest : notice)) {
            return code;
        }
        if (now >= notice) {
            print_waiting_notice(cli, &failures);
            notice = INT64_MAX;
        }
    }
}

static struct corral *
connect_or_report_error(struct cli *cli, struct corral *client, int *status)
{
    struct cli_failures failures;
    bool tls_missing = false;
    int code;

    if (client == NULL) {
        *status = CLI_USAGE;
        return NULL;
    }
    code = wait_connected(cli, client, &tls_missing);
    if (code == CORRAL_OK) {
        *status = CLI_OK;
        return client;
    }
    if (code == INT_MIN) {
        *status = cli_signal_exit_status(cli, cli->signal);
        return NULL;
    }
    failures = copy_failures(cli);
    if (code == CORRAL_AUTH_FAILED || code == CORRAL_SESSION_EXPIRED) {
        char what[WHY_SIZE + 16];

        (void)snprintf(what, sizeof(what), "cannot connect%s",
                       failures.scope == FAILED_AUTH ? failures.note : "");
        *status = cli_fail(cli, code, what, cli->hosts);
        return NULL;
    }
    if (tls_missing) {
        *status = cli_error(cli, CLI_UNREACHABLE,
                            "cannot connect to %.300s: the port accepts only "
                            "TLS; " TLS_REQUIRED_ADVICE,
                            cli->hosts);
        return NULL;
    }
    switch (classify_outage(cli, &failures)) {
        case OUTAGE_REFUSED:
            *status = cli_error(
                cli, CLI_UNREACHABLE,
                "no server is listening at %.300s (%s); start a server there, "
                "or select another server with -s HOST:PORT",
                cli->hosts, errno_text(ECONNREFUSED));
            break;
        case OUTAGE_PERMANENT:
            *status =
                cli_error(cli, CLI_UNREACHABLE, "cannot connect to %.300s%s",
                          cli->hosts, failures.note);
            break;
        case OUTAGE_TRANSIENT:
            *status =
                cli_error(cli, CLI_UNREACHABLE,
                          "cannot connect to %.300s within %d ms%s%s; run "
                          "'corral status' to check the servers",
                          cli->hosts, connect_limit_ms(cli), failures.note,
                          cli->operator_link != NULL
                              ? ""
                              : cli_cut_off_hint(cli, failures.cause));
    }
    return NULL;
}

static void send_session_to_helper(void *client)
{
    credentials_publish(client);
}

/* Starts the helper process, which closes the session if corral is killed. The
 * client library's option for starting a helper cannot be used, because the
 * shell opens its client before it knows that a helper is needed. */
static void ensure_helper_started(struct cli *cli)
{
    struct guarded *guarded = &cli->client->guarded;
    struct corral_options options = cli_client_options(cli);
    struct helper *helper;
    char delay[16], path[PATH_MAX];

    options.hosts = cli->hosts;
    if (guarded->helper == NULL) {
        cli->helper_fd = -1;
        cli->alone = getpid() != 1 && waitid(P_ALL, 0, &(siginfo_t){0},
                                             WEXITED | WNOHANG | WNOWAIT) != 0;
        if (helper_start(reaper_executable_path(path), HELPER_CHILD, &options,
                         &helper) != CORRAL_OK) {
            cli_notice(cli,
                       "%s; if corral is killed, its session will remain open "
                       "until the session timeout",
                       corral_reason());
            return;
        }
        cli->helper_fd = helper_fd(helper);
        guarded->helper = helper;
        corral_post(cli->client, 0, send_session_to_helper, cli->client);
    }
    (void)snprintf(delay, sizeof(delay), "%d", cli->release_delay_ms);
    helper_send(guarded->helper, HELPER_DELAY, slice_from_text(delay));
}

struct corral *cli_get_client_nowait(struct cli *cli)
{
    close_if_session_ended(cli, &cli->client);
    if (cli->client == NULL) {
        cli->client = open_client(cli, cli->hosts);
        cli->expirations = 0;
    } else if (cli->expirations != client_expirations(cli->client)) {
        cli->expirations = client_expirations(cli->client);
        cli_notice(cli, "the session has expired; continuing in a new session "
                        "without the earlier ephemeral znodes");
    }
    if (cli->client != NULL && cli->wants_helper) {
        ensure_helper_started(cli);
    }
    return cli->client;
}

struct corral *cli_client_renew(struct cli *cli)
{
    /* Keep the helper process, because the command's reaper process is
     * connected to it. */
    struct helper *helper = atomic_exchange(&cli->client->guarded.helper, NULL);

    cli_close_session(cli);
    cli->client = open_client(cli, cli->hosts);
    if (cli->client == NULL) {
        helper_stop(helper);
        return NULL;
    }
    cli->client->guarded.helper = helper;
    corral_post(cli->client, 0, send_session_to_helper, cli->client);
    return cli->client;
}

struct corral *cli_get_client(struct cli *cli, int *status)
{
    return connect_or_report_error(cli, cli_get_client_nowait(cli), status);
}

struct corral_result **cli_reset_result_slot(struct cli *cli)
{
    corral_result_free(cli->answer);
    cli->answer = NULL;
    return &cli->answer;
}

struct corral *cli_get_root_client(struct cli *cli, int *status)
{
    if (cli_get_chroot(cli)[0] == '\0') {
        return cli_get_client(cli, status);
    }
    close_if_session_ended(cli, &cli->root_client);
    if (cli->root_client == NULL) {
        char *hosts = mem_copy_text(cli->hosts);

        *strchr(hosts, '/') = '\0';
        cli->root_client = open_client(cli, hosts);
        mem_free(hosts);
    }
    return connect_or_report_error(cli, cli->root_client, status);
}

void cli_add_auth(struct cli *cli, const char *scheme, const char *cert)
{
    cli->auths = mem_grow(cli->auths, &cli->auths_capacity,
                          cli->auths_count + 1, sizeof(*cli->auths));
    cli->auths[cli->auths_count++] = (struct cli_auth){
        .scheme = mem_copy_text(scheme), .cert = mem_copy_text(cert)};
}

void cli_close_session(struct cli *cli)
{
    cli_barriers_leave_all(cli);
    corral_close(cli->client);
    corral_close(cli->root_client);
    cli->client = cli->root_client = NULL;
    if (!is_side_session(cli)) {
        cli_discard_events(cli);
    }
}

void cli_drop_auths(struct cli *cli, size_t kept)
{
    while (cli->auths_count > kept) {
        struct cli_auth *auth = &cli->auths[--cli->auths_count];

        explicit_bzero(auth->cert, strlen(auth->cert));
        mem_free(auth->scheme);
        mem_free(auth->cert);
    }
}

void cli_client_close(struct cli *cli)
{
    cli_close_session(cli);
    cli_drop_auths(cli, 0);
    mem_free(cli->auths);
    cli->auths = NULL;
    cli->auths_capacity = 0;
}

int cli_fail_needs_admin_with(struct cli *cli, const char *what,
                              const char *requirement)
{
    int status;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    /* Every administrator, and nobody else, may list the sessions. */
    switch (client_report_wait(client, ZK_OP_SESSIONS, NULL, NULL,
                               cli_reset_result_slot(cli))) {
        case CORRAL_NO_AUTH:
            status = cli_fail_needs_admin(cli, what);
            if (!cli->json) {
                cli_notice(cli, "%s also requires %s", what, requirement);
            }
            return status;
        case CORRAL_OK:
            return cli_error(
                cli, CLI_NO_AUTH,
                "%s: not authorized: you are an administrator, but "
                "this also requires %s. To act as the superuser, go to a "
                "server's machine and " OPERATOR_ADVICE,
                what, requirement);
        default:
            return cli_error(cli, CLI_NO_AUTH,
                             "%s: not authorized: this requires %s", what,
                             requirement);
    }
}
