/* Runs SASL authentication on a new connection, after the session handshake and
 * before any other request. Each SASL step runs as a blocking job. */
#include <stdio.h>

#include "base/clock.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/client.h"
#include "client-lib/net/blocking_job.h"

static void start_sasl_step(struct corral *client)
{
    struct login *login = &client->conn.link.login;
    struct blocking_work work = sasl_make_step_job(login->sasl);

    login->sasl = NULL;
    login->step_job = blocking_job_start(client_waker(client), &work);
    if (login->step_job == NULL) {
        conn_disconnect(client,
                        "cannot start a thread for SASL authentication");
    }
}

void login_begin(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;
    char text[HOST_TEXT_SIZE];

    conn->phase = CONN_LOGIN;
    /* Limit the exchange to a third of the timeout, so that the session is
     * still alive when it completes. */
    link->attempt_until_ms = clock_boot_ms() + corral_timeout_ms(client) / 3;
    link->login.sasl = sasl_create(
        conn->user,
        host_address_name(rotation_last_tried(conn->search.rotation), text));
    start_sasl_step(client);
}

void login_tick(struct corral *client)
{
    struct search *search = &client->conn.search;
    struct login *login = &client->conn.link.login;
    enum sasl_status status;

    if (login->step_job == NULL || !blocking_job_is_done(login->step_job)) {
        return;
    }
    status =
        sasl_step_job_result(blocking_job_arg(login->step_job), &login->sasl);
    blocking_job_destroy(login->step_job);
    login->step_job = NULL;
    if (status == SASL_CONTINUE) {
        login->xid = client_next_xid(client);
        sasl_encode_request(login->sasl, login->xid, &client->conn.link.urgent);
    } else if (status == SASL_DONE) {
        login_deinit(login);
        handshake_finish(client);
    } else {
        (void)snprintf(search->reason_text, sizeof(search->reason_text),
                       "SASL: %s", sasl_error_message(login->sasl));
        conn_disconnect(client, search->reason_text);
    }
}

static void fail_authentication(struct corral *client, const char *reason)
{
    client_report_failure(client, FAILED_AUTH,
                          (struct failure){.cause = FAILURE_OTHER},
                          "SASL authentication failed: %s", reason);
    client_set_failure(client, "SASL authentication failed", reason);
    conn_terminate(client, CORRAL_STATE_AUTH_FAILED, CORRAL_AUTH_FAILED);
}

void login_handle_reply(struct corral *client, struct slice frame)
{
    struct login *login = &client->conn.link.login;
    struct zk_reply_header header;

    if (client_reply_header_decode(frame, &header) != 0 ||
        login->step_job != NULL || header.xid != login->xid) {
        conn_disconnect(client, "unexpected reply during SASL authentication");
        return;
    }
    switch (sasl_handle_reply(login->sasl, frame)) {
        case SASL_CONTINUE:
            start_sasl_step(client);
            break;
        case SASL_DONE:
            login_deinit(login);
            handshake_finish(client);
            break;
        case SASL_FAILED:
            fail_authentication(client, sasl_error_message(login->sasl));
            break;
        case SASL_MALFORMED:
            conn_disconnect(client, "malformed SASL reply");
            break;
    }
}
