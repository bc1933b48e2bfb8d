/* Implements /v1/whoami, which reports the caller's identities, and
 * /v1/session, which creates, shows and closes a dedicated session. */
#include <string.h>

#include "client-lib/reason.h"
#include "http/gateway/gateway_internal.h"

static void on_whoami(void *arg, const struct corral_result *result)
{
    struct json *json;

    if (result->code != CORRAL_OK) {
        call_fail(arg, result->code, NULL);
        return;
    }
    json = call_begin_reply(arg, NULL);
    json_acl(json, "ids", result->acl, result->acl_count, false);
    call_reply(arg, 200);
}

void api_whoami_get(struct call *call)
{
    int code = corral_whoami(call->client, on_whoami, call);

    if (code != CORRAL_OK) {
        call_fail(call, code, NULL);
    }
}

/* ---- Dedicated sessions ---- */

static void reply_with_session(struct call *call, int status)
{
    const struct api_session *session = call->session;
    struct json *json;

    if (http_query(call->request, "raw") != NULL) {
        http_answer(call->request, status, "text/plain",
                    slice_from_text(session->token));
        call_free(call);
        return;
    }
    json = call_begin_reply(call, NULL);
    json_text(json, "session", session->token);
    json_hex(json, "id", corral_session(session->client).id);
    json_int(json, "timeout", corral_timeout_ms(session->client));
    json_int(json, "time_left", corral_time_left_ms(session->client));
    call_reply(call, status);
}

/* Completes POST /v1/session. The reply to the first request proves that the
 * session has been established. */
static void on_session_opened(void *arg, const struct corral_result *result)
{
    struct call *call = arg;

    call->session->opening = false;
    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        api_session_end(call->session);
        call_fail(call,
                  result->code == CORRAL_CLOSING ? CORRAL_CONNECTION_LOSS
                                                 : result->code,
                  NULL);
        return;
    }
    /* Use the negotiated timeout, which may differ from the requested one. */
    call->session->idle_max_ms = corral_timeout_ms(call->client);
    reply_with_session(call, 201);
}

void api_session_post(struct call *call)
{
    int code = corral_exists(call->client, "/", NULL, on_session_opened, call);

    call->session->opening = code == CORRAL_OK;
    if (code != CORRAL_OK) {
        call_fail(call, code, NULL);
    }
}

/* Handles the keepalive, which is how an HTTP client learns that it can no
 * longer rely on its locks and ephemeral znodes. */
void api_session_get(struct call *call)
{
    const char *lost;

    if (!call_require_dedicated_session(call, "this endpoint")) {
        return;
    }
    lost = api_locks_find_lost(call->session);
    if (lost != NULL) {
        json_error(call_begin_reply(call, NULL), CORRAL_LOST, lost);
        call_reply(call, 409);
    } else if (corral_time_left_ms(call->client) <= 0) {
        call_fail_with_message(call, CORRAL_CONNECTION_LOSS, REASON_NO_SERVER);
    } else {
        reply_with_session(call, 200);
    }
}

void api_session_delete(struct call *call)
{
    if (call_require_dedicated_session(call, "this endpoint")) {
        call->session->close_call = call->request;
        api_session_end(call->session);
        call_free(call);
    }
}
